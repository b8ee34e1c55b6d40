//! What `resend` does if the customer has the text from another message, or its only copy never went.

use serde_json::json;

use super::branch::{Branch, REJECTED};
use super::questions::asks;
use super::{assert_has, run};
use crate::support::{World, wait};

const ALL: &str = "onceward resend --all --yes";

/// A branch whose `same_text` limit is off, so that staff can send a text again.
fn branch() -> Branch {
    let branch = Branch::quiet("K");
    branch.edit_settings("\nsame_text", "\n#same_text");
    branch.run("onceward reload");
    branch
}

fn rejected(branch: &Branch, key: &str, to: &str, text: &str) -> String {
    branch.world.faults(&["code=2000"]);
    let id = branch.order(key, to, text);
    branch.reaches(&id, "FAILED");
    branch.world.faults(&[]);
    id
}

fn copied(world: &World) -> String {
    let sql = "SELECT parent FROM inbox WHERE role = 'COPY' ORDER BY parent";
    world.rows("inbox", sql).replace('\n', " ")
}

#[test]
fn a_bulk_resend_skips_a_text_that_has_gone_since_may_have_or_is_due_within_a_day() {
    let branch = branch();
    let hello = json!({"text": "Hello"});
    let failed = |key: &str| {
        let to = branch.customer("");
        (rejected(&branch, key, &to, "Hello"), to)
    };

    let (gone, to) = failed("gone");
    branch.reaches(&branch.order("by hand", &to, "Hello"), "DELIVERED");
    let (unknown, to) = failed("unknown");
    branch.world.faults(&["reset,report=no"]);
    branch.reaches(&branch.order("lost", &to, "Hello"), "ERROR");
    let (soon, to) = failed("soon");
    branch.insert("tonight", &to, &hello, Some(23 * 60));
    let (_, to) = failed("first");
    let second = rejected(&branch, "second", &to, "Hello");

    let (_, to) = failed("later");
    branch.insert("next week", &to, &hello, Some(7 * 24 * 60));
    let (_, to) = failed("reworded");
    branch.reaches(&branch.order("other", &to, "Hello again"), "DELIVERED");
    let to = branch.customer("");
    branch.reaches(&branch.order("before", &to, "Hello"), "DELIVERED");
    rejected(&branch, "regular", &to, "Hello");

    for line in ["onceward resend --all --dry-run", ALL, ALL] {
        let said = branch.run(line);
        assert_has(
            &said,
            &[&gone, &unknown, &soon, &second, "same number and text"],
        );
    }
    assert_eq!(copied(&branch.world), "first later regular reworded");
}

#[test]
fn a_template_is_compared_by_its_text_and_the_id_still_sends_after_a_question() {
    let branch = branch();
    let to = branch.customer("");
    branch.world.faults(&["code=2000"]);
    let failed = branch.insert("renewal", &to, &json!({"template": "renewal"}), None);
    branch.reaches(&failed, "FAILED");
    let alone = rejected(&branch, "alone", &branch.customer(REJECTED), "Old text");
    let by_hand = branch.order("by hand", &to, "Old\ntext");
    branch.reaches(&by_hand, "DELIVERED");

    let browser = branch.log_in();
    let question =
        |id: &str, language: &str| browser.get(&format!("/resend?id={id}&lang={language}"));
    assert_has(&question(&failed, "ko"), &["두 번 받을 수"]);
    assert_has(
        &question(&failed, "en"),
        &["may get this text twice", &by_hand],
    );
    assert!(!question(&alone, "en").contains("this text twice"));

    let all = browser.press("/list?show=FAILED", "Send all again");
    assert_has(
        &all,
        &[
            "Send 1 message again?",
            "the same text from another",
            &failed,
        ],
    );
    assert!(asks(&branch.world, &["resend", &failed], || "n"));
    assert_eq!(copied(&branch.world), "alone");

    let response = branch.post_to_api(&format!("/v1/messages/{failed}/resend"), "{}");
    assert_has(&response, &["200 OK", "may get it twice"]);
    assert_eq!(copied(&branch.world), "alone renewal");
}

#[test]
fn raw_records_are_not_compared() {
    let world = World::new();
    let _agent = world.start();
    world.faults(&["status=400"]);
    for key in ["a", "b"] {
        world.ends(&world.insert(key), "FAILED", 0);
    }

    world.faults(&[]);
    run(&world, 0, ALL);
    wait("both go", || world.count("SENT") == 2);
}

#[test]
fn a_resend_whose_copy_was_cancelled_fails() {
    let branch = branch();
    let world = &branch.world;
    let id = rejected(&branch, "order", &branch.customer(""), "Hello");
    branch.run("onceward pause && onceward resend order");
    assert_has(&branch.run("onceward resend order"), &["already resent"]);

    branch.run(&format!("onceward cancel '{}'", branch.newest("order")));
    assert_has(
        &run(world, 1, "onceward resend order"),
        &["copy was cancelled"],
    );
    let response = branch.post_to_api(&format!("/v1/messages/{id}/resend"), "{}");
    assert_has(&response, &["409", "copy was cancelled"]);
    let question = branch.log_in().get(&format!("/resend?id={id}"));
    assert_has(&question, &["copy was cancelled"]);

    let said = branch.run(ALL);
    assert!(
        said.contains("cancel") && !said.contains("already resent"),
        "{said}"
    );
}
