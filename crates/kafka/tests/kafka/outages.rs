//! No position advances while the other side has not confirmed.

use std::time::Duration;

use rdkafka::types::{RDKafkaApiKey, RDKafkaRespErr};

use crate::cluster::Cluster;
use crate::program::Program;
use crate::support::{World, wait};
use crate::{message, sent_once};

#[test]
fn partitions_pause_while_the_agent_is_down() {
    let cluster = Cluster::start();
    let world = World::new();
    let agent = world.start();
    let program = Program::new(&cluster, &world, "");
    program.succeeds("init --from earliest");
    let mut running = program.spawn("run");
    cluster.produce(0, message("a"));
    cluster.wait_until_committed(1);
    agent.stop();

    cluster.produce(0, message("b"));
    running.logs("cannot use the outbox");
    cluster.produce(1, message("c"));
    std::thread::sleep(Duration::from_secs(7)); // longer than max.poll.interval.ms
    assert_eq!(cluster.committed(), 1);
    let _agent = world.start();
    sent_once(&world, &["a", "b", "c"]);
    assert!(!running.log().contains("maximum poll interval"));
}

#[test]
fn rejected_writes_and_commits_are_retried() {
    let cluster = Cluster::start_mock();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    let mock = cluster.mock.as_ref().expect("a mock");
    program.succeeds("init --from earliest");
    cluster.produce(0, format!("{}\nbad\n{}", message("a"), message("b")));
    mock.request_errors(
        RDKafkaApiKey::Produce,
        &[RDKafkaRespErr::RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED; 500],
    );
    let mut running = program.spawn("run");
    running.logs("cannot write an invalid record");
    running.logs("cannot publish results");
    assert!(cluster.committed() <= 1);

    mock.request_errors(
        RDKafkaApiKey::OffsetCommit,
        &[RDKafkaRespErr::RD_KAFKA_RESP_ERR_GROUP_AUTHORIZATION_FAILED],
    );
    mock.clear_request_errors(RDKafkaApiKey::Produce);
    running.logs("cannot commit offsets");
    cluster.wait_until_committed(3);
    sent_once(&world, &["a", "b"]);
    assert_eq!(cluster.read(".parked").len(), 1);
    wait("both results are published", || {
        cluster.read(".results").len() >= 2
    });
}

#[test]
fn a_damaged_batch_is_reported_and_only_the_records_before_it_are_committed() {
    let cluster = Cluster::start_mock();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    program.succeeds("init --from earliest");
    cluster.produce(0, message("before"));
    cluster.produce_with_wrong_checksum();
    cluster.produce(0, message("after"));
    let mut running = program.spawn("run");
    running.logs("cannot read a record batch");
    assert_eq!(cluster.committed(), 1);
    sent_once(&world, &["before"]);
}
