//! What people see and do, in a real browser as wide as a phone.

use serde_json::json;

use super::Page;
use super::browser::Browser;
use super::layout::{faults, screens};
use crate::support::wait;

/// Breaks out of text, attributes and addresses, wherever it is not escaped. Both the picture and
/// the script make `hit` known.
const HOSTILE: &str = "'\"></title><img id=hit src=x onerror=hit=1><script>hit=1</script>";

const TAB: &str = "\u{e004}";
const ENTER: &str = "\u{e007}";

const STATES: [&str; 10] = [
    "PENDING",
    "SENDING",
    "SENT",
    "FAILED",
    "ERROR",
    "HELD",
    "PARKED",
    "SKIPPED",
    "EXPIRED",
    "CANCELLED",
];

/// Whether a page that has been open for a while shows what it would show if it were opened now.
const IS_FRESH: &str = "(() => {
    const request = new XMLHttpRequest();
    request.open('GET', location.href, false);
    request.send();
    const fresh = new DOMParser().parseFromString(request.responseText, 'text/html');
    return fresh.querySelector('main').innerHTML === document.querySelector('main').innerHTML;
})()";

impl Page {
    pub fn browser(&self) -> Browser {
        let browser = Browser::start();
        self.visit(&browser, &self.link(&["--send-lists"]));
        wait("the login has led to the first page", || {
            browser.is("document.querySelector('#needs')")
        });
        browser.wait_until_loaded();
        browser
    }

