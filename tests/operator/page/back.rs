//! Back after an action repeats the GET of its question, which then shows how things are.

use regex_lite::Regex;

use super::Page;
use super::confirmations::{NOTHING_DONE, assert_has, confirm, ended, paused, version};
use super::desk::text;
use super::html::Browser;
use super::old_forms::location;
use super::safari::sign_in;
use crate::support::wait;

/// The address of the first link on `screen` that begins with `start`.
#[track_caller]
fn link(browser: &Browser<'_>, screen: &str, start: &str) -> String {
    let html = browser.get(screen).replace("&#x2f;", "/");
    let pattern = Regex::new(&format!(r#"href="({start}[^"]*)""#)).unwrap();
    pattern.captures(&html).expect(&html)[1].replace("&amp;", "&")
}

/// Confirms the question at `path` with `more` fields, and returns the screen that Back then shows.
#[track_caller]
fn act_and_go_back(page: &Page, browser: &Browser<'_>, path: &str, more: &str) -> String {
    let done = confirm(browser, &format!("{path}{more}"), &browser.get(path));
    assert!(done.status < 400, "{path}: {}", done.body);

    let back = page.ask(&format!("GET {path}"), &browser.headers, "");
    let screen = browser.get(location(&back).unwrap_or_else(|| panic!("{path}: {}", back.body)));
    for unwanted in [NOTHING_DONE, "could not be done", r#"<form class="ask"#] {
        assert!(!screen.contains(unwanted), "{path}: {screen}");
    }
    text(&screen)
}

#[test]
fn back_after_an_action_on_one_message_shows_that_message() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    for key in ["sent", "failed"] {
        ended(world, key, "status=500", "ERROR");
    }
    for key in ["again", "told"] {
        ended(world, key, "status=400", "FAILED");
    }
    world.exits(0, &["pause"]);
    version(world, "a", 1);
    version(world, "b", 1);
    let correction = version(world, "b", 2);

    for (id, start, more, state) in [
        ("sent", r#"/settle[^"]*fate=sent"#, "", "Yes, it was sent."),
        (
            "failed",
            r#"/settle[^"]*fate=failed"#,
            "",
            "The vendor rejected it.",
        ),
        ("again", "/resend", "", "A resent copy is waiting"),
        ("told", "/handled", "", "marked it as handled"),
        ("a", "/hold", "", "It is on hold."),
        ("a", "/release", "", "Waiting to be sent."),
        (
            "a",
            "/reschedule",
            "&at=2030-01-01T10:00",
            "changed the time",
        ),
        ("a", "/now", "", "Waiting to be sent."),
        ("a", "/cancel", "", "Cancelled."),
        (&correction, "/replace", "", "Waiting to be sent."),
    ] {
        let path = link(&browser, &format!("/message?id={id}"), start);
        assert_has(&act_and_go_back(&page, &browser, &path, more), &[state]);
    }
}

#[test]
fn back_after_a_bulk_action_shows_its_list() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    let go_back = |path| act_and_go_back(&page, &browser, path, "");

    ended(world, "told", "status=400", "FAILED");
    assert_has(
        &go_back("/handled?problem=REJECTED"),
        &["Nothing needs attention"],
    );

    ended(world, "again", "status=400", "FAILED");
    world.exits(0, &["pause"]);
    assert_has(&go_back("/resend?problem=REJECTED"), &["No messages"]);

    version(world, "a", 1);
    for path in ["/release?show=HELD", "/cancel?show=HELD"] {
        world.exits(0, &["hold", "a"]);
        assert_has(&go_back(path), &["On hold", "No messages"]);
    }
}

#[test]
fn back_after_a_stop_a_start_or_an_opt_out_shows_the_result() {
    let page = Page::with(|_| {});
    let browser = page.log_in(&[]);
    let go_back = |path: &str, more| act_and_go_back(&page, &browser, path, more);

    for (path, state) in [
        ("/stop", "Start sending"),
        ("/start", "Stop sending"),
        ("/stop?to=gateway", "Stopped"),
        ("/start?to=gateway", "Ready"),
    ] {
        assert_has(&go_back(path, ""), &[state]);
    }

    let customer = "/opt-outs?number=01020000001";
    for (class, state) in [
        ("&class=ADVERTISING", "has opted out of advertising."),
        ("", "has opted out."),
    ] {
        let add = link(&browser, customer, "/opt-outs/add");
        assert_has(&go_back(&add, class), &[state]);
    }

    let lift = link(&browser, customer, "/opt-outs/lift");
    assert!(!go_back(&lift, "").contains("All messages"));
}

#[test]
fn a_refused_click_still_says_that_it_did_nothing() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    version(world, "a", 1);
    world.exits(0, &["hold", "a"]);
    let [one, all] = ["/release?id=a", "/release?show=HELD"];
    let questions = [one, all].map(|path| browser.get(path));

    world.exits(0, &["release", "a"]);
    let refused = confirm(&browser, one, &questions[0]);
    assert_has(&browser.get(location(&refused).unwrap()), &[NOTHING_DONE]);
    assert_has(&confirm(&browser, all, &questions[1]).body, &[NOTHING_DONE]);

    let question = browser.get("/hold?id=a");
    world.exits(0, &["cancel", "a"]);
    let refused = confirm(&browser, "/hold?id=a", &question);
    assert_has(&refused.body, &["That could not be done."]);
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn in_webkit_back_shows_neither_an_answered_question_nor_an_old_refusal() {
    let page = paused();
    let id = version(&page.world, "a", 1);
    let browser = sign_in(&page);
    let is_cancelled = || browser.is("document.title.startsWith('Cancelled')");

    page.visit(&browser, "/message?id=a&outdated=all");
    browser.wait_for(".outdated");
    browser.click("[href^='/cancel']");
    browser.wait_for("form.ask");
    browser.click(".ask .main");
    wait("it is cancelled", is_cancelled);
    assert_eq!(page.world.status(&id), "CANCELLED");

    browser.ask("window.isOld = true");
    browser.go_back();
    wait("Back shows the message", || {
        browser.is("!window.isOld") && is_cancelled()
    });

    browser.go_back();
    browser.wait_for("#verdict");
    assert!(browser.is("!document.querySelector('.outdated')"));
}
