//! The application's migrations take columns away from its table.

use super::{DAY_MS, Shop, insert};
use crate::support::{side_by_side, wait};

fn wait_for_check(shop: &Shop, text: &str) {
    wait(text, || {
        shop.exits(0, &["check"])
            .lines()
            .any(|line| line.starts_with("warning") && line.contains(text))
    });
}

#[test]
fn an_unrelated_new_column_holds_nothing() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.sql(&insert("a", &[("destination", "'gateway'")]));
    shop.expect("a=SENT");

    shop.sql(
        "BEGIN; ALTER TABLE onceward_log DROP destination; ALTER TABLE onceward_log ADD tenant_id; COMMIT",
    );
    shop.sql(&insert("b", &[("tenant_id", "7")]));
    shop.sql(&insert("c", &[("tenant_id", "'north'")]));
    shop.expect("a=SENT b=SENT c=SENT");
    wait_for_check(
        &shop,
        "has lost destination, and has gained tenant_id. Messages are sent",
    );

    assert!(shop.add(0, &[]).contains("accepted"));
    wait("the warning ends", || {
        !shop.exits(0, &["check"]).contains("has lost")
    });
    shop.sql(&insert("d", &[("tenant_id", "'gateway'")]));
    shop.expect("a=SENT b=SENT c=SENT d=SENT");
    shop.assert_no_warning();
}

#[test]
fn a_renamed_column_holds_only_the_rows_that_use_it() {
    let tomorrow = format!("unixepoch() * 1000 + {DAY_MS}");
    let cases = [
        ("class", "'advertising'"),
        ("destination", "'gateway'"),
        ("not_before_ms", tomorrow.as_str()),
        ("expires_at_ms", "'2027-01-05 09:00'"),
    ];
    side_by_side(cases, |(column, value)| {
        let shop = Shop::followed("WAL");
        let _agent = shop.start();
        shop.sql(&format!(
            "ALTER TABLE onceward_log RENAME {column} TO \"the `other`\""
        ));
        shop.order("a");
        shop.expect("a=SENT");

        shop.sql(&insert("b", &[("\"the `other`\"", value)]));
        shop.order("c");
        shop.expect("a=SENT b=HELD c=SENT");
        assert!(shop.reason("b").contains(&format!("column {column}")));
        wait_for_check(&shop, "Messages were held");

        shop.sql(&format!(
            "ALTER TABLE onceward_log RENAME \"the `other`\" TO {column}"
        ));
        shop.order("d");
        shop.expect("a=SENT b=HELD c=SENT d=SENT");
        wait("the warning ends", || {
            !shop.exits(0, &["check"]).contains("has lost")
        });
    });
}

#[test]
fn a_time_that_appears_later_holds_only_a_row_that_is_over_a_day_ahead() {
    side_by_side(["expires_at_ms", "not_before_ms"], |column| {
        let shop = Shop::followed("WAL");
        let agent = shop.start();
        shop.sql(&format!("ALTER TABLE onceward_log DROP {column}"));
        shop.order("a");
        shop.expect("a=SENT");
        agent.stop();

        shop.sql("ALTER TABLE onceward_log ADD updated_at");
        for (key, value) in [
            ("b", "unixepoch() * 1000"),
            ("c", "datetime('now', '+14 hours')"),
            ("d", "unixepoch('now', '+25 hours')"),
            ("e", "datetime('now', '+25 hours')"),
        ] {
            shop.sql(&insert(key, &[("updated_at", value)]));
        }
        let _agent = shop.start();
        shop.expect("a=SENT b=SENT c=SENT d=HELD e=HELD");
    });
}

#[test]
fn a_later_column_still_stands_for_a_lost_class_or_a_second_lost_time() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.sql("ALTER TABLE onceward_log DROP class; ALTER TABLE onceward_log DROP expires_at_ms");
    shop.order("a");
    shop.expect("a=SENT");

    shop.sql("ALTER TABLE onceward_log ADD category; ALTER TABLE onceward_log RENAME not_before_ms TO send_at");
    shop.sql(&insert("b", &[("category", "'advertising'")]));
    shop.sql(&insert("c", &[("send_at", "unixepoch('now', '+1 hour')")]));
    shop.expect("a=SENT b=HELD c=HELD");
}

#[test]
fn a_repeated_row_is_no_request_after_action_was_renamed() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.sql("ALTER TABLE onceward_log RENAME action TO verb");
    let later = (shop.now_ms() + DAY_MS).to_string();

    shop.sql(&insert("a", &[("not_before_ms", &later)]).repeat(2));
    shop.order("b");
    shop.expect("a=PENDING b=SENT");
}
