//! `examples/payments`, with Kafka on both sides.

use serde_json::json;

use crate::broker::Brokers;
use crate::cluster::{self, Cluster};
use crate::program::Program;
use crate::support::{World, wait};

const EXAMPLE: &str = include_str!("../../../../../examples/payments/onceward.toml");

#[test]
#[ignore = "needs Apache Kafka"]
fn a_request_becomes_one_call_and_one_result_although_each_program_is_killed() {
    let (_, acquirer) = EXAMPLE
        .split_once("[[destination]]")
        .expect("a destination");
    let acquirer = acquirer.replace("env:VENDOR_SECRET", "file:password");
    // The sandbox stands in for the example's acquirer, and approves with its own code.
    let acquirer = acquirer.replace(r#"["APPROVED"]"#, "[1000]");
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    let (own_paths, _) = settings.split_once("[[route]]").expect("a route");
    let acquirer = acquirer.replace("127.0.0.1:7790", &world.vendor.address().to_string());
    world.write(
        "onceward.toml",
        &format!("{own_paths}[[destination]]{acquirer}"),
    );

    let mut cluster = Cluster::on(Brokers::start(1));
    let program = Program::new(&cluster, &world, "");
    let agent = world.start();
    program.succeeds("init --from earliest");
    world.exits(0, &["pause"]);

    // The bridge dies after it has stored the request, and the application publishes it again.
    let request = json!({"dedup_key": "PAYMENT:1", "kind": "PAYMENT", "recipient": "card-0001", "payload": {"amount": 10_000}});
    let bridge = program.spawn("run");
    cluster.produce(0, request.to_string());
    wait("it is stored", || world.count("PENDING") == 1);
    drop(bridge);
    cluster.produce(0, request.to_string());

    // The agent dies before the call.
    agent.kill();
    let _bridge = program.spawn("run");
    let _agent = world.start();
    cluster.wait_until_committed(2);

    // The broker is dead when the result is due.
    cluster.apache.as_mut().expect("our own").kill(0);
    world.exits(0, &["resume"]);
    wait("it is approved", || world.count("SENT") == 1);
    cluster.apache.as_mut().expect("our own").restart(0);

    // A second payment's result shows that the first has no further one.
    cluster.produce(0, request.to_string().replace("PAYMENT:1", "PAYMENT:2"));
    let results = || {
        let results = cluster
            .read(".results")
            .into_iter()
            .map(|record| cluster::json(&record)["data"].clone());
        let mut results = Vec::from_iter(
            results
                .map(|data| format!("{} {}", data["dedup_key"], data["status"]).replace('"', "")),
        );
        results.sort();
        results
    };
    wait("the second has its result", || {
        results().contains(&"PAYMENT:2 SENT".to_owned())
    });
    assert_eq!(results(), ["PAYMENT:1 SENT", "PAYMENT:2 SENT"]);
    assert_eq!(world.vendor.ledger().totals().arrived, 2);
}
