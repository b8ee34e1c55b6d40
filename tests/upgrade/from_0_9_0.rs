//! Files that release 0.9.0 wrote (see `fixtures/0.9.0/generate`): also a message that a response
//! rule has throttled.

use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;

const RELEASE: &str = "0.9.0";

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world_with_mirror(RELEASE);
    let orders = "[[destination]]\nname = 'orders'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    world.configure(&format!("{GATEWAY}\n{orders}"));

    send_these_too(world, &["throttled"]);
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
