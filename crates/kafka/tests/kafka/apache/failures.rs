//! Brokers that die.

use std::collections::BTreeSet;
use std::fs::File;

use rdkafka::Message;
use rdkafka::producer::Producer;
use rustix::process::Signal;

use crate::broker::Brokers;
use crate::cluster::{Cluster, PARTITIONS};
use crate::program::Program;
use crate::support::{SOON, World, wait};
use crate::{message, sent_once};

const RECORDS_PER_PARTITION: usize = 60;
const ROUNDS: usize = 8;

#[test]
#[ignore = "needs Apache Kafka"]
fn no_record_goes_twice_or_is_lost_when_leaders_are_killed_under_load() {
    let mut cluster = Cluster::on(Brokers::start(3));
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    program.succeeds("init --from earliest");
    let running = program.spawn("run");

    let mut keys = BTreeSet::new();
    let mut dead = None;
    for round in 0..ROUNDS {
        for partition in 0..PARTITIONS {
            let new = Vec::from_iter(
                (0..RECORDS_PER_PARTITION).map(|number| format!("{round}:{partition}:{number}")),
            );
            cluster.produce(
                partition,
                Vec::from_iter(new.iter().map(|key| message(key))).join("\n"),
            );
            keys.extend(new);
        }

        // The bridge is still storing this round's records, and publishing their results.
        let leader = cluster.leaders(&cluster.topic)[round % PARTITIONS as usize] as usize;
        let brokers = cluster.apache.as_mut().expect("our own");
        match round {
            1 | 6 => brokers.kill(*dead.insert(leader)),
            3 => brokers.restart(dead.take().expect("one is dead")),
            _ => {}
        }
        if round == 3 {
            cluster.wait_until_replicated();
        }
    }

    sent_once(&world, &Vec::from_iter(keys.iter().map(String::as_str)));
    wait("every message has a result", || {
        let results = cluster.read(".results");
        let key = |record: &rdkafka::message::OwnedMessage| {
            String::from_utf8_lossy(record.key().expect("a key")).into_owned()
        };
        BTreeSet::from_iter(results.iter().map(key)) == keys
    });
    assert!(!running.log().contains("not durable"));
    println!(
        "{} records, {} requests",
        keys.len(),
        world.vendor.ledger().totals().arrived
    );
}

#[derive(Clone, Copy, PartialEq)]
enum Cut {
    WhileStopped,
    WhileFrozen,
    /// The last consumed record survives, and only an aborted transaction after it is lost.
    OfAnAbortedTransaction,
}

/// The broker loses the end of its log, and new records pass the group's offset before the bridge
/// looks.
fn a_power_cut_stops_the_bridge(cut: Cut) {
    let mut cluster = Cluster::on(Brokers::start(1));
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    let segment = format!("{}-0/00000000000000000000.log", cluster.topic);
    let segment = cluster
        .apache
        .as_ref()
        .expect("our own")
        .path(0, "data")
        .join(segment);
    program.succeeds("init --from earliest");
    let mut running = Some(program.spawn("run"));

    cluster.produce(0, message("a"));
    let synced_bytes = segment.metadata().expect("a segment").len();
    let mut keys = vec!["a"];
    if cut == Cut::OfAnAbortedTransaction {
        let producer = super::transactional(&cluster);
        super::begin(&producer, &cluster, "aborted");
        producer.abort_transaction(SOON).expect("aborted");
    } else {
        cluster.produce(0, [message("b"), message("c")].join("\n"));
        keys.extend(["b", "c"]);
    }
    cluster.wait_until_committed(3);
    sent_once(&world, &keys);

    if cut == Cut::WhileFrozen {
        running.as_ref().expect("it runs").signal(Signal::STOP);
    } else {
        running.take().expect("it runs").stop();
    }
    let brokers = cluster.apache.as_mut().expect("our own");
    brokers.kill(0);
    File::options()
        .write(true)
        .open(&segment)
        .expect("opened")
        .set_len(synced_bytes)
        .expect("cut");
    brokers.restart(0);
    cluster.produce(0, [message("d"), message("e"), message("f")].join("\n"));

    let running = running.unwrap_or_else(|| program.spawn("run"));
    running.signal(Signal::CONT);
    assert!(running.exits_with(78).contains("power cut"));

    program.succeeds("adopt --from earliest");
    let _running = program.spawn("run");
    keys.extend(["d", "e", "f"]);
    sent_once(&world, &keys);
}

#[test]
#[ignore = "needs Apache Kafka"]
fn a_stopped_bridge_notices_reused_offsets() {
    a_power_cut_stops_the_bridge(Cut::WhileStopped);
}

#[test]
#[ignore = "needs Apache Kafka"]
fn a_frozen_bridge_notices_reused_offsets() {
    a_power_cut_stops_the_bridge(Cut::WhileFrozen);
}

#[test]
#[ignore = "needs Apache Kafka"]
fn the_offsets_of_an_aborted_transaction_count_too() {
    a_power_cut_stops_the_bridge(Cut::OfAnAbortedTransaction);
}
