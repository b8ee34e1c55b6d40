//! Files that release 0.3.0 wrote (see `fixtures/0.3.0/generate`): several holds for a message, an
//! erasure, and an updated list.

use std::time::Duration;

use ring::digest::{SHA256, digest};
use serde_json::Value;

use crate::fixture::{self, folder};
use crate::inspect::{Snapshot, own_versions, query};
use crate::support::{World, wait};
use crate::{INBOX_VERSION, OUTBOX_VERSION};

/// 2100-02-01 02:00 UTC, an hour after the fixtures were written.
const NOW_MS: i64 = 4_105_130_400_000;
const BATCH_WITNESS: &str = "state-witness/batch-6df37daaa46ce714fa410768b63f415d";
pub const GATEWAY: &str = "payload = 'neutral'\nbody = '{\"to\": {{ recipient }}, \"text\": {{ text }}}'\nrejected = { status = [400] }";

fn world() -> World {
    world_of("0.3.0")
}

pub fn world_of(release: &str) -> World {
    let world = World::with(GATEWAY);
    std::fs::remove_dir_all(world.path("state")).expect("removed");
    fixture::install_from(&world, release, NOW_MS);
    // The batch's witness has a digest of the machine's id, which was all zeros.
    let secret = query(
        &world.database("inbox"),
        "SELECT value ->> 'secret' FROM meta WHERE key GLOB 'batch*'",
    );
    let origin = |machine: &str| {
        hex::encode(digest(
            &SHA256,
            format!("{} {secret}", machine.trim()).as_bytes(),
        ))
    };
    let here = origin(&std::fs::read_to_string("/etc/machine-id").unwrap_or_default());
    let witness = std::fs::read_to_string(folder(release).join(BATCH_WITNESS)).expect("readable");
    world.write(
        BATCH_WITNESS,
        &witness.replace(&origin(&"0".repeat(32)), &here),
    );
    world
}

pub fn keys(world: &World, condition: &str) -> String {
    let sql = format!(
        "SELECT iif(dedup_key GLOB 'batch:*', recipient, substr(dedup_key, 1, 17)) FROM inbox WHERE {condition} ORDER BY 1"
    );
    query(&world.database("inbox"), &sql).replace('\n', " ")
}

/// Uploads the list that 0.3.0 had last, with more rows.
fn update_the_list(world: &World, more_rows: &str) -> Value {
    let list = std::fs::read_to_string(folder("0.3.0").join("week.csv")).expect("readable");
    world.write("week.csv", &(list + more_rows));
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
    serde_json::from_str(&crate::support::run(world, &send)).expect("JSON")
}

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    let world = world();
    let messages = || {
        query(
            &world.database("inbox"),
            "SELECT message_id, status, reason, payload FROM inbox WHERE message_id <> 'new' ORDER BY id",
        )
    };
    let (before, shop) = (messages(), Snapshot::of(&world.path("shop.db")));
    world.exits(0, &["migrate", "outbox"]);
    assert!(world.command(&["status"]).out.contains("stocktaking"));
    world.exits(0, &["resume"]);
    assert_eq!(own_versions(&world), [INBOX_VERSION, OUTBOX_VERSION]);
    assert_eq!(messages(), before);
    shop.assert_survives_in(&world.path("shop.db"));
    assert_eq!(
        keys(&world, "id IN (SELECT message FROM doubt)"),
        "adopted adopted-cancelled adopted-held"
    );

    let agent = world.start();
    let copy: String = world
        .ask(
            "inbox",
            "SELECT message_id FROM inbox WHERE dedup_key = 'failed#resend'",
        )
        .expect("a copy");
    let waiting = ["new", "pending", "shop-pending", &copy];
    waiting.iter().for_each(|id| world.ends(id, "SENT", 1));
    fixture::wait_for_status(&world.path("shop.db"), "shop-pending", "SENT");
    agent.stop();
    fixture::assert_requests(&world, &waiting);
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
fn a_list_is_recognised_and_its_removed_row_can_return() {
    let world = world();
    world.exits(0, &["resume"]);
    assert_eq!(update_the_list(&world, "")["new"], 0);
    assert_eq!(world.count("CANCELLED"), 2, "B3 and adopted-cancelled");
    update_the_list(&world, "B3,C,010-2000-0003,2100-02-03 12:00\n");

    let _agent = world.start();
    world.skip(Duration::from_secs(30 * 3_600));
    wait("the reminders are sent", || {
        keys(&world, "dedup_key GLOB 'batch:*' AND status = 'SENT'")
            .split(' ')
            .count()
            == 3
    });
    let texts = "SELECT payload ->> 'text' FROM inbox WHERE dedup_key GLOB 'batch:*' ORDER BY id";
    assert_eq!(
        query(&world.database("inbox"), texts),
        "A: 2100-02-03 10:00\nB: 2100-02-03 15:00\nC: 2100-02-03 12:00"
    );
    assert_eq!(world.vendor.ledger().totals().repeated, 0);
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world();
    world.lose_disk();
    world.exits(
        0,
        &["restore", world.path("backup").to_str().expect("UTF-8")],
    );
    world.exits(0, &["adopt"]);
    assert_eq!(world.count("PENDING"), 0);
    let doubted = keys(
        &world,
        "status = 'HELD' AND id IN (SELECT message FROM doubt)",
    );
    assert!(
        ["pending", "shop-pending", "failed#resend"]
            .iter()
            .all(|key| doubted.split(' ').any(|one| one == *key)),
        "{doubted}"
    );
    assert!(world.exits(0, &["suppress", "list"]).contains("09"));
}

/// Its agent has registered as 0.2.0.
#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL"]
fn its_shared_outbox_is_served_and_its_agent_counts_as_old() {
    use crate::shared_outbox::{server_with, source_settings};

    let server = server_with(
        &std::fs::read_to_string(folder("0.3.0").join("postgres.sql")).expect("readable"),
    );
    let world = World::with(&format!("{GATEWAY}\n{}", source_settings(&server)));
    let _agent = world.start();
    wait("the new message is sent", || server.count("SENT") == 2);
    fixture::assert_requests(&world, &["new"]);
    let refusal = world.command(&["migrate", "shop", "--refuse-old-agents"]);
    assert!(
        refusal.code != 0 && refusal.text().contains("(0.2.0)"),
        "{}",
        refusal.text()
    );
    world.exits(0, &["source", "reassign", "shop", "--from", "fixture"]);
    world.exits(0, &["migrate", "shop", "--refuse-old-agents"]);
    assert_eq!(
        server.sql("SELECT oldest_agent FROM onceward.schema_version"),
        env!("CARGO_PKG_VERSION")
    );
}
