//! Files that release 0.5.0 wrote (see `fixtures/0.5.0/generate`): also jobs, unused input and the
//! marks of reminders.

use serde_json::Value;

use crate::fixture::{self, folder};
use crate::from_0_4_0::{
    is_adopted_in_doubt, restore_off_site_snapshot, update_the_list, world_with_mirror,
};
use crate::inspect::{own_versions, query};
use crate::support::World;
use crate::{INBOX_VERSION, OUTBOX_VERSION};

const RELEASE: &str = "0.5.0";

fn world() -> World {
    world_with_mirror(RELEASE)
}

fn id_of(world: &World, key: &str) -> String {
    world.rows(
        "inbox",
        &format!("SELECT message_id FROM inbox WHERE dedup_key GLOB '{key}'"),
    )
}

fn unused_keys(world: &World) -> String {
    let status = world.command(&["status"]).out;
    Vec::from_iter(["job-invalid", "refused"].into_iter().filter(|key| {
        status.lines().any(|line| {
            line.split_whitespace().any(|word| word == *key) && line.contains("recipient")
        })
    }))
    .join(" ")
}

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world();
    let contents = || {
        [
            "SELECT message_id, status, reason, payload, not_before_ms FROM inbox WHERE message_id NOT GLOB '*new' ORDER BY id",
            "SELECT name, state, last_success, last_new_message, failure FROM v_job",
            "SELECT * FROM mark",
        ]
        .map(|sql| query(&world.database("inbox"), sql))
    };
    let before = contents();
    assert!(before.iter().all(|rows| !rows.is_empty()));

    world.exits(0, &["resume"]);
    assert_eq!(own_versions(&world), [INBOX_VERSION, OUTBOX_VERSION]);
    assert_eq!(contents(), before);
    assert_eq!(unused_keys(&world), "job-invalid refused");

    let agent = world.start();
    let copy = id_of(&world, "failed#resend");
    let of_job = id_of(&world, "job-pending");
    let waiting = [
        "new",
        "pending",
        "shop-pending",
        "clinic-new",
        "clinic-pending",
        &copy,
        &of_job,
    ];
    waiting.iter().for_each(|id| world.ends(id, "SENT", 1));
    agent.stop();
    fixture::assert_requests(&world, &waiting);
}

#[test]
fn its_jobs_go_on() {
    let world = world();
    let lines = folder(RELEASE).join("shipped.jsonl").display().to_string();
    let run = world.command(&[
        "enqueue",
        "--job",
        "shipped",
        "--overdue",
        "1h",
        "--json",
        "--",
        "cat",
        &lines,
    ]);
    let report: Value = serde_json::from_str(&run.out).unwrap();
    assert_eq!(
        ["new", "known", "conflicts", "invalid"].map(|count| report[count].as_u64().unwrap()),
        [0, 3, 0, 1]
    );
    assert_eq!(
        report["errors"],
        serde_json::json!([]),
        "the invalid line was reported before"
    );
    assert_eq!(unused_keys(&world), "job-invalid refused");

    world.exits(0, &["release", "--replace", "job-pending"]);
    assert_eq!(world.status(&id_of(&world, "job-pending")), "CANCELLED");
    world.exits(0, &["cancel", "--job", "fresh"]);
    assert_eq!(world.status(&id_of(&world, "job-held")), "CANCELLED");
}

#[test]
fn a_reminded_customer_who_returns_under_another_name_is_not_reminded_again() {
    let world = world();
    world.exits(0, &["resume"]);

    let report = update_the_list(&world, "B7,Eva,010-2000-0006,2100-02-02 09:30\n");
    assert_eq!(report["new"], 0, "{report}");
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT status FROM inbox WHERE recipient = '01020000006'"
        ),
        "SENT"
    );
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world();
    world.lose_disk();
    world.exits(0, &["restore", world.path("backup").to_str().unwrap()]);
    is_adopted_in_doubt(&world);
    assert_eq!(
        world.rows("inbox", "SELECT name FROM v_job ORDER BY 1"),
        "broken\nfresh\nshipped"
    );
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
