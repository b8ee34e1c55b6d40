//! More than a year of ordinary days, to see whether memory and files level off. It needs the simulated clock of a debug build.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::time::{Duration, Instant};

use onceward_sandbox::{Options, Sandbox};
use rusqlite::Connection;

use crate::folder::{Agent, Folder};

/// Keys are kept for 400 days, so the files can level off only after that.
const DAYS: u32 = 460;
const PER_DAY: u32 = 500;
const DAY_MS: u64 = 86_400_000;
const INSERT_DAY: &str = "
    WITH RECURSIVE n (i) AS (SELECT ?1 * ?2 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < (?1 + 1) * ?2)
    INSERT INTO outbox (dedup_key, kind, recipient, payload, created_at_ms)
    SELECT 'ORDER_READY:' || i, 'ORDER_READY', printf('0105555%04d', i * 7919 % 10000),
           json_object('text', printf('Your order %d is ready. Please collect it at the counter by 20:00.', i)), ?3 FROM n";

struct Clock<'a> {
    folder: &'a Path,
    skipped_ms: u64,
}

impl Clock<'_> {
    fn skip(&mut self, ms: u64) {
        self.skipped_ms += ms;
        let new = self.folder.join("skipped.new");
        std::fs::write(&new, self.skipped_ms.to_string())
            .and_then(|()| std::fs::rename(new, self.folder.join("skipped")))
            .expect("written");
    }

    /// Lets time pass quickly until the query returns true.
    fn wait_for(&mut self, inbox: &Connection, sql: &str) {
        let end = Instant::now() + Duration::from_secs(120);
        while !inbox.query_row(sql, [], |row| row.get::<_, bool>(0)).expect("the query runs") {
            assert!(Instant::now() < end, "it did not happen: {sql}");
            self.skip(1_000);
            std::thread::sleep(Duration::from_millis(25));
        }
    }
}

pub fn run() {
    if !cfg!(debug_assertions) {
        return println!("the soak needs a debug build: bench/run soak");
    }
    let vendor =
        Sandbox::start(Options { report_delay: Duration::ZERO, ..Options::default() }).expect("started");
    let folder = Folder::new(vendor.address(), 5);
    let path = folder.dir.path().canonicalize().expect("exists");
    configure(&path, &vendor);
    std::fs::write(path.join("steady"), "1").expect("written");
    let agent = folder.agent_with(&[
        ("ONCEWARD_SKIPPED_FILE", path.join("skipped")),
        ("ONCEWARD_CLOCK_STEADY_FILE", path.join("steady")),
    ]);
    let (outbox, inbox) = (folder.outbox(), folder.open("inbox/inbox.db"));
    let mut clock = Clock { folder: &path, skipped_ms: 0 };

    println!(
        "| day | heap MB | mapped MB | descriptors | inbox.db MB | outbox.db MB | WALs MB | messages kept |"
    );
    println!("|---|---|---|---|---|---|---|---|");
    let days = std::env::var("SOAK_DAYS").map_or(DAYS, |days| days.parse().expect("a number"));
    for day in 1..=days {
        let now_ms = onceward::clock::wall_ms() + clock.skipped_ms as i64;
        outbox.execute(INSERT_DAY, (day, PER_DAY, now_ms)).expect("inserted");
        clock.wait_for(
            &inbox,
            &format!(
                "SELECT ifnull(sum(count), 0) >= {} FROM tally WHERE day = '' AND status = 'DELIVERED'",
                day * PER_DAY
            ),
        );
        // A real day gives retention 86,400 steps, and a simulated one only a few.
        let (wiped, deleted) = (day.saturating_sub(33) * PER_DAY, day.saturating_sub(404) * PER_DAY);
        let has_caught_up = format!(
            "SELECT NOT EXISTS (SELECT 1 FROM inbox WHERE id = {wiped} AND fingerprint IS NULL) AND (SELECT min(id) FROM inbox) > {deleted}"
        );
        clock.wait_for(&inbox, &has_caught_up);
        clock.skip(DAY_MS - clock.skipped_ms % DAY_MS);
        if [1, 10, 30].contains(&day) || day % 50 == 0 || day > 400 && day % 20 == 0 {
            std::thread::sleep(Duration::from_secs(10)); // retention, and the rebuild that follows it
            print_row(day, &agent, &path, &inbox);
        }
    }
    agent.stop();
    let totals = vendor.ledger().totals();
    assert_eq!((totals.accepted, totals.repeated), (u64::from(days * PER_DAY), 0));
}

/// The settings of `init`, with this vendor and without a rate limit.
fn configure(folder: &Path, vendor: &Sandbox) {
    let settings = onceward::config::sample(&folder.join("state"), &folder.join("socket"))
        .replace("127.0.0.1:7790", &vendor.address().to_string())
        .replace("\"20/s\"", "\"\"");
    std::fs::write(folder.join("onceward.toml"), settings).expect("written");
    let password = folder.join(onceward::config::SAMPLE_PASSWORD_FILE);
    std::fs::write(&password, "secret")
        .and_then(|()| std::fs::set_permissions(&password, PermissionsExt::from_mode(0o600)))
        .expect("written");
}

fn print_row(day: u32, agent: &Agent, folder: &Path, inbox: &Connection) {
    let file = |name: &str| {
        std::fs::metadata(folder.join("state").join(name)).map_or(0.0, |file| file.len() as f64 / 1e6)
    };
    let kept: u32 = inbox.query_row("SELECT count(*) FROM inbox", [], |row| row.get(0)).expect("counted");
    println!(
        "| {day} | {:.1} | {:.1} | {} | {:.1} | {:.1} | {:.1} | {kept} |",
        agent.megabytes("RssAnon:"),
        agent.megabytes("RssFile:"),
        agent.descriptors(),
        file("inbox/inbox.db"),
        file("outbox/outbox.db"),
        file("inbox/inbox.db-wal") + file("outbox/outbox.db-wal"),
    );
}
