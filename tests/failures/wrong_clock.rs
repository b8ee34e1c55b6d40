//! A clock that is steady but wrong, and the servers whose responses show that.

use std::fs::Permissions;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::Duration;

use crate::support::{Agent, World, run, wait};
use crate::unsynchronised::{code, is_trusted, unsynchronised, waits_for_the_clock};

const MINUTE: Duration = Duration::from_secs(60);
const HOUR_MS: i64 = 3_600_000;
/// With any offset, a test's server stands for another machine.
const RIGHT: i64 = 1;
const AHEAD: i64 = 9 * HOUR_MS;

/// Starts a server whose responses have the true time, and the headers in the file `headers`.
fn dated_server(folder: PathBuf) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let read = move |name| std::fs::read_to_string(folder.join(name)).unwrap_or_default();

    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            if stream.read(&mut [0; 4096]).is_ok_and(|length| length > 0) {
                let skipped = Duration::from_millis(read("skipped").parse().unwrap_or(0));
                let date = (jiff::Timestamp::now() + skipped).strftime("%a, %d %b %Y %T GMT");
                let headers = read("headers");
                let _ = write!(
                    stream,
                    "HTTP/1.1 200 OK\r\nDate: {date}\r\n{headers}Content-Length: 0\r\nConnection: close\r\n\r\n"
                );
                let _ = stream.read_to_end(&mut Vec::new());
            }
        }
    });
    address
}

/// A server without NTP, with quiet hours as after `init`, and with the destination `dated`.
fn branch() -> World {
    let world = unsynchronised("");
    let address = dated_server(world.path(""));
    world.configure(&format!(
        "[[destination]]\nname = 'dated'\ntype = 'http'\nurl = 'http://{address}/'\nthreads = 1"
    ));

    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let agent = "[agent]\nquiet_hours = ['21:00', '08:00']\n";
    world.write("onceward.toml", &settings.replace("[agent]\n", agent));
    world.set_clock_off(RIGHT);
    world
}

/// Starts an agent in an earlier boot than all that follow.
fn start_before_the_reboot(world: &World) -> Agent {
    world.write("rebooted", "1");
    world.start_with(&[("REBOOTED_FILE", world.path("rebooted").to_str().unwrap())])
}

/// Sends messages that do not depend on the time to `dated`.
#[track_caller]
fn send_orders(world: &World, name: &str, count: u32) {
    let insert =
        |number| world.insert_with(&format!("{name} {number}"), &[("destination", "'dated'")]);
    for id in Vec::from_iter((0..count).map(insert)) {
        wait("the order is sent", || world.status(&id) == "SENT");
    }
}

/// The clocks agree, the power fails, and ours comes back nine hours ahead.
fn after_a_power_cut(world: &World) -> Agent {
    let agent = start_before_the_reboot(world);
    send_orders(world, "before", 1);
    agent.kill();

    world.set_clock_off(AHEAD);
    world.start()
}

fn status(world: &World) -> String {
    world.command(&["status"]).unwrapped()
}

#[test]
fn f20_the_clock_comes_back_nine_hours_ahead() {
    let world = branch();
    let in_hours = |hours: i64| (world.now_ms() + hours * HOUR_MS).to_string();
    let reminder = world.insert_with("reminder", &[("not_before_ms", &in_hours(2))]);
    let times = [
        ("not_before_ms", &*in_hours(2)),
        ("expires_at_ms", &in_hours(4)),
    ];
    let offer = world.insert_with("offer", &times);

    let agent = after_a_power_cut(&world);
    send_orders(&world, "after", 11);
    world.skip(20 * MINUTE);
    assert!(!is_trusted(&world));

    let said = status(&world);
    assert!(said.contains("9 h ahead of that of 127.0.0.1"), "{said}");
    let said = world.exits(0, &["check"]);
    assert!(
        said.contains("Synchronise the clock, or set it to the second"),
        "{said}"
    );
    assert!(!said.contains("ten minutes"), "{said}");
    world.hurry("the alert is raised", || {
        world.skip(MINUTE / 6);
        agent.log().contains("9 h ahead")
    });

    // A restart forgets nothing, and a new message is judged no better by this clock.
    agent.kill();
    let _agent = world.start();
    assert!(!is_trusted(&world));
    let new_offer = world.insert_with("new offer", &[("expires_at_ms", &in_hours(1))]);
    world.ends(&code(&world, "code", 0), "SENT", 1);
    send_orders(&world, "later", 1);
    for id in [&reminder, &offer, &new_offer] {
        waits_for_the_clock(&world, id);
    }

    world.set_clock_off(RIGHT);
    send_orders(&world, "corrected", 1);
    assert!(is_trusted(&world) && !status(&world).contains("differ"));
    assert_eq!(world.requests(&reminder) + world.requests(&offer), 0);

    world.skip(120 * MINUTE);
    world.ends(&reminder, "SENT", 1);
    world.ends(&offer, "SENT", 1);
}

#[test]
fn a_backlog_keeps_going_when_its_own_responses_end_the_trust() {
    let world = branch();
    let _agent = after_a_power_cut(&world);
    world.skip(10 * MINUTE);
    assert!(is_trusted(&world));

    run(&world, &["pause"]);
    for number in 0..10 {
        world.insert_with(&number.to_string(), &[("destination", "'dated'")]);
    }
    wait("all are queued", || world.count("PENDING") == 10);
    run(&world, &["resume"]);

    wait("all are sent", || world.count("SENT") == 11);
    assert!(!is_trusted(&world));
}

