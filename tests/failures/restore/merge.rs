//! A restore forgets nothing that it can still read.

use std::os::unix::fs::FileExt;

use super::*;
use crate::support::programs;

fn doubts(world: &World) -> String {
    inbox(
        world,
        "SELECT dedup_key FROM doubt JOIN inbox ON id = message ORDER BY 1",
    )
}

#[test]
fn results_sources_waiting_messages_and_decisions_survive() {
    let world = World::new();
    let [sent, held, cancelled, moved] =
        ["sent", "held", "cancelled", "moved"].map(|key| world.insert(key));
    let erased = world.insert_with("erased", &[("recipient", "'01000000077'")]);
    back_up(&world);
    world.exits(0, &["hold", "held", "--note", "wrong price"]);
    world.exits(0, &["cancel", "cancelled"]);
    world.exits(0, &["reschedule", "moved", "--at", "2100-01-01 09:00"]);
    world.exits(0, &["erase", "--to", "01000000077", "--yes"]);
    let shop = shop(&world);
    let agent = world.start();
    let newer = world.insert("newer");
    [&sent, &newer]
        .iter()
        .for_each(|id| world.ends(id, "SENT", 1));
    world.exits(0, &["pause", "gateway"]);
    let waiting = world.insert("waiting");
    wait("it is ingested", || world.status(&waiting) == "PENDING");
    agent.stop();
    let new = world.insert("not ingested");
    world.insert("withdrawn");
    world
        .open("outbox")
        .execute(
            "INSERT INTO outbox_request (dedup_key, action) VALUES ('withdrawn', 'cancel')",
            [],
        )
        .expect("inserted");
    sell(&shop, "sale");

    let report = restore(&world);
    has(&report, "7 messages, 4 outbox rows, the source shop");
    assert!(!report.contains("Could not read"), "{report}");
    has(&world.exits(0, &["adopt"]), "none of them was sent");
    assert_eq!(doubts(&world), "");
    let _agent = world.start();
    wait("the request is answered", || {
        world.ask("outbox", "SELECT result FROM outbox_request") == Some("APPLIED".to_owned())
    });
    assert!(
        !world
            .exits(0, &["release", "--restored", "--yes"])
            .contains("twice")
    );
    has(&world.exits(0, &["status"]), "gateway has been paused");
    assert_eq!(world.insert("newer"), newer);
    world.exits(0, &["resume", "gateway"]);
    for id in [&sent, &newer, &waiting, &new, "sale"] {
        world.ends(id, "SENT", 1);
    }
    [&cancelled, &erased]
        .iter()
        .for_each(|id| world.ends(id, "CANCELLED", 0));
    assert_eq!(
        [state(&world, &held), state(&world, &moved)],
        ["HELD|HOLD: wrong price", "PENDING|"]
    );
    assert_eq!(world.vendor.ledger().totals().arrived, 5);
    for database in ["inbox", "outbox"] {
        assert_eq!(
            world.ask(
                database,
                &format!("SELECT count(*) FROM {database} WHERE recipient = '01000000077'")
            ),
            Some(0)
        );
    }
    has(
        &world.command(&["check", "--ledger"]).out,
        "Inbox and outboxes agree",
    );
}

#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "it puts stale files in place while nothing has them open"
)]
fn stale_replaced_files_lose_to_a_result_and_leave_doubt() {
    let world = World::new();
    let [sent, stopped, _] = ["sent", "stopped", "unknown"].map(|key| world.insert(key));
    world.exits(0, &["hold", "stopped", "unknown"]);
    for name in ["inbox", "outbox"] {
        world
            .open(name)
            .execute("VACUUM INTO ?1", [path(&world, &format!("stale-{name}"))])
            .expect("copied");
    }
    world.exits(0, &["cancel", "stopped"]);
    let agent = world.start();
    world.ends(&sent, "SENT", 1);
    agent.stop();
    back_up(&world);
    for name in ["inbox", "outbox"] {
        for suffix in ["-wal", "-shm"] {
            let _ = std::fs::remove_file(format!("{}{suffix}", world.database(name).display()));
        }
        std::fs::copy(world.path(&format!("stale-{name}")), world.database(name)).expect("copied");
    }
    world.insert("only in the stale files");

    restore(&world);
    world.exits(0, &["adopt"]);
    assert_eq!(
        [world.status(&sent), world.status(&stopped)],
        ["SENT", "CANCELLED"]
    );
    assert_eq!(doubts(&world), "only in the stale files\nunknown");
}

