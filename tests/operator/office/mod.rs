//! Exports, reports, settling from a vendor's list, and erasing a customer.

mod erase;
mod erase_elsewhere;
mod exports;
mod page;
mod vendor_list;

use std::time::Duration;

use crate::support::{World, wait};
use serde_json::Value;

const DAY: Duration = Duration::from_secs(86_400);
const LATER: (&str, &str) = ("not_before_ms", "9000000000000");
/// A destination that renders its texts.
const BIZ: &str =
    "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'
    password = 'file:password'\nfrom = '0212345678'\nreports = 'off'\nrate = ''\n";

#[track_caller]
fn run(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
    done.out
}

#[track_caller]
fn json(world: &World, arguments: &[&str]) -> Value {
    serde_json::from_str(&run(world, &[arguments, &["--json"]].concat())).unwrap()
}

/// Lets days pass, and applies retention.
fn age(world: &World, days: u32) {
    world.skip(days * DAY);
    wait("the clock is trusted", || {
        world.command(&["purge"]).code == 0
    });
}

/// An ERROR with the id `ow-KEY`. A sent message follows it, so that the circuit breaker stays
/// closed.
fn unknown(world: &World, key: &str, to: &str) {
    world.faults(&["reset"]);
    let id = world.insert_with(
        key,
        &[
            ("message_id", &format!("'ow-{key}'")),
            ("recipient", &format!("'{to}'")),
        ],
    );
    let agent = world.start();
    wait("its outcome is unknown", || world.status(&id) == "ERROR");
    world.faults(&[]);
    let sent = world.insert(&format!("after-{key}"));
    world.hurry("the destination works", || world.status(&sent) == "SENT");
    agent.stop();
}
