//! More than a year of ordinary days, to see whether memory and files level off. It needs the
//! simulated clock of a debug build.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;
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

/// One is parked, and the other is held because it repeats an order's text.
const INSERT_UNDECIDED: &str = "
    INSERT INTO outbox (dedup_key, kind, recipient, payload, created_at_ms, destination, ordering_key)
    SELECT 'UNDECIDED:' || value || dedup_key, kind, recipient, payload, created_at_ms, value, recipient || value
      FROM (SELECT * FROM outbox ORDER BY id DESC LIMIT 1), json_each('[\"unknown\", \"bizppurio\"]')";
const APPOINTMENTS_PER_DAY: u32 = 5;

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
        while !inbox
            .query_row(sql, [], |row| row.get::<_, bool>(0))
            .expect("the query runs")
        {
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
    let vendor = Sandbox::start(Options {
        report_delay: Duration::ZERO,
        ..Options::default()
    })
    .expect("started");
    let folder = Folder::new(vendor.address(), 5);
    let path = folder.dir.path().canonicalize().expect("exists");
    configure(&path, &vendor);
    std::fs::write(path.join("steady"), "1").expect("written");
    let agent = folder.agent_with(&[
        ("ONCEWARD_SKIPPED_FILE", path.join("skipped")),
        ("ONCEWARD_CLOCK_STEADY_FILE", path.join("steady")),
    ]);
    let (outbox, inbox) = (folder.outbox(), folder.open("inbox/inbox.db"));
    let mut clock = Clock {
        folder: &path,
        skipped_ms: 0,
    };

    println!(
        "| day | heap MB | mapped MB | descriptors | inbox.db MB | outbox.db MB | WALs MB | messages kept |"
    );
    println!("|---|---|---|---|---|---|---|---|");
    let days = std::env::var("SOAK_DAYS").map_or(DAYS, |days| days.parse().expect("a number"));
    for day in 1..=days {
        let now_ms = onceward::internal::clock::wall_ms() + clock.skipped_ms as i64;
        outbox
            .execute(INSERT_DAY, (day, PER_DAY, now_ms))
            .expect("inserted");
        if day % 7 == 0 {
            outbox.execute(INSERT_UNDECIDED, []).expect("inserted");
        }
        let delivered = format!(
            "SELECT count(delivery) = {PER_DAY} FROM inbox WHERE id > (SELECT max(id) - 1000 FROM inbox) AND created_at_ms = {now_ms}"
        );
        clock.wait_for(&inbox, &delivered);
        update_reminders(&folder, now_ms);

        // A real day gives retention 86,400 steps, and a simulated one only a few.
        clock.wait_for(&inbox, &is_within_retention(now_ms));
        clock.skip(DAY_MS - clock.skipped_ms % DAY_MS);
        if [1, 10, 30].contains(&day) || day % 50 == 0 || day > 400 && day % 20 == 0 {
            // retention, and the rebuild that follows it
            std::thread::sleep(Duration::from_secs(10));
            print_row(day, &agent, &path, &inbox);
        }
    }
    agent.stop();
    let totals = vendor.ledger().totals();
    assert!(
        totals.accepted
            >= u64::from(days * PER_DAY + days.saturating_sub(3) * APPOINTMENTS_PER_DAY)
    );
    assert_eq!(totals.repeated, 0);

    let age = "SELECT ((SELECT max(created_at_ms) FROM outbox) - min(created_at_ms)) / 86400000 FROM outbox WHERE recipient <> '' OR ordering_key NOT NULL";
    let oldest: u32 = outbox.query_row(age, [], |row| row.get(0)).expect("read");
    println!(
        "{} sent, none twice. The oldest text in outbox.db has {oldest} days",
        totals.accepted
    );
    assert!(oldest <= 125);
}

/// A query. Each step of retention may take a day longer than its period: 90 days undecided, 30
/// finished, and 400 for a key.
fn is_within_retention(now_ms: i64) -> String {
    // A text may be wiped on day 34, and its key is deleted 371 days later.
    let [finished, undecided, key] = [33, 124, 405].map(|days| now_ms - days * DAY_MS as i64);
    format!(
        "SELECT NOT EXISTS (SELECT 1 FROM inbox
           WHERE (recipient <> '' OR ordering_key NOT NULL) AND (created_at_ms < {undecided} OR status = 'SENT' AND updated_at_ms < {finished})
              OR status = 'SENT' AND updated_at_ms < {key})
         AND NOT EXISTS (SELECT 1 FROM sheet_row WHERE unixepoch(appointment) * 1000 < {finished})"
)
}

/// Uploads the appointments of the next three days.
fn update_reminders(folder: &Folder, now_ms: i64) {
    let mut csv = "Name,Phone,Visit\n".to_owned();
    for days in 2..5 {
        let date = jiff::Timestamp::from_millisecond(now_ms + days * DAY_MS as i64)
            .expect("valid")
            .strftime("%F");
        for patient in 0..APPOINTMENTS_PER_DAY {
            csv += &format!("Patient {patient},0106666000{patient},{date} 20:00\n");
        }
    }

    let path = folder.dir.path().canonicalize().expect("exists");
    std::fs::write(path.join("book.csv"), csv).expect("written");
    let done = Command::new(crate::folder::program())
        .current_dir(&path)
        .envs([
            ("ONCEWARD_CONFIG", "onceward.toml"),
            ("ONCEWARD_SKIPPED_FILE", "skipped"),
            ("ONCEWARD_CLOCK_STEADY_FILE", "steady"),
        ])
        .args([
            "send",
            "book.csv",
            "--batch",
            "book",
            "--text",
            "#{Name}: #{Visit}",
            "--at-column",
            "Visit",
        ])
        .args([
            "--before",
            "3d",
            "--at",
            "9:00",
            "--update",
            "--cancel-most",
            "--yes",
        ])
        .output()
        .expect("it runs");
    assert!(done.status.success(), "{done:?}");
}

/// The settings of `init` with the safe branch's retention, this vendor, and neither a rate limit
/// nor quiet hours.
fn configure(folder: &Path, vendor: &Sandbox) {
    let settings =
        onceward::internal::config::sample(&folder.join("state"), &folder.join("socket"))
            .replace("127.0.0.1:7790", &vendor.address().to_string())
            .replace("\"20/s\"", "\"\"")
            .replace("#[retention]\n#", "[retention]\n")
            .replace("quiet_hours", "#quiet_hours");
    std::fs::write(folder.join("onceward.toml"), settings).expect("written");
    let password = folder.join(onceward::internal::config::SAMPLE_PASSWORD_FILE);
    std::fs::write(&password, "secret")
        .and_then(|()| std::fs::set_permissions(&password, PermissionsExt::from_mode(0o600)))
        .expect("written");
}

fn print_row(day: u32, agent: &Agent, folder: &Path, inbox: &Connection) {
    let file = |name: &str| {
        std::fs::metadata(folder.join("state").join(name))
            .map_or(0.0, |file| file.len() as f64 / 1e6)
    };
    let kept: u32 = inbox
        .query_row("SELECT count(*) FROM inbox", [], |row| row.get(0))
        .expect("counted");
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
