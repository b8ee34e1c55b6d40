//! `reload`, and secrets that are read again.

use std::sync::atomic::{AtomicBool, Ordering};

use onceward_sandbox::{Options, Sandbox};

use super::*;
use crate::support::{Agent, reason};

fn descriptors_and_threads(agent: &Agent) -> (usize, usize) {
    let count = |name| {
        std::fs::read_dir(format!("/proc/{}/{name}", agent.pid()))
            .expect("alive")
            .count()
    };
    (count("fd"), count("task"))
}

fn heap_kib(agent: &Agent) -> i64 {
    let status = std::fs::read_to_string(format!("/proc/{}/status", agent.pid())).expect("alive");
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("RssAnon:"))
        .expect("memory");
    line.trim()
        .trim_end_matches(" kB")
        .parse()
        .expect("a number")
}

#[test]
fn fifty_reloads_under_load_lose_nothing_and_leak_nothing() {
    let settings = |round: usize| {
        let name = ["biz", "renamed"][round / 10 % 2];
        let destination = BIZPPURIO
            .replace("'biz'", &format!("'{name}'"))
            .replace("'2s'", "'1m'");
        (
            name,
            format!(
                "{destination}\nthreads = {}\n[[template]]\nname = 'hello'\ntext = 'Version {round}'",
                2 + round % 2
            ),
        )
    };
    let world = World::new();
    let configure = |round: usize, extra: &str| {
        let (name, text) = settings(round);
        world.configure(&format!("{text}\n{extra}"));
        edit(
            &world,
            "destination = 'gateway'",
            &format!("destination = '{name}'"),
        );
    };
    configure(0, "");
    world.faults(&["delay=20ms"]);
    let agent = world.start();
    let (template, is_done) = (
        ("payload", r#"'{"template":"hello"}'"#),
        AtomicBool::new(false),
    );
    let mut samples = Vec::new();
    std::thread::scope(|scope| {
        scope.spawn(|| {
            for number in (0..20_000).take_while(|_| !is_done.load(Ordering::Relaxed)) {
                world.insert_with(&format!("load:{number}"), &[template]);
                std::thread::sleep(Duration::from_millis(15));
            }
        });
        for round in 1..=50 {
            let is_bad = round % 5 == 3;
            configure(round, if is_bad { "threds = 2" } else { "" });
            let said = world.exits(if is_bad { 78 } else { 0 }, &["reload"]);
            assert_eq!(said.contains("threds is unknown"), is_bad, "{said}");
            let id = world.insert_with(&format!("round:{round}"), &[template]);
            wait("it is ingested", || !world.status(&id).is_empty());
            let text = sql(
                &world,
                &format!("SELECT rendered_payload FROM inbox WHERE message_id = '{id}'"),
            );
            assert!(
                text.contains(&format!("Version {}\"", round - usize::from(is_bad))),
                "{round}: {text}"
            );
            samples.push((descriptors_and_threads(&agent), heap_kib(&agent)));
        }
        is_done.store(true, Ordering::Relaxed);
    });
    let inserted: i64 = world
        .ask("outbox", "SELECT count(*) FROM outbox")
        .expect("counted");
    wait("all are sent", || world.count("SENT") == inserted);
    let totals = world.vendor.ledger().totals();
    assert_eq!((totals.arrived, totals.repeated), (inserted as u64, 0));
    assert_eq!(agent.log().matches(" is ready").count(), 1);

    // Requests and connections come and go, so compare the least of ten rounds.
    let least = |part: &[((usize, usize), i64)]| {
        let of = |value: fn(&((usize, usize), i64)) -> i64| {
            part.iter().map(value).min().expect("samples")
        };
        [
            of(|one| one.0.0 as i64),
            of(|one| one.0.1 as i64),
            of(|one| one.1),
        ]
    };
    let (early, late) = (least(&samples[10..20]), least(&samples[40..]));
    println!(
        "{inserted} messages; descriptors, threads and KiB of heap: {early:?} early, {late:?} late"
    );
    assert!(
        late[0] <= early[0] + 8 && late[1] <= early[1] + 2 && late[2] <= early[2] + 6_000,
        "{samples:?}"
    );
}

#[test]
fn a_reload_waits_for_the_request_in_flight_and_names_what_needs_a_restart() {
    let world = World::new();
    edit(
        &world,
        "[listen]",
        "timezone = 'UTC'\nregion = 'KR'\n[listen]",
    );
    world.exits(69, &["reload"]);
    world.write("gate", "");
    let _agent = world.start_with(&[(
        "WAIT_AT",
        &format!("worker-after-request:{}", world.path("gate").display()),
    )]);
    std::fs::remove_file(world.path("gate")).expect("removed");
    let id = world.insert("in flight");
    wait("the vendor has it", || world.requests(&id) == 1);
    edit(
        &world,
        "region = 'KR'\n[listen]",
        "region = 'US'\n[listen]\nhttp = '127.0.0.1:0'",
    );
    assert!(
        world
            .exits(0, &["check"])
            .contains("Restart the agent to apply [agent] region, [listen] http")
    );
    std::thread::scope(|scope| {
        let reload = scope.spawn(|| world.exits(0, &["reload"]));
        std::thread::sleep(Duration::from_secs(1));
        assert!(!reload.is_finished());
        world.write("gate", "");
        assert!(
            reload
                .join()
                .expect("it ends")
                .contains("not in force yet: [agent] region, [listen] http")
        );
    });
    world.ends(&id, "SENT", 1);
    assert_eq!(
        sql(&world, "SELECT count(*) FROM audit WHERE did = 'RELOAD'"),
        "1"
    );
}

#[test]
fn a_reload_is_refused_while_an_outcome_is_unrecorded() {
    let world = World::new();
    let _agent = world.start_with(&[(
        "WAIT_AT",
        &format!("worker-after-request:{}", world.path("gate").display()),
    )]);
    let id = world.insert("it");
    wait("the vendor has it", || world.requests(&id) == 1);
    let lock = world.open("inbox");
    lock.execute_batch("BEGIN IMMEDIATE").expect("locked");
    world.write("gate", "");
    assert!(
        world
            .exits(75, &["reload"])
            .contains("outcomes may be unrecorded")
    );
    drop(lock);
    world.ends(&id, "SENT", 1);
    world.exits(0, &["reload"]);
}

#[test]
fn a_message_in_doubt_is_retried_only_on_the_same_account() {
    let world = World::with(
        "idempotency_header = 'Idempotency-Key'\nidempotency_window = '1d'\nheaders.Authorization = 'file:password'\n[retry]\nquick.every = '1h'",
    );
    world.faults(&["reset"]);
    let _agent = world.start();
    let id = world.insert("it");
    wait("it waits for a retry", || {
        world.requests(&id) == 1 && world.status(&id) == "PENDING"
    });
    world.faults(&[]);
    world.exits(0, &["reload"]);
    assert_eq!(world.status(&id), "PENDING");
    write_secret(&world, "password", "another account");
    assert!(
        world
            .exits(0, &["reload"])
            .contains("1 message that waited for a retry is now in ERROR")
    );
    world.ends(&id, "ERROR", 1);
}

#[test]
fn a_reload_keeps_the_failover_timer() {
    let down = Sandbox::start(Options::default()).expect("started");
    down.refuse(true).expect("closed");
    let second = BIZPPURIO
        .replace("'biz'", "'second'")
        .replace("'branch'", "'other'");
    let world = World::with(&format!(
        "{}\n{second}",
        BIZPPURIO.replace("VENDOR", &down.address().to_string())
    ));
    edit(
        &world,
        "destination = 'gateway'",
        "destination = 'biz'\nfallback = 'second'\nfallback_after = '2h'",
    );
    let id = world.insert_with("it", &[TEXT]);
    let _agent = world.start();
    wait("it closes", || state(&world, "biz") == "CLOSED");
    world.skip(HOUR);
    edit(&world, "timeout = '2s'", "timeout = '3s'");
    world.exits(0, &["reload"]);
    assert_eq!(world.requests(&id), 0);
    world.skip(HOUR);
    world.ends(&id, "SENT", 1);
}

#[test]
fn a_reload_applies_hours_destinations_and_the_token_to_what_is_already_there() {
    let address = format!("127.0.0.1:{}", crate::support::ports::reserve().port());
    let world = World::with(BIZPPURIO);
    set_quiet_hours(&world);
    edit(
        &world,
        "[listen]",
        &format!("[listen]\nhttp = '{address}'\ntoken = 'file:token'"),
    );
    write_secret(&world, "token", "the first long token");
    world.set_time_of_day(3);
    let old = (world.now_ms() - 2 * HOUR_MS).to_string();
    let late = world.insert_with("late", &[("created_at_ms", &old)]);
    let orphan = world.insert_with(
        "orphan",
        &[("created_at_ms", &old), TEXT, ("destination", "'biz'")],
    );
    let _agent = world.start();
    wait("both wait", || {
        [&late, &orphan]
            .iter()
            .all(|id| reason(&world, id).starts_with("QUIET_HOURS"))
    });

    edit(&world, QUIET, "");
    edit(
        &world,
        &BIZPPURIO.replace("VENDOR", &world.vendor.address().to_string()),
        "",
    );
    write_secret(&world, "token", "the second long token");
    world.exits(0, &["reload"]);
    world.ends(&late, "SENT", 1);
    world.ends(&orphan, "PARKED", 0);
    for (token, status) in [("first", "401"), ("second", "200")] {
        let (mut stream, mut response) = (
            TcpStream::connect(&address).expect("it listens"),
            String::new(),
        );
        write!(stream, "GET /v1/status HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nAuthorization: Bearer the {token} long token\r\n\r\n").expect("sent");
        stream.read_to_string(&mut response).expect("a response");
        assert!(
            response.starts_with(&format!("HTTP/1.1 {status}")),
            "{response}"
        );
    }
}

#[test]
fn a_refused_account_reads_its_secret_again_but_no_other_edit() {
    let vendor = Sandbox::start(Options {
        login: Some(("branch".into(), "right".into())),
        ..Options::default()
    })
    .expect("started");
    let world = World::with(&BIZPPURIO.replace("VENDOR", &vendor.address().to_string()));
    write_secret(&world, "other", "key");
    edit(
        &world,
        "name = 'gateway'",
        "name = 'gateway'\nheaders = { X-Key = 'file:other' }",
    );
    let id = world.insert_with("it", &[TEXT, ("destination", "'biz'")]);
    let _agent = world.start();
    wait("it closes", || state(&world, "biz") == "CLOSED");
    std::fs::rename(world.path("other"), world.path("moved")).expect("moved");
    edit(
        &world,
        "[agent]",
        "[agent]\nenvironment = 'test'\nallowed_recipients = ['nobody']",
    );
    write_secret(&world, "password", "right");
    wait("it is sent", || world.status(&id) == "SENT");
    std::fs::rename(world.path("moved"), world.path("other")).expect("moved");
    assert!(world.exits(0, &["check"]).contains("Run `onceward reload`"));
}
