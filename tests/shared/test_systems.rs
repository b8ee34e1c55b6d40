//! A test system stays out of production's outbox, and works with one of its own.

use crate::postgres::Server;
use crate::support::{Agent, World, wait};
use crate::{agent_id, agents, succeeds};

const STAGING: &str = "[agent]\nenvironment = 'staging'\nallowed_recipients = ['nobody']";

fn edit_settings(world: &World, old: &str, new: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &settings.replace(old, new));
}

fn wait_until_stopped(world: &World) {
    world.hurry("the source has stopped", || {
        let status = world.command(&["status"]).unwrapped();
        status.contains("Give the test system its own database")
    });
}

#[test]
#[ignore = "needs PostgreSQL"]
fn it_claims_nothing_beside_production_even_while_that_is_stopped() {
    let server = Server::start();
    let worlds = agents(2, server.port, "");
    let (production, staging) = (&worlds[0], &worlds[1]);
    edit_settings(staging, "[agent]", STAGING);
    let agent = production.start();
    server.insert("first", 1);
    wait("it is sent", || server.count("SENT") == 1);
    agent.stop();

    server.insert("order", 20);
    let _staging = staging.start();
    wait("it has claimed or stopped", || {
        server.count("SKIPPED") > 0 || succeeds(staging, &["status"]).contains("reassign")
    });
    assert_eq!(server.count("PENDING"), 20);
    wait_until_stopped(staging);
    assert_eq!(server.sql("SELECT count(*) FROM onceward.agent"), "1");

    // Its commands stay out too.
    assert!(
        staging
            .exits(1, &["check"])
            .contains("this is a test system")
    );
    let removed = staging.command(&["suppress", "remove", "010-2000-0001"]);
    assert!(
        removed.unwrapped().contains("not replicated"),
        "{}",
        removed.error
    );
    assert_eq!(server.sql("SELECT count(*) FROM onceward.suppress"), "0");
    staging.write("list.csv", "Phone\n010-2000-0001\n");
    let list = staging.path("list.csv").display().to_string();
    let sent = staging.command(&["send", &list, "--batch", "test", "--text", "Test", "--yes"]);
    assert!(
        sent.error.contains("this is a test system"),
        "{}",
        sent.error
    );
    assert_eq!(server.count("PENDING"), 20);

    let agent = production.start();
    wait("all are sent", || server.count("SENT") == 21);
    agent.stop();

    // A copy of the database still has production's agent.
    server.sql("UPDATE onceward.agent SET seen_at = seen_at - interval '1 hour'");
    let from = format!("{}:shop", agent_id(production));
    succeeds(staging, &["source", "reassign", "shop", "--from", &from]);
    server.insert("test", 1);
    staging.hurry("it is skipped", || server.count("SKIPPED") == 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn test_systems_share_an_outbox_after_an_upgrade_and_until_one_goes_live() {
    let server = Server::start();
    server.admit_old_agents();
    let worlds = agents(2, server.port, "");
    for world in &worlds {
        edit_settings(world, "[agent]", STAGING);
    }
    let registered = |condition: &str| {
        server.sql(&format!(
            "SELECT count(*) FROM onceward.agent WHERE {condition}"
        ))
    };
    let running = Vec::from_iter(worlds.iter().map(World::start));
    wait("both have joined", || {
        registered("compared IS NOT NULL") == "2"
    });
    running.into_iter().for_each(Agent::stop);

    server.sql("UPDATE onceward.agent SET version = '0.15.1'");
    let _running = Vec::from_iter(worlds.iter().map(World::start));
    server.insert("test", 5);
    wait("all are skipped", || server.count("SKIPPED") == 5);
    wait("both are marked", || {
        registered("version LIKE '%+test'") == "2"
    });

    edit_settings(&worlds[0], STAGING, "[agent]");
    succeeds(&worlds[0], &["reload"]);
    wait_until_stopped(&worlds[1]);
    server.insert("order", 20);
    wait("all are sent", || server.count("SENT") == 20);
}
