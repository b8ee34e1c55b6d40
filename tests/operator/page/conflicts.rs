//! A message that reuses a key is never offered without its original.

use serde_json::json;

use super::Page;
use super::desk::{clinic, korean, text};
use super::layout::faults;
use crate::support::wait;

impl Page {
    /// Reuses a key with the text "Second text", and returns the ID of the held message.
    pub fn conflict_with(&self, key: &str) -> String {
        self.world
            .insert_with(key, &[("payload", r#"'{"text":"Second text"}'"#)]);
        let sql = format!("SELECT message_id FROM inbox WHERE dedup_key GLOB '{key}#*'");
        wait("the conflict is held", || {
            self.world.ask::<String>("inbox", &sql).is_some()
        });
        self.world.ask("inbox", &sql).expect("an ID")
    }
}

#[test]
fn a_conflict_shows_its_original_and_says_that_both_go_out() {
    let page = Page::with(|world| assert_eq!(world.command(&["pause"]).code, 0));
    let original = page
        .world
        .insert_with("ORDER#7", &[("payload", r#"'{"text":"First text"}'"#)]);
    let conflict = page.conflict_with("ORDER#7");
    let browser = page.log_in(&[]);
    let warns = |english: &str| {
        for path in ["/message", "/release"] {
            for (language, warning) in [("en", english), ("ko", "둘 다 발송됩니다")] {
                let html = browser.get(&format!("{path}?id={conflict}&lang={language}"));
                assert!(
                    html.contains(warning) && html.contains(&original[3..]),
                    "{html}"
                );
                assert!(!html.contains("First text"));
            }
        }
    };
    warns("both will go out");
    assert_eq!(page.world.command(&["resume"]).code, 0);
    wait("the original is sent", || {
        page.world.status(&original) == "SENT"
    });
    warns("The original has been sent");
    assert!(!browser.get("/").contains("/release"));
    assert!(!browser.get("/list?show=HELD").contains("/release?show"));
    assert!(
        browser
            .get("/release?show=HELD")
            .contains("another version waits, has gone or is newer")
    );

    let both = text(&browser.post("/message", &format!("id={conflict}")).body);
    assert!(
        both.contains("First text") && both.contains("Second text"),
        "{both}"
    );
    assert_eq!(
        page.world.ask(
            "inbox",
            "SELECT count(DISTINCT target) FROM audit WHERE did = 'SHOW'"
        ),
        Some(2)
    );
    assert_eq!(
        browser
            .get("/list")
            .matches(r#"<td class="kind">K<small>ORDER#7</small></td>"#)
            .count(),
        2,
        "the key that the application gave, without the suffix of a conflict"
    );
}

#[test]
fn a_correction_can_be_sent_instead() {
    let page = Page::with(|world| assert_eq!(world.command(&["pause"]).code, 0));
    let original = page.world.insert("ORDER:7");
    let correction = page.conflict_with("ORDER:7");
    let browser = page.log_in(&[]);
    for path in ["/message", "/release", "/replace"] {
        assert!(
            browser
                .get(&format!("{path}?id={correction}"))
                .contains("Send this one instead"),
            "{path}"
        );
    }

    browser.post("/replace", &format!("id={correction}"));
    assert_eq!(
        [&original, &correction].map(|id| page.world.status(id)),
        ["CANCELLED", "PENDING"]
    );

    page.world.exits(0, &["resume"]);
    wait("the correction is sent", || {
        page.world.status(&correction) == "SENT"
    });
    page.world.insert_with("ORDER:7", &[("payload", "'3'")]);
    let held = "SELECT message_id FROM inbox WHERE status = 'HELD'";
    wait("the third is held", || {
        !page.world.rows("inbox", held).is_empty()
    });
    let third = page.world.rows("inbox", held);
    assert!(
        !browser
            .get(&format!("/message?id={third}"))
            .contains("Send this one instead")
    );
    assert!(
        browser
            .post("/replace?lang=ko", &format!("id={third}"))
            .body
            .contains("대신 보낼 수 없습니다")
    );
}

#[test]
fn an_invalid_number_is_corrected_and_the_page_says_that_the_number_differs() {
    let page = clinic(&["recipient=0410,vendor_code=1058"]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    let insert = |number: &str, words: &str| {
        let payload = format!(r#"'{{"text":"{words}"}}'"#);
        world.insert_with(
            "ORDER:7",
            &[("recipient", &format!("'{number}'")), ("payload", &payload)],
        )
    };
    let newest_held = |count| {
        wait("the correction is held", || world.count("HELD") == count);
        world.rows(
            "inbox",
            "SELECT message_id FROM inbox ORDER BY id DESC LIMIT 1",
        )
    };

    let original = insert("010-1111-0410", "Ready");
    wait("it is rejected", || world.status(&original) == "FAILED");
    let story = format!("/message?id={original}");
    wait("the home page has it", || {
        browser.get("/").contains("REJECTED")
    });
    assert!(!browser.get("/").contains("Send it again"));
    let html = browser.get(&story);
    assert!(
        html.contains("with the same key") && !html.contains("/resend"),
        "{html}"
    );
    assert!(korean(&browser, &story).contains("같은 키로 다시 요청"));

    insert("01011110410", "Ready now");
    let same = newest_held(1);
    assert!(
        !browser
            .get(&format!("/message?id={same}"))
            .contains("different number")
    );

    insert("010-2222-3310", "Ready");
    let correction = newest_held(2);
    assert!(browser.get(&story).contains("Open the correction"));
    for path in ["/message", "/release", "/replace"] {
        let path = format!("{path}?id={correction}");
        let read = text(&browser.get(&format!("{path}&lang=en")));
        assert!(
            read.contains("different number than the original. The hidden digits differ"),
            "{read}"
        );
        assert!(
            !read.contains("2222-3310") && !read.contains("22223310") && !read.contains("ORDER:7#"),
            "{read}"
        );
        assert!(korean(&browser, &path).contains("원본과 받는 번호가 다릅니다"));
    }
}

#[test]
fn do_not_send_says_which_version_will_still_go() {
    const GOES: &str = "The original will still go";
    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let world = &page.world;
    let original = world.insert("VISIT:7");
    let correction = page.conflict_with("VISIT:7");
    let browser = page.log_in(&[]);
    let question = |id: &str| browser.get(&format!("/cancel?id={id}"));
    let result = || browser.get(&format!("/message?id={correction}"));

    assert!(question(&correction).contains(GOES));
    assert!(!question(&original).contains("still go"));
    assert!(browser.get("/cancel?show=HELD").contains("will still go"));

    world.exits(0, &["hold", &original]);
    assert!(question(&correction).contains("still needs a decision"));
    browser.post("/cancel", &format!("id={correction}"));
    world.exits(0, &["release", &original]);
    assert!(result().contains(GOES));

    world.insert_with("VISIT:7", &[("payload", r#"'{"text":"Third text"}'"#)]);
    wait("the third is held", || world.count("HELD") == 1);
    let third = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );
    browser.post("/replace", &format!("id={third}"));
    assert!(!question(&third).contains("still go"));

    world.insert_with("VISIT:7", &[("payload", r#"'{"text":"Fourth text"}'"#)]);
    wait("the fourth is held", || world.count("HELD") == 1);
    let fourth = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );
    assert!(question(&fourth).contains("Another version of this message will still go"));

    world.exits(0, &["resume"]);
    wait("the third is sent", || world.status(&third) == "SENT");
    assert!(!question(&fourth).contains("still go") && !result().contains("still go"));
}

#[test]
fn a_difference_outside_the_text_is_marked_too() {
    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let payload = r#"'{"link":"<old>","text":"Second text"}'"#;
    page.world.insert_with(
        "VISIT:7",
        &[("payload", payload), ("recipient", "'01011112222'")],
    );
    let correction = page.conflict_with("VISIT:7");

    let html = page
        .log_in(&[])
        .post("/message", &format!("id={correction}"))
        .body;
    let marks = html.split("<mark>").skip(1);
    let marked = String::from_iter(marks.filter_map(|rest| rest.split("</mark>").next()));
    assert!(
        marked.contains("&lt;old&gt;") && marked.contains("2222"),
        "{marked}"
    );
    assert!(!marked.contains("Second"), "{marked}");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_phone_shows_both_versions_above_the_buttons() {
    const ARE_ABOVE_THE_BUTTON: &str = "[...document.querySelectorAll('.version')].every(one => {
        const version = one.getBoundingClientRect();
        const button = document.querySelector('#ask .main').getBoundingClientRect();
        return version.bottom <= button.top && button.bottom - version.top < 500;
    })";

    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let world = &page.world;
    for time in ["14:00", "15:00"] {
        let payload = format!(r#"'{{"text":"내일 {time} 예약입니다."}}'"#);
        world.insert_with("VISIT:7", &[("payload", &payload)]);
    }
    wait("the correction is held", || world.count("HELD") == 1);

    let browser = page.browser();
    let phone = json!({ "width": 375, "height": 667, "deviceScaleFactor": 1, "mobile": true });
    browser.set("setDeviceMetricsOverride", phone);
    let press = |button: &str, expected: &str| {
        browser.click(button);
        wait(expected, || {
            browser.is(&format!("document.querySelector('{expected}')"))
        });
        browser.wait_until_loaded();
    };
    let texts = |selector: &str| {
        browser.ask(&format!(
            "[...document.querySelectorAll('{selector}')].map(one => one.innerText)"
        ))
    };

    for (language, labels, warning) in [
        (
            "en",
            ["Original: Waiting", "This one (the correction)"],
            "The original will still go",
        ),
        (
            "ko",
            ["원본: 대기", "이 메시지(고친 메시지)"],
            "원본은 고치기 전 내용 그대로 발송됩니다",
        ),
    ] {
        page.visit(&browser, &format!("/?lang={language}"));
        press(".do [href^='/message']", ".version");
        press(".original button", ".version .text");

        assert_eq!(texts(".version > div > :first-child"), json!(labels));
        assert_eq!(texts(".version mark"), json!(["14:00", "15:00"]));
        assert!(browser.is(ARE_ABOVE_THE_BUTTON));
        assert_eq!(faults(&browser, "compare"), [""; 0]);

        press("#ask [href^='/cancel']", "form.ask");
        assert!(texts("form.ask").to_string().contains(warning));
        assert_eq!(faults(&browser, "cancel correction"), [""; 0]);
    }
}

#[test]
fn a_third_version_is_compared_with_the_one_that_will_go() {
    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let world = &page.world;
    let browser = page.log_in(&[]);
    let queue = |hour: u32| {
        let payload = format!(r#"'{{"text":"At {hour}"}}'"#);
        world.insert_with("VISIT:7", &[("payload", &payload)]);
        let sql = format!("SELECT message_id FROM inbox WHERE payload = {payload}");
        wait("it is ingested", || !world.rows("inbox", &sql).is_empty());
        world.rows("inbox", &sql)
    };

    let [_, second, third] = [14, 15, 16].map(queue);
    for path in ["/message", "/replace"] {
        let names_newer = |id| {
            browser
                .get(&format!("{path}?id={id}"))
                .contains("A newer version")
        };
        assert_eq!([&second, &third].map(names_newer), [true, false]);
    }

    browser.post("/replace", &format!("id={third}"));
    let fourth = queue(17);
    let html = browser.post("/message", &format!("id={fourth}")).body;
    for part in [
        "The other version: Waiting",
        "<mark>16</mark>",
        "<mark>17</mark>",
        "can get both",
    ] {
        assert!(html.contains(part), "{part}: {html}");
    }
    assert!(
        browser
            .get(&format!("/release?id={fourth}"))
            .contains("can get both")
    );
}

#[test]
fn korean_screens_are_neutral_about_a_conflict_and_omit_the_note_of_its_replacement() {
    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let original = page.world.insert("ORDER:7");
    let correction = page.conflict_with("ORDER:7");
    let browser = page.log_in(&[]);
    let home = browser.get("/?lang=ko");

    browser.post("/replace", &format!("id={correction}"));
    assert_eq!(page.world.status(&original), "CANCELLED");
    assert!(!browser.get("/list?lang=ko").contains("replaced by"));
    assert!(
        home.contains("두 메시지를 비교") && !home.contains("맞는지"),
        "{home}"
    );
}

/// Queues a text for two hours from now.
fn schedule(page: &Page, key: &str, words: &str) -> String {
    let time = (page.world.now_ms() + 7_200_000).to_string();
    let payload = format!(r#"'{{"text":"{words}"}}'"#);
    let id = page
        .world
        .insert_with(key, &[("not_before_ms", &time), ("payload", &payload)]);
    let left = "SELECT id FROM outbox_conflict UNION SELECT id FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
    wait("it is ingested", || {
        page.world.rows("outbox", left).is_empty()
    });
    id
}

/// Returns the IDs of both versions.
fn correct(page: &Page, key: &str) -> [String; 2] {
    let original = schedule(page, key, "At 14:00");
    schedule(page, key, "At 15:30");
    let correction = format!("SELECT message_id FROM inbox WHERE parent = '{key}'");
    [original, page.world.rows("inbox", &correction)]
}

#[test]
fn the_version_that_the_application_has_gone_back_to_is_the_one_to_send() {
    let page = Page::with(|_| {});
    let [original, correction] = correct(&page, "VISIT:7");
    let browser = page.log_in(&[]);
    let question = browser.get(&format!("/replace?id={correction}"));
    schedule(&page, "VISIT:7", "At 14:00");

    // The answer to a question from before the return.
    let (_, seen) = question.split_once(r#"name="seen" value=""#).unwrap();
    let seen = seen.split('"').next().unwrap();
    browser.post("/replace", &format!("id={correction}&seen={seen}"));
    assert_eq!(page.world.count("HELD"), 2);

    let html = browser.get(&format!("/message?id={correction}"));
    for words in [
        "This one (older)",
        "A newer version is on hold",
        "has taken this correction back",
    ] {
        assert!(text(&html).contains(words), "{words}: {}", text(&html));
    }
    let html = text(&browser.get(&format!("/message?id={original}")));
    assert!(
        html.contains("has gone back to this version") && html.contains("Send this one instead"),
        "{html}"
    );
    assert!(!html.contains("out of date"), "{html}");

    browser.post("/replace", &format!("id={original}"));
    assert_eq!(
        [&original, &correction].map(|id| page.world.status(id)),
        ["PENDING", "CANCELLED"]
    );
}

#[test]
fn dropping_a_return_names_the_correction_that_then_goes() {
    let page = Page::with(|_| {});
    let [_, correction] = correct(&page, "VISIT:7");
    page.world.exits(0, &["release", "--replace", "VISIT:7"]);
    schedule(&page, "VISIT:7", "At 14:00");

    let newest = "SELECT message_id FROM inbox ORDER BY id DESC LIMIT 1";
    let path = format!("/cancel?id={}", page.world.rows("inbox", newest));
    let question = page.log_in(&[]).get(&path);
    assert!(
        question.contains("The earlier correction will then go")
            && question.contains(&correction[3..]),
        "{question}"
    );
}

#[test]
fn a_held_pair_is_one_decision_and_its_original_tells_what_has_happened_to_it() {
    let page = Page::with(|_| {});
    let [original, _] = correct(&page, "VISIT:7");
    let browser = page.log_in(&[]);
    let home = browser.get("/");
    assert!(
        text(&home).contains("1 message needs attention") && !home.contains(&original),
        "{home}"
    );

    let question = browser.get("/cancel?show=HELD");
    let (_, as_of) = question.split_once(r#"name="as_of" value=""#).unwrap();
    let as_of = as_of.split('"').next().unwrap();
    let result = text(
        &browser
            .post("/cancel?show=HELD", &format!("as_of={as_of}"))
            .body,
    );
    assert!(result.contains("1 original goes instead"), "{result}");

    let story = text(&browser.get(&format!("/message?id={original}")));
    assert!(
        story.contains("so this one was held") && story.contains("decided on its correction"),
        "{story}"
    );
    assert!(!story.contains("decided to send it"), "{story}");
}

#[test]
fn send_all_does_not_warn_of_a_cancelled_original_and_leaves_a_changed_row_to_its_group() {
    let page = Page::with(|_| {});
    let [original, _] = correct(&page, "VISIT:7");
    page.world.exits(0, &["cancel", &original]);
    let moved: [String; 4] = std::array::from_fn(|number| {
        let key = format!("MOVED:{number}");
        for days in [1, 8] {
            let time = (page.world.now_ms() + days * 86_400_000).to_string();
            page.world.insert_with(&key, &[("not_before_ms", &time)]);
        }
        page.world.rows(
            "outbox",
            &format!("SELECT message_id FROM outbox WHERE dedup_key = '{key}'"),
        )
    });
    wait("all are held", || page.world.count("HELD") == 5);

    let browser = page.log_in(&[]);
    let story = text(&browser.get(&format!("/message?id={}", moved[0])));
    assert!(story.contains("asked for another send time"), "{story}");

    let question = text(&browser.get("/release?show=HELD"));
    assert!(
        question.contains("Send 1 message?") && question.contains("4 will stay on hold"),
        "{question}"
    );
    assert!(!question.contains("both can go out"), "{question}");

    let home = browser.get("/");
    let (_, cause) = home.split_once("show=HELD&amp;cause=").unwrap();
    let group = format!("show=HELD&cause={}", cause.split('"').next().unwrap());
    assert!(browser.get(&format!("/list?{group}")).contains("/release?"));
    let question = browser.get(&format!("/release?{group}"));
    assert!(
        text(&question).contains("has changed, moved or cancelled"),
        "{question}"
    );

    let (_, as_of) = question.split_once(r#"name="as_of" value=""#).unwrap();
    browser.post(
        &format!("/release?{group}"),
        &format!("as_of={}", as_of.split('"').next().unwrap()),
    );
    assert_eq!(moved.map(|id| page.world.status(&id)), ["PENDING"; 4]);
    assert_eq!(page.world.count("HELD"), 1);
}
