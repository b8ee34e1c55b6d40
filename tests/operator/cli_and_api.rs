//! The command line and the HTTP API, from outside.

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::os::unix::fs::PermissionsExt;

use crate::support::{World, programs};
use serde_json::{Value, json};

const TOKEN: &str = "Bearer 0123456789abcdef";
/// From `printf 'metrics 0123456789abcdef' | sha256sum`.
const METRICS_TOKEN: &str =
    "Bearer 5aa7f00d49867e128fd749805d40648442e98f6375673f9c41a53a804928b118";

/// A world whose agent also listens on this address.
fn with_http() -> (World, SocketAddr) {
    let world = World::new();
    let free = crate::support::ports::reserve();
    world.write("token", TOKEN.trim_start_matches("Bearer "));
    std::fs::set_permissions(world.path("token"), PermissionsExt::from_mode(0o600)).expect("set");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let listen = format!("[listen]\nhttp = '{free}'\ntoken = 'file:token'\n");
    world.write("onceward.toml", &settings.replace("[listen]\n", &listen));
    (world, free)
}

/// The status and the body that a request gets.
fn ask(address: SocketAddr, request: &str, headers: &str, body: &str) -> (u16, String) {
    let mut stream = TcpStream::connect(address).expect("it listens");
    let length = body.len();
    let text = format!(
        "{request} HTTP/1.1\r\n{headers}Connection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(text.as_bytes()).expect("sent");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    let status = answer
        .get(9..12)
        .and_then(|status| status.parse().ok())
        .expect("a status");
    (
        status,
        answer.split_once("\r\n\r\n").expect("a body").1.to_owned(),
    )
}

#[test]
fn strangers_and_their_pages_get_nothing() {
    let (world, address) = with_http();
    let agent = world.start();
    let ours = format!("Host: {address}\r\n");
    let localhost = format!("Host: LOCALHOST:{}\r\n", address.port());
    let token = format!("Authorization: {TOKEN}\r\n");
    let stranger = format!("Host: evil.example:{}\r\n", address.port());
    for (request, headers, status) in [
        ("GET /healthz", ours.clone(), 200),
        ("GET /readyz", localhost.clone(), 200),
        ("GET /v1/status", format!("{ours}{token}"), 200),
        (
            "GET /v1/status",
            format!("{localhost}{token}Origin: http://{address}\r\n"),
            200,
        ),
        ("GET /v1/status", ours.clone(), 401),
        (
            "GET /v1/status",
            format!("{ours}Authorization: {TOKEN}0\r\n"),
            401,
        ),
        ("GET /metrics", ours.clone(), 401),
        ("POST /v1/messages", ours.clone(), 401),
        ("GET /metrics", format!("{ours}{token}"), 200),
        (
            "GET /metrics",
            format!("{ours}Authorization: {METRICS_TOKEN}\r\n"),
            200,
        ),
        (
            "GET /v1/status",
            format!("{ours}Authorization: {METRICS_TOKEN}\r\n"),
            401,
        ),
        (
            "POST /v1/messages",
            format!("{ours}Authorization: {METRICS_TOKEN}\r\n"),
            401,
        ),
        // A page of somebody else's in a browser on this machine.
        ("GET /healthz", stranger.clone(), 421),
        ("GET /v1/status", format!("{stranger}{token}"), 421),
        (
            "GET /v1/status",
            format!("{ours}{token}Origin: http://evil.example\r\n"),
            421,
        ),
        ("GET /v1/status", token.clone(), 421),
        // The way of the commands is only for members of the group.
        ("POST /v1/ask/status", format!("{ours}{token}"), 404),
        ("POST /v1/reports/gateway/guess", stranger, 404),
    ] {
        assert_eq!(
            ask(address, request, &headers, "").0,
            status,
            "{request} {headers}"
        );
    }
    agent.stop();
}

#[test]
fn without_a_token_only_what_is_open_to_everybody_is_answered() {
    let (world, address) = with_http();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    world.write(
        "onceward.toml",
        &settings.replace("token = 'file:token'\n", ""),
    );
    let agent = world.start();
    let host = format!("Host: {address}\r\n");
    assert_eq!(ask(address, "GET /healthz", &host, "").0, 200);
    assert_eq!(
        ask(
            address,
            "GET /v1/status",
            &format!("{host}Authorization: Bearer \r\n"),
            ""
        )
        .0,
        401
    );
    agent.stop();
}

#[test]
fn the_api_says_in_its_status_what_became_of_a_request() {
    let (world, address) = with_http();
    let agent = world.start();
    let headers = format!("Host: {address}\r\nAuthorization: {TOKEN}\r\n");
    let call = |request: &str, body: &str| {
        let (status, body) = ask(address, request, &headers, body);
        (status, serde_json::from_str(&body).unwrap_or(Value::Null))
    };
    let message = |key: &str, text: &str| {
        json!({"dedup_key": key, "kind": "K", "recipient": "01000000001", "payload": {"text": text}})
            .to_string()
    };
    let (status, new) = call("POST /v1/messages", &message("A", "1"));
    let id = new["message_id"].as_str().expect("an id").to_owned();
    assert_eq!(status, 201, "{new}");
    world.ends(&id, "SENT", 1);
    assert_eq!(
        call("POST /v1/messages", &message("A", "1")),
        (
            200,
            json!({"result": "same", "message_id": id, "status": "SENT"})
        )
    );
    for (request, body, expected) in [
        ("POST /v1/messages", message("A", "2").as_str(), 409),
        ("POST /v1/messages", "{\"dedup_key\":\"B\"}", 422),
        ("POST /v1/messages", "{", 422),
        ("GET /v1/messages/A", "", 200),
        ("GET /v1/messages/nothing", "", 404),
        ("GET /v1/messages?state=SENT&limit=1", "", 200),
        ("GET /v1/messages?stat=SENT", "", 400),
        ("POST /v1/messages/A/cancel", "", 409),
        ("POST /v1/messages/nothing/cancel", "", 404),
        (
            "POST /v1/destinations/ALL/pause",
            "{\"note\":\"test\"}",
            200,
        ),
        (
            "POST /v1/destinations/gateway/resume",
            "{\"nota\":\"test\"}",
            422,
        ),
        ("POST /v1/destinations/nothing/pause", "", 404),
        ("GET /nothing", "", 404),
    ] {
        let (status, answer) = call(request, body);
        assert_eq!(status, expected, "{request} {body}: {answer}");
    }
    // Several messages at once have a list of results.
    let (status, many) = call(
        "POST /v1/messages",
        &format!("{}\n{}", message("C", "1"), message("A", "1")),
    );
    assert_eq!(
        (status, many["messages"].as_array().map(Vec::len)),
        (200, Some(2)),
        "{many}"
    );
    agent.stop();
}

#[test]
fn silent_clients_keep_nobody_off() {
    let (world, address) = with_http();
    let agent = world.start();
    let silent: Vec<TcpStream> = (0..100)
        .filter_map(|_| TcpStream::connect(address).ok())
        .collect();
    assert_eq!(world.command(&["status"]).code, 0);
    drop(silent);
    crate::support::wait("the address answers again", || {
        let mut stream = TcpStream::connect(address).expect("it listens");
        let request =
            format!("GET /healthz HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
        let mut answer = String::new();
        stream
            .write_all(request.as_bytes())
            .and_then(|()| stream.read_to_string(&mut answer))
            .is_ok()
            && answer.starts_with("HTTP/1.1 200")
    });
    agent.stop();
}

#[test]
fn commands_do_the_same_whether_the_agent_runs_or_not() {
    let world = World::new();
    let enqueue = |key: &str| {
        let done = world.command(&[
            "enqueue",
            "--key",
            key,
            "--kind",
            "K",
            "--to",
            "01000000001",
            "--payload",
            "{}",
        ]);
        assert_eq!(done.code, 0, "{}", done.text());
        done.out.trim().to_owned()
    };
    let run = |arguments: &[&str], code: i32| {
        let done = world.command(arguments);
        assert_eq!(done.code, code, "{arguments:?}: {}", done.text());
        done
    };
    let mut agent = None;
    for name in ["down", "up"] {
        run(&["pause", "--note", "test"], 0);
        let (held, cancelled) = (
            enqueue(&format!("{name}:held")),
            enqueue(&format!("{name}:cancelled")),
        );
        run(&["hold", &held], 0);
        run(&["cancel", &format!("{name}:cancelled")], 0);
        run(&["cancel", &cancelled], 1);
        run(&["release", "nothing"], 66);
        assert!(run(&["show", &held], 0).out.contains("HELD"));
        assert!(
            run(&["queue", "--state", "HELD", "--json"], 0)
                .out
                .contains(&held)
        );
        assert_eq!(world.status(&cancelled), "CANCELLED");
        run(&["release", &held], 0);
        run(&["resume"], 0);
        agent.get_or_insert_with(|| world.start());
        world.ends(&held, "SENT", 1);
        assert_eq!(world.requests(&cancelled), 0);
    }
    let who: Option<String> = world.ask("inbox", "SELECT group_concat(DISTINCT who) FROM audit");
    assert_eq!(who, Some(onceward::internal::operations::this_user()));
    run(&["drain"], 0);
    run(&["check"], 0);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    world.write(
        "onceward.toml",
        &format!("{settings}\n[alert]\nbacklog_age = '1h'\n"),
    );
    assert!(
        run(&["check"], 0).out.contains("onceward reload"),
        "it has not read the new settings"
    );
}

#[test]
fn exit_codes_are_those_of_sysexits() {
    let world = World::new();
    world.write(
        "broken.toml",
        "[agent]\nstate_dir = 'state'\ntimezone = 5\n",
    );
    world.write("bad.jsonl", "{\"dedup_key\":\"A\"}\n");
    let (broken, bad, none) = (
        world.path("broken.toml"),
        world.path("bad.jsonl"),
        world.path("none"),
    );
    let [broken, bad, none] = [&broken, &bad, &none].map(|path| path.to_str().expect("UTF-8"));
    for (arguments, code) in [
        (&["status"][..], 0),
        (&["--version"], 0),
        (&["statu"], 64),
        (&["queue", "--state", "NOTHING"], 64),
        (&["enqueue", bad], 65),
        (&["enqueue", none], 66),
        (&["show", "nothing"], 66),
        (&["restore", none], 66),
        (&["drain"], 0),
    ] {
        let done = world.command(arguments);
        assert_eq!(done.code, code, "{arguments:?}: {}", done.text());
    }
    for (settings, code) in [(broken, 78), (none, 66)] {
        let mut program = programs::command(env!("CARGO_BIN_EXE_onceward"));
        let status = program
            .args(["run", "--config", settings])
            .status()
            .expect("it runs");
        assert_eq!(status.code(), Some(code), "{settings}");
    }
}

#[test]
fn a_guessed_command_points_to_the_one_that_does_the_job() {
    let world = World::new();

    for (guess, meant, similar) in [
        ("doctor", "'check'", "adopt"),
        ("logs", "journalctl -u onceward", "logins"),
    ] {
        let said = world.exits(64, &[guess]);
        assert!(said.contains(meant) && !said.contains(similar), "{said}");
    }
}

#[test]
fn the_demo_shows_the_whole_path() {
    let folder = tempfile::tempdir().expect("a folder");
    let demo = programs::command(env!("CARGO_BIN_EXE_onceward"))
        .args(["demo", "--dir"])
        .arg(folder.path().join("demo"))
        .output()
        .expect("it runs");
    assert!(
        demo.status.success(),
        "{}",
        String::from_utf8_lossy(&demo.stderr)
    );
}

#[test]
fn the_error_for_a_value_with_a_leading_hyphen_names_the_form_that_works() {
    let world = World::new();
    let enqueue = [
        "enqueue",
        "--key",
        "a",
        "--kind",
        "NOTE",
        "--to",
        "010-0000-2001",
    ];

    for text in ["-10% off", "--sale", "- first point", "--json"] {
        let said = world.exits(64, &[&enqueue[..], &["--text", text]].concat());
        assert!(said.contains("'--text=VALUE'"), "{said}");
        assert!(!said.contains("'-- -"), "{said}");
    }

    let said = world.exits(64, &["hold", "a", "--note", "-5 in stock"]);
    assert!(said.contains("'--note=VALUE'"), "{said}");
    let said = world.exits(64, &["status", "--json", "-1"]);
    assert!(!said.contains("=VALUE"), "{said}");

    world.exits(0, &[&enqueue[..], &["--text=-10% off"]].concat());
    let stored = world.rows("outbox", "SELECT payload ->> 'text' FROM outbox");
    assert_eq!(stored, "-10% off");
}

#[test]
fn a_filter_that_leaves_nothing_out_asks_for_all() {
    let world = World::new();
    for command in ["resend", "handled"] {
        let said = world.exits(64, &[command, "--kind", "*", "--yes"]);
        assert!(said.contains("use --all"), "{said}");
        world.exits(0, &[command, "--all", "--kind", "*", "--yes"]);
    }
}
