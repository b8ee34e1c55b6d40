//! The world of one hold: a followed table, a list, and a route with a fallback.

use std::cell::RefCell;
use std::time::Duration;

use onceward_sandbox::{Options, Sandbox};
use rusqlite::Connection;
use serde_json::json;

use crate::support::{Agent, SOON, World, ports, wait};

pub const KEYS: [&str; 4] = ["failed", "unknown", "waiting", "corrected"];
pub const WAITING: [&str; 2] = ["waiting", "corrected"];
/// Only the messages that the walk is about begin their text with "See you".
pub const TEXT: &str = "See you tomorrow";

const FAULTS: [&str; 2] = ["id=id-failed,status=400", "id=id-unknown,status=500"];
const NEUTRAL: &str = "payload = 'neutral'\nbody = '{\"text\": {{ text }}}'";

/// A number that is valid in Korea and in Australia.
pub fn number(key: &str) -> String {
    let at = KEYS.iter().position(|one| *one == key);
    format!("049157015{}", at.unwrap_or(KEYS.len()))
}

pub struct Shop {
    // Dropped first, so that the programs end before their folder is deleted.
    agent: Option<Agent>,
    mock: Option<(Agent, String)>,
    pub world: World,
    table: Connection,
    /// What the job prints, if the messages come from one instead of the table.
    lines: Option<RefCell<String>>,
    _fallback: Sandbox,
}

impl Shop {
    pub fn new(set_up: fn(&mut Self)) -> Self {
        let fallback = Sandbox::start(Options::default()).unwrap();
        let world = World::with(&format!(
            "{NEUTRAL}\n[[destination]]\nname = 'second'\ntype = 'http'\nurl = 'http://{}/send'\n{NEUTRAL}\n[limits]",
            fallback.address()
        ));
        world.set_time_of_day(10);
        world.faults(&FAULTS);
        let path = world.path("shop.db");
        let table = Connection::open(&path).unwrap();
        table.busy_timeout(SOON).unwrap();

        let mut shop = Self {
            agent: None,
            mock: None,
            world,
            table,
            lines: None,
            _fallback: fallback,
        };
        shop.sql(include_str!("../../../schema.follow.sql"));
        let route = "destination = 'gateway'";
        let with_fallback = format!("{route}\nfallback = 'second'\nfallback_after = '1s'");
        shop.edit_settings(route, &with_fallback);
        set_up(&mut shop);

        shop.run(&["source", "add", "shop", path.to_str().unwrap(), "--follow"]);
        shop.agent = Some(shop.world.start());
        shop
    }

    #[track_caller]
    pub fn run(&self, arguments: &[&str]) -> String {
        self.world.exits(0, arguments)
    }

    /// Runs a command that a hold may refuse, and returns its output.
    #[track_caller]
    pub fn attempt(&self, arguments: &[&str]) -> String {
        let done = self.world.command(arguments);
        done.exited_with_one_of(&[0, 1]);
        done.unwrapped()
    }

    pub fn sql(&self, sql: &str) {
        self.table.execute_batch(sql).unwrap();
    }

    pub fn edit_settings(&self, old: &str, new: &str) {
        let settings = std::fs::read_to_string(self.world.path("onceward.toml")).unwrap();
        assert!(settings.contains(old), "{old}");
        self.world
            .write("onceward.toml", &settings.replace(old, new));
    }

    /// Runs `add`, and waits until the inbox has one more message.
    fn ingest(&self, add: impl FnOnce()) {
        let count = || self.world.rows("inbox", "SELECT count(*) FROM inbox");
        let before = count();
        add();
        wait("it is ingested", || count() != before);
    }

    /// Adds a row to the followed table, which is due in `in_ms`. A key's first one has the id `id-KEY`.
    pub fn log(&self, key: &str, to: &str, text: &str, in_ms: i64) {
        self.ingest(|| match &self.lines {
            Some(lines) => self.print(&mut lines.borrow_mut(), key, to, text, in_ms),
            None => self.append(key, to, text, in_ms),
        });
    }

