//! The built program against responses in the shape of each vendor's documented examples, which the
//! sandbox does not produce. `docs/reference/vendor-codes.md` names the documents.

use std::time::Duration;

use serde_json::{Value, json};

use super::server::{Request, Server, say};
use crate::adapters::{
    BIZPPURIO, NHN, SOLAPI, TWILIO, Vendor, alimtalk, edit_settings, insert, reaches, text,
};
use crate::support::{World, wait};

const TO: &str = "01000000001";

struct Scene {
    world: World,
    server: Server,
}

impl Scene {
    fn new(
        vendor: Vendor,
        mut script: impl FnMut(&Request) -> Option<(u16, Value)> + Send + 'static,
    ) -> Self {
        let (world, server) = (vendor.behind_nat(), Server::start());
        let url = |address| format!("name = 'vendor'\nurl = 'http://{address}'");
        edit_settings(&world, &url(world.vendor.address()), &url(server.address));
        server.desk().script = Some(Box::new(move |request| {
            script(request)
                .map(|(status, body)| say(status, "Connection: close\r\n", &body.to_string()))
        }));
        Self { world, server }
    }

    fn requests(&self, start: &str) -> usize {
        self.server
            .desk()
            .seen
            .iter()
            .filter(|request| request.head.starts_with(start))
            .count()
    }

    fn field(&self, column: &str) -> String {
        self.world
            .ask(
                "inbox",
                &format!("SELECT ifnull({column}, '') FROM inbox ORDER BY id"),
            )
            .unwrap_or_default()
    }

    /// Lets time pass, so that polls and lookups become due.
    fn wait_for(&self, what: &str, is_so: impl Fn() -> bool) {
        wait(what, || {
            self.world.skip(Duration::from_secs(2));
            is_so()
        });
    }

    /// Nothing that may have reached the customer is sent again.
    fn refuses_resend(&self, id: &str) {
        let done = self.world.command(&["resend", id, "--yes"]);
        assert_eq!(
            self.world.ask("inbox", "SELECT count(*) FROM inbox"),
            Some(1),
            "{}",
            done.text()
        );
        assert!(!done.text().contains("Usage"), "{}", done.text());
    }
}

fn is_post(request: &Request) -> bool {
    request.head.starts_with("POST ") && request.path != "/v1/token"
}

fn nhn(code: i64, mut body: Value) -> Option<(u16, Value)> {
    body["header"] = json!({"resultCode": code, "resultMessage": "x", "isSuccessful": code == 0});
    Some((200, body))
}

fn nhn_alimtalk(header: i64, recipient: i64) -> Option<(u16, Value)> {
    let result = json!({"recipientSeq": 1, "recipientNo": TO, "resultCode": recipient, "resultMessage": "x", "recipientGroupingKey": null});
    nhn(
        header,
        json!({"message": {"requestId": "A1", "senderGroupingKey": "g", "sendResults": [result]}}),
    )
}

fn solapi_registered(group: Value) -> Option<(u16, Value)> {
    let row =
        json!({"messageId": "M1", "statusCode": "2000", "statusMessage": "x", "customFields": {}});
    Some((
        200,
        json!({"failedMessageList": [], "groupInfo": group, "messageList": [row]}),
    ))
}

fn solapi_list(rows: Value, next_key: Option<&str>) -> Option<(u16, Value)> {
    Some((
        200,
        json!({"startKey": null, "nextKey": next_key, "limit": 500, "messageList": rows}),
    ))
}

