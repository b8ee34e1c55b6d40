//! Runs above 10 MiB. `bench/run jobs` measures their memory at both limits.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::os::unix::net::{UnixListener, UnixStream};

use serde_json::{Value, json};

use super::{JOB, established, line, line_with, output, problems, run};
use crate::support::{World, ports, wait};

/// Pads an output to more than 10 MiB, with lines that take little work.
fn padded(world: &World, first: &[Value], last: &[Value], blank_lines: usize) -> String {
    let text = |lines: &[Value]| String::from_iter(lines.iter().map(|line| format!("{line}\n")));
    let blank = " ".repeat((11 << 20) / blank_lines) + "\n";

    let file = output(world, &[]);
    std::fs::write(
        &file,
        text(first) + &blank.repeat(blank_lines) + &text(last),
    )
    .unwrap();
    file
}

#[track_caller]
fn run_file(world: &World, code: i32, file: &str) -> String {
    world.exits(code, &[&JOB[..], &["cat", file]].concat())
}

fn cancel(key: &str) -> Value {
    json!({"action": "cancel", "dedup_key": key})
}

fn status_of(world: &World, key: &str) -> String {
    let sql = format!("SELECT status FROM inbox WHERE dedup_key = '{key}'");
    world.rows("inbox", &sql)
}

#[test]
fn a_large_run_is_one_run() {
    let world = World::new();
    let _agent = established(&world);
    let later = line_with("reminder", "not_before_ms", world.now_ms() + 3_600_000);
    run(&world, 0, std::slice::from_ref(&later));

    let first = [line("a"), later, line("called-off")];
    let last = [line("order"), cancel("reminder"), cancel("called-off")];
    let file = padded(&world, &first, &last, 100);

    let script = format!("cat {file}; exit 3");
    world.exits(1, &[&JOB[..], &["sh", "-c", &script]].concat());
    let dry_run = [&JOB[..3], &["--dry-run", "--", "cat", &file]].concat();
    assert!(world.exits(0, &dry_run).contains("1 new, 2 already known"));
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "2");

    assert!(run_file(&world, 0, &file).contains("2 messages cancelled"));
    wait("the order is sent", || status_of(&world, "order") == "SENT");
    for key in ["reminder", "called-off"] {
        assert_eq!(status_of(&world, key), "CANCELLED");
    }
    assert_eq!(world.vendor.ledger().all().len(), 2);
    assert_eq!(problems(&world), "");
}

#[test]
fn a_new_job_holds_every_message_of_a_large_run_also_without_an_agent() {
    let long = |number: u32| {
        let text = json!({"text": "a".repeat(50_000)});
        line_with(&number.to_string(), "payload", text)
    };

    for has_agent in [true, false] {
        let world = World::new();
        let _agent = has_agent.then(|| world.start());
        let lines = Vec::from_iter((0..30).map(long));

        run_file(&world, 0, &padded(&world, &lines[..25], &lines[25..], 100));
        assert_eq!(world.count("HELD"), 30);
    }
}

#[test]
fn only_a_large_run_has_a_limit_of_lines() {
    let world = World::new();
    let _agent = established(&world);

    let said = run_file(&world, 1, &padded(&world, &[line("b")], &[], 60_000));
    let way_out = "docs/developers/mysql.md#above-the-limit";
    assert!(said.contains(way_out), "{said}");
    assert!(
        world
            .rows("inbox", "SELECT failure FROM v_job")
            .ends_with(way_out)
    );
    assert_eq!(status_of(&world, "b"), "");

    let said = run_file(&world, 0, &padded(&world, &[], &[line("b")], 59_999));
    assert!(said.contains("1 new"), "{said}");

    world.write("small", &format!("{}{}", "\n".repeat(70_000), line("c")));
    let said = run_file(&world, 0, world.path("small").to_str().unwrap());
    assert!(said.contains("1 new"), "{said}");
}

#[test]
fn large_runs_at_once_all_succeed() {
    let world = World::new();
    let _agent = world.start();
    let file = padded(&world, &[line("b")], &[], 100);

    std::thread::scope(|scope| {
        for name in ["one", "two", "three"] {
            let job = [
                "enqueue",
                "--job",
                name,
                "--overdue",
                "1h",
                "--",
                "cat",
                &file,
            ];
            let mut command = world.program(&job);
            scope.spawn(move || assert!(command.output().unwrap().status.success()));
        }
    });
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "1");
}

#[test]
fn a_small_run_does_not_wait_while_a_large_one_is_read() {
    let world = World::new();
    let _agent = established(&world);
    let later = line_with("reminder", "not_before_ms", world.now_ms() + 3_600_000);
    run(&world, 0, &[later]);

    // This is more than a socket holds, so the agent has begun to read it.
    let half = vec![b' '; 6 << 20];
    let mut large = std::os::unix::net::UnixStream::connect(world.path("socket")).unwrap();
    let head = "POST /v1/ask/large_run HTTP/1.1\r\nHost: localhost";
    write!(
        large,
        "{head}\r\nContent-Length: {}\r\n\r\n",
        2 * half.len()
    )
    .unwrap();
    large.write_all(&half).unwrap();

    run(&world, 0, &[cancel("reminder")]);
    assert_eq!(status_of(&world, "reminder"), "CANCELLED");
    large.write_all(&half).expect("the agent is still reading");
}

