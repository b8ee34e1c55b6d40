//! An action is offered if, and only if, it can be done, and one that changes nothing says so.

use std::time::Duration;

use super::{Staff, copy_of, report, schedule, send, shop};
use crate::support::wait;

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_held_message_can_get_another_time() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let id = schedule(world, "visit", "0001");
    staff.open("/message?id=visit").press("Put on hold");
    staff.press("Put this message on hold");
    world.skip(Duration::from_secs(2 * 3_600));

    staff.open("/message?id=visit").press("Send");
    staff.sees("Its time has passed").press("Change the time");
    staff.sees("It stays on hold.");
    staff.browser.ask("at.value = '2100-01-01T09:30'");
    staff.press("Change the time").sees("It is on hold.");
    staff.sees("changed the time from").sees("09:30");

    staff.press("Send").lacks("Its time has passed");
    staff.press("Send this message").sees("Waiting to be sent.");
    assert_eq!(world.requests(&id), 0);

    world.exits(0, &["cancel", &id]);
    for path in ["/hold", "/cancel", "/reschedule"] {
        staff.open(&format!("{path}?id={id}"));
        staff.sees("Cancelled. It will not be sent.");
    }
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn nothing_is_promised_after_a_cancelled_copy_or_an_opt_out() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    report(world, "off", "0401");
    send(world, "refuser", "0400", "FAILED");
    world.exits(0, &["pause"]);

    staff.open("/message?id=off").press("Send again");
    staff.sees("The phone was switched off").press("Send again");
    staff.press("Do not send").press("Cancel this message");
    assert_eq!(world.status(&copy_of(world, "off")), "CANCELLED");
    staff.search("01020000401").sees("resent copy was not sent");
    staff.lacks("Sent again since").open("/message?id=off");
    staff.sees("cancelled before it went").sees("Handled");

    let held = schedule(world, "held", "0400");
    world.exits(0, &["hold", &held]);
    world.exits(0, &["suppress", "add", "01020000400"]);
    staff.open("/message?id=refuser").sees("has opted out");
    staff.lacks("Send again").open("/resend?id=refuser");
    staff.sees("has opted out").lacks("One copy goes");
    for path in ["/", "/message?id=held"] {
        staff.open(path).sees("has opted out");
        assert!(
            !staff
                .browser
                .is("document.querySelector('[href^=\"/release\"]')")
        );
    }

    world.exits(0, &["suppress", "remove", "01020000400"]);
    staff.open("/message?id=refuser").sees("Send again");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_erasure_is_true_on_every_screen() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let id = send(world, "order", "0500", "ERROR");
    let erase = |number| staff.open("/erase").write("[name=number]", number);

    erase("010-2000-0509").press("Find messages");
    staff.sees("No message has this number.");
    staff.lacks("Erase permanently").press("Erase any traces");
    staff
        .sees("There was no message to erase.")
        .lacks("Erased.");

    let other = Staff::at(&page);
    other.open("/message?id=order").press("Show");
    other.sees("01020000500").sees("주문하신");
    other.browser.ask("getSelection().selectAllChildren(shown)");
    erase("010-2000-0500").press("Find messages");
    staff.press("Erase permanently").sees("Erased.");
    wait("the other page forgets", || {
        other.text().contains("Number erased")
    });
    other.lacks("01020000500").lacks("주문하신");

    staff.open("/message?id=order").sees("Record as not sent");
    staff.browser.click("[name=asked]");
    staff.press("Never received").sees("It was not sent.");
    staff.sees("answer: Never received").lacks("ejected");
    world.ends(&id, "FAILED", 1);
    staff.open("/").sees("Nothing needs attention");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_button_that_promises_to_send_nothing_sends_nothing() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let id = send(world, "order", "0500", "ERROR");
    world.exits(0, &["suppress", "add", "01020000500"]);

    staff.open("/message?id=order").sees("Record as skipped");
    staff.browser.click("[name=asked]");
    world.exits(0, &["suppress", "remove", "01020000500"]);
    staff.press("Never received").sees("Nothing was recorded");
    world.ends(&id, "ERROR", 1);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_bulk_action_says_what_it_cannot_take() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    for key in ["a", "b"] {
        world.exits(0, &["hold", &schedule(world, key, "0001")]);
    }

    staff
        .open("/cancel?show=HELD&q=0001")
        .sees("another customer");
    world.exits(0, &["release", "a", "--now"]);
    staff.press("Cancel 2 messages").sees("1 left unchanged");
    staff.sees("may have been sent");

    // Only a release by its ID sends the original of a corrected number.
    let original = schedule(world, "visit", "0002");
    world.insert_with("visit", &[("recipient", "'01020000003'")]);
    wait("it is held", || world.status(&original) == "HELD");
    staff
        .open("/list?show=HELD&q=01020000002")
        .lacks("Send all");
    world.exits(1, &["release", "--all", "--to", "01020000002", "--yes"]);
    staff
        .open(&format!("/message?id={original}"))
        .lacks("decided");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_advertisement_shows_the_time_at_which_it_goes() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let due = (world.now_ms() + 3_600_000).to_string();
    let payload = r#"'{"type":"sms","content":{"sms":{"message":"(광고) Sale 080-123-4567"}}}'"#;
    let columns = [
        ("class", "'ADVERTISING'"),
        ("not_before_ms", &due),
        ("payload", payload),
    ];
    let id = world.insert_with("sale", &columns);
    wait("it is ingested", || world.status(&id) == "PENDING");

    for _ in 0..2 {
        staff.open("/message?id=sale").press("Change the time");
        staff.browser.ask("at.value = '2100-01-01T23:00'");
        staff.press("Change the time").sees("Advertising");
        staff.sees("2 Jan").sees("08:00");
    }
    assert_eq!(staff.text().matches("changed the time").count(), 1);
}

