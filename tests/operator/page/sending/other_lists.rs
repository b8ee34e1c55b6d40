//! What the page says about other lists, before an upload and before a cancellation.

use super::{
    MEMBERS, Screen, korean_owner, owner, remind, shop, upload_again, upload_new, visits, wait_for,
};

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

#[test]
fn a_list_whose_rows_were_left_to_a_cancelled_one_says_so_until_it_is_uploaded_again() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let second = MEMBERS.replace("0001", "0004").replace("0002", "0005");
    for (name, csv) in [("first", MEMBERS), ("members", &second)] {
        let form = upload_new(&browser, csv).write("Class on Saturday", "notice");
        form.set("batch", name)
            .set("at", "15:00")
            .next()
            .press("confirm");
    }
    wait_for(world, "PENDING", "1 2 3 4 5");
    let list = || Screen::open(&browser, "/batches?batch=members");
    list()
        .says("left to the list first")
        .lacks("upload this list again")
        .lacks("resend");

    world.exits(0, &["cancel", "--batch=first"]);
    list().says("upload this list again");
    let home = Screen::open(&browser, "/").says("Upload again");
    home.lacks("could not be queued").lacks("both texts");

    upload_again(&browser, &second).next().press("confirm");
    wait_for(world, "PENDING", "3 4 5");
    list().lacks("upload this list again");
}

#[test]
fn a_file_that_belongs_under_another_name_has_a_button_for_that() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let form = |csv: &str| upload_new(&browser, csv).write("Class on Saturday", "notice");
    form(MEMBERS).set("at", "15:00").next().press("confirm");
    wait_for(world, "PENDING", "1 2 3");

    let refused = form(&format!("{MEMBERS}Dan,010-2000-0004\n")).next();
    // Enter must preview what was typed, and not drop it.
    assert!(refused.html.find(">Preview<").unwrap() < refused.html.find("name=\"which\"").unwrap());
    let added = refused.says("Add this file to “members”").press("which");
    assert_eq!(added.values("update"), [""; 0]);
    added.next().says("Schedule 1 message?").press("confirm");
    wait_for(world, "PENDING", "1 2 3 4");
}

#[test]
fn a_preview_that_another_list_has_outdated_says_so_in_korean() {
    let page = shop();
    let browser = korean_owner(&page);
    let preview = |name: &str| {
        upload_new(&browser, MEMBERS)
            .write("휴강", "notice")
            .set("batch", name)
            .next()
    };
    let stale = preview("second");
    preview("first").press("confirm");
    wait_for(&page.world, "SENT", "1 2 3");

    stale.press("confirm").says("다른 명단이 바뀌어");
}

#[test]
fn after_a_rewording_home_says_that_an_upload_sends_both_texts() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let second = MEMBERS.replace("0001", "0004").replace("0002", "0005");
    for (name, csv) in [("members", MEMBERS), ("second", &second)] {
        let form = upload_new(&browser, csv).write("No class on Friday", "notice");
        form.set("batch", name)
            .set("at", "15:00")
            .next()
            .press("confirm");
    }
    let reworded = upload_again(&browser, MEMBERS).write("Class A takes place", "notice");
    reworded.next().says("upload second again").press("confirm");

    let home = Screen::open(&browser, "/").says("will get both texts");
    assert!(home.html.contains("href=\"/send?batch=second\""));
    Screen::open(&korean_owner(&page), "/").says("두 내용을 모두 받습니다");
    let again = Screen::open(&browser, "/send?batch=second").with_file("second.csv", &second);
    again.next().press("confirm");
    wait_for(world, "PENDING", "1 2 3 3 4 5");
    Screen::open(&browser, "/").lacks("Upload again");
}
