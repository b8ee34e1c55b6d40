//! Files that release 0.4.0 wrote (see `fixtures/0.4.0/generate`): also a mirror, appointments and
//! an off-site snapshot.

use std::path::Path;
use std::time::Duration;

use serde_json::Value;

use crate::fixture::{self, folder};
use crate::from_0_3_0::{keys, world_of};
use crate::inspect::{Snapshot, execute, own_versions, query};
use crate::support::restic::Repository;
use crate::support::{World, manual, wait};
use crate::{INBOX_VERSION, OUTBOX_VERSION};

const RELEASE: &str = "0.4.0";
const MIRROR: &str = "state/mirrors/clinic.mirror.db";

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to.parent().unwrap()).unwrap();
    std::fs::write(to, std::fs::read(from).unwrap()).unwrap();
}

fn point_to_applications(world: &World, inbox: &Path) {
    let here = world.folder.path().canonicalize().unwrap();
    execute(
        inbox,
        &format!(
            "UPDATE source SET path = replace(path, '/srv', '{0}'), follows = replace(follows, '/srv', '{0}')",
            here.display()
        ),
    );
}

pub fn world() -> World {
    world_with_mirror(RELEASE)
}

pub fn world_with_mirror(release: &str) -> World {
    let world = world_of(release);
    for name in [
        MIRROR,
        &format!("{MIRROR}-wal"),
        "state/offsite.json",
        "backup/clinic.mirror.db",
        "clinic.db",
    ] {
        copy(&folder(release).join(name), &world.path(name));
    }
    for inbox in [world.database("inbox"), world.path("backup/inbox.db")] {
        point_to_applications(&world, &inbox);
    }
    world
}

/// Uploads the list that 0.4.0 and 0.5.0 had last, with more rows.
pub fn update_the_list(world: &World, more_rows: &str) -> Value {
    world.write(
        "week.csv",
        &(std::fs::read_to_string(folder(RELEASE).join("week.csv")).unwrap() + more_rows),
    );
    let file = world.path("week.csv").display().to_string();
    let send = [
        "send",
        &file,
        "--batch",
        "week",
        "--text",
        "#{Name}: #{When}",
        "--update",
        "--yes",
        "--json",
    ];
    serde_json::from_str(&crate::support::run(world, &send)).unwrap()
}

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world();
    let sql = "SELECT message_id, status, reason, payload, not_before_ms FROM inbox WHERE message_id NOT GLOB '*new' ORDER BY id";
    let before = query(&world.database("inbox"), sql);
    let shop = Snapshot::of(&world.path("shop.db"));
    world.exits(0, &["migrate", "outbox"]);
    assert!(world.command(&["status"]).out.contains("stocktaking"));
    world.exits(0, &["resume"]);
    assert_eq!(own_versions(&world), [INBOX_VERSION, OUTBOX_VERSION]);
    assert_eq!(query(&world.database("inbox"), sql), before);
    shop.assert_survives_in(&world.path("shop.db"));
    assert_eq!(
        keys(&world, "id IN (SELECT message FROM doubt)"),
        "adopted adopted-cancelled adopted-held"
    );

    let agent = world.start();
    let copy = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE dedup_key = 'failed#resend'",
    );
    let waiting = [
        "new",
        "pending",
        "shop-pending",
        "clinic-new",
        "clinic-pending",
        &copy,
    ];
    waiting.iter().for_each(|id| world.ends(id, "SENT", 1));
    fixture::wait_for_status(&world.path("shop.db"), "shop-pending", "SENT");
    fixture::wait_for_status(&world.path(MIRROR), "clinic-new", "SENT");
    agent.stop();
    fixture::assert_requests(&world, &waiting);
    assert_eq!(
        query(&world.path(MIRROR), "SELECT result FROM outbox_request"),
        "APPLIED\nAPPLIED"
    );
    world.exits(0, &["check", "--ledger"]);
}

#[test]
fn holds_cancellations_erasures_and_opt_outs_still_apply() {
    let world = world();
    world.exits(0, &["release", "--restored", "--yes"]);
    assert_eq!(
        keys(&world, "dedup_key GLOB 'adopted*' AND status = 'PENDING'"),
        "adopted"
    );
    world.exits(1, &["resend", "failed-cancelled"]);
    assert_eq!(keys(&world, "recipient = '' AND payload = ''"), "erased");
    assert!(world.exits(0, &["suppress", "list"]).contains("09"));
}

