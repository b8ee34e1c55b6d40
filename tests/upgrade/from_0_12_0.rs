//! Files that release 0.12.0 wrote (see `fixtures/0.12.0/generate`): also the entry of an empty
//! body, and an agent whose retention has never run.

use std::fs;
use std::path::Path;
use std::time::Duration;

use crate::fixture::{assert_requests, folder};
use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;
use crate::support::{World, wait};

const RELEASE: &str = "0.12.0";
const DAY: Duration = Duration::from_secs(86_400);

fn world() -> World {
    let world = world_with_mirror(RELEASE);
    let orders = "[[destination]]\nname = 'orders'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    world.configure(&format!("{GATEWAY}\n{orders}"));
    world
}

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    send_these_too(world(), &["throttled"]);
}

#[test]
fn the_unused_input_that_no_alert_has_covered_is_reported() {
    let world = world();
    let agent = world.start();
    world.skip(Duration::from_secs(15 * 60));
    world.hurry("it is reported", || {
        agent.log().contains("3 messages could not be queued")
    });
}

/// The agent in a folder of the fixtures, an hour after its last day began.
pub fn old_world(stored: &Path, settings: &str) -> World {
    let world = World::with(settings);
    fs::remove_dir_all(world.path("state")).unwrap();

    for name in ["state/inbox/inbox.db", "state/outbox/outbox.db"] {
        fs::create_dir_all(world.path(name).parent().unwrap()).unwrap();
        fs::write(world.path(name), fs::read(stored.join(name)).unwrap()).unwrap();
    }

    let machine_id = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let witness = fs::read_to_string(stored.join("state-witness/witness")).unwrap();
    world.write(
        "state-witness/witness",
        &witness.replace(&"0".repeat(32), machine_id.trim()),
    );

    let began_ms: i64 = world.ask("inbox", "SELECT max(began_ms) FROM day").unwrap();
    world.set_now_ms(began_ms + 3_600_000);
    world
}

#[test]
fn its_overdue_texts_are_wiped_and_its_query_without_a_period_repeats_nothing() {
    let stored = folder(RELEASE).join("unwiped");
    let world = old_world(&stored, "[retention]\nbodies = '365d'");
    let wiped = |table: &str| -> i64 {
        let sql = format!("SELECT count(*) FROM {table} WHERE recipient = ''");
        world.ask(table, &sql).unwrap()
    };
    let job = |code| {
        let line = r#"{"dedup_key": "first", "kind": "K", "recipient": "01000000003", "payload": {"text": "first"}}"#;
        world.exits(
            code,
            &[
                "enqueue",
                "--job",
                "shipped",
                "--overdue",
                "400d",
                "--",
                "echo",
                line,
            ],
        )
    };
    assert_eq!((world.count("SENT"), wiped("inbox")), (501, 0));

    let agent = world.start();
    world.hurry("the overdue texts are wiped", || wiped("outbox") >= 135);
    world.exits(0, &["purge"]);
    assert!(wiped("inbox") <= 136, "only those of 365 days");
    assert!(job(0).contains("1 already known"));

    world.skip(330 * DAY);
    world.exits(0, &["purge"]);
    assert!(job(1).contains("narrow the query"));
    assert_eq!(world.count("SENT"), 501);

    wait("the keys are deleted", || {
        world.skip(40 * DAY);
        world.exits(0, &["purge"]);
        world.count("SENT") < 501
    });
    job(0);
    assert_eq!(world.count("HELD"), 1);

    agent.stop();
    assert_requests(&world, &[]);
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world_with_mirror(RELEASE);
    world.lose_disk();
    world.exits(0, &["restore", world.path("backup").to_str().unwrap()]);

    is_adopted_in_doubt(&world);
}

#[test]
#[ignore = "needs restic"]
fn its_off_site_snapshot_is_restored_in_doubt() {
    restore_off_site_snapshot(RELEASE);
}

#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL"]
fn its_shared_outbox_is_served_and_its_agent_counts_as_old() {
    crate::from_0_4_0::serve_shared_outbox(RELEASE);
}
