//! The sandbox as its clients see it. What is broken is looked at on a plain socket, since an HTTP
//! client would hide it.

use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use onceward_sandbox::{Counts, Options, Sandbox};
use onceward_wire::{Answer, Connection};
use serde_json::{Value, json};

const SOON: Duration = Duration::from_secs(10);

fn sandbox(faults: &[&str]) -> Sandbox {
    let faults = faults.iter().map(|fault| fault.parse().unwrap()).collect();
    Sandbox::start(Options {
        faults,
        report_delay: Duration::ZERO,
        ..Options::default()
    })
    .unwrap()
}

/// A client that ignores a proxy in the environment.
fn client() -> ureq::Agent {
    let config = ureq::Agent::config_builder().proxy(None);
    config.build().new_agent()
}

/// Status and body.
fn post(vendor: &Sandbox, path: &str, login: &str, body: &Value) -> (u16, Value) {
    let agent = ureq::Agent::config_builder()
        .proxy(None)
        .http_status_as_error(false)
        .max_redirects(0)
        .build()
        .new_agent();
    let request = agent
        .post(format!("http://{}{path}", vendor.address()))
        .header("Authorization", login);
    let mut answer = request.send(body.to_string()).unwrap();
    let text = answer.body_mut().read_to_string().unwrap();
    (
        answer.status().as_u16(),
        serde_json::from_str(&text).unwrap_or_default(),
    )
}

fn log_in(vendor: &Sandbox) -> String {
    let (_, answer) = post(
        vendor,
        "/v1/token",
        "Basic YnJhbmNoMDE6c2VjcmV0",
        &json!({}),
    ); // branch01:secret
    format!("Bearer {}", answer["accesstoken"].as_str().unwrap())
}

fn sms(id: &str, text: &str) -> Value {
    json!({"account": "branch01", "type": "sms", "from": "0212345678", "to": "01000001234", "refkey": id,
        "content": {"sms": {"message": text}}})
}

#[test]
fn bizppurio_accepts_what_is_right_and_counts_all() {
    let vendor = sandbox(&[]);
    let login = log_in(&vendor);
    let mut strange = sms("strange", "x");
    strange["type"] = json!("fax");
    let mut others = sms("others", "x");
    others["account"] = json!("branch02");
    for (login, message, code) in [
        (login.as_str(), sms("good", &"가".repeat(45)), 1000), // 90 bytes
        (&login, sms("good", "the same id again"), 1000),
        (&login, sms("long", &"가".repeat(46)), 2000),
        (&login, sms("emoji", "😀"), 2000),
        (&login, sms(&"k".repeat(33), "x"), 2000),
        (&login, strange, 2000),
        (&login, others, 3004),
        (&login, json!(null), 3014),
        ("Bearer of bad news", sms("token", "x"), 3002),
        ("", sms("nobody", "x"), 3005),
    ] {
        let (status, answer) = post(&vendor, "/v3/message", login, &message);
        assert_eq!(
            (status == 200, &answer["code"]),
            (code == 1000, &json!(code)),
            "{message}"
        );
    }
    assert_eq!(
        vendor.ledger().counts("good"),
        Counts {
            arrived: 2,
            refused: 0,
            accepted: 2
        }
    );
    assert_eq!(
        vendor.ledger().counts("long"),
        Counts {
            arrived: 1,
            refused: 1,
            accepted: 0
        }
    );
    let totals = vendor.ledger().totals();
    assert_eq!(
        (totals.arrived, totals.refused, totals.duplicates),
        (10, 8, 1)
    );
}

#[test]
fn each_fault_does_what_its_description_says() {
    let whole = "HTTP/1.1 200 OK";
    for (fault, begins, ends, reset, counts) in [
        ("delay=1ms", whole, "}", false, (0, 1)),
        ("close", "", "", false, (0, 1)),
        ("reset", "", "", true, (0, 1)),
        ("reset,accepted=no", "", "", true, (0, 0)),
        ("hang=50ms", "", "", false, (0, 1)),
        ("cut=head", "HTTP/1.1 ", "", false, (0, 1)),
        ("cut=body", whole, "", false, (0, 1)),
        ("garbage", "\x16", "", false, (0, 1)),
        ("close=answer", whole, "}", false, (0, 1)),
        ("close=idle", whole, "}", false, (0, 1)),
        ("reset=idle", whole, "}", true, (0, 1)),
        ("status=500", "HTTP/1.1 500 ", "</html>\n", false, (0, 0)),
        (
            "status=500,accepted=yes",
            "HTTP/1.1 500 ",
            "</html>\n",
            false,
            (0, 1),
        ),
        ("status=307", "HTTP/1.1 307 ", "</html>\n", false, (1, 0)),
        (
            "code=5002,retry_after=7",
            "HTTP/1.1 429 ",
            "}",
            false,
            (1, 0),
        ),
        ("code=3011", "HTTP/1.1 400 ", "}", false, (0, 0)),
    ] {
        let vendor = sandbox(&[fault]);
        let mut stream = TcpStream::connect(vendor.address()).unwrap();
        stream.set_read_timeout(Some(SOON)).unwrap();
        let head = "POST /send HTTP/1.1\r\nConnection: close\r\nX-Reference: m\r\nContent-Length: 2\r\n\r\n{}";
        stream.write_all(head.as_bytes()).unwrap();
        let mut answer = Vec::new();
        let ended = stream
            .read_to_end(&mut answer)
            .map_err(|error| error.kind());
        assert_eq!(
            ended.err(),
            reset.then_some(ErrorKind::ConnectionReset),
            "{fault}"
        );
        let answer = String::from_utf8(answer).unwrap();
        assert!(
            answer.starts_with(begins) && answer.ends_with(ends),
            "{fault}: {answer}"
        );
        assert_eq!(answer.is_empty(), begins.is_empty(), "{fault}: {answer}");
        assert_eq!(
            answer.contains("Retry-After: 7\r\n"),
            fault.contains("retry_after"),
            "{fault}: {answer}"
        );
        let (refused, accepted) = counts;
        assert_eq!(
            vendor.ledger().counts("m"),
            Counts {
                arrived: 1,
                refused,
                accepted
            },
            "{fault}"
        );
    }
}

