//! Installs the SQLite fixtures of release 0.1.0 in a [`World`], and says what must become of each
//! message in them.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::inspect::{bytes, execute, own_versions, query};
use crate::release::Release::Current;
use crate::support::{World, wait};
use crate::{INBOX_VERSION, OUTBOX_VERSION};

/// 2100-02-01 03:00 UTC, the day after the fixtures' last change. All retries are due by then.
const NOW_MS: i64 = 4_105_134_000_000;

const FILES: &[&str] = &[
    "state/inbox/inbox.db",
    "state/inbox/inbox.db-wal",
    "state/outbox/outbox.db",
    "state/outbox/outbox.db-wal",
    "backup/inbox.db",
    "backup/outbox.db",
    "shop.db",
];

/// The number of events in `events.sql`.
pub const WIPED: usize = 42;

/// The only messages that may get a request after the upgrade.
pub const UNSENT: &[&str] = &[
    "new",
    "pending",
    "settled-not-sent",
    "shop-new",
    "shop-pending",
    "throttled",
];

/// Left PENDING, HELD or PARKED after an unknown outcome.
pub const UNFINISHED_IN_DOUBT: &[&str] = &[
    "doubt-pending",
    "doubt-held",
    "doubt-parked",
    "doubt-throttled",
    "doubt-after-settle",
    "doubt-shop",
];

/// The status of every message after the upgrade, except the wiped ones.
const EXPECTED: &[(&str, &[&str])] = &[
    ("SENT", UNSENT),
    (
        "SENT",
        &[
            "sent",
            "shop-sent",
            "doubt-sent",
            "ow-not-utf8",
            "shop-not-utf8",
        ],
    ),
    ("ERROR", UNFINISHED_IN_DOUBT),
    ("ERROR", &["error", "sending"]),
    ("FAILED", &["failed", "doubt-failed"]),
    ("SKIPPED", &["skipped", "doubt-skipped"]),
    ("EXPIRED", &["expired", "doubt-expired"]),
    ("CANCELLED", &["cancelled", "doubt-cancelled"]),
    ("HELD", &["held"]),
    ("PARKED", &["parked"]),
];

pub fn folder(release: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("tests/upgrade/fixtures")
        .join(release)
}

pub fn text(name: &str) -> String {
    std::fs::read_to_string(folder("0.1.0").join(name)).expect(name)
}

/// A machine on which 0.1.0 was killed and the current build has not run yet.
pub fn world() -> World {
    let world = World::with("content_type = 'text/plain'\nidempotency_header = 'Idempotency-Key'");
    std::fs::remove_dir_all(world.path("state")).expect("removed");
    install(&world);
    world
}

pub fn install(world: &World) {
    install_from(world, "0.1.0", NOW_MS);
}

/// Copies a release's fixtures, and adapts the two things that depend on the machine: its id, and
/// the path of `shop.db`.
pub fn install_from(world: &World, release: &str, now_ms: i64) {
    let read = |name| std::fs::read(folder(release).join(name)).expect(name);
    for name in FILES {
        let copy = world.path(name);
        std::fs::create_dir_all(copy.parent().expect("a folder")).expect("created");
        std::fs::write(copy, read(*name)).expect("copied");
    }
    let shop = world
        .path("shop.db")
        .canonicalize()
        .expect("shop.db exists");
    for inbox in [world.database("inbox"), world.path("backup/inbox.db")] {
        execute(
            &inbox,
            &format!(
                "UPDATE source SET path = '{}' WHERE name = 'shop'",
                shop.display()
            ),
        );
    }
    let machine_id = std::fs::read_to_string("/etc/machine-id").unwrap_or_default();
    let witness = "state-witness/witness";
    world.write(
        witness,
        &String::from_utf8_lossy(&read(witness)).replace(&"0".repeat(32), machine_id.trim()),
    );
    world.set_now_ms(now_ms);
}

pub fn outboxes(world: &World) -> [PathBuf; 2] {
    [world.database("outbox"), world.path("shop.db")]
}

/// Inserts a message whose id and key are both `id`.
pub fn insert(world: &World, outbox: &Path, id: &str) {
    let columns = "message_id, dedup_key, kind, recipient, payload, created_at_ms";
    let values = format!(
        "'{id}', '{id}', 'K', '01000000001', '{{}}', {}",
        world.now_ms()
    );
    execute(
        outbox,
        &format!("INSERT INTO outbox ({columns}) VALUES ({values})"),
    );
}

