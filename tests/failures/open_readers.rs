//! Somebody inspects our files with sqlite3 and leaves a read transaction open.

use rusqlite::Connection;

use crate::support::run;
use crate::support::{World, wait};

pub fn reader(world: &World, database: &str) -> Connection {
    let reader = world.open(database);
    reader
        .execute_batch(&format!("BEGIN; SELECT count(*) FROM {database}"))
        .unwrap();
    reader
}

#[test]
fn a_reader_does_not_stop_sending_after_a_clean_restart() {
    let world = World::new();
    let _readers = [reader(&world, "inbox"), reader(&world, "outbox")];
    for key in ["first start", "restart", "another restart"] {
        let agent = world.start();
        world.ends(&world.insert(key), "SENT", 1);
        agent.stop();
        run(&world, &["check"]);
    }
}

#[test]
fn the_outbox_wal_shrinks_after_a_long_reader_without_further_writes() {
    let world = World::new();
    let _agent = world.start();
    world.ends(&world.insert("order"), "SENT", 1);
    let reader = reader(&world, "outbox");
    world
        .open("outbox")
        .execute_batch("CREATE TABLE ballast AS SELECT zeroblob(40000000)")
        .unwrap();
    let size = || {
        std::fs::metadata(world.path("state/outbox/outbox.db-wal"))
            .unwrap()
            .len()
    };
    assert!(size() > 40_000_000);
    drop(reader);
    wait("it shrinks", || size() < 1 << 20);
}
