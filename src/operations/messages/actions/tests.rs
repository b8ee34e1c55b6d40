//! A fixture for the checks of a person's action: an agent that sends nothing, and messages that
//! are described as in `src/store/tests.rs`.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::Duration;

use onceward_wire::Answer;
use rusqlite::Connection;

use super::outcome::Changed;
use crate::base::clock;
use crate::config::Settings;
use crate::engine::tests::{Agent, Server};
use crate::operations::{Action, Change, Fate, Filter, Held, Operator, Request, Resend, Settle};
use crate::store::inbox::Turn;
use crate::store::tests::{add_message, put_in_doubt, run, select};

pub(super) const HELD: &str = "status = 'HELD', reason = 'HOLD: wait'";
pub(super) const RESTORED: &str = "status = 'HELD', reason = 'ADOPTED: restored'";
pub(super) const WIPED: &str = "recipient = '', payload = '', fingerprint = '3:0'";
pub(super) const ERROR: &str = "status = 'ERROR'";
pub(super) const SENT: &str = "status = 'SENT'";

/// Messages of the kind BRIEF expire after six hours, and those of FIRST keep their first text.
const ROUTES: &str = "
    [[route]]\nkind = 'BRIEF'\ndestination = 'd'\nmax_age = '6h'
    [[route]]\nkind = 'FIRST'\ndestination = 'd'\non_conflict = 'keep_first'
    [[route]]\nkind = 'K'\ndestination = 'd'";

pub(super) struct Desk<'a> {
    pub(super) server: &'a Server,
    pub(super) agent: Agent<'a>,
    pub(super) operator: Operator,
    pub(super) inbox: Connection,
}

