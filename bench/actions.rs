//! The CPU time of a list's upload and of the bulk actions, with the settings that `init` writes.
//!
//! A figure covers the agent and the command together, until the rows are ingested and the statuses
//! are written back. The waits of fresh orders come from a run of their own, because the orders
//! cost CPU time too. `bench/run` lists the variables that narrow a run.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread::sleep;
use std::time::{Duration, Instant};

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use onceward_sandbox::{Options, Sandbox};

use crate::baseline::{Margin, Rounds};
use crate::folder::{Agent, Folder, median};
use crate::latency::arrival;
use crate::sink::{Sink, sink};

const CPU_TIME: Margin = Margin::AtMost(1.1);

const REMINDER: &str =
    "#{name}님, #{time}에 연세봄치과 예약이 있습니다. 변경은 02-1234-5678로 연락해 주세요.";
/// BizPpurio's code for a message that it rejects for good.
const REJECTION: &str = "code=2000,path=/v3/message";
const ORDER_EVERY: Duration = Duration::from_millis(50);

const INSERT: &str =
    "INSERT INTO outbox (dedup_key, message_id, kind, recipient, payload, destination)
     VALUES (?1, ?1, 'ORDER_READY', ?2, json_object('text', '주문 ' || ?1 || ' 준비되었습니다.'), ?3)";
/// Leaves out the fresh orders, of which one is always on its way.
const SELECT_NEW_ROWS: &str = "SELECT 1 FROM outbox
     WHERE (status = 'PENDING' OR status = 'PUBLISHING') AND destination IS NOT 'orders'";

pub fn run() {
    let number = |name| Some(std::env::var(name).ok()?.parse().expect("a number"));
    let sizes = number("BENCH_ROWS").map_or(vec![2_000, 20_000], |rows| vec![rows]);
    let round_count = number("BENCH_ROUNDS").unwrap_or(3);

    for rows in sizes {
        let mut rounds = Rounds::new();
        for _ in 0..round_count {
            rounds.add(|program| Shop::open(program, rows, Measure::CpuTime).work());
        }
        print_figures(&format!("{rows} rows, CPU µs per row"), &rounds);
        print_row("agent's peak memory, MB", &rounds, |run| run.peak_mb);

        for (at, step) in rounds.ours[0].steps.iter().enumerate() {
            let what = format!("{}, {rows} rows", step.name);
            rounds.judge(&what, CPU_TIME, |run| run.steps[at].figure);
        }

        if !std::env::var("BENCH_WAITS").is_ok_and(|value| value == "no") {
            let mut waits = Rounds::new();
            waits.add(|program| Shop::open(program, rows, Measure::WorstWait).work());
            print_figures(&format!("{rows} rows, worst wait of an order, ms"), &waits);
        }
    }
}

fn print_figures(title: &str, rounds: &Rounds<Run>) {
    println!("| {title} | this program | baseline |\n|---|--:|--:|");
    for (at, step) in rounds.ours[0].steps.iter().enumerate() {
        print_row(step.name, rounds, |run| run.steps[at].figure);
    }
}

fn print_row(name: &str, rounds: &Rounds<Run>, figure: impl Fn(&Run) -> f64) {
    let [ours, baseline] = [&rounds.ours, &rounds.baseline].map(|runs| {
        if runs.is_empty() {
            return "-".to_owned();
        }
        format!("{:.0}", median(runs.iter().map(&figure).collect()))
    });
    println!("| {name} | {ours} | {baseline} |");
}

#[derive(Clone, Copy)]
enum Measure {
    /// Microseconds per row.
    CpuTime,
    /// Milliseconds from the insert of a fresh order to its request.
    WorstWait,
}

struct Run {
    steps: Vec<Step>,
    peak_mb: f64,
}

struct Step {
    name: &'static str,
    figure: f64,
}

/// An agent with two destinations: BizPpurio's mock, and the sink `orders` for fresh orders.
struct Shop {
    folder: Folder,
    agent: Agent,
    _vendor: Sandbox,
    orders: Sink,
    order_count: AtomicUsize,
    rows: usize,
    measure: Measure,
    steps: Vec<Step>,
}