#[test]
fn reports_can_be_fetched_until_they_are_confirmed() {
    let vendor = sandbox(&[
        "id=no,report=no",
        "id=twice,report=twice",
        "id=other,report=fallback",
        "id=lost,reset",
    ]);
    let login = log_in(&vendor);
    for id in ["plain", "no", "twice", "other"] {
        assert_eq!(post(&vendor, "/v3/message", &login, &sms(id, "x")).0, 200);
    }
    let fetch = || {
        post(
            &vendor,
            "/v1/result/request",
            &login,
            &json!({"account": "branch01"}),
        )
        .1["report"]
            .take()
    };
    let brief = |reports: &Value| -> Vec<String> {
        let line = |r: &Value| {
            format!(
                "{} {}",
                r["refkey"].as_str().unwrap(),
                r["result"].as_str().unwrap()
            )
        };
        reports.as_array().unwrap().iter().map(line).collect()
    };
    let reports = fetch();
    let expected = [
        "plain 4100",
        "twice 4100",
        "twice 4100",
        "other 7308",
        "other 4100",
    ];
    assert_eq!(
        (brief(&reports), brief(&fetch())),
        (expected.map(String::from).into(), brief(&reports))
    );
    let confirmed =
        json!({"msgid": [{"msgid": reports[0]["msgid"]}, {"msgid": reports[1]["msgid"]}]});
    assert_eq!(
        post(&vendor, "/v1/result/confirm", &login, &confirmed).1["code"],
        1000
    );
    assert_eq!(brief(&fetch()), expected[3..]);
}

#[test]
fn a_webhook_gets_a_report_until_it_says_200() {
    let receiver = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let webhook = Some(format!("http://{}/hook", receiver.local_addr().unwrap()));
    let vendor = Sandbox::start(Options {
        webhook,
        ..Options::default()
    })
    .unwrap();
    let login = log_in(&vendor);
    let (_, sent) = post(&vendor, "/v3/message", &login, &sms("m", "x"));
    for status in [500, 200] {
        let mut connection = Connection::new(receiver.accept().unwrap().0, SOON, SOON);
        let head = connection.head().unwrap();
        let report: Value = serde_json::from_slice(connection.body(&head).unwrap()).unwrap();
        assert_eq!(
            (&report["CMSGID"], &report["REFKEY"]),
            (&sent["messagekey"], &json!("m"))
        );
        connection.answer(&Answer::text(status, ""), false).unwrap();
    }
}

#[test]
fn it_refuses_and_comes_back_on_the_same_port() {
    let vendor = sandbox(&["id=slow,delay=200ms"]);
    let mut idle = TcpStream::connect(vendor.address()).unwrap();
    std::thread::scope(|scope| {
        let slow = scope.spawn(|| post(&vendor, "/send", "", &json!({"reference": "slow"})).0);
        assert!(vendor.ledger().wait_for(1, SOON));
        for _ in 0..20 {
            vendor.refuse(true).unwrap();
            assert_eq!(
                TcpStream::connect(vendor.address()).unwrap_err().kind(),
                ErrorKind::ConnectionRefused
            );
            vendor.refuse(false).unwrap();
            assert_eq!(
                post(&vendor, "/send", "", &json!({"reference": "quick"})).0,
                200
            );
        }
        assert_eq!(
            slow.join().unwrap(),
            200,
            "a request on its way is answered"
        );
    });
    assert_eq!(
        idle.read(&mut [0]).unwrap(),
        0,
        "an idle connection has ended"
    );
    assert_eq!(vendor.ledger().counts("quick").arrived, 20);
    let address = vendor.address();
    drop(vendor);
    assert_eq!(
        TcpStream::connect(address).unwrap_err().kind(),
        ErrorKind::ConnectionRefused
    );
}

#[test]
fn it_can_be_watched_and_steered_from_outside() {
    let vendor = sandbox(&[]);
    let url = |path: &str| format!("http://{}{path}", vendor.address());
    client()
        .put(url("/sandbox/faults"))
        .send("id=m,code=5002,first=1\n\nstatus=500\n")
        .unwrap();
    assert!(
        client()
            .put(url("/sandbox/faults"))
            .send("nonsense")
            .is_err()
    );
    for status in [429, 500] {
        assert_eq!(
            post(
                &vendor,
                "/send",
                "",
                &json!({"message_id": "m", "to": "010"})
            )
            .0,
            status
        );
    }
    let arrivals = client()
        .get(url("/sandbox/arrivals"))
        .call()
        .unwrap()
        .body_mut()
        .read_to_string()
        .unwrap();
    let arrivals: Value = serde_json::from_str(&arrivals).unwrap();
    assert_eq!(
        arrivals["messages"]["m"],
        json!({"arrived": 2, "refused": 1, "accepted": 0})
    );
    assert!(
        client().get(url("/messages/m")).call().is_err(),
        "not accepted"
    );
    vendor.set_faults(vec![]);
    assert_eq!(
        post(&vendor, "/send", "", &json!({"message_id": "m"})).0,
        200
    );
    assert!(client().get(url("/messages/m")).call().is_ok());
    let begin = Instant::now();
    assert!(!vendor.ledger().wait_for(4, Duration::from_millis(20)) && begin.elapsed() < SOON);
}
