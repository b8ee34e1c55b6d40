//! An answer covers only the request that it was about, and a second tap follows the first.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use regex_lite::Regex;

use super::Page;
use super::confirmations::{NOTHING_DONE, assert_has, confirm, ended, paused, states, version};
use super::desk::{HOUR, clinic, id, upload};
use super::html::{Answer, Browser};
use crate::support::{World, wait};

const NEVER_RECEIVED: &str = "/settle?id=a&fate=not_sent&asked=yes";

pub(super) fn location(answer: &Answer) -> Option<&str> {
    answer
        .head
        .lines()
        .find_map(|line| line.strip_prefix("Location: "))
}

fn captured(pattern: &str, html: &str) -> String {
    Regex::new(pattern).unwrap().captures(html).expect(html)[1].replace("&amp;", "&")
}

#[track_caller]
fn assert_shows_message(browser: &Browser<'_>, answer: &Answer, state: &str) {
    let path = location(answer).expect(&answer.body);
    assert!(path.starts_with("/message?"), "{path}");
    assert_has(&browser.get(path), &[NOTHING_DONE, state]);
}

/// The message `a`, at a vendor that never answers clearly.
fn unknown_outcome() -> (Page, String) {
    let page = Page::with(|world| world.faults(&["status=500"]));
    let id = page.world.insert("a");
    page.world.ends(&id, "ERROR", 1);
    (page, id)
}

fn send_again(world: &World, id: &str) {
    world.exits(0, &["settle", id, "--not-sent", "--note", "asked"]);
    world.ends(id, "ERROR", 2);
}

#[test]
fn never_received_sends_once_after_a_second_tap_a_reload_or_a_colleagues_tab() {
    let (page, id) = unknown_outcome();
    let [browser, colleague] = [page.log_in(&[]), page.log_in(&[])];
    let [form, other_form] = [&browser, &colleague].map(|one| one.get("/message?id=a"));

    let first = confirm(&browser, NEVER_RECEIVED, &form);
    page.world.ends(&id, "ERROR", 2);
    let second = confirm(&browser, NEVER_RECEIVED, &form);
    assert_eq!(location(&second), location(&first));

    let other = confirm(&colleague, NEVER_RECEIVED, &other_form);
    assert_shows_message(&colleague, &other, "unknown too");

    page.world.skip(HOUR);
    wait("the first tap is forgotten", || {
        location(&confirm(&browser, NEVER_RECEIVED, &form)) == location(&other)
    });
    page.world.ends(&id, "ERROR", 2);

    confirm(&browser, NEVER_RECEIVED, &browser.get("/message?id=a"));
    page.world.ends(&id, "ERROR", 3);
}

