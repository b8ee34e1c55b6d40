//! Files that release 0.10.0 wrote (see `fixtures/0.10.0/generate`): also a forgotten source, a resent
//! copy's inherited age, a snapshot that is ahead, and an inferred loss.

use std::fs;

use serde_json::Value;

use crate::fixture::{self, folder};
use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::send_these_too;
use crate::support::{World, manual, run};

const RELEASE: &str = "0.10.0";
/// 2100-02-01 04:00 UTC, seven hours after the first messages of the agent in `rebuilt/`.
const NOW_MS: i64 = 4_105_137_600_000;

pub fn rebuilt_world(release: &str) -> World {
    let world = stored_world(release, "rebuilt");
    // This migrates the inbox, whatever else it finds.
    let _ = world.command(&["check"]);
    world
}

/// The agent in a subfolder of the fixtures, with this machine's id and this world's vendor.
pub fn stored_world(release: &str, subfolder: &str) -> World {
    let world = World::new();
    fs::remove_dir_all(world.path("state")).unwrap();

    let stored = folder(release).join(subfolder);
    for file in manual::files_under(&stored) {
        let copy = world
            .folder
            .path()
            .join(file.strip_prefix(&stored).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::write(copy, fs::read(file).unwrap()).unwrap();
    }

    let machine_id = fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let vendor = world.vendor.address().to_string();
    let socket = world.path("socket").display().to_string();
    for (name, old, new) in [
        ("state-witness/witness", &*"0".repeat(32), machine_id.trim()),
        ("onceward.toml", "127.0.0.1:7790", &vendor),
        ("onceward.toml", "/srv/socket", &socket),
    ] {
        let text = fs::read_to_string(world.path(name)).unwrap();
        world.write(name, &text.replace(old, new));
    }

    world.set_now_ms(NOW_MS);
    world
}

/// The subjects of the critical problems of this kind.
fn critical(world: &World, kind: &str) -> Vec<Value> {
    let status: Value = serde_json::from_str(&run(world, &["status", "--json"])).unwrap();
    let problems = status["problems"].as_array().unwrap().iter();
    problems
        .filter(|problem| problem["kind"] == kind && problem["severity"] == "critical")
        .map(|problem| problem["subject"].clone())
        .collect()
}

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world_with_mirror(RELEASE);
    let orders = "[[destination]]\nname = 'orders'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    world.configure(&format!("{GATEWAY}\n{orders}"));

    send_these_too(world, &["throttled"]);
}

#[test]
fn its_forgotten_source_stays_blocked_until_it_is_added_again() {
    let world = rebuilt_world(RELEASE);
    let _agent = world.start();
    assert_eq!(critical(&world, "SOURCE_UNUSABLE"), ["clinic"]);
    world.exits(1, &["release", "called-off", "--yes"]);

    let file = world.path("clinic.db").display().to_string();
    world.exits(0, &["source", "add", "clinic", &file, "--follow"]);
    world.exits(0, &["release", "wanted", "--yes"]);
    world.exits(0, &["resume"]);

    world.ends("wanted", "SENT", 1);
    world.ends("called-off", "CANCELLED", 0);
}

#[test]
fn its_bulk_resent_copy_keeps_the_age_of_the_original() {
    let world = rebuilt_world(RELEASE);
    let [named, bulk] = ["failed-named", "failed-bulk"].map(|key| {
        let sql = format!("SELECT message_id FROM inbox WHERE parent = '{key}'");
        world.rows("inbox", &sql)
    });

    world.exits(0, &["resume"]);
    let agent = world.start();
    world.ends(&named, "SENT", 1);
    world.ends(&bulk, "EXPIRED", 0);

    agent.stop();
    fixture::assert_requests(&world, &[&named]);
}

#[test]
fn its_snapshot_is_still_ahead() {
    assert_eq!(
        critical(&rebuilt_world(RELEASE), "OFFSITE_FAILING"),
        ["revert"]
    );
}

#[test]
fn its_inferred_loss_needs_attention_and_no_script_resends_it() {
    let world = rebuilt_world(RELEASE);
    let _agent = world.start();

    world.exits(1, &["resend", "lost", "--yes"]);
    let undelivered = "SELECT message_id FROM v_attention WHERE problem = 'UNDELIVERED'";
    assert_eq!(world.rows("inbox", undelivered), "lost");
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
