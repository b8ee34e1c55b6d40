//! A world for one test: a folder, the stand-in vendor in this process, and the real program as a
//! child.
//!
//! ```
//! let world = World::new();
//! let id = world.insert("ORDER:7");
//! let agent = world.start();
//! world.ends(&id, "SENT", 1);
//! agent.stop();
//! ```
//!
//! Tests wait for what should happen, never for time to pass. If one fails, it prints what the
//! agent said and what is in the databases.

#![allow(dead_code, reason = "each test uses its part of it")]

pub mod litestream;
pub mod load;
pub mod manual;
pub mod ports;
pub mod programs;
pub mod restic;
mod waiting;

use std::fs::{File, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::OnceLock;
use std::time::Duration;

use onceward_sandbox::{Options, Sandbox};
use rusqlite::types::{FromSql, ValueRef};
use rusqlite::{Connection, OpenFlags, OptionalExtension};

#[allow(unused_imports, reason = "each test uses its part of it")]
pub use self::waiting::{SOON, wait, wait_limit};

/// 1 January 2100, for a fixed clock that must not fall behind the real one.
pub const FAR_AHEAD_MS: i64 = 4_102_444_800_000;

/// Runs independent cases at once, so that a test with many does not keep its binary waiting.
pub fn side_by_side<T: Send>(cases: impl IntoIterator<Item = T>, test: impl Fn(T) + Sync) {
    std::thread::scope(|scope| {
        for case in cases {
            scope.spawn(|| test(case));
        }
    });
}

/// Runs one statement and formats its result as psql and sqlite3 do: a line for each row, with `|`
/// between columns.
pub fn rows_as_text(connection: &Connection, sql: &str) -> rusqlite::Result<String> {
    let text = |value: ValueRef<'_>| match value {
        ValueRef::Null => String::new(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(number) => number.to_string(),
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => {
            String::from_utf8_lossy(bytes).into_owned()
        }
    };
    let mut statement = connection.prepare(sql)?;
    let columns = statement.column_count();
    let lines = statement.query_map([], |row| {
        Ok((0..columns)
            .map(|column| text(row.get_ref_unwrap(column)))
            .collect::<Vec<_>>()
            .join("|"))
    })?;
    Ok(lines.collect::<rusqlite::Result<Vec<_>>>()?.join("\n"))
}

/// A time zone in which no day ends during a test. It stays the same when an hour ends.
pub fn zone_at_noon() -> String {
    static UTC_HOUR: OnceLock<i64> = OnceLock::new();
    let utc_hour = UTC_HOUR.get_or_init(|| onceward::internal::clock::wall_ms() / 3_600_000 % 24);
    format!("Etc/GMT{:+}", utc_hour - 12)
}

/// The rule for a test that is not about a vendor's responses.
pub const ANY_2XX: &str = "accepted = { status = ['2xx'] }";

/// Adds [`ANY_2XX`] to each destination that would stay closed without it.
fn with_accepted(settings: &str) -> String {
    const HEADER: &str = "[[destination]]";
    let has_line = |text: &str, start: &str| {
        text.lines()
            .any(|line| line.trim_start().starts_with(start))
    };

    let complete = |section: &str| {
        let own_keys = section.split("[destination.").next().unwrap_or_default();
        let has_rule = has_line(section, "accepted") || section.contains("destination.accepted");
        if has_line(own_keys, "body =") && !has_rule {
            format!("\n{ANY_2XX}{section}")
        } else {
            section.to_owned()
        }
    };
    Vec::from_iter(settings.split(HEADER).map(complete)).join(HEADER)
}

pub struct World {
    pub folder: tempfile::TempDir,
    pub vendor: Sandbox,
}

impl World {
    /// With one destination, `gateway`, which takes any JSON.
    pub fn new() -> Self {
        Self::with("")
    }

    /// `settings` are further ones of `gateway`; other sections may follow. `VENDOR` stands for the
    /// vendor's address.
    pub fn with(settings: &str) -> Self {
        let options = Options {
            report_delay: Duration::ZERO,
            ..Options::default()
        };
        let vendor = Sandbox::start(options).expect("the vendor starts");
        let world = Self {
            folder: tempfile::tempdir().expect("a folder"),
            vendor,
        };
        world.write("password", "secret");
        std::fs::set_permissions(world.path("password"), Permissions::from_mode(0o600))
            .expect("set");
        world.write("steady", "1"); // the clock is trusted after a millisecond without a jump
        world.configure(settings);
        let init = world.command(&["init"]);
        assert_eq!(init.code, 0, "{}", init.text());
        world
    }

    /// Writes the settings, as [`World::with`] does. A destination with a `body` and no `accepted`
    /// gets [`ANY_2XX`], and Twilio gets the region that it requires.
    pub fn configure(&self, settings: &str) {
        let region = if settings.contains("type = 'twilio'") {
            "region = 'KR'\n"
        } else {
            ""
        };
        let text = format!(
            "[agent]\nstate_dir = 'state'\n{region}[listen]\nsocket = '{}'\n[[route]]\nkind = '*'\ndestination = 'gateway'\n
             [[destination]]\nname = 'gateway'\ntype = 'http'\nurl = 'http://VENDOR/send'\n{settings}\n",
            self.path("socket").display()
        );
        self.write(
            "onceward.toml",
            &with_accepted(&text).replace("VENDOR", &self.vendor.address().to_string()),
        );
    }

    /// Replaces the vendor's faults.
    pub fn faults(&self, faults: &[&str]) {
        self.vendor.set_faults(
            faults
                .iter()
                .map(|fault| fault.parse().expect("a fault"))
                .collect(),
        );
    }

    /// Inserts a message as a program would, and tells its id. Doing it again changes nothing.
    pub fn insert(&self, key: &str) -> String {
        self.insert_with(key, &[])
    }

    /// The same with further columns, each with its value in SQL.
    pub fn insert_with(&self, key: &str, more: &[(&str, &str)]) -> String {
        let mut columns = vec![
            ("dedup_key", format!("'{key}'")),
            ("kind", "'K'".into()),
            ("recipient", "'01000000001'".into()),
            ("payload", "'{}'".into()),
            ("created_at_ms", self.now_ms().to_string()),
        ];
        for (name, value) in more {
            columns.retain(|(known, _)| known != name);
            columns.push((name, (*value).to_owned()));
        }
        let (names, values): (Vec<&str>, Vec<String>) = columns.into_iter().unzip();
        let outbox = self.open("outbox");
        let insert = format!(
            "INSERT INTO outbox ({}) VALUES ({}) ON CONFLICT (dedup_key) DO NOTHING",
            names.join(", "),
            values.join(", ")
        );
        outbox.execute(&insert, []).expect("inserted");
        let id = outbox.query_row(
            "SELECT message_id FROM outbox WHERE dedup_key = ?1",
            [key],
            |row| row.get(0),
        );
        id.expect("it is there")
    }

    /// Waits until a message has ended so, and the vendor has got so many requests for it. The
    /// inbox and the outbox must say the same, and whoever asks for trouble must see it if it needs
    /// a person.
    #[track_caller]
    pub fn ends(&self, id: &str, status: &str, requests: u32) {
        let in_outbox = if matches!(status, "HELD" | "PARKED") {
            "PUBLISHED"
        } else {
            status
        };
        wait(&format!("{id} is {status}"), || {
            // Other content under a known key has no row of its own in the outbox.
            let told = self.told(id);
            let current = self.status(id);
            assert!(
                self.can_become(id, &current, status),
                "{id} is {current}, and can never become {status}"
            );
            current == status && (told.is_empty() || told == in_outbox)
        });
        assert_eq!(
            self.requests(id),
            requests,
            "requests for {id}, which is {status}"
        );
        let trouble = self.command(&["queue", "--trouble", "--json", "--limit", "1000"]);
        let answer: serde_json::Value = serde_json::from_str(&trouble.out).expect("JSON");
        let listed = answer["messages"]
            .as_array()
            .expect("a list")
            .iter()
            .find(|one| one["message_id"] == id);

        // Its report can arrive at any moment.
        let is_reported = |one: &serde_json::Value| {
            one["delivery"] == "UNDELIVERED" || one["reason_code"] == "NO_RESULT"
        };
        let needs_you = match status {
            "ERROR" | "HELD" | "PARKED" => true,
            "FAILED" | "EXPIRED" => self.is_open_failure(id),
            "SENT" => listed.is_some_and(is_reported),
            _ => false,
        };
        assert_eq!(
            listed.is_some(),
            needs_you,
            "{id} is {status}, and a person sees:\n{}",
            trouble.text()
        );
    }

    /// Whether the trigger `inbox_move` leaves a way from one status to the other.
    fn can_become(&self, id: &str, current: &str, expected: &str) -> bool {
        match current {
            _ if current == expected => true,
            "SENT" | "SKIPPED" | "EXPIRED" => false,
            "FAILED" => expected == "SENT",
            "CANCELLED" => {
                let sql = format!(
                    "SELECT status <> 'CANCELLED' OR ifnull(reason, '') GLOB 'ROW_REMOVED:*'
                         OR EXISTS (SELECT 1 FROM doubt WHERE message = inbox.id)
                       FROM inbox WHERE message_id = '{id}'"
                );
                self.ask("inbox", &sql) != Some(false)
            }
            _ => true,
        }
    }

    /// Whether a rejected or expired message is recent, and nobody has settled, handled or resent
    /// it.
    fn is_open_failure(&self, id: &str) -> bool {
        let since_ms = (self.now_ms() / 86_400_000 - 7) * 86_400_000;
        let sql = format!(
            "SELECT count(*) FROM inbox WHERE message_id = '{id}' AND updated_at_ms > {since_ms}
                AND NOT (status = 'FAILED' AND coalesce(reason, '') GLOB 'SETTLE:*')
                AND NOT EXISTS (SELECT 1 FROM fact WHERE subject = message_id AND fact.kind = 'HANDLED' AND value IN ('REJECTED', 'EXPIRED'))
                AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.parent = inbox.dedup_key
                                   AND copy.role = 'COPY' AND copy.status NOT IN ('CANCELLED', 'SKIPPED'))"
        );
        self.ask("inbox", &sql) == Some(1)
    }

    /// How a message stands in the inbox; empty if it is not there.
    pub fn status(&self, id: &str) -> String {
        self.ask(
            "inbox",
            &format!("SELECT status FROM inbox WHERE message_id = '{id}'"),
        )
        .unwrap_or_default()
    }

    /// What its outbox says of it.
    pub fn told(&self, id: &str) -> String {
        self.ask(
            "outbox",
            &format!("SELECT status FROM outbox WHERE message_id = '{id}'"),
        )
        .unwrap_or_default()
    }

    /// Requests that the vendor got for a message, without those that it certainly refused.
    pub fn requests(&self, id: &str) -> u32 {
        let counts = self.vendor.ledger().counts(id);
        counts.arrived - counts.refused
    }

    /// How many messages stand so in the inbox.
    #[track_caller]
    pub fn count(&self, status: &str) -> i64 {
        self.ask(
            "inbox",
            &format!("SELECT count(*) FROM inbox WHERE status = '{status}'"),
        )
        .expect("a count")
    }

    /// One value out of `inbox` or `outbox`. `None` if there is no row, or the value is NULL. A
    /// query that fails, fails the test.
    #[track_caller]
    pub fn ask<T: FromSql>(&self, database: &str, sql: &str) -> Option<T> {
        self.refuse_aging_view(sql);
        let connection = waiting::connection(&self.database(database), || self.open(database));
        match connection.query_row(sql, [], |row| row.get(0)).optional() {
            Ok(value) => value.flatten(),
            Err(error) => panic!("{sql}: {error}"),
        }
    }

    /// All rows of a query, as [`rows_as_text`] formats them.
    #[track_caller]
    pub fn rows(&self, database: &str, sql: &str) -> String {
        self.refuse_aging_view(sql);
        rows_as_text(
            &waiting::connection(&self.database(database), || self.open(database)),
            sql,
        )
        .expect(sql)
    }

    /// Fails today for a test that would fail, or prove nothing, once its fixed date has passed.
    #[track_caller]
    fn refuse_aging_view(&self, sql: &str) {
        let has_fixed_clock = || self.number("built") != 0;
        if sql.contains(" v_") && has_fixed_clock() {
            assert!(
                self.now_ms() >= FAR_AHEAD_MS,
                "a view reads the real clock, so fix the agent's at FAR_AHEAD_MS or later: {sql}"
            );
        }
    }

    /// Opens `inbox` or `outbox`, as anybody could.
    #[track_caller]
    pub fn open(&self, database: &str) -> Connection {
        let path = self.database(database);
        let connection = Connection::open_with_flags(&path, OpenFlags::SQLITE_OPEN_READ_WRITE);
        let connection = connection.unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        connection.busy_timeout(SOON).expect("set");
        connection
    }

    /// Where `inbox` or `outbox` lies.
    pub fn database(&self, name: &str) -> PathBuf {
        self.path(&format!("state/{name}/{name}.db"))
    }

    /// A file in the folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Writes a file at once, so that nobody reads half of it.
    pub fn write(&self, name: &str, text: &str) {
        let new = self.path(&format!("{name}.new"));
        std::fs::write(&new, text)
            .and_then(|()| std::fs::rename(&new, self.path(name)))
            .expect("written");
    }

    /// Lets time pass for the program.
    pub fn skip(&self, time: Duration) {
        self.write(
            "skipped",
            &(self.number("skipped") + time.as_millis() as i64).to_string(),
        );
    }

    /// Lets the time pass in which a request without a response can still reach the vendor.
    pub fn outwait_requests(&self) {
        self.skip(Duration::from_secs(120));
    }

    /// Like [`wait`], for something that the program does after a pause: a second passes for it
    /// with each look.
    #[track_caller]
    pub fn hurry(&self, what: &str, mut is_so: impl FnMut() -> bool) {
        wait(what, || {
            is_so() || {
                self.skip(Duration::from_secs(1));
                std::thread::sleep(Duration::from_millis(40));
                false
            }
        });
    }

    /// Puts the program's clock off by so much.
    pub fn set_clock_off(&self, ms: i64) {
        self.write("clock", &ms.to_string());
    }

    /// How much it is off.
    pub fn clock_off(&self) -> i64 {
        self.number("clock")
    }

    /// Puts it to the next full hour of this name in Seoul, so that a test does not depend on the
    /// time when it runs.
    pub fn set_time_of_day(&self, hour: i64) {
        const HOUR_MS: i64 = 3_600_000;
        let in_seoul = self.now_ms() + 9 * HOUR_MS;
        self.set_clock_off(self.clock_off() + (hour * HOUR_MS - in_seoul).rem_euclid(24 * HOUR_MS));
    }

    /// Puts it to a fixed time. An agent that starts afterwards trusts that even if it was built later.
    /// The views read the real clock, so a test of them needs [`FAR_AHEAD_MS`] or later.
    pub fn set_now_ms(&self, now_ms: i64) {
        self.write("built", "1");
        self.set_clock_off(self.clock_off() + now_ms - self.now_ms());
    }

    /// For a test of "today" in SQL, which reads the real clock.
    pub fn move_to_zone_at_noon(&self) {
        let settings = read(&self.path("onceward.toml"));
        // Without a window, Korean numbers would keep Korea's hours.
        let window = if settings.contains("[class.ADVERTISING]") {
            ""
        } else {
            "[class.ADVERTISING]\nwindow = ['08:00', '20:50']\n"
        };
        self.write(
            "onceward.toml",
            &settings.replace(
                "[agent]\n",
                &format!(
                    "{window}[agent]\nregion = 'KR'\ntimezone = '{}'\n",
                    zone_at_noon()
                ),
            ),
        );
    }

    /// What the program takes for the time of day, UTC milliseconds.
    pub fn now_ms(&self) -> i64 {
        onceward::internal::clock::wall_ms() + self.number("skipped") + self.number("clock")
    }

    fn number(&self, name: &str) -> i64 {
        std::fs::read_to_string(self.path(name))
            .ok()
            .and_then(|text| text.parse().ok())
            .unwrap_or(0)
    }

    /// The program with these settings and clocks.
    pub fn program(&self, arguments: &[&str]) -> Command {
        let mut command = programs::command(programs::onceward());
        let (ours, program) = arguments.split_at(
            arguments
                .iter()
                .position(|word| *word == "--")
                .unwrap_or(arguments.len()),
        );
        command
            .args(ours)
            .arg("--config")
            .arg(self.path("onceward.toml"))
            .args(program)
            .stdin(Stdio::null());
        for (variable, file) in [
            ("CLOCK_FILE", "clock"),
            ("SKIPPED_FILE", "skipped"),
            ("CLOCK_STEADY_FILE", "steady"),
            ("BUILT_FILE", "built"),
        ] {
            command.env(format!("ONCEWARD_{variable}"), self.path(file));
        }
        command
    }

    /// Runs a command that must exit with this code, and returns all that it printed.
    #[track_caller]
    pub fn exits(&self, code: i32, arguments: &[&str]) -> String {
        let done = self.command(arguments);
        assert_eq!(done.code, code, "{arguments:?}: {}", done.text());
        done.text()
    }

    /// A dead disk, or a new server: the state and witness folders are deleted, and `init` makes
    /// empty ones.
    pub fn lose_disk(&self) {
        for folder in ["state", "state-witness"] {
            std::fs::remove_dir_all(self.path(folder)).expect("deleted");
        }
        self.exits(0, &["init"]);
    }

    /// Runs a command to its end.
    #[must_use]
    pub fn command(&self, arguments: &[&str]) -> Done {
        let output = self.program(arguments).output().expect("it runs");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        Done {
            code: output.status.code().unwrap_or(-1),
            out: text(&output.stdout),
            error: text(&output.stderr),
        }
    }

    /// Starts the agent, and waits until it is ready and has nothing more to write.
    #[track_caller]
    pub fn start(&self) -> Agent {
        self.start_with(&[])
    }

    /// The same with variables of `src/base/kill.rs`, like `("FAIL_AT", "turn-before-commit:3")`.
    #[track_caller]
    pub fn start_with(&self, variables: &[(&str, &str)]) -> Agent {
        let turns = || self.ask::<i64>("inbox", "SELECT number FROM turn");
        let before = turns();
        let mut agent = self.launch(variables);
        wait("the agent is ready", || {
            assert!(agent.ended().is_none(), "the agent has ended");
            agent.log().contains(" is ready") && turns() > before
        });
        agent
    }

    /// The same without waiting.
    pub fn launch(&self, variables: &[(&str, &str)]) -> Agent {
        let mut command = self.program(&["run"]);
        for (name, value) in variables {
            command.env(format!("ONCEWARD_{name}"), value);
        }
        self.spawn(command)
    }

    /// Runs a command as the agent, with this world's log.
    pub fn spawn(&self, mut command: Command) -> Agent {
        let log = self.path("log");
        let mut file = File::options()
            .create(true)
            .append(true)
            .open(&log)
            .expect("opens");
        let begins_at =
            std::io::Seek::seek(&mut file, std::io::SeekFrom::End(0)).expect("a file") as usize;
        Agent {
            child: command
                .stdout(Stdio::null())
                .stderr(file)
                .spawn()
                .expect("it runs"),
            log,
            begins_at,
        }
    }

    /// If the test has failed: what the agent said, and what is in the databases.
    pub fn explain(&self) {
        if !std::thread::panicking() {
            return;
        }
        println!("{}", read(&self.path("log")));
        for (name, sql) in [
            (
                "inbox",
                "SELECT dedup_key, message_id, status, attempts, reason FROM inbox ORDER BY status LIMIT 20",
            ),
            (
                "outbox",
                "SELECT dedup_key, message_id, status, reason FROM outbox ORDER BY status LIMIT 20",
            ),
        ] {
            let connection =
                Connection::open_with_flags(self.database(name), OpenFlags::SQLITE_OPEN_READ_ONLY);
            let rows = connection.and_then(|connection| rows_as_text(&connection, sql));
            println!(
                "{name}:\n{}",
                rows.unwrap_or_else(|error| error.to_string())
            );
        }
    }

    /// Runs the agent until it kills itself at this point.
    #[track_caller]
    pub fn dies_at(&self, point: &str) {
        let status = self.launch(&[("KILL_AT", point)]).wait_for_end();
        assert_eq!(status.code(), None, "killed at {point}");
    }
}