#[test]
fn a_list_and_the_other_routes_keep_their_limit() {
    let (world, address) = (World::new(), ports::reserve());
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let listen = format!("[listen]\nhttp = '{address}'");
    world.write("onceward.toml", &settings.replace("[listen]", &listen));
    let _agent = world.start();

    let list = ["send", "--batch", "b", "--text", "Hello", "--yes"];
    let said = world.exits(1, &[&list[..], &JOB[1..], &["yes"]].concat());
    assert!(said.contains("more than 10 MiB"), "{said}");

    let is_too_large = |mut stream: &mut dyn ReadWrite, name: &str, bytes: usize| {
        let head = format!("POST /v1/ask/{name} HTTP/1.1\r\nHost: localhost");
        write!(&mut stream, "{head}\r\nContent-Length: {bytes}\r\n\r\n").unwrap();

        let mut start = [0; 12];
        stream.read_exact(&mut start).unwrap();
        start.ends_with(b"413")
    };
    let socket = || std::os::unix::net::UnixStream::connect(world.path("socket")).unwrap();
    assert!(is_too_large(&mut socket(), "enqueue_job", 17 << 20));
    assert!(is_too_large(&mut socket(), "large_run", 65 << 20));
    assert!(is_too_large(
        &mut TcpStream::connect(address).unwrap(),
        "large_run",
        11 << 20
    ));
}

trait ReadWrite: Read + Write {}
impl<T: Read + Write> ReadWrite for T {}

#[test]
fn a_job_fails_and_advises_a_restart_if_the_agent_is_older() {
    for (status, answer) in [
        (
            404,
            json!({"kind": "not_found", "text": "unknown request \"enqueue_job\""}),
        ),
        (
            400,
            json!({"kind": "usage", "text": "invalid request: x is not a known field"}),
        ),
        (200, json!({"report": {}})),
    ] {
        let world = World::new();
        let listener = UnixListener::bind(world.path("socket")).unwrap();
        let older_agent = std::thread::spawn(move || {
            let wait = crate::support::wait_limit();
            let (stream, _) = listener.accept().unwrap();
            let mut connection = onceward_wire::Connection::new(stream, wait, wait);
            let head = connection.head().unwrap();
            connection.body(&head).unwrap();

            let answer = onceward_wire::Answer::json(status, answer.to_string());
            connection.answer(&answer, false).unwrap();
        });

        let mut command = world.program(&[&JOB[..], &["echo", &line("b").to_string()]].concat());
        let output = command.output().unwrap();
        older_agent.join().unwrap();

        let said = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && said.contains("so restart it"),
            "{status}: {said}"
        );
    }
}

#[test]
fn an_error_does_not_quote_a_whole_line() {
    let world = World::new();
    let said = run(
        &world,
        0,
        &[line_with("a", "destination", "x".repeat(60_000))],
    );
    assert!(said.contains("destination") && said.len() < 2_000, "{said}");
}

#[test]
#[ignore = "a long scenario"]
fn an_invalid_line_after_ten_thousand_others_is_reported() {
    let world = World::new();
    let _agent = world.start();
    let mut lines = Vec::from_iter((0..10_000).map(|key| json!({"dedup_key": key.to_string()})));
    run(&world, 0, &lines);
    world.exits(0, &["handled", "--unused"]);

    lines.push(json!({"dedup_key": "order"}));
    run(&world, 0, &lines);
    assert_eq!(
        world.rows("inbox", "SELECT dedup_key FROM unused_input"),
        "order"
    );
}

#[test]
fn a_third_large_upload_does_nothing_and_a_job_tries_again() {
    let world = World::new();
    let _agent = established(&world);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let settings: onceward::internal::config::Settings = settings.parse().unwrap();

    // The agent asks for a body once its upload has a place.
    let slow_uploads = [(); 2].map(|()| {
        let mut upload = UnixStream::connect(world.path("").join(&settings.listen.socket)).unwrap();
        let head = "POST /v1/batches HTTP/1.1\r\nHost: localhost\r\nExpect: 100-continue\r\nContent-Length: 5000000\r\n\r\n";
        upload.write_all(head.as_bytes()).unwrap();
        upload.read_exact(&mut [0; 12]).unwrap();
        upload
    });

    let blank = " ".repeat(20_000) + "\n";
    world.write("rows", &format!("{}\n{}", line("b"), blank.repeat(150)));
    let file = world.path("rows").display().to_string();
    let said = world.exits(75, &["send", &file, "--batch=x", "--text=Hello", "--yes"]);
    assert!(said.contains("nothing was done. Try again"), "{said}");

    let mut job = world.program(&[&JOB[..], &["cat", &file]].concat());
    let mut job = job.stderr(std::process::Stdio::piped()).spawn().unwrap();
    let mut errors = BufReader::new(job.stderr.take().unwrap()).lines();
    assert!(errors.next().unwrap().unwrap().contains("other uploads"));

    drop(slow_uploads);
    assert!(job.wait().unwrap().success());
    wait("its line is sent", || status_of(&world, "b") == "SENT");
}
