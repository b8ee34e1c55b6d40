//! A branch that stops sending is noticed: heartbeats, failed starts, and repeated alerts.

use super::*;
use crate::support::Agent;

fn monitored(monitor: &Receiver, path: &str) -> World {
    let world = World::with("[alert]\nheartbeat = 'file:heartbeat'\nheartbeat_interval = '1s'");
    write_secret(&world, "heartbeat", &monitor.url(path));
    world
}

/// Gives the heartbeat three intervals, after one for a call that was under way.
#[track_caller]
fn is_silent(monitor: &Receiver) {
    std::thread::sleep(Duration::from_millis(1_500));
    let calls = monitor.with("").len();
    std::thread::sleep(Duration::from_secs(3));
    assert_eq!(monitor.with("").len(), calls);
}

#[track_caller]
fn beats(monitor: &Receiver) {
    let calls = monitor.with("").len();
    wait("two more calls", || monitor.with("").len() >= calls + 2);
}

#[test]
fn the_heartbeat_stops_while_the_agent_cannot_send() {
    const KUMA: &str = "/api/push/hunter2?status=up&msg=OK&ping=";
    let monitor = Receiver::start();
    monitor.respond(Some((200, r#"{"ok":true}"#)));
    let world = monitored(&monitor, KUMA);
    let _agent = world.start();
    beats(&monitor);
    assert!(monitor.with("")[0].starts_with(&format!("GET {KUMA} HTTP/1.1")));

    world.vendor.refuse(true).expect("closed");
    world.insert("it");
    wait("it closes", || state(&world, "gateway") == "CLOSED");
    is_silent(&monitor);
    world.vendor.refuse(false).expect("open");
    world.hurry("it opens", || state(&world, "gateway") == "OPEN");
    beats(&monitor);
}

#[test]
fn the_heartbeat_stops_while_sending_is_paused() {
    let monitor = Receiver::start();
    let world = monitored(&monitor, "/ping");
    let _agent = world.start();
    beats(&monitor);
    world.exits(0, &["pause"]);
    is_silent(&monitor);
    world.exits(0, &["resume"]);
    beats(&monitor);
}

#[test]
fn the_heartbeat_stops_while_no_hook_delivers_alerts() {
    let (monitor, hook) = (Receiver::start(), Receiver::start());
    hook.respond(Some((404, "no_service")));
    let world = monitored(&monitor, "/ping");
    write_secret(&world, "hook", &hook.url("/hook"));
    let command = "command = ['/bin/true']";
    edit(
        &world,
        "[alert]",
        &format!("[alert]\nwebhook = 'file:hook'\n{command}"),
    );
    let _agent = world.start();
    world.insert_with("it", &[("destination", "'nowhere'")]);
    world.hurry("the webhook fails", || {
        sql(&world, "SELECT subject FROM v_problem").contains("webhook")
    });
    beats(&monitor);

    edit(&world, command, "");
    world.exits(0, &["reload"]);
    is_silent(&monitor);
    hook.respond(Some((200, "ok")));
    world.exits(0, &["reload"]);
    beats(&monitor);
}

#[test]
fn a_stuck_dispatcher_stops_the_heartbeat() {
    let monitor = Receiver::start();
    let world = monitored(&monitor, "/ping");
    world.write("gate", "");
    let _agent = world.start_with(&[(
        "WAIT_AT",
        &format!("turn-before-commit:{}", world.path("gate").display()),
    )]);
    beats(&monitor);
    std::fs::remove_file(world.path("gate")).expect("removed");
    let id = world.insert("it");
    wait("the relay has it", || world.told(&id) == "PUBLISHING");
    is_silent(&monitor);
    world.write("gate", "");
    beats(&monitor);
}

#[test]
fn a_dead_monitor_changes_nothing_but_is_reported() {
    let monitor = Receiver::start();
    monitor.respond(Some((200, "OK (not found)")));
    let world = monitored(&monitor, "/hunter2");
    let agent = world.start();
    let is_failing = || {
        world
            .command(&["metrics"])
            .out
            .contains("onceward_alert_hook_ok{hook=\"heartbeat\"} 0")
    };
    wait("it is reported", is_failing);
    let said =
        world.exits(1, &["check", "--alerts"]) + &world.command(&["status"]).text() + &agent.log();
    assert!(
        said.contains("does not know this URL") && !said.contains("hunter2"),
        "{said}"
    );
    monitor.respond(Some((201, "Created")));
    wait("it recovers", || !is_failing());

    monitor.respond(None);
    let calls = monitor.with("").len();
    wait("a call hangs", || monitor.with("").len() > calls);
    world.ends(&world.insert("it"), "SENT", 1);
    world.exits(0, &["reload"]);
    agent.stop();
}

#[test]
fn a_failed_start_is_reported_through_the_last_settings_that_worked() {
    let hook = Receiver::start();
    let world = World::with("[alert]\nwebhook = 'file:hook'");
    write_secret(&world, "hook", &hook.url("/hook"));
    world.start().stop();
    edit(
        &world,
        "webhook = ",
        "interval = '010-1234-5678'\nwebhok = ",
    );
    let alerts = || hook.with("cannot start");
    world.exits(78, &["run"]);
    world.exits(78, &["run"]);
    assert!(
        matches!(&alerts()[..], [one] if one.contains("[alert].webhok") && !one.contains("5678")),
        "{:?}",
        alerts()
    );
    assert!(
        world
            .command(&["status"])
            .out
            .contains("Its last start failed")
    );
    world.skip(25 * HOUR);
    world.exits(78, &["run"]);
    assert_eq!(alerts().len(), 2);

    edit(
        &world,
        "interval = '010-1234-5678'\nwebhok = ",
        "webhook = ",
    );
    world.start().stop();
    assert!(
        !world
            .command(&["status"])
            .out
            .contains("Its last start failed")
    );
    let _agent = world.start();
    hurry(&world, "its end", || {
        hook.with("Resolved: The agent cannot start").len() == 1
    });
}

#[test]
fn check_finds_what_would_stop_the_next_start() {
    let (hook, other_program) = (Receiver::start(), Receiver::start());
    let world = World::with("[alert]\nwebhook = 'file:hook'");
    write_secret(&world, "hook", &hook.url("/hook"));
    let own = format!(
        "http = '127.0.0.1:{}'",
        crate::support::ports::reserve().port()
    );
    edit(&world, "[listen]", &format!("[listen]\n{own}"));
    world.exits(0, &["check"]);
    let agent = world.start();
    world.exits(0, &["check"]);
    for (old, new, finding) in [
        ("[alert]", "[alert]\nca_file = 'missing.pem'", "missing.pem"),
        (
            "state_dir = 'state'",
            "state_dir = 'stat'",
            "does not exist",
        ),
    ] {
        edit(&world, old, new);
        assert!(world.exits(1, &["check"]).contains(finding));
        edit(&world, new, old);
    }
    edit(&world, &own, &format!("http = '{}'", other_program.address));
    assert!(world.exits(1, &["check"]).contains("cannot listen on"));
    agent.stop();
    assert!(world.exits(1, &["check"]).contains("cannot listen on"));

    // systemd repeats this start every five seconds.
    (0..3).for_each(|_| drop(world.exits(74, &["run"])));
    assert_eq!(hook.with("cannot start").len(), 1);
    assert!(!world.command(&["status", "--json"]).out.contains("CRASHED"));
}

#[test]
fn a_lasting_problem_is_repeated_daily() {
    let world = World::new();
    world.faults(&["status=500,first=1", "status=401"]);
    let agent = world.start();
    world.ends(&world.insert("unknown"), "ERROR", 1);
    world.insert("refused");
    let count = |text| agent.log().matches(text).count();
    world.hurry("the alert", || count("alert: gateway denies access") == 1);
    for day in 1..=2 {
        world.skip(24 * HOUR);
        wait("the repeat", || {
            count("alert: Not resolved: gateway denies access") == day
                && count("the oldest for over a day") == day
        });
    }
}

#[test]
fn messages_that_a_power_cut_has_delayed_are_summed_up() {
    let world = World::new();
    let id = world.insert_with(
        "it",
        &[("not_before_ms", &(world.now_ms() + HOUR_MS).to_string())],
    );
    world.start().kill();
    world.skip(5 * HOUR);
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    hurry(&world, "the summary", || {
        agent
            .log()
            .contains("alert: An outage of 5 h has ended: the agent was not running")
    });
    assert!(agent.log().contains("1 sent late, 0 expired"));
}

#[test]
fn the_alert_lines_that_init_writes_work_when_uncommented() {
    let (world, receiver) = (World::new(), Receiver::start());
    world.write(
        "onceward.toml",
        &onceward::internal::config::sample(&world.path("state"), &world.path("socket")),
    );
    edit(
        &world,
        "127.0.0.1:7790",
        &world.vendor.address().to_string(),
    );
    write_secret(
        &world,
        onceward::internal::config::SAMPLE_PASSWORD_FILE,
        "secret",
    );
    edit(&world, "#[alert]", "[alert]");
    for key in ["webhook", "heartbeat"] {
        edit(&world, &format!("#{key}"), key);
        write_secret(
            &world,
            &format!("{key}-url"),
            &receiver.url(&format!("/{key}")),
        );
    }
    let _agent = world.start();
    world.exits(0, &["check", "--alerts"]);
    assert!(
        receiver
            .with("POST /webhook")
            .iter()
            .any(|post| post.contains("test alert"))
    );
    assert!(!receiver.with("GET /heartbeat").is_empty());
}

/// Waits for a whole round of the log's alerts, which the alert about a new PARKED message proves.
#[track_caller]
fn alerts_are_current(world: &World, agent: &Agent) {
    let count = || agent.log().matches(" parked. ").count();
    let before = count();
    let id = world.insert_with(
        &format!("parked {}", world.now_ms()),
        &[("destination", "'nowhere'")],
    );
    wait("it is parked", || world.status(&id) == "PARKED");
    // Skipped once, because on a slow machine `hurry` could use up the delays under test.
    world.skip(Duration::from_secs(5));
    wait("the alert about it", || count() > before);
}

const NO_BACKUP: &str = "alert: A backup is due";

#[test]
fn backups_that_have_stopped_raise_an_alert_unless_the_timer_catches_up() {
    let world = World::with("[alert]\ninterval = '1s'");
    let back_up = |name| world.exits(0, &["backup", &world.path(name).display().to_string()]);
    back_up("first");
    world.skip(120 * HOUR); // switched off
    let agent = world.start();
    alerts_are_current(&world, &agent);
    world.skip(HOUR / 4);
    alerts_are_current(&world, &agent);
    back_up("second");
    alerts_are_current(&world, &agent);
    assert!(!agent.log().contains(NO_BACKUP));

    world.skip(49 * HOUR);
    alerts_are_current(&world, &agent);
    world.skip(HOUR);
    hurry(&world, "the alert", || agent.log().contains(NO_BACKUP));
    back_up("third");
    hurry(&world, "its end", || {
        agent.log().contains("alert: Resolved: A backup is due")
    });
}

#[test]
fn a_new_installation_gets_two_days_for_its_first_backup_across_restarts() {
    let world = World::with("[alert]\ninterval = '1s'");
    let agent = world.start();
    for hours in [0, 2, 24] {
        world.skip(hours * HOUR);
        alerts_are_current(&world, &agent);
    }
    assert!(!agent.log().contains(NO_BACKUP));
    agent.stop();
    world.skip(25 * HOUR);
    let agent = world.start();
    alerts_are_current(&world, &agent);
    world.skip(HOUR);
    hurry(&world, "the alert", || agent.log().contains(NO_BACKUP));
}

#[test]
fn a_crash_loop_raises_one_alert_and_a_clean_stop_none() {
    let world = World::with("[alert]\ninterval = '1s'");
    let log = || std::fs::read_to_string(world.path("log")).expect("read");
    let alerts = || {
        log()
            .matches("alert: The agent has restarted after a crash")
            .count()
    };
    let first = world.start();
    assert_ne!(
        world.command(&["run"]).code,
        0,
        "a second agent is refused, and is no crash"
    );
    first.stop();
    let agent = world.start();
    alerts_are_current(&world, &agent);
    assert_eq!(alerts(), 0);

    agent.kill();
    let mut agent = world.start();
    world.hurry("the alert", || alerts() == 1);
    for _ in 0..2 {
        agent.kill();
        // As if the run had died before it stored what it had reported.
        world
            .open("inbox")
            .execute("DELETE FROM meta WHERE key = 'alerts log'", [])
            .expect("deleted");
        agent = world.start();
        alerts_are_current(&world, &agent);
    }
    assert_eq!(alerts(), 1);

    world.skip(HOUR);
    alerts_are_current(&world, &agent);
    agent.kill();
    let agent = world.start();
    world.hurry("the alert about a later crash", || alerts() == 2);
    world.skip(HOUR);
    hurry(&world, "its end", || {
        agent
            .log()
            .contains("Resolved: The agent has restarted after a crash")
    });
}
