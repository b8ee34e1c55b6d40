//! New unused input raises an alert while older input is open, and a repeat raises none.

use std::cell::Cell;
use std::time::Duration;

use super::SOLAPI;
use super::unused::{enqueue, message, post};
use crate::support::World;

const MINUTE: Duration = Duration::from_secs(60);

struct Desk {
    world: World,
    signals: Cell<u32>,
}

impl Desk {
    fn new() -> Self {
        let world = World::new();
        let file = world.path("alerts").display().to_string();
        world.configure(&format!(
            "{SOLAPI}\n[alert]\ncommand = ['/bin/sh', '-c', 'cat >> {file}']"
        ));
        world.write("alerts", "");
        Self {
            world,
            signals: Cell::new(0),
        }
    }

    fn received(&self) -> String {
        std::fs::read_to_string(self.world.path("alerts")).unwrap()
    }

    /// The alerts about unused input that the hook gets within this time. A message that an
    /// operator must see shows that the hook's thread has looked.
    #[track_caller]
    fn alerts_within(&self, time: Duration) -> Vec<String> {
        self.world.skip(time);

        let key = format!("signal{}", self.signals.replace(self.signals.get() + 1));
        self.world
            .insert_with(&key, &[("destination", "'nowhere'")]);
        self.world
            .hurry("the signal arrives", || self.received().contains("(PARKED"));

        let received = self.received();
        self.world.write("alerts", "");
        received
            .lines()
            .filter_map(|line| Some(line.split_once(" could not be queued")?.0))
            .map(|start| start.rsplit("] ").next().unwrap().to_owned())
            .collect()
    }

    #[track_caller]
    fn hears(&self, start: &str) {
        let alerts = self.alerts_within(16 * MINUTE);
        assert!(
            matches!(&alerts[..], [one] if one.ends_with(start)),
            "{alerts:?}"
        );
    }

    #[track_caller]
    fn hears_nothing(&self) {
        assert_eq!(self.alerts_within(16 * MINUTE), [""; 0]);
    }

    fn run_job(&self, invalid_keys: &[&str]) {
        let lines = invalid_keys.iter().map(|key| message(key, "010-12"));
        self.world.write("lines", &String::from_iter(lines));

        let file = self.world.path("lines").display().to_string();
        let job = ["enqueue", "--job", "j", "--overdue", "90d", "--", "cat"];
        self.world.exits(0, &[&job[..], &[&file]].concat());
    }
}

#[test]
fn each_way_in_raises_another_alert_and_a_retry_raises_none() {
    let desk = Desk::new();
    let world = &desk.world;
    let agent = world.start();
    post(world, &message("a", "010-12"));
    desk.hears("1 message");

    post(world, &message("a", "010-12"));
    world.exits(65, &enqueue("a", "010-12"));
    desk.hears_nothing();

    post(world, &message("b", "010-12"));
    desk.hears("2 messages");

    agent.stop();
    let agent = world.start();
    desk.hears_nothing();

    agent.stop();
    world.exits(65, &enqueue("c", "010-12"));
    let _agent = world.start();
    world.hurry("it is collected", || {
        world.rows("inbox", "SELECT count(*) FROM unused_input") == "3"
    });
    desk.hears("3 messages");

    // The count stays, and the newest entry has ended.
    world.exits(0, &["handled", "c"]);
    world.exits(65, &enqueue("c", "010-12"));
    desk.hears("3 messages");
}

#[test]
fn input_without_a_key_is_new_only_with_another_fault() {
    let desk = Desk::new();
    let world = &desk.world;
    let _agent = world.start();
    post(world, "not JSON");
    desk.hears("1 message");

    post(world, "nor is this");
    desk.hears_nothing();

    post(world, "");
    desk.hears("3 messages");

    post(world, "");
    desk.hears_nothing();
}

#[test]
fn a_jobs_line_is_new_once_and_then_gets_the_daily_reminder() {
    let desk = Desk::new();
    let _agent = desk.world.start();
    desk.run_job(&["a"]);
    desk.hears("1 message");

    // The run that renews the entry.
    desk.world.skip(4 * 24 * 60 * MINUTE);
    desk.hears("Not resolved: 1 message");
    desk.run_job(&["a"]);
    desk.hears_nothing();

    // One row leaves as another comes.
    desk.run_job(&["b"]);
    desk.hears("1 message");
}

#[test]
fn new_input_waits_for_the_interval_and_raises_nothing_once_it_is_corrected() {
    let desk = Desk::new();
    let world = &desk.world;
    let _agent = world.start();
    post(world, &message("a", "010-12"));
    world.hurry("it is reported", || desk.received().contains("1 message"));
    world.write("alerts", "");

    post(world, &message("b", "010-12"));
    assert_eq!(desk.alerts_within(MINUTE), [""; 0]);

    assert_eq!(post(world, &message("b", "010-2000-0001")), 201);
    world.hurry("it is sent", || world.count("SENT") == 1);
    desk.hears_nothing();
}
