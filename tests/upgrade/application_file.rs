//! An application's SQLite file keeps working at version 1, and its schema changes only through
//! `migrate`.

use crate::OUTBOX_VERSION;
use crate::fixture::{self, assert_upgrade_completes};
use crate::inspect::{Snapshot, bytes, execute, query, schema, version};
use crate::release::Process;
use crate::release::Release::Current;
use crate::support::{World, side_by_side};

#[track_caller]
fn assert_equals_fresh(world: &World) {
    let fresh = World::new();
    fresh.write("shop.db", "");
    execute(
        &fresh.path("shop.db"),
        "CREATE TABLE orders (id INTEGER PRIMARY KEY, item TEXT)",
    );
    Current.run(&fresh, &["source", "add", "shop", "shop.db"]);
    let (migrated, fresh) = (world.path("shop.db"), fresh.path("shop.db"));
    assert_eq!(schema(&migrated), schema(&fresh));
    assert_eq!([version(&migrated), version(&fresh)], [OUTBOX_VERSION; 2]);
    // These belong to the application.
    assert_eq!(
        query(
            &migrated,
            "SELECT * FROM pragma_user_version, pragma_journal_mode, orders"
        ),
        "7|delete|1|tea"
    );
}

#[test]
fn no_other_command_changes_the_schema() {
    let world = fixture::world();
    let shop = world.path("shop.db");
    let before = schema(&shop);
    assert_upgrade_completes(&world);
    for command in [
        &["source", "remove", "shop"][..],
        &["source", "add", "shop", "shop.db"],
        &["migrate", "outbox"],
        &["init"],
        &["restore", "backup"],
        &["adopt"],
    ] {
        Current.run(&world, command);
        assert_eq!(
            (version(&shop), &schema(&shop)),
            (1, &before),
            "{command:?}"
        );
    }
}

#[test]
fn migrate_is_repeatable_with_the_agent_running_or_stopped() {
    side_by_side([false, true], |is_running| {
        for command in [&["migrate"][..], &["migrate", "shop"]] {
            let world = fixture::world();
            let shop = world.path("shop.db");
            assert_upgrade_completes(&world);
            let rows = Snapshot::of(&shop);
            let agent = is_running.then(|| Current.start(&world));
            Current.run(&world, command);
            assert_eq!(version(&shop), OUTBOX_VERSION);
            Current.run(&world, command);
            assert_equals_fresh(&world);
            rows.assert_survives_in(&shop);

            let _agent = agent.unwrap_or_else(|| Current.start(&world));
            fixture::insert(&world, &shop, "later");
            fixture::wait_for_status(&shop, "later", "SENT");
            fixture::assert_requests(&world, &[fixture::UNSENT, &["later"]].concat());
        }
    });
}

#[test]
fn a_killed_migrate_changes_nothing() {
    let world = fixture::world();
    let shop = world.path("shop.db");
    assert_upgrade_completes(&world);
    let (rows, before) = (Snapshot::of(&shop), schema(&shop));
    let mut migrate = Current.program(&world, &["migrate", "shop"]);
    migrate.env("ONCEWARD_KILL_AT", "migrate-before-commit");
    assert_eq!(
        Process::spawn(&world, &mut migrate).wait_for_end().code(),
        None
    );
    assert_eq!((version(&shop), schema(&shop)), (1, before));
    Current.run(&world, &["migrate", "shop"]);
    assert_equals_fresh(&world);
    rows.assert_survives_in(&shop);
}

#[test]
fn sql_prints_an_equivalent_script_and_changes_nothing() {
    let world = fixture::world();
    Current.run(&world, &["migrate", "outbox"]);
    let shop = world.path("shop.db");
    let files =
        || [&shop, &world.database("inbox"), &world.database("outbox")].map(|file| bytes(file));
    let (rows, before) = (Snapshot::of(&shop), files());
    let script = Current.run(&world, &["migrate", "shop", "--sql"]);
    assert!(files() == before, "a file has changed");
    execute(&shop, &script);
    // With nothing left to do, the output is still valid SQL.
    execute(&shop, &Current.run(&world, &["migrate", "shop", "--sql"]));
    assert_equals_fresh(&world);
    rows.assert_survives_in(&shop);
    assert_upgrade_completes(&world);
}

#[test]
fn a_drifted_file_is_repaired_and_migrated_in_one_step() {
    let world = fixture::world();
    let shop = world.path("shop.db");
    execute(&shop, "DROP TRIGGER outbox_delete");
    assert!(
        Current
            .refuses(&world, &["check"])
            .contains("missing trigger outbox_delete")
    );
    Current.run(&world, &["migrate", "shop"]);
    assert_equals_fresh(&world);
    assert_upgrade_completes(&world);
}