#[test]
fn without_the_witness_merged_messages_are_in_doubt() {
    let world = World::new();
    back_up(&world);
    world.insert("newer");
    world.exits(0, &["pause"]);
    std::fs::remove_file(world.path("state-witness/witness")).expect("deleted");
    restore(&world);
    has(&world.exits(0, &["adopt"]), "1 may have been sent");
}

#[test]
fn a_copy_of_restored_files_is_not_what_the_witness_confirmed() {
    let world = World::new();
    let id = world.insert("order");
    world.exits(0, &["resume"]);
    back_up(&world);
    restore(&world);
    let copy = |from: &str, to: &str| {
        let copied = programs::command("cp")
            .arg("-aT")
            .arg(world.path(from))
            .arg(world.path(to))
            .status();
        assert!(copied.expect("cp runs").success());
    };
    copy("state", "snapshot");
    world.exits(0, &["adopt"]);
    world.exits(0, &["release", "order"]);
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    agent.stop();
    std::fs::remove_dir_all(world.path("state")).expect("deleted");
    copy("snapshot", "state");
    has(&world.exits(0, &["adopt"]), "1 may have been sent");
}

#[test]
fn the_outbox_alone_keeps_results_and_erasures() {
    let world = World::new();
    let (sent, erased) = (
        world.insert("sent"),
        world.insert_with("erased", &[("recipient", "'01000000077'")]),
    );
    world.exits(0, &["resume"]);
    back_up(&world);
    world.exits(0, &["erase", "--to", "01000000077", "--yes"]);
    let agent = world.start();
    world.ends(&sent, "SENT", 1);
    agent.stop();
    std::fs::write(
        world.database("inbox"),
        "not a database, but long enough to have a header",
    )
    .expect("written");

    has(
        &restore(&world),
        "Could not read all of the previous files: inbox.db",
    );
    world.exits(0, &["adopt"]);
    assert_eq!(
        [world.status(&sent), world.status(&erased)],
        ["SENT", "CANCELLED"]
    );
    assert_eq!(
        inbox(
            &world,
            "SELECT count(*) FROM inbox WHERE recipient = '01000000077'"
        ),
        "0"
    );
}

#[test]
fn rows_on_both_sides_of_a_damaged_page_are_kept() {
    let world = World::new();
    back_up(&world);
    let insert = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 600)
                  INSERT INTO outbox (dedup_key, kind, recipient, payload) SELECT 'k' || i, 'K', 'someone', '{}' FROM n";
    world.open("outbox").execute(insert, []).expect("inserted");
    world.exits(0, &["cancel", "--all", "--yes"]);
    let middle = "SELECT pageno FROM dbstat WHERE name = 'inbox' AND pagetype = 'leaf' ORDER BY path LIMIT 1 OFFSET 5";
    let page: u32 = world.ask("inbox", middle).expect("a page");
    let file = std::fs::File::options()
        .write(true)
        .open(world.database("inbox"))
        .expect("opened");
    let size: u32 = world.ask("inbox", "PRAGMA page_size").expect("a size");
    file.write_all_at(&vec![0xff; size as usize], u64::from((page - 1) * size))
        .expect("overwritten");
    std::fs::remove_file(world.database("outbox")).expect("deleted");

    let report = restore(&world);
    has(
        &report,
        "inbox.db is damaged, and rows may be missing from: inbox.",
    );
    has(&report, "outbox.db: it does not exist");
    assert!(
        (560..600).contains(&world.count("CANCELLED")),
        "{}",
        world.count("CANCELLED")
    );
    assert_eq!(
        inbox(
            &world,
            "SELECT count(*) FROM inbox WHERE dedup_key IN ('k1', 'k600')"
        ),
        "2"
    );
}

