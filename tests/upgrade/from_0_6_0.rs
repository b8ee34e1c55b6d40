//! Files that release 0.6.0 wrote (see `fixtures/0.6.0/generate`): also replaced versions and job
//! files.

use serde_json::Value;

use crate::fixture::{self, folder};
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::inspect::{execute, own_versions, query};
use crate::support::{World, run};
use crate::{INBOX_VERSION, OUTBOX_VERSION};

const RELEASE: &str = "0.6.0";
const VERSIONS: &str = "SELECT dedup_key, recipient, status FROM inbox
    WHERE dedup_key GLOB 'corrected*' OR dedup_key GLOB 'moved*' ORDER BY id";

fn id_of(world: &World, condition: &str) -> String {
    let sql = format!("SELECT message_id FROM inbox WHERE {condition}");
    world.rows("inbox", &sql)
}

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    send_the_waiting_messages(RELEASE);
}

pub fn send_the_waiting_messages(release: &str) {
    send_these_too(world_with_mirror(release), &[]);
}

/// The same for a fixture in which more messages wait.
pub fn send_these_too(world: World, more: &[&str]) {
    let contents = || {
        [
            "SELECT message_id, status, reason, payload, not_before_ms FROM inbox WHERE message_id NOT GLOB '*new' ORDER BY id",
            "SELECT name, state, last_success, last_new_message, failure FROM v_job",
            "SELECT * FROM mark",
            "SELECT * FROM fact",
        ]
        .map(|sql| query(&world.database("inbox"), sql))
    };
    let before = contents();
    assert!(before.iter().all(|rows| !rows.is_empty()));

    world.exits(0, &["resume"]);
    assert_eq!(own_versions(&world), [INBOX_VERSION, OUTBOX_VERSION]);
    assert_eq!(contents(), before);

    let agent = world.start();
    let waiting = [
        "new",
        "pending",
        "shop-pending",
        "clinic-new",
        "clinic-pending",
        &id_of(&world, "dedup_key = 'failed#resend'"),
        &id_of(&world, "dedup_key = 'job-pending'"),
        &id_of(&world, "recipient = '01000000007'"),
    ];
    let waiting = [&waiting, more].concat();
    for id in &waiting {
        world.ends(id, "SENT", 1);
    }
    agent.stop();
    fixture::assert_requests(&world, &waiting);
}

#[test]
fn its_replaced_versions_stay_replaced() {
    let world = world_with_mirror(RELEASE);
    let before = query(&world.database("inbox"), VERSIONS);
    let statuses = Vec::from_iter(before.lines().filter_map(|row| row.rsplit('|').next()));
    assert_eq!(statuses, ["FAILED", "SENT", "CANCELLED", "PENDING"]);

    world.exits(1, &["resend", "failed-original"]);
    world.exits(1, &["release", "--replace", "corrected"]);
    assert_eq!(world.rows("inbox", VERSIONS), before);
}

/// A world that also has the release's job files, and their database `store.db`.
#[expect(clippy::disallowed_methods, reason = "nothing has the fixture open")]
pub fn world_with_job_files(release: &str) -> World {
    let world = world_with_mirror(release);
    let store = world.path("store.db");
    std::fs::copy(folder(release).join("store.db"), &store).unwrap();
    std::fs::create_dir(world.path("jobs")).unwrap();
    for name in ["jobs/ready.sql", "jobs/visits.sql"] {
        let text = std::fs::read_to_string(folder(release).join(name)).unwrap();
        world.write(
            name,
            &text.replace("/srv/store.db", store.to_str().unwrap()),
        );
    }
    world
}

#[test]
#[ignore = "needs sqlite3"]
fn its_job_files_go_on() {
    let world = world_with_job_files(RELEASE);
    let store = world.path("store.db");
    let new_messages = |job: &str| {
        let report: Value = serde_json::from_str(&run(&world, &["job", job, "--json"])).unwrap();
        report["new"].as_u64().unwrap()
    };

    assert_eq!(["ready", "visits"].map(new_messages), [0, 0]);

    // The job is no longer new, so its next message is not held.
    execute(&store, "INSERT INTO orders VALUES (2, '01000000013')");
    assert_eq!(new_messages("ready"), 1);
    world.exits(0, &["resume"]);
    let _agent = world.start();
    world.ends(&id_of(&world, "dedup_key = 'ready-2'"), "SENT", 1);
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world_with_mirror(RELEASE);
    world.lose_disk();
    world.exits(0, &["restore", world.path("backup").to_str().unwrap()]);

    is_adopted_in_doubt(&world);
    assert_eq!(world.status("moved-original"), "CANCELLED");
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