impl Shop {
    fn open(program: &str, rows: usize, measure: Measure) -> Self {
        let vendor = Sandbox::start(Options {
            faults: vec![REJECTION.parse().expect("a fault")],
            ..Options::default()
        })
        .expect("listens");
        let (gateway, orders) = sink(Duration::ZERO);

        let folder = Folder::init(program);
        let file = folder.dir.path().join("onceward.toml");
        let settings = std::fs::read_to_string(&file).expect("read");
        assert!(settings.contains("\nurl = \"http://127.0.0.1:7790\""));
        let settings = settings
            .replace("127.0.0.1:7790", &vendor.address().to_string())
            .replace("\"20/s\"", "\"10000/s\"");
        let second = format!("name = 'orders'\ntype = 'http'\nurl = 'http://{gateway}/send'");
        std::fs::write(file, format!("{settings}\n[[destination]]\n{second}\n")).expect("written");

        Self {
            agent: folder.agent(),
            folder,
            _vendor: vendor,
            orders,
            order_count: AtomicUsize::new(0),
            rows,
            measure,
            steps: Vec::new(),
        }
    }

    fn work(mut self) -> Run {
        let only = std::env::var("BENCH_ONLY").ok();
        if only.as_deref() != Some("resend") {
            self.upload_list();
            self.act_on_list();
        }
        if only.as_deref() != Some("lists") {
            self.resend();
        }

        let peak_mb = self.agent.usage().1;
        self.agent.stop();
        Run {
            steps: self.steps,
            peak_mb,
        }
    }

    fn upload_list(&mut self) {
        let file = self.folder.dir.path().join("visits.csv");
        let path = file.to_str().expect("UTF-8");
        let send = |flags: &[&'static str]| {
            let list = ["send", path, "--batch", "visits", "--text", REMINDER];
            [&list[..], &["--at-column", "time", "--before", "1d"], flags].concat()
        };
        std::fs::write(&file, sheet(self.rows, 0)).expect("written");

        let preview = self.step("preview", &send(&["--dry-run"]));
        self.expect_mention(&preview);
        self.expect("TRUE", 0);

        self.step("upload", &send(&["--yes"]));
        self.expect("status = 'PENDING'", self.rows);

        let update = send(&["--update", "--yes"]);
        let answer = self.step("update that changes nothing", &update);
        self.expect_mention(&answer);
        self.expect("status = 'PENDING'", self.rows);
        self.expect("TRUE", self.rows);

        std::fs::write(&file, sheet(self.rows, 5)).expect("written");
        self.step("update that moves every row", &update);
        self.expect("status = 'PENDING'", self.rows);
        let is_moved = "status = 'PENDING' AND not_before_ms / 60000 % 10 = 5";
        self.expect(is_moved, self.rows);
    }

    fn act_on_list(&mut self) {
        self.step("hold", &["hold", "--batch", "visits"]);
        self.expect("status = 'HELD'", self.rows);

        self.step("release", &["release", "--batch", "visits"]);
        self.expect("status = 'PENDING'", self.rows);

        self.step("cancel", &["cancel", "--batch", "visits"]);
        self.expect("status IN ('PENDING', 'HELD')", 0);
    }

    fn resend(&mut self) {
        let mut outbox = self.folder.outbox();
        let tx = outbox.transaction().expect("begins");
        for index in 0..self.rows {
            let values = [&format!("order-{index}"), &phone(3, index), "bizppurio"];
            tx.execute(INSERT, values).expect("inserted");
        }
        tx.commit().expect("committed");

        let deadline = Instant::now() + Duration::from_secs(600);
        while self.count("status = 'FAILED'") < self.rows {
            assert!(Instant::now() < deadline, "not every order was rejected");
            sleep(Duration::from_millis(200));
        }
        self.folder.command(&["pause", "bizppurio"]);
        self.settle();

        let resend = ["resend", "--all", "--state", "FAILED"];
        let dry_run = [&resend[..], &["--dry-run"]].concat();
        let answer = self.step("dry run of a resend", &dry_run);
        self.expect_mention(&answer);
        self.expect("status = 'PENDING'", 0);

        self.step("resend", &resend);
        self.expect(
            "status = 'PENDING' AND dedup_key GLOB '*#resend'",
            self.rows,
        );
    }

