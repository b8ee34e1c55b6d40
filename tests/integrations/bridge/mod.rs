//! Messages go through RabbitMQ and back, as in systems that have a queue between their outbox and
//! their sender:
//!
//! ```text
//! outbox > agent > bridge > RabbitMQ > bridge  > outbox     > agent         > vendor
//!                                    > bridges > PostgreSQL > another agent > vendor
//! ```
//!
//! The bridges are killed again and again, and their connections cut. Each vendor must get each
//! message once.
//!
//! `cargo test` does not build the bridge's binary: run `cargo build --package onceward-bridge`
//! first.

mod connecting;
mod durability;
mod parked;
mod rabbitmq;
mod restore;

use std::fs::File;
use std::net::TcpStream;
use std::path::Path;
use std::process::Child;
use std::time::Duration;

use crate::postgres::{PgBouncer, Server};
use crate::support::{World, programs, wait};
use rabbitmq::RabbitMq;
use rustix::process::{Pid, Signal, kill_process};

/// For each of the two queues.
const EVENTS: usize = 300;
const KILLS: usize = 6;
const MESSAGE: &str = r#"{"kind": "K", "recipient": "01000000001", "payload": {}}"#;

#[test]
#[ignore = "needs RabbitMQ, PostgreSQL and PgBouncer"]
fn each_message_goes_once_through_a_broker_and_bridges_that_fail() {
    fastrand::seed(crate::support::load::seed("KILLS_SEED", 1));
    let rabbitmq = RabbitMq::start();
    let server = Server::start();
    let pgbouncer = PgBouncer::start(&server);
    let port = rabbitmq.free_port;
    // What takes from the queues drops repeats, so a message whose confirmation was lost is simply
    // published again.
    let destinations = ["orders", "points"].map(|queue| {
        format!(
            "[[destination]]\nname = '{queue}'\ntype = 'http'\nurl = 'http://127.0.0.1:{port}/?routing_key={queue}'
             idempotency_header = 'X-Reference'\nidempotency_window = '24h'\n"
        )
    });
    let world = World::with(&destinations.concat());
    let sharing = World::with(&Server::settings(pgbouncer.port));
    let (agent, sharing_agent) = (world.start(), sharing.start());
    insert_events(&world);

    let start = |arguments: &[&str]| {
        let database = format!("postgres://postgres@127.0.0.1:{}/postgres", pgbouncer.port);
        Bridge::start(&world, &rabbitmq, &database, arguments)
    };
    let (listen, socket) = (
        format!("127.0.0.1:{port}"),
        world.path("socket").display().to_string(),
    );
    let certificate = rabbitmq.certificate().display().to_string();
    let publishes = ["--broker", "env:BROKER", "--listen", &listen];
    let takes = [&publishes[..], &["--take", "orders", "--socket", &socket]].concat();
    let untrusting = [
        "--broker",
        "env:BROKER_TLS",
        "--take",
        "points",
        "--outbox",
        "env:DATABASE",
    ];
    let inserts = [&untrusting[..], &["--broker-ca-file", &certificate]].concat();

    // Nobody has made the queues yet.
    let bridge = start(&publishes);
    wait("a message is refused", || {
        world.ask("inbox", "SELECT count(*) > 0 FROM attempt") == Some(true)
    });
    drop(bridge);
    let bridge = start(&untrusting);
    wait("nobody is trusted unseen", || {
        agent.log().contains("invalid peer certificate")
    });
    drop(bridge);

    let arrived = |world: &World| world.vendor.ledger().totals().arrived as usize;
    let mut bridges = [&takes, &inserts, &inserts].map(|arguments| (arguments, start(arguments)));
    for kill in 1..=KILLS {
        let (arguments, bridge) = &mut bridges[kill % 3];
        bridge.kill();
        *bridge = start(arguments);
        world.skip(Duration::from_secs(60)); // no pause outlasts a restart
        let world = [&world, &sharing][kill % 2];
        world.vendor.ledger().wait_for(
            arrived(world) + fastrand::usize(1..60),
            Duration::from_secs(2),
        );
        if kill == 5 {
            rabbitmq.ctl(&["close_all_connections", "a test"]);
        } else if kill % 3 == 0 {
            server
                .sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid <> pg_backend_pid()");
        }
    }
    let different = |world: &World| world.vendor.ledger().all().len();
    wait("all have been sent", || {
        // keeps the skipped time within idempotency_window
        std::thread::sleep(Duration::from_millis(200));
        world.skip(Duration::from_secs(60));
        (different(&world), different(&sharing)) == (EVENTS, EVENTS)
    });

    // One comes twice, one has no id, one is no message, and one has a priority that there is not.
    let odd = MESSAGE.replace("{}", r#"{}, "priority": 10"#);
    for queue in ["orders", "points"] {
        for (id, body) in [
            ("once", MESSAGE),
            ("once", MESSAGE),
            ("", MESSAGE),
            ("bad", "Hello"),
            ("odd", &odd),
        ] {
            publish(port, queue, id, body);
        }
    }
    wait("the others are parked", || {
        let log = agent.log();
        ["orders", "points"]
            .iter()
            .all(|queue| log.matches(&format!("to {queue}.parked:")).count() >= 3)
    });
    wait("nothing is left", || {
        let queues = rabbitmq.queues();
        ["orders\t0", "points\t0"]
            .iter()
            .all(|queue| queues.contains(queue))
    });
    drop(bridges);

    // An agent does not know what the database has had.
    let bridge = start(&[&publishes[..], &["--take", "points", "--socket", &socket]].concat());
    wait("it is refused", || agent.log().contains("points.agent"));
    publish(port, "points", "late", MESSAGE);
    bridge.stop();
    let bridge = start(&inserts);
    wait("the last one has been sent", || {
        different(&sharing) == EVENTS + 2
    });
    bridge.stop();
    for (world, count) in [(&world, EVENTS + 1), (&sharing, EVENTS + 2)] {
        assert_eq!((arrived(world), different(world)), (count, count));
    }
    agent.stop();
    sharing_agent.stop();
}

/// Messages for the queues, each with a message for the vendor in it.
fn insert_events(world: &World) {
    let mut outbox = world.open("outbox");
    let tx = outbox.transaction().expect("begun");
    for event in 0..2 * EVENTS {
        let insert = "INSERT INTO outbox (dedup_key, kind, recipient, payload, destination) VALUES (?1, 'RELAY', '', ?2, ?3)";
        let queue = ["orders", "points"][event % 2];
        tx.execute(insert, (event.to_string(), MESSAGE, queue))
            .expect("inserted");
    }
    tx.commit().expect("committed");
}

/// Publishes through the bridge, as the agent does.
fn publish(port: u16, queue: &str, id: &str, body: &str) {
    let socket = TcpStream::connect(("127.0.0.1", port)).expect("the bridge listens");
    let path = format!("/?routing_key={queue}");
    let (status, text) =
        onceward_wire::post(socket, &path, &[("X-Reference", id)], body.as_bytes())
            .expect("an answer");
    assert_eq!(status, 200, "{}", String::from_utf8_lossy(&text));
}

/// A running bridge. It is killed if a test forgets it.
struct Bridge(Child);

impl Bridge {
    /// It writes into the agent's log, which a failed test shows.
    fn start(world: &World, rabbitmq: &RabbitMq, database: &str, arguments: &[&str]) -> Self {
        let program = Path::new(env!("CARGO_BIN_EXE_onceward")).with_file_name("onceward-bridge");
        let log = File::options()
            .create(true)
            .append(true)
            .open(world.path("log"))
            .expect("opens");
        let bridge = programs::command(program)
            .args(arguments)
            .env("BROKER", rabbitmq.address())
            .env("BROKER_TLS", rabbitmq.tls_address())
            .env("DATABASE", database)
            .stderr(log)
            .spawn();
        let bridge = Self(bridge.expect("run `cargo build --package onceward-bridge` first"));
        if arguments.contains(&"--listen") {
            wait("the bridge listens", || {
                TcpStream::connect(("127.0.0.1", rabbitmq.free_port)).is_ok()
            });
        }
        bridge
    }

    fn kill(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }

    /// Ends it as systemd would.
    fn stop(mut self) {
        kill_process(Pid::from_child(&self.0), Signal::TERM).expect("signalled");
        assert!(self.0.wait().expect("it ends").success());
    }
}

impl Drop for Bridge {
    fn drop(&mut self) {
        self.kill();
    }
}
