//! The judge: the real program with everything against it at once. In the end the vendor's own
//! count must agree with the databases.
//!
//! Programs insert events into three databases, each event twice, and delete what is finished.
//! Clients post more events at once (`clients.rs`).
//! People hold, release and cancel. The vendor breaks in all its ways, and the agent is killed
//! again and again. Then the faults cease, and all must end.
//! (Power cuts are in `tests/sim`.) `careless/` adds an operator who restores, moves, resends and
//! erases, `gateway.rs` a vendor with a login, signatures and a firewall, `credit.rs` an empty
//! balance, `cancelling_job.rs` a job that sends and cancels, `discount.rs` an owner who repeats a
//! list, and `replaced.rs` a server that returns.
//!
//! `JUDGE_MINUTES=60 cargo test --test judge -- --include-ignored --nocapture` goes on for an hour,
//! with new numbers in each round. `JUDGE_SEED=N` makes the choices of one round again; its timing
//! is never the same.

mod cancelling_job;
mod careless;
mod clients;
mod credit;
mod daily_sheets;
mod discount;
mod gateway;
mod held_list;
mod late_clerk;
#[path = "../support/members.rs"]
mod members;
mod national_number;
mod older_application;
mod one_token;
#[path = "../support/one_token_vendor.rs"]
mod one_token_vendor;
#[path = "../support/postgres.rs"]
mod postgres;
mod proxy;
mod replaced;
mod retention;
mod second_thoughts;
mod sign_ups;
mod slips;
#[path = "../support/mod.rs"]
mod support;
mod templates;
mod trials;
mod two_classes;
mod two_operators;
mod two_servers;
mod verdict;
mod withdrawals;

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use fastrand::Rng;
use rusqlite::{Connection, TransactionBehavior, params};

use support::{SOON, World, load, wait};

const CUSTOMERS: u32 = 40;

/// One customer is always refused with "not sent", another one for good.
const REFUSED: &[&str] = &["recipient=0013,status=403", "recipient=0015,status=400"];
const FAULTS: &[&str] = &[
    "chance=0.004,hang",
    "chance=0.005,status=500",
    "chance=0.001,status=429,retry_after=1",
    "chance=0.01,status=403",
    "chance=0.01,status=307,accepted=yes",
    "chance=0.01,status=404",
    "chance=0.01,status=422",
    "chance=0.005,reset",
    "chance=0.005,close",
    "chance=0.005,cut=head",
    "chance=0.005,cut=body",
    "chance=0.005,garbage",
    "chance=0.01,reset=idle",
    "chance=0.01,close=idle",
];

/// What people want of the agent.
const WISHES: &[&[&str]] = &[
    &["hold", "--all"],
    &["hold", "--all", "--to", "0004"],
    &["release", "--all", "--yes"],
    &["release", "--all", "--yes"],
    &["release", "--held-for", "OTHER_SOURCE", "--yes"],
    &["cancel", "--all", "--to", "0017"],
    &["suppress", "add", "01000000019"],
    &["check", "--ledger"],
];

/// In each database.
fn events() -> u32 {
    load::size(400, 1_000)
}

