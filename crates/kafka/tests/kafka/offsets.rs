//! Where a group starts, and when it must stop.

use crate::cluster::Cluster;
use crate::program::Program;
use crate::support::World;
use crate::{message, sent_once};

/// The stored format of an offset's metadata, for a topic that had this many partitions.
fn binding(world: &World, partitions: i32) -> String {
    let agent = onceward::internal::inbox::agent_id(&world.open("inbox")).expect("an id");
    serde_json::json!({"outbox": agent, "partitions": partitions}).to_string()
}

#[test]
fn the_start_is_chosen_once_and_binds_the_group_to_one_outbox() {
    let cluster = Cluster::start();
    let world = World::new();
    let other_world = World::new();
    let _agents = (world.start(), other_world.start());
    let program = Program::new(&cluster, &world, "");
    let other = Program::new(&cluster, &other_world, "");
    cluster.produce(0, message("old"));
    program.refuses("run", "no offsets");
    program.succeeds("init --from latest");
    cluster.produce(1, message("new"));
    program.refuses("init --from earliest", "already has offsets");
    other.refuses("run", "same outbox");

    let running = program.spawn("run");
    cluster.wait_until_committed(2);
    other.refuses("adopt", "running consumers");
    running.stop();
    sent_once(&world, &["new"]);
    sent_nothing(&other_world);
}

fn sent_nothing(world: &World) {
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));
}

#[test]
fn adopt_keeps_the_offsets_of_another_program_or_outbox() {
    let cluster = Cluster::start();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    cluster.produce(0, [message("old"), message("new")].join("\n"));
    cluster.commit(&[0], 1, "foreign");
    cluster.commit(&[1, 2, 3], 0, r#"{"outbox": "previous", "partitions": 4}"#);
    program.refuses("run", "another program");
    program.succeeds("adopt");
    let _running = program.spawn("run");
    sent_once(&world, &["new"]);
}

#[test]
fn an_added_partition_is_read_from_its_beginning_but_a_lost_offset_stops() {
    let cluster = Cluster::start();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    cluster.produce(3, message("a"));
    cluster.commit(&[0, 1, 2], 0, &binding(&world, 4));
    program.refuses("run", "partition 3 is missing");
    sent_nothing(&world);

    cluster.commit(&[0, 1, 2], 0, &binding(&world, 3));
    let _running = program.spawn("run");
    sent_once(&world, &["a"]);
}

#[test]
fn an_offset_beyond_the_end_stops_until_the_operator_chooses() {
    let cluster = Cluster::start();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    cluster.produce(0, message("a"));
    cluster.commit(&[0, 1, 2, 3], 50, &binding(&world, 4));
    program.refuses("run", "offset 50 of partition 0 is out of range");
    // New records bring the offsets back into range, but continuing there would skip the first of
    // them.
    (0..4).for_each(|partition| cluster.produce(partition, vec![message("b"); 60].join("\n")));
    program.refuses("run", "truncated or re-created");
    program.refuses("adopt", "out of range");
    program.succeeds("adopt --from earliest");
    let _running = program.spawn("run");
    sent_once(&world, &["a", "b"]);
}

#[test]
fn another_record_at_a_consumed_offset_stops_until_the_operator_chooses() {
    let cluster = Cluster::start();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    cluster.produce(0, [message("a"), message("b")].join("\n"));
    cluster.commit(&[1, 2, 3], 0, &binding(&world, 4));
    cluster.commit(
        &[0],
        1,
        &binding(&world, 4).replace('}', r#", "last": {"offset": 0, "digest": 7}}"#),
    );

    program.refuses("adopt", "another record");
    program.refuses("run", "another record");
    program.refuses("run", "truncated or re-created");
    program.succeeds("adopt --from earliest");
    let running = program.spawn("run");
    cluster.wait_until_committed(2);
    running.stop();

    cluster.produce(0, message("c"));
    let _running = program.spawn("run");
    sent_once(&world, &["a", "b", "c"]);
}

#[test]
fn records_that_retention_deletes_under_a_running_consumer_stop_it() {
    let cluster = Cluster::start_mock();
    let world = World::new();
    let _agent = world.start();
    let program = Program::new(&cluster, &world, "");
    cluster.commit(&[0, 1, 2, 3], 0, &binding(&world, 4));
    cluster.produce(0, message("a"));
    let running = program.spawn("run");
    cluster.wait_until_committed(1);

    running.signal(rustix::process::Signal::STOP);
    cluster.produce(0, vec!["x".repeat(10_000); 800].join("\n")); // the mock retains 5 MiB
    running.signal(rustix::process::Signal::CONT);
    assert!(
        running
            .exits_with(78)
            .contains("deleted before they were consumed")
    );
    program.refuses("run", "deleted before they were consumed");
}
