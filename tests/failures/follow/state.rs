//! Backups, restores, moves, erasure and retention of the agent's side.

use std::time::Duration;

use super::{DAY_MS, Shop, insert};
use crate::support::{World, side_by_side, wait};

impl Shop {
    fn back_up(&self, options: &[&str]) -> String {
        let folder = self.path("backup").display().to_string();
        self.exits(0, &[&["backup", &folder], options].concat());
        folder
    }

    fn remove_mirror(&self) {
        std::fs::remove_dir_all(self.path("state/mirrors")).unwrap();
    }

    fn in_doubt(&self) -> String {
        self.rows(
            "inbox",
            "SELECT group_concat(dedup_key ORDER BY dedup_key) FROM inbox JOIN doubt ON message = id",
        )
    }

    /// `a` is sent before a backup, and `b` and `c` after it. Then the agent's disk dies. `copy-b`
    /// lacks `c`, and `copy-c` has it.
    fn after_a_dead_disk(has_mirror: bool) -> Self {
        let shop = Self::followed("WAL");
        let agent = shop.start();
        shop.order("a");
        shop.expect("a=SENT");
        let backup = shop.back_up(&[]);
        for key in ["b", "c"] {
            shop.order(key);
            shop.save(&format!("copy-{key}"));
        }
        shop.expect("a=SENT b=SENT c=SENT");
        agent.kill();
        shop.lose_disk();
        if !has_mirror {
            std::fs::remove_file(shop.path("backup/shop.mirror.db")).unwrap();
        }
        shop.exits(0, &["restore", &backup]);
        shop
    }

    /// Whether any file of the agent has these bytes.
    fn state_contains(&self, text: &str) -> bool {
        let files = crate::support::manual::files_under(&self.path("state"));
        files.iter().any(|file| {
            std::fs::read(file)
                .unwrap_or_default()
                .windows(text.len())
                .any(|bytes| bytes == text.as_bytes())
        })
    }
}

#[test]
fn after_a_dead_disk_the_rows_since_the_backup_are_in_doubt() {
    side_by_side([true, false], |has_mirror| {
        let shop = Shop::after_a_dead_disk(has_mirror);
        let _agent = shop.start();
        assert!(shop.exits(0, &["adopt"]).contains("2 may have been sent"));
        shop.order("d");
        shop.has("a=SENT b=HELD c=HELD d=SENT");
        assert_eq!((shop.in_doubt().as_str(), shop.arrived()), ("b,c", 4));
        let id = shop
            .ask::<String>(
                "inbox",
                "SELECT message_id FROM inbox WHERE dedup_key = 'b'",
            )
            .unwrap();
        assert_eq!(
            shop.requests(&id),
            1,
            "a lookup needs the id that the vendor has"
        );
    });
}

#[test]
fn the_first_read_is_in_doubt_however_late_it_comes() {
    let shop = Shop::after_a_dead_disk(true);
    std::fs::rename(shop.path("app"), shop.path("unmounted")).unwrap();
    shop.exits(75, &["adopt"]);
    shop.start().stop();
    shop.skip(Duration::from_millis(3 * DAY_MS as u64));
    std::fs::rename(shop.path("unmounted"), shop.path("app")).unwrap();
    shop.order("d");
    let _agent = shop.start();
    shop.exits(0, &["adopt"]);
    shop.has("a=SENT b=HELD c=HELD d=HELD");
    assert_eq!((shop.in_doubt().as_str(), shop.arrived()), ("b,c,d", 3));
    shop.exits(64, &["release", "--restored"]);
}

#[test]
fn a_newer_copy_of_the_application_after_adopt_is_in_doubt_too() {
    let shop = Shop::after_a_dead_disk(true);
    shop.put_back("copy-b");
    shop.order("before");
    let created_ms: i64 = rusqlite::Connection::open(shop.path("copy-c"))
        .unwrap()
        .query_row("SELECT max(created_at_ms) FROM onceward_log", [], |row| {
            row.get(0)
        })
        .unwrap();
    wait("the next second has begun", || {
        shop.now_ms() / 1_000 > created_ms / 1_000
    });
    shop.exits(0, &["adopt"]);
    shop.put_back("copy-c");
    shop.order("d");
    let _agent = shop.start();
    shop.has("a=SENT b=HELD before=HELD c=HELD d=SENT");
}

#[test]
fn a_restore_over_intact_files_keeps_what_the_mirror_has_read_since() {
    let shop = Shop::followed("DELETE");
    let backup = shop.back_up(&["--keep", "1"]);
    shop.back_up(&["--keep", "1"]);
    let backups = Vec::from_iter(
        std::fs::read_dir(backup)
            .unwrap()
            .map(|entry| entry.unwrap().path()),
    );
    let [backup] = &backups[..] else {
        panic!("{backups:?}")
    };
    let agent = shop.start();
    shop.order("a b");
    shop.expect("a=SENT b=SENT");
    agent.stop();
    shop.sql("DELETE FROM onceward_log WHERE dedup_key = 'a'");
    shop.order("c");
    shop.exits(0, &["restore", backup.to_str().unwrap()]);
    let _agent = shop.start();
    shop.exits(0, &["adopt"]);
    assert_eq!(shop.in_doubt(), "c");
    shop.exits(0, &["release", "--restored", "--yes"]);
    shop.expect("a=SENT b=SENT c=SENT");
    shop.assert_no_warning();
    wait("the mirror has all results", || {
        shop.mirror("SELECT group_concat(status) FROM outbox") == "SENT,SENT,SENT"
    });
}

#[test]
fn a_planned_move_holds_nothing() {
    let shop = Shop::followed("WAL");
    let agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    agent.stop();
    let backup = shop.back_up(&["--final"]);
    shop.order("b");
    shop.lose_disk();
    shop.exits(0, &["restore", &backup]);
    let _agent = shop.start();
    shop.exits(0, &["adopt", "--moved"]);
    shop.expect("a=SENT b=SENT");
}

