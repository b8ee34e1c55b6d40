//! When `inbox.db` and `outbox.db` are migrated, and to what.

use crate::fixture::{self, UNFINISHED_IN_DOUBT, assert_requests, assert_upgrade_completes};
use crate::inspect::{Snapshot, bytes, execute, own_versions, query, schema, version};
use crate::release::Release::Current;
use crate::support::World;
use crate::{INBOX_VERSION, OUTBOX_VERSION};

#[track_caller]
fn assert_equals_fresh(world: &World) {
    let fresh = World::new();
    assert_eq!(
        [own_versions(world), own_versions(&fresh)],
        [[INBOX_VERSION, OUTBOX_VERSION]; 2]
    );
    for name in ["inbox", "outbox"] {
        assert_eq!(
            schema(&world.database(name)),
            schema(&fresh.database(name)),
            "{name}"
        );
    }
}

#[test]
fn run_migrates_to_the_schema_of_a_fresh_installation() {
    let world = fixture::world();
    assert_upgrade_completes(&world);
    assert_equals_fresh(&world);
    // A second start finds nothing to do.
    assert_upgrade_completes(&world);
}

#[test]
fn a_command_that_writes_migrates_and_sends_nothing() {
    for command in [
        &["resume"][..],
        &["suppress", "add", "01000000009"],
        &["migrate"],
    ] {
        let world = fixture::world();
        Current.run(&world, command);
        assert_equals_fresh(&world);
        assert_requests(&world, &[]);
        assert_upgrade_completes(&world);
    }
}

#[test]
fn enqueue_works_before_the_first_start() {
    let world = fixture::world();
    Current.run(&world, crate::too_new::ENQUEUE);
    let id = query(
        &world.database("outbox"),
        "SELECT message_id FROM outbox WHERE dedup_key = 'enqueued'",
    );
    let _agent = Current.start(&world);
    world.ends(&id, "SENT", 1);
}

#[test]
fn queries_refuse_version_1_until_a_command_has_migrated_it() {
    let world = fixture::world();
    let files = [
        world.database("inbox"),
        world.database("outbox"),
        world.path("shop.db"),
    ];
    let before = files.map(|file| (Snapshot::of(&file), schema(&file), file));
    let queries = [
        (&["status"][..], "gateway"),
        (&["queue", "--state", "HELD"], "no reason given"),
        (&["show", "doubt-pending"], "ERROR"),
        (&["show", "pending"], "PENDING"),
        (&["show", "doubt-expired"], "EXPIRED"),
        (&["source", "list"], "shop"),
        (&["metrics"], "onceward_"),
    ];
    for (command, _) in queries {
        let done = world.command(command);
        done.exited(1);
        for words in ["has format version 1,", "Start the agent", "onceward check"] {
            assert!(
                done.unwrapped().contains(words),
                "{command:?}: {}",
                done.text()
            );
        }
    }

    // These need no query of the inbox.
    assert!(
        Current
            .run(&world, &["suppress", "list"])
            .contains("by phone")
    );
    Current.run(&world, &["backup", "copy"]);
    assert_eq!(
        ["copy/inbox.db", "copy/outbox.db"].map(|name| version(&world.path(name))),
        [1, 1]
    );
    for (rows, old_schema, file) in before {
        assert_eq!((version(&file), schema(&file)), (1, old_schema));
        rows.assert_survives_in(&file);
    }

    world.command(&["check"]).exited_with_one_of(&[0, 1]);
    for (command, expected) in queries {
        // Exit code 1 reports that the agent is not running.
        let done = world.command(command);
        assert!(
            matches!(done.code, 0 | 1) && done.out.contains(expected),
            "{command:?}: {}",
            done.text()
        );
    }
}

#[test]
fn status_says_why_the_migration_failed() {
    let world = fixture::world();
    execute(&world.database("inbox"), "CREATE TABLE fact (of_a_person)");
    Current.refuses(&world, &["run"]);

    let done = world.command(&["status"]);

    done.exited(1);
    for words in ["last start failed", "table fact already exists"] {
        assert!(done.unwrapped().contains(words), "{}", done.text());
    }
}

#[test]
fn restore_migrates_a_backup_and_recovers_its_doubt() {
    let world = fixture::world();
    let backup = || ["backup/inbox.db", "backup/outbox.db"].map(|name| bytes(&world.path(name)));
    let before = backup();
    world.lose_disk();
    Current.run(&world, &["restore", "backup"]);
    assert_equals_fresh(&world);
    assert!(backup() == before, "the backup has changed");
    let messages = "SELECT message_id, status, payload, fingerprint FROM inbox ORDER BY id";
    assert_eq!(
        query(&world.database("inbox"), messages),
        query(&world.path("backup/inbox.db"), messages)
    );

    let agent = Current.start(&world);
    Current.run(&world, &["adopt"]);
    fixture::wait_until_idle(&world);
    assert_requests(&world, &[]);
    // The first release lifts the restore's hold, and the second one the others.
    for _ in 0..2 {
        Current.run(&world, &["release", "--all", "--yes"]);
    }
    fixture::wait_until_idle(&world);
    agent.stop();
    for id in UNFINISHED_IN_DOUBT {
        assert_eq!(world.status(id), "ERROR", "{id}");
    }
    // "new" was inserted after the backup. Releasing "parked" gives it the destination of its
    // route.
    assert_requests(
        &world,
        &[
            "held",
            "parked",
            "pending",
            "settled-not-sent",
            "shop-new",
            "shop-pending",
            "throttled",
        ],
    );
}
