//! A question shows what its action will really do, and a result what it has done.

use std::time::Duration;

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD as BASE64;

use super::super::confirmations::assert_has;
use super::{Page, TEXT, schedule, send, shop};
use crate::support::{World, wait};

const DAY_MS: i64 = 86_400_000;

#[track_caller]
fn assert_lacks(text: &str, part: &str) {
    assert!(!text.contains(part), "{part:?} is in:\n{text}");
}

/// Queues another text under the key of a scheduled message.
fn correct(world: &World, key: &str, digits: &str) -> String {
    let recipient = format!("'0102000{digits}'");
    let due = (world.now_ms() + 3_600_000).to_string();
    let columns = [
        ("recipient", recipient.as_str()),
        ("payload", r#"'{"text": "Corrected"}'"#),
        ("not_before_ms", &due),
    ];
    world.insert_with(key, &columns);

    let sql = format!("SELECT message_id FROM inbox WHERE parent = '{key}'");
    wait("it is held", || !world.rows("inbox", &sql).is_empty());
    world.rows("inbox", &sql)
}

fn file(content: &str) -> String {
    format!("file_name=list.csv&file_base64={}", BASE64.encode(content))
}

#[test]
fn a_question_gives_the_time_at_which_an_advertisement_goes() {
    let page = Page::with(|world| world.set_time_of_day(22));
    let (world, browser) = (&page.world, page.log_in(&[]));
    let later = (world.now_ms() + 2 * DAY_MS).to_string();
    let due = ("not_before_ms", later.as_str());
    world.insert_with("sale", &[("class", "'ADVERTISING'"), due]);
    world.insert_with("notice", &[due]);
    wait("both are ingested", || world.count("PENDING") == 2);

    let question = browser.get("/now?id=sale");
    assert_has(&question, &["Will be sent at", "08:00", "sending hours"]);
    assert_lacks(&question, "sent soon");
    let plan = world.exits(0, &["release", "sale", "--now", "--dry-run"]);
    assert_has(&plan, &["advertising hours", "tomorrow 08:00"]);

    let question = browser.get("/now?id=notice");
    assert_has(&question, &["Will be sent soon"]);
    assert_lacks(&question, "sending hours");

    world.exits(0, &["hold", "sale"]);
    assert_has(&browser.get("/release?show=HELD"), &["sending hours"]);
    assert_has(&browser.get("/now?id=sale&lang=ko"), &["발송 가능 시간"]);
}

#[test]
fn a_question_names_the_versions_that_go_beside_the_message() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let original = schedule(world, "visit", "0001");
    let send_original = format!("/now?id={original}");
    assert_lacks(&browser.get(&send_original), "has been corrected");

    let correction = correct(world, "visit", "0001");
    let question = browser.get(&send_original);
    assert_has(&question, &["has been corrected", &correction[3..]]);
    let question = browser.get(&format!("/release?id={correction}"));
    assert_has(&question, &["Send this message too?"]);

    world.exits(0, &["release", "--replace", &correction]);
    let question = browser.get(&format!("/now?id={correction}"));
    assert_has(&question, &["Send this message?"]);
    assert_lacks(&question, "too?");
}

#[test]
fn no_version_is_promised_that_an_opt_out_blocks() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let original = schedule(world, "visit", "0001");
    let correction = correct(world, "visit", "0001");
    let cancel = format!("/cancel?id={correction}");
    world.exits(0, &["release", &original, "--yes"]);
    assert_has(&browser.get(&cancel), &["will still go"]);

    world.exits(0, &["suppress", "add", "01020000001"]);
    assert_lacks(&browser.get(&cancel), "will still go");

    world.exits(0, &["release", "--replace", &correction]);
    let story = format!("/message?id={original}");
    assert_has(&browser.get(&story), &["The correction will not be sent"]);
    assert_has(&world.exits(0, &["show", &original]), &["will be SKIPPED"]);

    world.exits(0, &["suppress", "remove", "01020000001"]);
    assert_has(&browser.get(&story), &["A correction is waiting"]);
}

#[test]
fn never_received_is_offered_once_the_request_cannot_arrive() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.faults(&["recipient=0505,reset,report=no"]);
    send(world, "lost", "0505", "ERROR");

    let story = browser.get("/message?id=lost");
    assert_has(&story, &["ask again after", "Record as sent"]);
    assert_lacks(&story, "not_sent");
    assert_has(&world.exits(0, &["show", "lost"]), &["ask again after"]);

    world.outwait_requests();
    let story = browser.get("/message?id=lost");
    assert_has(&story, &["not_sent", "Send again now"]);
    assert_lacks(&story, "ask again after");
}

