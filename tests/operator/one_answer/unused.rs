//! Refused input: what raises the problem, what it shows, and what ends it.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use rustix::pty::{OpenptFlags, openpt};
use serde_json::json;

use super::{SOLAPI, Scene, slowly};
use crate::support::{World, ports, wait};

fn post_to(mut stream: impl Read + Write, path: &str, cookie: &str, body: &str) -> u16 {
    let headers = format!(
        "Host: localhost\r\nConnection: close\r\nCookie: {cookie}\r\nContent-Length: {}",
        body.len()
    );
    stream
        .write_all(format!("POST {path} HTTP/1.1\r\n{headers}\r\n\r\n{body}").as_bytes())
        .unwrap();
    let mut start = [0; 12];
    stream.read_exact(&mut start).unwrap();
    String::from_utf8_lossy(&start[9..]).parse().unwrap()
}

pub(super) fn post(world: &World, body: &str) -> u16 {
    post_to(
        UnixStream::connect(world.path("socket")).unwrap(),
        "/v1/messages",
        "",
        body,
    )
}

pub(super) fn message(key: &str, recipient: &str) -> String {
    json!({"dedup_key": key, "kind": "K", "destination": "sol", "recipient": recipient, "payload": {"text": "Hello"}}).to_string() + "\n"
}

fn keys(world: &World) -> String {
    let status: serde_json::Value =
        serde_json::from_str(&world.command(&["status", "--json"]).out).unwrap();
    Vec::from_iter(
        status["unused_input"]
            .as_array()
            .unwrap()
            .iter()
            .map(|input| input["dedup_key"].as_str().unwrap_or("-")),
    )
    .join(" ")
}

pub(super) fn enqueue<'a>(key: &'a str, recipient: &'a str) -> [&'a str; 11] {
    [
        "enqueue", "--key", key, "--kind", "K", "--dest", "sol", "--to", recipient, "--text",
        "Hello",
    ]
}

