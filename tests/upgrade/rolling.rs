//! A rolling upgrade under load, with kills. Release 0.1.0, or the previous one, sets up two hosts,
//! each with its own outbox and an application's file, and one PostgreSQL outbox for both. The vendor
//! counts requests by `dedup_key`, so a duplicate shows even under a new message id.
//!
//! The long proof: `UPGRADE_MESSAGES=50000 UPGRADE_KILLS=200 cargo test --test upgrade rolling --
//! --ignored --nocapture`. Both numbers are minimums. `UPGRADE_SEED` repeats the random choices,
//! though not the timing.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use onceward_sandbox::Ledger;

use crate::inspect::{execute, own_versions, query, version};
use crate::postgres::Server;
use crate::release::Process;
use crate::release::Release::{self, Current, Old, Previous};
use crate::shared_outbox::{server_with, source_settings};
use crate::support::{World, wait, wait_limit};
use crate::{INBOX_VERSION, OUTBOX_VERSION, POSTGRES_VERSION};

/// Workers per agent, and so the most messages that one kill may turn into ERROR.
const THREADS: u64 = 4;
/// The vendor accepts one request in this many without responding.
const LOST_RESPONSE_EVERY: u64 = 200;
/// New events per insert.
const BATCH: u64 = 20;
/// The producer stays this many messages ahead of the vendor.
const BACKLOG: u64 = 400;
const STAGES: u64 = 5;

fn variable(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect(name))
}

enum Outbox<'a> {
    File(PathBuf),
    Postgres(&'a Server),
}

impl Outbox<'_> {
    fn query(&self, sql: &str) -> String {
        match self {
            Self::File(path) => query(path, sql),
            Self::Postgres(server) => server.sql(&format!("SET search_path = onceward; {sql}")),
        }
    }
}

/// Inserts events until `stop` is disconnected, and returns their number. Each insert repeats the
/// previous batch.
fn produce(outboxes: &[Outbox<'_>], ledger: &Ledger, kills: &AtomicU64, stop: Receiver<()>) -> u64 {
    let mut per_outbox = 0;
    let total = |per_outbox| per_outbox * outboxes.len() as u64;
    while stop.recv_timeout(Duration::from_millis(20)) == Err(RecvTimeoutError::Timeout) {
        if total(per_outbox) > ledger.totals().messages + BACKLOG + THREADS * kills.load(Relaxed) {
            continue;
        }
        for (index, outbox) in outboxes.iter().enumerate() {
            let row = |event| {
                format!(
                    r#"('{index}:{event}', 'K', '01000000001', '{{"reference":"{index}:{event}"}}')"#
                )
            };
            let rows: Vec<String> = (per_outbox.saturating_sub(BATCH)..per_outbox + BATCH)
                .map(row)
                .collect();
            outbox.query(&format!(
                "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES {}",
                rows.join(", ")
            ));
        }
        per_outbox += BATCH;
    }
    total(per_outbox)
}

struct Host<'a> {
    world: &'a World,
    release: Release,
    agent: Process,
}

struct Fleet<'a> {
    hosts: [Host<'a>; 2],
    /// The earlier release's format versions of an inbox and of a SQLite outbox.
    old_versions: [u32; 2],
    ledger: &'a Ledger,
    kills: &'a AtomicU64,
    random: fastrand::Rng,
}

