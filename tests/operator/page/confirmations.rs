//! A question shows all that matters about a key's versions, and its button acts only on that.

use regex_lite::Regex;

use super::Page;
use super::desk::{HOUR, REFUSES_0400, clinic, korean, text, upload};
use super::html::{Answer, Browser};
use crate::support::{World, wait};

const NUMBER: &str = "010-1111-0001";
pub(super) const NOTHING_DONE: &str = "Your last click did nothing.";

pub(super) fn paused() -> Page {
    Page::with(|world| drop(world.exits(0, &["pause"])))
}

/// Inserts a message or a new version, and returns its id.
fn insert(world: &World, key: &str, number: &str, payload: &str) -> String {
    let payload = format!("'{payload}'");
    world.insert_with(
        key,
        &[("recipient", &format!("'{number}'")), ("payload", &payload)],
    );

    let sql = format!(
        "SELECT message_id FROM inbox WHERE ifnull(parent, dedup_key) = '{key}' AND payload = {payload}"
    );
    wait("it is ingested", || !world.rows("inbox", &sql).is_empty());
    world.rows("inbox", &sql)
}

pub(super) fn version(world: &World, key: &str, hour: u32) -> String {
    insert(world, key, NUMBER, &format!(r#"{{"text":"At {hour}"}}"#))
}

pub(super) fn ended(world: &World, key: &str, fault: &str, status: &str) -> String {
    world.faults(&[fault]);
    let id = version(world, key, 1);
    wait(status, || world.status(&id) == status);
    world.faults(&[]);
    id
}

/// Submits the hidden fields of `html`.
pub(super) fn confirm(browser: &Browser<'_>, path: &str, html: &str) -> Answer {
    let hidden = Regex::new(r#"type="hidden" name="(\w+)" value="([^"]*)""#).unwrap();
    let fields = hidden
        .captures_iter(html)
        .map(|field| format!("{}={}", &field[1], &field[2]));
    browser.post(path, &Vec::from_iter(fields).join("&"))
}

pub(super) fn states(world: &World) -> String {
    world.rows(
        "inbox",
        "SELECT status, not_before_ms FROM inbox ORDER BY id",
    )
}

#[track_caller]
pub(super) fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "{part:?} is missing from:\n{text}");
    }
}

#[test]
fn every_form_asks_again_after_a_new_version() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    let rejected = ended(world, "a", "status=400", "FAILED");
    world.exits(0, &["pause"]);
    let correction = version(world, "a", 2);

    let paths = [
        format!("/replace?id={correction}"),
        format!("/release?id={correction}"),
        format!("/now?id={correction}"),
        format!("/cancel?id={correction}"),
        format!("/reschedule?id={correction}&at=2099-01-01T10:00"),
        format!("/resend?id={rejected}"),
        "/resend?show=FAILED".into(),
        "/release?show=HELD".into(),
        "/cancel?show=HELD".into(),
    ];
    let questions = paths.each_ref().map(|path| browser.get(path));
    let newest = version(world, "a", 3);
    let before = states(world);

    for (path, question) in paths.iter().zip(&questions) {
        let again = confirm(&browser, path, question);
        assert_eq!(states(world), before, "{path}");
        assert_eq!(again.status, 409, "{path}");
        assert_has(&again.body, &[NOTHING_DONE]);
        assert!(
            !path.contains("id=") || again.body.contains(&newest[3..]),
            "{path}"
        );
    }

    let again = confirm(&browser, &format!("{}&lang=ko", paths[0]), &questions[0]).body;
    assert_has(&again, &["처리하지 않았습니다", "더 최근에 접수된 버전"]);
    for _ in 0..2 {
        assert_eq!(confirm(&browser, &paths[0], &again).status, 303);
    }
    assert_eq!(
        [&correction, &newest].map(|id| world.status(id)),
        ["PENDING", "CANCELLED"]
    );

    // A resend is no longer possible, so the message's page shows the new state.
    let answer = confirm(&browser, &paths[5], &questions[5]);
    assert_has(&answer.head, &["Location: /message?", "outdated=all"]);
}

