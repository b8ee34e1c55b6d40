//! With `hide_text`, no login to the page can read a message's content.

use regex_lite::Regex;
use serde_json::json;

use super::Page;
use super::confirmations::assert_has;
use super::html::Browser;
use super::layout::screens;
use crate::scripted_server::{Security, Server, Step};
use crate::support::{World, wait};

/// It is short and plain, so that it also passes for a vendor's code.
const MARK: &str = "ZQXJ";
const TEXT: &str = r#"{"text": "Your code is ZQXJ", "subject": "ZQXJ"}"#;
const NUMBER: &str = "01000000001";
const HOOK: &str = "0123456789abcdef0123456789abcdef";
/// It comes after the route for every kind.
const ROUTE: &str = "\n[[route]]\nkind = 'LOGIN_*'\ndestination = 'gateway'\nhide_text = true\n";

fn add_settings(world: &World, more: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &(settings + more));
}

fn insert(world: &World, key: &str, payload: &str, more: &[(&str, &str)]) -> String {
    let payload = format!("'{payload}'");
    let columns = [("kind", "'LOGIN_CODE'"), ("payload", &payload)];
    world.insert_with(key, &[&columns, more].concat())
}

/// A vendor that answers with this status, and has the mark in each field.
fn echoing_vendor(status: u16) -> Server {
    let body = json!({ "code": MARK, "id": MARK, "message": TEXT }).to_string();
    let length = body.len();
    let response = format!(
        "HTTP/1.1 {status} {MARK}\r\nContent-Type: application/json\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    );
    let script = vec![Step::Request, Step::Say(response.into()), Step::Close];
    Server::start(Security::Plain, vec![script])
}

fn add_destination(world: &World, status: u16, Server { address, .. }: &Server) {
    let settings = format!(
        "[[destination]]\nname = 'v{status}'\ntype = 'http'\nurl = 'http://{address}/send'\npayload = 'neutral'
         body = '{{{{ text }}}}'\nvendor_code = '/code'\nvendor_ref = '/id'\naccepted = {{ status = ['2xx'] }}
         [destination.reports]\nwebhook_secret = 'file:password'\nmessage_id = '/id'\nstate = '/state'
         delivered = ['ok']\nundelivered = ['{MARK}']
         [destination.lookup]\nurl = 'http://{address}/{{message_id}}'\naccepted = {{ status = [200] }}\n"
    );
    add_settings(world, &settings);
}

/// Brings marked messages into each state, as an application, staff and the vendors would.
fn cause_troubles(page: &Page, statuses: &[u16]) {
    let world = &page.world;
    for status in statuses {
        let destination = format!("'v{status}'");
        insert(
            world,
            &format!("v{status}"),
            TEXT,
            &[("destination", &destination)],
        );
    }
    wait("each vendor has answered", || {
        world.rows("inbox", "SELECT count(DISTINCT message) FROM attempt")
            == statuses.len().to_string()
    });

    let sent = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'SENT'",
    );
    let report = json!({ "id": sent, "state": MARK }).to_string();
    let answer = page.ask(
        &format!("POST /v1/reports/v200/{HOOK}"),
        "Content-Type: application/json\r\n",
        &report,
    );
    assert!(answer.status < 300, "{}", answer.body);

    let neutral = ("destination", "'v200'");
    let invalid = [
        r#"{"template": "ZQXJ"}"#,
        r#"{"text": "a", "variables": "ZQXJ"}"#,
        r#"{"text": "a", "region": "ZQXJ"}"#,
        r#"{"text": "a #{missing}", "variables": {"code": "ZQXJ"}}"#,
        r#"{"text": "ZQXJ 😀"}"#,
        r#"{"ZQXJ": 1}"#,
    ];
    for (index, payload) in invalid.iter().enumerate() {
        insert(world, &format!("invalid{index}"), payload, &[neutral]);

        let line = format!(
            "enqueue --key refused{index} --kind LOGIN_CODE --to {NUMBER} --dest v200 --payload"
        );
        world.exits(65, &Vec::from_iter(line.split(' ').chain([*payload])));
    }
    let past = (world.now_ms() - 1).to_string();
    insert(world, "expired", TEXT, &[("expires_at_ms", &past)]);
    wait("they cannot go", || {
        [world.count("PARKED"), world.count("EXPIRED")] == [6, 1]
    });

    world.exits(0, &["pause"]);
    let held = insert(world, "held", TEXT, &[neutral]);
    insert(world, "cancelled", TEXT, &[]);
    insert(world, "held", r#"{"text": "ZQXJ 2"}"#, &[neutral]);
    insert(
        world,
        "held",
        r#"{"text": "Another kind"}"#,
        &[("kind", "'ORDER'")],
    );
    wait("both corrections are held", || world.count("HELD") == 2);
    world.exits(0, &["hold", &held, "--note", MARK]);
    world.exits(0, &["cancel", "cancelled", "--note", MARK]);
}

/// A custom adapter can store any detail under any code. This adds a message for each, and gives
/// the rejected one such a request and report.
fn store_every_reason(world: &World) {
    let inbox = world.open("inbox");
    let declaration = Regex::new(r#"= "([A-Z_]+)","#).unwrap();
    let declared = declaration.captures_iter(include_str!("../../../src/model/reason/code.rs"));
    let codes = declared.map(|found| found.get(1).unwrap().as_str());
    let reasons = codes
        .chain([MARK])
        .map(|code| format!("{code}: code {MARK}: \"{MARK}\""));

    let sql = "INSERT INTO inbox (message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                  not_before_ms, due_ms, created_at_ms, taken_at_ms, status, reason, updated_at_ms)
               SELECT 'stored' || key, source, 'stored' || key, kind, class, destination, recipient, payload, priority, urgency,
                      not_before_ms, due_ms, created_at_ms, taken_at_ms, 'SKIPPED', value, updated_at_ms FROM EACH;
               INSERT INTO attempt (message, number, started_at_ms, connect_us, answer_us, outcome, http_status, code, reason)
               SELECT inbox.id, key + 2, taken_at_ms, 0, 0, 'REJECTED', 400, value, value FROM EACH;
               INSERT INTO report (at_ms, destination, item, message_id, code, text)
               SELECT taken_at_ms, destination, key, message_id, value, value FROM EACH";
    let each = format!(
        "inbox, json_each('{}') WHERE dedup_key = 'v400'",
        json!(Vec::from_iter(reasons))
    );
    inbox
        .execute_batch(&sql.replace("EACH", &each))
        .expect("stored");
}

/// Requests every route with each query, and returns the requests whose responses have the mark.
fn leaks(page: &Page, browser: &Browser<'_>, method: &str, queries: &[String]) -> Vec<String> {
    let question = browser.get("/logout");
    let (_, rest) = question.split_once(r#"name="token" value=""#).unwrap();
    let (token, _) = rest.split_once('"').unwrap();
    let form = format!("token={token}&fate=not_sent&asked=yes");

    let mut found = Vec::new();
    for path in screens().chain(["/download"]) {
        // The first would end the search, and the second the troubles.
        if method == "POST" && ["/logout", "/start"].contains(&path) {
            continue;
        }

        for query in queries {
            let request = format!("{method} {path}?{query}");
            let answer = page.ask(&request, &browser.headers, &form);
            assert!(
                answer.status < 500 && answer.status != 401,
                "{request}: {}",
                answer.body
            );
            assert!(answer.status == 303 || !answer.body.is_empty(), "{request}");

            let all = answer.head + &answer.body;
            let line = all.lines().find(|line| line.contains(MARK));
            found.extend(line.map(|line| format!("{request}: {line:.300}")));
        }
    }
    found
}

#[test]
#[ignore = "a long scenario"]
fn no_route_gives_any_login_the_text_of_a_message_in_any_trouble() {
    let statuses = [200, 400, 401, 429, 500];
    let vendors = statuses.map(echoing_vendor);
    let page = Page::with(|world| {
        std::fs::write(world.path("password"), HOOK).unwrap();
        for (status, vendor) in statuses.iter().zip(&vendors) {
            add_destination(world, *status, vendor);
        }
    });
    let world = &page.world;
    cause_troubles(&page, &statuses);
    store_every_reason(world);

    let logins = [&["--read-only"][..], &[], &["--send-lists"]].map(|flags| page.log_in(flags));
    for path in [
        "/",
        "/list",
        "/download",
        "/message?id=v200",
        "/cancel?show=HELD",
    ] {
        assert!(logins[0].get(path).contains(MARK), "{path} quotes nothing");
    }

    add_settings(world, ROUTE);
    world.exits(0, &["reload"]);

    let ids = world.rows(
        "inbox",
        "SELECT 'id=' || message_id FROM inbox WHERE status <> 'SKIPPED'",
    );
    let lists = [
        "",
        "show=HELD",
        "show=PARKED",
        "show=needs",
        "id=refused5",
        "id=v400&lang=ko",
        "show=needs&lang=ko",
    ];
    let queries = Vec::from_iter(ids.lines().chain(lists).map(str::to_owned));
    for method in ["GET", "POST"] {
        for browser in &logins {
            let found = leaks(&page, browser, method, &queries);
            assert!(found.is_empty(), "{}", found.join("\n"));
        }
    }
}

#[test]
fn show_reveals_only_the_number_and_the_command_still_reads_the_text() {
    let page = Page::with(|world| add_settings(world, ROUTE));
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.ends(&insert(world, "code", TEXT, &[]), "SENT", 1);
    world.ends(
        &insert(world, "order", TEXT, &[("kind", "'ORDER'")]),
        "SENT",
        1,
    );
    insert(world, "code", r#"{"text": "ZQXJ 2"}"#, &[]);
    wait("the correction is held", || world.count("HELD") == 1);
    let correction = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );

    assert_has(
        &browser.get("/message?id=code"),
        &["The text is hidden.", "Show the number"],
    );
    for (id, says) in [
        ("code", "it was sent"),
        (&correction, "from the original in: text"),
    ] {
        let shown = browser.post("/message", &format!("id={id}")).body;
        assert_has(&shown, &["The text is hidden.", NUMBER, says]);
        assert!(!shown.contains(MARK), "{shown}");
    }

    assert_has(&browser.post("/message", "id=order").body, &[MARK]);
    assert_has(&world.exits(0, &["show", "code", "--reveal"]), &[MARK]);
}

#[test]
fn a_route_that_is_never_first_can_only_hide() {
    let world = World::with(ROUTE);
    add_settings(&world, "max_age = '3m'");

    assert_has(&world.exits(0, &["status"]), &["is unreachable"]);
}

#[test]
fn check_does_not_say_that_a_later_hiding_route_never_applies() {
    let world = World::with("[[route]]\nkind = 'CODE'\ndestination = 'gateway'\nhide_text = true");
    let _agent = world.start();
    assert!(!world.exits(0, &["check"]).contains("route CODE"));
}

#[test]
fn a_hidden_note_is_named_as_such_and_hides_no_other() {
    let page = Page::with(|world| add_settings(world, ROUTE));
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.exits(0, &["pause"]);
    insert(world, "code", TEXT, &[]);
    world.insert("order");
    world.exits(0, &["hold", "code", "--note", MARK]);
    world.exits(0, &["hold", "order", "--note", "Wrong price"]);

    let question = browser.get("/release?show=HELD");
    assert_has(&question, &["Wrong price", "Its note is hidden"]);
    assert!(!question.contains(MARK));
    assert_has(&browser.get("/message?id=code"), &["Its note is hidden"]);
}

#[test]
fn no_preview_confirms_a_guess_at_a_hidden_text_and_the_limit_stays() {
    let page = Page::with(|world| {
        let neutral = "accepted = { status = [200] }\npayload = 'neutral'\nbody = '{{ text }}'\n[limits]\nsame_text = '1d'";
        add_settings(world, &format!("{neutral}{ROUTE}"));
        world.set_time_of_day(10);
    });
    let world = &page.world;
    world.ends(
        &insert(world, "code", r#"{"text": "Code 1234"}"#, &[]),
        "SENT",
        1,
    );
    world.ends(
        &insert(
            world,
            "order",
            r#"{"text": "Ready"}"#,
            &[("kind", "'ORDER'")],
        ),
        "SENT",
        1,
    );

    world.write("list.csv", &format!("Phone\n{NUMBER}\n"));
    let file = world.path("list.csv").display().to_string();
    let send = |text, flag| {
        world.exits(
            0,
            &["send", &file, "--batch=b", "--json", "--text", text, flag],
        )
    };
    let warnings = |text| {
        let preview = send(text, "--dry-run");
        let mut values =
            serde_json::Deserializer::from_str(&preview).into_iter::<serde_json::Value>();
        values.next().unwrap().unwrap()["warnings"].take()
    };
    assert_eq!(warnings("Code 1234"), warnings("Code 9999"));
    assert_ne!(warnings("Ready"), warnings("Code 9999"));

    send("Code 1234", "--yes");
    wait("the limit holds it", || world.count("HELD") == 1);
}

#[test]
fn the_preview_of_one_message_confirms_no_hidden_text_either() {
    let page = super::desk::clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&["--send-lists"]));
    let form = |id: u8| format!("form_id={id:024}&number={NUMBER}&text=Code+1234");
    let warns = || {
        browser
            .post("/compose", &form(2))
            .body
            .contains("lead call")
    };
    assert!(!warns());

    let preview = browser.post("/compose", &form(1)).body;
    let (_, rest) = preview
        .split_once(r#"name="confirm" value=""#)
        .expect(&preview);
    let (confirmation, _) = rest.split_once('"').unwrap();
    browser.post("/compose", &format!("{}&confirm={confirmation}", form(1)));
    wait("it is sent", || world.count("SENT") == 1);
    assert!(warns());

    add_settings(world, &ROUTE.replace("LOGIN_*", "MANUAL"));
    world.exits(0, &["reload"]);
    assert!(!warns());
}
