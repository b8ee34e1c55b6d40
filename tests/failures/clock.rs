//! F20: the time of day is wrong.

use std::time::Duration;

use crate::support::{World, wait};

const HOUR_MS: i64 = 3_600_000;
const TEN_MINUTES: Duration = Duration::from_secs(600);

/// The clock is wrong for a while. What depends on the time of day waits until it is right and
/// steady.
fn is_wrong_by(off_ms: i64) {
    let world = World::new();
    world.write("steady", &TEN_MINUTES.as_millis().to_string());
    world.set_time_of_day(12);
    let right = world.clock_off();
    let agent = world.start();
    world.skip(TEN_MINUTES);
    let deadline = (world.now_ms() + HOUR_MS).to_string();

    world.set_clock_off(right + off_ms);
    wait("the agent sees it", || {
        world.command(&["metrics"]).out.contains("clock_trusted 0")
    });
    let order = world.insert("order");
    let offer = world.insert_with("offer", &[("expires_at_ms", &deadline)]);
    let advertising = world.insert_with("advertising", &[("class", "'ADVERTISING'")]);
    world.ends(&order, "SENT", 1);
    for id in [&offer, &advertising] {
        wait("it waits for the clock", || {
            world.ask(
                "inbox",
                &format!("SELECT reason LIKE 'CLOCK%' FROM inbox WHERE message_id = '{id}'"),
            ) == Some(true)
        });
    }
    world.skip(Duration::from_secs(5));
    let another = world.insert("another");
    world.ends(&another, "SENT", 1);
    assert_eq!(
        world.count("PENDING"),
        2,
        "none has expired by a wrong clock"
    );

    world.set_clock_off(right);
    let later = world.insert("later");
    world.ends(&later, "SENT", 1);
    assert_eq!(world.count("PENDING"), 2);
    world.skip(TEN_MINUTES);
    world.ends(&offer, "SENT", 1);
    world.ends(&advertising, "SENT", 1);
    agent.stop();
}

#[test]
fn f20_the_clock_jumps_ahead_by_years() {
    is_wrong_by(3 * 365 * 24 * HOUR_MS);
}

#[test]
fn f20_the_clock_jumps_back_by_six_hours() {
    is_wrong_by(-6 * HOUR_MS);
}

#[test]
fn f20_the_clock_begins_in_1970() {
    let world = World::new();
    is_wrong_by(10_000 - world.now_ms());
}

#[test]
fn f20_a_wait_by_a_wrong_clock_ends_when_the_clock_is_right() {
    let world = World::new();
    world.set_time_of_day(12);
    let right = world.clock_off();
    world.set_clock_off(right + 10 * HOUR_MS);
    let agent = world.start();
    let id = world.insert_with("advertising", &[("class", "'ADVERTISING'")]);
    wait("it waits for the morning", || {
        world.ask("inbox", "SELECT reason LIKE 'WINDOW%' FROM inbox") == Some(true)
    });
    world.set_clock_off(right);
    world.ends(&id, "SENT", 1);
    agent.stop();
}
