//! Connections to PostgreSQL, compared with `psql` on the same URLs.

mod hosts;
mod sessions;
mod tls;
mod urls;

use std::sync::atomic::{AtomicU32, Ordering};

use crate::postgres::Server;
use crate::support::{World, programs};
use onceward::internal::config::SourceSettings;
use onceward::internal::outbox::Server as Connection;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Outcome {
    Plain,
    Encrypted,
    /// With a part of our error message.
    Refused(&'static str),
}

fn connection(url: &str) -> Connection {
    Connection::new(&SourceSettings {
        name: "shop".into(),
        url: url.into(),
        password: None,
        ca_file: None,
    })
}

fn world(url: &str) -> World {
    World::with(&format!("[[source]]\nname = 'shop'\nurl = '{url}'\n"))
}

/// Both `psql` and Onceward have this outcome. `url` must have a query, and a connection must lead
/// to `server`.
#[track_caller]
fn both(server: &Server, url: &str, expected: Outcome) {
    psql(server, url, expected);
    ours(server, url, expected);
}

#[track_caller]
fn psql(server: &Server, url: &str, expected: Outcome) {
    let sql = "SELECT current_setting('port'), ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid() AND onceward.server_id() <> ''";
    let mut command = programs::command(programs::postgres("psql"));
    let done = command
        .env_clear()
        .env("HOME", "/nonexistent")
        .args(["-wAtX", "-c", sql, url])
        .output()
        .expect("psql");
    let row = match expected {
        Outcome::Plain => format!("{}|f", server.port),
        Outcome::Encrypted => format!("{}|t", server.port),
        Outcome::Refused(_) => String::new(),
    };
    assert_eq!(
        String::from_utf8_lossy(&done.stdout).trim(),
        row,
        "psql {url}: {}",
        String::from_utf8_lossy(&done.stderr)
    );
}

#[track_caller]
fn ours(server: &Server, url: &str, expected: Outcome) {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    let name = NEXT.fetch_add(1, Ordering::Relaxed);
    let mut connection = connection(&format!("{url}&application_name={name}"));
    match (connection.id(), expected) {
        (Ok(_), Outcome::Plain | Outcome::Encrypted) => {
            let ssl = server.sql(&format!("SELECT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE application_name = '{name}'"));
            assert_eq!(
                ssl,
                if expected == Outcome::Encrypted {
                    "t"
                } else {
                    "f"
                },
                "{url}"
            );
        }
        (Err(error), Outcome::Refused(why)) if error.to_string().replace(url, "").contains(why) => {
        }
        (actual, _) => panic!("{url}: expected {expected:?}, got {actual:?}"),
    }
}
