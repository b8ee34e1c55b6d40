//! What each kind of row does.

use std::time::Duration;

use super::{DAY_MS, Shop, in_both_journal_modes, insert};
use crate::support::{World, side_by_side, wait};

#[test]
fn each_key_is_sent_once_and_its_result_is_in_the_mirror() {
    in_both_journal_modes(|shop| {
        shop.order("a b");
        let status: serde_json::Value =
            serde_json::from_str(&shop.exits(0, &["source", "list", "--json"])).unwrap();
        assert_eq!(
            (&status[1]["waiting"], &status[1]["follows"]),
            (&2.into(), &shop.file().to_str().into())
        );
        let agent = shop.start();
        shop.order("a c");
        shop.sql(&insert("b", &[("payload", "'{}'")]));
        shop.expect("a=SENT b#=HELD b=SENT c=SENT");
        agent.stop();
        assert_eq!(
            shop.mirror("SELECT dedup_key, status FROM outbox"),
            "a|SENT\nb|SENT\nc|SENT"
        );
        assert!(shop.exits(0, &["check", "--ledger"]).contains("agree"));
    });
}

#[test]
fn an_invalid_row_commits_and_is_parked() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    for (key, column, value) in [
        ("a", "payload", "NULL"),
        ("b", "payload", "printf('%.70000c', 'x')"),
        ("c", "priority", "99"),
        ("d", "class", "'ad'"),
        ("e", "not_before_ms", "1798761600"),
        ("f", "not_before_ms", "'2035-01-01 10:00'"),
        ("g", "recipient", "CAST(x'b0a1' AS TEXT)"),
        ("h", "dedup_key", "NULL"),
        ("i", "action", "'CANCEL'"),
        ("j", "action", "'reschedule'"),
    ] {
        shop.sql(&insert(key, &[(column, value)]));
    }
    shop.sql(&insert(
        "z",
        &[
            ("class", "''"),
            ("ordering_key", "''"),
            ("message_id", "''"),
            ("action", "''"),
            ("created_at_ms", "NULL"),
        ],
    ));
    let parked: String = [
        "a",
        "b",
        "c",
        "d",
        "e",
        "f",
        "g",
        "invalid-row:",
        "invalid-row:",
        "invalid-row:",
    ]
    .map(|key| format!("{key}=PARKED "))
    .concat();
    shop.expect(&format!("{parked}z=SENT"));
    assert!(
        shop.reason("a").contains("payload is NULL (row 1 "),
        "{}",
        shop.reason("a")
    );

    // Only the row without a key has all of its content.
    shop.exits(1, &["release", "--all", "--state", "PARKED", "--yes"]);
    wait("it is sent", || shop.count("SENT") == 2);
    assert_eq!(shop.count("PARKED"), 9);
}

#[test]
fn a_cancellation_wins_even_many_pages_after_its_message() {
    let shop = Shop::followed("DELETE");
    shop.order("first");
    shop.sql(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 800)
         INSERT INTO onceward_log (dedup_key, kind, recipient, payload) SELECT 'last', 'K', '01000000001', '{}' FROM n",
    );
    shop.cancel("first");
    let _agent = shop.start();
    shop.expect("first=CANCELLED last=SENT");
    wait("it is answered", || {
        shop.mirror("SELECT result FROM outbox_request") == "APPLIED"
    });
}

#[test]
fn requests_apply_in_order_and_only_to_an_earlier_message() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.cancel("early");
    shop.schedule("early", DAY_MS);
    shop.schedule("moved", DAY_MS);
    let (soon, late) = (shop.now_ms() + 60_000, shop.now_ms() + 9 * DAY_MS);
    shop.sql(&format!(
        "INSERT INTO onceward_log (dedup_key, action, not_before_ms) SELECT 'moved', 'reschedule', column1 FROM (VALUES ({soon}), ({late}), ({soon}))"
    ));
    wait("all are answered", || {
        shop.mirror("SELECT group_concat(result) FROM outbox_request")
            == "UNKNOWN_KEY,APPLIED,APPLIED,APPLIED"
    });
    shop.skip(Duration::from_secs(61));
    shop.expect("early=PENDING moved=SENT");
}

#[test]
fn an_invalid_action_holds_the_scheduled_message_that_it_names() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    for key in ["a", "b", "c"] {
        shop.schedule(key, 3_600_000);
    }
    shop.sql(&insert("a", &[("action", "'CANCEL'")]));
    shop.sql(&insert(
        "b",
        &[("action", "'reschedule'"), ("not_before_ms", "1798761600")],
    ));
    let parked = "invalid-row:=PARKED invalid-row:=PARKED";
    shop.expect(&format!("a=HELD b=HELD c=PENDING {parked}"));
    shop.skip(Duration::from_secs(3_601));
    shop.expect(&format!("a=HELD b=HELD c=SENT {parked}"));
    assert!(
        shop.reason("a").contains("invalid action") && !shop.reason("a").contains("edited"),
        "{}",
        shop.reason("a")
    );

    shop.exits(0, &["release", "--held-for", "ROW_CHANGED", "--yes"]);
    shop.expect(&format!("a=SENT b=SENT c=SENT {parked}"));
}

