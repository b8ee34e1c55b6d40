//! An application's key that looks like a copy's, an emptied audit log, and the agreement of all
//! views on which message of an event needs attention.

use super::*;

fn listed(world: &World, arguments: &[&str]) -> String {
    let page: serde_json::Value =
        serde_json::from_str(&world.exits(0, &[&["queue", "--json"], arguments].concat()))
            .expect("JSON");
    let keys = page["messages"]
        .as_array()
        .expect("a list")
        .iter()
        .map(|one| one["dedup_key"].as_str().expect("a key"));
    Vec::from_iter(keys).join("\n")
}

#[test]
fn an_applications_key_that_looks_like_a_copy_is_none() {
    let world = World::with("rejected = { status = [400] }");
    let _agent = world.start();
    world.faults(&["status=400"]);
    world.ends(&world.insert("A"), "FAILED", 0);
    world.exits(0, &["pause"]);
    let other = world.insert_with("A#resend", &[("recipient", "'01000000002'")]);
    wait("it is ingested", || world.status(&other) == "PENDING");
    assert_eq!(
        inbox(&world, "SELECT dedup_key, resent FROM v_attention"),
        "A|0"
    );
    assert_eq!(listed(&world, &["--key", "A"]), "A");

    world.exits(0, &["resend", "A"]);
    assert_eq!(
        inbox(&world, "SELECT dedup_key FROM v_record WHERE resent"),
        "A"
    );
    assert_eq!(listed(&world, &["--key", "A"]), "A#resend#resend\nA");
    world.exits(1, &["cancel", "A"]);
    assert_eq!(
        inbox(&world, "SELECT status, role, parent FROM inbox"),
        "FAILED||\nPENDING||\nCANCELLED|COPY|A"
    );
}

#[test]
fn an_empty_audit_log_lets_nothing_go_again() {
    let world = World::with("rejected = { status = [400] }");
    let agent = world.start();
    world.faults(&["status=400"]);
    world.ends(&world.insert("cancelled"), "FAILED", 0);
    world.exits(1, &["cancel", "cancelled"]);
    agent.stop();
    world
        .open("inbox")
        .execute("DELETE FROM audit", [])
        .expect("emptied");
    has(
        &world.exits(1, &["resend", "cancelled"]),
        "it was cancelled",
    );
}

#[test]
fn every_view_of_what_needs_attention_names_the_same_message_of_an_event() {
    let world = World::with(SOLAPI);
    let _agent = world.start();
    world.faults(&["report=7308"]);
    text_to(&world, "sol", "D", "Hello");
    let attention = || inbox(&world, "SELECT dedup_key FROM v_attention");
    world.hurry("it is undelivered", || attention() == "D");
    assert_eq!(listed(&world, &["--trouble"]), "D");

    world.faults(&["code=2000"]);
    world.exits(0, &["resend", "D"]);
    wait("the copy is rejected", || attention() == "D#resend");
    assert_eq!(listed(&world, &["--trouble"]), "D#resend");
    for status in [&["status"][..], &["status", "sol"]] {
        let said = world.exits(0, status);
        assert!(
            said.contains(" 1 needs attention") && !said.contains("ATTENTION"),
            "{said}"
        );
    }
}
