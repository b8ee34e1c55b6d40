//! A clock that nobody synchronises.

use std::io::{Read, Write};
use std::net::TcpListener;
use std::time::Duration;

use crate::support::{World, wait};
use crate::support::{reason, run};

const HOUR_MS: i64 = 3_600_000;

pub fn unsynchronised(settings: &str) -> World {
    let world = World::with(settings);
    world.write("steady", "600000");
    world
}

/// A message with a deadline in three minutes, which was inserted `age_ms` ago.
pub fn code(world: &World, key: &str, age_ms: i64) -> String {
    let [created, deadline] = [-age_ms, 180_000].map(|ms| (world.now_ms() + ms).to_string());
    world.insert_with(
        key,
        &[("created_at_ms", &created), ("expires_at_ms", &deadline)],
    )
}

#[track_caller]
pub fn waits_for_the_clock(world: &World, id: &str) {
    wait("it waits for the clock", || {
        reason(world, id).starts_with("CLOCK")
    });
    assert_eq!(world.requests(id), 0);
}

pub fn is_trusted(world: &World) -> bool {
    run(world, &["metrics"]).contains("clock_trusted 1")
}

#[test]
fn a_row_that_was_seen_to_arrive_goes_at_once_by_any_clock() {
    let world = unsynchronised("");
    let earlier = code(&world, "before the start", 60_000);
    let _agent = world.start();
    waits_for_the_clock(&world, &earlier);
    for off_ms in [0, 5 * HOUR_MS, 10_000 - world.now_ms()] {
        world.set_clock_off(off_ms);
        run(&world, &["resume"]); // a turn, in which the agent sees the jump
        world.ends(&code(&world, &format!("code {off_ms}"), 0), "SENT", 1);
        waits_for_the_clock(
            &world,
            &world.insert_with(&format!("offer {off_ms}"), &[("class", "'ADVERTISING'")]),
        );
    }
    waits_for_the_clock(&world, &earlier);
}

#[test]
fn the_end_of_the_wait_for_the_clock_is_not_promised_as_the_send_time() {
    let world = unsynchronised("");
    let _agent = world.start();
    let offer = world.insert_with("offer", &[("class", "'ADVERTISING'")]);
    waits_for_the_clock(&world, &offer);

    let said = world.command(&["show", &offer]).unwrapped();
    assert!(said.contains("It is checked again by"), "{said}");
}

#[test]
fn a_jump_after_the_arrival_voids_that_evidence() {
    let world = unsynchronised("");
    let _agent = world.start();
    run(&world, &["pause"]);
    let id = code(&world, "code", 0);
    wait("it has arrived", || world.status(&id) == "PENDING");
    // Five minutes pass, and the clock is set back by as much.
    world.set_clock_off(-300_000);
    run(&world, &["pause"]);
    world.skip(Duration::from_secs(300));
    run(&world, &["resume"]);
    waits_for_the_clock(&world, &id);
}

#[test]
fn trust_survives_a_restart_but_no_jump_or_reboot() {
    for (off_ms, rebooted, expected) in [(0, "0", true), (HOUR_MS, "0", false), (0, "1", false)] {
        let world = unsynchronised("");
        let agent = world.start();
        world.skip(Duration::from_secs(600));
        agent.kill();
        world.set_clock_off(off_ms);
        world.write("rebooted", rebooted);
        let _agent =
            world.start_with(&[("REBOOTED_FILE", world.path("rebooted").to_str().unwrap())]);
        assert_eq!(is_trusted(&world), expected, "{off_ms} {rebooted}");
    }
}

#[test]
fn a_vendor_with_a_clock_of_its_own_confirms_ours() {
    // Without an offset, the agent and the vendor share this machine's clock.
    for (off_ms, expected) in [(1, true), (HOUR_MS, false), (0, false)] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let world = unsynchronised(&format!(
            "[[destination]]\nname = 'dated'\ntype = 'http'\nurl = 'http://{address}/'"
        ));
        world.set_clock_off(off_ms);
        let waiting = code(&world, "code", 60_000);
        let _agent = world.start();
        waits_for_the_clock(&world, &waiting);
        let id = world.insert_with("order", &[("destination", "'dated'")]);
        let (mut stream, _) = listener.accept().unwrap();
        stream.read_exact(&mut [0]).unwrap();
        let date = jiff::Timestamp::now().strftime("%a, %d %b %Y %H:%M:%S GMT");
        write!(
            stream,
            "HTTP/1.1 200 OK\r\nDate: {date}\r\nContent-Length: 0\r\n\r\n"
        )
        .unwrap();
        wait("it is accepted", || world.status(&id) == "SENT");
        assert_eq!(is_trusted(&world), expected, "{off_ms}");
        if expected {
            world.ends(&waiting, "SENT", 1);
        }
    }
}