#[test]
fn old_links_and_questions_of_sent_and_rejected_record_nothing() {
    let (page, id) = unknown_outcome();
    let browser = page.log_in(&[]);
    let story = browser.get("/message?id=a");
    let links =
        ["sent", "failed"].map(|fate| captured(&format!(r#"href="([^"]*fate={fate})""#), &story));
    let questions = links.each_ref().map(|link| browser.get(link));

    send_again(&page.world, &id);

    for (link, question) in links.iter().zip(&questions) {
        assert_shows_message(&browser, &confirm(&browser, link, question), "unknown too");
        let opened = page.ask(&format!("GET {link}"), &browser.headers, "");
        assert_shows_message(&browser, &opened, "unknown too");
    }
    page.world.ends(&id, "ERROR", 2);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_refresh_does_not_renew_the_link_to_rejected() {
    let (page, id) = unknown_outcome();
    let browser = page.browser();
    page.visit(&browser, "/message?id=a");

    send_again(&page.world, &id);
    browser.ask("look()");
    browser.click("[href$=failed]");

    browser.wait_for(".outdated, .ask");
    assert_eq!(browser.ask("location.pathname"), "/message");
}

#[test]
fn an_old_preview_of_the_vendors_list_records_nothing() {
    let (page, id) = unknown_outcome();
    let browser = page.log_in(&[]);
    let file = BASE64_URL_SAFE_NO_PAD.encode(format!("reference,result\n{id},failed\n"));
    let path = format!("/reconcile?confirm=yes&file_name=a.csv&file_base64={file}");
    let form = browser.get("/reconcile");

    send_again(&page.world, &id);

    assert_has(&confirm(&browser, &path, &form).body, &[NOTHING_DONE]);
    assert_eq!(page.world.status(&id), "ERROR");
    confirm(&browser, &path, &browser.get("/reconcile"));
    assert_eq!(page.world.status(&id), "FAILED");
}

#[test]
fn an_old_send_now_lifts_neither_a_colleagues_hold_nor_a_limits() {
    let page = Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write("onceward.toml", &(settings + "[limits]\nsame_text = '1d'"));
    });
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.ends(&world.insert("first"), "SENT", 1);
    let later = (world.now_ms() + 1_800_000).to_string();
    let ids = ["a", "b"].map(|key| world.insert_with(key, &[("not_before_ms", &later)]));
    wait("both are ingested", || world.count("PENDING") == 2);
    let paths = ["/now?id=a", "/now?id=b"];
    let questions = paths.map(|path| browser.get(path));

    world.exits(0, &["hold", "a"]);
    world.skip(HOUR);
    wait("both are held", || world.count("HELD") == 2);

    for (path, question) in paths.iter().zip(&questions) {
        assert_shows_message(
            &browser,
            &confirm(&browser, path, question),
            "It is on hold",
        );
    }
    for id in &ids {
        world.ends(id, "HELD", 0);
    }
}

#[test]
fn a_bulk_form_asks_again_only_after_a_decision_on_a_message_that_it_counted() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(
        world,
        "flu",
        &[("A", "0001"), ("B", "0002"), ("C", "0003")],
        &["--at", "15:00"],
    );
    let [first, second, uncounted] = ["0001", "0002", "0003"].map(|digits| id(world, digits));

    for path in ["/release?show=HELD", "/batches?batch=flu&do=release"] {
        world.exits(0, &["hold", &first, &second, "--note", "price"]);
        let question = browser.get(path);
        world.exits(0, &["release", &first]);
        world.exits(0, &["hold", &first, "--note", "price"]);

        let again = confirm(&browser, path, &question);
        assert_has(&again.body, &[NOTHING_DONE]);
        assert_eq!(world.count("HELD"), 2);

        world.exits(0, &["hold", &uncounted, "--note", "price"]);
        confirm(&browser, path, &again.body);
        assert_eq!(world.count("HELD"), 1);
        world.exits(0, &["release", &uncounted]);
    }
}

#[test]
fn old_forms_still_stop_a_message() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let id = version(world, "a", 1);
    let [hold, cancel] = ["/hold?id=a", "/cancel?id=a"].map(|path| browser.get(path));

    for _ in 0..2 {
        confirm(&browser, "/hold?id=a", &hold);
        assert_eq!(world.status(&id), "HELD");
        world.exits(0, &["release", &id]);
    }

    confirm(&browser, "/cancel?id=a", &cancel);
    assert_eq!(world.status(&id), "CANCELLED");
}

#[test]
fn the_second_of_two_taps_leads_where_the_first_has_led() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    for key in ["f", "g", "h"] {
        ended(world, key, "status=400", "FAILED");
    }
    ended(world, "u", "status=500", "ERROR");
    world.exits(0, &["pause"]);
    version(world, "a", 1);
    version(world, "b", 1);

    for path in [
        "/settle?id=u&fate=sent",
        "/hold?id=a",
        "/release?id=a",
        "/hold?id=a",
        "/now?id=a",
        "/hold?id=a",
        "/release?show=HELD",
        "/hold?id=a",
        "/cancel?show=HELD",
        "/cancel?id=b",
        "/handled?id=f",
        "/resend?id=g",
        "/resend?problem=REJECTED",
    ] {
        let question = browser.get(path);
        let tap = || confirm(&browser, path, &question);
        let (first, at_once) = std::thread::scope(|scope| {
            let other = scope.spawn(tap);
            (tap(), other.join().unwrap())
        });
        let after = states(world);

        assert!(first.status < 400, "{path}: {}", first.body);
        for second in [at_once, tap()] {
            assert_eq!(location(&second), location(&first), "{path}");
            assert_eq!(second.body, first.body, "{path}");
        }
        assert_eq!(states(world), after, "{path}");
    }
}

