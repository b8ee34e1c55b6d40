//! Somebody inspects our files with sqlite3 and leaves a read transaction open.

use rusqlite::Connection;

use crate::run;
use crate::support::World;

pub fn reader(world: &World, database: &str) -> Connection {
    let reader = world.open(database);
    reader.execute_batch(&format!("BEGIN; SELECT count(*) FROM {database}")).unwrap();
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
