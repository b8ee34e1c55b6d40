//! A throw-away folder with an agent in it, the real program as a child process.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use rusqlite::Connection;

/// About 300 bytes, like a real message.
pub const PAYLOAD: &str = r#"{"text":"aaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeaaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeaaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeaaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeaaaaaaaaaabbbbbbbbbbccccccccccddddddddddeeeeeeeeeeaaaaaaaaaabbbbbbbbbbccccccccccdddd"}"#;
pub const INSERT: &str = "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES (?1, 'BENCH', '01000000001', ?2)";

/// The program under test. `BENCH_PROGRAM` names another build, such as one with symbols for a
/// profiler.
pub fn program() -> String {
    std::env::var("BENCH_PROGRAM").unwrap_or_else(|_| env!("CARGO_BIN_EXE_onceward").into())
}

pub struct Folder {
    pub dir: tempfile::TempDir,
    program: String,
}

impl Folder {
    /// `BENCH_DIR` puts it on another disk.
    pub fn new(vendor: SocketAddr, threads: usize) -> Self {
        Self::with_program(&program(), vendor, threads)
    }

    /// With the settings that `init` writes.
    pub fn init(program: &str) -> Self {
        let dir = tempfile::tempdir_in(std::env::var("BENCH_DIR").unwrap_or_else(|_| ".".into()))
            .expect("a folder");
        let this = Self {
            dir,
            program: program.to_owned(),
        };
        this.command(&["init"]);
        this
    }

    pub fn with_program(program: &str, vendor: SocketAddr, threads: usize) -> Self {
        let this = Self::init(program);
        let state = this
            .dir
            .path()
            .canonicalize()
            .expect("exists")
            .join("state");
        let text = format!(
            "[agent]\nstate_dir = {state:?}\n[[destination]]\nname = \"gateway\"\ntype = \"http\"\nurl = \"http://{vendor}/send\"\n\
             threads = {threads}\n[[route]]\nkind = \"*\"\ndestination = \"gateway\"\n[listen]\nhttp = \"127.0.0.1:0\"\nsocket = {:?}\n",
            this.dir
                .path()
                .canonicalize()
                .expect("exists")
                .join("socket")
        );
        std::fs::write(this.dir.path().join("onceward.toml"), text).expect("written");
        this
    }

    /// What the command prints.
    pub fn command(&self, arguments: &[&str]) -> String {
        let mut command = Command::new(&self.program);
        command.args(arguments);
        match arguments {
            ["init"] => command.arg("--dir").arg(self.dir.path()),
            _ => command.env("ONCEWARD_CONFIG", self.dir.path().join("onceward.toml")),
        };
        let done = command.output().expect("runs");
        assert!(
            done.status.success(),
            "{arguments:?}: {}",
            String::from_utf8_lossy(&done.stderr)
        );
        String::from_utf8(done.stdout).expect("text")
    }

    pub fn open(&self, name: &str) -> Connection {
        let connection = Connection::open(self.dir.path().join("state").join(name)).expect("opens");
        connection
            .busy_timeout(Duration::from_secs(60))
            .expect("set");
        connection
            .execute_batch("PRAGMA synchronous = FULL; PRAGMA temp_store = MEMORY")
            .expect("set");
        connection
    }
    pub fn outbox(&self) -> Connection {
        self.open("outbox/outbox.db")
    }

    pub fn fill(&self, prefix: &str, count: usize) {
        let mut outbox = self.outbox();
        outbox
            .execute_batch("PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0")
            .expect("set");
        let tx = outbox.transaction().expect("begins");
        let mut insert = tx.prepare(INSERT).expect("sound");
        for i in 0..count {
            insert
                .execute([&format!("{prefix}:{i:09}"), PAYLOAD])
                .expect("inserted");
        }
        drop(insert);
        tx.commit().expect("committed");
        // Otherwise the next sync by anybody would pay for writing all these rows to disk.
        outbox
            .execute_batch("PRAGMA synchronous = FULL")
            .expect("set");
        let _ = outbox.query_row("PRAGMA wal_checkpoint(TRUNCATE)", [], |_| Ok(()));
    }

    /// Waits until the agent has ingested every row.
    pub fn wait_for_ingestion(&self) {
        let outbox = self.outbox();
        let mut waiting = outbox
            .prepare("SELECT 1 FROM outbox WHERE status = 'PENDING' OR status = 'PUBLISHING'")
            .expect("valid");
        while waiting.exists([]).expect("reads") {
            std::thread::sleep(Duration::from_millis(50));
        }
    }

    /// Messages that have ended, until now: one every 1.5 seconds, and the last 50,000 one every 5
    /// seconds, so that they span a whole day. Those of the last 30 days still have their texts.
    pub fn fill_history(&self, count: u32) {
        self.fill_history_failing(count, 100);
    }

