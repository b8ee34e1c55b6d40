//! The system's time zones change beneath the agent and its jobs.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use super::{has, line, output, problems};
use crate::support::World;

const DAY_MS: i64 = 86_400_000;
/// 8 March 2026, when Vancouver changed its clocks for the last time.
const LAST_CHANGE_S: i32 = 1_772_964_000;

/// A zone's file (RFC 8536, version 1) with that one change, from -08:00 to -07:00.
fn vancouver() -> Vec<u8> {
    let mut file = b"TZif".to_vec();
    file.resize(32, 0);
    // One change, two offsets, and eight bytes of names.
    file.extend([1_i32, 2, 8].map(i32::to_be_bytes).concat());
    file.extend(LAST_CHANGE_S.to_be_bytes());
    file.push(1);

    for (hours, name_at) in [(-8_i32, 0), (-7, 4)] {
        file.extend((hours * 3_600).to_be_bytes());
        file.extend([0, name_at]);
    }
    file.extend(b"PST\0MST\0");
    file
}

/// The system's only zone is Vancouver. Its sqlite3 notes `TZ`, and its mariadb always fails.
fn system(agent_zone: &str, settings: &str) -> World {
    let world = World::with(settings);
    for folder in ["zones/America", "bin", "jobs"] {
        fs::create_dir_all(world.path(folder)).unwrap();
    }
    fs::write(world.path("zones/America/Vancouver"), vancouver()).unwrap();

    for (client, script) in [
        (
            "bin/sqlite3",
            "[ -z \"$TZ\" ] || echo \"$TZ\" >> sessions; /bin/cat output",
        ),
        ("bin/mariadb", "exit 1"),
    ] {
        world.write(client, &format!("#!/bin/sh\n{script}"));
        fs::set_permissions(world.path(client), PermissionsExt::from_mode(0o755)).unwrap();
    }

    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
    let agent = format!("[agent]\nregion = 'KR'\ntimezone = '{agent_zone}'");
    world.write("onceward.toml", &settings.replace("[agent]", &agent));
    world
}

fn program(world: &World, arguments: &[&str]) -> Command {
    let mut command = world.program(arguments);
    command.env("TZDIR", world.path("zones"));
    command.env("PATH", world.path("bin"));
    command.current_dir(&world.folder);
    command
}

#[track_caller]
fn exits(world: &World, code: i32, arguments: &[&str]) -> String {
    let done = program(world, arguments).output().unwrap();
    let said = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    assert_eq!(done.status.code(), Some(code), "{said}");
    said
}

#[track_caller]
fn run_job(world: &World, code: i32, kind: &str, keys: &str) -> String {
    let file = format!("/*\ntype = '{kind}'\ndatabase = '/shop'\n{keys}\n*/ SELECT 1");
    world.write("jobs/shipped.sql", &file);
    exits(world, code, &["job", "shipped"])
}

#[test]
fn the_agent_and_its_templates_take_a_missing_name_from_the_bundled_zones() {
    // Noon UTC on 1 July 2026.
    let body = r#"body = "[{{ 1782907200000 | date('%H:%M', 'US/Eastern') }}]""#;
    let world = system("US/Eastern", body);

    let message = "enqueue --dry-run --key=a --kind=K --to=01020000001 --payload={}";
    let said = exits(&world, 0, &Vec::from_iter(message.split(' ')));
    assert!(said.contains(r#"["08:00"]"#), "{said}");

    let _agent = world.spawn(program(&world, &["run"]));
    world.ends(&world.insert("a"), "SENT", 1);
    let zone = world.rows("inbox", "SELECT value FROM meta WHERE key = 'time zone'");
    assert_eq!(zone, "US/Eastern");
}

#[test]
fn a_job_with_a_missing_name_fails_before_its_query() {
    for (agent_zone, keys) in [
        ("America/Vancouver", "time_zone = 'US/Eastern'"),
        ("US/Eastern", "[reminders]\ntext = 'Hello'"),
    ] {
        let world = system(agent_zone, "");
        let _agent = world.start();

        let said = run_job(&world, 1, "sqlite", keys);
        assert!(said.contains("tzdata-legacy"), "{said}");
        assert!(!world.path("sessions").exists());
        assert_eq!(problems(&world), "JOB_FAILED");
    }
}

#[test]
fn a_zone_that_stops_changing_its_clocks_keeps_its_name_and_holds_nothing() {
    let world = system("America/Vancouver", "");
    let set_day = |day: i64| world.set_now_ms(i64::from(LAST_CHANGE_S) * 1_000 + day * DAY_MS);
    let run = |key, zone: &str| {
        output(&world, &[line(key)]);
        run_job(&world, 0, "sqlite", &format!("time_zone = '{zone}'"));
    };

    set_day(365);
    let _agent = world.start();
    run("a", "America/Vancouver");
    world.exits(0, &["release", "--job", "shipped"]);
    has(&world, "a=SENT");

    set_day(367);
    run("b", "America/Vancouver");
    let sessions = fs::read_to_string(world.path("sessions")).unwrap();
    assert_eq!(sessions, "America/Vancouver\n".repeat(2));
    has(&world, "a=SENT b=SENT");

    run("c", "-08:00");
    has(&world, "a=SENT b=SENT c=HELD");
}

#[test]
fn the_advice_on_zone_tables_names_the_programs_of_both_servers() {
    let world = system("America/Vancouver", "");
    let said = run_job(&world, 1, "mariadb", "time_zone = 'America/Vancouver'");
    for name in ["mysql_tzinfo_to_sql", "mariadb-tzinfo-to-sql"] {
        assert!(said.contains(name), "{said}");
    }
}

#[test]
fn a_send_time_takes_a_missing_name_from_the_bundled_zones() {
    let world = system("America/Vancouver", "");
    world.set_now_ms(i64::from(LAST_CHANGE_S) * 1_000);

    let message =
        "enqueue --key=a --kind=K --to=01020000001 --payload={} --at=2026-07-01T08:00[US/Eastern]";
    exits(&world, 0, &Vec::from_iter(message.split(' ')));
    let sql = "SELECT datetime(not_before_ms / 1000, 'unixepoch') FROM outbox";
    assert_eq!(world.rows("outbox", sql), "2026-07-01 12:00:00");
}
