//! A branch as the README sets it up, with a followed table and the limits of `init`.
//!
//! A busy one also has *bystanders*: messages of the kind that a procedure is about, which must
//! neither go nor change.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use rusqlite::{Connection, params};
use serde_json::{Value, json};

use super::run;
use crate::support::{self, Agent, SOON, World, manual, ports, wait};

pub const MINUTE_MS: i64 = 60_000;
pub const LIST: &str = "flu-2027";

/// The vendor's faults go by the last digits of a number.
pub const INVALID: &str = "0410";
pub const UNDELIVERED: &str = "0411";
pub const REJECTED: &str = "0412";
pub const UNKNOWN: &str = "0413";
const FAULTS: [&str; 4] = [
    "recipient=0410,report=4410",
    "recipient=0411,report=4401",
    "recipient=0412,code=2000",
    "recipient=0413,reset,report=no",
];

pub struct Branch {
    // Dropped first, so that the agent ends before its folder is deleted.
    agent: Option<Agent>,
    pub world: World,
    pub address: SocketAddr,
    kind: &'static str,
    customers: Cell<u32>,
    /// The status and reason of each bystander, by id.
    bystanders: BTreeMap<String, String>,
    /// The vendor's count of requests when the procedure began, by id.
    requests_before: BTreeMap<String, u32>,
}

impl Branch {
    pub fn quiet(kind: &'static str) -> Self {
        let sample = std::fs::read_to_string(manual::path("src/config/sample.toml")).unwrap();
        let (_, limits) = sample.split_once("\n[limits]").unwrap();
        let (limits, _) = limits.split_once("\n\n").unwrap();
        let world = World::with(&format!(
            "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'\npassword = 'file:password'
             from = '0212345678'\nrate = ''\nclose_after_unknown = 0\nreports = {{ poll = '1s' }}
             advertising = {{ name = 'Shop', opt_out_number = '080-000-0000' }}
             [[template]]\nname = 'renewal'\ntext = 'Old text'\n[limits]{limits}"
        ));
        world.move_to_zone_at_noon();
        world.faults(&FAULTS);

        let mut branch = Self {
            agent: None,
            world,
            address: ports::reserve(),
            kind,
            customers: Cell::new(0),
            bystanders: BTreeMap::new(),
            requests_before: BTreeMap::new(),
        };
        branch.edit_settings("destination = 'gateway'", "destination = 'biz'");
        branch.edit_settings(
            "[listen]\n",
            &format!("[listen]\nhttp = '{}'\n", branch.address),
        );

        let table = support::run(&branch.world, &["schema", "--follow"]);
        branch.shop().execute_batch(&table).unwrap();
        branch.agent = Some(branch.world.start());
        branch.run("onceward source add orders \"$PWD/shop.db\" --follow");
        branch
    }

    pub fn busy(kind: &'static str) -> Self {
        let mut branch = Self::quiet(kind);
        branch.add_restored();
        branch.add_holds();
        branch.add_failures();
        branch.add_jobs();
        branch.add_list();
        branch.add_over_total("by:total");

        // MAY_BE_SENT is the only other hold. It needs a failover of PostgreSQL.
        let reasons = branch.world.rows(
            "inbox",
            "SELECT reason FROM inbox WHERE status IN ('HELD', 'PARKED')",
        );
        let holds = [
            "ADOPTED",
            "HOLD: ask Kim",
            "HOLD: an earlier reminder",
            "LIMIT_PER_RECIPIENT",
            "LIMIT_SAME_TEXT",
            "LIMIT_TOTAL",
            "NEW_JOB",
            "NO_TEMPLATE",
            "OTHER_CONTENT",
            "ROW_CHANGED",
            "ROW_INVALID",
        ];
        super::assert_has(&reasons, &holds);

        branch.bystanders = branch.states();
        branch
            .bystanders
            .retain(|_, state| !state.starts_with("PENDING"));
        branch.begin();
        branch
    }

