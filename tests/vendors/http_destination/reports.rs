//! Delivery reports by webhook.

use std::os::unix::net::UnixStream;

use onceward_wire::Answer;
use serde_json::json;

use super::receiver::{Oracle, Receiver};
use super::{SIGNING_SECRET, column, edit_settings, write_secret};
use crate::support::{World, wait};

const URL_SECRET: &str = "0123456789abcdef";

fn world_with(settings: &str) -> World {
    let world = World::new();
    write_secret(&world, "hook", URL_SECRET);
    write_secret(&world, "signing", SIGNING_SECRET);
    world.configure(&format!(
        "vendor_ref = '/id'
         [destination.reports]
         message_id = '/ref'
         vendor_ref = '/id'
         state = '/state'
         delivered = ['delivered', 0]
         undelivered = ['failed']
         opted_out = ['stop']
         pending = ['queued']
         {settings}"
    ));
    world
}

fn post(world: &World, secret: &str, body: impl ToString) -> u16 {
    let socket = UnixStream::connect(world.path("socket")).unwrap();
    let path = format!("/v1/reports/gateway/{secret}");
    onceward_wire::post(
        socket,
        path.trim_end_matches('/'),
        &[],
        body.to_string().as_bytes(),
    )
    .unwrap()
    .0
}

#[test]
fn reports_record_deliveries_and_settle_unknown_outcomes() {
    let world = world_with("webhook_secret = 'file:hook'");
    let [lost, failed, by_form, odd] =
        ["lost", "failed", "form", "odd"].map(|key| world.insert(key));
    world.faults(&[&format!("id={lost},reset")]);
    let agent = world.start();
    world.ends(&lost, "ERROR", 1);
    [&failed, &by_form, &odd]
        .iter()
        .for_each(|id| world.ends(id, "SENT", 1));

    let batch = json!([
        {"ref": lost, "state": "delivered"}, {"ref": failed, "state": "failed"},
        {"ref": odd, "state": "01000000001 is busy"}, {"event": "ping"},
    ]);
    assert_eq!(
        ["", "0123456789abcdeX"].map(|secret| post(&world, secret, &batch)),
        [404, 404]
    );
    for body in ["", "{", "{}", &format!("ref={lost}&state=failed&state=0")] {
        assert_eq!(post(&world, URL_SECRET, body), 422, "{body}");
    }
    assert_eq!(world.status(&lost), "ERROR");

    for body in [
        batch.to_string(),
        batch.to_string(),
        format!("ref={by_form}&state=0"),
    ] {
        assert_eq!(post(&world, URL_SECRET, body), 200);
    }
    world.ends(&lost, "SENT", 1);
    let deliveries = [lost, failed, by_form, odd].map(|id| column(&world, &id, "delivery"));
    assert_eq!(deliveries, ["DELIVERED", "UNDELIVERED", "DELIVERED", ""]);
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM report"), Some(4));
    assert_eq!(
        world.ask(
            "inbox",
            "SELECT count(*) FROM report WHERE code LIKE '010%'"
        ),
        Some(0)
    );
    agent.stop();
}

#[test]
fn an_opt_out_reported_by_the_vendors_id_stops_the_next_message() {
    let world = world_with("webhook_secret = 'file:hook'");
    let id = world.insert("first");
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    assert_eq!(
        post(
            &world,
            URL_SECRET,
            json!({"id": column(&world, &id, "vendor_ref"), "state": "stop"})
        ),
        200
    );
    wait("the opt-out is stored", || {
        world.ask("outbox", "SELECT count(*) FROM suppress") == Some(1)
    });
    world.ends(&world.insert("second"), "SKIPPED", 0);
    agent.stop();
}

