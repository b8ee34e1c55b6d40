//! Several agents on one PostgreSQL: the real programs behind PgBouncer, and the vendor's own
//! count.

#[path = "../support/members.rs"]
#[allow(dead_code, reason = "other suites use the rest")]
mod members;
#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/mod.rs"]
mod support;

mod conformance;
mod connecting;
mod copies;
mod corrections;
mod encodings;
mod failover;
mod failures;
mod false_success;
mod hand_back;
mod jobs;
mod opt_outs;
mod ownership;
mod pause;
mod reports;
mod requests;
mod setups;
mod storm;
mod test_systems;
mod told;

use std::time::Duration;

use onceward::internal::config::Settings;
use onceward::internal::outbox::PostgresOutbox;
use onceward::internal::outbox::Waker;
use postgres::Server;
use support::World;

/// Agents of one shop, each with a folder of its own, and one vendor: that of the first.
fn agents(count: usize, port: u16, settings: &str) -> Vec<World> {
    let settings = format!("{settings}\n{}", Server::settings(port));
    let worlds: Vec<World> = (0..count).map(|_| World::with(&settings)).collect();
    let vendor = worlds[0].vendor.address().to_string();
    for world in &worlds {
        let text = std::fs::read_to_string(world.path("onceward.toml")).expect("settings");
        world.write(
            "onceward.toml",
            &text.replace(&world.vendor.address().to_string(), &vendor),
        );
    }
    worlds
}

fn agent_id(world: &World) -> String {
    world
        .ask("inbox", "SELECT value FROM meta WHERE key = 'agent'")
        .expect("its id")
}

#[track_caller]
fn succeeds(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
    done.out
}

/// The shared outbox as the relay of this agent sees it.
fn outbox(server: &Server, agent: &str) -> PostgresOutbox {
    outbox_with(&Server::settings(server.port), agent)
}

fn outbox_with(source: &str, agent: &str) -> PostgresOutbox {
    let gateway = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'\n";
    let settings: Settings = format!("{gateway}{source}").parse().expect("settings");
    let connection = onceward::internal::outbox::Server::new(&settings.sources[0]);
    let waker = Waker::new().expect("a waker");
    PostgresOutbox::new(
        connection,
        agent.into(),
        "outbox.db".into(),
        waker,
        Duration::from_secs(86_400),
    )
}

/// Nothing was sent twice, and the shared table knows how each message that has reached the vendor
/// has ended.
#[track_caller]
fn the_vendor_agrees(vendor: &World, server: &Server) {
    let (ledger, mut accepted) = (vendor.vendor.ledger(), 0);
    for row in server
        .sql("SELECT message_id, status FROM onceward.outbox")
        .lines()
    {
        let (id, status) = row.split_once('|').expect("two columns");
        let counts = ledger.counts(id);
        let is_right = match status {
            "SENT" => counts.accepted == 1,
            "ERROR" => counts.accepted <= 1,
            _ => counts.accepted == 0,
        };
        assert!(
            is_right && counts.arrived - counts.refused <= 1,
            "{id} is {status}: {counts:?}"
        );
        accepted += u64::from(counts.accepted);
    }
    assert_eq!(
        accepted,
        ledger.totals().accepted,
        "the shared table knows every message that was sent"
    );
}
