//! An application that writes to one kind of source.

use std::collections::BTreeMap;
use std::io::Write;
use std::os::unix::net::UnixStream;

use rusqlite::Connection;
use serde_json::{Value, json};

use crate::postgres::Server;
use crate::support::{Agent, SOON, World, rows_as_text, wait};

pub const HOUR_MS: i64 = 3_600_000;
pub const NUMBERS: [&str; 2] = ["01020000001", "01020000002"];

#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Source {
    Table,
    Outbox,
    Api,
    Job,
    Postgres,
}

#[derive(Clone, PartialEq, Debug)]
pub struct Row {
    pub to: &'static str,
    pub payload: Value,
    /// The send time, after the test's beginning.
    pub hours: i64,
    pub deadline_hours: Option<i64>,
}

pub fn row(text: &str) -> Row {
    Row {
        to: NUMBERS[0],
        payload: json!({ "text": text }),
        hours: 5,
        deadline_hours: None,
    }
}

pub struct Application {
    agent: Option<Agent>,
    pub world: World,
    pub source: Source,
    server: Option<Server>,
    pub began_ms: i64,
    /// What a job prints.
    lines: BTreeMap<String, Value>,
}

impl Application {
    pub fn new(source: Source) -> Self {
        let server = (source == Source::Postgres).then(Server::start);
        let shared = server.as_ref().map(|server| Server::settings(server.port));
        let world = World::with(&format!(
            "payload = 'neutral'\nbody = '{{\"text\": {{{{ text }}}}}}'\n{}",
            shared.unwrap_or_default()
        ));
        let mut application = Self {
            agent: None,
            began_ms: world.now_ms(),
            world,
            source,
            server,
            lines: BTreeMap::new(),
        };

        if source == Source::Table {
            let table = application.table();
            table
                .execute_batch(include_str!("../../../schema.follow.sql"))
                .unwrap();
            application.run(&format!(
                "source add shop {} --follow",
                table.path().unwrap()
            ));
        }
        application.start();
        if source == Source::Job {
            // Only a job's first run is held.
            application.say("first", &row("First"));
            application.run("cancel --job shop");
        }
        application
    }

    pub fn start(&mut self) {
        self.agent.get_or_insert_with(|| self.world.start());
    }

    pub fn stop(&mut self) {
        self.agent.take().unwrap().stop();
    }

    pub fn kill(&mut self) {
        self.agent.take().unwrap().kill();
    }

    #[track_caller]
    pub fn run(&self, command: &str) -> String {
        self.world.exits(0, &Vec::from_iter(command.split(' ')))
    }

    /// For a command that may leave some messages unchanged.
    #[track_caller]
    pub fn attempt(&self, command: &str) -> String {
        let done = self.world.command(&Vec::from_iter(command.split(' ')));
        done.exited_with_one_of(&[0, 1]);
        done.unwrapped()
    }

    fn at(&self, hours: i64) -> i64 {
        self.began_ms + hours * HOUR_MS
    }

    fn table(&self) -> Connection {
        let table = Connection::open(self.world.path("shop.db")).unwrap();
        table.busy_timeout(SOON).unwrap();
        table
    }

    /// Inserts into `table` of an outbox, or into the followed one.
    fn insert(&self, table: &str, columns: &str, values: &str) {
        let sql = |table: &str| format!("INSERT INTO {table} ({columns}) VALUES ({values})");
        match (&self.server, self.source) {
            (Some(server), _) => drop(server.sql(&sql(&format!("onceward.{table}")))),
            (_, Source::Table) => self.table().execute_batch(&sql("onceward_log")).unwrap(),
            _ => self
                .world
                .open("outbox")
                .execute_batch(&sql(table))
                .unwrap(),
        }
    }