    fn add_restored(&mut self) {
        self.run("onceward pause");
        self.order("by:restored", &self.customer(""), "Restored");
        self.run("onceward backup backup");
        self.restore();
        self.run("onceward adopt --accounted --yes && onceward resume");
    }

    /// Loses the disk, and restores the folder `backup`.
    pub fn restore(&mut self) {
        self.agent.take().unwrap().stop();
        self.world.lose_disk();
        self.run("onceward restore backup && onceward adopt");
        self.agent = Some(self.world.start());
    }

    pub fn restart(&mut self) {
        self.agent.take().unwrap().stop();
        self.agent = Some(self.world.start());
    }

    fn add_holds(&self) {
        let repeated = self.customer("");
        self.reaches(&self.order("by:first", &repeated, "Same"), "DELIVERED");
        self.reaches(&self.order("by:repeat", &repeated, "Same"), "HELD");

        let flooded = self.customer("");
        for number in 0..21 {
            self.insert(
                &format!("by:flood-{number}"),
                &flooded,
                &json!({"text": format!("Text {number}")}),
                None,
            );
        }

        self.schedule("by:colleague", 120);
        self.run("onceward hold by:colleague --note 'ask Kim'");
        self.insert(
            "by:parked",
            &self.customer(""),
            &json!({"template": "missing"}),
            None,
        );

        let edited = self.schedule("by:edited", 5);
        self.order("by:newest", &self.customer(""), "Hello");
        self.change_row("by:edited", "not_before_ms = not_before_ms + 60000");
        self.world.skip(Duration::from_secs(7 * 60));
        self.reaches(&edited, "HELD");

        let opted_out = self.customer("");
        self.run(&format!(
            "onceward suppress add {opted_out} --class ADVERTISING"
        ));
        self.advertise("by:advert", &opted_out, "Sale");
    }

    fn add_failures(&self) {
        self.reaches(
            &self.order("by:unknown", &self.customer(UNKNOWN), "Hello"),
            "ERROR",
        );
        self.reaches(
            &self.order("by:invalid", &self.customer(INVALID), "Hello"),
            "UNDELIVERED",
        );

        self.reaches(
            &self.order("by:corrected", &self.customer(UNDELIVERED), "Hello"),
            "UNDELIVERED",
        );
        self.reaches(
            &self.order("by:corrected", &self.customer(""), "Hello"),
            "HELD",
        );
    }

    fn add_jobs(&self) {
        self.job("visits", &[("by:visit", &self.customer(""), "Old visit")]);

        let dropped = self.customer("");
        self.job("dropped", &[("by:dropped", &dropped, "Old order")]);
        self.run("onceward cancel --job dropped");
        self.job("dropped", &[("by:dropped", &dropped, "Reworded")]);
    }

    /// Ann and Bea wait for their time. The others are held by a colleague, by the agent, and for an
    /// unreadable row.
    fn add_list(&self) {
        let zone = jiff::tz::TimeZone::get(&support::zone_at_noon()).unwrap();
        let start_ms = self.world.now_ms() + 26 * 60 * MINUTE_MS;
        let at = |minutes: i64| {
            let time = onceward::internal::clock::local(start_ms + minutes * MINUTE_MS, &zone);
            time.strftime("%F %H:%M").to_string()
        };
        let upload = |bob: &str, dan: &str, flags: &str| {
            let usual = at(0);
            let rows = format!(
                "Name,Phone,Time\nAnn,010-2000-0001,{usual}\nBea,010-2000-0002,{usual}\nCal,010-2000-0003,{usual}\n\
                 Dan,010-2000-0004,{dan}\nBob,010-2000-0005,{bob}\n"
            );
            self.world.write("list.csv", &rows);
            self.run(&format!(
                "onceward send list.csv --batch {LIST} --text 'See you, #{{Name}}' --yes {flags}"
            ));
        };

        upload(
            &at(0),
            &at(0),
            &format!("--kind {} --at-column Time --before 1d", self.kind),
        );
        wait("the list is ingested", || {
            self.world.rows(
                "inbox",
                "SELECT count(*) FROM inbox WHERE dedup_key GLOB 'batch:*'",
            ) == "5"
        });
        self.run(&format!(
            "onceward hold {} --note 'ask Kim'",
            self.row("Cal")
        ));
        self.run(&format!("onceward cancel {}", self.row("Bob")));

        upload(&at(10), &at(0), "--update");
        upload(&at(10), "soon", "--update --skip-invalid");
        wait("three rows are held", || {
            self.world.rows(
                "inbox",
                "SELECT count(*) FROM inbox WHERE dedup_key GLOB 'batch:*' AND status = 'HELD'",
            ) == "3"
        });
    }

