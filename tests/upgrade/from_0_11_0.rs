//! Files that release 0.11.0 wrote (see `fixtures/0.11.0/generate`): also the marks of a job's and of
//! a bulk cancellation, and unused input that no alert has named.

use std::time::Duration;

use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;
use crate::support::World;

const RELEASE: &str = "0.11.0";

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
fn no_bulk_resend_sends_what_its_cancellations_have_marked() {
    let world = world();
    world
        .command(&["resend", "--all", "--yes"])
        .exited_with_one_of(&[0, 1]);

    let copies = "SELECT parent FROM inbox WHERE parent IN ('failed-job', 'failed-price')";
    assert_eq!(world.rows("inbox", copies), "");

    world.exits(0, &["resend", "failed-price", "--yes"]);
    assert_eq!(world.rows("inbox", copies), "failed-price");
}

#[test]
fn its_unused_input_is_not_new_after_the_upgrade() {
    let world = world();
    world.insert_with("signal", &[("destination", "'nowhere'")]);
    let agent = world.start();
    world.hurry("an alert has gone", || agent.log().contains("PARKED"));
    assert!(!agent.log().contains("could not be queued"));

    let wrong_number = ["enqueue", "--key", "later", "--kind", "K", "--to", "12"];
    world.exits(65, &[&wrong_number[..], &["--text", "Hello"]].concat());
    world.skip(Duration::from_secs(15 * 60));
    world.hurry("new input is reported", || {
        agent.log().contains("3 messages could not be queued")
    });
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
