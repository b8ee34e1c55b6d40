use serde_json::{Value, json};

use super::shop::Shop;
use crate::support::wait;

const SALE: &str = "[[template]]\nname = 'sale'\ntext = '할인'\nclass = 'ADVERTISING'";
const MARKS: &str = "advertising = { name = '가게', opt_out_number = '080-123-4567' }";
const OPT_OUT: [&str; 5] = ["suppress", "add", "01000000001", "--class", "ADVERTISING"];

/// Inserts advertising under the default class, TRANSACTIONAL.
fn insert_undeclared(shop: &Shop, batch: &str) -> Vec<String> {
    let payloads = [
        json!({"type": "sms", "content": {"sms": {"message": "(광고)할인 080-123-4567"}}}),
        json!({"type": "lms", "content": {"lms": {"subject": "(광고)", "message": "(광고)할인 080-123-4567"}}}),
        json!({"type": "at", "content": {"at": {"senderkey": "k", "templatecode": "t", "message": "a"}},
               "resend": {"first": "sms"}, "recontent": {"sms": {"message": "(광고)할인 080-123-4567"}}}),
        json!({"text": "(광고)할인"}),
        json!({"template": "sale"}),
    ];
    let insert =
        |(index, payload): (usize, &Value)| shop.insert(&format!("{batch}:{index}"), payload, &[]);
    payloads.iter().enumerate().map(insert).collect()
}

#[test]
fn undeclared_advertising_does_not_reach_a_customer_who_opted_out() {
    let shop = Shop::new(&format!("{MARKS}\n{SALE}"));
    shop.run(&["pause", "biz"]);
    let agent = shop.world.start();
    let mut ids = [
        insert_undeclared(&shop, "old"),
        insert_undeclared(&shop, "queued"),
    ]
    .concat();
    wait("they are queued", || shop.world.count("PENDING") == 10);
    agent.stop();
    let as_migrated = "UPDATE inbox SET rendered_payload = NULL, rendered_class = NULL, message_type = NULL WHERE dedup_key GLOB 'old:*'";
    assert_eq!(shop.world.open("inbox").execute(as_migrated, []), Ok(5));

    let _agent = shop.world.start();
    shop.run(&OPT_OUT);
    assert_eq!(
        shop.run(&["queue", "--json"])
            .matches("\"opted_out\": true")
            .count(),
        10
    );
    shop.run(&["resume", "biz"]);
    ids.extend(insert_undeclared(&shop, "new"));
    let brand = json!({"senderkey": "k", "brandmessagetype": "FREE", "sendtarget": "friend"});
    ids.push(shop.insert(
        "brand",
        &json!({"type": "ut", "content": {"ut": brand}}),
        &[],
    ));
    for id in ids {
        assert_eq!(shop.stopped(&id, "SKIPPED"), "CONSENT");
    }
    shop.sent(&shop.insert("receipt", &json!({"text": "광고비 영수증"}), &[]));
}

#[test]
fn advertising_waits_for_its_marks_and_its_hours() {
    let shop = Shop::new(SALE);
    let agent = shop.world.start();
    let opted_out = shop.insert("a", &json!({"template": "sale"}), &[]);
    let id = shop.insert(
        "b",
        &json!({"template": "sale"}),
        &[("recipient", "'01000000002'")],
    );
    assert_eq!(shop.stopped(&id, "PARKED"), "ADVERTISING_MARKS");
    shop.run(&OPT_OUT);
    agent.stop();

    shop.configure(&format!("{MARKS}\n{SALE}"));
    shop.world.set_time_of_day(23);
    let _agent = shop.world.start();
    shop.run(&["release", &id, &opted_out]);
    assert_eq!(shop.stopped(&opted_out, "SKIPPED"), "CONSENT");
    wait("it waits for the morning", || {
        shop.column(&id, "reason").starts_with("WINDOW")
    });
    shop.world.skip(std::time::Duration::from_secs(10 * 3_600));
    assert_eq!(
        shop.sent_sms(&id),
        "(광고)가게\n할인\n무료수신거부 080-123-4567"
    );
}

#[test]
fn a_mark_counts_in_any_brackets_and_after_any_tag() {
    let shop = Shop::new(MARKS);
    let marked = "【Shop】(광고) (Shop)(광고) <Shop>(광고) [(주)Shop](광고) 〔광고〕 〈광고〉 《광고》 「광고」 {광고} (광고/Shop) [Shop|광고]";
    for (starts, class) in [
        (marked, "ADVERTISING"),
        ("(광고비) [옥외광고] (Shop)현수막(광고)", "TRANSACTIONAL"),
    ] {
        for start in starts.split(' ') {
            let preview = shop
                .enqueue(&[
                    "--dest",
                    "biz",
                    "--text",
                    &format!("{start} x"),
                    "--dry-run",
                ])
                .text();
            assert!(preview.contains(class), "{start}: {preview}");
        }
    }
}

#[test]
fn rescheduling_to_the_night_mentions_the_advertising_hours() {
    let shop = Shop::new(&format!("{MARKS}\n{SALE}"));
    let _agent = shop.world.start();
    shop.enqueue(&["--dest", "biz", "--template", "sale", "--at", "2h"])
        .exited(0);
    wait("it is ingested", || shop.world.count("PENDING") == 1);
    for (time, waits) in [("23:30", true), ("15:00", false)] {
        assert_eq!(
            shop.run(&["reschedule", "K:1", "--at", time])
                .contains("advertising hours"),
            waits
        );
    }
}
