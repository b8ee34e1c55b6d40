//! F29 and F34: what vendors say after the request. Also what becomes of messages long after their
//! end, and who hears of trouble.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixStream;
use std::time::Duration;

use serde_json::json;

use crate::support::{World, wait};

const SECRET: &str = "a-secret-that-is-long";
const DAY: Duration = Duration::from_secs(86_400);

/// A second destination, whose vendor has reports.
fn with_reports(reports: &str) -> World {
    let world = World::with(&format!(
        "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'\n
         password = 'file:password'\nfrom = '0212345678'\nreports = {reports}"
    ));
    world.write("password", SECRET);
    std::fs::set_permissions(world.path("password"), Permissions::from_mode(0o600)).expect("set");
    world
}

/// Inserts a message for it, to a number that ends so.
fn insert(world: &World, digits: &str) -> String {
    let recipient = format!("'0100000{digits}'");
    let payload = r#"'{"type":"sms","content":{"sms":{"message":"hello"}}}'"#;
    world.insert_with(
        digits,
        &[
            ("destination", "'biz'"),
            ("recipient", &recipient),
            ("payload", payload),
        ],
    )
}

fn delivery(world: &World, id: &str) -> String {
    world
        .ask(
            "inbox",
            &format!("SELECT delivery FROM inbox WHERE message_id = '{id}'"),
        )
        .unwrap_or_default()
}

#[test]
fn f29_reports_that_are_fetched_settle_what_the_request_left_open() {
    let world = with_reports("{ poll = '1s' }");
    world.faults(&[
        "recipient=0410,report=7308",
        "recipient=0411,report=twice",
        "recipient=0413,report=fallback",
        "recipient=0500,code=9000",
        "recipient=0501,reset",
        "recipient=0502,reset,report=7308",
    ]);
    let agent = world.start();
    let cases = [
        ("0410", "SENT", "UNDELIVERED"),
        ("0411", "SENT", "DELIVERED"),
        ("0413", "SENT", "DELIVERED"),
        ("0500", "ERROR", ""),
        ("0501", "SENT", "DELIVERED"),
        ("0502", "FAILED", "UNDELIVERED"),
    ];
    let ids = cases.map(|(digits, ..)| insert(&world, digits));
    for (id, (_, status, expected)) in ids.iter().zip(cases) {
        wait("its report has come", || delivery(&world, id) == expected);
        world.ends(id, status, 1);
    }
    agent.stop();
}

/// The vendor posts a report to the agent's webhook. Returns the answer's status.
fn post(world: &World, secret: &str, body: &serde_json::Value) -> u16 {
    let socket = UnixStream::connect(world.path("socket")).expect("the agent listens");
    let path = format!("/v1/reports/biz/{secret}");
    onceward_wire::post(socket, &path, &[], body.to_string().as_bytes())
        .expect("an answer")
        .0
}

fn report(id: &str, item: &str, result: &str) -> serde_json::Value {
    json!({"MSGID": item, "REFKEY": id, "MEDIA": "SMS", "RESULT": result})
}

#[test]
fn f29_a_webhook_is_answered_once_the_report_is_on_disk() {
    let world = with_reports("{ webhook_secret = 'file:password' }");
    world.faults(&["reset"]);
    let agent = world.start();
    let id = insert(&world, "0505");
    world.ends(&id, "ERROR", 1);
    assert_eq!(
        post(&world, "a-wrong-secret", &report(&id, "m1", "4100")),
        404
    );
    assert_eq!(world.status(&id), "ERROR");
    assert_eq!(post(&world, SECRET, &report(&id, "m1", "4410")), 200);
    assert_eq!(world.status(&id), "FAILED");
    let both = json!([report(&id, "m2", "4100"), report(&id, "m1", "4410")]);
    assert_eq!(post(&world, SECRET, &both), 200);
    world.ends(&id, "SENT", 1);
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM report"), Some(2));
    agent.stop();
}

#[test]
fn f34_delivered_is_believed_although_a_person_said_not_sent() {
    let world = with_reports("{ webhook_secret = 'file:password' }");
    world.faults(&["reset"]);
    let agent = world.start();
    let id = insert(&world, "0505");
    world.ends(&id, "ERROR", 1);
    // It would go again at once, but for the pause.
    assert_eq!(world.command(&["pause", "biz"]).code, 0);
    world.outwait_requests();
    let settled = world.command(&["settle", &id, "--not-sent", "--note", "they said so"]);
    assert_eq!(
        (settled.code, world.status(&id).as_str()),
        (0, "PENDING"),
        "{}",
        settled.text()
    );
    assert_eq!(post(&world, SECRET, &report(&id, "m1", "4100")), 200);
    assert_eq!(world.command(&["resume", "biz"]).code, 0);
    world.ends(&id, "SENT", 1);
    agent.stop();
}

