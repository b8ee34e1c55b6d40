//! The manual's URL for each chat service, against a mock that follows that service's
//! documentation.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;

use crossbeam_channel::{Receiver, Sender, unbounded};
use serde_json::Value;

use crate::support::{World, manual};

const TOKEN: &str = "hunter2";

/// Returns the status, the response, and the message that people in the chat would see.
fn serve(target: &str, head: &[String], body: &Value) -> (u16, String, Option<String>) {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let text = body["text"].as_str().map(str::to_owned);
    let refuse = |status, response: &str| (status, response.to_owned(), None);

    if path == "/services/KEY" {
        let response = r#"{"header": {"isSuccessful": true, "resultCode": 0}}"#;
        (200, response.into(), text)
    } else if path.starts_with("/services/deleted/") {
        let header = format!(r#"{{"isSuccessful": false, "resultMessage": "no {target}"}}"#);
        refuse(200, &format!(r#"{{"header": {header}}}"#))
    } else if path == "/bots/hook/KEY" {
        (200, String::new(), text)
    } else if path == "/unlike-dooray" {
        let response =
            r#"{"ok": false, "isSuccessful": false, "header": {"isSuccessful": "false"}}"#;
        (200, response.into(), text)
    } else if path == "/jandi" {
        let accept = "Accept: application/vnd.tosslab.jandi-v2+json";
        match body["body"].as_str() {
            Some(text) if head.iter().any(|line| line == accept) => {
                (200, String::new(), Some(text.into()))
            }
            _ => refuse(400, ""),
        }
    } else if path.starts_with("/services/") {
        (200, "ok".into(), text)
    } else if path.starts_with("/api/webhooks/") {
        if !path.ends_with("/slack") {
            return refuse(
                400,
                r#"{"message": "Cannot send an empty message", "code": 50006}"#,
            );
        }
        if text
            .as_ref()
            .is_some_and(|text| text.chars().count() > 2_000)
        {
            return refuse(400, r#"{"message": "Invalid Form Body", "code": 50035}"#);
        }
        (200, "ok".into(), text)
    } else if path.ends_with("/sendMessage") {
        match query {
            "chat_id=CHAT" => (200, r#"{"ok": true}"#.into(), text),
            "" => refuse(
                400,
                r#"{"ok":false,"error_code":400,"description":"Bad Request: chat_id is empty"}"#,
            ),
            _ => refuse(
                400,
                r#"{"ok":false,"error_code":400,"description":"Bad Request: chat not found"}"#,
            ),
        }
    } else if path.starts_with("/workflows/") {
        refuse(202, "") // it would show only an Adaptive Card
    } else if path == "/TOPIC" && query == "tpl=1&m=%7B%7B.text%7D%7D" {
        (200, r#"{"event": "message"}"#.into(), text)
    } else {
        refuse(
            403,
            &format!(r#"{{"code":40301,"http":403,"error":"forbidden: {target}"}}"#),
        )
    }
}

fn answer(mut stream: TcpStream, chat: &Sender<String>) {
    let mut reader = BufReader::new(stream.try_clone().unwrap());
    let head = Vec::from_iter(
        reader
            .by_ref()
            .lines()
            .map(Result::unwrap)
            .take_while(|line| !line.is_empty()),
    );
    let length = head.iter().find_map(|line| {
        line.to_lowercase()
            .strip_prefix("content-length: ")?
            .parse()
            .ok()
    });
    let mut body = vec![0; length.unwrap()];
    reader.read_exact(&mut body).unwrap();

    let target = head[0].split(' ').nth(1).unwrap();
    let (status, response, shown) = serve(target, &head, &serde_json::from_slice(&body).unwrap());
    if let Some(text) = shown {
        let _ = chat.send(text);
    }
    write!(
        stream,
        "HTTP/1.1 {status} X\r\nContent-Length: {}\r\n\r\n{response}",
        response.len()
    )
    .unwrap();
}

fn start_mock() -> (SocketAddr, Receiver<String>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (chat, messages) = unbounded();
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            answer(stream.unwrap(), &chat);
        }
    });
    (address, messages)
}

fn set_url(world: &World, url: &str) {
    world.write("hook", url);
    std::fs::set_permissions(world.path("hook"), PermissionsExt::from_mode(0o600)).unwrap();
}

/// The path and query of the manual's URL at this host.
fn in_manual(host: &str) -> String {
    let page = std::fs::read_to_string(manual::path("docs/administrators/alerts.md")).unwrap();
    let (_, rest) = page.split_once(&format!("`https://{host}")).unwrap();
    rest.split('`').next().unwrap().to_owned()
}

#[test]
fn a_test_alert_arrives_or_check_says_why_not() {
    let (address, messages) = start_mock();
    let world = World::with("[alert]\nwebhook = 'file:hook'");

    for (target, arrives, code, says) in [
        (format!("/services/{TOKEN}"), true, 0, "test alert sent"),
        (
            format!("/api/webhooks/1/{TOKEN}/slack"),
            true,
            0,
            "test alert sent",
        ),
        (in_manual("api.telegram.org"), true, 0, "test alert sent"),
        (in_manual("ntfy.sh"), true, 0, "test alert sent"),
        (in_manual("kakaowork.com"), true, 0, "test alert sent"),
        (in_manual("hook.dooray.com"), true, 0, "test alert sent"),
        (
            format!("/services/deleted/{TOKEN}"),
            false,
            1,
            "isSuccessful is false",
        ),
        ("/unlike-dooray".into(), true, 0, "test alert sent"),
        (format!("/api/webhooks/1/{TOKEN}"), false, 1, "Add /slack"),
        (
            format!("/bot{TOKEN}/sendMessage"),
            false,
            1,
            "Add ?chat_id=",
        ),
        (
            format!("/bot{TOKEN}/sendMessage?chat_id=1"),
            false,
            1,
            "chat not found",
        ),
        (format!("/{TOKEN}"), false, 1, "Check the token"),
        (
            format!("/workflows/{TOKEN}"),
            false,
            0,
            "A Teams workflow discards it",
        ),
    ] {
        set_url(&world, &format!("http://{address}{target}"));
        let _agent = world.start();

        let said = world.exits(code, &["check", "--alerts"]);
        assert!(
            said.contains(says) && !said.contains(TOKEN),
            "{target}: {said}"
        );
        let has_arrived = messages
            .try_iter()
            .any(|text| text.starts_with("This is a test alert"));
        assert_eq!(has_arrived, arrives, "{target}");
    }
}

#[test]
fn more_alerts_than_discord_takes_in_one_post_all_arrive() {
    const JOBS: usize = 16;
    let (address, messages) = start_mock();
    let world = World::with("[alert]\nwebhook = 'file:hook'");
    set_url(
        &world,
        &format!("http://{address}/api/webhooks/1/{TOKEN}/slack"),
    );
    for number in 0..JOBS {
        world.exits(
            1,
            &[
                "enqueue",
                "--job",
                &format!("job{number}"),
                "--overdue",
                "15m",
                "--",
                "false",
            ],
        );
    }

    let _agent = world.start();
    let mut posts = Vec::new();
    world.hurry("every job is reported", || {
        posts.extend(messages.try_iter());
        posts.concat().matches("\" failed").count() == JOBS
    });
    assert!(posts.len() > 1);
}

#[test]
fn doorays_refusal_is_logged_and_not_retried() {
    let (address, messages) = start_mock();
    let world = World::with("[alert]\nwebhook = 'file:hook'\nlanguage = 'ko'\ndisk_free = '0'");
    set_url(
        &world,
        &format!("http://{address}/services/deleted/{TOKEN}"),
    );
    let agent = world.start();

    world.insert_with("parked", &[("destination", "'nowhere'")]);
    world.hurry("the log has the alert and the failure", || {
        let log = agent.log();
        log.contains("not retried: 1 message is parked") && log.contains("webhook is failing")
    });
    assert!(!agent.log().contains(TOKEN));

    set_url(&world, &format!("http://{address}/services/KEY"));
    world.exits(0, &["reload"]);
    let mut posts = String::new();
    world.hurry("the chat learns that it has missed one", || {
        posts.extend(messages.try_iter());
        posts.contains("알림 1건이 이 대화방에 전달되지 않았습니다")
    });
    assert!(!posts.contains("발송 보류"), "{posts}");
}

#[test]
#[ignore = "needs python3"]
fn the_manuals_script_posts_to_jandi() {
    let page = std::fs::read_to_string(manual::path("docs/administrators/alerts.md")).unwrap();
    let (_, section) = page.split_once("### JANDI").unwrap();
    let script = section.split("```").nth(1).unwrap();

    let (address, messages) = start_mock();
    let world = World::new();
    world.write("jandi", script.strip_prefix("text\n").unwrap());
    std::fs::set_permissions(world.path("jandi"), PermissionsExt::from_mode(0o755)).unwrap();
    let command = [world.path("jandi"), world.path("hook")];
    world.configure(&format!("[alert]\nlanguage = 'ko'\ncommand = {command:?}"));
    let _agent = world.start();

    set_url(&world, &format!("http://{address}/jandi\n"));
    world.exits(0, &["check", "--alerts"]);
    assert!(
        messages
            .try_iter()
            .any(|text| text.starts_with("테스트 알림입니다"))
    );

    set_url(&world, &format!("http://{address}/{TOKEN}"));
    world.exits(1, &["check", "--alerts"]);
}
