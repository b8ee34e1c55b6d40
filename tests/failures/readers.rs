//! F36: another program keeps a read transaction open while the agent recovers. `tests/sim` adds
//! failed syncs and power cuts.

use std::os::unix::fs::FileExt;

use rusqlite::Connection;

use crate::support::World;

fn reader(world: &World, database: &str) -> Connection {
    let reader = world.open(database);
    reader
        .execute_batch(&format!("BEGIN; SELECT count(*) FROM {database}"))
        .expect("reads");
    reader
}

#[test]
fn f36_a_reader_does_not_stop_sending_after_a_failed_commit_or_a_kill() {
    let world = World::new();
    let _readers = [reader(&world, "inbox"), reader(&world, "outbox")];
    let agent = world.start_with(&[("FAIL_AT", "turn-before-commit:2")]);
    world.ends(&world.insert("after a failed commit"), "SENT", 1);
    assert!(agent.log().contains("until writes succeed"));
    agent.kill();
    let agent = world.start();
    world.ends(&world.insert("after a kill"), "SENT", 1);
    agent.stop();
}

#[test]
fn f36_nothing_is_sent_from_a_wal_that_has_lost_committed_data() {
    // In the WAL's header, in the salt and the checksum of the first frame, and in the middle of
    // its page.
    for offset in [12, 32 + 8, 32 + 16, 32 + 24 + 1_000] {
        let world = World::new();
        let _reader = reader(&world, "inbox");
        let agent = world.start();
        world.ends(&world.insert("before"), "SENT", 1);
        agent.kill();
        // SQLite has no locks on this file that closing it could release.
        let path = world.path("state/inbox/inbox.db-wal");
        let wal = std::fs::File::options()
            .write(true)
            .open(path)
            .expect("opens");
        wal.write_all_at(b"lost", offset).expect("written");

        let id = world.insert("after");
        let mut agent = world.launch(&[]);
        assert!(!agent.wait_for_end().success());
        assert!(
            agent.log().contains("lost committed data"),
            "{}",
            agent.log()
        );
        assert_eq!(world.requests(&id), 0);
    }
}
