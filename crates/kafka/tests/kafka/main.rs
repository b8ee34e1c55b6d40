//! The real programs against librdkafka's mock cluster, or against `KAFKA_BROKERS`: addresses, or
//! `apache` for a broker of each test's own. They need `kcat`, PostgreSQL and a built agent.

mod apache;
mod broker;
mod cluster;
mod offsets;
mod outages;
#[path = "../../../../tests/support/postgres.rs"]
mod postgres;
mod program;
mod records;
mod settings;
mod storm;
#[path = "../../../../tests/support/mod.rs"]
mod support;

/// The value of a valid record.
fn message(key: &str) -> String {
    format!(r#"{{"dedup_key": "{key}", "kind": "K", "recipient": "01000000001", "payload": {{}}}}"#)
}

/// Waits until exactly these keys, in sorted order, have been sent, and checks that each was sent
/// once.
#[track_caller]
fn sent_once(world: &support::World, keys: &[&str]) {
    support::wait("the messages are sent", || {
        world.count("SENT") >= keys.len() as i64
    });
    let stored = world.ask(
        "outbox",
        "SELECT group_concat(dedup_key, ' ' ORDER BY dedup_key) FROM outbox",
    );
    assert_eq!(stored, Some(keys.join(" ")));
    assert_eq!(world.vendor.ledger().totals().arrived, keys.len() as u64);
}