#[test]
fn never_received_sends_nothing_after_a_correction_was_released() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    let unknown = ended(world, "a", "status=500", "ERROR");
    let correction = version(world, "a", 2);

    let story = browser.get(&format!("/message?id={unknown}"));
    world.exits(0, &["release", &correction]);
    let answer = confirm(
        &browser,
        &format!("/settle?id={unknown}&fate=not_sent&asked=yes"),
        &story,
    );
    assert_eq!(world.status(&unknown), "ERROR");

    let mut headers = answer.head.lines();
    let next = headers.find_map(|line| line.strip_prefix("Location: "));
    assert_has(
        &browser.get(next.unwrap()),
        &[NOTHING_DONE, &correction[3..]],
    );
}

#[test]
fn send_all_sends_nothing_if_a_message_that_it_counted_can_no_longer_go() {
    let page = Page::with(|world| {
        add_to_route(world, "on_conflict = 'keep_first'");
        world.exits(0, &["pause"]);
    });
    let (world, browser) = (&page.world, page.log_in(&[]));
    let ids = ["a", "b"].map(|key| version(world, key, 1));
    world.exits(0, &["hold", &ids[0], &ids[1]]);

    let question = browser.get("/release?show=HELD");
    world.insert_with(
        "a",
        &[("kind", "'OTHER'"), ("recipient", &format!("'{NUMBER}'"))],
    );
    wait("the new version is held", || world.count("HELD") == 3);
    let other = world.rows("inbox", "SELECT message_id FROM inbox WHERE kind = 'OTHER'");
    world.exits(0, &["release", &other]);

    assert_eq!(
        confirm(&browser, "/release?show=HELD", &question).status,
        409
    );
    assert_eq!(world.count("HELD"), 2);
}

#[test]
fn cancelling_the_rest_of_a_list_asks_again_after_a_resend() {
    let page = clinic(&[REFUSES_0400]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(world, "flu", &[("Kim", "0400")], &[]);
    wait("it is rejected", || world.count("FAILED") == 1);
    world.exits(0, &["pause"]);
    upload(world, "flu", &[("Lee", "0001")], &[]);
    wait("it waits", || world.count("PENDING") == 1);

    let path = "/batches?batch=flu&do=cancel";
    let question = browser.get(path);
    world.exits(0, &["resend", "--state", "FAILED"]);

    let again = confirm(&browser, path, &question);
    assert_eq!((again.status, world.count("CANCELLED")), (409, 0));
    confirm(&browser, path, &again.body);
    assert_eq!(world.count("CANCELLED"), 2);
}

#[test]
fn the_comparison_names_a_copy_and_claims_no_failure_that_is_unproven() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    ended(world, "a", "status=400", "FAILED");
    world.exits(0, &["pause"]);
    world.exits(0, &["resend", "a"]);
    let copy = world.rows("inbox", "SELECT message_id FROM inbox WHERE role = 'COPY'");
    let path = format!("/release?id={}", version(world, "a", 2));
    assert_has(
        &browser.get(&path),
        &["A resent copy: Waiting", &copy[3..], "gets both"],
    );

    world.exits(0, &["resume"]);
    wait("the copy is sent", || world.status(&copy) == "SENT");
    let question = browser.get(&path);
    assert_has(
        &question,
        &["A resent copy: Sent", "both will have gone out"],
    );
    assert!(!question.contains("was not sent"));
    assert_has(&korean(&browser, &path), &["이미 재발송되었습니다"]);

    ended(world, "b", "status=500", "ERROR");
    world.exits(0, &["settle", "b", "--failed"]);
    let path = format!("/release?id={}", version(world, "b", 2));
    assert_has(&browser.get(&path), &["may have arrived after all"]);
}

