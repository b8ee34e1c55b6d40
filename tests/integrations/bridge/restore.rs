//! The outbox moves by dump and restore, to a database whose certificate has a different CA than
//! the broker's.

use std::os::unix::fs::{MetadataExt, PermissionsExt, chown};
use std::path::PathBuf;

use super::rabbitmq::RabbitMq;
use super::{Bridge, MESSAGE};
use crate::postgres::Server;
use crate::support::{World, programs, wait};

#[test]
#[ignore = "needs RabbitMQ, python3-pika and PostgreSQL"]
fn a_restored_database_with_its_own_ca_takes_over_the_queue() {
    let (world, rabbitmq, server) = (World::new(), RabbitMq::start(), Server::start());
    let log = || std::fs::read_to_string(world.path("log")).expect("a log");
    let broker_ca = rabbitmq.certificate().display().to_string();
    let arguments = [
        "--broker=env:BROKER_TLS",
        "--take=orders",
        "--outbox=env:DATABASE",
        "--broker-ca-file",
        &broker_ca,
    ];
    let database = format!("postgres://postgres@127.0.0.1:{}/postgres", server.port);
    let bridge = Bridge::start(&world, &rabbitmq, &database, &arguments);
    wait("the queue is reserved", || {
        log().contains("taking its messages")
    });
    bridge.stop();

    let outbox_ca = format!("--outbox-ca-file={}", enable_tls(&server).display());
    server.sql("CREATE DATABASE restored");
    let database = format!(
        "postgres://postgres@localhost:{}/restored?sslmode=require",
        server.port
    );
    psql(&database, &server.dump());
    let rows = || psql(&database, "SELECT count(*) FROM onceward.outbox");
    rabbitmq.client(&["publish", "orders", MESSAGE]);
    let _bridge = Bridge::start(
        &world,
        &rabbitmq,
        &database,
        &[&arguments[..], &[&outbox_ca]].concat(),
    );
    wait("the bridge reports the change", || {
        log().contains("orders.agent")
    });
    assert!(log().contains("dump and restore") && !log().contains("other bridge"));
    assert_eq!(rows(), "0");

    rabbitmq.ctl(&["delete_queue", "orders.agent"]);
    wait("the bridge continues", || rows() == "1");
}

#[test]
#[ignore = "needs RabbitMQ and python3-pika"]
fn a_running_bridge_does_not_feed_a_replaced_outbox() {
    let (world, replacement, rabbitmq) = (World::new(), World::new(), RabbitMq::start());
    let log = || std::fs::read_to_string(world.path("log")).expect("a log");
    let (agent, socket) = (
        world.start(),
        format!("--socket={}", world.path("socket").display()),
    );
    let _bridge = Bridge::start(
        &world,
        &rabbitmq,
        "",
        &["--broker=env:BROKER", "--take=orders", &socket],
    );
    wait("the queue is reserved", || {
        log().contains("taking its messages")
    });
    agent.stop();
    rabbitmq.client(&["publish", "orders", MESSAGE]);
    wait("the bridge retries", || {
        log().contains("stay unacknowledged")
    });

    let _agent = replacement.start();
    std::os::unix::fs::symlink(replacement.path("socket"), world.path("socket")).expect("linked");
    let is_stored = || replacement.ask("outbox", "SELECT count(*) FROM outbox") != Some(0);
    wait("the bridge reports the change", || {
        log().contains("orders.agent") || is_stored()
    });
    assert!(!is_stored());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_certificate_of_another_ca_leads_to_no_plain_connection() {
    let (world, server) = (World::new(), Server::start());
    enable_tls(&server);
    let stranger =
        rcgen::generate_simple_self_signed(["stranger".to_owned()]).expect("a certificate");
    world.write("ca.pem", &stranger.cert.pem());
    let bridge = programs::command(programs::onceward().with_file_name("onceward-bridge"))
        .args([
            "--broker=env:BROKER",
            "--take=orders",
            "--outbox=env:DATABASE",
            "--outbox-ca-file",
        ])
        .arg(world.path("ca.pem"))
        .env("BROKER", "amqp://127.0.0.1:1")
        .env(
            "DATABASE",
            format!("postgres://postgres@127.0.0.1:{}/postgres", server.port),
        )
        .stderr(std::fs::File::create(world.path("log")).expect("a log"))
        .spawn();
    let _bridge = Bridge(bridge.expect("run `cargo build --package onceward-bridge` first"));
    let log = || std::fs::read_to_string(world.path("log")).expect("a log");
    wait("it has tried the database", || {
        log().contains("stay in the queue")
    });
    assert!(log().contains("check `ca_file`"), "{}", log());
    assert!(!log().contains("without TLS"), "{}", log());
}

fn psql(database: &str, sql: &str) -> String {
    let done = programs::command(programs::postgres("psql"))
        .args(["-XAtc", sql, database])
        .output()
        .expect("psql runs");
    assert!(
        done.status.success(),
        "{}",
        String::from_utf8_lossy(&done.stderr)
    );
    String::from_utf8_lossy(&done.stdout).trim().to_owned()
}

/// Returns the path of the server's self-signed certificate.
fn enable_tls(server: &Server) -> PathBuf {
    let data = PathBuf::from(server.sql("SHOW data_directory"));
    let owner = data.metadata().expect("a directory").uid();
    let made = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    for (name, pem) in [
        ("server.crt", made.cert.pem()),
        ("server.key", made.signing_key.serialize_pem()),
    ] {
        let path = data.join(name);
        std::fs::write(&path, pem).expect("written");
        std::fs::set_permissions(&path, PermissionsExt::from_mode(0o600)).expect("set");
        chown(&path, Some(owner), None).expect("set");
    }
    server.sql("ALTER SYSTEM SET ssl = on");
    server.sql("SELECT pg_reload_conf()");
    data.join("server.crt")
}
