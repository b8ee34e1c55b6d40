//! What a message's page and a search say agrees with what has happened, and with what will.

use super::super::confirmations::{assert_has, paused, version};
use super::super::desk::{korean, text};
use super::{Page, report, schedule, send, shop};
use crate::support::wait;

#[test]
fn never_received_says_now_only_if_the_message_goes_at_once() {
    let page = Page::with(|_| {});
    let (world, browser) = (&page.world, page.log_in(&[]));
    let lose = |key: &str, kind| {
        world.faults(&["status=500"]);
        world.ends(&world.insert_with(key, &[("kind", kind)]), "ERROR", 1);
        world.faults(&[]);
        world.ends(&world.insert(&format!("after {key}")), "SENT", 1);
    };
    let story = |key: &str| browser.get(&format!("/message?id={key}"));

    lose("other", "'COUPON'");
    for key in ["a", "b", "c"] {
        lose(key, "'VISIT'");
    }
    let warning = "earlier messages of this kind have unknown outcomes";
    assert_has(&story("a"), &[warning, "Send again<"]);
    assert_has(&korean(&browser, "/message?id=a"), &["늦어질 수 있습니다"]);
    assert_has(&story("other"), &["Send again now"]);

    let later = (world.now_ms() + 3_600_000).to_string();
    let id = world.insert_with("later", &[("kind", "'VISIT'"), ("not_before_ms", &later)]);
    wait("it is ingested", || world.status(&id) == "PENDING");
    assert_has(&text(&browser.get("/now?id=later")), &[warning]);

    world.exits(0, &["pause"]);
    assert_has(
        &story("other"),
        &["until sending is started", "Send again<"],
    );
}

#[test]
fn the_heading_of_a_search_counts_as_its_tab_does() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let search = "/list?q=01020000401";
    report(world, "off", "0401");
    assert_has(&browser.get(search), &["1 of 1 not delivered.", "Sent 1"]);

    world.faults(&[]);
    report(world, "on", "0401");
    assert_has(
        &browser.get(search),
        &["2 of 2 sent, 1 not delivered.", "Sent 2"],
    );
    assert_has(&korean(&browser, search), &["2건 발송, 그중 1건 미도착"]);
}

#[test]
fn send_again_beside_a_vendors_opt_out_says_what_that_covers() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    report(world, "notice", "0431");
    report(world, "off", "0401");
    wait("it is listed", || {
        world.rows("outbox", "SELECT count(*) FROM suppress") == "1"
    });

    for path in ["/message?id=notice", "/resend?id=notice"] {
        assert_has(
            &browser.get(path),
            &["covers only advertising", "Send again"],
        );
        assert_has(&korean(&browser, path), &["광고에만 적용"]);
    }
    assert!(!browser.get("/message?id=off").contains("on record"));

    world.exits(
        0,
        &[
            "suppress",
            "remove",
            "01020000431",
            "--class",
            "ADVERTISING",
        ],
    );
    assert_has(
        &browser.get("/message?id=notice"),
        &["No opt-out on record"],
    );

    world.exits(0, &["suppress", "add", "01020000431"]);
    let story = browser.get("/message?id=notice");
    assert!(
        !story.contains("on record") && !story.contains("/resend"),
        "{story}"
    );
}

#[test]
fn a_history_has_one_step_for_how_an_unsent_message_ended() {
    let page = shop();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let history = |query: &str| {
        let html = browser.get(&format!("/message?{query}"));
        let (_, rest) = html.split_once("<ol>").expect("a history");
        rest.split_once("</ol>").expect("its end").0.to_owned()
    };

    world.exits(0, &["suppress", "add", "01020000001"]);
    send(world, "blocked", "0001", "SKIPPED");
    world.exits(0, &["suppress", "remove", "01020000001"]);
    assert_has(
        &history("id=blocked"),
        &["Skipped<small>The customer has opted out"],
    );
    assert_has(
        &history("id=blocked&lang=ko"),
        &["제외<small>수신을 거부한"],
    );

    let deadline = (world.now_ms() - 1_000).to_string();
    let late = world.insert_with(
        "late",
        &[("expires_at_ms", &deadline), ("payload", super::TEXT)],
    );
    world.ends(&late, "EXPIRED", 0);
    assert_has(&history("id=late"), &["Expired<small>"]);

    world.exits(0, &["cancel", &schedule(world, "dropped", "0002")]);
    assert_eq!(history("id=dropped").matches("<li>").count(), 2);
}

#[test]
fn a_correction_of_a_cancelled_message_has_one_button_that_sends() {
    let page = paused();
    let (world, browser) = (&page.world, page.log_in(&[]));
    let original = version(world, "a", 1);
    let correction = version(world, "a", 2);
    let story = || browser.get(&format!("/message?id={correction}"));
    assert_has(&story(), &["Send this one instead", "Send this one too"]);

    world.exits(0, &["cancel", &original]);
    assert_has(&story(), &["Send this one instead"]);
    assert!(!story().contains("Send this one too"));

    browser.post("/replace", &format!("id={correction}"));
    assert_eq!(world.status(&correction), "PENDING");
}