    pub fn use_a_job(&mut self) {
        self.lines = Some(RefCell::default());
    }

    fn print(&self, lines: &mut String, key: &str, to: &str, text: &str, in_ms: i64) {
        let due_ms = self.world.now_ms() + in_ms;
        let line = json!({"dedup_key": key, "kind": "K", "recipient": to, "payload": {"text": text}, "not_before_ms": due_ms});
        *lines += &format!("{line}\n");
        self.world.write("lines", lines);

        let file = self.world.path("lines").display().to_string();
        let job = [
            "enqueue",
            "--job=visits",
            "--overdue=30d",
            "--",
            "cat",
            &file,
        ];
        self.world.command(&job).exited_with_one_of(&[0, 65]);
    }

    /// Adds the source again, after its table has got the waiting rows.
    pub fn add_table_with_waiting_rows(&mut self) {
        self.run(&["source", "remove", "shop"]);
        for key in WAITING {
            self.append(key, &number(key), TEXT, 3_600_000);
        }

        let path = self.world.path("shop.db").display().to_string();
        self.run(&[
            "source",
            "add",
            "shop",
            &path,
            "--follow",
            "--existing=hold",
        ]);
        wait("they are held", || self.world.count("HELD") == 2);
        self.add_list();
    }

    fn append(&self, key: &str, to: &str, text: &str, in_ms: i64) {
        let sql = "INSERT INTO onceward_log (message_id, dedup_key, kind, recipient, payload, created_at_ms, not_before_ms)
                   SELECT 'id-' || ?1 || iif(count(*), count(*), ''), ?1, 'K', ?2, ?3, ?4, ?4 + ?5 FROM onceward_log WHERE dedup_key = ?1";
        let payload = json!({"text": text}).to_string();
        let values = (key, to, payload, self.world.now_ms(), in_ms);
        assert_eq!(self.table.execute(sql, values), Ok(1));
    }

    /// Adds a message with the id `twin-KEY` to `outbox.db`.
    pub fn insert(&self, key: &str, to: &str, text: &str) {
        let (id, to) = (format!("'twin-{key}'"), format!("'{to}'"));
        let payload = format!("'{}'", json!({"text": text}));
        let columns = [
            ("message_id", id.as_str()),
            ("recipient", &to),
            ("payload", &payload),
        ];
        self.ingest(|| drop(self.world.insert_with(key, &columns)));
    }

    /// Uploads the list, whose text depends on `hour`.
    pub fn upload(&self, numbers: &[&str], hour: &str, flags: &[&str]) {
        let rows = String::from_iter(numbers.iter().map(|to| format!("{to},{hour}\n")));
        self.world.write("list.csv", &format!("Phone,Hour\n{rows}"));
        let list = self.world.path("list.csv").display().to_string();
        let text = "See you at #{Hour}";
        let send = ["send", &list, "--batch", "visits", "--text", text, "--yes"];

        // After a change of the region, its number is refused.
        let done = self.world.command(&[&send, flags].concat());
        done.exited_with_one_of(&[0, 65]);
    }

    pub fn add_failures(&self) {
        for (key, status) in [("failed", "FAILED"), ("unknown", "ERROR")] {
            self.log(key, &number(key), TEXT, 1);
            wait(status, || self.world.status(&format!("id-{key}")) == status);
        }
        self.world.faults(&[]);
    }

    pub fn add_waiting(&self) {
        for key in WAITING {
            self.log(key, &number(key), TEXT, 3_600_000);
        }
        self.add_list();
    }

    fn add_list(&self) {
        self.ingest(|| self.upload(&[&number("list")], "eight", &["--at", "1h"]));
    }

    pub fn let_them_fall_due(&self) {
        self.world.skip(Duration::from_secs(3_700));
        self.wait_until_idle();
    }

    pub fn wait_until_idle(&self) {
        self.world.hurry("nothing is queued", || {
            let sql = "SELECT count(*) FROM inbox WHERE status IN ('PENDING', 'SENDING')";
            let unread = "SELECT count(*) FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')";
            self.world.rows("outbox", unread) == "0" && self.world.rows("inbox", sql) == "0"
        });
    }

