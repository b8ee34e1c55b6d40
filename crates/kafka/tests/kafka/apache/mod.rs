//! What only Apache Kafka's own brokers can show.

mod failures;
mod payments;
mod security;

use rdkafka::ClientConfig;
use rdkafka::producer::{BaseProducer, BaseRecord, Producer};

use crate::broker::Brokers;
use crate::cluster::Cluster;
use crate::program::Program;
use crate::support::{SOON, World, wait};
use crate::{message, sent_once};

fn transactional(cluster: &Cluster) -> BaseProducer {
    let mut config = ClientConfig::new();
    config
        .set("bootstrap.servers", &cluster.brokers)
        .set("transactional.id", "shop");

    let producer: BaseProducer = config.create().expect("a producer");
    producer.init_transactions(SOON).expect("a coordinator");
    producer
}

/// Begins a transaction, and writes one record to partition 0.
fn begin(producer: &BaseProducer, cluster: &Cluster, key: &str) {
    producer.begin_transaction().expect("begun");
    let value = message(key);
    producer
        .send(
            BaseRecord::<(), _>::to(&cluster.topic)
                .partition(0)
                .payload(&value),
        )
        .expect("queued");
    producer.flush(SOON).expect("written");
}

#[test]
#[ignore = "needs Apache Kafka"]
fn only_the_records_of_committed_transactions_are_sent() {
    let cluster = Cluster::on(Brokers::start(1));
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    let producer = transactional(&cluster);
    let begin_with = |key| begin(&producer, &cluster, key);

    // A group that starts at the end still gets a transaction that is open then.
    begin_with("open-at-init");
    program.succeeds("init --from latest");
    let running = program.spawn("run");
    producer.commit_transaction(SOON).expect("committed");

    begin_with("aborted");
    cluster.produce(0, message("behind-the-open-one"));
    cluster.produce(1, message("elsewhere"));
    sent_once(&world, &["elsewhere", "open-at-init"]);

    producer.abort_transaction(SOON).expect("aborted");
    cluster.wait_until_committed(6); // with two markers
    running.stop();

    let _running = program.spawn("run");
    begin_with("committed");
    producer.commit_transaction(SOON).expect("committed");
    sent_once(
        &world,
        &[
            "behind-the-open-one",
            "committed",
            "elsewhere",
            "open-at-init",
        ],
    );
}

#[test]
#[ignore = "needs Apache Kafka"]
fn a_topic_that_is_created_again_stops_the_bridge_and_repeats_nothing() {
    let cluster = Cluster::on(Brokers::start(1));
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    program.succeeds("init --from earliest");
    let running = program.spawn("run");
    cluster.produce(0, [message("a"), message("b")].join("\n"));
    cluster.wait_until_committed(2);

    cluster.delete_topic(&cluster.topic);
    cluster.create_topic(&cluster.topic);
    cluster.produce(0, [message("c"), message("a"), message("d")].join("\n"));
    assert!(running.exits_with(78).contains("re-created"));

    program.succeeds("init --from earliest");
    let _running = program.spawn("run");
    sent_once(&world, &["a", "b", "c", "d"]);
}

#[test]
#[ignore = "needs Apache Kafka"]
fn missing_and_fragile_topics_are_named_at_the_start() {
    let cluster = Cluster::on(Brokers::start(1));
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    let [results, parked] =
        [".results", ".parked"].map(|suffix| format!("{}{suffix}", cluster.topic));
    cluster.delete_topic(&results);
    cluster.delete_topic(&parked);

    program.succeeds("init --from earliest");
    let mut running = program.spawn("run");
    for topic in [&results, &parked] {
        running.logs(&format!("{topic}: warning: the topic does not exist"));
        assert!(
            cluster.leaders(topic).is_empty(),
            "the check must not create it"
        );
    }
    running.logs("the topic is not durable");

    // A setup that relies on the broker to create the topic goes on.
    cluster.produce(0, message("a"));
    sent_once(&world, &["a"]);
    wait("the result's topic is created", || {
        !cluster.leaders(&results).is_empty()
    });
}
