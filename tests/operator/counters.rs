//! No counter decreases: Prometheus would take that for a reset, and count the remaining value
//! again.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::support::{World, wait};

const ENQUEUED: &str = "onceward_messages_enqueued_total";

fn counters(world: &World) -> BTreeMap<String, f64> {
    let metrics = world.command(&["metrics"]).out;
    let samples = metrics
        .lines()
        .filter(|line| !line.starts_with('#') && line.contains("_total"));
    samples
        .filter_map(|line| line.rsplit_once(' '))
        .map(|(series, value)| (series.to_owned(), value.parse().unwrap()))
        .collect()
}

/// Every earlier series has its value still, and every new one starts at zero.
#[track_caller]
fn assert_unchanged(world: &World, before: &BTreeMap<String, f64>) {
    let mut now = counters(world);
    now.retain(|series, value| before.contains_key(series) || *value != 0.0);
    assert_eq!(&now, before);
}

#[test]
fn counters_survive_retention() {
    for as_in_first_release in [false, true] {
        let world = World::with("[retention]\nbodies = '1h'\nkeys = '1d'");
        let agent = world.start();
        world.ends(&world.insert("one"), "SENT", 1);
        world.ends(&world.insert("two"), "SENT", 1);
        agent.stop();
        if as_in_first_release {
            world
                .open("inbox")
                .execute("DELETE FROM meta WHERE key GLOB 'counter *'", [])
                .unwrap();
        }
        let before = counters(&world);
        let _agent = world.start();
        wait("both messages are deleted", || {
            world.skip(Duration::from_secs(86_400));
            world.exits(0, &["purge"]);
            world.count("SENT") == 0
        });
        assert_unchanged(&world, &before);
        world.ends(&world.insert("three"), "SENT", 1);
        assert_eq!(counters(&world)[ENQUEUED], 3.0);
    }
}

#[test]
fn counters_survive_adding_and_removing_a_destination() {
    const SECOND: &str =
        "[[destination]]\nname = 'second'\ntype = 'http'\nurl = 'http://VENDOR/send'";
    let world = World::new();
    let agent = world.start();
    world.ends(
        &world.insert_with("early", &[("destination", "'second'")]),
        "PARKED",
        0,
    );
    assert_eq!(world.command(&["cancel", "early"]).code, 0);
    agent.stop();
    for (key, settings, status) in [
        ("added", SECOND, "SENT"),
        ("removed", "", "PARKED"),
        ("back", SECOND, "SENT"),
    ] {
        let before = counters(&world);
        world.configure(settings);
        assert_unchanged(&world, &before);
        let agent = world.start();
        assert_unchanged(&world, &before);
        world.ends(
            &world.insert_with(key, &[("destination", "'second'")]),
            status,
            (status == "SENT").into(),
        );
        agent.stop();
    }
    assert_eq!(
        counters(&world)[r#"onceward_messages_finished_total{destination="second",outcome="sent"}"#],
        2.0
    );
}

#[test]
fn counters_survive_a_restore_and_a_move() {
    let world = World::new();
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    world.ends(&world.insert("one"), "SENT", 1);
    assert_eq!(world.command(&["backup", &backup]).code, 0);
    let at_backup = counters(&world);
    world.ends(&world.insert("two"), "SENT", 1);
    agent.stop();
    for (target, expected) in [(&world, counters(&world)), (&World::new(), at_backup)] {
        assert_eq!(target.command(&["restore", &backup]).code, 0);
        assert_unchanged(target, &expected);
    }
}