    /// A message that `total` holds. That limit is set only meanwhile.
    pub fn add_over_total(&self, key: &str) -> String {
        self.wait_until_idle();
        self.edit_settings("[limits]", "[limits]\ntotal = '1/d'");
        self.run("onceward reload");
        let id = self.order(key, &self.customer(""), "Campaign");
        self.reaches(&id, "HELD");

        self.edit_settings("\ntotal = '1/d'", "");
        self.run("onceward reload");
        id
    }

    #[track_caller]
    pub fn run(&self, line: &str) -> String {
        run(&self.world, 0, line)
    }

    pub fn edit_settings(&self, old: &str, new: &str) {
        let settings = std::fs::read_to_string(self.world.path("onceward.toml")).unwrap();
        assert!(settings.contains(old), "{old}");
        self.world
            .write("onceward.toml", &settings.replace(old, new));
    }

    fn shop(&self) -> Connection {
        let shop = Connection::open(self.world.path("shop.db")).unwrap();
        shop.busy_timeout(SOON).unwrap();
        shop
    }

    fn change_row(&self, key: &str, assignment: &str) {
        let sql = format!("UPDATE onceward_log SET {assignment} WHERE dedup_key = ?1");
        self.shop().execute(&sql, [key]).unwrap();
    }

    /// A new customer's number, which ends in `digits` if there are any.
    pub fn customer(&self, digits: &str) -> String {
        self.customers.set(self.customers.get() + 1);
        format!("0103{:03}{digits:7>4}", self.customers.get())
    }

    /// Inserts a row into the followed table, and returns its id once the agent has it.
    pub fn insert(&self, key: &str, to: &str, payload: &Value, minutes: Option<i64>) -> String {
        self.insert_as("TRANSACTIONAL", key, to, payload, minutes)
    }

    fn insert_as(
        &self,
        class: &str,
        key: &str,
        to: &str,
        payload: &Value,
        minutes: Option<i64>,
    ) -> String {
        let before = self.newest(key);
        let not_before_ms = minutes.map(|minutes| self.world.now_ms() + minutes * MINUTE_MS);
        let sql = "INSERT INTO onceward_log (dedup_key, kind, class, recipient, payload, not_before_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6)";
        let values = params![
            key,
            self.kind,
            class,
            to,
            payload.to_string(),
            not_before_ms
        ];
        self.shop().execute(sql, values).unwrap();

        wait("the row is ingested", || self.newest(key) != before);
        self.newest(key)
    }

    pub fn order(&self, key: &str, to: &str, text: &str) -> String {
        self.insert(key, to, &json!({"text": text}), None)
    }

    /// A new customer's message, which is due in so many minutes.
    pub fn schedule(&self, key: &str, minutes: i64) -> String {
        self.insert(
            key,
            &self.customer(""),
            &json!({"template": "renewal"}),
            Some(minutes),
        )
    }

    pub fn advertise(&self, key: &str, to: &str, text: &str) -> String {
        self.insert_as("ADVERTISING", key, to, &json!({"text": text}), Some(120))
    }

    /// Runs a job that prints these keys, numbers and texts.
    pub fn job(&self, name: &str, lines: &[(&str, &str, &str)]) {
        let mut output = String::new();
        for (key, to, text) in lines {
            let line = json!({"dedup_key": key, "kind": self.kind, "recipient": to, "payload": {"text": text}});
            output += &format!("{line}\n");
        }
        self.world.write("output", &output);
        self.run(&format!(
            "onceward enqueue --job {name} --overdue 1d -- cat output"
        ));
    }