#[test]
fn a_documented_refusal_is_never_an_unknown_outcome() {
    let twilio = |code: u32| {
        Some((
            400,
            json!({"code": code, "message": "x", "more_info": "x", "status": 400}),
        ))
    };
    let solapi = |code: &str| {
        let failed = json!({"to": TO, "type": "SMS", "statusMessage": "x", "country": "82", "messageId": "M1", "statusCode": code});
        Some((
            200,
            json!({"failedMessageList": [failed], "groupInfo": {"status": "FAILED", "count": {"registeredFailed": 1}}}),
        ))
    };
    let bizppurio = |status, code: u32| Some((status, json!({"code": code, "description": "x"})));
    for (vendor, payload, answer, expected) in [
        (BIZPPURIO, text(), bizppurio(400, 2000), "FAILED REJECTED"),
        (BIZPPURIO, text(), bizppurio(429, 5002), "PENDING NOT_SENT"),
        (SOLAPI, text(), solapi("1011"), "FAILED REJECTED"),
        (SOLAPI, text(), solapi("1062"), "PENDING NOT_SENT"),
        (NHN, alimtalk(), nhn(-2502, json!({})), "PENDING NOT_SENT"),
        (NHN, alimtalk(), nhn(-1017, json!({})), "PENDING NOT_SENT"),
        (NHN, alimtalk(), nhn(-8008, json!({})), "FAILED REJECTED"),
        (TWILIO, text(), twilio(21211), "FAILED REJECTED"),
        (TWILIO, text(), twilio(21611), "PENDING NOT_SENT"),
    ] {
        let name = format!("{answer:?}");
        let is_send =
            |request: &Request| is_post(request) && !request.path.starts_with("/v1/result");
        let scene = Scene::new(vendor, move |request| match is_send(request) {
            true => answer.clone(),
            false => is_post(request).then(|| (200, json!({"code": 1000, "report": []}))),
        });
        let (_agent, _) = (scene.world.start(), insert(&scene.world, TO, &payload));
        let outcome = "SELECT status || ' ' || outcome FROM inbox JOIN attempt ON message = id WHERE status <> 'SENDING'";
        wait("it is answered", || {
            scene.world.ask::<String>("inbox", outcome).is_some()
        });
        wait(&name, || {
            scene.world.ask("inbox", outcome) == Some(expected.to_owned())
        });
        if name.contains("21611") {
            assert_eq!(
                scene.world.ask(
                    "inbox",
                    "SELECT state FROM destination WHERE name = 'vendor'"
                ),
                Some("WAITING".to_owned())
            );
        }
    }
}

#[test]
fn bizppurio_delivers_by_the_fallback_and_each_page_of_results_is_confirmed() {
    let (mut refkey, mut pages) = (Value::Null, 0);
    let scene = Scene::new(BIZPPURIO, move |request| {
        let report = |msgid: String, device: &str, media: &str, result: &str, refkey: &Value| {
            json!({"device": device, "cmsgid": "c1", "msgid": msgid, "phone": TO, "media": media, "unixtime": "1798000000",
                   "result": result, "userdata": "", "wapinfo": "SKT", "refkey": refkey})
        };
        let body = match request.path.as_str() {
            "/v3/message" => {
                refkey =
                    serde_json::from_slice::<Value>(&request.body).expect("JSON")["refkey"].clone();
                json!({"code": 1000, "description": "Success", "refkey": refkey, "messagekey": "c1#at1"})
            }
            "/v1/result/request" if refkey.is_string() && pages < 2 => {
                pages += 1;
                let others = (1..1_000).map(|number| {
                    report(
                        format!("other{number}"),
                        "SMS",
                        "SMS",
                        "4100",
                        &json!(format!("other{number}")),
                    )
                });
                let rows = match pages {
                    1 => Vec::from_iter(others.chain([report(
                        "k1".into(),
                        "AT",
                        "KAT",
                        "7318",
                        &refkey,
                    )])),
                    _ => vec![report("s1".into(), "AT", "SMS", "4100", &refkey)],
                };
                json!({"code": 1000, "description": "success", "report": rows})
            }
            "/v1/token" => return None,
            _ => json!({"code": 1000, "description": "success"}),
        };
        Some((200, body))
    });
    let (_agent, id) = (scene.world.start(), insert(&scene.world, TO, &alimtalk()));
    reaches(&scene.world, &id, "SENT DELIVERED");
    wait("both pages are confirmed", || {
        scene.requests("POST /v1/result/confirm") == 2
    });
    assert_eq!(scene.requests("POST /v3/message"), 1);
}

#[test]
fn nhn_sends_the_fallback_of_an_alimtalk_that_it_refuses() {
    let mut text_results = 0;
    let scene = Scene::new(NHN, move |request| {
        match request.path.split('?').next()?.rsplit('/').next()? {
            _ if is_post(request) => nhn_alimtalk(0, -3010),
            "message-results" if request.path.contains("alimtalk") => {
                let row = json!({"requestId": "A1", "recipientSeq": 1, "requestDate": "2026-12-26 10:00:00.0", "resendStatus": "RSC04",
                             "resendResultCode": "0", "resendRequestId": "S1", "messageStatus": "FAILED", "resultCode": "-3010"});
                nhn(0, json!({"messages": [row]}))
            }
            "S1" => {
                text_results += 1;
                let (status, code) = if text_results < 4 {
                    ("2", Value::Null)
                } else {
                    ("3", json!("1000"))
                };
                nhn(
                    0,
                    json!({"body": {"data": {"requestId": "S1", "recipientSeq": 1, "msgStatus": status, "resultCode": code}}}),
                )
            }
            _ => None,
        }
    });
    let (_agent, id) = (scene.world.start(), insert(&scene.world, TO, &alimtalk()));
    wait("it is accepted", || scene.field("status") == "SENT");
    scene.refuses_resend(&id);
    reaches(&scene.world, &id, "SENT DELIVERED");
    let asked = scene
        .server
        .desk()
        .seen
        .iter()
        .filter(|request| request.path.contains("/S1"))
        .count();
    assert!(asked >= 4, "RSC04 alone is no delivery");
    assert_eq!(
        (scene.requests("POST "), scene.field("vendor_code")),
        (1, "-3010".to_owned())
    );
}