    pub fn visit(&self, browser: &Browser, path: &str) {
        browser.open(&format!("http://{}{path}", self.address));
    }
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn every_page_fits_a_phone_and_nothing_that_others_wrote_runs() {
    let quoted = format!("'{}'", HOSTILE.replace('\'', "''"));
    let payload = format!(
        "'{}'",
        json!({ "text": HOSTILE }).to_string().replace('\'', "''")
    );
    let page = Page::with(|world| {
        assert_eq!(world.command(&["pause", "--note", HOSTILE]).code, 0);
        for state in STATES {
            let id = format!("'{state}''\"><b/id=hit>'"); // has no blanks, and 32 characters at most
            let all = [
                ("message_id", id.as_str()),
                ("kind", &quoted),
                ("recipient", &quoted),
                ("payload", &payload),
                (
                    "destination",
                    if state == "PARKED" { &quoted } else { "''" },
                ),
                ("traceparent", &quoted),
            ];
            world.insert_with(state, &all);
        }
    });
    let taken = || page.world.count("PENDING") + page.world.count("PARKED");
    wait("all are taken over", || taken() == STATES.len() as i64);
    // Whatever else a vendor or a person can have written.
    page.world
        .open("inbox")
        .execute_batch(&format!(
            "UPDATE inbox SET status = dedup_key, reason = {quoted}, vendor_code = {quoted}, vendor_ref = {quoted};
             INSERT INTO attempt SELECT id, 9, 0, 0, 0, 'REJECTED', 500, {quoted}, {quoted} FROM inbox;
             INSERT INTO report (id, at_ms, destination, item, message_id, delivery, code, text)
               SELECT id, 0, 'gateway', id, message_id, NULL, {quoted}, {quoted} FROM inbox;
             INSERT INTO audit SELECT NULL, 0, {quoted}, {quoted}, message_id, {quoted}, {quoted}, {quoted} FROM inbox;
             UPDATE destination SET reason = {quoted}, reports = {quoted};
             UPDATE source SET state = 'TROUBLE', reason = {quoted};"
        ))
        .expect("written");
    let browser = page.browser();
    let evil = "%27%22%3E%3Cimg%20id=hit%20src=x%20onerror=hit=1%3E";
    let mut paths: Vec<String> = screens().map(|path| format!("{path}?id=PENDING")).collect();
    paths.extend(
        [
            "/list?show=held",
            "/release?show=HELD",
            "/cancel?show=HELD",
            "/login/used",
        ]
        .map(Into::into),
    );
    paths.push(
        page.link(&["--name", "<img id=hit>"])
            .replace("/login/", "/sign-in/"),
    );
    paths.push(format!("/revoke?login={}", page.login_id("<img")));
    let conflict = page.conflict_with("SENT");
    paths.extend(["/message", "/release"].map(|path| format!("{path}?id={conflict}")));
    paths.extend(
        [
            "/list?q=",
            "/list?show=",
            "/list?to=",
            "/list?kind=",
            "/list?batch=",
            "/list?q=hit*&show=",
            "/stop?to=",
            "/message?id=",
            "/release?id=",
        ]
        .map(|path| format!("{path}{evil}")),
    );
    paths.extend(STATES.map(|state| format!("/message?id={state}")));
    paths.extend(["HELD", "PARKED"].map(|state| format!("/cancel?id={state}&q={evil}")));
    paths.push(format!("/reschedule?id=PENDING&at={evil}"));
    paths.extend(["sent", "failed"].map(|fate| format!("/settle?id=ERROR&fate={fate}")));
    let mut wrong = Vec::new();
    for path in &paths {
        for language in ["en", "ko"] {
            let more = if path.contains('?') { '&' } else { '?' };
            page.visit(&browser, &format!("{path}{more}lang={language}"));
            wrong.extend(faults(&browser, path));
        }
    }
    page.visit(&browser, "/message?id=HELD");
    browser.click("#show button");
    wait("the text is shown as it is", || {
        browser.is("document.querySelector('pre')?.textContent.includes('<script>')")
    });
    wrong.extend(faults(&browser, "the text of a message"));
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn everything_can_be_done_without_javascript_and_by_keyboard_alone() {
    const MANY: i64 = 1_005; // takes two steps
    let mut ids = Vec::new();
    let page = Page::with(|world| {
        assert_eq!(world.command(&["pause"]).code, 0);
        ids = ["UNKNOWN", "PARKED", "WAITS"]
            .map(|key| world.insert(key))
            .into();
        let many = format!(
            "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {MANY})
             INSERT INTO outbox (dedup_key, kind, recipient, payload) SELECT 'M' || i, 'MANY', '01000000002', '{{}}' FROM n"
        );
        world.open("outbox").execute_batch(&many).expect("inserted");
    });
    let [unknown, parked, waits] = &ids[..] else {
        panic!("three")
    };
    let world = &page.world;
    let becomes =
        |id: &str, status: &str| wait(&format!("{id} is {status}"), || world.status(id) == status);
    wait("all are taken over", || world.count("PENDING") == MANY + 3);
    assert_eq!(world.command(&["hold", "--all", "--kind", "MANY"]).code, 0);
    let states = "UPDATE inbox SET status = 'ERROR' WHERE dedup_key = 'UNKNOWN';
                  UPDATE inbox SET status = 'PARKED' WHERE dedup_key = 'PARKED'";
    world.open("inbox").execute_batch(states).expect("written");
    let browser = page.browser();
    browser.set("setScriptExecutionDisabled", json!({ "value": true }));

    // An unknown outcome goes again only after the vendor was asked.
    page.visit(&browser, "/");
    browser.click(&format!("#needs .button[href$='{}']", &unknown[3..]));
    browser.click("[value=not_sent]"); // the browser itself asks for the tick
    becomes(unknown, "ERROR");
    browser.click("[name=asked]");
    browser.click("[value=not_sent]");
    becomes(unknown, "PENDING");

    page.visit(&browser, "/");
    browser.click(&format!(
        "#needs .button[href^='/release'][href$='{}']",
        &parked[3..]
    ));
    browser.click(".ask .main");
    becomes(parked, "PENDING");

    page.visit(&browser, &format!("/message?id={waits}"));
    for (what, status) in [
        ("hold", "HELD"),
        ("release", "PENDING"),
        ("cancel", "CANCELLED"),
    ] {
        browser.click(&format!("#ask [href^='/{what}']"));
        browser.click(".ask .main");
        becomes(waits, status);
    }

    // All that a list shows, and not what comes after the question.
    page.visit(&browser, "/list?show=HELD");
    browser.click(".bulk [href^='/cancel']");
    let late = world.insert("LATE");
    wait("it is on hold", || {
        world.command(&["hold", &late]).code == 0
    });
    browser.click(".ask .main");
    wait("one step", || world.count("CANCELLED") == 1 + 1_000);
    browser.click(".ask .main");
    wait("the rest", || world.count("CANCELLED") == 1 + MANY);
    assert_eq!(world.status(&late), "HELD");

    page.visit(&browser, "/");
    browser.click("#switch a");
    browser.click(".ask .main");
    for id in [unknown, parked] {
        world.ends(id, "SENT", 1);
    }
    browser.set("setScriptExecutionDisabled", json!({ "value": false }));

    // Each Tab leads to the next thing to use, and shows where it is.
    page.visit(&browser, "/");
    let all = browser.ask(
        "[...document.querySelectorAll('a, button, input, summary')].filter(one => one.offsetParent).length",
    );
    for _ in 0..all.as_u64().expect("a number") {
        browser.press(TAB);
        let shows = "getComputedStyle(document.activeElement.closest('.search div') ?? document.activeElement).outlineStyle";
        assert_eq!(
            browser.ask(shows),
            "solid",
            "{}",
            browser.ask("document.activeElement.outerHTML")
        );
    }
    assert!(
        browser.is("document.activeElement.matches('footer a')"),
        "the last one, not {}",
        browser.ask("document.activeElement.outerHTML")
    );
    let go_to = |what: &str| {
        wait(what, || {
            browser.press(TAB);
            browser.is(&format!("document.activeElement.matches(\"{what}\")"))
        });
    };
    page.visit(&browser, "/");
    go_to("#switch a");
    browser.press(ENTER);
    go_to("#note");
    browser.press("Wrong price");
    go_to(".main");
    browser.press(ENTER);
    wait("sending is stopped, and the page says why", || {
        browser.is("document.body.innerText.includes('Wrong price')")
    });
    assert_eq!(
        world.ask::<String>(
            "inbox",
            "SELECT paused_note FROM destination WHERE name = 'ALL'"
        ),
        Some("Wrong price".into())
    );
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_open_page_does_not_disturb_and_survives_a_restart() {
    let mut page = Page::with(|world| world.faults(&["status=500"]));
    let browser = page.browser();
    assert_eq!(faults(&browser, "all is well"), [""; 0]);
    // As if the page had just come to the front: it looks at once.
    let look = || browser.ask("document.dispatchEvent(new Event('visibilitychange'))");
    let fail = |key: &str| page.world.ends(&page.world.insert(key), "ERROR", 1);
    let trouble = "document.querySelectorAll('#needs li').length";
    let rests = "!document.querySelector('#resting').hidden";

    fail("A");
    wait("what is new appears", || {
        !look().is_null() && browser.ask(trouble) == 1
    });
    for (key, begin, still, end) in [
        (
            "B",
            "getSelection().selectAllChildren(document.querySelector('#needs time'))",
            "getSelection().toString()",
            "getSelection().removeAllRanges()",
        ),
        (
            "C",
            "document.querySelector('#q').focus() ?? document.execCommand('insertText', false, '0101')",
            "document.activeElement.value === '0101'",
            "document.querySelector('#q').value = ''",
        ),
    ] {
        browser.ask(begin);
        let shown = browser.ask(trouble);
        fail(key);
        wait("the page says that it rests", || {
            !look().is_null() && browser.is(rests)
        });
        assert!(browser.is(still), "{still}");
        assert_eq!(browser.ask(trouble), shown);
        browser.ask(end);
    }
    browser.ask("document.querySelector('#needs .button').focus()");
    let focused = browser.ask("document.activeElement.href");
    wait("it goes on", || {
        !look().is_null() && browser.ask(trouble) == 3
    });
    assert_eq!(browser.ask("document.activeElement.href"), focused);

    // Each state brings its own words and buttons, as on a page that is opened then.
    assert_eq!(page.world.command(&["pause"]).code, 0);
    let id = page.world.insert("D");
    wait("it is taken over", || page.world.count("PENDING") == 1);
    let set = |status: &str| {
        let change = format!("UPDATE inbox SET status = '{status}' WHERE message_id = '{id}'");
        page.world
            .open("inbox")
            .execute_batch(&change)
            .expect("written");
    };
    set("SENDING");
    page.visit(&browser, &format!("/message?id={id}"));
    for status in ["ERROR", "FAILED", "SENT"] {
        set(status);
        wait(&format!("the open page shows {status}"), || {
            !look().is_null() && browser.is(IS_FRESH)
        });
    }
    assert_eq!(page.world.command(&["resume"]).code, 0);

    // The next search replaces the last one.
    page.visit(&browser, "/list?q=010-0000-0001");
    browser.click("#q");
    wait("the last search is selected", || {
        browser.is("getSelection().toString() === '010-0000-0001'")
    });
    browser.press("0002");
    assert_eq!(browser.ask("document.querySelector('#q').value"), "0002");
    page.visit(&browser, "/");

    // A question stays as it is.
    browser.click("#switch a");
    browser.write("#note", "Wrong");
    look();
    assert!(browser.is("document.querySelector('#note').value === 'Wrong'"));
    browser.click("main .button");

    let lost = "!document.querySelector('#lost').hidden";
    page.agent.terminate();
    page.agent.wait_for_end();
    wait("the page says that nobody answers", || {
        !look().is_null() && browser.is(lost)
    });
    assert_eq!(faults(&browser, "no response"), [""; 0]);
    page.agent = page.world.start();
    wait("it is back, and says so", || {
        !look().is_null()
            && !browser.is(lost)
            && browser.is("!document.querySelector('#back').hidden")
    });
}
