//! An empty balance, and a clerk who presses the home page's "Send all again" at every chance:
//! after an erasure, a day's outage, a restore, a bulk cancellation and an update of a list.

use std::time::Duration;

use crate::support::{Agent, FAR_AHEAD_MS, World, ports, side_by_side, wait};

const CUSTOMERS: usize = 4;
const TEXT: &str = r#"'{"text": "Ready"}'"#;
const ALIMTALK: &str = r#"'{"alimtalk": {"template": "READY", "text": "Ready"}, "text": "Ready"}'"#;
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
    let get = |screen: &str| {
        let request = client.get(format!("http://{host}{screen}"));
        let response = request.header("Cookie", cookie).call();
        let html = response.expect("a screen").body_mut().read_to_string();
        html.expect("HTML")
    };

    // With nothing to send again, there is no question.
    let question = get("/resend?problem=UNDELIVERED&account=1");
    if question.is_empty() && path.starts_with("/resend") {
        return;
    }

    let html = question + &get("/logout");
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
    lose_and_send_again(TEXT);
}

#[test]
#[ignore = "a long scenario"]
fn an_alimtalk_without_a_report_of_its_fallback_is_sent_again_once() {
    lose_and_send_again(ALIMTALK);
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
    world.skip(Duration::from_secs(3 * 86_400));

    // After three days, the agent records an inferred loss. A form from before that resends nothing.
    let wait_for_the_record = || wait_for_reports(&world, "UNDELIVERED", CUSTOMERS);

    world.faults(&[]);
    let agent = world.start();
    wait_for_the_record();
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
    wait_for_the_record();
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

/// When the loss is reported, relative to the action that makes a message unwanted.
#[derive(Clone, Copy, PartialEq)]
enum Reported {
    Before,
    After,
}

fn set_polling(world: &World, is_on: bool) {
    let [on, off] = ["reports = { poll = '1s' }", "# no reports"];
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let (old, new) = if is_on { (off, on) } else { (on, off) };
    world.write("onceward.toml", &settings.replace(old, new));
}

fn wait_for_attention(world: &World, count: usize) {
    let sql = "SELECT count(*) FROM v_attention WHERE problem = 'UNDELIVERED'";
    world.hurry("the losses need attention", || {
        world.skip(Duration::from_secs(4));
        world.rows("inbox", sql) == count.to_string()
    });
}

/// Loses `count` messages that `queue` adds, and runs `stop`. A kill and a top-up follow.
fn lose_and_stop(
    world: &World,
    reported: Reported,
    count: usize,
    queue: impl Fn(),
    stop: impl Fn(),
) -> Agent {
    world.set_time_of_day(10);
    world.faults(&["report=9070"]);

    // Without reports, all of them go before the agent learns of the empty balance.
    set_polling(world, false);
    let mut agent = world.start();
    queue();
    wait("all are accepted", || world.count("SENT") as usize == count);

    set_polling(world, true);
    if reported == Reported::Before {
        agent.stop();
        agent = world.start();
        wait_for_attention(world, count);
    }
    stop();
    agent.kill();

    world.faults(&[]);
    let agent = world.start();
    wait_for_attention(world, count);
    agent
}

/// Presses the button, and checks by the vendor's count that one message has gone again.
fn only_one_is_sent_again(world: &World, lost: usize) {
    send_all_again(world);
    wait_for_reports(world, "DELIVERED", 1);

    let copies = "SELECT count(*) FROM inbox WHERE role = 'COPY'";
    assert_eq!(world.rows("inbox", copies), "1");
    assert_eq!(world.vendor.ledger().totals().arrived as usize, lost + 1);
    wait_for_attention(world, lost - 1);
}

const CASES: [(&str, Reported); 4] = [
    (TEXT, Reported::Before),
    (TEXT, Reported::After),
    (ALIMTALK, Reported::Before),
    (ALIMTALK, Reported::After),
];

#[test]
#[ignore = "a long scenario"]
fn what_a_bulk_cancellation_has_matched_is_not_sent_again() {
    side_by_side(CASES, |(payload, reported)| {
        let world = branch();
        let queue = || {
            for (key, kind, recipient) in [
                ("wrong price", "'PRICE'", "'01020001000'"),
                ("has left", "'ORDER'", "'01020001001'"),
                ("wanted", "'ORDER'", "'01020001002'"),
            ] {
                let columns = [
                    ("kind", kind),
                    ("recipient", recipient),
                    ("payload", payload),
                ];
                world.insert_with(key, &columns);
            }
        };
        let backup = world.path("backup");
        let backup = backup.to_str().expect("UTF-8");
        let cancel = || {
            world.exits(0, &["backup", backup]);
            world.exits(0, &["cancel", "--all", "--kind", "PRICE"]);
            world.exits(0, &["cancel", "--all", "--to", "01020001001"]);
        };

        let agent = lose_and_stop(&world, reported, 3, queue, cancel);
        only_one_is_sent_again(&world, 3);
        agent.stop();

        // The backup is from before the cancellations.
        world.exits(0, &["restore", backup]);
        let _agent = world.start();
        world.exits(0, &["adopt", "--yes"]);
        send_all_again(&world);
        let copied = "SELECT parent FROM inbox WHERE role = 'COPY'";
        assert_eq!(world.rows("inbox", copied), "wanted");
    });
}

#[test]
#[ignore = "a long scenario"]
fn the_old_text_of_an_updated_reminder_is_not_sent_again() {
    const TEMPLATES: &str = "
        [[template]]
        name = 'text'
        text = 'Room #{Room}'
        [[template]]
        name = 'alimtalk'
        text = 'Room #{Room}'
        alimtalk = { template = 'ROOM', text = 'Room #{Room}' }";

    side_by_side(CASES, |(payload, reported)| {
        let world = branch();
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        world.write("onceward.toml", &(settings + TEMPLATES));
        world.set_now_ms(FAR_AHEAD_MS);

        let template = if payload == TEXT { "text" } else { "alimtalk" };
        let upload = |room: u32| {
            let rows = format!(
                "Name,Phone,Time,Room\nKim,010-2000-1000,2100-01-04 14:00,{room}\nLee,010-2000-1001,2100-01-04 15:00,7\n"
            );
            world.write("list.csv", &rows);
            let line = format!(
                "send {} --batch visits --template {template} --at-column Time --before 5d --update --yes",
                world.path("list.csv").display()
            );
            world.exits(0, &Vec::from_iter(line.split(' ')));
        };

        let _agent = lose_and_stop(&world, reported, 2, || upload(1), || upload(2));
        only_one_is_sent_again(&world, 2);

        let copied = "SELECT phone FROM inbox WHERE role = 'COPY'";
        assert_eq!(world.rows("inbox", copied), "+821020001001");
    });
}