#[test]
fn a_refusal_ends_when_it_is_accepted_handled_or_a_week_old() {
    let scene = Scene::start(World::with(SOLAPI));
    let world = &scene.world;
    assert_eq!(post(world, &message("a", "010-12")), 422);
    assert_eq!(post(world, r#"{"dedup_key": "b", "receiver": "x"}"#), 422);
    assert_eq!(post(world, "not JSON"), 422);
    assert_eq!(keys(world), "- b a");

    assert_eq!(post(world, &message("a", "010-2000-0001")), 201);
    slowly("it has ended", || keys(world) == "- b");
    world.exits(0, &["handled", "b"]);
    assert_eq!(keys(world), "-");
    world.skip(Duration::from_secs(7 * 86_400));
    assert_eq!(keys(world), "");
    world.hurry("it is deleted", || {
        scene.sql("SELECT count(*) FROM unused_input") == "0"
    });
}

#[test]
fn only_status_and_the_page_have_keys_and_nothing_has_values() {
    let scene = Scene::start(World::with(SOLAPI));
    let (world, cookie) = (&scene.world, scene.log_in());
    let valid = message("<b>ORDER", "010-2000-0001");
    for (from, to) in [
        ("010-2000-0001", "hunter2"),
        ("sol", "hunter2"),
        (r#""text":"Hello""#, r#""template":"hunter2""#),
        (r#""text":"Hello""#, r#""text":"Hello","country":"hunter2""#),
        (r#""kind""#, r#""priority":"hunter2","kind""#),
    ] {
        assert_eq!(post(world, &valid.replace(from, to)), 422, "{to}");
        let said = world.exits(0, &["status"]);
        assert!(
            said.contains("<b>ORDER") && !said.contains("hunter2"),
            "{said}"
        );
    }
    assert!(scene.get("/", &cookie).contains("&lt;b&gt;ORDER"));

    slowly("it is reported", || {
        scene.agent().log().contains("could not be queued")
    });
    for text in [
        scene.agent().log(),
        world.exits(0, &["metrics"]),
        scene.sql("SELECT * FROM v_problem"),
    ] {
        assert!(!text.contains("ORDER"), "{text}");
    }

    let path = "/handled?problem=INPUT_UNUSED";
    let question = scene.get(path, &cookie);
    let value = |name| {
        question
            .split(&format!("name=\"{name}\" value=\""))
            .nth(1)
            .unwrap()
            .split('"')
            .next()
            .unwrap()
    };
    let form = ["token", "as_of", "until_ms"]
        .map(|name| format!("{name}={}", value(name)))
        .join("&");
    world.skip(Duration::from_secs(1));
    world.exits(65, &enqueue("unseen", "010-12"));
    assert_eq!(
        post_to(
            UnixStream::connect(world.path("socket")).unwrap(),
            path,
            &cookie,
            &form
        ),
        303
    );
    assert_eq!(keys(world), "unseen");
}

#[test]
fn a_flood_is_bounded() {
    let scene = Scene::start(World::with(SOLAPI));
    post(
        &scene.world,
        &String::from_iter((1..=1_500).map(|number| message(&number.to_string(), ""))),
    );
    assert_eq!(scene.sql("SELECT count(*) FROM unused_input"), "1000");
    let keys = keys(&scene.world);
    assert!(
        keys.starts_with("1500 ") && keys.ends_with(" 1481"),
        "{keys}"
    );
}

#[test]
fn a_refusal_without_an_agent_is_kept_until_an_erasure() {
    let world = World::with(SOLAPI);
    for key in ["a", "b", "01020000001:c"] {
        world.exits(65, &enqueue(key, "010-12"));
    }
    world.exits(0, &enqueue("a", "010-2000-0002"));
    assert_eq!(keys(&world), "01020000001:c b");
    let agent = world.start();
    slowly("the agent has them", || keys(&world) == "01020000001:c b");
    agent.stop();

    world.exits(65, &enqueue("01020000001:d", "010-12"));
    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    assert_eq!(keys(&world), "b");
    for database in ["inbox", "outbox"] {
        assert!(
            !String::from_utf8_lossy(&std::fs::read(world.database(database)).unwrap())
                .contains("01020000001")
        );
    }
}

#[test]
fn an_erasure_removes_only_the_keys_that_can_be_the_customers() {
    let world = World::with(SOLAPI);
    let line = |key: &str, to: &str| message(key, to).replace("\"K\"", "7");
    // Without an agent, these wait in the outbox.
    world.write(
        "lines",
        &(line("kim:file", "01020000001") + &line("lee:file", "01020000002")),
    );
    world.exits(65, &["enqueue", world.path("lines").to_str().unwrap()]);
    world.exits(65, &enqueue("lee:typo", "010-3777-88"));
    assert!(!world.command(&["status", "--json"]).out.contains("clue"));

    let _agent = world.start();
    for body in [
        line("kim:api", "+82 10-2000-0001"),
        line("kim:second", "010-2000-0001 or 010-3000-0003"),
        message("kim:short", "010-2000-0"),
        message("kim:none", ""),
        line("kim:long", "010-2000-00011"),
        line("kim:label", "01020000001 (2)"),
        line("lee:middle", "010-8888-2000"),
        line("lee:api", "01020000002"),
    ] {
        assert_eq!(post(&world, &body), 422, "{body}");
    }
    slowly("the agent has all", || {
        keys(&world).split(' ').count() == 11
    });

    world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
    let kept = "SELECT dedup_key FROM unused_input WHERE dedup_key NOTNULL OR recipient_clue <> '' ORDER BY 1";
    assert_eq!(
        world.rows("inbox", kept),
        "lee:api\nlee:file\nlee:middle\nlee:typo"
    );
    assert_eq!(keys(&world).split(' ').count(), 11);
    for database in ["inbox", "outbox"] {
        let bytes = std::fs::read(world.database(database)).unwrap();
        assert!(
            !String::from_utf8_lossy(&bytes).contains("kim:"),
            "{database}"
        );
    }
}

#[test]
fn a_terminal_a_preview_and_a_stranger_raise_nothing() {
    let (world, address) = (World::with(SOLAPI), ports::reserve());
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[listen]", &format!("[listen]\nhttp = '{address}'")),
    );
    let _agent = world.start();

    let terminal = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap();
    assert_eq!(
        world
            .program(&enqueue("a", "010-12"))
            .stdin(terminal)
            .output()
            .unwrap()
            .status
            .code(),
        Some(65)
    );
    world.exits(65, &[&enqueue("b", "010-12")[..], &["--dry-run"]].concat());
    assert_eq!(
        post_to(
            TcpStream::connect(address).unwrap(),
            "/v1/messages",
            "",
            &message("c", "010-12")
        ),
        401
    );
    assert_eq!(keys(&world), "");
}

#[test]
fn all_empty_bodies_share_one_entry_unless_they_are_declared_as_batches() {
    let scene = Scene::start(World::with(SOLAPI));
    let post_as = |content_type: &str, body: &str| {
        let mut stream = UnixStream::connect(scene.world.path("socket")).unwrap();
        let length = body.len();
        write!(stream, "POST /v1/messages HTTP/1.1\r\nConnection: close\r\nContent-Type: {content_type}\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 200") && response.ends_with(r#"{"messages":[]}"#));
    };
    let causes = || scene.sql("SELECT cause FROM unused_input");

    post_as("application/x-ndjson", "");
    post_as("Application/X-NDJSON; charset=utf-8", "\n");
    assert_eq!(causes(), "");

    post_as("application/json", "");
    post_as("application/x-www-form-urlencoded", " \r\n");
    assert_eq!(post(&scene.world, ""), 200);
    assert_eq!(causes(), "the request's body is empty");
}

#[test]
fn a_search_only_counts_and_says_that_it_omits_unused_input() {
    let scene = Scene::start(World::with(SOLAPI));
    let (world, cookie) = (&scene.world, scene.log_in());
    post(world, &message("booked", "010-2000-0001"));
    wait("it is sent", || world.count("SENT") == 1);

    let search = |number: &str| scene.get(&format!("/list?lang=en&q={number}"), &cookie);
    let link = r#"href="/#unused""#;
    let found = search("01020000001");
    assert!(found.contains("<h1>1 message was sent.") && !found.contains(link));

    post(world, &message("moved", "010-200-001"));
    for number in ["01020000001", "01020000002"] {
        assert!(search(number).contains(link), "{number}");
    }
    assert!(scene.get("/", &cookie).contains(r#"id="unused""#));
    assert!(!scene.get("/list", &cookie).contains(link));

    world.exits(0, &["handled", "--unused"]);
    assert!(!search("01020000001").contains(link));
}

#[test]
fn the_korean_page_names_the_common_causes_and_links_to_a_list() {
    let scene = Scene::start(World::with(SOLAPI));
    let (world, cookie) = (&scene.world, scene.log_in());
    post(world, &message("number", "010-12"));
    post(
        world,
        &message("emoji", "010-2000-0001").replace("Hello", "🌸"),
    );

    let rows = "Name,Phone\nAnn,010-2000-0002\nBob,010-12\n🌸,010-2000-0003\n";
    world.write("rows.csv", rows);
    let file = world.path("rows.csv").display().to_string();
    let send = ["send", "--dest", "sol", "--text", "Dear #{Name}", "--yes"];
    let job = ["--job", "visits", "--overdue", "1h", "--", "cat", &file];
    world.exits(0, &[&send[..], &["--batch", "visits"], &job].concat());
    let later = ["--batch", "refused", "--at=2d", &file];
    world.exits(65, &[&send[..], &later].concat());

    let home = scene.get("/?lang=ko", &cookie);
    assert_eq!(
        home.matches("전화번호가 없거나 올바르지").count(),
        3,
        "{home}"
    );
    assert_eq!(
        home.matches("문자로 보낼 수 없는 글자").count(),
        2,
        "{home}"
    );

    let link = r#"<a href="/batches?batch=visits"><b>"#;
    assert_eq!(home.matches(link).count(), 2, "{home}");
    assert!(!home.contains("batch=refused"), "that list has no page");
}

#[test]
fn a_key_that_is_refused_again_is_among_the_latest() {
    let world = World::with(SOLAPI);
    let _agent = world.start();
    let refuse = |key| {
        world.skip(Duration::from_secs(1));
        world.exits(65, &enqueue(key, "010-12"));
    };

    refuse("again");
    let others = (1..1_000).map(|number| message(&format!("k{number}"), "010-12"));
    post(&world, &String::from_iter(others));
    wait("the table is full", || {
        world.rows("inbox", "SELECT count(*) FROM unused_input") == "1000"
    });

    refuse("again");
    assert!(keys(&world).starts_with("again k999 "), "{}", keys(&world));
    refuse("new");
    assert!(keys(&world).starts_with("new again "), "{}", keys(&world));

    world.set_clock_off(-3_600_000);
    refuse("corrected");
    let kept = "SELECT count(*), sum(dedup_key = 'corrected') FROM unused_input";
    assert_eq!(world.rows("inbox", kept), "1000|1");
}
