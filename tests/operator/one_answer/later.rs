//! `status` and the home page do not call a message scheduled that the agent holds back.

use std::time::Duration;

use super::{Scene, slowly};
use crate::support::World;

/// Both must say `held_back`, and count as scheduled only the message that this function inserts.
#[track_caller]
fn is_told_apart(scene: &Scene, held_back: &str) {
    let status = || scene.world.command(&["status"]).unwrapped();
    slowly(held_back, || status().contains(held_back));
    assert!(!status().to_lowercase().contains("scheduled"));

    let tomorrow_ms = (scene.world.now_ms() + 86_400_000).to_string();

    scene
        .world
        .insert_with("reminder", &[("not_before_ms", &tomorrow_ms)]);
    slowly("it is ingested", || {
        scene.sql("SELECT count(*) FROM inbox WHERE dedup_key = 'reminder'") == "1"
    });

    let said = status();
    assert!(said.contains(". 1 is scheduled, the first "), "{said}");
    let home = scene.get("/", &scene.log_in());
    assert!(home.contains(". 1 scheduled, the first at"), "{home}");
}

#[test]
fn messages_that_wait_for_their_kind_are_not_scheduled() {
    let world = World::with("close_after_unknown = 2\nthreads = 1");
    world.faults(&["recipient=0500,status=500"]);
    let broken = [
        ("kind", "'BROKEN'"),
        ("recipient", "'01000000500'"),
        ("payload", r#"'{"to":"01000000500"}'"#),
    ];
    for number in 0..20 {
        world.insert_with(&number.to_string(), &broken);
    }
    world.insert("it");

    let scene = Scene::start(world);
    slowly("it closes", || {
        scene.sql("SELECT state FROM destination WHERE name = 'gateway'") == "CLOSED"
    });
    scene.world.skip(Duration::from_secs(60));

    is_told_apart(&scene, "wait after unknown outcomes of the same kind");
}

#[test]
fn a_message_that_waits_for_the_clock_is_not_scheduled() {
    let world = World::new();
    world.write("steady", "600000");
    world.insert_with("it", &[("class", "'ADVERTISING'")]);

    is_told_apart(&Scene::start(world), "1 waits for the clock");
}
