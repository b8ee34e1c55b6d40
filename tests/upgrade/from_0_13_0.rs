//! Files that release 0.13.0 wrote (see `fixtures/0.13.0/generate`): also an agent whose retention has
//! deleted keys, with the marks of its walks.

use std::time::Duration;

use crate::fixture::{assert_requests, folder};
use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;
use crate::from_0_12_0::old_world;

const RELEASE: &str = "0.13.0";

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world_with_mirror(RELEASE);
    let orders = "[[destination]]\nname = 'orders'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    world.configure(&format!("{GATEWAY}\n{orders}"));

    send_these_too(world, &["throttled"]);
}

#[test]
fn retention_goes_on_from_its_marks_and_a_kept_key_is_not_sent_again() {
    let stored = folder(RELEASE).join("aged");
    let world = old_world(&stored, "[retention]\nbodies = '7d'\nkeys = '40d'");
    let count = |condition: &str| -> i64 {
        let sql = format!("SELECT count(*) FROM inbox WHERE {condition}");
        world.ask("inbox", &sql).unwrap()
    };
    let [kept, readable] = ["1", "recipient <> ''"].map(count);
    assert!(
        (40..60).contains(&kept) && (7..10).contains(&readable),
        "{kept} {readable}"
    );

    let agent = world.start();
    let line = r#"{"dedup_key": "day-45", "kind": "K", "recipient": "01000000003", "payload": {"text": "day-45"}}"#;
    let job = [
        "enqueue",
        "--job=shipped",
        "--overdue=400d",
        "--",
        "echo",
        line,
    ];
    assert!(world.exits(0, &job).contains("1 already known"));

    world.hurry("more is wiped and deleted", || {
        world.skip(Duration::from_secs(86_400));
        world.exits(0, &["purge"]);
        count("1") < kept && count("recipient <> ''") < readable
    });
    assert_eq!(count("dedup_key = 'day-60'"), 1);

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