/// Runs a test. `settings` has further sections, which only the actions see.
pub(super) fn at_desk(settings: &str, test: impl FnOnce(&Desk<'_>)) {
    let server = Server::new();
    let file = server.path("onceward.toml");
    let text = format!(
        "[agent]\nstate_dir = {:?}\n[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'http://127.0.0.1:9/'\n{settings}\n{ROUTES}",
        server.state_dir()
    );
    std::fs::write(&file, text).unwrap();
    let secret = tempfile::NamedTempFile::new_in(server.path("")).unwrap();
    std::fs::write(secret.path(), "secret").unwrap();
    secret.persist(server.path("secret")).unwrap();

    let settings = Arc::new(Settings::load_with_secrets(&file).unwrap());
    let agent = server.start();
    let inbox = server.inbox();
    run(&inbox, "PRAGMA synchronous = OFF");

    test(&Desk {
        server: &server,
        operator: Operator::new(settings, Some(agent.dispatcher.clone())),
        agent,
        inbox,
    });
}

impl Desk<'_> {
    pub(super) fn add(&self, id: &str, changes: &[&str]) -> i64 {
        add_message(&self.inbox, id, &changes.join(", "))
    }

    /// Adds a held correction. The id `a#2` stands for a version of the key `a`.
    pub(super) fn correct(&self, id: &str, changes: &[&str]) -> i64 {
        add_correction(&self.inbox, id, changes)
    }

    /// Adds a message that may have been sent before a restore.
    pub(super) fn add_restored(&self, id: &str, changes: &[&str]) {
        let row = self.add(id, &[&[RESTORED], changes].concat());
        put_in_doubt(&self.inbox, row, "RESTORE");
    }

    pub(super) fn add_rejected(&self, id: &str, changes: &[&str]) {
        let row = self.add(id, &[&["status = 'FAILED'"], changes].concat());
        self.sql(&format!(
            "INSERT INTO attempt (message, number, started_at_ms, connect_us, answer_us, outcome) VALUES ({row}, 1, 0, 0, 0, 'REJECTED')"
        ));
    }

    pub(super) fn add_fact(&self, id: &str, kind: &str) {
        self.sql(&format!(
            "INSERT INTO fact (at_ms, subject, kind, value) VALUES (0, '{id}', '{kind}', '')"
        ));
    }

    pub(super) fn sql(&self, sql: &str) {
        run(&self.inbox, sql);
    }

    /// Runs `work` after the next action has made its plan, and just before it writes.
    pub(super) fn meanwhile<T>(&self, work: impl Fn(&Turn<'_>) -> T + Send + 'static) {
        self.agent.dispatcher.write_later(move |turn| {
            work(turn);
            Ok(())
        });
    }

    pub(super) fn meanwhile_set(&self, id: &str, changes: &str) {
        let sql = format!("UPDATE inbox SET {changes} WHERE message_id = '{id}'");
        self.meanwhile(move |turn| run(turn, &sql));
    }

    #[track_caller]
    pub(super) fn ask<R: Request>(&self, request: R) -> R::Answer {
        request.answer(&self.operator, "test").unwrap()
    }

    /// Asserts that the request fails, or refuses a message and changes none, with these words.
    #[track_caller]
    pub(super) fn refuses<R: Request>(&self, request: R, words: &str) {
        let why = match request.answer(&self.operator, "test") {
            Err(refusal) => refusal.text,
            Ok(answer) => {
                let json = serde_json::to_value(answer).unwrap();
                let done: Changed = serde_json::from_value(json).unwrap();
                assert!(done.changed == 0 && done.left > 0, "{words}: {done:?}");
                done.refused[0].why.clone()
            }
        };
        assert!(why.contains(words), "{words:?} is not in {why:?}");
    }

    /// The ids of the messages with this status, oldest first.
    pub(super) fn all(&self, status: &str) -> String {
        let sql = format!("SELECT message_id FROM inbox WHERE status = '{status}' ORDER BY id");
        select(&self.inbox, &sql)
    }

    /// The keys of the messages that were resent.
    pub(super) fn copied(&self) -> String {
        select(
            &self.inbox,
            "SELECT parent FROM inbox WHERE role = 'COPY' ORDER BY id",
        )
    }
}

pub(super) fn add_correction(inbox: &Connection, id: &str, changes: &[&str]) -> i64 {
    let (key, _) = id.split_once('#').unwrap();
    let held = format!(
        "role = 'CONFLICT', parent = '{key}', status = 'HELD', reason = 'OTHER_CONTENT: differs'"
    );
    add_message(inbox, id, &[&[held.as_str()], changes].concat().join(", "))
}

pub(super) fn hours_old(hours: i64) -> String {
    let ms = clock::wall_ms() - hours * 3_600_000;
    format!("created_at_ms = {ms}, not_before_ms = {ms}")
}

/// Spaces separate the names.
pub(super) fn named(action: Action, names: &str) -> Change {
    let messages = names.split(' ').map(Into::into).collect();
    Change {
        action,
        messages,
        ..Change::default()
    }
}

pub(super) fn release(names: &str) -> Change {
    named(Action::Release, names)
}

pub(super) fn every(action: Action) -> Change {
    Change {
        action,
        all: Some(Filter::default()),
        ..Change::default()
    }
}

pub(super) fn held_by(held: Held, action: Action) -> Change {
    Change {
        action,
        held: Some(held),
        ..Change::default()
    }
}

pub(super) fn resend(id: &str) -> Resend {
    Resend {
        messages: vec![id.into()],
        ..Resend::default()
    }
}

pub(super) fn resend_all() -> Resend {
    Resend {
        all: Some(Filter::default()),
        ..Resend::default()
    }
}

pub(super) fn never_received(id: &str) -> Settle {
    Settle {
        messages: vec![id.into()],
        source: None,
        fate: Fate::NotSent,
        note: Some("asked".into()),
        dry_run: false,
    }
}

/// Starts a server on loopback, which runs until the tests end.
pub(super) fn serve(handle: impl Fn(TcpStream) + Send + 'static) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    std::thread::spawn(move || listener.incoming().flatten().for_each(handle));
    address
}

/// A server that gives every request the same response.
pub(super) fn vendor(status: u16, body: serde_json::Value) -> SocketAddr {
    const TIMEOUT: Duration = Duration::from_secs(180);

    serve(move |stream| {
        let mut connection = onceward_wire::Connection::new(stream, TIMEOUT, TIMEOUT);
        if let Ok(head) = connection.head() {
            let _ = connection.body(&head);
            let _ = connection.answer(&Answer::json(status, body.to_string()), false);
        }
    })
}

/// The settings of a destination that has lookups.
pub(super) fn solapi(name: &str, address: SocketAddr) -> String {
    format!(
        "[[destination]]\nname = '{name}'\ntype = 'solapi'\nurl = 'http://{address}'\napi_key = '{name}'
         api_secret = 'file:secret'\nfrom = '0212345678'\n"
    )
}

/// The changes that make a message a text for this destination.
pub(super) fn text_for(destination: &str) -> String {
    format!(
        r#"destination = '{destination}', recipient = '01020001000', payload = '{{"text":"Ready"}}'"#
    )
}
