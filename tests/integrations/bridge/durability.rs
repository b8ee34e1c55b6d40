//! A row can be visible before it is durable. Confirming a duplicate must therefore make the
//! original durable, too.

use std::process::{Child, Stdio};
use std::time::Duration;

use super::rabbitmq::RabbitMq;
use super::{Bridge, MESSAGE};
use crate::postgres::Server;
use crate::support::{World, programs, wait};

#[test]
#[ignore = "needs RabbitMQ, python3-pika and PostgreSQL"]
fn a_repeated_insert_is_not_acknowledged_before_it_is_replicated() {
    let (world, rabbitmq, mut primary) = (World::new(), RabbitMq::start(), Server::start());
    primary.sql("CREATE ROLE app LOGIN; GRANT USAGE ON SCHEMA onceward TO app; GRANT SELECT, INSERT ON onceward.outbox TO app");
    let standby = primary.synchronous_standby();
    let start_bridge = |server: &Server| {
        let database = format!("postgres://app@127.0.0.1:{}/postgres", server.port);
        let arguments = [
            "--broker",
            "env:BROKER",
            "--take",
            "orders",
            "--outbox",
            "env:DATABASE",
        ];
        Bridge::start(&world, &rabbitmq, &database, &arguments)
    };
    let is_acknowledged = || rabbitmq.queues().contains("orders\t0");
    rabbitmq.client(&["declare", "orders", "classic"]); // its message count is never stale
    rabbitmq.client(&["publish", "orders", MESSAGE]);

    standby.cut_off();
    let bridge = start_bridge(&primary);
    wait("the commit waits for the standby", || {
        primary.sessions_waiting_for("SyncRep") == 1
    });
    primary.crash_and_restart();
    assert_eq!(
        primary.count("PENDING"),
        1,
        "recovery makes the unreplicated row visible"
    );
    // The first retry waits in any case, because the first use of a sequence after a restart writes
    // to the WAL.
    wait("the bridge retries", || {
        primary.sessions_waiting_for("SyncRep") == 1
    });
    primary.sql("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
    wait("the bridge retries again", || {
        primary.sessions_waiting_for("SyncRep") == 1 || is_acknowledged()
    });
    if !is_acknowledged() {
        // Unlike a wait for the standby, a lock wait ends with the statement timeout and frees its
        // connection.
        wait("further retries queue behind that commit", || {
            std::thread::sleep(Duration::from_millis(500));
            primary.sessions_waiting_for("advisory") == 1
        });
    }
    drop((bridge, primary));

    standby.promote();
    let _bridge = start_bridge(&standby);
    wait("the message is acknowledged", is_acknowledged);
    assert_eq!(
        standby.count("PENDING"),
        1,
        "the message survives the failover"
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_repeated_key_import_waits_for_the_standby() {
    check_repeated_command(
        &["source", "import-keys", "shop", "--from", "outbox"],
        "outbox_key",
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_repeated_opt_out_waits_for_the_standby() {
    check_repeated_command(&["suppress", "add", "01000000002"], "suppress");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_repeated_erasure_waits_for_the_standby() {
    let mut primary = Server::start();
    let standby = primary.synchronous_standby();
    let world = World::with(&Server::settings(primary.port));
    primary.insert("order", 1);
    let erase = || {
        world
            .program(&["erase", "--to", "01000000001", "--yes"])
            .stdout(Stdio::null())
            .spawn()
            .expect("it starts")
    };

    standby.cut_off();
    let mut first = erase();
    wait("the commit waits for the standby", || {
        primary.sessions_waiting_for("SyncRep") == 1
    });
    primary.crash_and_restart();
    first.wait().expect("the command exits");

    let mut second = erase();
    let has_exited = |command: &mut Child| command.try_wait().expect("a status").is_some();
    wait("the command commits again", || {
        primary.sessions_waiting_for("SyncRep") == 1 || has_exited(&mut second)
    });
    assert!(
        !has_exited(&mut second),
        "the command did not wait for the standby"
    );
    standby.follow(&primary);
    second.wait().expect("the command exits");
    wait("the standby has no recipient", || {
        standby
            .sql("SELECT recipient FROM onceward.outbox")
            .is_empty()
    });
}

/// Crashes the primary while a command that writes to `table` waits for the standby, and runs the
/// command again.
fn check_repeated_command(arguments: &[&str], table: &str) {
    let mut primary = Server::start();
    let standby = primary.synchronous_standby();
    let world = World::with(&Server::settings(primary.port));
    let id = world.insert("order:1");
    let _agent = world.start();
    world.ends(&id, "SENT", 1);
    let spawn = || {
        world
            .program(arguments)
            .stdout(Stdio::null())
            .spawn()
            .expect("the command starts")
    };
    let has_exited = |command: &mut Child| command.try_wait().expect("a status").is_some();
    // The lock on the table distinguishes the command's commit from the agent's heartbeat.
    let is_committing = |server: &Server| {
        server.sql(&format!(
            "SELECT count(*) > 0 FROM pg_stat_activity JOIN pg_locks USING (pid)
              WHERE wait_event = 'SyncRep' AND relation = 'onceward.{table}'::regclass AND mode = 'RowExclusiveLock'"
        )) == "t"
    };

    standby.cut_off();
    let mut first = spawn();
    wait("the commit waits for the standby", || {
        is_committing(&primary)
    });
    primary.crash_and_restart();
    first.wait().expect("the command exits");

    let mut second = spawn();
    wait("the command commits again", || {
        is_committing(&primary) || has_exited(&mut second)
    });
    assert!(
        !has_exited(&mut second),
        "the command did not wait for the standby"
    );
    standby.follow(&primary);
    assert!(second.wait().expect("the command exits").success());
    wait("the standby has the row", || {
        standby.sql(&format!("SELECT count(*) FROM onceward.{table}")) != "0"
    });
}

#[test]
#[ignore = "needs strace"]
fn a_duplicate_of_an_unsynced_sqlite_row_is_synced() {
    let world = World::new();
    let producer = world.open("outbox"); // stays open, because closing the last connection syncs
    producer
        .execute_batch(
            "PRAGMA synchronous = NORMAL;
             INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('order:1', 'K', '01000000001', '{}')",
        )
        .expect("inserted");
    world.write(
        "messages.jsonl",
        &MESSAGE.replacen('{', r#"{"dedup_key": "order:1", "#, 1),
    );

    let enqueue = world.program(&["enqueue"]);
    let done = programs::command(programs::find("strace"))
        .args(["-f", "-y", "-e", "trace=fsync,fdatasync"])
        .arg(enqueue.get_program())
        .args(enqueue.get_args())
        .arg(world.path("messages.jsonl"))
        .output()
        .expect("strace runs");
    let trace = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "{trace}");
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(1));
    assert!(
        trace.contains("outbox.db-wal>"),
        "the write-ahead log was not synced: {trace}"
    );
}