    /// Measures a command, and returns what it printed.
    fn step(&mut self, name: &'static str, arguments: &[&str]) -> String {
        let act = || {
            let answer = self.folder.command(arguments);
            self.settle();
            answer
        };

        let (answer, figure) = match self.measure {
            Measure::CpuTime => {
                let before = self.cpu_seconds();
                let answer = act();
                let seconds = self.cpu_seconds() - before;
                (answer, seconds * 1e6 / self.rows as f64)
            }
            Measure::WorstWait => std::thread::scope(|scope| {
                let acting = scope.spawn(act);
                let mut worst = self.order();
                while !acting.is_finished() {
                    sleep(ORDER_EVERY);
                    worst = worst.max(self.order());
                }
                let answer = acting.join().expect("the action succeeds");
                (answer, worst.as_secs_f64() * 1e3)
            }),
        };
        self.steps.push(Step { name, figure });
        answer
    }

    /// Of the agent, and of all commands that have ended.
    fn cpu_seconds(&self) -> f64 {
        let commands = getrusage(UsageWho::RUSAGE_CHILDREN).expect("known");
        let microseconds = (commands.user_time() + commands.system_time()).num_microseconds();
        self.agent.cpu_seconds() + microseconds as f64 / 1e6
    }

    /// Inserts a fresh order, and returns how long it took to reach its vendor.
    fn order(&self) -> Duration {
        let index = self.order_count.fetch_add(1, Ordering::Relaxed);
        let id = format!("fresh-{index}");
        let outbox = self.folder.outbox();

        let begun = Instant::now();
        let values = [&id, &phone(4, index), "orders"];
        outbox.execute(INSERT, values).expect("inserted");
        arrival(&self.orders, &id) - begun
    }

    /// Waits until every row is ingested, and every status is written back.
    fn settle(&self) {
        let (inbox, outbox) = (self.folder.open("inbox/inbox.db"), self.folder.outbox());
        let mut has_new_rows = outbox.prepare(SELECT_NEW_ROWS).expect("valid");
        crate::support::wait("the ingestion", || !has_new_rows.exists([]).expect("reads"));

        let last_change: i64 = inbox
            .query_one("SELECT ifnull(max(change), 0) FROM inbox", [], |row| {
                row.get(0)
            })
            .expect("reads");
        let mut is_behind = outbox
            .prepare("SELECT 1 FROM outbox_meta WHERE key = 'told' AND value < ?1")
            .expect("valid");
        crate::support::wait("the write-back", || {
            !is_behind.exists([last_change]).expect("reads")
        });
    }

    /// Counts the messages for BizPpurio that meet an SQL condition.
    fn count(&self, condition: &str) -> usize {
        let sql =
            format!("SELECT count(*) FROM inbox WHERE destination = 'bizppurio' AND {condition}");
        let inbox = self.folder.open("inbox/inbox.db");
        let count: u32 = inbox.query_one(&sql, [], |row| row.get(0)).expect("reads");
        count as usize
    }

    fn expect(&self, condition: &str, count: usize) {
        assert_eq!(self.count(condition), count, "messages with {condition}");
    }

    /// A command that changes nothing shows its work only by printing the number of rows.
    fn expect_mention(&self, answer: &str) {
        let (plain, count) = (answer.replace(',', ""), self.rows.to_string());
        assert!(
            plain.split_whitespace().any(|word| word == count),
            "{answer}"
        );
    }
}

/// A mobile number that is distinct for each `index`, in no order.
fn phone(prefix: usize, index: usize) -> String {
    let digits = index * 7_919_311 % 10_000_000;
    format!("010-{prefix}{:03}-{:04}", digits / 10_000, digits % 10_000)
}

/// A clinic's appointments from next week on: 200 a day, in slots of ten minutes from 09:00 to
/// 17:50, each later by `shift` minutes.
fn sheet(rows: usize, shift: usize) -> String {
    let letters = |text: &str| Vec::from_iter(text.chars());
    let family = letters("김이박최정강조윤장임한오서신권황안송류전");
    let given = letters("민서지현수영준우하은도윤예진성재연호아승유주원태희경동혜상미정훈");
    let first_day = jiff::ZonedDateTime::now().date() + jiff::Span::new().days(7);

    let mut text = "name,phone,time\n".to_owned();
    for index in 0..rows {
        let rest = index / family.len();
        let name = String::from_iter([
            family[index % family.len()],
            given[rest % given.len()],
            given[rest / given.len() % given.len()],
        ]);
        let day = first_day + jiff::Span::new().days((index / 200) as i64);
        let minutes = 9 * 60 + index % 200 * 54 / 200 * 10 + shift;
        let (hour, minute) = (minutes / 60, minutes % 60);
        text += &format!("{name},{},{day} {hour:02}:{minute:02}\n", phone(2, index));
    }
    text
}