#[test]
fn a_gateway_that_never_agreed_only_causes_a_warning() {
    let world = branch();
    world.set_clock_off(AHEAD);
    let _agent = world.start();
    send_orders(&world, "order", 3);
    world.skip(10 * MINUTE);

    assert!(is_trusted(&world));
    assert!(status(&world).contains("9 h ahead"));
    let said = world.exits(0, &["check"]);
    assert!(
        said.contains("9 h ahead") && !said.contains("stable for ten minutes"),
        "{said}"
    );
}

#[test]
fn a_response_from_a_cache_shows_no_difference() {
    let world = branch();
    let _agent = after_a_power_cut(&world);
    world.write("headers", "Age: 32400\r\n");
    send_orders(&world, "after", 3);
    world.skip(10 * MINUTE);

    assert!(is_trusted(&world) && !status(&world).contains("differ"));
}

#[test]
fn a_cache_that_agrees_shortens_the_wait_but_does_not_vouch_against_a_gateway() {
    let world = branch();
    let agent = after_a_power_cut(&world);
    agent.kill();
    world.set_clock_off(RIGHT);
    let _agent = world.start();

    world.write("headers", "Age: 0\r\n");
    send_orders(&world, "after", 1);
    assert!(is_trusted(&world));
    let sql = "SELECT value ->> '$.witnesses.is_vouched_for' FROM meta WHERE key = 'clock epoch'";
    assert_eq!(world.ask("inbox", sql), Some(false));
}

#[test]
fn another_reboot_does_not_end_the_distrust() {
    let world = branch();
    let agent = after_a_power_cut(&world);
    send_orders(&world, "after", 3);
    agent.stop();

    let _agent = start_before_the_reboot(&world);
    world.skip(20 * MINUTE);
    assert!(!is_trusted(&world) && status(&world).contains("9 h ahead"));
}

#[test]
fn setting_the_clock_while_the_agent_is_stopped_overrules_the_gateway() {
    let world = branch();
    let agent = after_a_power_cut(&world);
    send_orders(&world, "after", 3);
    agent.stop();

    world.set_clock_off(AHEAD + 5_000);
    let _agent = world.start();
    assert!(!status(&world).contains("differ"));
    send_orders(&world, "later", 3);
    world.skip(10 * MINUTE);
    assert!(is_trusted(&world) && status(&world).contains("9 h ahead"));
}

#[test]
fn the_agreement_of_a_hook_is_not_remembered() {
    let world = unsynchronised("");
    world.write("url", &format!("http://{}/", dated_server(world.path(""))));
    std::fs::set_permissions(world.path("url"), Permissions::from_mode(0o600)).unwrap();
    world.configure("[alert]\nwebhook = 'file:url'");
    world.set_clock_off(RIGHT);
    world.faults(&["status=400"]);

    let _agent = world.start();
    world.insert("rejected");
    let stored = |name| {
        let sql = format!(
            "SELECT '' || (value ->> '$.witnesses.{name}') FROM meta WHERE key = 'clock epoch'"
        );
        world.ask::<String>("inbox", &sql).unwrap_or_default()
    };
    world.hurry("the hook has agreed", || stored("is_vouched_for") == "1");
    run(&world, &["resume"]); // a turn
    assert_eq!(stored("agreed"), "[]");
}

/// Adds a source whose `created_at_ms` is a day ahead of the clock.
fn follow_a_table_from_the_future(world: &World) {
    let shop = world.path("shop.db");
    let table = "CREATE TABLE onceward_log (id INTEGER PRIMARY KEY AUTOINCREMENT, dedup_key, kind, recipient,
                 payload, created_at_ms DEFAULT (unixepoch('now', '+1 day') * 1000))";
    let application = rusqlite::Connection::open(&shop).unwrap();
    application.execute_batch(table).unwrap();
    let add = ["source", "add", "shop", shop.to_str().unwrap(), "--follow"];
    run(world, &add);
}

#[test]
fn a_clock_that_is_behind_a_gateway_does_not_blame_the_application() {
    for (off_ms, is_blamed) in [(-AHEAD, false), (AHEAD, true)] {
        let world = branch();
        world.write("built", "1");
        world.set_clock_off(off_ms);
        let _agent = world.start();
        send_orders(&world, "order", 3);

        follow_a_table_from_the_future(&world);
        let said = world.exits(0, &["check"]);
        assert_eq!(said.contains("in the future"), is_blamed, "{said}");
    }
}

#[test]
fn a_clock_from_before_the_build_is_named_as_the_cause() {
    let world = branch();
    world.write("built", &(world.now_ms() + 24 * HOUR_MS).to_string());
    assert!(status(&world).contains("before this program was built"));

    let id = code(&world, "code", 60_000);
    let _agent = world.start();
    waits_for_the_clock(&world, &id);
    follow_a_table_from_the_future(&world);

    for command in [&["status"][..], &["check"], &["show", &id], &["purge"]] {
        let said = world.command(command).unwrapped();
        assert!(said.contains("before this program was built"), "{said}");
        for wrong in ["ten minutes", ", the first ", "checked again", "future"] {
            assert!(!said.contains(wrong), "{said}");
        }
    }
}

#[test]
fn the_heartbeat_follows_a_correction_at_once() {
    let world = unsynchronised("");
    let _agent = world.start();

    for off_ms in [AHEAD, 0] {
        world.set_clock_off(off_ms);
        world.skip(Duration::from_secs(1));
        run(&world, &["resume"]); // a turn
        let sql = "SELECT CAST(value AS INTEGER) FROM meta WHERE key = 'seen'";
        let seen_ms: i64 = world.ask("inbox", sql).unwrap();
        assert!((world.now_ms() - seen_ms).abs() < HOUR_MS);
    }
}
