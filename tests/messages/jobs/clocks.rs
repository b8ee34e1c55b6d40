//! Jobs under a wrong clock.

use std::io::{Read, Write};
use std::net::TcpListener;

use super::{established, has, line, problems, run};
use crate::support::World;

const HOUR_MS: i64 = 3_600_000;
const YEAR_MS: i64 = 365 * 24 * HOUR_MS;

/// Its responses have the real time.
fn destination_with_a_clock() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            if stream.read(&mut [0; 4096]).is_ok_and(|length| length > 0) {
                let date = jiff::Timestamp::now().strftime("%a, %d %b %Y %H:%M:%S GMT");
                write!(
                    stream,
                    "HTTP/1.1 200 OK\r\nDate: {date}\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"
                )
                .unwrap();
                let _ = stream.read_to_end(&mut Vec::new());
            }
        }
    });
    format!("[[destination]]\nname = 'dated'\ntype = 'http'\nurl = 'http://{address}/send'")
}

#[test]
fn a_clock_that_is_far_behind_queues_nothing_until_it_catches_up() {
    let world = World::new();
    world.write("built", "1"); // so that steadiness makes the old clock trusted
    let _agent = established(&world);

    world.set_clock_off(-16 * YEAR_MS);
    for _ in 0..2 {
        let said = run(&world, 1, &[line("old"), line("a")]);
        assert!(
            said.contains("clock") && said.contains("source remove --job shipped"),
            "{said}"
        );
    }
    assert!(problems(&world).contains("JOB_FAILED"));

    world.set_clock_off(-9 * HOUR_MS);
    run(&world, 0, &[]);
    world.set_clock_off(0);
    run(&world, 0, &[line("a"), line("b")]);
    has(&world, "a=SENT b=SENT");
}

#[test]
fn after_a_clock_that_was_ahead_another_host_or_a_removal_ends_the_refusal() {
    for asks_vendor in [true, false] {
        let world = World::with(&destination_with_a_clock());
        world.set_clock_off(YEAR_MS);
        let _agent = established(&world);

        world.set_clock_off(1); // a test's mock vendor stands for another host
        run(&world, 1, &[line("b")]);
        if asks_vendor {
            world.insert_with("other", &[("destination", "'dated'")]);
            has(&world, "a=SENT other=SENT");
            run(&world, 0, &[line("b")]);
            has(&world, "a=SENT other=SENT b=SENT");
        } else {
            world.exits(0, &["source", "remove", "--job", "shipped"]);
            run(&world, 0, &[line("b")]);
            has(&world, "a=SENT b=HELD");
        }
    }
}

#[test]
fn a_message_that_went_under_an_old_clock_does_not_fail_later_runs() {
    let world = World::new();
    world.set_clock_off(-2 * YEAR_MS);
    let _agent = established(&world);

    world.set_clock_off(0);
    run(&world, 0, &[line("a"), line("b")]);
    run(&world, 0, &[line("a"), line("b"), line("c")]);
    has(&world, "a=SENT b=SENT c=SENT");
}
