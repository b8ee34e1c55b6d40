//! The preview tells the truth about who gets what, and when.

use std::time::Duration;

use super::workbook::workbook;
use super::{
    CONSENTS, MEMBERS, NO_MESSAGE, Screen, korean_owner, owner, queued, refuse_advertising, remind,
    shop, shop_at, upload, upload_again, upload_new, visits, wait_for,
};
use crate::page::desk::HOUR;

const STILL_GOES: &str = "Customers whose earlier message still goes";

#[test]
fn a_notice_counts_the_customers_who_refused_advertising() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    refuse_advertising(world, "010-2000-0002");
    world.exits(0, &["suppress", "add", "010-2000-0003"]);

    let notice = upload(&browser, MEMBERS).write("20% off", "notice").next();
    assert!(
        notice
            .gist()
            .ends_with("Includes 1 who refused advertising")
    );
    assert!(
        notice
            .under(NO_MESSAGE)
            .contains("Cho: The number is on the opt-out list")
    );
    let notice = notice.says("1 of these customers has refused advertising");
    let korean = korean_owner(&page);
    let preview = upload(&korean, MEMBERS).write("할인", "notice").next();
    preview.says("광고 수신 거부 고객 1명 포함");

    let advertisement = notice.press("edit").advertise().next();
    assert_eq!(advertisement.gist(), "1 message · Now · Advertising");
    assert!(advertisement.under(NO_MESSAGE).contains("Bob, Cho"));
}

#[test]
fn a_row_that_keeps_its_message_has_a_heading_of_its_own() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = "Name,Phone,Doctor\nAnn,010-2000-0001,Kim\nBob,010-2000-0002,Lee\n";
    let form = upload(&browser, csv).write("Closed on Friday", "notice");
    form.set("at", "15:00").next().press("confirm");
    wait_for(world, "PENDING", "1 2");

    let more = format!("{csv}Cho,010-2000-0003,Kim\nDan,010-2000-0004,Lee\n");
    let form = upload_again(&browser, &more).click("notice");
    let preview = form.set("conditions", "Doctor=Kim").next();

    assert!(preview.under(STILL_GOES).contains("Bob"));
    let unsent = preview.under(NO_MESSAGE);
    assert!(
        unsent.contains("Dan") && !unsent.contains("Bob"),
        "{unsent}"
    );
    preview.press("confirm");
    wait_for(world, "PENDING", "1 2 3");
}

#[test]
fn a_hidden_row_keeps_its_reminder_unless_it_says_cancelled() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);
    let at = format!("{} 14:00", super::day(world, 5));
    let sheet = format!(
        "Name,Phone,Visit,Status\nAnn,010-2000-0001,{at}\n~Bob,010-2000-0002,{at}\n~Cho,010-2000-0003,{at},Cancelled\n"
    );

    let first = Screen::open(&browser, "/send?batch=members");
    let form = first.with_file("members.xlsx", workbook(&[("Week", &sheet)]));
    let preview = form.next().lacks(NO_MESSAGE);

    assert!(
        preview
            .under(STILL_GOES)
            .ends_with("Bob: The row is hidden.")
    );
    preview.says("will be cancelled").press("confirm");
    wait_for(world, "PENDING", "1 2");
}

#[test]
fn a_customer_whose_message_an_update_cancels_does_not_keep_it() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let form = upload(&browser, CONSENTS).write("Sale", "advertising");
    let form = form.click("Consent=Y").set("at", "15:00");
    form.next().press("confirm");
    wait_for(world, "PENDING", "1 3");

    let withdrawn = CONSENTS.replace("0003,Y", "0003,N");
    let preview = upload_again(&browser, &withdrawn).next();

    let preview = preview.lacks(STILL_GOES).says("will be cancelled");
    assert!(preview.gist().starts_with("1 change"));
    preview.press("confirm");
    wait_for(world, "PENDING", "1");
}

