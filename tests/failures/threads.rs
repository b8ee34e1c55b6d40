//! A thread of the agent panics.

use std::time::Duration;

use crate::support::run;
use crate::support::{World, side_by_side, wait};

#[test]
fn a_panic_shows_in_status_check_metrics_and_alerts_and_then_clears() {
    side_by_side(
        [
            ("relay", "relay-before-handover", "SENT"),
            ("relay", "relay-before-prepare", "PARKED"),
            ("worker", "worker-before-request", "ERROR"),
            ("alert", "alert-before-round", "SENT"),
            ("api", "api-before-answer", "SENT"),
            ("maintenance", "maintenance-before-round", "SENT"),
        ],
        |(thread, point, status)| {
            let world = World::new();
            let agent = world.start_with(&[("PANIC_AT", point)]);
            let id = world.insert("order");
            let headline = format!("The {thread} thread failed");
            world.hurry(point, || world.command(&["status"]).out.contains(&headline));
            assert_eq!(world.command(&["check"]).code, 1, "{point}");
            assert!(
                run(&world, &["metrics"]).contains(&format!("thread_ok{{thread=\"{thread}\"}} 0"))
            );
            world.hurry("the log line and the alert", || {
                agent.log().matches(&headline).count() >= 2
            });
            world.ends(&id, status, u32::from(status == "SENT"));
            world.skip(Duration::from_secs(120));
            run(&world, &["check"]);
        },
    );
}

#[test]
fn the_source_of_a_relay_that_keeps_panicking_is_in_trouble() {
    let world = World::new();
    let _agent = world.start_with(&[("PANIC_AT", "relay-before-handover:1:1000")]);
    world.insert("order");
    wait("it shows", || {
        run(&world, &["source", "list"]).contains("TROUBLE")
    });
}