#[test]
fn nhn_refusals_are_final_only_if_no_fallback_can_have_left() {
    let mut without_fallback = alimtalk();
    without_fallback
        .as_object_mut()
        .expect("an object")
        .remove("text");
    for (payload, header, status, may_resend) in [
        (without_fallback, 0, "FAILED", true),
        (alimtalk(), -3010, "ERROR", false),
    ] {
        let scene = Scene::new(NHN, move |request| {
            nhn_alimtalk(header, -3010).filter(|_| is_post(request))
        });
        let (_agent, id) = (scene.world.start(), insert(&scene.world, TO, &payload));
        reaches(&scene.world, &id, status);
        match may_resend {
            true => drop(scene.world.exits(0, &["resend", &id, "--yes"])),
            false => scene.refuses_resend(&id),
        }
    }
}

#[test]
fn nhn_has_the_result_on_the_second_page() {
    let scene = Scene::new(NHN, |request| {
        let row = |id: String| {
            json!({"messageType": "SMS", "requestId": id, "recipientSeq": 1, "resultCode": "1000", "resultDate": "2026-12-26 10:00:03.0",
                   "telecomCode": "10002", "senderGroupingKey": null})
        };
        if is_post(request) {
            let result = json!({"recipientNo": TO, "resultCode": 0, "resultMessage": "SUCCESS", "recipientSeq": 1});
            return nhn(
                0,
                json!({"body": {"data": {"requestId": "R1", "statusCode": "2", "sendResultList": [result]}}}),
            );
        }
        let rows = match request.path.contains("pageNum=2") {
            true => vec![row("R1".into())],
            false => Vec::from_iter((0..1_000).map(|number| row(format!("other{number}")))),
        };
        nhn(
            0,
            json!({"body": {"pageSize": 1_000, "totalCount": 1_001, "data": rows}}),
        )
        .filter(|_| request.path.starts_with("/sms") && request.path.contains("message-results"))
    });
    let (_agent, id) = (scene.world.start(), insert(&scene.world, TO, &text()));
    reaches(&scene.world, &id, "SENT DELIVERED");
}

#[test]
fn solapi_fails_a_group_over_its_daily_quota_and_the_backlog_is_spared() {
    let scene = Scene::new(SOLAPI, |request| match request.path.split('?').next()? {
        _ if is_post(request) => solapi_registered(json!({"groupId": "G1", "status": "SENDING"})),
        "/messages/v4/list" => solapi_list(
            json!({"M1": {"messageId": "M1", "groupId": "G1", "type": "SMS", "statusCode": "2000"}}),
            None,
        ),
        "/messages/v4/groups/G1" => {
            let log = json!([{"message": "일일 발송량을 초과하여 발송에 실패하였습니다.", "createAt": "2026-12-26T01:00:00.000Z"}]);
            Some((
                200,
                json!({"groupId": "G1", "status": "FAILED", "count": {"total": 1, "sentTotal": 0}, "log": log}),
            ))
        }
        _ => None,
    });
    let (_agent, id) = (scene.world.start(), insert(&scene.world, TO, &text()));
    reaches(&scene.world, &id, "SENT UNDELIVERED");
    wait("the account is in trouble", || {
        scene
            .world
            .command(&["status", "--json"])
            .out
            .contains("ACCOUNT_LIMIT")
    });
    insert(&scene.world, "01000000002", &text());
    wait("it waits for the destination", || {
        let sql = "SELECT count(*) FROM wait_reason WHERE waits_for = 'DESTINATION'";
        scene.world.ask("inbox", sql) == Some(1)
    });
    assert_eq!(
        (scene.world.count("PENDING"), scene.requests("POST ")),
        (1, 1)
    );
}