#[test]
fn the_comparison_shows_every_difference_from_the_version_that_it_shows() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    version(world, "a", 1);
    let second = insert(
        world,
        "a",
        "010-2222-0001",
        r#"{"text":"Pay now","amount":1234}"#,
    );
    world.exits(0, &["release", "--replace", &second]);
    let third = insert(world, "a", NUMBER, r#"{"text":"Pay today","amount":98765}"#);

    let masked = text(&browser.get(&format!("/replace?id={third}")));
    assert_has(
        &masked,
        &[
            "the other version in: number, text, data outside the text",
            "different number than the other version. The hidden digits differ.",
        ],
    );
    assert!(
        !masked.contains("Pay") && !masked.contains("amount"),
        "{masked}"
    );

    let html = browser.post("/message", &format!("id={third}")).body;
    let marks = html.split("<mark>").skip(1);
    let marked = String::from_iter(marks.filter_map(|rest| rest.split("</mark>").next()));
    assert_has(&marked, &["today", "1234", "98765"]);

    world.insert("b");
    world.insert_with(
        "b",
        &[("payload", "'[]'"), ("expires_at_ms", "4000000000000")],
    );
    wait("it is held too", || world.count("HELD") == 3);
    let id = world.rows("inbox", "SELECT message_id FROM inbox WHERE parent = 'b'");
    assert_has(
        &browser.get(&format!("/message?id={id}")),
        &["in: text, deadline<", "Deadline: <mark>none"],
    );
}

fn add_to_route(world: &World, line: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("[[route]]", &format!("[[route]]\n{line}")),
    );
}

#[test]
fn send_all_again_names_what_is_out_of_date_and_gives_the_oldest_age() {
    let page = Page::with(|world| add_to_route(world, "max_age = '6h'"));
    let world = &page.world;
    let [old, _] = ["old", "recent"].map(|key| {
        let id = ended(world, key, "status=400", "FAILED");
        world.skip(4 * HOUR);
        id
    });

    let browser = page.log_in(&[]);
    let path = "/resend?problem=REJECTED";
    let question = browser.get(path);
    assert_has(
        &question,
        &[
            "Send 1 message again?",
            "due 4 hours ago",
            "Out of date: 1",
            &old[3..],
        ],
    );
    assert_has(
        &korean(&browser, path),
        &["4시간 전에", "보낼 때가 지난 메시지 1건"],
    );

    confirm(&browser, path, &question);
    assert_eq!(
        world.rows("inbox", "SELECT parent FROM inbox WHERE role = 'COPY'"),
        "recent"
    );
    assert_has(
        &world.exits(0, &["resend", "--state", "FAILED"]),
        &[&old, "out of date"],
    );
    assert_has(&world.exits(0, &["queue", "--trouble", "--json"]), &[&old]);
}

