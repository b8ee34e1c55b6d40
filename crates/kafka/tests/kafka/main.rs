//! The real programs against librdkafka's mock cluster, or against `KAFKA_BROKERS`: addresses, or
//! `apache` for a broker of each test's own. They need `kcat`, PostgreSQL and a built agent.
//!
//! Install `librdkafka-dev pkg-config kcat postgresql`, and run
//! `cargo build && cargo test --workspace --exclude onceward-fuzz --test kafka`.
//!
//! `KAFKA_BROKERS=HOST:PORT` runs the tests, except broker faults, against a real cluster without
//! authentication, and leaves topics and groups named `onceward-test-*` there. `.ci/run real-kafka`
//! gives each test Apache Kafka brokers of its own. Only those cover aborted transactions, a
//! re-created topic, TLS with SASL PLAIN and each missing ACL, three brokers whose leaders are
//! killed under load, a power cut (simulated by cutting the log), and `examples/payments` with the
//! bridge, the agent and the broker killed once each.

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
