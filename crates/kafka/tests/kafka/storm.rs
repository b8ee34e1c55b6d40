//! Two servers, each with a consumer and an agent, share a PostgreSQL outbox. Records arrive with
//! repeats and invalid values, while the programs are killed, frozen and restarted.
//! `ONCEWARD_KAFKA_RECORDS` sets the size.
//!
//! With 10000, it kills, freezes or restarts two consumers and two agents in 13 rounds.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use rdkafka::Message;
use rustix::process::Signal;

use crate::cluster::{Cluster, PARTITIONS, json};
use crate::message;
use crate::postgres::Server;
use crate::program::Program;
use crate::support::{World, wait};

/// The default `threads` of a destination.
const IN_FLIGHT_MAX: usize = 5;

/// In each 20 records, one is invalid and two repeat an earlier event.
fn value(index: usize) -> String {
    match index % 20 {
        7 => format!("invalid {index}"),
        11 => message(&format!("order:{}", index - 1)),
        19 => message(&format!("order:{}", index / 40 * 20)),
        _ => message(&format!("order:{index}")),
    }
}

#[test]
fn each_event_is_sent_once_with_a_result_and_each_invalid_record_is_parked() {
    let count =
        std::env::var("ONCEWARD_KAFKA_RECORDS").map_or(400, |text| text.parse().expect("a number"));
    let values: Vec<String> = (0..count).map(value).collect();
    let (invalid, events): (BTreeSet<_>, BTreeSet<_>) = values
        .iter()
        .map(String::as_bytes)
        .partition(|value| value.starts_with(b"invalid"));

    let cluster = Cluster::start();
    let server = Server::start();
    let worlds = [(); 2].map(|()| World::with(&Server::settings(server.port)));
    let outbox = format!(
        "outbox = 'postgres://postgres@127.0.0.1:{}/postgres'",
        server.port
    );
    let programs = worlds
        .each_ref()
        .map(|world| Program::new(&cluster, world, &outbox));
    let mut agents = Vec::from(worlds.each_ref().map(World::start));
    programs[0].succeeds("init --from earliest");
    let mut consumers = Vec::from(programs.each_ref().map(|program| program.spawn("run")));

    let mut produced = 0;
    let mut kills = 0;
    for (round, chunk) in values.chunks((count / 5).min(800)).enumerate() {
        let victim = round % 2;
        for partition in 0..PARTITIONS {
            let share = chunk
                .iter()
                .skip(partition as usize)
                .step_by(PARTITIONS as usize);
            // 4 divides 20, so each kind of record would otherwise always be in the same partition.
            cluster.produce(
                (partition + round as i32) % PARTITIONS,
                share.cloned().collect::<Vec<_>>().join("\n"),
            );
        }
        produced += chunk.len() as i64;
        // A consumer parks after storing a batch and before committing it, which is when a failure
        // matters most.
        let parked = || consumers[victim].log().matches("parked offset").count();
        let before = parked();
        wait("the consumer is in a batch", || {
            parked() > before || cluster.committed() == produced
        });
        if round % 5 == 2 {
            consumers[victim].signal(Signal::STOP);
            cluster.wait_until_committed(produced);
            consumers[victim].signal(Signal::CONT);
            continue;
        }
        let consumer = consumers.remove(victim);
        if round % 5 == 4 {
            consumer.stop()
        } else {
            drop(consumer)
        }
        consumers.insert(victim, programs[victim].spawn("run"));
        agents.remove(victim).kill();
        kills += 1;
        agents.insert(victim, worlds[victim].start());
    }

    cluster.wait_until_committed(produced);
    wait("every message has ended", || {
        std::thread::sleep(Duration::from_millis(500));
        (server.count("SENT") + server.count("ERROR")) as usize >= events.len()
    });
    let statuses = check_vendors(&server, &worlds);
    assert_eq!(statuses.len(), events.len());
    wait("every message has its result", || {
        last_results(&cluster) == statuses
    });
    let parked = cluster.read(".parked");
    assert_eq!(
        parked
            .iter()
            .filter_map(Message::payload)
            .collect::<BTreeSet<_>>(),
        invalid
    );
    drop(consumers);
    let sent = server.count("SENT");
    let errors = server.count("ERROR");
    assert!(
        errors as usize <= kills * IN_FLIGHT_MAX,
        "only a request in flight at a kill may become ERROR"
    );
    println!(
        "{count} records: {sent} SENT, {errors} ERROR, {} invalid, {} parked copies",
        invalid.len(),
        parked.len()
    );
}

/// Checks the number of requests for each message, and returns the status of each key.
fn check_vendors(server: &Server, worlds: &[World]) -> BTreeMap<String, String> {
    let mut statuses = BTreeMap::new();
    let mut total = 0;
    for row in server
        .sql("SELECT dedup_key, message_id, status FROM onceward.outbox")
        .lines()
    {
        let [key, id, status] = row.split('|').collect::<Vec<_>>()[..] else {
            panic!("{row}")
        };
        let requests: u32 = worlds.iter().map(|world| world.requests(id)).sum();
        assert!(
            matches!((status, requests), ("SENT", 1) | ("ERROR", 0 | 1)),
            "{row}: {requests} requests"
        );
        total += u64::from(requests);
        statuses.insert(key.to_owned(), status.to_owned());
    }
    assert_eq!(
        worlds
            .iter()
            .map(|world| world.vendor.ledger().totals().arrived)
            .sum::<u64>(),
        total
    );
    statuses
}

fn last_results(cluster: &Cluster) -> BTreeMap<String, String> {
    let entry = |record| {
        let status = json(&record)["data"]["status"]
            .as_str()
            .expect("a status")
            .to_owned();
        (
            String::from_utf8_lossy(record.key().expect("a key")).into_owned(),
            status,
        )
    };
    cluster.read(".results").into_iter().map(entry).collect()
}
