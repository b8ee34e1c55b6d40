//! An empty balance, and a clerk who presses the home page's "Send all again" at every chance:
//! after an erasure, a day's outage and a restore.

use std::time::Duration;

use crate::support::{World, ports, wait};

const CUSTOMERS: usize = 4;
const BIZPPURIO: &str = "destination = 'biz'
    [[destination]]
    name = 'biz'
    type = 'bizppurio'
    url = 'http://VENDOR'
    account = 'shop'
    password = 'file:password'
    from = '0212345678'
    kakao_channel = 'shop'
    reports = { poll = '1s' }
    rate = ''";

pub fn branch() -> World {
    let world = World::new();
    let vendor = BIZPPURIO.replace("VENDOR", &world.vendor.address().to_string());
    let listen = format!("[listen]\nhttp = '{}'\n", ports::reserve());

    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let settings = settings.replace("destination = 'gateway'", &vendor);
    world.write("onceward.toml", &settings.replace("[listen]\n", &listen));
    world
}

fn between<'a>(text: &'a str, start: &str, end: char) -> &'a str {
    let (_, rest) = text.split_once(start).expect(start);
    rest.split_once(end).expect("an end").0
}

pub fn send_all_again(world: &World) {
    submit_twice(world, "/resend?problem=UNDELIVERED&account=1");
}

/// Logs in, and submits the confirmation form of "Send all again" twice, to this path.
pub fn submit_twice(world: &World, path: &str) {
    let config = ureq::Agent::config_builder().proxy(None).max_redirects(0);
    let client = config.build().new_agent();
    let link = world.command(&["page"]).out;
    let login = client.get(link.trim()).call().expect("a login");
    let cookie = login.headers()["Set-Cookie"].to_str().expect("ASCII");
    let cookie = between(cookie, "", ';');

    let host = between(&link, "http://", '/');
    let url = format!("http://{host}/resend?problem=UNDELIVERED&account=1");
    let question = client.get(&url).header("Cookie", cookie).call();
    let html = question
        .expect("a form")
        .body_mut()
        .read_to_string()
        .expect("HTML");
    let mut fields = Vec::new();
    for name in ["token", "as_of", "lost_fallbacks"] {
        let start = format!("name=\"{name}\" value=\"");
        if html.contains(&start) {
            fields.push((name, between(&html, &start, '"')));
        }
    }

    for _ in 0..2 {
        let post = client
            .post(format!("http://{host}{path}"))
            .header("Cookie", cookie);
        post.send_form(fields.clone()).expect("done");
    }
}

pub fn wait_for_reports(world: &World, delivery: &str, count: usize) {
    let sql = format!("SELECT count(*) FROM inbox WHERE delivery = '{delivery}'");
    world.hurry(delivery, || {
        world.skip(Duration::from_secs(4));
        world.rows("inbox", &sql) == count.to_string()
    });
}

#[test]
#[ignore = "a long scenario"]
fn what_an_empty_balance_has_lost_is_sent_again_once() {
    lose_and_send_again(r#"'{"text": "Ready"}'"#);
}

#[test]
#[ignore = "a long scenario"]
fn an_alimtalk_without_a_report_of_its_fallback_is_sent_again_once() {
    lose_and_send_again(
        r#"'{"alimtalk": {"template": "READY", "text": "Ready"}, "text": "Ready"}'"#,
    );
}

fn lose_and_send_again(payload: &str) {
    let world = branch();
    world.faults(&["report=9070"]);
    for customer in 0..CUSTOMERS {
        let recipient = format!("'0102000100{customer}'");
        let columns = [("recipient", &*recipient), ("payload", payload)];
        world.insert_with(&format!("order {customer}"), &columns);
    }
    let agent = world.start();
    world.hurry("all need attention", || {
        world.skip(Duration::from_secs(4));
        world.rows("inbox", "SELECT count(*) FROM v_attention") == CUSTOMERS.to_string()
    });

    // A nightly script can neither resend nor hide a loss that is only inferred.
    if payload.contains("alimtalk") {
        world.exits(0, &["resend", "--undelivered", "--yes"]);
        world.exits(0, &["handled", "--undelivered"]);
    }

    world.exits(0, &["erase", "--to", "01020001000", "--yes"]);
    let backup = world.path("backup");
    let backup = backup.to_str().expect("UTF-8");
    world.exits(0, &["backup", backup]);
    agent.kill();
    world.skip(Duration::from_secs(86_400));

    world.faults(&[]);
    let agent = world.start();
    send_all_again(&world);
    wait_for_reports(&world, "DELIVERED", CUSTOMERS - 1);
    let copies = "SELECT message_id FROM inbox WHERE role = 'COPY' ORDER BY 1";
    let sent = world.rows("inbox", copies);
    assert_eq!(sent.lines().count(), CUSTOMERS - 1);
    agent.stop();

    // The backup knows nothing of the copies.
    std::fs::remove_dir_all(world.path("state/inbox")).expect("lost");
    std::fs::create_dir(world.path("state/inbox")).expect("created");
    world.exits(0, &["restore", backup]);
    let agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    send_all_again(&world);
    wait("nothing is left to send", || {
        world.skip(Duration::from_secs(61));
        world.count("PENDING") + world.count("SENDING") == 0
    });
    agent.stop();

    assert_eq!(world.rows("inbox", copies), sent);
    assert_eq!(world.count("HELD") as usize, CUSTOMERS - 1);
    assert!(sent.lines().all(|id| world.requests(id) == 1));
}
