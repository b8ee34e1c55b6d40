//! The application prunes, vacuums, migrates and restores its table, also while the agent is off.

use std::collections::BTreeSet;

use fastrand::Rng;

use super::{DAY_MS, Shop, in_both_journal_modes, insert};
use crate::support::{load, wait};

const COLUMNS: &str = "created_at_ms, dedup_key, kind, recipient, payload, action, not_before_ms";

impl Shop {
    /// As Django and Alembic alter a table. It gains a column with a default, and loses some that
    /// are not used.
    fn rebuild_table(&self, keeps_ids: bool) {
        let id = if keeps_ids { "id" } else { "NULL" };
        self.sql(&format!(
            "BEGIN IMMEDIATE;
             CREATE TABLE new (id integer NOT NULL PRIMARY KEY AUTOINCREMENT, created_at_ms bigint DEFAULT (unixepoch('subsec') * 1000),
                               dedup_key varchar(200), kind text, recipient text, payload text, action text, not_before_ms bigint,
                               priority integer DEFAULT 5, tenant text);
             INSERT INTO new (id, {COLUMNS}) SELECT {id}, {COLUMNS} FROM onceward_log ORDER BY onceward_log.id;
             DROP TABLE onceward_log; ALTER TABLE new RENAME TO onceward_log; COMMIT"
        ));
    }
}

#[test]
fn f37_no_random_history_misses_a_row_or_repeats_one() {
    in_both_journal_modes(|shop| {
        let seed = load::seed("HISTORY_SEED", 1);
        let (mut dice, mut agent, mut keys, mut saves) =
            (Rng::with_seed(seed), None, BTreeSet::new(), 0);
        for step in 0..load::size(12, 150) {
            // All rows have been read at this point, so each of these may delete them.
            for _ in 0..dice.usize(1..3) {
                match dice.u8(..7) {
                    0 => shop.sql("DELETE FROM onceward_log; VACUUM"),
                    1 => shop.sql("DELETE FROM onceward_log WHERE id % 2 = 0"),
                    2 | 3 => shop.rebuild_table(dice.bool()),
                    _ if saves > 0 => shop.put_back(&format!("save-{}", dice.usize(..saves))),
                    _ => {}
                }
            }
            let new =
                Vec::from_iter((0..dice.usize(1..12)).map(|number| format!("{step}-{number}")));
            shop.order(&new.join(" "));
            keys.extend(new);
            shop.save(&format!("save-{saves}"));
            saves += 1;
            agent.get_or_insert_with(|| shop.start());
            wait("all are sent", || shop.count("SENT") == keys.len() as i64);
            agent.take_if(|_| dice.bool());
        }
        assert_eq!(
            (
                shop.arrived(),
                shop.rows("inbox", "SELECT count(*) FROM inbox")
            ),
            (keys.len(), keys.len().to_string())
        );
    });
}

#[test]
fn a_restored_application_that_reuses_a_key_for_another_customer_is_held() {
    let shop = Shop::followed("DELETE");
    shop.order("a");
    shop.save("monday");
    shop.order("b c");
    let agent = shop.start();
    shop.expect("a=SENT b=SENT c=SENT");
    agent.stop();
    shop.put_back("monday");
    shop.sql(&insert("b", &[("recipient", "'01000000002'")]));
    shop.order("d e");
    let _agent = shop.start();
    shop.expect("a=SENT b#=HELD b=SENT c=SENT d=SENT e=SENT");
    shop.assert_no_warning();
}

#[test]
fn renumbering_repeats_no_request_and_holds_no_reminder() {
    let shop = Shop::followed("WAL");
    shop.order("gone");
    shop.cancel("a");
    let due = (shop.now_ms() + DAY_MS).to_string();
    let created = shop.now_ms().to_string();
    for key in ["a", "b"] {
        shop.sql(&insert(
            key,
            &[("not_before_ms", &due), ("created_at_ms", &created)],
        ));
    }
    let _agent = shop.start();
    shop.expect("a=PENDING b=PENDING gone=SENT");
    shop.sql("DELETE FROM onceward_log WHERE dedup_key = 'gone'");
    shop.rebuild_table(false);
    shop.order("read");
    shop.expect("a=PENDING b=PENDING gone=SENT read=SENT");
    shop.sql(&format!(
        "BEGIN; CREATE TEMP TABLE copy AS SELECT * FROM onceward_log; DELETE FROM onceward_log;
         INSERT INTO onceward_log ({COLUMNS}) SELECT {COLUMNS} FROM copy ORDER BY id; COMMIT"
    ));
    shop.skip(std::time::Duration::from_millis(DAY_MS as u64));
    shop.expect("a=SENT b=SENT gone=SENT read=SENT");
    assert_eq!(
        shop.mirror("SELECT result FROM outbox_request"),
        "UNKNOWN_KEY"
    );
}

#[test]
fn rows_that_were_deleted_unread_are_a_problem_until_it_is_dismissed() {
    let shop = Shop::followed("WAL");
    shop.sql(&format!("BEGIN; {} ROLLBACK", insert("undone", &[])));
    shop.order("a b c d");
    shop.sql("DELETE FROM onceward_log WHERE dedup_key IN ('a', 'b', 'd')");
    let agent = shop.start();
    shop.expect("c=SENT");
    shop.reports(
        "3 rows of onceward_log were deleted before the mirror had a copy (ids from 1 to 4)",
    );
    agent.stop();
    let _agent = shop.start();
    assert!(shop.exits(0, &["status", "--json"]).contains("ROWS_MISSED"));
    shop.add(0, &[]);
    shop.hurry("it is dismissed", || {
        !shop.exits(0, &["status", "--json"]).contains("ROWS_MISSED")
    });
}

#[test]
fn old_rows_of_another_history_are_not_sent() {
    let shop = Shop::followed("DELETE");
    shop.save("empty");
    let ago = |days: i64| (shop.now_ms() - days * DAY_MS).to_string();
    shop.sql(&insert("ancient", &[("created_at_ms", &ago(500))]));
    shop.sql(&insert("foreign", &[("created_at_ms", &ago(3))]));
    shop.save("other");
    shop.put_back("empty");
    let agent = shop.start();
    shop.order("a b c");
    shop.expect("a=SENT b=SENT c=SENT");
    wait("the first day is recorded", || {
        shop.rows("inbox", "SELECT count(*) FROM day") != "0"
    });
    agent.stop();
    shop.put_back("other");
    shop.order("new");
    let _agent = shop.start();
    shop.expect("a=SENT b=SENT c=SENT foreign=HELD new=SENT");
    shop.reports("1 row of onceward_log was older than the retained keys");
}

#[test]
fn a_kill_before_the_mirror_commits_loses_and_repeats_nothing() {
    let shop = Shop::followed("WAL");
    shop.order("a b");
    shop.dies_at("mirror-before-commit");
    shop.dies_at("relay-after-handover");
    let _agent = shop.start();
    wait("both have ended", || {
        shop.count("SENT") + shop.count("ERROR") == 2
    });
    assert!((shop.count("SENT") as usize..=2).contains(&shop.arrived()));
}

#[test]
fn rewriting_the_keys_sends_nothing_again() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    shop.sql("UPDATE onceward_log SET dedup_key = 'new-' || dedup_key");
    shop.order("b");
    shop.expect("a=SENT b=SENT new-a=HELD");
}
