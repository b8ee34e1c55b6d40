//! Every view gives the same answer to "what is wrong?" and "why does this message wait?".

mod later;
mod problems;
mod replaced;
mod sql;
mod unused;
mod unused_alerts;
mod waiting;

use std::any::Any;
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use serde_json::Value;

use crate::support::{Agent, World, manual, wait};

const SOLAPI: &str =
    "[[destination]]\nname = 'sol'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'
                      api_secret = 'file:password'\nfrom = '0212345678'\nreports = { poll = '1s' }";
const TEXT: (&str, &str) = ("payload", r#"'{"text":"hello"}'"#);
const HANGS: &str = "threads = 1\ntimeout = '5m'";

/// A world in which something has been caused.
struct Scene {
    agent: Option<Agent>,
    /// Whatever must live for the cause to last, such as a lock or a server.
    _cause: Box<dyn Any>,
    world: World,
}

impl Scene {
    fn start(world: World) -> Self {
        Self::start_with(world, &[])
    }

    fn start_with(world: World, variables: &[(&str, &str)]) -> Self {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        world.write(
            "onceward.toml",
            &settings.replace("[listen]\n", "[listen]\nhttp = '127.0.0.1:0'\n"),
        );
        Self {
            agent: Some(world.start_with(variables)),
            _cause: Box::new(()),
            world,
        }
    }

    /// Sends a message to a vendor that has this fault.
    fn after_fault(settings: &str, fault: &str) -> Self {
        let world = World::with(settings);
        world.faults(&[fault]);
        world.insert("it");
        Self::start(world)
    }

    fn unreachable(world: World) -> Self {
        world.vendor.refuse(true).expect("closed");
        world.insert("it");
        Self::start(world)
    }

    fn keeping(self, cause: impl Any) -> Self {
        Self {
            _cause: Box::new(cause),
            ..self
        }
    }

    fn agent(&self) -> &Agent {
        self.agent.as_ref().expect("it runs")
    }

    fn get(&self, path: &str, cookie: &str) -> String {
        let mut stream = UnixStream::connect(self.world.path("socket")).expect("it listens");
        let request = format!(
            "GET {path} HTTP/1.1\r\nHost: localhost\r\nCookie: {cookie}\r\nConnection: close\r\n\r\n"
        );
        stream.write_all(request.as_bytes()).expect("sent");
        let mut answer = String::new();
        stream.read_to_string(&mut answer).expect("an answer");
        answer
    }

    fn api(&self, path: &str) -> Value {
        let answer = self.get(path, "");
        serde_json::from_str(answer.split_once("\r\n\r\n").expect("a body").1).expect("JSON")
    }

    /// Returns a browser's cookie. Call it before the cause if that keeps the inbox from being
    /// written.
    fn log_in(&self) -> String {
        let link = self.world.exits(0, &["page"]);
        let path = link
            .lines()
            .next()
            .and_then(|line| line.splitn(4, '/').nth(3))
            .expect("a link");
        let answer = self.get(&format!("/{path}"), "");
        let cookie = answer
            .split("Set-Cookie: ")
            .nth(1)
            .and_then(|rest| rest.split(';').next());
        cookie.expect("a cookie").to_owned()
    }

    fn json(&self, arguments: &[&str]) -> Value {
        let done = self.world.command(&[arguments, &["--json"]].concat());
        serde_json::from_str(&done.out).unwrap_or_else(|_| panic!("{arguments:?}: {}", done.text()))
    }

    fn sql(&self, sql: &str) -> String {
        self.world.rows("inbox", sql)
    }

    /// Waits until the message `it` has this status in the inbox.
    fn reaches(self, status: &str) -> Self {
        slowly(status, || {
            self.sql("SELECT status FROM inbox WHERE dedup_key = 'it'") == status
        });
        self
    }

    fn after(self, arguments: &[&str]) -> Self {
        self.world.exits(0, arguments);
        self
    }
}

/// [`wait`] for a condition that is expensive to test.
#[track_caller]
fn slowly(what: &str, mut is_so: impl FnMut() -> bool) {
    wait(what, || {
        is_so() || {
            std::thread::sleep(Duration::from_millis(250));
            false
        }
    });
}

/// The cases mostly wait for the agent's next look, so they run side by side. A failure names its
/// case.
fn side_by_side<T: Copy + Send>(cases: &[T], name: fn(T) -> &'static str, run: fn(T)) {
    std::thread::scope(|scope| {
        for &case in cases {
            let thread = std::thread::Builder::new().name(name(case).to_owned());
            thread
                .spawn_scoped(scope, move || run(case))
                .expect("a thread");
        }
    });
}

/// The names in the first column of the table under a heading of the manual.
fn documented(page: &str, heading: &str) -> Vec<String> {
    let text = std::fs::read_to_string(manual::path(page)).expect("the page");
    let section = text
        .split(&format!("# {heading}\n"))
        .nth(1)
        .and_then(|rest| rest.split("\n#").next());
    let rows = section
        .expect("the heading")
        .lines()
        .filter_map(|line| line.strip_prefix("| `"));
    rows.filter_map(|row| row.split('`').next())
        .map(str::to_owned)
        .collect()
}

fn has_korean(text: &str) -> bool {
    text.chars().any(|letter| ('가'..='힣').contains(&letter))
}

fn in_an_hour(world: &World) -> String {
    (world.now_ms() + 3_600_000).to_string()
}

fn move_outbox(world: &World) {
    std::fs::rename(world.database("outbox"), world.path("moved.db")).expect("moved");
}