#[test]
fn what_a_vendor_has_never_received_goes_again_once_and_not_too_early() {
    let world = World::with(
        "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] },
                    never_received = { status = [404] }, never_received_after = '1m' }",
    );
    let ids = ["received", "lost", "lost again"].map(|key| world.insert(key));
    let [received, lost, lost_again] = &ids;
    world.faults(&[
        &format!("id={received},reset"),
        &format!("id={lost},once,close,accepted=no"),
        &format!("id={lost_again},close,accepted=no"),
    ]);
    let agent = world.start();
    world.ends(received, "SENT", 1);
    let has_been_asked = |id: &str| {
        let sql =
            format!("SELECT due_ms > updated_at_ms + 5000 FROM inbox WHERE message_id = '{id}'");
        world.ask("inbox", &sql) == Some(true)
    };
    wait("both are looked up", || {
        has_been_asked(lost) && has_been_asked(lost_again)
    });
    world.ends(lost, "ERROR", 1);
    world.skip(Duration::from_secs(90));
    world.ends(lost, "SENT", 2);
    wait("it went again", || world.requests(lost_again) == 2);
    let audit = "SELECT count(*) FROM audit WHERE did = 'LOOKUP' AND after = 'PENDING'";
    assert_eq!(world.ask("inbox", audit), Some(2));
    for _ in 0..3 {
        let due_ms = || {
            world.ask::<i64>(
                "inbox",
                &format!("SELECT due_ms FROM inbox WHERE message_id = '{lost_again}'"),
            )
        };
        wait("it is looked up again", || has_been_asked(lost_again));
        let before = due_ms();
        world.skip(Duration::from_secs(3_600));
        wait("it is looked up again", || due_ms() > before);
    }
    world.ends(lost_again, "ERROR", 2);
    agent.stop();
}

#[test]
fn f24_a_text_goes_after_its_time_and_its_event_is_known_until_its_key_goes_too() {
    let world = World::new();
    let agent = world.start();
    let pass = |days: u32| {
        let known = || world.ask::<i64>("inbox", "SELECT count(*) FROM day");
        let before = known();
        world.skip(days * DAY);
        wait("a new day begins", || known() > before);
    };
    let id = world.insert("order");
    world.ends(&id, "SENT", 1);
    pass(1);
    pass(31);
    let wiped = |database: &str| {
        let sql = format!("SELECT recipient = '' AND payload NOT LIKE '{{%' FROM {database}");
        world.ask(database, &sql) == Some(true)
    };
    wait("inbox and outbox lose its text", || {
        wiped("inbox") && wiped("outbox")
    });
    // As after a cleaning by the program.
    world
        .open("outbox")
        .execute("DELETE FROM outbox", [])
        .expect("deleted");
    let again = world.insert("order");
    wait("the event is known", || world.told(&id) == "SENT");
    assert_eq!(
        (world.status(&again).as_str(), world.requests(&id)),
        ("", 1)
    );

    pass(1);
    pass(371);
    let purge = world.command(&["purge"]);
    assert_eq!(
        (purge.code, world.status(&id).as_str()),
        (0, ""),
        "{}",
        purge.text()
    );
    world.skip(DAY / 24);
    wait("its outbox forgets it, too", || world.told(&id).is_empty());
    let after_years = world.insert("order");
    world.ends(&after_years, "SENT", 1);
    agent.stop();
}

#[test]
fn f08_people_hear_of_trouble_once_also_after_a_restart_and_whatever_a_hook_has_missed() {
    let world = World::new();
    let script = format!(
        "cd {} && test -e works && cat >> alerts",
        world.folder.path().display()
    );
    world.configure(&format!(
        "[alert]\ninterval = '1s'\ncommand = ['/bin/sh', '-c', '{script}']"
    ));
    let alerts = || std::fs::read_to_string(world.path("alerts")).unwrap_or_default();
    let id = world.insert("order");
    world.dies_at("worker-before-request");
    let agent = world.start();
    world.ends(&id, "ERROR", 0);
    wait("the hook fails", || agent.log().contains("will be retried"));
    agent.stop();
    world.write("works", "");
    let agent = world.start();
    wait("people hear of it", || !alerts().is_empty());
    assert!(
        alerts().contains("1 message for gateway has an unknown outcome. The agent stopped"),
        "{}",
        alerts()
    );
    agent.stop();
    let agent = world.start();
    // Its outbox has to hear again how it stands. People have not.
    world
        .open("outbox")
        .execute("DELETE FROM outbox", [])
        .expect("deleted");
    world.insert("order");
    wait("the event is known", || world.told(&id) == "ERROR");
    world.faults(&["status=500"]);
    world.insert("another");
    wait("people hear of the next", || {
        alerts().contains("(ERROR at gateway, status 500). Nothing is sent again")
    });
    assert_eq!(alerts().matches("AGENT_DIED").count(), 1, "{}", alerts());
    let log = std::fs::read_to_string(world.path("log")).expect("read");
    assert_eq!(log.matches("(ERROR at gateway, AGENT_DIED)").count(), 1);
    agent.stop();
}