#[test]
fn reminders_that_another_list_has_are_not_said_to_be_missing() {
    let page = shop();
    let browser = owner(&page);
    remind(&page, &browser);

    let question = upload(&browser, &visits(&page.world));
    let preview = question.click("like:members").next().next();

    assert!(
        preview
            .under("because of another list")
            .contains("Ann, Bob, Cho")
    );
    preview.lacks(NO_MESSAGE);
}

#[test]
fn the_headline_names_a_list_that_went_to_these_customers_today() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let form = upload(&browser, MEMBERS).write("Closed on Friday", "notice");
    form.next().press("confirm");
    wait_for(world, "SENT", "1 2 3");
    world.skip(2 * HOUR);
    let headline = |browser, csv: &str| {
        let form = upload_new(browser, csv).write("No business on Friday", "notice");
        form.next().headline()
    };

    let said = headline(&browser, MEMBERS);
    assert!(
        said.starts_with("“members” went to 3 of these customers today at 11:0"),
        "{said}"
    );
    let korean = korean_owner(&page);
    assert!(headline(&korean, MEMBERS).contains("3명에게 ‘members’ 명단을 이미 보냈습니다"));

    let others = MEMBERS.replace("0002", "0012").replace("0003", "0013");
    assert_eq!(headline(&browser, &others), "Send 3 messages now?");
    world.skip(22 * HOUR);
    assert_eq!(headline(&browser, MEMBERS), "Send 3 messages now?");
}

#[test]
fn the_headline_names_a_list_that_still_waits_for_these_customers() {
    let page = shop_at(22);
    let browser = owner(&page);
    let form = upload(&browser, MEMBERS).write("20% off!", "advertising");
    form.next().press("confirm");

    let again = upload_new(&browser, MEMBERS).write("20% off!!", "advertising");
    let said = again.next().headline();
    assert!(
        said.starts_with("“members” is already waiting to go to 3"),
        "{said}"
    );
}

#[test]
fn no_warning_is_folded() {
    let page = shop_at(22);
    let browser = owner(&page);
    let csv = format!("{MEMBERS}Dan,02-2000-0004\n");

    let preview = upload(&browser, &csv).write("Closed", "notice").next();

    let unfolded = preview.part("<main>", "<details");
    assert!(
        unfolded.contains("at night") && unfolded.contains("landline"),
        "{unfolded}"
    );
}

#[test]
fn advertising_at_night_shows_the_time_at_which_it_goes() {
    let page = shop_at(22);
    let browser = owner(&page);

    let preview = upload(&browser, MEMBERS)
        .write("Sale", "advertising")
        .next();
    assert_eq!(preview.headline(), "Schedule 3 messages?");
    assert!(
        preview.gist().ends_with("08:00 · Advertising"),
        "{}",
        preview.gist()
    );

    let form = Screen::open(&browser, "/compose").set("number", "010-2000-0001");
    let form = form.set("text", "Sale").set("at", "");
    form.next().says("would go out at night");
    let single = form.advertise().next().says("Schedule this message?");
    single.says("08:00").lacks("would go out at night");
}

#[test]
fn a_success_page_follows_only_the_text_that_was_confirmed() {
    for csv in [MEMBERS, "Phone\n010-2000-0001\n"] {
        let page = shop();
        let (world, browser) = (&page.world, owner(&page));
        let count = csv.lines().count() as i64 - 1;
        let tab = |text, class| upload(&browser, csv).write(text, class).next();
        let first = tab("Closed on Friday", "notice");
        let second = tab("Closed on Monday", "notice");
        let third = tab("Closed on Friday", "advertising");

        first.press("confirm").says("Find a customer in this list");
        first.press("confirm").says("Find a customer in this list");
        third.press("confirm").says("Your text was not sent");
        let refused = second.press("confirm").says("Your text was not sent");
        assert_eq!((refused.status, queued(world)), (409, count));

        world.skip(Duration::from_secs(60));
        refused.next().says("Closed on Monday").press("confirm");
        assert_eq!(queued(world), 2 * count);
    }
}