    fn select(&self, what: &str, key: &str, status: &str) -> String {
        let sql = format!(
            "SELECT {what} FROM inbox WHERE dedup_key GLOB '{key}*' AND message_id NOT GLOB 'twin-*'
                AND payload GLOB '*See you*' AND status = '{status}'"
        );
        self.world.rows("inbox", &sql)
    }

    pub fn holds_of(&self, key: &str) -> String {
        self.select("reason", key, "HELD")
    }

    /// Whether the message with this key, a copy or a correction has gone.
    pub fn has_sent(&self, key: &str) -> bool {
        self.select("count(*)", key, "SENT") != "0"
    }

    pub fn restart(&mut self) {
        self.agent.take().unwrap().stop();
        self.agent = Some(self.world.start());
    }

    pub fn back_up(&self, name: &str) {
        self.wait_until_sent();
        self.run(&["backup", self.world.path(name).to_str().unwrap()]);
    }

    /// Waits for the messages that are not scheduled.
    fn wait_until_sent(&self) {
        let sql = "SELECT count(*) FROM inbox WHERE status IN ('PENDING', 'SENDING') AND not_before_ms <= created_at_ms";
        wait("they are sent", || self.world.rows("inbox", sql) == "0");
    }

    /// Loses the disk, restores the backup, and adopts it.
    pub fn restore(&mut self, name: &str) {
        self.agent.take().unwrap().kill();
        self.world.lose_disk();
        self.run(&["restore", self.world.path(name).to_str().unwrap()]);
        self.agent = Some(self.world.start());
        self.run(&["adopt", "--yes"]);

        // Otherwise a row could arrive between an action's dry run and its result.
        let logged = "SELECT count(*) FROM onceward_log";
        let logged = self.table.query_row(logged, [], |row| row.get(0)).unwrap();
        let read = "SELECT count(*) FROM inbox WHERE source = 'shop' AND role IS NOT 'COPY'";
        wait("the table is read again", || {
            self.world.ask::<i64>("inbox", read) >= Some(logged)
        });
    }

    /// Makes the route fail over, unless a limit lets nothing go.
    pub fn fail_over(&self) {
        self.world.vendor.refuse(true).unwrap();
        // A busy mock can still answer once on a connection that it has not closed yet.
        let probe = |number: u32| {
            let key = format!("probe{number}");
            self.insert(&key, &format!("+82102000001{number}"), "Hello");
            self.wait_until_idle();
            let sql = format!("SELECT destination, reason FROM inbox WHERE dedup_key = '{key}'");
            self.world.rows("inbox", &sql)
        };
        let result = (0..3)
            .map(probe)
            .find(|result| result != "gateway|")
            .unwrap();
        self.world.vendor.refuse(false).unwrap();

        assert!(
            result.starts_with("second|") || result.contains("LIMIT_TOTAL"),
            "{result}"
        );
    }

    /// Sets a limit, and sends each number the walk's text under another key.
    pub fn use_up(&self, limit: &str) {
        self.edit_settings("[limits]", &format!("[limits]\n{limit}"));
        self.run(&["reload"]);
        for key in KEYS {
            self.insert(&format!("other-{key}"), &number(key), TEXT);
        }
    }

    pub fn use_the_mock(&mut self) {
        let address = ports::reserve().to_string();
        self.edit_settings(&self.world.vendor.address().to_string(), &address);

        let faults = FAULTS.map(|fault| ["--fault", fault]).concat();
        let arguments = [&["sandbox", "--listen", &address], &faults[..]].concat();
        let mock = self.world.spawn(self.world.program(&arguments));
        wait("the mock is recognised", || {
            let status = self.world.command(&["status"]);
            status.unwrapped().contains("test mode")
        });
        self.mock = Some((mock, address));
    }

    pub fn go_live(&mut self) {
        let (_mock, address) = self.mock.take().unwrap();
        self.edit_settings(&address, &self.world.vendor.address().to_string());
        self.run(&["reload"]);
    }
}
