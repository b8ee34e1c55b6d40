//! "Was this customer notified?", after a correction or a copy has taken a message's place.

use serde_json::{Value, json};

use super::assert_has;
use super::branch::{Branch, INVALID, REJECTED};

fn from_api(branch: &Branch, name: &str) -> Value {
    let response = branch.call_api(&format!("GET /v1/messages/{name}"), "");
    serde_json::from_str(response.split_once("\r\n\r\n").unwrap().1).unwrap()
}

#[test]
fn a_key_answers_with_the_result_of_its_correction() {
    let branch = Branch::quiet("K");
    let original = branch.order("order", &branch.customer(INVALID), "Ready");
    branch.reaches(&original, "UNDELIVERED");
    let correction = branch.order("order", &branch.customer(""), "Ready");
    assert_eq!(from_api(&branch, "order")["successor"], Value::Null);

    branch.run("onceward pause && onceward release --replace order --note 'she rang'");
    assert!(
        branch
            .run("onceward show order")
            .starts_with("A correction to another number is waiting to be sent")
    );
    branch.run("onceward resume");
    branch.reaches(&correction, "DELIVERED");

    let shown = branch.run("onceward show order");
    assert!(
        shown.starts_with(&format!(
            "A correction to another number was delivered: see `onceward show {correction}`"
        )),
        "{shown}"
    );
    assert!(!shown.contains("To correct it"), "{shown}");

    let story = from_api(&branch, "order");
    assert_eq!(story["message"]["message_id"], original);
    assert_eq!(story["message"]["delivery"], "UNDELIVERED");
    assert_eq!(story["successor"]["message"]["message_id"], correction);
    assert_eq!(story["successor"]["message"]["delivery"], "DELIVERED");

    let browser = branch.log_in();
    let html = browser.get("/message?id=order");
    assert_has(
        &html,
        &[
            "<h1>A correction to another number was delivered.",
            "See the correction",
            &correction[3..],
            "replaced it with a correction",
            "she rang",
        ],
    );
    assert!(!html.contains("asked to cancel"), "{html}");
    assert_has(
        &browser.get("/list?show=undelivered"),
        &["replaced by a message to another number (Delivered)."],
    );
    assert_has(
        &browser.get("/message?id=order&lang=ko"),
        &["<h1>다른 번호로 고친 메시지가 고객에게 도착했습니다."],
    );
}

#[test]
fn a_replaced_version_follows_its_correction_and_that_ones_copy() {
    let branch = Branch::quiet("K");
    branch.schedule("order", 120);
    let chosen = branch.order("order", &branch.customer(REJECTED), "Second");
    let newest = branch.order("order", &branch.customer(""), "Third");
    branch.run(&format!("onceward release --replace {chosen}"));
    branch.reaches(&chosen, "FAILED");

    let browser = branch.log_in();
    let html = browser.get("/message?id=order");
    assert_has(
        &html,
        &[
            "<h1>The correction to another number did not arrive either.",
            "replaced it with a correction",
        ],
    );
    assert!(!html.contains("replaced by"), "{html}");
    assert_eq!(from_api(&branch, &chosen)["successor"], Value::Null);

    branch.world.faults(&[]);
    branch.run(&format!("onceward resend {chosen}"));
    let copy = branch.newest("order");
    branch.reaches(&copy, "DELIVERED");
    for (name, is_correction) in [("order", true), (&newest, true), (&chosen, false)] {
        let successor = &from_api(&branch, name)["successor"];
        assert_eq!(successor["message"]["message_id"], copy, "{name}");
        assert_eq!(successor["is_correction"], is_correction, "{name}");
    }
    assert_has(
        &browser.get(&format!("/message?id={chosen}")),
        &["<h1>Yes, a resent copy was delivered."],
    );
}

#[test]
fn a_delivered_message_answers_for_itself() {
    let branch = Branch::quiet("K");
    branch.reaches(
        &branch.order("order", &branch.customer(""), "Ready"),
        "DELIVERED",
    );
    let second = branch.order("order", &branch.customer(REJECTED), "Ready");
    branch.run(&format!("onceward release {second}"));
    branch.reaches(&second, "FAILED");

    assert_has(
        &branch.log_in().get("/message?id=order"),
        &["<h1>Yes, it was delivered."],
    );
}

#[test]
fn a_held_correction_names_the_parts_that_differ_without_a_reveal() {
    let branch = Branch::quiet("K");
    branch.run("onceward pause");
    branch.order("order", "010-4000-0001", "Ready");
    let differs = |id: &str| from_api(&branch, id)["details"]["differs"].clone();

    let reworded = branch.order("order", "01040000001", "Secret words");
    let renumbered = branch.order("order", "01040000002", "Ready");
    let all = branch.advertise("order", "01040000003", "Secret words");
    assert_eq!(differs(&reworded), json!(["text"]));
    assert_eq!(differs(&renumbered), json!(["number"]));
    assert_eq!(differs(&all), json!(["number", "text", "class", "time"]));

    let browser = branch.log_in();
    let shown = branch.run(&format!("onceward show {all}"));
    for text in [
        shown,
        browser.get(&format!("/message?id={all}")),
        browser.get(&format!("/replace?id={all}")),
    ] {
        assert_has(&text, &["in: number, text, class, time"]);
        assert!(
            !text.contains("Secret") && !text.contains("01040000003"),
            "{text}"
        );
    }
    assert_has(
        &browser.get(&format!("/message?id={renumbered}&lang=ko")),
        &["원본과 다른 부분: 받는 번호<"],
    );
    assert_eq!(
        branch
            .world
            .rows("inbox", "SELECT count(*) FROM audit WHERE did = 'SHOW'"),
        "0"
    );

    branch.run("onceward erase --to 01040000001 --yes");
    assert_eq!(differs(&renumbered), Value::Null);
}

