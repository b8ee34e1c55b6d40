//! The page in WebKit, and without what Safari 15.4 lacks.

use regex_lite::Regex;

use super::Page;
use super::browser::{Browser, NO_TIMEOUTS};
use super::desk::{LOSES_0500, REFUSES_0400, clinic, id, upload};
use crate::support::wait;

/// The visible controls within `SCOPE` whose middle belongs to another element.
const COVERED: &str = "[...document.querySelectorAll('SCOPE :is(a, button, input, select, textarea, summary)')].flatMap(one => {
    if (!one.checkVisibility() || one.matches('.unseen')) return [];
    one.getAnimations().forEach(early => early.finish());
    one.scrollIntoView({ block: 'center' });
    const box = one.getClientRects()[0];
    const hit = document.elementFromPoint(box.left + box.width / 2, box.top + box.height / 2);
    return one.contains(hit) ? [] : [`${one.outerHTML.slice(0, 100)} is under ${hit?.outerHTML.slice(0, 100)}`];
})";

/// Whether each cell of the table of messages leads to its own row's message, and the margin to none.
const ROWS_ARE_LINKS: &str = "[...document.querySelectorAll('.list td')].every(cell => {
    cell.scrollIntoView({ block: 'center' });
    const box = cell.getBoundingClientRect();
    const linkAt = x => document.elementFromPoint(x, box.top + box.height / 2).closest('a');
    return linkAt(box.left + box.width / 2) === cell.parentElement.querySelector('a') && !linkAt(5);
})";

pub(super) fn front_desk() -> Page {
    let page = clinic(&[REFUSES_0400, LOSES_0500]);
    let world = &page.world;

    upload(
        world,
        "flu",
        &[("Kim", "0400"), ("Lee", "0500"), ("Park", "0001")],
        &[],
    );
    wait("all have ended", || {
        ["FAILED", "ERROR", "SENT"].map(|status| world.count(status)) == [1; 3]
    });
    world.faults(&[]);

    upload(
        world,
        "teeth",
        &[("Choi", "0002"), ("Jung", "0003")],
        &["--at", "15:00"],
    );
    world.exits(0, &["hold", &id(world, "0002"), &id(world, "0003")]);
    page
}

pub(super) fn sign_in(page: &Page) -> Browser {
    let browser = Browser::webkit();
    page.visit(&browser, &page.link(&["--send-lists"]));
    browser.wait_for("#needs");
    browser
}

/// Checks the open screen. Saves a picture if `ONCEWARD_SCREENSHOTS` names a directory.
#[track_caller]
fn check(browser: &Browser, screen: &str) {
    browser.wait_for("footer");
    browser.ask(NO_TIMEOUTS);
    let name = format!("webkit_{}_{screen}", browser.ask("innerWidth"));
    if let Ok(folder) = std::env::var("ONCEWARD_SCREENSHOTS") {
        std::fs::write(format!("{folder}/{name}.png"), browser.window_screenshot())
            .expect("the directory exists");
    }

    assert_uncovered(browser, "body", &name);
    browser.ask("document.querySelectorAll('main details').forEach(one => one.open = true)");
    assert_uncovered(browser, "body", &name);
    assert!(browser.is(ROWS_ARE_LINKS), "{name}");

    let fits = browser.is("document.documentElement.scrollWidth <= innerWidth");
    assert!(fits, "{name} scrolls sideways");
    browser.ask("scrollTo(0, 0)");
}