    fn post(&self, path: &str, body: &Value) {
        let mut socket = UnixStream::connect(self.world.path("socket")).unwrap();
        let (head, body) = (
            "HTTP/1.1\r\nHost: localhost\r\nConnection: close",
            body.to_string(),
        );
        write!(
            socket,
            "POST {path} {head}\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        )
        .unwrap();

        let response = std::io::read_to_string(socket).unwrap();
        assert!(
            ["200", "201", "202", "409"].contains(&&response[9..12]),
            "{response}"
        );
    }

    fn print(&mut self, key: &str, line: Value) {
        self.lines.insert(key.to_owned(), line);
        let lines = self.lines.values().map(|line| format!("{line}\n"));
        self.world.write("output", &String::from_iter(lines));
        let output = self.world.path("output");
        self.attempt(&format!(
            "enqueue --job shop --overdue 30d -- cat {}",
            output.display()
        ));
    }

    /// Writes a row, and waits for its effect if the agent runs.
    pub fn say(&mut self, key: &str, row: &Row) {
        let (to, payload, time_ms) = (row.to, &row.payload, self.at(row.hours));
        let deadline = json!(row.deadline_hours.map(|hours| self.at(hours)));
        let line = json!({"dedup_key": key, "kind": "K", "recipient": to, "payload": payload,
                          "not_before_ms": time_ms, "expires_at_ms": deadline});

        match self.source {
            Source::Api if self.agent.is_some() => self.post("/v1/messages", &line),
            Source::Job => self.print(key, line),
            _ => self.insert(
                "outbox",
                "dedup_key, kind, recipient, payload, not_before_ms, expires_at_ms, created_at_ms",
                &format!(
                    "'{key}', 'K', '{to}', '{payload}', {time_ms}, {deadline}, {}",
                    self.world.now_ms()
                ),
            ),
        }
        self.settle();
    }

    pub fn cancel(&mut self, key: &str) {
        match self.source {
            Source::Api if self.agent.is_some() => {
                self.post(&format!("/v1/messages/{key}/cancel"), &json!({}))
            }
            Source::Job => self.print(key, json!({"dedup_key": key, "action": "cancel"})),
            _ => self.insert(
                "outbox_request",
                "dedup_key, action",
                &format!("'{key}', 'cancel'"),
            ),
        }
        self.settle();
    }

    /// A job cannot do this.
    pub fn reschedule(&mut self, key: &str, hours: i64) {
        let time_ms = self.at(hours);
        if self.source == Source::Api && self.agent.is_some() {
            let path = format!("/v1/messages/{key}/reschedule");
            self.post(&path, &json!({"not_before_ms": time_ms}));
        } else {
            let values = format!("'{key}', 'reschedule', {time_ms}");
            self.insert(
                "outbox_request",
                "dedup_key, action, not_before_ms",
                &values,
            );
        }
        self.settle();
    }

    /// Waits until a running agent has taken all that it takes at once.
    pub fn settle(&self) {
        const LEFT: &str = "SELECT 1 FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')
            UNION SELECT 1 FROM outbox_conflict UNION SELECT 1 FROM outbox_request WHERE result IS NULL";
        const LEFT_IN_POSTGRES: &str = "SELECT 1 FROM onceward.outbox WHERE status = 'PUBLISHING' OR status = 'PENDING' AND reason IS NOT NULL
            UNION SELECT 1 FROM onceward.outbox_request WHERE result IS NULL";

        let is_mirror_done = || {
            let rows = rows_as_text(&self.table(), "SELECT count(*) FROM onceward_log").unwrap();
            let path = self.world.path("state/mirrors/shop.mirror.db");
            let sql =
                format!("{LEFT} UNION SELECT 1 WHERE (SELECT count(*) FROM log_row) < {rows}");
            path.exists()
                && rows_as_text(&Connection::open(path).unwrap(), &sql)
                    .is_ok_and(|left| left.is_empty())
        };
        wait("the rows are taken", || match (&self.server, self.source) {
            _ if self.agent.is_none() => true,
            (Some(server), _) => server.sql(LEFT_IN_POSTGRES).is_empty(),
            (_, Source::Table) => is_mirror_done(),
            _ => self.world.rows("outbox", LEFT).is_empty(),
        });
    }

    /// The columns of each version in the inbox that meets the condition, oldest first.
    pub fn select(&self, key: &str, columns: &str, condition: &str) -> Vec<String> {
        let sql = format!(
            "SELECT {columns} FROM inbox WHERE '{key}' IN (dedup_key, parent) AND role IS NOT 'TOMBSTONE' AND {condition} ORDER BY id"
        );
        Vec::from_iter(self.world.rows("inbox", &sql).lines().map(str::to_owned))
    }

    /// Such as `14:00=CANCELLED 15:30=PENDING`.
    #[track_caller]
    pub fn has(&self, key: &str, versions: &str) {
        let found = self.select(key, "(payload ->> 'text') || '=' || status", "TRUE");
        assert_eq!(found.join(" "), versions, "{key} in {:?}", self.source);
    }

    /// Of the newest version with this text.
    pub fn id(&self, key: &str, text: &str) -> String {
        let condition = format!("payload ->> 'text' = '{text}'");
        self.select(key, "message_id", &condition).pop().unwrap()
    }

    /// The number, text and time of each version that goes unless somebody stops it, or has gone.
    pub fn going(&self, key: &str) -> Vec<String> {
        let time = format!("(not_before_ms - {}) / {HOUR_MS}", self.began_ms);
        let columns = format!("substr(recipient, -1), payload ->> 'text', {time}");
        let mut found = self.select(key, &columns, "status IN ('PENDING', 'SENDING', 'SENT')");

        if let Some(server) = &self.server {
            let unclaimed = server.sql(&format!(
                "SELECT right(recipient, 1), payload::json ->> 'text', {time} FROM onceward.outbox
                  WHERE split_part(dedup_key, '#', 1) = '{key}' AND status = 'PENDING' AND reason IS NULL"
            ));
            found.extend(unclaimed.lines().map(str::to_owned));
        }
        found
    }

    /// The keys of the unused input.
    pub fn unused(&self) -> String {
        self.world
            .rows("inbox", "SELECT dedup_key FROM unused_input")
    }

    /// Sends a scheduled message, and waits until its row says so.
    pub fn send_now(&self, id: &str) {
        self.run(&format!("release {id} --now --yes"));
        wait("it is sent", || self.world.status(id) == "SENT");
    }
}