#[track_caller]
pub fn wait_for_status(outbox: &Path, id: &str, status: &str) {
    let sql = format!("SELECT status FROM outbox WHERE message_id = '{id}'");
    wait(&format!("{id} is {status} in {}", outbox.display()), || {
        query(outbox, &sql) == status
    });
}

/// Waits until the running agent has nothing left to take over or send.
#[track_caller]
pub fn wait_until_idle(world: &World) {
    let new = "SELECT id FROM outbox WHERE status IN ('PENDING', 'PUBLISHING') UNION SELECT id FROM outbox_conflict";
    wait("the outboxes are taken over", || {
        outboxes(world)
            .iter()
            .all(|outbox| query(outbox, new).is_empty())
    });
    let active = "SELECT id FROM inbox WHERE status IN ('PENDING', 'SENDING')";
    wait("nothing is left to send", || {
        query(&world.database("inbox"), active).is_empty()
    });
}

/// The vendor got one request for each of these messages, and no other request.
#[track_caller]
pub fn assert_requests(world: &World, expected: &[&str]) {
    let (mut requests, mut expected) = (world.vendor.ledger().order(), expected.to_vec());
    requests.sort();
    expected.sort_unstable();
    assert_eq!(requests, expected);
}

/// Whether the bytes of `inbox.db` and of `outbox.db` contain text that 0.1.0 wiped.
pub fn has_wiped_text(world: &World) -> [bool; 2] {
    ["inbox", "outbox"]
        .map(|name| String::from_utf8_lossy(&bytes(&world.database(name))).contains("WIPED-TEXT"))
}

/// Runs the current agent until it is idle, and checks the inbox, both outboxes and the vendor's
/// count.
#[track_caller]
pub fn assert_upgrade_completes(world: &World) {
    let agent = Current.start(world);
    wait_until_idle(world);
    let expected: BTreeMap<&str, &str> = EXPECTED
        .iter()
        .flat_map(|(status, ids)| ids.iter().map(|id| (*id, *status)))
        .collect();
    let inbox = world.database("inbox");
    let rows = query(
        &inbox,
        "SELECT message_id, status FROM inbox WHERE fingerprint IS NULL",
    );
    assert_eq!(
        rows.lines()
            .filter_map(|row| row.split_once('|'))
            .collect::<BTreeMap<_, _>>(),
        expected
    );
    assert_eq!(
        query(&inbox, "SELECT count(fingerprint) FROM inbox"),
        WIPED.to_string()
    );
    let [own, shop] = outboxes(world);
    // Writing back the status of a key that is not UTF-8 has a test of its own.
    for (id, status) in expected
        .into_iter()
        .filter(|(id, _)| !id.ends_with("not-utf8"))
    {
        let status = if matches!(status, "HELD" | "PARKED") {
            "PUBLISHED"
        } else {
            status
        };
        wait_for_status(if id.contains("shop") { &shop } else { &own }, id, status);
    }
    wait("wiped text is erased", || {
        has_wiped_text(world) == [false; 2]
    });
    agent.stop();
    assert_requests(world, UNSENT);
    assert_eq!(own_versions(world), [INBOX_VERSION, OUTBOX_VERSION]);
}

#[test]
fn the_fixture_has_ten_states_remains_of_wiped_text_and_commits_only_in_its_wal() {
    let world = world();
    let (inbox, outbox) = (world.database("inbox"), world.database("outbox"));
    assert_eq!(own_versions(&world), [1, 1]);
    assert_eq!(
        query(&inbox, "SELECT count(DISTINCT status) FROM inbox"),
        "10"
    );
    assert_eq!(has_wiped_text(&world), [true; 2]);
    for (file, table) in [(inbox, "inbox"), (outbox, "outbox")] {
        let sql = format!("SELECT count(*) FROM {table} WHERE message_id = 'sending'");
        assert_eq!(query(&file, &sql), "1");
        std::fs::remove_file(file.with_extension("db-wal")).expect("a leftover WAL");
        assert_eq!(query(&file, &sql), "0");
    }
}