impl Fleet<'_> {
    fn kill(&mut self, host: usize) {
        let agent = &mut self.hosts[host].agent;
        assert_eq!(agent.ended(), None, "an agent ended by itself");
        agent.kill();
        self.kills.fetch_add(1, Relaxed);
    }

    /// Kills agents at random, then checks that each host still sends from each of its sources.
    fn run_stage(&mut self, name: &str) {
        let kills = variable("UPGRADE_KILLS", 20).div_ceil(STAGES).max(1);
        let interval = variable("UPGRADE_MESSAGES", 3_000)
            .div_ceil(STAGES * kills)
            .max(1);
        let first = self.ledger.totals().arrived;
        let wait_for = |requests| {
            assert!(
                self.ledger
                    .wait_for((first + requests) as usize, wait_limit()),
                "{name}: stalled"
            )
        };
        for kill in 0..kills {
            wait_for(kill * interval + self.random.u64(..interval));
            let index = self.random.usize(..self.hosts.len());
            self.kill(index);
            let host = &mut self.hosts[index];
            host.agent = host.release.launch(host.world);
        }
        wait_for(kills * interval);
        for host in &mut self.hosts {
            host.agent.wait_for_log(" is ready");
            let inbox = host.world.database("inbox");
            let last = query(&inbox, "SELECT coalesce(max(id), 0) FROM inbox");
            let sources = format!(
                "SELECT count(DISTINCT source) FROM inbox WHERE id > {last} AND status = 'SENT'"
            );
            wait(&format!("{name}: all sources flow"), || {
                query(&inbox, &sources) == "3"
            });
        }
        println!("{name}: {} requests", self.ledger.totals().arrived - first);
    }

    /// Kills the earlier release, and then the current one before and after the commit of each
    /// file's migration.
    fn upgrade(&mut self, index: usize) {
        self.kill(index);
        let world = self.hosts[index].world;
        assert_eq!(own_versions(world), self.old_versions);
        let [inbox, outbox] = self.old_versions;
        let migrations = usize::from(inbox < INBOX_VERSION) + usize::from(outbox < OUTBOX_VERSION);
        for point in ["migrate-before-commit", "migrate-after-commit"].repeat(migrations) {
            world.dies_at(point);
        }
        assert_eq!(own_versions(world), [INBOX_VERSION, OUTBOX_VERSION]);
        self.hosts[index] = Host {
            world,
            release: Current,
            agent: Current.launch(world),
        };
    }

    fn migrate(&self, index: usize) {
        let world = self.hosts[index].world;
        assert_eq!(version(&world.path("app.db")), self.old_versions[1]);
        Current.run(world, &["migrate", "app"]);
        assert_eq!(version(&world.path("app.db")), OUTBOX_VERSION);
    }
}

fn old_host(release: Release, server: &Server, vendor: &World, journal_mode: &str) -> World {
    let source = source_settings(server);
    let world = release.world(&format!(
        "threads = {THREADS}\nreference_header = ''\nclose_after_unknown = 0\n{source}"
    ));
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("the settings");
    let [own_url, shared_url] =
        [&world, vendor].map(|world| format!("http://{}/", world.vendor.address()));
    world.write("onceward.toml", &settings.replace(&own_url, &shared_url));
    world.write("app.db", "");
    query(
        &world.path("app.db"),
        &format!("PRAGMA journal_mode = {journal_mode}"),
    );
    execute(
        &world.path("app.db"),
        "CREATE TABLE orders (id INTEGER PRIMARY KEY)",
    );
    release.run(&world, &["source", "add", "app", "app.db"]);
    world
}

#[test]
#[ignore = "needs PostgreSQL and release 0.1.0"]
fn every_message_is_sent_once_or_visible_as_error() {
    upgrade_under_load(Old);
}

#[test]
#[ignore = "needs PostgreSQL and the previous release"]
fn so_it_is_from_the_previous_release() {
    upgrade_under_load(Previous);
}

/// The format version of the shared outbox. Version 1 does not store it.
fn shared_version(server: &Server) -> String {
    match &*server.sql("SELECT to_regclass('onceward.schema_version')") {
        "" => "1".into(),
        _ => server.sql("SELECT version FROM onceward.schema_version"),
    }
}