#[test]
fn solapi_has_a_lost_response_and_its_fallback_on_the_second_page() {
    let mut fields = Value::Null;
    let scene = Scene::new(SOLAPI, move |request| {
        if is_post(request) {
            fields =
                serde_json::from_slice::<Value>(&request.body).expect("JSON")["messages"][0]["customFields"]
                    .clone();
            return Some((
                500,
                json!({"errorCode": "InternalError", "errorMessage": "x"}),
            ));
        }
        let ours = json!({"messageId": "M1", "groupId": "G1", "type": "ATA", "replacement": true, "status": "COMPLETE", "statusCode": "4000", "customFields": fields});
        match request.path.contains("startKey=M1") {
            _ if !request.path.starts_with("/messages/v4/list") => None,
            true => solapi_list(json!({"M1": ours}), None),
            false => solapi_list(
                json!({"M0": {"messageId": "M0", "statusCode": "4000", "customFields": {}}}),
                Some("M1"),
            ),
        }
    });
    let (_agent, _) = (scene.world.start(), insert(&scene.world, TO, &alimtalk()));
    scene.wait_for("the lookup finds it", || {
        scene.field("delivery") == "DELIVERED"
    });
    assert_eq!(
        (scene.field("status"), scene.requests("POST ")),
        ("SENT".to_owned(), 1)
    );
}

#[test]
fn twilio_reports_by_its_message_resource_and_lists_in_pages() {
    let resource = |sid: &str, status: &str| json!({"sid": sid, "status": status, "direction": "outbound-api", "error_code": null, "num_segments": "1", "date_created": null});
    let scene = Scene::new(TWILIO, move |request| {
        match request.path.rsplit('/').next()? {
            _ if is_post(request) && String::from_utf8_lossy(&request.body).contains("0002") => {
                Some((500, json!({"code": 20500})))
            }
            _ if is_post(request) => Some((201, resource("SM1", "queued"))),
            "SM1.json" => Some((200, resource("SM1", "delivered"))),
            last if last.contains("PageToken") => Some((
                200,
                json!({"messages": [resource("SM2", "sent")], "page": 1, "next_page_uri": null}),
            )),
            last if last.contains("To=") => {
                let next = format!("{}&Page=1&PageToken=PASM0", request.path);
                Some((
                    200,
                    json!({"messages": [resource("SM0", "sent")], "page": 0, "page_size": 200, "next_page_uri": next}),
                ))
            }
            _ => None,
        }
    });
    let (_agent, id) = (scene.world.start(), insert(&scene.world, TO, &text()));
    reaches(&scene.world, &id, "SENT DELIVERED");
    let lost = insert(&scene.world, "01000000002", &text());
    scene.wait_for("the second page is read", || {
        scene
            .world
            .ask("inbox", "SELECT resemblances GLOB '*SM2*' FROM lookup")
            == Some(true)
    });
    assert_eq!(
        (scene.world.status(&lost), scene.requests("POST ")),
        ("ERROR".to_owned(), 2)
    );
}

#[test]
fn twilios_failures_name_a_missing_profile_and_an_unregistered_sender() {
    let scene = Scene::new(TWILIO, |request| {
        let body = String::from_utf8_lossy(&request.body);
        if is_post(request) && body.contains("0002") {
            return Some((400, json!({"code": 21608, "status": 400})));
        }
        if is_post(request) {
            return Some((201, json!({"sid": "SM1", "status": "queued"})));
        }

        let resource = json!({"sid": "SM1", "status": "undelivered", "error_code": 30034});
        request
            .path
            .ends_with("SM1.json")
            .then_some((200, resource))
    });
    let _agent = scene.world.start();

    for (to, result, cause) in [
        ("01000000002", "FAILED", "compliance profile"),
        (TO, "SENT UNDELIVERED", "sender is not registered"),
    ] {
        let id = insert(&scene.world, to, &text());
        reaches(&scene.world, &id, result);

        let sql = format!("SELECT reason FROM v_record WHERE message_id = '{id}'");
        let reason = scene.world.rows("inbox", &sql);
        assert!(reason.contains(cause), "{reason}");
    }
}

#[test]
fn a_vendor_that_sends_and_then_redirects_gets_one_request() {
    for vendor in [BIZPPURIO, SOLAPI, NHN, TWILIO] {
        let scene = Scene::new(vendor, |request| {
            if request.path.starts_with("/v1/result") {
                return Some((200, json!({"code": 1000, "report": []})));
            }
            is_post(request).then(|| (308, json!({})))
        });
        let _agent = scene.world.start();
        insert(&scene.world, TO, &text());

        let outcome = || scene.world.rows("inbox", "SELECT outcome FROM attempt");
        wait("it is answered", || !outcome().is_empty());
        assert_eq!(outcome(), "UNKNOWN");
        assert_eq!(scene.field("status"), "ERROR");
    }
}