#[track_caller]
fn assert_uncovered(browser: &Browser, scope: &str, name: &str) {
    let covered = browser.ask(&COVERED.replace("SCOPE", scope));
    assert_eq!(covered, serde_json::json!([]), "{name}");
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn in_webkit_every_control_takes_its_own_click() {
    let page = front_desk();
    let browser = sign_in(&page);
    let [unknown, held] = ["0500", "0002"].map(|digits| id(&page.world, digits));

    for width in [390, 1280] {
        browser.resize_window(width);
        for (screen, path) in [
            ("home", "/"),
            ("unknown", &format!("/message?id={unknown}")),
            ("held", &format!("/message?id={held}")),
            ("release", &format!("/release?id={held}")),
            ("reschedule", &format!("/reschedule?id={held}")),
            ("status", "/report"),
            ("lists", "/batches"),
            ("list", "/batches?batch=flu"),
            ("upload", "/send"),
            ("compose", "/compose"),
            ("opt_outs", "/opt-outs"),
            ("opt_out", "/opt-outs/add"),
            ("reconcile", "/reconcile"),
            ("erase", "/erase"),
            ("logins", "/logins"),
            ("stop", "/stop"),
            ("messages", "/list"),
            ("search", "/list?q=0500"),
            ("on_hold", "/list?show=HELD"),
        ] {
            page.visit(&browser, path);
            check(&browser, screen);
        }

        // Safari 15 lacks `overflow: clip`.
        browser.ask("document.querySelector('.list').style.overflow = 'hidden'");
        check(&browser, "on_hold");

        browser.ask("document.querySelector('.jobs details').open = true");
        assert_uncovered(&browser, ".jobs", "the open menu");
    }
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn in_webkit_staff_sign_in_search_settle_and_send_a_list() {
    let page = front_desk();
    let (world, browser) = (&page.world, sign_in(&page));
    let go = |selector: &str, screen: &str| {
        browser.ask("document.body.classList.add('old')");
        browser.click(selector);
        browser.wait_for("body:not(.old)");
        for width in [390, 1280] {
            browser.resize_window(width);
            check(&browser, &format!("walk_{screen}"));
        }
    };
    browser.ask(NO_TIMEOUTS);
    browser.resize_window(1280);

    go(".jobs [href$=list]", "messages");
    browser.click("#q");
    browser.write("#q", "0500");
    go(".search button", "search");
    go(".list a", "unknown");
    browser.click("[name=asked]");
    go("[value=not_sent]", "settled");
    world.ends(&id(world, "0500"), "SENT", 2);

    go(".jobs [href$=batches]", "lists");
    go("[href='/send']", "upload");
    world.write(
        "news.csv",
        "Name,Phone\nKang,010-2000-0011\nYoon,010-2000-0012\n",
    );
    browser.write("[name=file]", &world.path("news.csv").display().to_string());
    go("main .main", "columns");
    browser.write("[name=text]", ", we open at nine");
    browser.click("[value=notice]");
    go("main .main", "preview");
    go("[name=confirm]", "sent");
    for digits in ["0011", "0012"] {
        world.ends(&id(world, digits), "SENT", 1);
    }
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn in_webkit_a_request_that_hangs_is_a_lost_server() {
    let page = Page::with(|_| {});
    let browser = sign_in(&page);

    browser
        .ask("void (fetch = (_, { signal }) => new Promise((_, fail) => signal.onabort = fail))");
    browser.ask("Promise.all([look(), look()])");

    browser.wait_for("body.lost");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn in_chromium_too_a_whole_row_is_a_link() {
    let page = front_desk();
    let browser = page.browser();
    let desk = serde_json::json!({ "width": 1280, "height": 900, "deviceScaleFactor": 1, "mobile": false });
    browser.set("setDeviceMetricsOverride", desk);

    page.visit(&browser, "/list");

    assert_uncovered(&browser, "body", "messages");
    assert!(browser.is(ROWS_ARE_LINKS));
    assert!(browser.is("document.documentElement.scrollWidth <= innerWidth"));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_missing_function_is_no_lost_server() {
    let page = Page::with(|_| {});
    let browser = page.browser();
    let look_twice =
        "Promise.allSettled([look(), look()]).then(() => document.body.matches('.lost'))";

    browser.ask("delete AbortSignal.timeout");
    page.world.exits(0, &["pause"]);
    assert_eq!(browser.ask(look_twice), false);
    assert!(browser.is("document.title.includes('stopped')"));

    browser.ask("window.fetch = undefined");
    assert_eq!(browser.ask(look_twice), false);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_long_bulk_action_goes_on_without_request_submit() {
    let page = Page::with(|world| {
        world.exits(0, &["pause"]);
        let sql = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1001)
                   INSERT INTO outbox (dedup_key, kind, recipient, payload) SELECT i, 'K', '01000000001', '{}' FROM n";
        world.open("outbox").execute_batch(sql).expect("inserted");
    });
    let (world, browser) = (&page.world, page.browser());
    wait("all are ingested", || world.count("PENDING") == 1001);
    world.exits(0, &["hold", "--all"]);

    browser.run_before_each_page("delete HTMLFormElement.prototype.requestSubmit");
    page.visit(&browser, "/release?show=HELD");
    browser.click(".ask .main");

    wait("all are released", || world.count("HELD") == 0);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_refresh_keeps_the_focus_and_does_not_scroll() {
    let page = Page::with(|_| {});
    let browser = page.browser();
    browser.ask("document.querySelector('#today div:last-child a').focus()");
    assert!(browser.is("scrollY > 0"));
    browser.ask("scrollTo(0, 0)");

    page.world.ends(&page.world.insert("a"), "SENT", 1);
    browser.ask("look()");

    assert!(browser.is("document.activeElement.matches('#today a')"));
    assert_eq!(browser.ask("scrollY"), 0);
}

#[test]
fn the_style_sheet_avoids_what_safari_15_would_drop() {
    let style = Page::with(|_| {}).ask("GET /style.css", "", "").body;
    assert!(style.contains("text-decoration"));

    let newer = r"color-mix|light-dark|subgrid|@container|\(width *[<>]|text-decoration: \w+ ";
    let found = Regex::new(newer).unwrap().find(&style);
    assert_eq!(found.map(|found| found.as_str()), None);
}
