//! Inspecting a parked message requeues it, which must not use up a delivery limit.

use super::Bridge;
use super::rabbitmq::RabbitMq;
use crate::support::{World, wait};

/// More than RabbitMQ 4's default limit of 20, and than the 100 of the consumed queue.
const INSPECTIONS: &str = "120";

#[test]
#[ignore = "needs RabbitMQ and python3-pika"]
fn parked_messages_survive_inspection() {
    check_parked_queues(&RabbitMq::start());
}

#[test]
#[ignore = "needs RabbitMQ 4 and python3-pika"]
fn parked_messages_survive_inspection_on_rabbitmq_4() {
    check_parked_queues(&RabbitMq::start_version_4());
}

fn check_parked_queues(rabbitmq: &RabbitMq) {
    let world = World::new();
    let agent = world.start();
    let socket = world.path("socket").display().to_string();
    let park_one = |queue: &str| {
        let parked = format!("{queue}.parked");
        let arguments = [
            "--broker",
            "env:BROKER",
            "--take",
            queue,
            "--socket",
            &socket,
        ];
        rabbitmq.client(&["declare", queue, "quorum"]);
        rabbitmq.client(&["publish", queue, "not JSON"]);
        let _bridge = Bridge::start(&world, rabbitmq, "", &arguments);
        wait("the message is parked", || {
            agent
                .log()
                .lines()
                .any(|line| line.contains(&parked) && line.contains("JSON"))
        });
    };
    let suggested_command = || {
        let log = agent.log();
        Some(
            log.split_once("`rabbitmqctl ")?
                .1
                .split_once('`')?
                .0
                .to_owned(),
        )
    };

    park_one("new");
    assert_eq!(
        rabbitmq.client(&["inspect", "new.parked", INSPECTIONS]),
        INSPECTIONS
    );

    rabbitmq.client(&["declare", "classic.parked", "classic"]);
    park_one("classic");
    assert_eq!(suggested_command(), None, "neither queue needs a policy");

    // As release 0.1.0 declared it. The suggested policy must protect the message that is already
    // parked.
    rabbitmq.client(&["declare", "old.parked", "quorum"]);
    park_one("old");
    let command = suggested_command().expect("the bridge warns about the queue");
    rabbitmq.ctl(
        &command
            .split(' ')
            .map(|word| word.trim_matches('\''))
            .collect::<Vec<_>>(),
    );
    assert_eq!(
        rabbitmq.client(&["inspect", "old.parked", INSPECTIONS]),
        INSPECTIONS
    );
}
