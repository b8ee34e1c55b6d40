//! A dead disk under load, with real Litestream as the only copy.

use std::collections::BTreeSet;
use std::sync::mpsc::{self, Receiver, TryRecvError};
use std::time::Duration;

use super::*;
use crate::support::litestream::{self, Litestream};
use crate::support::load;

/// Inserts messages for as long as the test needs them, but only a bounded backlog ahead of the
/// vendor. The backlog is what remains to be settled and sent after the restore.
fn produce(world: &World, stop: Receiver<()>) {
    let insert = r#"WITH RECURSIVE n(i) AS (SELECT ?1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1 + 19)
                    INSERT INTO outbox (dedup_key, kind, destination, recipient, payload)
                    SELECT 'k' || i, 'K', 'sol', printf('0102%07d', i), json_object('text', 'k' || i) FROM n"#;
    let outbox = world.open("outbox");
    let (backlog, mut inserted) = (load::size(120, 4_000), 0_u32);
    while stop.try_recv() == Err(TryRecvError::Empty) {
        if u64::from(inserted) < world.vendor.ledger().totals().accepted + backlog {
            outbox.execute(insert, [inserted]).expect("inserted");
            inserted += 20;
        } else {
            std::thread::sleep(Duration::from_millis(20));
        }
    }
}

fn ids(world: &World, condition: &str) -> BTreeSet<String> {
    inbox(
        world,
        &format!("SELECT message_id FROM inbox WHERE {condition}"),
    )
    .lines()
    .map(str::to_owned)
    .collect()
}

/// Litestream 0.5.10 can miss the commits that meet its checkpoint, whichever program writes them.
/// Its replica then cannot be fetched.
fn turn_off_checkpoints(world: &World) {
    let never =
        "    min-checkpoint-page-count: 100000000\n    truncate-page-n: 100000000\n    replica:";
    let settings = litestream::settings(world).replace("    replica:", never);
    assert_eq!(settings.matches(never).count(), 2);
    world.write("litestream.yml", &settings);
}

#[test]
#[ignore = "needs Litestream"]
fn what_the_replica_knows_and_the_vendor_has_is_settled_without_a_person() {
    let world = World::with(SOLAPI);
    let _storage = litestream::mount(&world);
    turn_off_checkpoints(&world);
    // Slower than the producer, so that the replica always has a backlog.
    world.faults(&["delay=20ms"]);
    let agent = world.start();
    let mut litestream = Litestream::start(&world);
    let accepted = || world.vendor.ledger().totals().accepted;
    std::thread::scope(|scope| {
        // The producer stops when this is dropped, also after a panic.
        let (_producing, stop) = mpsc::channel();
        scope.spawn(|| produce(&world, stop));
        wait("the load has begun", || accepted() >= 200);
        litestream.catch_up(&world);
        // The replica lags: these requests are not in it.
        litestream.kill();
        let replicated = accepted();
        wait("more is sent", || accepted() >= replicated + 50);
        agent.kill();
    });

    world.lose_disk();
    world.exits(
        0,
        &[
            "restore",
            litestream::fetch(&world, "fetched")
                .to_str()
                .expect("UTF-8"),
        ],
    );
    world.exits(0, &["adopt"]);
    world.faults(&[]);
    let at_vendor = || -> BTreeSet<String> { world.vendor.ledger().all().into_keys().collect() };
    let (known, unsettled) = (ids(&world, "TRUE"), || ids(&world, "status <> 'SENT'"));
    let to_settle = unsettled().intersection(&at_vendor()).count();
    assert!(to_settle > 0, "the replica was not behind");

    let (_agent, before) = (world.start(), at_vendor());
    wait("the agent has settled them", || {
        unsettled().is_disjoint(&at_vendor())
    });
    assert_eq!(at_vendor(), before, "nothing is released by itself");
    let held = world.count("HELD");
    world.exits(0, &["release", "--restored", "--yes"]);
    wait("the rest is sent", || {
        world.count("SENT") + world.count("ERROR") == known.len() as i64
    });
    assert_eq!(world.vendor.ledger().totals().duplicates, 0);
    println!(
        "{} in the replica, {to_settle} settled by lookups, {held} released, {} ERROR",
        known.len(),
        world.count("ERROR")
    );
}