    /// Of every `period` messages, one was rejected, one skipped and one not delivered.
    pub fn fill_history_failing(&self, count: u32, period: u32) {
        self.fill_history_with_gap(count, period, Duration::ZERO);
    }

    /// The same, but all except the last 50,000 are older by `gap`.
    pub fn fill_history_with_gap(&self, count: u32, period: u32, gap: Duration) {
        let gap_ms = gap.as_millis();
        let inbox = self.open("inbox/inbox.db");
        let indexes =
            "SELECT group_concat(sql, ';'), group_concat('DROP INDEX ' || name, ';') FROM sqlite_schema
                        WHERE type = 'index' AND sql IS NOT NULL";
        let (make, drop): (String, String) = inbox
            .query_row(indexes, [], |row| Ok((row.get(0)?, row.get(1)?)))
            .expect("there");
        let fill = format!(
            "PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA temp_store = FILE; PRAGMA cache_size = -200000; {drop};
             WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}),
                  aged AS (SELECT i, ({count} - i) * 1500 + min({count} - i, 50000) * 3500 + ({count} - i >= 50000) * {gap_ms} AS age FROM n),
                  m AS (SELECT i, unixepoch() * 1000 - age AS at, age < 30 * 86400000 AS is_fresh FROM aged)
             INSERT INTO inbox (id, message_id, source, dedup_key, kind, class, destination, recipient, payload, fingerprint, priority,
                                urgency, not_before_ms, due_ms, created_at_ms, taken_at_ms, status, delivery, change, updated_at_ms, phone)
             SELECT i, printf('ow-%027x', i), 'outbox', printf('HISTORY:%09d', i), 'HISTORY', 'TRANSACTIONAL', 'gateway',
                    iif(is_fresh, printf('010%08d', i * 7919 % 100000000), ''), iif(is_fresh, '{PAYLOAD}', ''),
                    iif(is_fresh, NULL, printf('%064x', i)), 5, 10, at, at, at, at,
                    CASE i % {period} WHEN 0 THEN 'FAILED' WHEN 1 THEN 'SKIPPED' ELSE 'SENT' END,
                    CASE i % {period} WHEN 0 THEN NULL WHEN 1 THEN NULL WHEN 2 THEN 'UNDELIVERED' ELSE 'DELIVERED' END, i, at,
                    iif(is_fresh, printf('+8210%08d', i * 7919 % 100000000), NULL) FROM m;
             INSERT INTO attempt (message, number, started_at_ms, connect_us, answer_us, outcome)
             SELECT id, 1, updated_at_ms, 0, 0, 'ACCEPTED' FROM inbox;
             UPDATE turn SET change = {count}; {make}; PRAGMA journal_mode = WAL;"
        );
        inbox.execute_batch(&fill).expect("filled");
        self.outbox()
            .execute(
                "UPDATE outbox_meta SET value = ?1 WHERE key = 'told'",
                [count],
            )
            .expect("set");
    }

    /// Asks the agent over its socket, and tells the whole answer.
    pub fn get(&self, path: &str, cookie: &str) -> String {
        let mut stream = UnixStream::connect(self.dir.path().join("socket")).expect("it listens");
        let request = format!(
            "GET {path} HTTP/1.1\r\nHost: localhost\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).expect("sent");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("an answer");
        assert!(answer.starts_with("HTTP/1.1 200"), "{path}: {answer}");
        answer
    }

    /// The cookie of a browser that has opened a link to the page.
    pub fn log_in(&self) -> String {
        let link = self.command(&["page", "--send-lists"]);
        let path = link.trim().splitn(4, '/').nth(3).expect("a path");
        let answer = self.get(&format!("/{path}"), "");
        let cookie = answer
            .split("Set-Cookie: ")
            .nth(1)
            .and_then(|rest| rest.split(';').next());
        cookie.expect("a cookie").to_owned()
    }

    pub fn agent(&self) -> Agent {
        self.agent_with(&[])
    }

    pub fn agent_with(&self, variables: &[(&str, PathBuf)]) -> Agent {
        self.start(Command::new(&self.program).envs(variables.iter().cloned()))
    }

    /// Under `strace`, which writes to `trace`. With `-D`, the agent is still our own child.
    pub fn traced_agent(&self, trace: &Path) -> Agent {
        self.start(
            Command::new("strace")
                .args(["-D", "-f", "-y", "-ttt", "-x", "-s4", "-o"])
                .arg(trace)
                .arg(&self.program),
        )
    }

    /// Under Valgrind, which writes its count of instructions to `report` when the agent stops.
    pub fn counted_agent(&self, report: &Path) -> Agent {
        let report = format!("--cachegrind-out-file={}", report.display());
        // Valgrind 3.19 does not emulate prctl(PR_GET_AUXV), so rustix would read a vDSO that is
        // not mapped. If the call fails, it reads /proc.
        let strace = [
            "-D",
            "-o",
            "/dev/null",
            "-e",
            "trace=prctl",
            "-e",
            "inject=prctl:error=EINVAL",
        ];
        let valgrind = [
            "valgrind",
            "--tool=cachegrind",
            "--cache-sim=no",
            &report,
            &self.program,
        ];
        self.start(Command::new("strace").args(strace).args(valgrind))
    }

    fn start(&self, program: &mut Command) -> Agent {
        let mut child = program
            .arg("--config")
            .arg(self.dir.path().join("onceward.toml"))
            .arg("run")
            // Only a temporary state may be in memory, or in a container's layer.
            .env("TMPDIR", self.dir.path().canonicalize().expect("exists"))
            .env("RUST_LOG", "info")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the agent starts");
        let mut lines = BufReader::new(child.stderr.take().expect("piped"));
        let mut log = String::new();
        while !log.contains("ready") {
            assert!(
                lines.read_line(&mut log).expect("reads") > 0,
                "the agent ended: {log}"
            );
        }
        std::thread::spawn(move || std::io::copy(&mut lines, &mut std::io::sink()));
        Agent(child)
    }
}

