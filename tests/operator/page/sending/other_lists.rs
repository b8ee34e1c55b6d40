//! What the page says about other lists, before an upload and before a cancellation.

use super::{MEMBERS, Screen, korean_owner, owner, remind, shop, upload_new, visits, wait_for};

#[test]
fn a_second_class_goes_without_the_shared_family_and_cancelling_the_first_names_it() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let schedule = |name: &str, csv: &str| {
        let form = upload_new(&browser, csv).write("Class on Saturday", "notice");
        form.set("batch", name).set("at", "15:00").next()
    };
    schedule("first", MEMBERS).press("confirm");

    let second = MEMBERS.replace("0001", "0004").replace("0002", "0005");
    let preview = schedule("second", &second).says("Schedule 2 messages?");
    assert!(preview.under("because of another list").contains("Cho"));
    preview.press("confirm");
    wait_for(world, "PENDING", "1 2 3 4 5");
    assert_eq!(
        world.rows("inbox", "SELECT count(*) FROM unused_input"),
        "0"
    );

    let cancel = |digit| {
        let sql = format!("SELECT message_id FROM inbox WHERE phone GLOB '*{digit}'");
        Screen::open(
            &browser,
            &format!("/cancel?id={}", world.rows("inbox", &sql)),
        )
    };
    cancel(1).lacks("their messages: second");
    cancel(3).says("their messages: second");
    let all = "/batches?batch=first&do=cancel";
    Screen::open(&browser, all).says("their messages: second");
    Screen::open(&korean_owner(&page), all).says("명단이 있습니다: second");
}

#[test]
fn a_new_sheet_with_a_moved_booking_says_that_it_holds_the_old_reminder() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);

    let moved = visits(world).replacen("14:00", "16:00", 1);
    let form = upload_new(&browser, &moved).click("new").next();
    let form = form.write("See you, #{Name}", "notice");
    form.next()
        .says("wait in the list members are put on hold")
        .press("confirm");

    wait_for(world, "HELD", "1");
    wait_for(world, "PENDING", "1 2 3");
}
