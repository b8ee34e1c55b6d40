//! The application deletes the rows of scheduled messages.

use std::time::Duration;

use super::Shop;
use crate::support::{side_by_side, wait};

#[test]
fn a_deleted_row_is_held_only_if_an_older_one_remains() {
    let cases = [
        ("dedup_key = 'b'", "HELD"),
        ("dedup_key <= 'b'", "SENT"),
        ("TRUE", "SENT"),
    ];
    side_by_side(cases, |(condition, status)| {
        let shop = Shop::followed("wal");
        let _agent = shop.start();
        let now_ms = shop.now_ms();
        for (key, age_ms) in [("a", 3), ("b", 2), ("c", 1)] {
            shop.sql(&format!(
                "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
                 VALUES ('{key}', '{key}', 'K', '01020000001', '{{}}', {now_ms} - {age_ms}, {now_ms} + 600000)"
            ));
        }
        wait("all are ingested", || shop.count("PENDING") == 3);

        shop.sql(&format!("DELETE FROM onceward_log WHERE {condition}"));
        shop.skip(Duration::from_secs(601));
        shop.hurry("none waits", || {
            shop.count("SENT") + shop.count("HELD") == 3
        });
        assert_eq!(shop.status("b"), status, "{condition}");

        if status == "HELD" {
            assert!(shop.reason("b").contains("was deleted"));
            shop.exits(0, &["release", "b"]);
        }
        shop.hurry("all have gone", || shop.count("SENT") == 3);
    });
}
