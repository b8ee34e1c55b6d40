//! Requests that share the agent's connection to `outbox.db`, and its commits.

use std::fs;
use std::os::unix::net::UnixStream;
use std::thread::scope;

use serde_json::{Value, json};

use crate::support::{Agent, World, programs, side_by_side, wait, wait_limit};

const KEYS: &str = "SELECT dedup_key FROM outbox ORDER BY id";

fn request(world: &World, path: &str, body: &Value) -> u16 {
    let socket = UnixStream::connect(world.path("socket")).expect("it listens");
    socket.set_read_timeout(Some(wait_limit())).expect("set");
    let response = onceward_wire::post(socket, path, &[], body.to_string().as_bytes());
    response.expect("a response").0
}

/// Posts a message, and returns the response's status.
pub fn post(world: &World, key: &str) -> u16 {
    let message = json!({"dedup_key": key, "kind": "K", "recipient": "01000000001", "payload": {}});
    request(world, "/v1/messages", &message)
}

pub fn opt_out(world: &World, number: u32) -> u16 {
    let body = json!({"recipients": [format!("0102000{number:04}")]});
    request(world, "/v1/opt-outs", &body)
}

/// Starts an agent that waits at this point whenever the file `go` is missing.
pub fn start_with_gate(world: &World, point: &str) -> Agent {
    world.write("go", "");
    world.start_with(&[(
        "WAIT_AT",
        &format!("{point}:{}", world.path("go").display()),
    )])
}

pub fn close_gate(world: &World) {
    fs::remove_file(world.path("go")).expect("removed");
}

pub fn wait_at_gate(world: &World) {
    wait("the agent is at the gate", || {
        world.path("go.reached").exists()
    });
}

/// Starts an agent whose calls of these system calls `strace` changes, and lists in `trace`.
fn start_traced(world: &World, calls: &str, injection: &str, options: &[&str]) -> Agent {
    let run = world.program(&["run"]);
    let mut strace = programs::command(programs::find("strace"));
    strace
        .args(["-D", "-f", "-qq", "-y", "--seccomp-bpf", "-o"])
        .arg(world.path("trace"))
        .arg(format!("--trace={calls}"))
        .arg(format!("--inject={calls}:{injection}"))
        .args(options)
        .arg(run.get_program())
        .args(run.get_args());

    let agent = world.spawn(strace);
    wait("the agent is ready", || agent.log().contains(" is ready"));
    agent
}

#[test]
#[ignore = "needs strace"]
fn a_burst_on_a_slow_disk_is_stored_with_fewer_syncs_than_requests() {
    let world = World::new();
    let _agent = start_traced(&world, "fsync,fdatasync", "delay_exit=100000", &[]);

    side_by_side(0..100, |number| match number % 4 {
        0 => assert_eq!(opt_out(&world, number), 200),
        _ => assert_eq!(post(&world, &number.to_string()), 201),
    });

    let trace = fs::read_to_string(world.path("trace")).expect("read");
    let syncs = trace.matches("/state/outbox").count();
    assert!((1..100).contains(&syncs), "{syncs} syncs");
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(75));
    assert_eq!(
        world.ask("outbox", "SELECT count(*) FROM suppress"),
        Some(25)
    );
}

#[test]
#[ignore = "needs strace"]
fn a_sandbox_that_forbids_the_check_after_a_commit_stops_nothing() {
    let world = World::new();
    let _agent = start_traced(&world, "removexattr", "error=EPERM", &[]);

    assert_eq!(post(&world, "order"), 201);
    wait("it is sent", || world.count("SENT") == 1);
    assert!(
        fs::read_to_string(world.path("trace"))
            .expect("read")
            .contains("INJECTED")
    );
}

#[test]
#[ignore = "needs strace"]
fn nothing_is_acknowledged_or_ingested_if_only_the_outbox_drops_its_syncs() {
    let world = World::new();
    let outbox = world.database("outbox").display().to_string();
    let agent = start_traced(&world, "removexattr", "error=EIO", &["-P", &outbox]);

    assert_eq!(post(&world, "order"), 500);
    assert_eq!(post(&world, "order"), 500);
    assert_eq!(opt_out(&world, 1), 500);

    world.hurry("the relay's claim fails", || {
        agent
            .log()
            .contains("outbox.db: the file system has failed")
    });
    assert_eq!(world.rows("inbox", "SELECT id FROM inbox"), "");
}

#[test]
fn requests_that_give_up_behind_a_stalled_commit_are_never_stored() {
    let world = World::new();
    let _agent = start_with_gate(&world, "group-before-commit");
    close_gate(&world);

    scope(|scope| {
        let stalled = scope.spawn(|| post(&world, "stalled"));
        wait_at_gate(&world);

        let behind = [
            scope.spawn(|| post(&world, "stalled")),
            scope.spawn(|| post(&world, "behind")),
            scope.spawn(|| opt_out(&world, 1)),
        ];
        assert_eq!(behind.map(|one| one.join().unwrap()), [503; 3]);
        assert!(!stalled.is_finished());

        world.write("go", "");
        assert_eq!(stalled.join().unwrap(), 201);
    });

    assert_eq!(post(&world, "later"), 201);
    assert_eq!(world.rows("outbox", KEYS), "stalled\nlater");
    assert_eq!(world.rows("outbox", "SELECT * FROM suppress"), "");
    wait("the refusal is reported", || {
        world.command(&["status"]).out.contains("behind")
    });
}

#[test]
#[ignore = "needs root and strace"]
fn a_request_is_refused_even_if_the_inbox_stalls_too() {
    side_by_side([false, true], is_refused_behind_a_stall);
}

