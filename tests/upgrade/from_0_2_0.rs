//! Files that release 0.2.0 wrote (see `fixtures/0.2.0/generate`). It kept the doubt about a
//! restored message in its reason.

use std::path::Path;

use crate::inspect::{own_versions, query};
use crate::support::World;
use crate::{INBOX_VERSION, OUTBOX_VERSION};

/// 2100-02-01 02:00 UTC, an hour after the fixtures were written.
const NOW_MS: i64 = 4_105_130_400_000;
const FILES: [&str; 5] = [
    "state/inbox/inbox.db",
    "state/outbox/outbox.db",
    "state-witness/witness",
    "backup/inbox.db",
    "backup/outbox.db",
];
const MESSAGES: &str =
    "SELECT message_id, dedup_key, status, reason, recipient, payload FROM inbox ORDER BY id";

fn world() -> World {
    let world = World::new();
    std::fs::remove_dir_all(world.path("state")).expect("removed");
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/upgrade/fixtures/0.2.0");
    for name in FILES {
        std::fs::create_dir_all(world.path(name).parent().expect("a folder")).expect("created");
        std::fs::write(
            world.path(name),
            std::fs::read(fixtures.join(name)).expect(name),
        )
        .expect("copied");
    }
    let machine_id = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let witness = std::fs::read_to_string(world.path(FILES[2])).expect("readable");
    world.write(
        FILES[2],
        &witness.replace(&"0".repeat(32), machine_id.trim()),
    );
    world.set_clock_off(NOW_MS - onceward::internal::clock::wall_ms());
    world
}

fn doubts(world: &World) -> String {
    query(
        &world.database("inbox"),
        "SELECT group_concat(dedup_key, ' ') FROM doubt JOIN inbox ON id = message",
    )
}

#[test]
fn the_state_keeps_its_messages_and_their_doubt() {
    let world = world();
    let before = query(&world.database("inbox"), MESSAGES);
    let is_shown_in_doubt = || {
        world
            .exits(0, &["show", "adopted", "--json"])
            .contains(r#""in_doubt": true"#)
    };
    world.exits(1, &["show", "adopted"]);
    world.exits(0, &["resume"]);
    assert_eq!(own_versions(&world), [INBOX_VERSION, OUTBOX_VERSION]);
    assert_eq!(query(&world.database("inbox"), MESSAGES), before);
    assert_eq!(
        doubts(&world),
        "adopted adopted-cancelled adopted-withdrawn"
    );
    assert!(is_shown_in_doubt());
    let unknown = "SELECT count(*) FROM inbox JOIN v_record USING (id) WHERE (v_record.phone GLOB '+82*') IS NOT 1 OR day IS NULL";
    assert_eq!(
        query(&world.database("inbox"), unknown),
        "0",
        "every message has its number and its day"
    );

    let _agent = world.start();
    let copy: String = world
        .ask(
            "inbox",
            "SELECT message_id FROM inbox WHERE dedup_key = 'failed#resend'",
        )
        .expect("a copy");
    ["pending", &copy]
        .iter()
        .for_each(|id| world.ends(id, "SENT", 1));
    assert_eq!(
        (world.count("HELD"), world.vendor.ledger().totals().arrived),
        (4, 2)
    );
}

#[test]
fn sql_answers_between_restore_and_adopt() {
    let world = world();
    world.exits(
        0,
        &["restore", world.path("backup").to_str().expect("UTF-8")],
    );
    let ask = |sql| query(&world.database("inbox"), sql);
    assert_eq!(
        ask("SELECT count(*) > 0, count(*) = count(phone), count(*) = count(day) FROM v_record"),
        "1|1|1"
    );
    assert_eq!(
        ask("SELECT kind FROM v_problem WHERE severity = 'critical' ORDER BY 1"),
        "NEEDS_ADOPT\nNOT_RUNNING"
    );
}

#[test]
fn a_backup_is_in_doubt_and_keeps_its_holds() {
    let world = world();
    world.lose_disk();
    world.exits(
        0,
        &["restore", world.path("backup").to_str().expect("UTF-8")],
    );
    assert!(
        doubts(&world).contains("error repeat pending held"),
        "{}",
        doubts(&world)
    );
    world.exits(0, &["adopt"]);
    world.exits(0, &["release", "--restored", "--yes"]);
    let waiting = "SELECT substr(dedup_key, 1, 7), status FROM inbox WHERE status IN ('PENDING', 'HELD') ORDER BY id";
    assert_eq!(
        query(&world.database("inbox"), waiting),
        "adopted|PENDING\nrepeat|HELD\npending|PENDING\nheld|HELD\nsent#3:|HELD\nfailed#|PENDING"
    );
    assert!(world.exits(0, &["suppress", "list"]).contains("09"));
}

#[test]
fn a_restore_merges_replaced_files_of_that_release() {
    let world = world();
    let report = world.exits(
        0,
        &["restore", world.path("backup").to_str().expect("UTF-8")],
    );
    assert!(
        report.contains("intact and up to date") && !report.contains("Could not read"),
        "{report}"
    );
    assert_eq!(
        doubts(&world),
        "adopted adopted-cancelled adopted-withdrawn"
    );
}