/// Presses Back, and waits for a screen with this text that is no question.
#[track_caller]
fn go_back_to(staff: &Staff<'_>, expected: &str) {
    staff.browser.go_back();
    let is_there = format!(
        "!document.querySelector('form.ask') && document.querySelector('main')?.innerText.includes('{expected}')"
    );
    wait(expected, || staff.browser.is(&is_there));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn back_skips_an_answered_question_although_a_colleague_has_undone_the_action() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let [a, b, c, d] = ["0001", "0002", "0003", "0004"].map(|key| schedule(world, key, key));

    staff.open(&format!("/message?id={a}")).press("Put on hold");
    staff.press("Put this message on hold");
    world.exits(0, &["release", &a]);
    go_back_to(&staff, "What happened");

    world.exits(0, &["hold", &a, &b]);
    staff.open("/list?show=HELD").press("Cancel all");
    staff.press("Cancel 2 messages").open("/");
    world.exits(0, &["hold", &c, &d]);
    go_back_to(&staff, "Cancel all");
    staff.browser.go_back();
    staff.browser.wait_for("main:not(:has(form.ask))");
    assert_eq!(world.status(&c), "HELD");

    // A new click still asks, and so does Back to a question that was not answered.
    staff.open("/list?show=HELD").press("Cancel all").open("/");
    staff.browser.go_back();
    staff.browser.wait_for("form.ask");
    staff.press("Cancel 2 messages");
    assert_eq!(world.status(&c), "CANCELLED");

    world.exits(0, &["pause"]);
    staff.open("/start").press("Start sending");
    world.exits(0, &["pause", "--note", "wrong text"]);
    go_back_to(&staff, "wrong text");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn back_shows_the_opt_outs_as_they_are_now() {
    let page = shop();
    let staff = Staff::at(&page);
    staff.open("/opt-outs?number=01020000001");
    staff.sees("has not opted out");
    staff.press("Add a number").press("Add the opt-out");

    go_back_to(&staff, "has opted out");
    go_back_to(&staff, "has opted out");
}
