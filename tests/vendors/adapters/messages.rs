//! Each kind of message, from the outbox to its delivery report.

use std::os::unix::net::UnixStream;

use super::*;

fn send_each_kind(world: &World) {
    world.faults(&[
        "recipient=0400,code=2000",
        "recipient=0410,report=7308",
        "recipient=0411,report=twice",
    ]);
    let _agent = world.start();
    let cases = [
        ("010-0000-0001", text(), "SENT DELIVERED"),
        ("+821000000002", long_text(), "SENT DELIVERED"),
        ("01000000003", alimtalk(), "SENT DELIVERED"),
        ("01000000005", json!({"text": "x".repeat(2001)}), "PARKED"),
        ("01000000400", text(), "FAILED"),
        ("01000000410", text(), "SENT UNDELIVERED"),
        ("01000000411", text(), "SENT DELIVERED"),
    ];
    for (id, result) in cases.map(|(to, payload, result)| (insert(world, to, &payload), result)) {
        reaches(world, &id, result);
    }
    assert_eq!(world.vendor.ledger().totals().arrived, 6);
}

#[test]
fn reports_arrive_behind_nat() {
    for_each(&ALL, |vendor| send_each_kind(&vendor.behind_nat()));
}

#[test]
fn reports_arrive_by_webhook() {
    for_each(&ALL, |vendor| send_each_kind(&vendor.with_webhook()));
}

#[test]
fn a_delivered_fallback_counts_as_delivered() {
    for_each(&[BIZPPURIO, SOLAPI, NHN], |vendor| {
        let world = vendor.behind_nat();
        world.faults(&["report=fallback"]);
        let id = insert(&world, "01000000001", &alimtalk());
        let _agent = world.start();
        reaches(&world, &id, "SENT DELIVERED");
    });
}

#[test]
fn a_webhook_with_the_wrong_secret_is_refused() {
    for_each(&[SOLAPI, NHN, TWILIO], |vendor| {
        let world = vendor.with_webhook();
        let _agent = world.start();
        let headers = |value| {
            [
                "X-Solapi-Secret",
                "X-Toast-Webhook-Signature",
                "X-Twilio-Signature",
            ]
            .map(|name| (name, value))
        };
        for headers in [&[][..], &headers(""), &headers("d3Jvbmc=")] {
            let socket = UnixStream::connect(world.path("socket")).expect("the agent listens");
            assert_eq!(
                onceward_wire::post(socket, "/v1/reports/vendor", headers, b"[]")
                    .expect("an answer")
                    .0,
                404
            );
        }
    });
}

#[test]
fn nhn_gets_the_fields_and_endpoints_of_its_guides() {
    let world = NHN.world(
        None,
        "reports = 'off'\nadvertising = { name = 'Shop', opt_out_number = '0801234567' }",
    );
    world.set_time_of_day(12);
    let talk = insert(&world, "01000000001", &alimtalk());
    let long = insert(&world, "01000000002", &json!({"text": "가".repeat(46)}));
    let ad = world.insert_with(
        "ad",
        &[
            ("class", "'ADVERTISING'"),
            ("payload", r#"'{"text": "Sale"}'"#),
        ],
    );
    let _agent = world.start();
    wait("all are sent", || world.count("SENT") == 3);
    let request = |id| world.vendor.last_request(id).expect("accepted");
    assert_eq!(
        request(&ad).head.path(),
        "/sms/v3.0/appKeys/KEY/sender/ad-sms"
    );
    assert_eq!(request(&long).fields()["title"], "가".repeat(20));
    let recipient = json!({
        "recipientNo": "01000000001",
        "content": "No. 7",
        "buttons": [{"ordering": 1, "type": "WL", "name": "Open", "linkMo": "https://shop.example/7"}],
        "resendParameter": {"isResend": true, "resendType": "SMS", "resendContent": "Order 7", "resendSendNo": "0212345678"},
    });
    let expected = json!({"senderKey": "shop", "templateCode": "order", "senderGroupingKey": talk, "recipientList": [recipient]});
    assert_eq!(request(&talk).fields(), expected);
}

#[test]
fn twilio_may_queue_a_message_only_while_we_could_send_it() {
    let world = TWILIO.behind_nat();
    world.set_time_of_day(19);
    let deadline = (world.now_ms() + 600_000).to_string();
    let cases = [
        ("expires_at_ms", deadline.as_str(), 400..=600),
        ("class", "'ADVERTISING'", 3600..=7200),
    ];
    let _agent = world.start();
    for (column, value, seconds) in cases {
        let payload = format!("'{}'", json!({"text": column}));
        let id = world.insert_with(
            column,
            &[
                (column, value),
                ("payload", &payload),
                ("recipient", "'+12025550123'"),
            ],
        );
        wait("it is sent", || world.status(&id) == "SENT");
        let form = world
            .vendor
            .last_request(&format!("+12025550123 {column}"))
            .expect("accepted")
            .fields();
        let validity: u32 = form["ValidityPeriod"]
            .as_str()
            .and_then(|text| text.parse().ok())
            .expect("a validity");
        assert!(seconds.contains(&validity), "{column}: {validity}");
    }
}