#[test]
fn a_bulk_release_risks_only_the_duplicates_that_it_warned_of() {
    let page = Page::with(|world| {
        world.insert("a");
        let backup = world.path("backup").display().to_string();
        world.exits(0, &["backup", &backup]);
        world.lose_disk();
        world.exits(0, &["restore", &backup]);
        world.exits(0, &["adopt"]);
    });
    let (world, browser) = (&page.world, page.log_in(&[]));
    let status = || world.rows("inbox", "SELECT status FROM inbox");

    let path = "/release?show=HELD";
    let question = browser.get(path);
    assert_has(&question, &["cannot rule that out for 1 of them"]);

    let unwarned = question.replace(r#""unverified" value="1""#, r#""unverified" value="0""#);
    confirm(&browser, path, &unwarned);
    assert_eq!(status(), "HELD");

    confirm(&browser, path, &question);
    assert_ne!(status(), "HELD");
}

#[test]
fn the_form_for_an_unknown_outcome_warns_of_a_duplicate() {
    let page = Page::with(|_| {});
    let id = ended(&page.world, "a", "status=500", "ERROR");

    let story = page.log_in(&[]).get(&format!("/message?id={id}"));
    assert_has(&story, &["can reach the customer a second time"]);
}

#[test]
fn each_way_to_send_again_warns_once_a_later_message_has_gone() {
    for (fault, status, paths) in [
        ("status=500", "ERROR", &["/message?id=old"][..]),
        (
            "status=422",
            "FAILED",
            &["/resend?id=old", "/resend?show=trouble"],
        ),
    ] {
        let page = Page::with(|world| world.faults(&[&format!("first=1,{fault}")]));
        let browser = page.log_in(&[]);
        let warns = |path: &&str| browser.get(path).contains("newer information with older");
        let insert = |key| page.world.insert_with(key, &[("ordering_key", "'tea'")]);

        page.world
            .ends(&insert("old"), status, u32::from(status == "ERROR"));
        assert!(!paths.iter().any(warns));

        page.world.ends(&insert("new"), "SENT", 1);
        assert!(paths.iter().all(warns));
    }
}

#[test]
fn cancel_all_stops_a_release_also_for_what_it_has_not_reached() {
    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let (world, browser) = (&page.world, page.log_in(&[]));
    let fill = "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1001)
        INSERT INTO outbox (message_id, dedup_key, kind, recipient, payload) SELECT 'm' || i, i, 'K', '01020000001', '{}' FROM n";
    world.open("outbox").execute(fill, []).unwrap();
    wait("all wait", || world.count("PENDING") == 1_001);
    world.exits(0, &["hold", "--all"]);

    // A step cancels a thousand, so one of these two is left.
    let paths = ["/release?id=m1", "/release?id=m1001"];
    let questions = paths.map(|path| browser.get(path));
    confirm(
        &browser,
        "/cancel?show=HELD",
        &browser.get("/cancel?show=HELD"),
    );
    for (path, question) in paths.iter().zip(&questions) {
        confirm(&browser, path, question);
    }
    assert_eq!((world.count("HELD"), world.count("PENDING")), (1, 0));

    let left = ["m1", "m1001"]
        .into_iter()
        .find(|id| world.status(id) == "HELD");
    let path = format!("/release?id={}", left.unwrap());
    confirm(&browser, &path, &browser.get(&path));
    assert_eq!(world.count("PENDING"), 1);
}

#[test]
fn send_all_does_not_free_the_original_of_a_corrected_number() {
    let page = Page::with(|world| drop(world.exits(0, &["pause"])));
    let (world, browser) = (&page.world, page.log_in(&[]));
    let original = world.insert_with("a", &[("recipient", "'01020000003'")]);
    wait("it waits", || world.status(&original) == "PENDING");
    world.insert_with("a", &[("recipient", "'01020000004'")]);
    wait("both are held", || world.count("HELD") == 2);

    let question = browser.get("/release?show=HELD");
    assert!(question.contains("Nothing more can be sent"), "{question}");

    world.exits(1, &["release", "--all", "--both", "--yes"]);
    assert_eq!(world.count("PENDING"), 1);
    assert_eq!(world.status(&original), "HELD");
}

#[test]
fn cancel_all_says_that_it_frees_the_original_of_a_corrected_text() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    let due = (world.now_ms() + 3_600_000).to_string();
    let original = world.insert_with("a", &[("not_before_ms", &due)]);
    world.insert_with("a", &[("not_before_ms", &due), ("payload", "'[]'")]);
    wait("both are held", || world.count("HELD") == 2);

    let question = browser.get("/cancel?show=HELD");
    assert!(
        question.contains("1 original leaves the hold"),
        "{question}"
    );
    confirm(&browser, "/cancel?show=HELD", &question);
    assert_eq!(
        (world.status(&original), world.count("CANCELLED")),
        ("PENDING".into(), 1)
    );
}
