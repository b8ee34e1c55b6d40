use std::time::Duration;

use serde_json::{Value, json};

use super::shop::{Shop, UNCLEAR};
use crate::support::wait;

fn template(text: &str) -> String {
    format!("[[template]]\nname = 'order'\ntext = '{text}'\n")
}

fn order(number: u32) -> Value {
    json!({"template": "order", "variables": {"no": number}})
}

#[test]
fn only_a_release_or_a_settlement_renders_again() {
    let shop = Shop::new(&template("Old #{no}"));
    let agent = shop.world.start();
    let later = (shop.world.now_ms() + 3_600_000).to_string();
    let [held, queued] =
        ["held", "queued"].map(|key| shop.insert(key, &order(1), &[("not_before_ms", &later)]));
    let unknown = shop.insert(
        "unknown",
        &json!({"template": "order", "variables": {"no": UNCLEAR}}),
        &[],
    );
    shop.ends(&unknown, "ERROR");
    shop.run(&["hold", &held]);
    for edit in [template("New"), "[[template".to_owned()] {
        shop.configure(&edit);
        assert_ne!(shop.world.command(&["release", &held]).code, 0);
        assert_ne!(
            shop.world
                .command(&["settle", &unknown, "--not-sent", "--note", "asked"])
                .code,
            0
        );
    }
    shop.configure(&(template("Old #{no}") + "[[template]]\nname = 'other'\ntext = 'a'"));
    shop.run(&["release", &held]);
    shop.run(&["hold", &held]);
    agent.stop();

    shop.configure(&template("New"));
    let _agent = shop.world.start();
    shop.run(&["release", "--now", &held, &queued]);
    shop.run(&["settle", &unknown, "--not-sent", "--note", "asked"]);
    assert_eq!(shop.sent_sms(&held), "New");
    assert_eq!(shop.sent_sms(&queued), "Old 1");
    assert_eq!(
        shop.ends(&unknown, "SENT")[1]["content"]["sms"]["message"],
        "New"
    );
    assert!(
        shop.run(&["show", &queued, "--reveal"])
            .contains("\n  Old 1\n")
    );
    assert!(!shop.run(&["show", &queued, "--json"]).contains("Old 1"));
    assert_eq!(shop.column(&queued, "payload"), order(1).to_string());

    shop.insert("held", &order(2), &[]);
    wait("the conflict is held", || shop.world.count("HELD") == 1);
    let conflict: String = shop
        .world
        .ask(
            "inbox",
            "SELECT message_id FROM inbox WHERE status = 'HELD'",
        )
        .expect("held");
    shop.run(&["release", &conflict]);
    assert_eq!(shop.sent_sms(&conflict), "New");
}

#[test]
fn a_message_stays_parked_until_it_can_be_rendered() {
    let shop = Shop::new("");
    let agent = shop.world.start();
    let id = shop.insert("order", &order(7), &[]);
    assert_eq!(shop.stopped(&id, "PARKED"), "NO_TEMPLATE");
    agent.stop();
    // Without `biz`, the route leads to an HTTP destination that would send the payload as it is.
    shop.world.configure("");
    assert!(
        shop.world
            .command(&["release", &id])
            .text()
            .contains("neutral")
    );
    shop.configure(&template("#{nickname}"));
    assert!(
        shop.world
            .command(&["release", &id])
            .text()
            .contains("nickname")
    );
    assert_eq!(shop.world.status(&id), "PARKED");

    shop.configure(&template("Order #{no}"));
    shop.run(&["release", &id]);
    let _agent = shop.world.start();
    assert_eq!(shop.sent_sms(&id), "Order 7");
}

#[test]
fn a_message_that_is_adopted_after_losing_the_inbox_is_rendered() {
    let shop = Shop::new(&template("Order #{no}"));
    shop.run(&["pause", "biz"]);
    let agent = shop.world.start();
    let id = shop.insert("order", &order(7), &[]);
    wait("it is ingested", || shop.world.told(&id) == "PUBLISHED");
    agent.stop();
    std::fs::remove_dir_all(shop.world.path("state/inbox")).expect("removed");
    shop.run(&["init"]);
    shop.run(&["adopt"]);
    let _agent = shop.world.start();
    shop.run(&["release", &id]);
    assert_eq!(shop.sent_sms(&id), "Order 7");
}

#[test]
fn purge_erases_the_rendered_text_and_keeps_the_type() {
    let shop = Shop::new(&template("Prescription #{no}"));
    let agent = shop.world.start();
    let id = shop.insert("order", &order(7), &[]);
    shop.sent(&id);
    wait("the text is erased", || {
        shop.world.skip(Duration::from_secs(8 * 86_400));
        shop.world.command(&["purge"]).code == 0 && shop.column(&id, "payload").is_empty()
    });
    agent.stop();
    assert_eq!(shop.column(&id, "message_type"), "SMS");
    let file = std::fs::read(shop.world.database("inbox")).expect("readable");
    assert!(!String::from_utf8_lossy(&file).contains("Prescription"));
}
