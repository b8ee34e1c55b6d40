//! A count leads to exactly the messages that it counts.

use super::{Staff, await_report, copy_of, schedule, send, shop};
use crate::page::desk::upload;
use crate::support::wait;

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_card_of_holds_leads_to_its_own_messages() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let hold = |key: &str, note: &str| {
        let id = schedule(world, key, "0001");
        world.exits(0, &["hold", &id, "--note", note]);
    };

    // The five newest reasons have a card each, and the oldest four share one.
    for note in ["a", "b", "c", "d", "e", "f"] {
        hold(note, note);
    }
    schedule(world, "wrong", "0002");
    let correction = page.conflict_with("wrong");
    for number in 0..5 {
        hold(&format!("price:{number}"), "wrong price");
    }

    staff.open("/").press("Show all 4 messages");
    assert_eq!(staff.rows(), 4);
    staff.open("/cancel?show=HELD").sees("5 · wrong price");
    staff.sees("1 · A different message with the same key");

    staff.open("/").press("Show all 5 messages");
    let list = staff.browser.ask("location.pathname + location.search");
    let list = list.as_str().expect("a text");
    assert_eq!(staff.open(&format!("{list}&lang=ko")).rows(), 5);

    staff.open(&format!("{list}&lang=en")).press("Cancel all");
    staff.sees("Cancel 5 messages?").sees("5 · wrong price");
    staff.press("Cancel 5 messages").sees("5 messages will not");
    assert_eq!(world.count("CANCELLED"), 5);
    assert_eq!(world.status(&correction), "HELD");

    // With its messages gone, the link selects nothing instead of everything.
    assert_eq!(staff.open(list).rows(), 0);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn waiting_messages_are_told_from_scheduled_ones() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    world.exits(0, &["pause"]);
    schedule(world, "later", "0001");
    schedule(world, "later too", "0002");
    staff.open("/start").sees("2 due later").lacks("in order");

    send(world, "now", "0003", "PENDING");
    staff.open("/start").sees("1 waiting").sees("2 due later");
    staff.open("/").browser.click(".destinations a[href*=show]");
    staff.browser.wait_for(".list");
    assert_eq!(staff.rows(), 1);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_lists_figures_count_a_resent_row_once() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    world.faults(&["code=2000"]);
    upload(world, "flu", &[("Kim", "0001"), ("Lee", "0002")], &[]);
    wait("both are rejected", || world.count("FAILED") == 2);

    world.faults(&[]);
    let key = world.rows("inbox", "SELECT dedup_key FROM inbox LIMIT 1");
    world.exits(0, &["resend", &key]);
    await_report(world, &copy_of(world, &key));

    for state in ["Rejected", "Sent"] {
        staff.open("/batches?batch=flu").press(state);
        assert_eq!(staff.rows(), 1, "{state}");
    }
    staff.open("/batches?batch=flu&do=cancel");
    staff.sees("Find a customer in this list");
}