#[test]
fn never_received_on_a_late_message_is_no_change_of_its_time() {
    let page = Page::with(|world| {
        let route = "destination = 'gateway'";
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let limited = settings.replace(route, &format!("{route}\nmax_age = '1h'"));
        world.write("onceward.toml", &limited);
        world.faults(&["status=500,first=1"]);
    });
    let world = &page.world;
    let id = world.insert("late");
    world.ends(&id, "ERROR", 1);
    world.skip(Duration::from_secs(2 * 3_600));

    let browser = page.log_in(&[]);
    let answer = browser.post("/settle?id=late", "fate=not_sent&asked=yes");
    assert_eq!(answer.status, 303);
    world.ends(&id, "SENT", 2);

    let story = browser.get("/message?id=late");
    assert_has(&story, &["answer: Never received"]);
    assert_lacks(&story, "changed the time");
}

#[test]
fn a_message_for_an_unknown_destination_says_where_it_goes_instead() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let id = world.insert_with("lost", &[("destination", "'gone'"), ("payload", TEXT)]);
    world.ends(&id, "PARKED", 0);

    for path in ["/", "/message?id=lost", "/release?id=lost"] {
        assert_lacks(&browser.get(path), "has been fixed");
    }
    for path in ["/release?id=lost", "/release?show=PARKED"] {
        assert_has(&browser.get(path), &["goes through biz instead"]);
    }
    assert_has(&browser.get("/release?id=lost"), &["Will be sent soon"]);
    assert_has(&world.exits(0, &["show", "lost"]), &["route, to biz"]);
    assert_has(&world.exits(0, &["release", "lost"]), &["chooses biz"]);
}

