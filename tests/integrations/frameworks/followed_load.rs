//! An application at its framework's defaults fails no transaction beside an agent that follows its
//! database.
//!
//! The two run as different users, and the agent can only read the folder `data`. The test itself
//! never opens the database, because its connection would keep the WAL in place.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::fs::MetadataExt;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use super::app::App;
use super::followed::{DJANGO, KNEX, PDO, Recipe};
use crate::support::{Agent, load, programs, side_by_side, wait};

const AGENT: u32 = 54321;
const SHOP: u32 = 54322;

/// Runs a shell line in `data` as the application's user. Its capability to read any file reaches
/// frameworks that are installed in root's home directory, and permits no write.
fn as_shop(app: &App, line: &str) -> Command {
    let mut command = programs::command(programs::find("setpriv"));
    command
        .args([format!("--reuid={SHOP}"), format!("--regid={SHOP}")])
        .args([
            "--clear-groups",
            "--inh-caps=+dac_read_search",
            "--ambient-caps=+dac_read_search",
        ])
        .args(["sh", "-ec", &format!("cd data; {line}")])
        .current_dir(app.folder.path());
    command
}

#[track_caller]
fn sqlite3(app: &App, sql: &str) -> String {
    let mut command = as_shop(app, r#"sqlite3 -bail -cmd '.timeout 30000' app.db "$SQL""#);
    app.run(command.env("SQL", sql)).trim().to_owned()
}

/// The agent's user owns everything but `data`, which it can read through its group.
fn separate_users(app: &App) {
    let mut script = programs::command("sh");
    script
        .env("PROGRAM", programs::onceward())
        .arg("-ec")
        .arg(format!(
            r#"chown -hR {AGENT}:{AGENT} .; chmod 755 .
           install -m 755 "$PROGRAM" onceward
           install -d -o {SHOP} -g {AGENT} -m 2750 data
           install -o {SHOP} -g {AGENT} -m 640 app.db data/"#
        ));
    app.run(&mut script);
}

/// Runs the copy of the program, because the build directory may be closed to the agent's user.
fn as_agent(app: &App, arguments: &[&str]) -> Command {
    let original = app.program(arguments);
    let mut command = programs::command(app.path("onceward"));
    command
        .args(original.get_args())
        .stdin(Stdio::null())
        .uid(AGENT)
        .gid(AGENT);
    command.envs(
        original
            .get_envs()
            .filter_map(|(name, value)| Some((name, value?))),
    );
    command
}

fn start_agent(app: &App) -> Agent {
    app.run(&mut as_agent(
        app,
        &["source", "add", "shop", "data/app.db", "--follow"],
    ));
    let mut agent = app.spawn(as_agent(app, &["run"]));
    wait("the agent is ready", || {
        assert!(agent.ended().is_none(), "the agent has ended");
        agent.log().contains(" is ready")
    });
    agent
}

#[track_caller]
fn assert_no_file_of_the_agent(app: &App) {
    for entry in app.path("data").read_dir().expect("listed").flatten() {
        // A journal can disappear after it was listed.
        assert!(
            !entry.metadata().is_ok_and(|file| file.uid() == AGENT),
            "{entry:?} belongs to the agent"
        );
    }
}

/// `script` takes `load COUNT`. It prints `ready`, waits for the end of its input, and prints a
/// line for each failed transaction.
fn assert_no_failure(recipe: &Recipe, script: &str, journal_mode: &str) {
    let (transactions, backlog) = (load::size(150, 1_000), load::size(150, 1_000));
    let app = recipe.install();
    separate_users(&app);
    // `.backup` copies 100 pages at a time, and starts again after each write by another
    // connection. The catalogue needs several steps.
    sqlite3(
        &app,
        &format!(
            "PRAGMA journal_mode = {journal_mode};
             CREATE TABLE orders (id INTEGER PRIMARY KEY, number INTEGER);
             CREATE TABLE catalogue AS SELECT zeroblob(1000000) AS picture"
        ),
    );
    let agent = start_agent(&app);
    let arrived = || app.vendor.ledger().totals().arrived;

    let mut command = as_shop(&app, &format!("exec {script} load {transactions}"));
    let mut shop = command
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .expect("it runs");
    let mut output = BufReader::new(shop.stdout.take().expect("piped"));
    assert_eq!(
        output
            .by_ref()
            .lines()
            .next()
            .and_then(Result::ok)
            .as_deref(),
        Some("ready")
    );

    app.faults(&["every=1,delay=100ms"]); // the backlog outlasts the application's run
    sqlite3(
        &app,
        &format!(
            "INSERT INTO onceward_log (created_at_ms, dedup_key, kind, recipient, payload, action)
             SELECT {}, 'backlog-' || value, 'K', '01000000001', '{{}}', '' FROM generate_series(1, {backlog})",
            app.now_ms()
        ),
    );
    wait("the drain begins", || arrived() > 0);
    sqlite3(&app, ".backup backup.db");
    let (began, arrived_before) = (Instant::now(), arrived());
    assert!(
        arrived_before < backlog,
        "the backlog was sent before the application began"
    );

    drop(shop.stdin.take());
    let failures = std::thread::spawn(move || std::io::read_to_string(output).expect("text"));
    let mut backups = 0;
    while !failures.is_finished() {
        sqlite3(&app, ".backup backup.db");
        backups += 1;
        assert_no_file_of_the_agent(&app);
        // leaves time in which only the application has the file open
        std::thread::sleep(Duration::from_millis(200));
    }
    let (time, sent) = (began.elapsed(), arrived() - arrived_before);
    assert!(shop.wait().expect("a child").success());
    assert_eq!(
        failures.join().expect("read"),
        "",
        "failed transactions in journal mode {journal_mode}"
    );
    println!(
        "{script}, {journal_mode}: {transactions} transactions in {time:.1?}, beside {sent} requests and {backups} backups"
    );

    app.faults(&[]);
    let total = backlog + transactions;
    wait("every message is sent", || {
        app.count("SENT") as u64 == total
    });
    agent.stop();
    let totals = app.vendor.ledger().totals();
    assert_eq!((totals.messages, totals.arrived), (total, total));
    assert_no_file_of_the_agent(&app);
    let state = sqlite3(
        &app,
        "SELECT count(*), journal_mode FROM orders, pragma_journal_mode",
    );
    assert_eq!(state, format!("{transactions}|{journal_mode}"));
    assert_eq!(
        app.run(&mut as_shop(
            &app,
            "sqlite3 backup.db 'PRAGMA integrity_check'"
        )),
        "ok\n"
    );
}

fn assert_in_both_journal_modes(recipe: &Recipe, script: &str) {
    programs::require_root();
    side_by_side(["delete", "wal"], |journal_mode| {
        assert_no_failure(recipe, script, journal_mode)
    });
}

#[test]
#[ignore = "needs root, sqlite3 and Django"]
fn django_fails_no_transaction() {
    assert_in_both_journal_modes(&DJANGO, "python3 ../followed_django.py");
}

#[test]
#[ignore = "needs root, sqlite3, Node.js 26 and Knex"]
fn knex_fails_no_transaction() {
    assert_in_both_journal_modes(&KNEX, "node --experimental-strip-types ../followed-knex.ts");
}

#[test]
#[ignore = "needs root, sqlite3 and PHP with pdo_sqlite"]
fn pdo_fails_no_transaction_with_a_connection_for_each_request() {
    assert_in_both_journal_modes(&PDO, "php ../followed_pdo.php");
}
