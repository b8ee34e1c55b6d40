//! A preview and a list's page give the time of the first message that will go, or say why none will.

use super::{
    CONSENTS, MEMBERS, Screen, day, owner, remind, shop, shop_at, upload, upload_again, visits,
    wait_for,
};
use crate::page::desk::HOUR;
use crate::page::lists::in_seoul;
use crate::support::{World, wait};

/// Ten o'clock in some days, as a preview writes it.
fn morning(world: &World, days: i64) -> String {
    let day = in_seoul(world.now_ms() + days * 86_400_000);
    day.strftime("%a %-d %b 10:00").to_string()
}

#[test]
fn an_update_gives_the_time_of_its_own_changes() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);
    let moved = |count| visits(world).replacen(&day(world, 5), &day(world, 9), count);

    let gist = upload_again(&browser, &moved(1)).next().gist();
    assert_eq!(gist, format!("1 change · {} · Notice", morning(world, 8)));

    world.exits(0, &["hold", "--batch", "members"]);
    let gist = upload_again(&browser, &moved(3)).next().gist();
    assert_eq!(gist, "3 changes · On hold · Notice");
}

#[test]
fn a_held_rows_past_time_is_not_the_lists_time() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = visits(world).replacen(&day(world, 5), &day(world, 2), 1);
    upload(&browser, &csv)
        .write("Soon", "notice")
        .next()
        .press("confirm");
    wait_for(world, "PENDING", "1 2 3");
    let list = || Screen::open(&browser, "/batches?batch=members");
    list().says("Scheduled from");

    world.exits(0, &["hold", "--batch", "members", "--to", "010-2000-0001"]);
    world.skip(24 * HOUR);
    list().says("Scheduled for").lacks("Scheduled from");
}

#[test]
fn an_advertisement_from_the_evening_says_when_it_goes() {
    let page = shop_at(22);
    let (world, browser) = (&page.world, owner(&page));
    upload(&browser, MEMBERS)
        .write("Sale", "advertising")
        .next()
        .press("confirm");

    world.hurry("it waits for the morning", || {
        let list = Screen::open(&browser, "/batches?batch=members");
        let line = list.part("Next message", "</p>");
        line.contains("Will be sent at") && line.contains("08:00")
    });
}

#[test]
fn a_list_that_waits_for_the_clock_says_so() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    world.write("steady", "86400000");
    world.set_clock_off(world.clock_off() + 2 * 3_600_000);

    let form = upload(&browser, MEMBERS).write("Sale", "advertising");
    form.next().press("confirm");

    wait("the list names the clock", || {
        let list = Screen::open(&browser, "/batches?batch=members");
        list.part("Next message", "</p>").contains("clock")
    });
}

#[test]
fn the_rows_that_a_tick_leaves_out_are_counted_in_the_results() {
    for (csv, is_counted) in [
        (CONSENTS, true),
        (&*CONSENTS.replace(",N\n", ",Y\n"), false),
    ] {
        let page = shop();
        let browser = owner(&page);
        let form = upload(&browser, csv).write("Closed", "notice");
        let list = form.click("Consent=Y").next().press("confirm");

        for text in [list.text(), browser.get("/download?batch=members")] {
            assert_eq!(text.contains("left out 1 row"), is_counted, "{text}");
            assert!(!text.contains("left out 0"), "{text}");
        }
    }
}

#[test]
fn the_page_asks_for_the_order_of_an_ambiguous_date_and_remembers_it() {
    const QUESTION: &str = "Does the day or the month come first?";
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    upload(&browser, &visits(world)).lacks(QUESTION);

    let csv = visits(world).replace(&day(world, 5), "06/04/2100");
    let form = upload(&browser, &csv)
        .says(QUESTION)
        .write("Soon", "notice");
    let preview = form.next().says(QUESTION).click("day-first").next();
    preview.says("5 Apr").press("confirm");
    assert_eq!(
        upload_again(&browser, &csv).values("date_order"),
        ["day-first"]
    );
}