impl Drop for World {
    fn drop(&mut self) {
        self.explain();
    }
}

/// What a command said.
pub struct Done {
    pub code: i32,
    pub out: String,
    pub error: String,
}

impl Done {
    /// Asserts the exit code.
    #[track_caller]
    pub fn exited(&self, code: i32) {
        assert_eq!(self.code, code, "{}", self.text());
    }

    /// The same for a command that races with an agent.
    #[track_caller]
    pub fn exited_with_one_of(&self, codes: &[i32]) {
        assert!(codes.contains(&self.code), "{}: {}", self.code, self.text());
    }

    /// All of it, for people.
    pub fn text(&self) -> String {
        format!("{}{}", self.out, self.error)
    }

    /// All output as one line, because `status` wraps its rows.
    pub fn unwrapped(&self) -> String {
        Vec::from_iter(self.text().split_whitespace()).join(" ")
    }
}

/// A running agent. It is killed if a test forgets it.
pub struct Agent {
    child: Child,
    log: PathBuf,
    /// What earlier agents have said is before.
    begins_at: usize,
}

impl Agent {
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// What it has said so far.
    pub fn log(&self) -> String {
        read(&self.log).split_off(self.begins_at)
    }

    /// SIGTERM.
    pub fn terminate(&self) {
        let pid = rustix::process::Pid::from_child(&self.child);
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("signalled");
    }

    /// Its end, if it has come.
    pub fn ended(&mut self) -> Option<ExitStatus> {
        self.child.try_wait().expect("a child")
    }

    #[track_caller]
    pub fn wait_for_end(&mut self) -> ExitStatus {
        wait("the agent ends", || self.ended().is_some());
        self.ended().expect("it has ended")
    }

    /// Ends it as systemd would.
    #[track_caller]
    pub fn stop(mut self) {
        self.terminate();
        let status = self.wait_for_end();
        assert!(status.success(), "{status}");
    }

    /// SIGKILL.
    pub fn kill(self) {
        drop(self);
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn read(path: &Path) -> String {
    String::from_utf8_lossy(&std::fs::read(path).unwrap_or_default()).into_owned()
}

/// Runs a command that must succeed, and returns its output.
#[track_caller]
pub fn run(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{arguments:?}: {}", done.text());
    done.out
}

/// The stored reason of a message, or an empty string.
pub fn reason(world: &World, id: &str) -> String {
    world
        .ask(
            "inbox",
            &format!("SELECT reason FROM inbox WHERE message_id = '{id}'"),
        )
        .unwrap_or_default()
}