#[test]
fn an_inbox_that_has_lost_its_last_rows_is_still_newer_than_the_backup() {
    let world = World::new();
    let agent = world.start();
    (0..40).for_each(|i| drop(world.insert(&format!("k{i}"))));
    wait("all are sent", || world.count("SENT") == 40);
    back_up(&world);
    world.ends(&world.insert("newer"), "SENT", 1);
    agent.stop();
    let tally = inbox(&world, "SELECT * FROM tally");
    let last = "SELECT pageno FROM dbstat WHERE name = 'inbox' AND pagetype = 'leaf' ORDER BY path DESC LIMIT 2";
    let size: u64 = inbox(&world, "PRAGMA page_size").parse().expect("a size");
    let pages = inbox(&world, last);
    let file = std::fs::File::options()
        .write(true)
        .open(world.database("inbox"))
        .expect("opened");
    for page in pages
        .lines()
        .map(|page| page.parse::<u64>().expect("a page"))
    {
        file.write_all_at(&vec![0xff; size as usize], (page - 1) * size)
            .expect("overwritten");
    }

    has(&restore(&world), "inbox.db is damaged");
    assert_eq!(inbox(&world, "SELECT * FROM tally"), tally);
}

#[test]
fn a_removed_source_stays_removed_and_a_deleted_row_stays_on_hold() {
    let world = World::new();
    let _shop = shop(&world);
    let deleted = world.insert("deleted");
    back_up(&world);
    world
        .open("outbox")
        .execute("DELETE FROM outbox", [])
        .expect("deleted");
    world.exits(0, &["source", "remove", "shop"]);
    restore(&world);
    world.exits(0, &["adopt"]);
    world.exits(0, &["release", "--restored", "--yes"]);
    has(&state(&world, &deleted), "HELD|ROW_CHANGED");
    assert_eq!(inbox(&world, "SELECT name FROM source"), "outbox");
}

#[test]
fn another_servers_content_under_the_same_key_becomes_a_conflict() {
    let world = World::new();
    world.insert("order");
    world.exits(0, &["resume"]);
    back_up(&world);
    world.lose_disk();
    world.insert_with("order", &[("payload", "'[1]'")]);
    world.exits(0, &["resume"]);
    restore(&world);
    world.exits(0, &["adopt"]);
    let said = world.exits(0, &["release", "--restored", "--yes"]);
    assert!(said.contains("a newer version is waiting"), "{said}");
    assert_eq!(
        inbox(&world, "SELECT payload, status FROM inbox ORDER BY id"),
        "{}|HELD\n[1]|HELD"
    );
}

#[test]
fn an_interrupted_restore_can_be_repeated() {
    let world = World::new();
    let sent = world.insert("sent");
    back_up(&world);
    let agent = world.start();
    world.ends(&sent, "SENT", 1);
    agent.stop();
    let new = world.insert("new");
    let killed = world
        .program(&["restore", &path(&world, "backup")])
        .env("ONCEWARD_KILL_AT", "restore-one-in-place")
        .status();
    assert_eq!(killed.expect("it runs").code(), None);
    restore(&world);
    world.exits(0, &["adopt"]);
    assert_eq!([world.status(&sent), world.status(&new)], ["SENT", "HELD"]);
    assert_eq!(inbox(&world, "SELECT count(*) FROM attempt"), "1");
}

#[test]
fn a_new_agent_cannot_vouch_for_a_row_that_the_lost_one_may_have_sent() {
    let world = World::with(LOOKUP);
    let first = world.insert("order");
    back_up(&world);
    let agent = world.start();
    world.ends(&first, "SENT", 1);
    agent.stop();

    world.lose_disk();
    world.exits(0, &["pause"]);
    let agent = world.start();
    let repeated = world.insert("order");
    wait("it is queued", || world.status(&repeated) == "PENDING");
    agent.stop();
    restore(&world);
    world.exits(0, &["adopt"]);
    world.exits(0, &["resume"]);
    let _agent = world.start();
    wait("a lookup finds the first id", || {
        world.status(&repeated) == "SENT"
    });
    assert_eq!(world.vendor.ledger().totals().arrived, 1);
}