fn upgrade_under_load(release: Release) {
    let (begun, seed) = (Instant::now(), variable("UPGRADE_SEED", 1));
    println!("UPGRADE_SEED={seed}");
    let vendor = World::new();
    vendor.faults(&[&format!("every={LOST_RESPONSE_EVERY},reset"), "delay=5ms"]);
    let server = server_with(&release.run(&vendor, &["schema", "--postgres"]));
    let old_shared_version = shared_version(&server);
    let worlds =
        ["WAL", "DELETE"].map(|journal_mode| old_host(release, &server, &vendor, journal_mode));
    let files = worlds
        .iter()
        .flat_map(|world| [world.database("outbox"), world.path("app.db")]);
    let outboxes: Vec<Outbox<'_>> = files
        .map(Outbox::File)
        .chain([Outbox::Postgres(&server)])
        .collect();
    let (ledger, kills) = (vendor.vendor.ledger(), AtomicU64::new(0));
    let hosts = worlds.each_ref().map(|world| Host {
        world,
        release,
        agent: release.start(world),
    });
    let mut fleet = Fleet {
        hosts,
        old_versions: own_versions(&worlds[0]),
        ledger,
        kills: &kills,
        random: fastrand::Rng::with_seed(seed),
    };

    let inserted = std::thread::scope(|scope| {
        let (producing, stop) = channel();
        let producer = scope.spawn(|| produce(&outboxes, ledger, &kills, stop));
        fleet.run_stage("both hosts on the earlier release");
        fleet.upgrade(0);
        fleet.run_stage("one host upgraded");
        fleet.migrate(0);
        Current.refuses(&worlds[0], &["migrate", "shop"]);
        assert_eq!(shared_version(&server), old_shared_version);
        fleet.run_stage("PostgreSQL waits for the other host");
        fleet.upgrade(1);
        fleet.run_stage("both hosts upgraded");
        fleet.migrate(1);
        Current.run(&worlds[1], &["migrate", "shop", "--refuse-old-agents"]);
        assert_eq!(shared_version(&server), POSTGRES_VERSION.to_string());
        fleet.run_stage("old agents refused");
        drop(producing);
        producer.join().expect("no insert fails")
    });
    for outbox in &outboxes {
        let unfinished = "SELECT count(*) FROM outbox WHERE status NOT IN ('SENT', 'ERROR')";
        wait("every message is SENT or ERROR", || {
            outbox.query(unfinished) == "0"
        });
    }
    fleet.hosts.into_iter().for_each(|host| host.agent.stop());

    let errors = compare_with_vendor(&outboxes, &worlds, ledger, inserted);
    let (totals, kills) = (ledger.totals(), kills.into_inner());
    let lost_responses = totals.arrived / LOST_RESPONSE_EVERY;
    println!(
        "{inserted} messages, {kills} kills under load, {lost_responses} lost responses: \
         {} SENT, {errors} ERROR, {} requests, {} duplicates, {} s",
        inserted - errors,
        totals.arrived,
        totals.repeated,
        begun.elapsed().as_secs()
    );
    assert!(
        errors <= lost_responses + THREADS * kills,
        "kills and lost responses do not explain all ERRORs"
    );
}

/// Checks every row against the vendor's count, and returns the number of ERRORs.
fn compare_with_vendor(
    outboxes: &[Outbox<'_>],
    worlds: &[World],
    ledger: &Ledger,
    inserted: u64,
) -> u64 {
    let list = |world| {
        Current.run(
            world,
            &["queue", "--trouble", "--json", "--limit", "100000"],
        )
    };
    let trouble: String = worlds.iter().map(list).collect();
    let (mut rows, mut requests, mut errors) = (0, 0, 0);
    for outbox in outboxes {
        for row in outbox.query("SELECT dedup_key, status FROM outbox").lines() {
            let (key, status) = row.split_once('|').expect("two columns");
            let counts = ledger.counts(key);
            assert!(counts.arrived <= 1, "{key} was sent twice: {counts:?}");
            if status == "ERROR" {
                assert!(
                    trouble.contains(&format!("\"{key}\"")),
                    "no agent lists the ERROR {key}"
                );
                errors += 1;
            } else {
                assert_eq!((status, counts.accepted), ("SENT", 1), "{key}");
            }
            rows += 1;
            requests += u64::from(counts.arrived);
        }
    }
    assert_eq!((rows, requests), (inserted, ledger.totals().arrived));
    errors
}
