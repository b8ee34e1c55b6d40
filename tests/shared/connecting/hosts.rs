//! Lists of hosts, and the ways to name one.

use std::net::TcpListener;
use std::time::Duration;

use super::Outcome::{Plain, Refused};
use super::{both, connection, ours};
use crate::postgres::Server;

#[test]
#[ignore = "needs PostgreSQL"]
fn the_primary_is_found_behind_a_standby_and_a_silent_host() {
    let primary = Server::start();
    let standby = primary.standby();
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = |rest: &str| {
        format!("postgresql://postgres@{rest}")
            .replace("PRIMARY", "127.0.0.1:PORT")
            .replace("PORT", &primary.port.to_string())
            .replace("STANDBY", &format!("127.0.0.1:{}", standby.port))
            .replace(
                "SILENT",
                &silent.local_addr().expect("an address").to_string(),
            )
    };
    for (rest, expected) in [
        ("localhost:PORT?sslmode=prefer", Plain),
        ("PRIMARY?sslmode=require", Refused("does not support TLS")),
        ("/?host=127.0.0.1&port=PORT", Plain),
        ("STANDBY/other?port=PORT&dbname=postgres", Plain),
        ("PRIMARY/%70ostgres?options=-c%20work_mem%3D8MB", Plain),
        ("PRIMARY?options=-c%20nonsense%3D1", Refused("nonsense")),
        ("PRIMARY?pgbouncer=true", Refused("`pgbouncer`")),
        ("%2Fnonexistent,PRIMARY?sslmode=prefer", Plain),
        ("STANDBY,PRIMARY?target_session_attrs=read-write", Plain),
        ("STANDBY,PRIMARY?target_session_attrs=primary", Plain),
        (
            "STANDBY?target_session_attrs=any",
            Refused("recovery is in progress"),
        ),
        (
            "STANDBY?target_session_attrs=primary",
            Refused("is a standby"),
        ),
        ("SILENT,PRIMARY?connect_timeout=2", Plain),
    ] {
        both(&primary, &url(rest), expected);
    }
    // psql would stay on the standby, or wait forever.
    ours(&primary, &url("STANDBY,PRIMARY?sslmode=prefer"), Plain);
    ours(
        &primary,
        &url("STANDBY,PRIMARY?load_balance_hosts=random"),
        Plain,
    );
    let briefly = |rest| {
        connection(&url(rest))
            .with_patience(Duration::from_secs(2))
            .id()
    };
    briefly("SILENT,PRIMARY").expect("the time of a command is enough");
    let error = briefly("STANDBY,SILENT")
        .expect_err("no primary")
        .to_string();
    assert!(
        error.contains(&format!("port {}: the server is read-only", standby.port))
            && error.contains("did not respond"),
        "{error}"
    );

    let pairs = format!(
        r"host = 127.0.0.1 port={} user='post\gres' options='-c work_mem=8MB'",
        primary.port
    );
    connection(&pairs).id().expect("a bridge may use keywords");
}