#[test]
fn one_message_is_refused_after_its_time_unless_it_is_already_queued() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&["--send-lists"]));
    let fields = |id| format!("form_id={id}&number=01020000001&text=Hello&at=today+10:30");
    let [queued, late] = [1, 2].map(|id| {
        let preview = browser.post("/compose", &fields(id)).body;
        let code = captured(r#"name="confirm" value="([^"]*)""#, &preview);
        format!("{}&confirm={code}", fields(id))
    });
    let first = browser.post("/compose", &queued);
    assert_eq!(first.status, 303);

    world.skip(HOUR);
    wait("it is sent", || world.count("SENT") == 1);

    assert_has(&browser.post("/compose", &late).body, &["has passed"]);
    for form in [queued, fields(1)] {
        assert_eq!(location(&browser.post("/compose", &form)), location(&first));
    }
    assert_eq!(world.rows("outbox", "SELECT count(*) FROM outbox"), "1");
}

#[test]
fn an_old_send_now_does_not_overrule_a_newer_time() {
    let page = Page::with(|_| ());
    let (world, browser) = (&page.world, page.log_in(&[]));
    let later = (world.now_ms() + 1_800_000).to_string();
    world.insert_with("a", &[("not_before_ms", &later)]);
    wait("it is ingested", || world.count("PENDING") == 1);
    let question = browser.get("/now?id=a");

    world.exits(0, &["reschedule", "a", "--at", "30h"]);
    assert_shows_message(
        &browser,
        &confirm(&browser, "/now?id=a", &question),
        "Will be sent at",
    );
}

#[test]
fn an_old_start_does_not_undo_a_newer_stop() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let question = browser.get("/start");
    confirm(&browser, "/start", &question);
    world.ends(&world.insert("a"), "SENT", 1);

    world.exits(0, &["pause", "--note", "Wrong price"]);
    confirm(&browser, "/start", &question);
    assert_has(&browser.get("/"), &["Start sending", "Wrong price"]);
}

#[test]
fn a_repeated_bulk_release_claims_no_success_after_a_newer_hold() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    world.insert("a");
    world.exits(0, &["hold", "a"]);
    let path = "/release?show=HELD";
    let question = browser.get(path);
    confirm(&browser, path, &question);

    world.exits(0, &["hold", "a"]);
    assert_has(&confirm(&browser, path, &question).body, &[NOTHING_DONE]);
}

#[test]
fn going_back_to_give_one_message_another_time_warns_of_the_first() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&["--send-lists"]));
    let form = "form_id=1&number=010-2000-0001&text=Hello&at=today+10:30";
    let preview = browser.post("/compose", form).body;
    let code = captured(r#"name="confirm" value="([^"]*)""#, &preview);
    browser.post("/compose", &format!("{form}&confirm={code}"));
    wait("it is ingested", || world.count("PENDING") == 1);

    let warns = |old, new| {
        let preview = browser.post("/compose", &form.replace(old, new));
        assert_eq!(preview.status, 200);
        preview.body.contains("could get it twice")
    };
    assert!(warns("10:30", "15:00"));
    assert!(!warns("10:30", "10:30"), "it has the same key");
    assert!(!warns("Hello", "Bye") && !warns("0001", "0002"));

    world.skip(HOUR);
    wait("it is sent", || world.count("SENT") == 1);
    assert!(warns("10:30", "15:00"));

    world.skip(25 * HOUR);
    assert!(!warns("10:30", "15:00"));
}