pub struct Agent(Child);

impl Agent {
    /// Processor seconds so far, and the most memory so far in MB.
    pub fn usage(&self) -> (f64, f64) {
        let read = |name: &str| {
            std::fs::read_to_string(format!("/proc/{}/{name}", self.0.id())).expect("alive")
        };
        let stat = read("stat");
        let fields: Vec<f64> = stat
            .rsplit(')')
            .next()
            .expect("fields")
            .split_whitespace()
            .map(|word| word.parse().unwrap_or(0.0))
            .collect();
        ((fields[11] + fields[12]) / 100.0, self.megabytes("VmHWM:"))
    }

    /// The exact processor seconds so far, including those of threads that have ended.
    pub fn cpu_seconds(&self) -> f64 {
        let pid = nix::unistd::Pid::from_raw(self.0.id() as i32);
        let clock = nix::time::clock_getcpuclockid(pid).expect("alive");
        Duration::from(clock.now().expect("a time")).as_secs_f64()
    }

    /// The processor seconds of its living threads. Unlike [`Self::usage`], this is exact enough
    /// for an idle agent.
    pub fn thread_seconds(&self) -> f64 {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.0.id())).expect("alive");
        let lines = tasks
            .flatten()
            .filter_map(|task| std::fs::read_to_string(task.path().join("schedstat")).ok());
        lines
            .filter_map(|line| line.split(' ').next()?.parse::<f64>().ok())
            .sum::<f64>()
            / 1e9
    }

    /// A line of `/proc/PID/status`.
    pub fn megabytes(&self, name: &str) -> f64 {
        let status =
            std::fs::read_to_string(format!("/proc/{}/status", self.0.id())).expect("alive");
        let line = status
            .lines()
            .find_map(|line| line.strip_prefix(name))
            .expect("memory");
        line.trim()
            .trim_end_matches(" kB")
            .parse::<f64>()
            .expect("a number")
            / 1024.0
    }

    pub fn descriptors(&self) -> usize {
        std::fs::read_dir(format!("/proc/{}/fd", self.0.id()))
            .expect("alive")
            .count()
    }

    /// How often its threads went to sleep.
    pub fn sleeps(&self) -> f64 {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.0.id())).expect("alive");
        let of_task = |status: String| {
            let line = status.lines().find_map(|line| {
                line.strip_prefix("voluntary_ctxt_switches:")
                    .map(str::to_owned)
            });
            line.and_then(|count| count.trim().parse::<f64>().ok())
        };
        tasks
            .flatten()
            .filter_map(|task| of_task(std::fs::read_to_string(task.path().join("status")).ok()?))
            .sum()
    }

    pub fn stop(mut self) {
        let pid = rustix::process::Pid::from_raw(self.0.id() as i32).expect("a pid");
        let _ = rustix::process::kill_process(pid, rustix::process::Signal::TERM);
        self.0.wait().expect("ends");
    }
}

pub fn median(mut values: Vec<f64>) -> f64 {
    percentile(&mut values, 0.5)
}

pub fn p99(values: &[f64]) -> f64 {
    percentile(&mut values.to_vec(), 0.99)
}

pub fn percentile(values: &mut [f64], share: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    values[((values.len() - 1) as f64 * share) as usize]
}

/// Milliseconds that `work` takes.
pub fn ms<T>(work: impl FnOnce() -> T) -> f64 {
    let begun = Instant::now();
    work();
    begun.elapsed().as_secs_f64() * 1000.0
}
