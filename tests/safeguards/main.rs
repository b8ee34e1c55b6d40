//! Ways to send twice or to fail silently that lie next to the failure table, each tried on the real program.

#[path = "../support/postgres.rs"]
mod postgres;
#[path = "../support/mod.rs"]
mod support;

mod clock;
mod damage;
mod doubt;
mod drain;
mod keys;
mod limits;
mod readers;
mod replacements;
mod reports;
mod retention;
mod shared_outbox;
mod threads;

use support::World;

/// Runs a command that must succeed, and returns its output.
#[track_caller]
fn run(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{arguments:?}: {}", done.text());
    done.out
}

fn reason(world: &World, id: &str) -> String {
    world.ask("inbox", &format!("SELECT reason FROM inbox WHERE message_id = '{id}'")).unwrap_or_default()
}