#[test]
fn a_lost_mirror_is_copied_again_without_sending_skipped_rows() {
    let shop = Shop::new(World::new(), "WAL");
    shop.order("old");
    shop.add(0, &["--existing", "skip"]);
    let _agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    shop.remove_mirror();
    shop.order("b");
    shop.expect("a=SENT b=SENT old=HELD");
    wait("the mirror has all results", || {
        shop.mirror("SELECT group_concat(status) FROM outbox") == "PUBLISHED,SENT,SENT"
    });
}

#[test]
fn a_source_that_is_added_again_keeps_its_mirror() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.order("a");
    shop.schedule("later", 60_000);
    shop.expect("a=SENT later=PENDING");
    shop.exits(0, &["source", "remove", "shop"]);
    shop.skip(Duration::from_secs(61));
    wait("its mirror still gets results", || {
        shop.mirror("SELECT group_concat(status) FROM outbox") == "SENT,SENT"
    });
    shop.order("b");
    assert!(shop.add(0, &[]).contains("mirror is kept"));
    shop.expect("a=SENT b=SENT later=SENT");

    shop.exits(0, &["source", "remove", "shop"]);
    assert!(
        shop.exits(
            1,
            &[
                "source",
                "add",
                "till",
                shop.file().to_str().unwrap(),
                "--follow"
            ]
        )
        .contains("Use that name again")
    );
    shop.order("skipped");
    shop.add(0, &["--existing", "skip"]);
    shop.order("c");
    shop.expect("a=SENT b=SENT c=SENT later=SENT");
    assert!(
        shop.add(0, &["--existing", "hold"])
            .contains("--existing has no effect")
    );

    // The choice does not cover a row that is much older than those that were read.
    shop.exits(0, &["source", "remove", "shop"]);
    shop.sql(&insert(
        "old",
        &[("created_at_ms", "unixepoch() * 1000 - 7200000")],
    ));
    shop.order("new");
    shop.add(0, &["--existing", "send"]);
    shop.expect("a=SENT b=SENT c=SENT later=SENT new=SENT old=HELD");
}

#[test]
fn erase_reaches_the_mirror_and_names_the_rows_of_the_log() {
    let shop = Shop::followed("WAL");
    let agent = shop.start();
    shop.order("secret-1");
    shop.sql(&insert("other", &[("recipient", "'01000000002'")]));
    shop.expect("other=SENT secret-1=SENT");
    agent.stop();
    shop.order("secret-2");
    assert!(shop.state_contains("about secret-1"));
    assert!(
        shop.exits(0, &["erase", "--to", "010-0000-0001", "--yes"])
            .contains("shop: 1, 3)")
    );
    assert!(!shop.state_contains("about secret"));

    // A second reading must not bring the text back.
    shop.remove_mirror();
    let agent = shop.start();
    shop.order("z");
    shop.expect("other=SENT secret-1=SENT secret-2=CANCELLED z=SENT");
    wait("the new mirror is wiped", || {
        shop.mirror("SELECT count(*) FROM outbox WHERE payload LIKE '%secret%'") == "0"
    });

    shop.exits(0, &["source", "remove", "shop"]);
    shop.exits(0, &["erase", "--to", "01000000002", "--yes"]);
    agent.stop();
    assert!(!shop.state_contains("about other"));
}

#[test]
fn erase_finds_an_unread_row_that_reuses_an_id() {
    let shop = Shop::followed("WAL");
    shop.save("empty.db");
    let agent = shop.start();
    shop.sql(&insert("other", &[("recipient", "'01000000002'")]));
    shop.expect("other=SENT");
    agent.stop();
    shop.put_back("empty.db");
    shop.order("secret");
    shop.exits(0, &["erase", "--to", "01000000001", "--yes"]);
    shop.has("other=SENT secret=CANCELLED");
    assert!(!shop.state_contains("about secret"));
}

#[test]
fn retention_empties_the_mirror_and_an_unpruned_log_is_not_sent_again() {
    let shop = Shop::new(
        World::with("[retention]\nbodies = '1d'\nkeys = '2d'"),
        "WAL",
    );
    shop.add(0, &[]);
    let _agent = shop.start();
    shop.order("a b c d e f g h i j k l");
    wait("all are sent", || shop.count("SENT") == 12);
    wait("the keys are forgotten", || {
        shop.skip(Duration::from_millis(DAY_MS as u64));
        shop.insert(&shop.now_ms().to_string()); // days without a message do not count
        shop.exits(0, &["purge"]);
        shop.mirror("SELECT (SELECT count(*) FROM outbox), count(*) FROM log_row") == "0|8"
    });
    shop.sql("UPDATE onceward_log SET id = id + 100; UPDATE sqlite_sequence SET seq = 112");
    shop.reports("older than the retained keys");
    assert_eq!(shop.mirror("SELECT count(*) FROM outbox"), "0");
}

#[test]
fn a_row_that_is_too_long_names_the_limit_and_its_erasure_advises_a_checkpoint() {
    let shop = Shop::followed("WAL");
    let _agent = shop.start();
    shop.sql(&insert(
        "long",
        &[("payload", "json_quote(hex(zeroblob(40000)))")],
    ));
    shop.has("long=PARKED");
    assert!(
        shop.rows("inbox", "SELECT reason FROM inbox")
            .contains("longer than 64 KiB")
    );

    let said = shop
        .command(&["erase", "--to", "01000000001", "--yes"])
        .unwrapped();
    assert!(said.contains("PRAGMA wal_checkpoint(TRUNCATE)"), "{said}");
}