    /// The id of the newest version or copy of a key. Empty if there is none.
    pub fn newest(&self, key: &str) -> String {
        let sql = format!(
            "SELECT message_id FROM inbox WHERE dedup_key = '{key}' OR dedup_key GLOB '{key}#*' ORDER BY id DESC LIMIT 1"
        );
        self.world.rows("inbox", &sql)
    }

    /// The id of a customer's reminder in the list.
    pub fn row(&self, name: &str) -> String {
        let sql = format!(
            "SELECT message_id FROM inbox WHERE dedup_key GLOB 'batch:*' AND payload GLOB '*{name}*' ORDER BY id DESC LIMIT 1"
        );
        self.world.rows("inbox", &sql)
    }

    /// Waits for a status, or for the result of a report.
    #[track_caller]
    pub fn reaches(&self, id: &str, state: &str) {
        let sql = format!("SELECT ifnull(delivery, status) FROM inbox WHERE message_id = '{id}'");
        self.world.hurry(&format!("{id} is {state}"), || {
            self.world.rows("inbox", &sql) == state
        });
    }

    fn wait_until_idle(&self) {
        let sql = "SELECT count(*) FROM inbox WHERE status = 'SENDING' OR status = 'PENDING' AND due_ms <=";
        self.world.hurry("all that is due has gone", || {
            self.world
                .rows("inbox", &format!("{sql} {}", self.world.now_ms()))
                == "0"
        });
    }

    fn states(&self) -> BTreeMap<String, String> {
        let rows = self
            .world
            .rows("inbox", "SELECT message_id, status, reason FROM inbox");
        let pairs = rows.lines().map(|row| row.split_once('|').unwrap());
        pairs
            .map(|(id, state)| (id.to_owned(), state.to_owned()))
            .collect()
    }

    fn requests(&self) -> BTreeMap<String, u32> {
        let counts = self.world.vendor.ledger().all().into_iter();
        counts.map(|(id, counts)| (id, counts.arrived)).collect()
    }

    /// Starts counting at the vendor.
    pub fn begin(&mut self) {
        self.wait_until_idle();
        self.requests_before = self.requests();
    }

    /// Makes a bystander one of the messages that the procedure is about. Returns its id.
    pub fn involve(&mut self, key: &str) -> String {
        let sql = format!(
            "SELECT message_id FROM inbox WHERE dedup_key = '{key}' OR dedup_key GLOB '{key}#*'"
        );
        for id in self.world.rows("inbox", &sql).lines() {
            self.bystanders.remove(id);
        }
        self.newest(key)
    }

    /// Lets all scheduled messages become due. The vendor must then have had one request for each of
    /// the `intended` messages and of the list's waiting reminders, and no other.
    #[track_caller]
    pub fn sends(&self, intended: &[&str]) {
        let reminders = ["Ann", "Bea"].map(|name| self.row(name));
        let reminders = reminders
            .iter()
            .filter(|id| !id.is_empty())
            .map(String::as_str);
        self.sends_only(&Vec::from_iter(intended.iter().copied().chain(reminders)));
    }

    #[track_caller]
    pub fn sends_only(&self, intended: &[&str]) {
        self.world.skip(Duration::from_secs(3 * 3_600));
        self.wait_until_idle();

        let name = |id: &str| {
            let key = self.world.rows(
                "inbox",
                &format!("SELECT dedup_key FROM inbox WHERE message_id = '{id}'"),
            );
            format!("{key} {id}")
        };
        let mut requested = Vec::new();
        for (id, count) in self.requests() {
            let before = self.requests_before.get(&id).copied().unwrap_or(0);
            requested.extend((before..count).map(|_| name(&id)));
        }
        let mut intended = Vec::from_iter(intended.iter().map(|id| name(id)));
        requested.sort();
        intended.sort();
        assert_eq!(requested, intended, "the vendor's requests");

        let states = self.states();
        for (id, state) in &self.bystanders {
            assert_eq!(&states[id], state, "the bystander {}", name(id));
        }
    }
}
