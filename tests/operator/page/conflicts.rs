//! A message that reuses a key is never offered without its original.

use super::Page;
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
    assert!(
        browser
            .get("/release?show=HELD")
            .contains("both can go out")
    );

    let both = browser.post("/message", &format!("id={conflict}")).body;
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
            .matches(r#"<td class="kind">K</td>"#)
            .count(),
        2,
        "kinds, not keys"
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