#[test]
#[ignore = "needs python3 with the packages in tests/requirements.txt"]
fn a_chunked_report_signed_by_the_reference_library_is_accepted() {
    let world = world_with("signing_secret = 'file:signing'\nlist = '/data'");
    let address = crate::support::ports::reserve();
    edit_settings(&world, "[listen]", &format!("[listen]\nhttp = '{address}'"));
    let id = world.insert("1");
    let agent = world.start();
    world.ends(&id, "SENT", 1);
    let body = json!({"data": [{"ref": id, "state": "delivered"}]}).to_string();
    assert_eq!(post(&world, "", &body), 404);
    let url = format!("http://{address}/v1/reports/gateway");
    for (secret, status, delivery) in [
        (&*SIGNING_SECRET.replace("dGV", "AAA"), "404\n", ""),
        (SIGNING_SECRET, "200\n", "DELIVERED"),
    ] {
        let output = Oracle::command()
            .args(["report", &url, &body])
            .env("SIGNING_SECRET", secret)
            .output()
            .unwrap();
        assert_eq!(
            String::from_utf8_lossy(&output.stdout),
            status,
            "{output:?}"
        );
        assert_eq!(column(&world, &id, "delivery"), delivery);
    }
    agent.stop();
}

#[test]
fn an_opt_out_in_capitals_stops_the_next_message() {
    let world = world_with("webhook_secret = 'file:hook'");
    let id = world.insert("1");
    let _agent = world.start();
    world.ends(&id, "SENT", 1);

    assert_eq!(
        post(&world, URL_SECRET, json!({"ref": id, "state": "STOP"})),
        200
    );
    world.ends(&world.insert("2"), "SKIPPED", 0);
}

#[test]
fn a_posted_report_with_our_id_in_its_query_settles_an_unknown_outcome() {
    let world = world_with("webhook_secret = 'file:hook'");
    world.faults(&["reset"]);
    let ids = ["1", "2"].map(|key| world.insert(key));
    let _agent = world.start();
    world.hurry("both are unknown", || world.count("ERROR") == 2);

    for (id, more, body) in [(&ids[0], "", r#"{"state": 0}"#), (&ids[1], "&state=0", "")] {
        assert_eq!(
            post(&world, &format!("{URL_SECRET}?ref={id}{more}"), body),
            200
        );
        assert_eq!(world.status(id), "SENT");
    }
}

#[test]
fn a_long_tracking_number_is_exact_and_finds_its_message() {
    let mut last_digit = 0;
    let receiver = Receiver::start(move |head, _| {
        if head.path().starts_with("/find") {
            return Answer::json(200, r#"{"id": 9400111899223344556679}"#);
        }
        last_digit += 1;
        let body = format!(
            r#"{{"note": "\" 12345678901234567890123", "id": 940011189922334455667{last_digit}}}"#
        );
        Answer::json(if last_digit == 4 { 500 } else { 200 }, body)
    });
    let world = world_with(&format!(
        "webhook_secret = 'file:hook'
         [destination.lookup]\nurl = '{}/find/{{message_id}}'\naccepted = {{ status = [200] }}",
        receiver.origin()
    ));
    edit_settings(
        &world,
        &format!("http://{}/send", world.vendor.address()),
        &receiver.url,
    );
    let _agent = world.start();
    for key in ["old", "reported", "neighbour", "looked-up"] {
        let id = world.insert(key);
        world.hurry("it is sent", || world.status(&id) == "SENT");
    }

    let store_rounded = |number: &str| {
        let sql = "UPDATE inbox SET vendor_ref = ?1 WHERE dedup_key = 'old'";
        world.open("inbox").execute(sql, [number]).unwrap();
    };

    // This report may be about a new message, whose number would round alike.
    store_rounded("9.400111899223345e+21");
    assert_eq!(
        post(
            &world,
            URL_SECRET,
            r#"{"id": 9400111899223344556675, "state": "stop"}"#
        ),
        200
    );
    assert_eq!(
        world.rows("inbox", "SELECT count(delivery) FROM inbox"),
        "0"
    );

    store_rounded("1e+21");
    let reports = r#"[{"id": 1000000000000000000001, "state": "failed"}, {"id": 9400111899223344556672, "state": "failed"}]"#;
    assert_eq!(post(&world, URL_SECRET, reports), 200);

    assert_eq!(
        world.rows(
            "inbox",
            "SELECT vendor_ref, ifnull(delivery, '-') FROM inbox ORDER BY id"
        ),
        "1e+21|UNDELIVERED\n9400111899223344556672|UNDELIVERED\n9400111899223344556673|-\n9400111899223344556679|-"
    );
    world.exits(1, &["resend", "old", "--yes"]);
    world.exits(0, &["resend", "reported", "--yes"]);
}