/// A key can be reused by mistake, for another customer.
#[test]
fn a_version_for_another_number_is_linked_but_answers_only_if_it_replaced() {
    let branch = Branch::quiet("K");
    let original = branch.order("order", &branch.customer(REJECTED), "Ready");
    branch.reaches(&original, "FAILED");
    let other = branch.order("order", &branch.customer(""), "Ready");
    branch.run(&format!("onceward release {other}"));
    branch.reaches(&other, "DELIVERED");
    branch.run(&format!("onceward handled {original}"));
    let held = branch.order("order", &branch.customer(""), "Third");

    assert_eq!(from_api(&branch, "order")["successor"], Value::Null);
    let browser = branch.log_in();
    for id in [&original, &held] {
        assert_has(&branch.run(&format!("onceward show {id}")), &[&other]);
        assert_has(
            &browser.get(&format!("/message?id={id}")),
            &["Another message with this key: Delivered", &other[3..]],
        );
    }
    assert_has(
        &browser.get(&format!("/release?id={held}")),
        &["Another message with this key: Delivered"],
    );
}

#[test]
fn the_old_number_finds_the_correction_even_while_that_is_held() {
    let branch = Branch::quiet("K");
    let wrong = branch.customer(INVALID);
    let original = branch.order("order", &wrong, "Ready");
    branch.reaches(&original, "UNDELIVERED");
    let correction = branch.order("order", &branch.customer(""), "Ready");
    branch.run("onceward pause && onceward release --replace order");
    branch.run(&format!("onceward hold {correction}"));

    let replaced_by = "SELECT replaced_by FROM v_record WHERE dedup_key = 'order'";
    assert_eq!(branch.world.rows("inbox", replaced_by), correction);

    branch.run(&format!("onceward release {correction} && onceward resume"));
    branch.reaches(&correction, "DELIVERED");
    assert_has(
        &branch.log_in().get(&format!("/list?q={wrong}")),
        &[
            "<h1>1 of 1 not delivered.",
            "replaced by a message to another number (Delivered).",
        ],
    );
}

#[test]
fn an_answer_about_a_number_speaks_only_of_messages_to_it() {
    let branch = Branch::quiet("K");
    branch.run("onceward pause");
    // Both numbers have the same mask.
    let original = branch.order("moved", "01040000001", "Ready");
    let moved = branch.order("moved", "01050000001", "Ready");
    let respelt = branch.order("reworded", "01060000002", "Ready");
    let reworded = branch.order("reworded", "+82 10-6000-0002", "Ready now");
    for correction in [&moved, &reworded] {
        branch.run(&format!("onceward release --replace {correction}"));
    }
    branch.run("onceward resume");
    branch.reaches(&moved, "DELIVERED");
    branch.reaches(&reworded, "DELIVERED");

    let browser = branch.log_in();
    for (path, heading) in [
        ("/list?q=01040000001".into(), "No, nothing was sent."),
        (
            "/list?q=01040000001&lang=ko".into(),
            "아니요, 발송되지 않았습니다.",
        ),
        (
            format!("/message?id={original}&q=01040000001"),
            "Cancelled. It will not be sent.",
        ),
        (
            "/message?id=moved".into(),
            "A correction to another number was delivered.",
        ),
        ("/list?q=01050000001".into(), "1 message was sent."),
        ("/list?q=01060000002".into(), "1 message was sent."),
        (
            format!("/message?id={respelt}&q=01060000002"),
            "Yes, a correction was delivered.",
        ),
    ] {
        assert_has(&browser.get(&path), &[&format!("<h1>{heading}")]);
    }

    for (key, is_elsewhere) in [("moved", true), ("reworded", false)] {
        assert_eq!(
            from_api(&branch, key)["successor"]["has_other_recipient"],
            is_elsewhere
        );
    }
}

#[test]
fn a_replacement_by_an_earlier_release_is_recognised() {
    let branch = Branch::quiet("K");
    let original = branch.order("order", &branch.customer(REJECTED), "Ready");
    branch.reaches(&original, "FAILED");
    let correction = branch.order("order", &branch.customer(""), "Ready");
    branch.run("onceward release --replace order");
    branch.reaches(&correction, "DELIVERED");

    let inbox = branch.world.open("inbox");
    let deleted = inbox.execute("DELETE FROM fact WHERE kind = 'REPLACED_BY'", []);
    assert_eq!(deleted, Ok(1));
    let successor = &from_api(&branch, "order")["successor"];
    assert_eq!(successor["message"]["message_id"], correction);
}

#[test]
fn a_row_promises_no_correction_that_an_opt_out_blocks() {
    let branch = Branch::quiet("K");
    branch.insert("order", "01040000001", &json!({"text": "One"}), Some(120));
    let correction = branch.insert("order", "01040000001", &json!({"text": "Two"}), Some(120));
    branch.run(&format!("onceward release --replace {correction}"));

    let browser = branch.log_in();
    assert_has(&browser.get("/list"), &["Corrected since: Waiting."]);
    branch.run("onceward suppress add 01040000001");
    assert_has(
        &browser.get("/list"),
        &["Corrected since: Blocked by an opt-out."],
    );
}