/// An outbox: its name and its file.
type Database = (&'static str, PathBuf);

#[test]
fn nothing_is_lost_and_nothing_is_sent_twice_whatever_happens() {
    play_rounds(round);
}

#[test]
#[ignore = "a long scenario"]
fn a_careless_operator_causes_no_duplicate_and_no_unwanted_message() {
    play_rounds(careless::round);
}

#[test]
#[ignore = "needs restic"]
fn a_careless_operator_who_restores_off_site_copies_causes_no_duplicate_and_no_unwanted_message() {
    play_rounds(careless::round_with_offsite_copies);
}

#[test]
#[ignore = "a long scenario"]
fn a_gateway_with_a_login_signatures_and_a_firewall_gets_each_text_once() {
    play_rounds(gateway::round);
}

fn play_rounds(round: fn(Rng)) {
    let number = |name| {
        std::env::var(name)
            .ok()
            .and_then(|text| text.parse::<u64>().ok())
    };
    let time = Duration::from_secs(60 * number("JUDGE_MINUTES").unwrap_or(0));
    let mut seed = load::seed("JUDGE_SEED", 3);
    let begun = Instant::now();
    loop {
        round(Rng::with_seed(seed));
        seed += 1;
        if begun.elapsed() >= time {
            return;
        }
        println!("JUDGE_SEED={seed}");
    }
}

fn round(mut dice: Rng) {
    let begun = Instant::now();
    let world = World::with(
        "timeout = '1s'\nthreads = 8\nnot_sent = { status = [403, 429] }\nauth.bearer = 'file:password'\nheaders.X-Kind = '{{ kind }}'",
    );
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let url = "/send/{{ payload.to }}?key={{ dedup_key }}";
    world.write("onceward.toml", &settings.replace("/send", url));
    let databases = databases(&world);
    world.faults(&[REFUSED, FAULTS].concat());
    let kills = scope(|scope| {
        let mut jobs = Vec::new();
        for (_, path) in &databases {
            for run in [1, 2] {
                let dice = dice.fork();
                jobs.push(scope.spawn(move || job(path, run, dice)));
            }
        }
        let (world, clients_dice) = (&world, dice.fork());
        jobs.push(scope.spawn(move || clients::run(world, clients_dice)));

        kill_again_and_again(world, &mut dice, || {
            jobs.iter().all(|job| job.is_finished())
        })
    });

    world.faults(REFUSED);
    let agent = world.start();
    let outboxes_know_all = || databases.iter().all(|database| knows_all(&world, database));
    wait("all are taken over", outboxes_know_all);
    release_all(&world);
    wait("all have ended, and the outboxes know it", || {
        world.skip(Duration::from_secs(60)); // nobody waits for pauses
        world.count("PENDING") + world.count("SENDING") == 0 && outboxes_know_all()
    });
    agent.stop();
    let ends = verdict::judge(&world, &databases);
    println!(
        "{kills} kills, {:?}, {ends:?}, {} s",
        world.vendor.ledger().totals(),
        begun.elapsed().as_secs()
    );
}

/// The databases have the same events, so most messages are held as the twins of another source's. No
/// bulk release sends one of those beside another version of its key, so the last ones are named.
fn release_all(world: &World) {
    for flags in [&["--all", "--both"], &["--held-for", "OTHER_SOURCE"]] {
        let release = [&["release", "--state", "HELD", "--yes"], &flags[..]].concat();
        world.command(&release).exited_with_one_of(&[0, 1]);
    }

    let held = |condition| {
        let sql = format!("SELECT message_id FROM inbox WHERE status = 'HELD' AND {condition}");
        world.rows("inbox", &sql)
    };
    assert_eq!(held("reason NOT GLOB '*OTHER_SOURCE:*'"), "");
    let ids = held("TRUE");
    if !ids.is_empty() {
        let release = ["release", "--yes"].into_iter().chain(ids.lines());
        world.exits(0, &Vec::from_iter(release));
    }
    assert_eq!(world.count("HELD"), 0);
}

/// The agent's own outbox, and those of two applications.
fn databases(world: &World) -> Vec<Database> {
    let mut databases = vec![("outbox", world.database("outbox"))];
    for (name, journal) in [("shop", "WAL"), ("till", "DELETE")] {
        let path = world.path(&format!("{name}.db"));
        let application = Connection::open(&path).expect("opened");
        let tables =
            format!("PRAGMA journal_mode = {journal}; CREATE TABLE sale (id INTEGER PRIMARY KEY)");
        application.execute_batch(&tables).expect("made");
        let added = world.command(&["source", "add", name, path.to_str().expect("UTF-8")]);
        assert_eq!(added.code, 0, "{}", added.text());
        databases.push((name, path));
    }
    databases
}

/// A program's job, which somebody has started twice: a message for each event. Now and then it
/// dies before its commit, and does the same again.
fn job(path: &Path, run: u32, mut dice: Rng) {
    let mut database = Connection::open(path).expect("opened");
    database.busy_timeout(SOON).expect("set");
    let mut next = 0;
    while next < events() {
        let end = events().min(next + dice.u32(1..20));
        let tx = database
            .transaction_with_behavior(TransactionBehavior::Immediate)
            .expect("begun");
        for event in next..end {
            let customer = format!("0100000{:04}", event % CUSTOMERS);
            let price = if has_two_prices(event) { run } else { 0 };
            let insert =
                "INSERT INTO outbox (dedup_key, kind, recipient, payload, ordering_key) VALUES (?1, ?2, ?3, ?4, ?5)
                 ON CONFLICT (dedup_key) DO NOTHING";
            let row = params![
                event.to_string(),
                format!("KIND_{}", event % 3),
                customer,
                format!(r#"{{"to": "{customer}", "price": {price}}}"#),
                (event % 4 == 0).then_some(&customer),
            ];
            tx.execute(insert, row).expect("inserted");
        }
        if dice.u8(..10) == 0 {
            let finished =
                "DELETE FROM outbox WHERE status IN ('SENT', 'FAILED', 'SKIPPED', 'CANCELLED')";
            tx.execute(finished, []).expect("deleted");
        }
        if dice.u8(..20) > 0 {
            tx.commit().expect("committed");
            next = end;
        }
        sleep(Duration::from_millis(dice.u64(..200)));
    }
}

/// Its price changes between the two runs: the second message waits for a person.
fn has_two_prices(event: u32) -> bool {
    event < events() && event % 50 == 7
}

/// The agent lives for a moment, again and again, while people want something of it. Returns how
/// often it was killed.
fn kill_again_and_again(world: &World, dice: &mut Rng, is_over: impl Fn() -> bool) -> u32 {
    let (mut kills, mut people) = (0, Vec::new());
    while kills < load::size(8, 20) || !is_over() {
        world.skip(Duration::from_secs(60)); // no pause outlasts a restart
        world.vendor.refuse(dice.u8(..6) == 0).expect("it obeys");
        let mut agent = world.launch(&[]);
        let wish = WISHES[dice.usize(..WISHES.len())];
        let mut person = world.program(wish);
        let person = person
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("it runs");
        people.push((wish, person));
        let requests = world.vendor.ledger().totals().arrived as usize + dice.usize(1..300);
        world
            .vendor
            .ledger()
            .wait_for(requests, Duration::from_millis(dice.u64(..2_000)));
        // If the command was first, it has the folder, and the agent has ended by itself.
        kills += u32::from(agent.ended().is_none());
        if dice.u8(..5) == 0 && agent.ended().is_none() {
            agent.terminate();
            sleep(Duration::from_millis(dice.u64(..500))); // killed while it stops
        }
        agent.kill();
    }
    world.vendor.refuse(false).expect("it obeys");
    for (wish, person) in people {
        let done = person.wait_with_output().expect("it ends");
        let said = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
        match done.status.code() {
            Some(0 | 69 | 75) => {} // the agent was killed meanwhile, or is just starting
            Some(1) if wish[0] != "check" => {} // a message had gone before it could be held
            Some(1) if has_only_found_locks(&said) => {}
            _ => panic!("{wish:?}: {} {said}", done.status),
        }
    }
    kills
}

/// Writers can keep a reader out of a file with a rollback journal. `check --ledger` then says that
/// it could not compare it.
fn has_only_found_locks(said: &str) -> bool {
    let findings = Vec::from_iter(said.lines().filter(|line| line.contains("Example: ")));
    !findings.is_empty()
        && findings
            .iter()
            .all(|line| line.contains("till.db: locked by another process"))
}

/// Whether an outbox has handed everything over, and has heard of every change.
fn knows_all(world: &World, (name, path): &Database) -> bool {
    let last = format!("SELECT coalesce(max(change), 0) FROM inbox WHERE source = '{name}'");
    let last: i64 = world.ask("inbox", &last).expect("a number");
    let knows_all =
        "SELECT NOT EXISTS (SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING')
                        AND NOT EXISTS (SELECT 1 FROM outbox_conflict)
                        AND value >= ?1 FROM outbox_meta WHERE key = 'told'";
    let outbox = Connection::open(path).expect("opened");
    outbox
        .query_row(knows_all, [last], |row| row.get(0))
        .expect("an answer")
}