#[test]
fn a_scheduled_row_that_was_edited_is_held_and_one_that_was_pruned_is_sent() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    for key in ["pruned", "text", "time", "cleared", "kept"] {
        shop.schedule(key, 3_600_000);
    }
    shop.order("z z z z z z z z");
    shop.expect("cleared=PENDING kept=PENDING pruned=PENDING text=PENDING time=PENDING z=SENT");
    shop.sql(
        "DELETE FROM onceward_log WHERE dedup_key = 'pruned';
         UPDATE onceward_log SET payload = '{}' WHERE dedup_key = 'text';
         UPDATE onceward_log SET not_before_ms = not_before_ms + 86400000 WHERE dedup_key = 'time';
         UPDATE onceward_log SET recipient = NULL WHERE dedup_key = 'cleared'",
    );
    shop.skip(Duration::from_secs(3_601));
    shop.expect("cleared=HELD kept=SENT pruned=SENT text#=HELD text=HELD time=HELD z=SENT");
    assert!(shop.reason("time").starts_with("ROW_CHANGED"));

    let corrected: String = shop
        .ask(
            "inbox",
            "SELECT message_id FROM inbox WHERE dedup_key GLOB 'text#*'",
        )
        .unwrap();
    shop.exits(
        0,
        &[
            "cancel",
            &shop
                .ask::<String>(
                    "inbox",
                    "SELECT message_id FROM inbox WHERE dedup_key = 'text'",
                )
                .unwrap(),
        ],
    );
    shop.exits(0, &["release", &corrected]);
    shop.exits(0, &["release", "time", "cleared"]);
    shop.expect("cleared=SENT kept=SENT pruned=SENT text#=SENT text=CANCELLED time=SENT z=SENT");
}

#[test]
fn existing_rows_need_a_choice_that_outlasts_a_second_reading() {
    side_by_side(
        [
            ("skip", "new=SENT"),
            ("hold", "new=SENT old=HELD"),
            ("send", "new=SENT old=SENT"),
        ],
        |(choice, expected)| {
            let shop = Shop::new(World::new(), "WAL");
            shop.order("old");
            assert!(shop.add(64, &[]).contains("already has 1 row"));
            assert!(!shop.mirror_file().exists());
            shop.add(0, &["--existing", choice]);
            shop.sql("UPDATE onceward_log SET id = 7; UPDATE sqlite_sequence SET seq = 0");
            shop.order("old new");
            let _agent = shop.start();
            shop.expect(expected);
        },
    );
}

#[test]
fn a_table_that_cannot_be_followed_safely_is_refused() {
    let shop = Shop::new(World::new(), "DELETE");
    assert!(
        shop.exits(
            74,
            &["source", "add", "shop", shop.file().to_str().unwrap()]
        )
        .contains("--follow")
    );
    for (table, code, complaint) in [
        (
            "(id INTEGER PRIMARY KEY, created_at_ms, dedup_key, kind, recipient, payload)",
            65,
            "AUTOINCREMENT",
        ),
        (
            "(id BIGINT PRIMARY KEY, created_at_ms, dedup_key, kind, recipient, payload)",
            74,
            "INTEGER PRIMARY KEY",
        ),
        (
            "(id INTEGER PRIMARY KEY AUTOINCREMENT, created_at_ms, dedup_key, kind, payload)",
            74,
            "no column recipient",
        ),
        (
            "(id INTEGER PRIMARY KEY AUTOINCREMENT, created_at_ms, dedup_key, kind, recipient, payload, not_before)",
            0,
            "ignored: not_before",
        ),
    ] {
        shop.sql(&format!(
            "DROP TABLE onceward_log; CREATE TABLE onceward_log {table}"
        ));
        assert!(shop.add(code, &[]).contains(complaint), "{table}");
    }
}

#[test]
fn an_outbox_changes_to_a_log_without_repeating_a_key() {
    let shop = Shop::new(World::new(), "WAL");
    shop.sql(&shop.exits(0, &["schema", "--outbox"]));
    let file = shop.file().display().to_string();
    shop.exits(0, &["source", "add", "shop", &file]);
    let into_outbox = |key: &str, more: &[(&str, &str)]| {
        shop.sql(&insert(key, more).replace("onceward_log", "outbox"))
    };
    let agent = shop.start();
    into_outbox("sent", &[]);
    let tomorrow = (shop.now_ms() + DAY_MS).to_string();
    into_outbox("cancelled", &[("not_before_ms", &tomorrow)]);
    into_outbox("later", &[("not_before_ms", &tomorrow)]);
    shop.expect("cancelled=PENDING later=PENDING sent=SENT");

    shop.order("sent new");
    shop.cancel("cancelled");
    shop.reports("only `onceward source add --follow` reads");
    shop.skip(Duration::from_millis(DAY_MS as u64));
    wait("both are blocked", || {
        shop.rows("inbox", "SELECT count(*) FROM inbox WHERE behind = 4") == "2"
    });
    shop.exits(
        1,
        &[
            "source",
            "add",
            "other",
            &file,
            "--follow",
            "--existing",
            "send",
        ],
    );
    shop.add(0, &["--existing", "send"]);
    shop.expect("cancelled=CANCELLED later=SENT new=SENT sent=SENT");
    into_outbox("stray", &[]);
    shop.reports("still writes to the table outbox");
    agent.stop();
}

#[test]
fn a_request_that_matches_no_key_is_logged_once_by_its_row() {
    let shop = Shop::followed("WAL");
    shop.schedule("known", DAY_MS);
    shop.cancel("known");
    shop.sql(&format!(
        "INSERT INTO onceward_log (id, dedup_key, action, not_before_ms)
         VALUES (26, 'mistyped', 'cancel', NULL), (27, 'mistyped', 'reschedule', {})",
        shop.now_ms() + DAY_MS
    ));

    let agent = shop.start();
    wait("both are logged", || {
        agent.log().contains("row 27 matches no")
    });
    shop.order("next");
    shop.has("known=CANCELLED next=SENT");

    let log = agent.log();
    assert!(
        log.contains("source shop: the request to cancel or reschedule in row 26 matches no"),
        "{log}"
    );
    assert_eq!(log.matches("matches no").count(), 2, "{log}");
    assert!(
        !log.contains("mistyped") && !log.contains("alert:"),
        "{log}"
    );
}
