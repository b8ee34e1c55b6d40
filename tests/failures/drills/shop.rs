//! A shop with the followed source `orders`, its losses, and an administrator at a terminal.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Write;
use std::ops::Deref;
use std::os::unix::fs::FileExt;
use std::time::Duration;

use rusqlite::Connection;
use rustix::pty::{OpenptFlags, ioctl_tiocgptpeer, openpt, unlockpt};

use crate::support::restic::Repository;
use crate::support::{Agent, Done, SOON, World, programs, wait};

pub const ADD: &str = "onceward source add orders /srv/shop/shop.db --follow";
pub const CUSTOMER: &str = "01030000001";
/// Reminders are due after this time.
const LATER: Duration = Duration::from_secs(5 * 3_600);

/// The manual's paths, and their places in a world.
const PATHS: [(&str, &str); 4] = [
    ("/var/lib/onceward", "state"),
    ("/var/backups", "backups"),
    ("/etc/onceward", "."),
    ("/srv/shop", "shop"),
];

pub struct Shop {
    agent: Option<Agent>,
    world: World,
    repository: Option<Repository>,
    /// The key of each message id that any inbox has had.
    keys: BTreeMap<String, String>,
}

impl Deref for Shop {
    type Target = World;

    fn deref(&self) -> &World {
        &self.world
    }
}

impl Shop {
    /// The agent runs, and appends its alerts to the file `alerts`.
    pub fn new() -> Self {
        let mut shop = Self {
            agent: None,
            world: World::new(),
            repository: None,
            keys: BTreeMap::new(),
        };
        shop.set_alerts("");
        for folder in ["shop", "backups", "home"] {
            fs::create_dir(shop.path(folder)).unwrap();
        }

        let schema = shop.exits(0, &["schema", "--follow"]);
        shop.sql(&format!("PRAGMA journal_mode = WAL; {schema}"));
        shop.run(ADD);
        shop.start_agent();
        shop
    }

    pub fn with_offsite() -> Self {
        let mut shop = Self::new();
        let repository = Repository::new();
        repository.give_to(&shop);
        shop.repository = Some(repository);
        shop
    }

    pub fn repository(&self) -> &Repository {
        self.repository.as_ref().unwrap()
    }

    pub fn set_alerts(&self, more: &str) {
        let file = self.path("alerts");
        self.configure(&format!(
            "[alert]\ncommand = ['/bin/sh', '-c', 'cat >> {}']\n{more}",
            file.display()
        ));
    }

    pub fn alerts(&self) -> String {
        fs::read_to_string(self.path("alerts")).unwrap_or_default()
    }

    pub fn start_agent(&mut self) {
        if self.agent.is_none() {
            self.agent = Some(self.world.start());
        }
    }

    pub fn stop_agent(&mut self) {
        if let Some(agent) = self.agent.take() {
            agent.stop();
        }
    }

    pub fn cut_power(&mut self) {
        self.agent.take().unwrap().kill();
    }

    /// Types commands as the manual prints them, and agrees to each question. All must succeed,
    /// so `&&` only separates them.
    #[track_caller]
    pub fn run(&mut self, lines: &str) -> String {
        let mut shown = String::new();
        for line in lines.lines().flat_map(|line| line.split(" && ")) {
            match words(line)[..] {
                [] | ["apt", "install", _] | ["systemctl", .., "onceward-backup.timer"] => {}
                ["systemctl", "stop", "onceward"]
                | ["systemctl", "disable", "--now", "onceward"] => self.stop_agent(),
                ["systemctl", "start", "onceward"]
                | ["systemctl", "enable", "--now", "onceward"] => self.start_agent(),
                ["systemctl", "start", "onceward-offsite"] => {
                    if self.path("restic.env").exists() {
                        self.run("onceward backup --offsite");
                    }
                }
                ["onceward" | "cp" | "install" | "mv" | "rm", ..] => {
                    let done = self.answer(line, "y\ny");
                    done.exited(0);
                    shown += &done.text();
                }
                _ => panic!("a drill cannot run {line:?}"),
            }
        }
        shown
    }

    /// Runs one command on a terminal, where somebody types `answer`.
    pub fn answer(&self, line: &str, answer: &str) -> Done {
        let words = Vec::from_iter(words(line).into_iter().map(|word| self.translate(word)));
        let arguments = Vec::from_iter(words[1..].iter().map(String::as_str));
        let mut command = if words[0] == "onceward" {
            self.program(&arguments)
        } else {
            let mut other = programs::command(&words[0]);
            other.args(arguments);
            other
        };

        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY | OpenptFlags::CLOEXEC;
        let mut keyboard = File::from(openpt(flags).unwrap());
        unlockpt(&keyboard).unwrap();
        command.stdin(ioctl_tiocgptpeer(&keyboard, flags).unwrap());
        writeln!(keyboard, "{answer}").unwrap();

        let output = command.current_dir(self.path("home")).output().unwrap();
        let done = Done {
            code: output.status.code().unwrap(),
            out: String::from_utf8(output.stdout).unwrap(),
            error: String::from_utf8(output.stderr).unwrap(),
        };
        println!("$ {line}\n{}", done.text());
        done
    }

    fn translate(&self, word: &str) -> String {
        for (printed, here) in PATHS {
            if let Some(rest) = word.strip_prefix(printed) {
                return format!("{}{rest}", self.path(here).display());
            }
        }
        word.to_owned()
    }