/// The stalled commit is the relay's, or another request's.
fn is_refused_behind_a_stall(is_relays: bool) {
    programs::require_root();
    let world = World::new();
    let agent = world.start();
    world.ends(&world.insert("first"), "SENT", 1);

    let mut strace = programs::command(programs::find("strace"));
    strace
        .args(["-f", "-y", "--trace=fsync,fdatasync"])
        .arg("--inject=fsync,fdatasync:delay_enter=600s")
        .arg(format!("--attach={}", agent.pid()));

    scope(|scope| {
        let stall = world.spawn(strace);
        wait("no sync returns", || stall.log().contains("attached"));
        scope.spawn(|| {
            if is_relays {
                world.insert("stalled");
            } else {
                assert_eq!(post(&world, "stalled"), 201);
            }
        });
        wait("a commit stalls", || stall.log().contains("outbox.db-wal"));

        assert_eq!(post(&world, "behind"), 503);
        stall.kill();
    });
}

#[test]
fn requests_that_give_up_behind_an_application_name_it_and_are_never_stored() {
    let world = World::new();
    let _agent = world.start();
    let application = world.open("outbox");
    application
        .execute_batch("BEGIN IMMEDIATE")
        .expect("locked");

    scope(|scope| {
        scope.spawn(|| side_by_side(["a", "b", "c"], |key| assert_eq!(post(&world, key), 503)));
        side_by_side(0..3, |_| {
            let said = world.exits(75, &["suppress", "add", "01020000001"]);
            assert!(said.contains("locked by another process"), "{said}");
        });
    });

    application.execute_batch("COMMIT").expect("released");
    assert_eq!(post(&world, "later"), 201);
    assert_eq!(world.rows("outbox", KEYS), "later");
    assert_eq!(world.rows("outbox", "SELECT * FROM suppress"), "");
}

#[test]
fn a_request_can_be_repeated_after_its_commit_has_failed() {
    let cases = [
        (("FAIL_AT", "group-before-commit"), 201),
        (("PANIC_AT", "group-before-commit"), 201),
        (("FAIL_AT", "group-after-commit"), 200),
    ];
    side_by_side(cases, |(fault, repeated)| {
        let world = World::new();
        let _agent = world.start_with(&[fault]);

        assert_eq!(post(&world, "order"), 500);
        assert_eq!(post(&world, "order"), repeated);
        wait("it is sent", || world.count("SENT") == 1);
    });
}

#[test]
fn nothing_is_stored_in_a_file_that_has_left_its_place() {
    let cases = [
        ("", false, 404),
        ("", true, 500),
        ("-wal", false, 500),
        ("-shm", false, 500),
    ];
    side_by_side(cases, |(suffix, is_replaced, status)| {
        let world = World::new();
        let mut agent = world.start();
        assert_eq!(post(&world, "before"), 201);
        wait("it is sent", || {
            world.rows("outbox", "SELECT status FROM outbox") == "SENT"
        });

        let file = onceward::internal::db::beside(&world.database("outbox"), suffix);
        let moved = world.path("moved");
        fs::rename(&file, &moved).expect("moved");
        if is_replaced {
            fs::write(&file, fs::read(&moved).expect("read")).expect("replaced");
        }
        assert_eq!(post(&world, "meanwhile"), status, "{suffix}");

        if suffix.is_empty() {
            fs::rename(&moved, &file).expect("put back");
        } else {
            agent.stop();
            agent = world.start();
        }
        assert_eq!(post(&world, "after"), 201, "{suffix}");
        agent.stop();
        assert_eq!(world.rows("outbox", KEYS), "before\nafter");
    });
}

#[test]
fn the_kept_connection_obstructs_no_command() {
    let world = World::new();
    let agent = world.start();
    let backup = world.path("backup").display().to_string();

    for command in [
        &["backup", &backup][..],
        &["purge"],
        &["migrate"],
        &["reload"],
        &["erase", "--to", "01000000001", "--yes"],
    ] {
        let sent = world.count("SENT");
        assert_eq!(post(&world, command[0]), 201);
        wait("it is sent", || world.count("SENT") > sent);

        if command == ["migrate"] {
            world
                .open("outbox")
                .execute_batch("DROP INDEX outbox_line")
                .expect("dropped");
        }
        world.exits(0, command);
    }

    for suffix in ["", "-wal"] {
        let bytes = fs::read(onceward::internal::db::beside(
            &world.database("outbox"),
            suffix,
        ))
        .expect("read");
        assert!(!String::from_utf8_lossy(&bytes).contains("01000000001"));
    }
    assert_eq!(post(&world, "last"), 201);
    agent.stop();
    assert_eq!(world.rows("outbox", "PRAGMA integrity_check"), "ok");
}

#[test]
fn nothing_is_acknowledged_after_the_file_was_overwritten_in_place() {
    let world = World::new();
    let _agent = world.start();
    assert_eq!(post(&world, "before"), 201);
    wait("it is sent", || world.count("SENT") == 1);

    // Only a new connection reads the schema again.
    let mut bytes = fs::read(world.database("outbox")).expect("read");
    for start in 0..bytes.len() {
        if bytes[start..].starts_with(b"CREATE TRIGGER") {
            bytes[start] = b'X';
        }
    }
    let file = fs::File::options()
        .write(true)
        .open(world.database("outbox"));
    std::io::Write::write_all(&mut file.expect("opened"), &bytes).expect("written");

    assert_eq!(post(&world, "after"), 500);
}