#[test]
fn the_result_of_an_opt_out_says_what_is_blocked_now() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let add = |fields: &str| {
        let fields = format!("number=01020000001&{fields}");
        browser.post("/opt-outs/add", &fields).body
    };

    let first = add("note=by+phone");
    assert_has(&first, &["Blocked now: All messages", "by phone"]);
    assert_lacks(&first, "new note");
    assert_lacks(&first, "earlier opt-out");

    let again = add("note=by+letter");
    assert_has(&again, &["Nothing is new", "by phone", "the new note"]);

    let narrower = add("class=ADVERTISING");
    assert_has(&narrower, &["now: All messages", "now: Advertising"]);
    assert_has(&narrower, &["earlier opt-out blocks more"]);
    let command = ["suppress", "add", "01020000001", "--class", "ADVERTISING"];
    assert_has(&world.exits(0, &command), &["earlier opt-out blocks more"]);

    for path in ["/opt-outs", "/opt-outs/add", "/erase"] {
        assert_has(&browser.get(path), &[r#"inputmode="tel""#]);
    }
}

#[test]
fn a_refused_file_stays_in_its_form() {
    let page = shop();
    let browser = page.log_in(&[]);
    let consents = "이름,전화번호,수신동의\n가,010-2000-0001,Y\n나,010-2000-0002,Y\n";
    let carried = format!(r#"name="file_base64" value="{}""#, BASE64.encode(consents));

    let refused = browser.post("/opt-outs/import", &file(consents));
    assert_eq!(refused.status, 400);
    assert_has(&refused.body, &["every customer accepts", &carried]);
    assert_has(&refused.body, &["is used again", r#"name="file">"#]);

    let fields = format!("{}&result_column=Outcome", file(consents));
    let refused = browser.post("/reconcile", &fields);
    assert_eq!(refused.status, 400);
    assert_has(&refused.body, &[&carried, r#"value="Outcome""#]);

    for path in ["/opt-outs/import", "/reconcile"] {
        assert_has(&browser.get(path), &[r#"name="file" required"#]);
    }
}

#[test]
fn a_fault_in_the_input_is_a_sentence() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let list = file("Name,Phone\nA,010-2000-0001\nB,none\nC,010-2000-0002\n");
    let preview = browser.post("/opt-outs/import", &list).body;
    assert_has(&preview, &["Row 3, column B is not a phone number."]);

    let line = r#"{"dedup_key":"a","kind":"K","recipient":"01020000001","payload":{"text":"😀"}}"#;
    world.write("lines.jsonl", line);
    let path = world.path("lines.jsonl");
    let said = world.exits(65, &["enqueue", path.to_str().expect("UTF-8")]);
    assert_has(&said, &["payload: the text has U+1F600"]);
    world.hurry("the page shows it", || {
        browser.get("/").contains("Payload: the text has U+1F600")
    });
}

#[test]
fn a_summary_counts_only_the_advertisements_that_will_go() {
    let page = Page::with(|world| world.set_time_of_day(22));
    let (world, browser) = (&page.world, page.log_in(&[]));
    let later = (world.now_ms() + DAY_MS).to_string();
    let columns = [("class", "'ADVERTISING'"), ("not_before_ms", &later)];
    world.insert_with("sale", &columns);
    wait("it is ingested", || world.count("PENDING") == 1);
    world.exits(0, &["hold", "sale"]);
    let plan = || world.exits(0, &["release", "sale", "--dry-run"]);
    assert_has(&plan(), &["1 advertisement waits"]);

    world.exits(0, &["suppress", "add", "01000000001"]);
    assert_has(&plan(), &["An opt-out blocks"]);
    assert_lacks(&plan(), "advertisement waits");
    assert_lacks(&browser.get("/release?id=sale"), "sending hours");
}

#[test]
fn a_resend_says_that_its_list_is_on_hold() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let id = send(world, "batch:sale:1", "0400", "FAILED");
    let question = format!("/resend?id={id}");
    assert_lacks(&browser.get(&question), "list is on hold");

    schedule(world, "batch:sale:2", "0002");
    world.exits(0, &["hold", "--batch", "sale"]);
    assert_has(&browser.get(&question), &["Its list is on hold"]);
    let plan = world.exits(0, &["resend", &id, "--dry-run"]);
    assert_has(&plan, &["its list is on hold"]);
}

#[test]
fn a_resend_names_the_hold_that_its_copy_will_get() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let id = send(world, "batch:sale:1", "0400", "FAILED");
    let question = format!("/resend?id={id}");
    assert_has(&browser.get(&question), &["One copy goes"]);
    assert_lacks(&world.exits(0, &["resend", &id, "--dry-run"]), "on hold");

    let fact = "INSERT INTO fact (subject, kind, value, at_ms) VALUES (?1, 'CONTRADICTED', 'REFUSED_IN_LIST: a later list', ?2)";
    let inbox = world.open("inbox");
    inbox.execute(fact, (&id, world.now_ms())).expect("stored");

    for path in [question.as_str(), "/resend?show=FAILED"] {
        let question = browser.get(path);
        assert_has(&question, &["on hold instead", "refuses advertising"]);
        assert_lacks(&question, "One copy goes");
    }
    let plan = world.exits(0, &["resend", &id, "--dry-run"]);
    assert_has(
        &plan,
        &[
            "would put 1 message on hold: the copy of",
            "REFUSED_IN_LIST",
        ],
    );
    assert_has(&world.exits(0, &["resend", &id]), &["REFUSED_IN_LIST"]);

    let said = world.exits(1, &["release", "--all", "--yes"]);
    assert_has(&said, &["its customer refuses advertising"]);
}

#[test]
fn an_import_refuses_a_condition_that_selects_those_who_consent() {
    let page = shop();
    let browser = page.log_in(&[]);
    let list = file("Phone,Consent,Shop\n010-9100-0091,N,North\n010-9100-0092,Y,South\n");
    let import = |fields: &str| browser.post("/opt-outs/import", &format!("{list}&{fields}"));

    let refused = import("where=Consent%3DY");
    assert_eq!(refused.status, 400);
    assert_has(&refused.body, &["enter Consent=N"]);

    for fields in ["where=Consent%3DN", "where=Shop%3DSouth"] {
        assert_has(&import(fields).body, &["Add 1 opt-out?"]);
    }
}

#[test]
#[ignore = "needs sqlite3"]
fn lifting_an_opt_out_says_that_a_jobs_refusal_stays() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.exits(0, &["suppress", "add", "010-2000-0007"]);
    let row = "SELECT 'opt_out=' || id || '&since=' || at_ms FROM suppress";
    let question = format!("/opt-outs/lift?{}", world.rows("outbox", row));
    assert_has(&browser.get(&question), &["can then go"]);

    super::run_job(world);
    assert_has(&browser.get(&question), &["stay blocked", "Advertising"]);
    assert_lacks(&browser.get(&question), "can then go");
    let result = browser.post(&question, "confirm=yes").body;
    assert_has(&result, &["another still blocks"]);
}