    #[track_caller]
    pub fn sql(&self, sql: &str) {
        let application = Connection::open(self.path("shop/shop.db")).unwrap();
        application.busy_timeout(SOON).unwrap();
        application.execute_batch(sql).expect(sql);
    }

    fn append(&self, key: &str, to: &str, not_before_ms: &str) {
        self.sql(&format!(
            "INSERT INTO onceward_log (dedup_key, kind, recipient, payload, not_before_ms)
             VALUES ('{key}', 'K', '{to}', json_object('text', '{key}'), {not_before_ms})"
        ));
    }

    pub fn order(&self, key: &str) {
        self.append(key, CUSTOMER, "NULL");
    }

    #[track_caller]
    pub fn sell(&mut self, key: &str) {
        self.order(key);
        self.reaches(key, "SENT");
    }

    #[track_caller]
    pub fn remind(&mut self, key: &str, to: &str) {
        let at_ms = self.now_ms() + LATER.as_millis() as i64;
        self.append(key, to, &at_ms.to_string());
        self.reaches(key, "PENDING");
    }

    pub fn cancel(&self, key: &str) {
        self.sql(&format!(
            "INSERT INTO onceward_log (dedup_key, action) VALUES ('{key}', 'cancel')"
        ));
    }

    #[track_caller]
    pub fn reaches(&mut self, key: &str, status: &str) {
        let sql = format!("SELECT 1 FROM inbox WHERE dedup_key = '{key}' AND status = '{status}'");
        wait(&format!("{key} is {status}"), || {
            !self.rows("inbox", &sql).is_empty()
        });
        self.note_ids();
    }

    fn note_ids(&mut self) {
        for line in self
            .rows("inbox", "SELECT message_id, dedup_key FROM inbox")
            .lines()
        {
            let (id, key) = line.split_once('|').unwrap();
            self.keys.insert(id.into(), key.into());
        }
    }

    /// Downloads the vendor's history, with our ids.
    pub fn download_history(&self) {
        let mut history = "refkey,result\n".to_owned();
        for id in self.vendor.ledger().all().keys() {
            history += &format!("{id},성공\n");
        }
        self.write("home/history.csv", &history);
    }

    /// Ends a drill with a new order and a new cancellation, and lets the reminders go. The vendor
    /// must then have that order and each of `keys` once, and nothing else.
    #[track_caller]
    pub fn ends_with(&mut self, keys: &[&str]) {
        self.sell("new");
        self.remind("new-cancelled", CUSTOMER);
        self.cancel("new-cancelled");
        self.reaches("new-cancelled", "CANCELLED");

        self.skip(LATER);
        let open = "SELECT count(*) FROM inbox WHERE status IN ('PENDING', 'SENDING')";
        self.hurry("nothing waits", || self.rows("inbox", open) == "0");
        self.note_ids();

        let mut arrived = Vec::new();
        for (id, counts) in self.vendor.ledger().all() {
            arrived.extend(vec![self.keys[&id].as_str(); counts.arrived as usize]);
        }
        let mut expected = [keys, &["new"]].concat();
        arrived.sort();
        expected.sort();
        assert_eq!(arrived, expected);
        assert_eq!(self.count("HELD"), 0);
        self.exits(0, &["check"]);
    }

    /// Zeroes the first page of a table or an index. The agent must have stopped cleanly.
    pub fn damage(&self, file: &str, name: &str) {
        let path = self.path(file);
        let database = Connection::open(&path).unwrap();
        let sql = "SELECT rootpage, page_size FROM sqlite_schema, pragma_page_size WHERE name = ?1";
        let (page, size): (u32, u32) = database
            .query_row(sql, [name], |row| row.try_into())
            .unwrap();
        database
            .execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")
            .unwrap();
        drop(database);

        let file = File::options().write(true).open(path).unwrap();
        file.write_all_at(&vec![0; size as usize], u64::from((page - 1) * size))
            .unwrap();
    }

    /// Makes an image of the machine's disk, while it is off.
    pub fn take_image(&mut self) {
        self.stop_agent();
        self.run("cp -a /var/lib/onceward /var/lib/onceward-witness /srv/shop .");
        self.start_agent();
    }

    /// Turns the machine off, and keeps its disk under this name. Another machine takes its place.
    pub fn put_aside(&mut self, name: &str) {
        self.stop_agent();
        self.run(&format!(
            "install -d {name}\nmv /var/lib/onceward /var/lib/onceward-witness {name}"
        ));
    }

    /// Undoes [`Self::put_aside`], and leaves the machine off.
    pub fn bring_back(&mut self, name: &str) {
        self.run(&format!("mv {name}/state {name}/state-witness .."));
    }

    /// Reverts the agent's files to the image, and leaves the machine off.
    pub fn revert(&mut self) {
        self.stop_agent();
        self.run("rm -r /var/lib/onceward /var/lib/onceward-witness\ncp -a state state-witness ..");
    }
}

/// The words of a command, without `sudo` and its comment.
fn words(line: &str) -> Vec<&str> {
    let command = line.split('#').next().unwrap().trim();
    let command = command
        .trim_start_matches("sudo ")
        .trim_start_matches("-u onceward ");
    command.split_whitespace().collect()
}
