//! `settle --from` after a restore, with a history that has only numbers and times.

use jiff::Timestamp;
use serde_json::Value;

use super::has;
use super::shop::{CUSTOMER, Shop};
use crate::support::side_by_side;

/// The keys for which a history with these ids and times has proposals.
fn proposed(shop: &Shop, rows: &[[&str; 2]]) -> String {
    let mut history = "refkey,phone,time,result\n".to_owned();
    for [id, time] in rows {
        history += &format!("{id},{CUSTOMER},{time},성공\n");
    }
    shop.write("home/history.csv", &history);

    let done = shop.answer("onceward settle --from history.csv --dry-run --json", "");
    let answer: Value = serde_json::from_str(&done.out).unwrap();
    let mut keys = Vec::new();
    for one in answer["matches"].as_array().unwrap() {
        if one["finding"] == "proposed" {
            let id = one["message_id"].as_str().unwrap();
            keys.push(shop.rows(
                "inbox",
                &format!("SELECT dedup_key FROM inbox WHERE message_id = '{id}'"),
            ));
        }
    }
    keys.join(" ")
}

#[test]
fn a_confirmations_row_is_not_proposed_for_its_reminder() {
    // A surviving mirror knows that the confirmation was sent.
    let cases = [
        ("/var/lib/onceward", "confirmation", "confirmation reminder"),
        ("/var/lib/onceward/inbox", "", "reminder"),
    ];
    side_by_side(cases, |(lost, for_one_row, for_two_rows)| {
        let mut shop = Shop::new();
        shop.run("onceward backup /var/backups/monday");
        shop.sell("confirmation");
        shop.remind("reminder", CUSTOMER);
        let soon_ms = shop.now_ms() + 9 * 60_000;
        shop.sql(&format!("INSERT INTO onceward_log (dedup_key, action, not_before_ms) VALUES ('reminder', 'reschedule', {soon_ms})"));
        let time = Timestamp::from_second(shop.now_ms() / 1_000)
            .unwrap()
            .to_string();
        let id = shop.vendor.ledger().order().remove(0);

        shop.stop_agent();
        shop.run(&format!(
            "rm -r {lost}\nonceward init\nonceward restore /var/backups/monday\nonceward adopt"
        ));

        let row = ["", time.as_str()];
        assert_eq!(proposed(&shop, &[row]), for_one_row);
        assert_eq!(proposed(&shop, &[row, row]), for_two_rows);
        assert_eq!(proposed(&shop, &[["", ""]]), for_two_rows);
        assert_eq!(proposed(&shop, &[row, [&id, &time]]), "reminder");

        has(
            &shop.run("onceward settle --from history.csv"),
            &["KEY SEND TIME", "reminder 20"],
        );
    });
}
