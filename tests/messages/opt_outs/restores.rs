//! No restored or lost file loses an opt-out that the other file has.

use super::{A, B, C};
use crate::support::World;

fn save(world: &World, name: &str) {
    world
        .open(name)
        .execute("VACUUM INTO ?1", [world.path(name).to_str()])
        .expect("copied");
}

fn lose(world: &World, name: &str) {
    for extension in ["db", "db-wal", "db-shm"] {
        let _ = std::fs::remove_file(world.database(name).with_extension(extension));
    }
}

fn put_back(world: &World, name: &str) {
    lose(world, name);
    std::fs::rename(world.path(name), world.database(name)).expect("moved");
}

#[test]
fn a_diverged_outbox_loses_nothing_even_if_the_merge_is_killed() {
    let world = World::new();
    world.run(&["suppress", "add", A]);
    save(&world, "outbox");
    world.run(&["suppress", "add", B]);
    put_back(&world, "outbox");
    // This row gets the id, the counter and the log position that B had.
    world.opt_out_by_sql(C);
    assert!(
        world
            .run(&["suppress", "list", B])
            .contains("has opted out")
    );
    world.dies_at("opt-outs-half-merged");
    let _agent = world.start();
    assert_eq!(world.blocked(&[A, B, C]), [A, B, C]);
    world.sql("DELETE FROM suppress WHERE recipient = '01000002002'");
    assert_eq!(world.blocked(&[A, B, C]), [A, C]);
}

#[test]
fn an_old_removal_does_not_lift_a_newer_opt_out() {
    let world = World::new();
    world.run(&["suppress", "add", A]);
    world.sql("DELETE FROM suppress");
    save(&world, "outbox");
    world.run(&["suppress", "add", A]);
    put_back(&world, "outbox");
    let _agent = world.start();
    assert_eq!(world.blocked(&[A, B]), [A]);
}

#[test]
fn an_old_inbox_learns_newer_opt_outs() {
    let world = World::new();
    world.run(&["suppress", "add", A]);
    save(&world, "inbox");
    world.run(&["suppress", "add", B]);
    put_back(&world, "inbox");
    world.run(&["adopt"]);
    let _agent = world.start();
    assert_eq!(world.blocked(&[A, B, C]), [A, B]);
}

#[test]
fn restore_keeps_opt_outs_from_whichever_file_is_left() {
    for lost in ["outbox", "inbox"] {
        let world = World::new();
        let backup = world.path("backup").display().to_string();
        world.run(&["suppress", "add", A]);
        world.run(&["backup", &backup]);
        world.sql(include_str!("inputs/optout-cp949-row.sql"));
        world.run(&["suppress", "add", B]);
        lose(&world, lost);
        world.run(&["restore", &backup]);
        world.run(&["adopt"]);
        let _agent = world.start();
        assert_eq!(world.blocked(&[A, B, C]), [A, B], "{lost}");
    }
}

#[test]
#[ignore = "a long scenario"]
fn opt_outs_keep_their_meaning_when_the_region_changes() {
    for lost in [None, Some("inbox"), Some("outbox")] {
        let world = World::new();
        world.opt_out_by_sql("7000002002");
        world.edit_settings("[agent]", "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'");
        world.opt_out_by_sql("(415) 555-0100");
        world.run(&["suppress", "add", "212-555-0101"]);
        world.edit_settings("'US'", "'GB'");
        if let Some(name) = lost {
            lose(&world, name);
            world.run(&["init"]);
            world.exits(0, &["adopt"]);
        }
        let _agent = world.start();
        let recipients = [
            "+827000002002",
            "+14155550100",
            "001 212 555 0101",
            "+14155550102",
        ];
        assert_eq!(world.blocked(&recipients), recipients[..3], "{lost:?}");
    }
}

#[test]
fn an_outbox_that_is_locked_during_the_upgrade_still_blocks() {
    let world = World::new();
    let ids = [A, B, C].map(|recipient| world.message_to(recipient));
    world.run(&["suppress", "add", A]);
    let triggers = ["insert", "update", "delete", "check"]
        .map(|name| format!("DROP TRIGGER suppress_log_{name};"));
    world.sql(&triggers.concat());
    world.sql("DROP TABLE suppress_log; DELETE FROM suppress; UPDATE outbox_meta SET value = 2 WHERE key = 'schema'");
    world.opt_out_by_sql(B);
    let producer = world.open("outbox");
    producer.execute_batch("BEGIN IMMEDIATE").expect("locked");
    let _agent = world.start();
    super::wait("all are finished", || {
        world.count("SKIPPED") + world.count("SENT") == 3
    });
    assert_eq!(ids.map(|id| world.requests(&id)), [0, 0, 1]);
    producer
        .execute_batch(&format!(
            "INSERT INTO suppress (recipient) VALUES ('{C}'); COMMIT"
        ))
        .expect("committed");
    assert_eq!(world.blocked(&[A, B, C]), [A, B, C]);
    super::wait("the file is migrated and merged", || {
        world.ask("outbox", "SELECT count(*) FROM suppress") == Some(3)
    });
}

#[test]
fn an_old_outbox_can_be_moved_over_the_file_of_a_stopped_agent() {
    let world = World::new();
    save(&world, "outbox");
    let agent = world.start();
    world.opt_out_by_sql(A);
    agent.stop();
    assert!(!world.database("outbox").with_extension("db-wal").exists());
    std::fs::rename(world.path("outbox"), world.database("outbox")).expect("moved");
    let _agent = world.start();
    assert_eq!(world.blocked(&[A, B]), [A]);
}

#[test]
fn adding_a_number_again_applies_a_corrected_region() {
    let world = World::new();
    // Also a valid number in Singapore, so it is stored as written.
    world.run(&["suppress", "add", "6592345678"]);
    world.edit_settings("[agent]", "[agent]\nregion = 'US'\ntimezone = 'Asia/Tokyo'");
    assert!(
        world
            .run(&["suppress", "add", "6592345678"])
            .starts_with("1 opt-out added")
    );
    let _agent = world.start();
    assert_eq!(world.blocked(&["+16592345678", "+6592345678"]).len(), 2);
}
