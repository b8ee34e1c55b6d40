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

    let shown = branch.run(&format!("onceward show {failed}"));
    assert_has(&shown, &[&by_hand, "onceward handled"]);
    assert!(!branch.run("onceward show alone").contains("same number"));

    let browser = branch.log_in();
    let question =
        |id: &str, language: &str| browser.get(&format!("/resend?id={id}&lang={language}"));
    assert_has(&question(&failed, "ko"), &["두 번 받을 수"]);
    assert_has(
        &question(&failed, "en"),
        &["may get this text twice", &by_hand[3..], "by hand</a>"],
    );
    assert!(!question(&alone, "en").contains("this text twice"));

    let all = browser.press("/list?show=FAILED", "Send all again");
    assert_has(
        &all,
        &[
            "Send 1 message again?",
            "the same text from another",
            "K renewal</a>",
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
    let story = branch.log_in().get(&format!("/message?id={id}"));
    assert_has(&story, &["copy was cancelled"]);

    let said = branch.run(ALL);
    assert!(
        said.contains("cancel") && !said.contains("already resent"),
        "{said}"
    );
}

#[test]
fn a_text_that_is_still_behind_a_backlog_in_the_outbox_counts() {
    let branch = branch();
    let to = branch.customer("");
    rejected(&branch, "failed", &to, "Hello");

    let rows = format!(
        "WITH RECURSIVE key (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM key WHERE n < 1500)
         INSERT INTO outbox (dedup_key, kind, recipient, payload, not_before_ms)
         SELECT n, 'K', iif(n = 1500, '{to}', '01000000009'), json_object('text', 'Hello'), {} FROM key",
        branch.world.now_ms() + 3_600_000
    );
    branch.world.open("outbox").execute_batch(&rows).unwrap();

    let resend = || branch.world.command(&["resend", "--all", "--yes"]);
    wait("it is accepted", || resend().code == 0);
    assert_eq!(copied(&branch.world), "");
}

#[test]
fn two_bulk_resends_at_once_copy_one_of_each_pair() {
    let branch = branch();
    for pair in 0..10 {
        let to = branch.customer("");
        for side in ["a", "b"] {
            rejected(&branch, &format!("{side}{pair}"), &to, "Hello");
        }
    }

    branch.run("onceward resend --key 'a*' & onceward resend --key 'b*'; wait");
    assert_eq!(copied(&branch.world).split(' ').count(), 10);
}

#[test]
fn an_id_is_asked_about_if_its_number_is_in_doubt() {
    let branch = branch();
    let id = rejected(&branch, "order", &branch.customer(""), "Hello");
    let plain = rejected(&branch, "plain", &branch.customer(""), "Hello");
    branch.order("order", &branch.customer(""), "Hello");
    branch.run("onceward cancel --all --state HELD");

    let question = branch.log_in().get(&format!("/resend?id={id}"));
    assert_has(&question, &["has the old number"]);
    assert!(asks(&branch.world, &["resend", &id], || "n"));
    assert!(!asks(&branch.world, &["resend", &plain], || "n"));
    assert_eq!(copied(&branch.world), "plain");
}

#[test]
fn a_message_of_another_source_is_not_replaced() {
    let branch = branch();
    let to = branch.customer("");
    let first = branch.insert("order", &to, &json!({"text": "Redy"}), Some(60));
    branch.run(&format!(
        "onceward enqueue --key order --kind K --to {to} --text Ready"
    ));
    wait("it is held", || branch.world.count("HELD") == 1);
    let second = branch.newest("order");

    let said = run(
        &branch.world,
        1,
        &format!("onceward release --replace {second}"),
    );
    assert_has(&said, &["another source"]);
    branch.run(&format!(
        "onceward cancel {first} && onceward release {second}"
    ));
    branch.reaches(&second, "DELIVERED");
}

#[test]
fn a_plain_release_does_not_turn_an_advertisement_into_a_notice_unasked() {
    let branch = branch();
    let world = &branch.world;
    let correct = |key: &str| {
        let to = branch.customer("");
        branch.run(&format!("onceward suppress add {to} --class ADVERTISING"));
        branch.advertise(key, &to, "Sale");
        branch.order(key, &to, "Big sale")
    };

    let id = correct("sale");
    for selection in [&id, "--all --yes"] {
        let said = run(world, 1, &format!("onceward release {selection}"));
        assert_has(&said, &["no longer advertising", "--yes"]);
    }
    assert!(asks(world, &["release", &id], || "n"));
    let response = branch.post_to_api(&format!("/v1/messages/{id}/release"), "{}");
    assert_has(&response, &["409"]);
    assert_eq!(world.status(&id), "HELD");
    branch.run(&format!("onceward release {id} --yes"));
    branch.reaches(&id, "DELIVERED");

    let id = correct("spring");
    let question = branch.log_in().get(&format!("/release?id={id}"));
    assert_has(&question, &["no longer advertising", "<form class=\"ask"]);
}