#[test]
fn check_understands_twilios_test_credentials() {
    let scene = Scene::new(TWILIO, |request| match is_post(request) {
        true => Some((201, json!({"sid": "SM1", "status": "queued"}))),
        false => Some((403, json!({"code": 20008, "message": "x", "status": 403}))),
    });
    let _agent = scene.world.start();
    for flags in [&[][..], &["--send-to", TO, "--yes"]] {
        let done = scene.world.command(&[&["check", "vendor"], flags].concat());
        assert!(
            done.code == 0 && done.out.contains("test credentials"),
            "{}",
            done.text()
        );
    }
    assert_eq!(scene.world.count("SENT"), 1);
}

#[test]
fn twilios_refusals_of_the_account_close_the_destination_and_cost_no_message() {
    for (status, code, cause) in [
        (429, 63038, "ACCOUNT_LIMIT"),
        (400, 21701, "INVALID_SENDER"),
        (401, 20005, "NO_BALANCE"),
    ] {
        let scene = Scene::new(TWILIO, move |request| {
            is_post(request).then(|| {
                (
                    status,
                    json!({"code": code, "message": "x", "status": status}),
                )
            })
        });
        let _agent = scene.world.start();
        insert(&scene.world, TO, &text());
        wait("it is refused", || {
            scene.requests("POST ") > 0 && scene.field("status") != "SENDING"
        });
        assert_eq!(
            (scene.field("status"), scene.field("attempts || ''")),
            ("PENDING".into(), "0".into())
        );
        let status = scene.world.command(&["status", "--json"]).out;
        assert!(
            status.contains("ACCOUNT_TROUBLE") && status.contains(cause),
            "{status}"
        );
        assert!(!status.contains("`rate`"), "{status}");
    }
}

#[test]
fn twilios_refusals_of_a_trial_or_a_sender_have_a_known_outcome() {
    let cases = [
        (572006, "NOT_SENT", "upgrade the account"),
        (21609, "NOT_SENT", "callback_url"),
        (21657, "NOT_SENT", "check from"),
        (21704, "NOT_SENT", "no suitable sender"),
        (572002, "REJECTED", "verified recipient"),
        (21612, "REJECTED", "both from and the number"),
        (572999, "UNKNOWN", ""),
    ];
    crate::support::side_by_side(cases, |(code, outcome, cause)| {
        let scene = Scene::new(TWILIO, move |request| {
            is_post(request).then(|| (400, json!({"code": code, "status": 400})))
        });
        let _agent = scene.world.start();
        insert(&scene.world, TO, &text());

        let attempt = || {
            scene
                .world
                .rows("inbox", "SELECT outcome, reason FROM attempt LIMIT 1")
        };
        scene.wait_for("it is refused", || !attempt().is_empty());
        assert!(
            attempt().starts_with(outcome) && attempt().contains(cause),
            "{code}: {}",
            attempt()
        );
    });
}

#[test]
fn twilios_timeout_at_a_provider_allows_no_resend_and_its_second_opt_out_code_blocks() {
    for code in [30410, 30630] {
        let scene = Scene::new(TWILIO, move |request| {
            if is_post(request) {
                return Some((201, json!({"sid": "SM1", "status": "queued"})));
            }
            let resource = json!({"sid": "SM1", "status": "undelivered", "error_code": code});
            request
                .path
                .ends_with("SM1.json")
                .then_some((200, resource))
        });
        let world = &scene.world;
        let _agent = world.start();
        let id = insert(world, TO, &text());
        scene.wait_for("the report is stored", || {
            world.rows("inbox", "SELECT code FROM report") == code.to_string()
        });

        if code == 30410 {
            world.exits(1, &["resend", &id, "--yes"]);

            let as_in_0_12_0 = "UPDATE report SET delivery = 'UNDELIVERED', final_failure = 1; UPDATE inbox SET delivery = 'UNDELIVERED'";
            world.open("inbox").execute_batch(as_in_0_12_0).unwrap();
            world.exits(1, &["resend", &id, "--yes"]);
        } else {
            scene.wait_for("the number is blocked", || {
                world.rows("outbox", "SELECT count(*) FROM suppress") == "1"
            });
        }
        assert_eq!(scene.requests("POST "), 1);
    }
}