#[test]
fn each_appointment_keeps_its_one_reminder() {
    let world = world();
    world.exits(0, &["resume"]);
    assert_eq!(update_the_list(&world, "")["new"], 0);
    update_the_list(&world, "B3,Cleo,010-2000-0003,2100-02-03 12:00\n");

    let _agent = world.start();
    world.skip(Duration::from_secs(30 * 3_600));
    let reminders =
        "SELECT payload ->> 'text', status FROM inbox WHERE dedup_key GLOB 'batch:*' ORDER BY 1";
    let expected = [
        "Ann: 2100-02-03 10:00|SENT",
        "Bob: 2100-02-03 15:00|SENT",
        "Cleo: 2100-02-03 12:00|SENT",
        "Dora: 2100-02-02 09:00|SENT",
        "John: 2100-02-03 13:00|HELD",
    ];
    wait("the reminders are sent", || {
        world.rows("inbox", reminders) == expected.join("\n")
    });
    let reminded = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE payload GLOB '*Dora*'",
    );
    assert_eq!(
        (
            world.requests(&reminded),
            world.vendor.ledger().totals().repeated
        ),
        (0, 0)
    );
}

pub fn is_adopted_in_doubt(world: &World) {
    world.exits(0, &["adopt"]);
    assert_eq!(world.count("PENDING"), 0);
    assert_eq!(
        keys(
            world,
            "status = 'HELD' AND id IN (SELECT message FROM doubt) AND (source <> 'outbox' OR dedup_key = 'pending')"
        ),
        "clinic-new clinic-pending clinic-postponed pending shop-pending"
    );
    assert!(world.exits(0, &["suppress", "list"]).contains("09"));
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world();
    world.lose_disk();
    world.exits(0, &["restore", world.path("backup").to_str().unwrap()]);
    is_adopted_in_doubt(&world);
}

#[test]
#[ignore = "needs restic"]
fn its_off_site_snapshot_is_restored_in_doubt() {
    restore_off_site_snapshot(RELEASE);
}

pub fn restore_off_site_snapshot(release: &str) {
    let world = world_with_mirror(release);
    let repository = Repository::new();
    let stored = folder(release).join("offsite");
    for file in manual::files_under(&stored) {
        copy(
            &file,
            &repository.path().join(file.strip_prefix(&stored).unwrap()),
        );
    }
    repository.give_to(&world);
    let variables = std::fs::read_to_string(world.path("restic.env")).unwrap();
    std::fs::write(
        world.path("restic.env"),
        variables + "RESTIC_PASSWORD=fixture\n",
    )
    .unwrap();

    // Without databases, the world's own settings stay.
    for name in ["state", "state-witness"] {
        std::fs::remove_dir_all(world.path(name)).unwrap();
    }
    assert!(
        world
            .exits(0, &["restore", "--offsite"])
            .contains("differs from the snapshot's")
    );
    point_to_applications(&world, &world.database("inbox"));
    is_adopted_in_doubt(&world);
    assert!(
        world
            .exits(0, &["backup", "--offsite"])
            .contains("of the branch fixture.")
    );
}

#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL"]
fn its_shared_outbox_is_served_and_its_agent_counts_as_old() {
    serve_shared_outbox(RELEASE);
}

#[cfg(feature = "postgres")]
pub fn serve_shared_outbox(release: &str) {
    use crate::from_0_3_0::GATEWAY;
    use crate::shared_outbox::{server_with, source_settings};

    let server =
        server_with(&std::fs::read_to_string(folder(release).join("postgres.sql")).unwrap());
    let world = World::with(&format!("{GATEWAY}\n{}", source_settings(&server)));
    let _agent = world.start();
    wait("the new message is sent", || server.count("SENT") == 2);
    fixture::assert_requests(&world, &["new"]);
    let refusal = world.command(&["migrate", "shop", "--refuse-old-agents"]);
    assert!(
        refusal.code != 0 && refusal.text().contains(&format!("({release})")),
        "{}",
        refusal.text()
    );
}
