//! Litestream, which keeps a read transaction open on both databases for as long as it runs.

use std::os::unix::fs::FileExt;
use std::path::Path;

use rusqlite::Connection;

use crate::support::litestream::{self, Litestream};
use crate::support::{World, rows_as_text, wait};

#[track_caller]
fn succeeds(world: &World, arguments: &[&str]) {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
}

fn sent_keys(folder: &Path) -> String {
    let inbox = Connection::open(folder.join("inbox.db")).expect("opens");
    rows_as_text(&inbox, "SELECT dedup_key FROM inbox WHERE status = 'SENT' ORDER BY id").expect("reads")
}

#[test]
#[ignore = "needs Litestream"]
fn f36_a_killed_agent_sends_again_beside_litestream() {
    let world = World::new();
    let mut litestream = Litestream::start(&world);
    for key in ["first", "second", "third"] {
        let agent = world.start();
        world.ends(&world.insert(key), "SENT", 1);
        agent.kill();
    }
    litestream.catch_up(&world);
    assert_eq!(sent_keys(&litestream::fetch(&world, "fetched")), "first\nsecond\nthird");
}

#[test]
#[ignore = "needs Litestream"]
fn f36_a_commit_that_only_litestream_has_seen_is_not_overwritten() {
    let world = World::new();
    let mut litestream = Litestream::start(&world);
    let agent = world.start();
    world.ends(&world.insert("before"), "SENT", 1);
    agent.stop();

    // A kill during a sync leaves the commit in the WAL, and the wal-index without it.
    let index = std::fs::File::options().read(true).write(true).open(world.path("state/inbox/inbox.db-shm"));
    let (index, mut header) = (index.expect("opens"), [0; 96]);
    index.read_exact_at(&mut header, 0).expect("read");
    world.open("inbox").execute_batch("CREATE TABLE interrupted (x)").expect("committed");
    index.write_all_at(&header, 0).expect("written");
    drop(index);
    let has_commit = |inbox: Connection| inbox.table_exists(None, "interrupted").expect("reads");
    assert!(!has_commit(world.open("inbox")));
    wait("Litestream has replicated the commit", || {
        let _ = std::fs::remove_dir_all(world.path("early"));
        has_commit(Connection::open(litestream::fetch(&world, "early").join("inbox.db")).expect("opens"))
    });

    let _agent = world.start();
    assert!(has_commit(world.open("inbox")));
    world.ends(&world.insert("after"), "SENT", 1);
    litestream.catch_up(&world);
    assert_eq!(sent_keys(&litestream::fetch(&world, "fetched")), "before\nafter");
}

#[test]
#[ignore = "needs Litestream"]
fn a_replica_outlives_the_state_directory_and_continues_after_the_restore() {
    let world = World::new();
    let mut litestream = Litestream::start(&world);
    let agent = world.start();
    let before = world.insert("before");
    world.ends(&before, "SENT", 1);
    litestream.catch_up(&world);
    agent.kill();
    litestream.kill();
    for folder in ["state", "state-witness"] {
        std::fs::remove_dir_all(world.path(folder)).expect("deleted");
    }

    succeeds(&world, &["init"]);
    assert_eq!(litestream::run(&world, &["replicate"]).status.code(), Some(78), "the files are empty");
    succeeds(&world, &["restore", &litestream::fetch(&world, "fetched").to_string_lossy()]);
    let mut litestream = Litestream::start(&world);
    let _agent = world.start();
    succeeds(&world, &["adopt"]);
    world.ends(&world.insert("after"), "SENT", 1);
    world.ends(&before, "SENT", 1);
    litestream.catch_up(&world);
    assert_eq!(sent_keys(&litestream::fetch(&world, "fetched again")), "before\nafter");
}

#[test]
#[ignore = "needs Litestream"]
fn a_replaced_database_is_replicated_only_after_approval() {
    let world = World::new();
    let backup = world.path("backup");
    succeeds(&world, &["backup", &backup.to_string_lossy()]);
    Litestream::start(&world).stop();

    succeeds(&world, &["restore", &backup.to_string_lossy()]);
    assert_eq!(litestream::run(&world, &["replicate"]).status.code(), Some(78), "after a restore");
    Litestream::start(&world).stop();

    std::fs::remove_file(world.database("inbox")).expect("deleted");
    succeeds(&world, &["init"]);
    assert_eq!(litestream::run(&world, &["replicate"]).status.code(), Some(78), "with a new inbox");
}

#[test]
#[ignore = "needs Litestream"]
fn a_replica_with_the_page_size_of_release_0_2_0_continues_or_is_refused() {
    let world = World::new();
    for name in ["inbox", "outbox"] {
        let convert =
            "PRAGMA journal_mode = DELETE; PRAGMA page_size = 4096; VACUUM; PRAGMA journal_mode = WAL";
        world.open(name).execute_batch(convert).expect("converted");
    }
    Litestream::start(&world).stop();

    for name in ["inbox", "outbox"] {
        std::fs::remove_file(world.database(name)).expect("deleted");
        succeeds(&world, &["init"]);
        Litestream::start(&world).stop();
    }

    world.lose_disk();
    let refused = litestream::run(&world, &["approve"]);
    assert_eq!(refused.status.code(), Some(78), "{refused:?}");
    assert!(String::from_utf8_lossy(&refused.stderr).contains("different page size"), "{refused:?}");
    assert_eq!(litestream::run(&world, &["replicate"]).status.code(), Some(78));
    std::fs::remove_dir_all(world.path("replica")).expect("deleted");
    Litestream::start(&world).stop();
}

#[test]
#[ignore = "needs Litestream"]
fn a_conversion_to_another_page_size_ends_the_approval() {
    let world = World::new();
    Litestream::start(&world).stop();
    let convert = "PRAGMA journal_mode = DELETE; PRAGMA page_size = 4096; VACUUM; PRAGMA journal_mode = WAL";
    world.open("inbox").execute_batch(convert).expect("converted");
    for command in ["approve", "replicate"] {
        assert_eq!(litestream::run(&world, &[command]).status.code(), Some(78), "{command}");
    }
}