#[test]
fn a_result_in_the_backup_beats_files_that_were_reverted_with_their_witness() {
    let world = World::new();
    let copy = |from: &str, to: &str| {
        let _ = std::fs::remove_dir_all(world.path(to));
        let copied = programs::command("cp")
            .arg("-a")
            .args([from, to].map(|one| world.path(one)))
            .status();
        assert!(copied.expect("it runs").success());
    };
    let agent = world.start();
    world.ends(&world.insert("order"), "SENT", 1);
    world.insert_with("order", &[("payload", "'[1]'")]);
    let conflict = id_of(&world, "order#*");
    agent.stop();
    copy("state", "snapshot");
    copy("state-witness", "snapshot-witness");
    let agent = world.start();
    world.exits(0, &["release", &conflict]);
    wait("it is sent", || world.status(&conflict) == "SENT");
    agent.stop();
    back_up(&world);

    let turn = || world.ask::<i64>("inbox", "SELECT number FROM turn");
    let last = turn();
    copy("snapshot", "state");
    copy("snapshot-witness", "state-witness");
    while turn() <= last {
        world.exits(0, &["pause"]);
        world.exits(0, &["resume"]);
    }
    assert!(!restore(&world).contains("up to date"));
    world.exits(0, &["adopt"]);
    assert_eq!(world.status(&conflict), "SENT");
}

#[test]
fn adopt_refuses_half_a_restore() {
    let world = World::new();
    let id = world.insert("order");
    back_up(&world);
    world.lose_disk();
    let mut killed = world.program(&["restore", &path(&world, "backup")]);
    assert!(
        !killed
            .env("ONCEWARD_KILL_AT", "restore-one-in-place")
            .output()
            .expect("it runs")
            .status
            .success()
    );
    has(
        &world.command(&["adopt"]).error,
        "repeat `onceward restore`",
    );
    restore(&world);
    world.exits(0, &["adopt"]);
    assert_eq!(world.status(&id), "HELD");
}

#[test]
fn a_source_survives_a_truncated_inbox_and_a_lost_format_version() {
    for is_truncated in [true, false] {
        let world = World::new();
        back_up(&world);
        shop(&world);
        let (size, meta): (usize, usize) = {
            let inbox = world.open("inbox");
            inbox
                .execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")
                .expect("written");
            let sql = "SELECT page_size, rootpage FROM pragma_page_size, sqlite_schema WHERE name = 'meta'";
            inbox
                .query_row(sql, [], |row| {
                    Ok((
                        row.get::<_, u32>(0)? as usize,
                        row.get::<_, u32>(1)? as usize,
                    ))
                })
                .expect("read")
        };
        let file = world.path("state/inbox/inbox.db");
        let mut bytes = std::fs::read(&file).expect("read");
        match is_truncated {
            true => bytes.truncate(bytes.len() - size),
            false => bytes[(meta - 1) * size..meta * size].fill(0),
        }
        std::fs::write(&file, bytes).expect("written");
        has(&restore(&world), "the source shop");
    }
}

#[test]
fn a_message_with_an_id_in_each_file_is_looked_up_under_both() {
    let world = World::with(LOOKUP);
    let first = world.insert("order");
    world.exits(0, &["hold", "order"]);
    back_up(&world);
    world.lose_disk();
    world.faults(&["delay=60s"]);
    let agent = world.start();
    let second = world.insert("order");
    wait("the vendor has it", || world.requests(&second) == 1);
    agent.kill();
    world.faults(&[]);
    restore(&world);
    world.exits(0, &["adopt"]);
    world.exits(1, &["settle", "order", "--not-sent", "--note", "not found"]);
    assert_eq!(world.status(&first), "SENT");
}

#[test]
fn a_restore_on_a_new_disk_warns_of_lost_opt_outs() {
    let world = World::new();
    back_up(&world);
    world.exits(0, &["suppress", "add", "01000000001"]);
    world.lose_disk();
    has(
        &restore(&world),
        "Opt-outs newer than the backup may be missing",
    );
}
