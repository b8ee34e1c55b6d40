//! The page asks what it cannot know, inherits only what is safe, and changes no answer.

use std::io::{Read, Write};

use super::workbook::workbook;
use super::{
    CONSENTS, MEMBERS, NO_MESSAGE, Screen, day, korean_owner, owner, queued, refuse_advertising,
    remind, shop, upload, upload_again, upload_new, visits, wait_for,
};
use crate::page::desk::HOUR;

const NONE: [&str; 0] = [];

#[test]
fn a_new_list_needs_its_class() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));

    let form = upload(&browser, MEMBERS).set("text", "20% off");
    assert_eq!(form.values("class"), NONE);
    let form = form.next().says("Choose whether this is advertising");
    assert_eq!((form.status, form.values("text")), (422, vec!["20% off"]));
    let korean = korean_owner(&page);
    let asked = upload(&korean, MEMBERS).set("text", "할인").next();
    asked.says("광고인지 안내인지 선택");

    let preview = form.click("notice").next();
    assert_eq!(preview.gist(), "3 messages · Now · Notice");
    let form = preview.press("edit");
    assert_eq!(form.values("class"), ["notice"]);
    let preview = form.advertise().next().says("(광고)Shop");
    assert_eq!(preview.gist(), "3 messages · Now · Advertising");
    assert_eq!(preview.press("edit").values("class"), ["advertising"]);

    // A column of dates does not make a discount a reminder.
    let form = upload(&browser, &visits(world)).set("text", "20% off on #{Visit}");
    let form = form.next().says("Choose whether this is advertising");
    assert!(
        form.click("notice")
            .next()
            .gist()
            .ends_with("10:00 · Notice")
    );
}

#[test]
fn a_marked_or_earlier_advertisement_needs_no_choice() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    refuse_advertising(world, "010-2000-0002");

    let marked = upload(&browser, MEMBERS).set("text", "(광고) Sale");
    let marked = marked.set("consent", "*").next();
    assert_eq!(marked.gist(), "2 messages · Now · Advertising");
    let form = upload(&browser, MEMBERS).write("20% off\nall week", "advertising");
    form.next().press("confirm");
    wait_for(world, "SENT", "1 3");
    world.skip(24 * HOUR);

    let inherited = upload(&browser, MEMBERS);
    assert_eq!(inherited.values("text"), ["20% off\nall week"]);
    assert_eq!(inherited.values("class"), ["advertising"]);

    let typed = upload_new(&browser, MEMBERS).set("text", "20% off all week");
    let typed = typed.set("consent", "*");
    assert_eq!(typed.next().gist(), "2 messages · Now · Advertising");
    let as_notice = typed.clone().click("notice").next();
    as_notice.says("The list members has the text of row 2 as advertising");
    let other = typed.set("text", "We are closed");
    other.next().says("Choose whether this is advertising");
}

#[test]
fn send_regardless_is_not_inherited_and_excludes_ticks() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let form = upload(&browser, CONSENTS).write("Closed today", "notice");
    form.click("ignored").next().press("confirm");
    wait_for(world, "SENT", "1 2 3");
    assert_eq!(
        upload_again(&browser, CONSENTS).values("ignored"),
        ["Consent", ""]
    );

    let form = upload(&browser, CONSENTS);
    assert_eq!(form.values("text"), ["Closed today"]);
    assert_eq!(form.values("ignored"), [""]);
    assert_eq!(form.values("class"), NONE);

    let both = form.write("Sale", "advertising").click("Consent=Y");
    let form = both.click("ignored").next().says("either tick the values");
    assert_eq!(form.values("ignored"), [""]);
    let preview = form.next();
    assert!(preview.under(NO_MESSAGE).contains("Bob"));
    preview.press("confirm");
    wait_for(world, "SENT", "1 1 2 3 3");
    assert_eq!(upload(&browser, CONSENTS).values("sends"), ["Consent=Y"]);
}

#[test]
fn a_new_list_inherits_no_tick_for_a_refusal() {
    let page = shop();
    let browser = owner(&page);
    let csv = "Name,Phone,Status\nAnn,010-2000-0001,Active\nBob,010-2000-0002,unsubscribed\n";
    let form = upload(&browser, csv).write("We have noted it", "notice");
    form.click("Status=unsubscribed").next().press("confirm");
    wait_for(&page.world, "SENT", "1 2");

    let form = upload(&browser, csv).says("where Status is “unsubscribed”?");
    assert_eq!(form.values("sends"), ["Status=Active"]);
}

#[test]
fn the_page_asks_whether_a_known_sheet_is_an_update() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);

    let question = upload_new(&browser, &visits(world));
    let question = question.says("Update “members”, or start a new list?");
    assert_eq!(question.values("which"), NONE);
    question.next().says("or start a new list?");
    upload(&korean_owner(&page), &visits(world)).says("고칠까요, 새 명단으로");

    let update = question.clone().click("again:members").next();
    assert_eq!(update.values("update"), ["on"]);
    update.next().says("Nothing new to send.");

    // The reminders do not become the notice, whichever answer leads to it.
    let notice = |form: Screen<'_>| {
        let form = form.set("at_columns", "").write("Closed today", "notice");
        let preview = form.next();
        if preview.status == 200 {
            preview.press("confirm");
        }
        preview.text()
    };
    assert!(notice(update.clone()).contains("For a notice to everybody, start a new list"));
    assert_eq!(update.press("which").values("update"), NONE);
    assert!(notice(question.click("new").next()).contains("Send 3 messages now?"));
    wait_for(world, "SENT", "1 2 3");
    let reminders =
        "SELECT count(*) FROM inbox WHERE status = 'PENDING' AND payload LIKE '%See you%'";
    assert_eq!(world.ask("inbox", reminders), Some(3));

    let next_week = visits(world).replace(&day(world, 5), &day(world, 12));
    upload(&browser, &next_week).says("Check the columns and the text");
}

#[test]
fn times_are_inherited_only_with_appointments() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let form = upload(&browser, &visits(world)).write("Soon", "notice");
    let form = form.set("before", "2d").set("time_of_day", "09:30");
    form.next().press("confirm");

    let form = upload(&browser, MEMBERS).write("We are closed this afternoon", "notice");
    assert_eq!(form.next().gist(), "3 messages · Now · Notice");

    let next_week = visits(world).replace(&day(world, 5), &day(world, 12));
    let form = upload(&browser, &next_week);
    assert_eq!(form.values("before"), ["2d"]);
    assert_eq!(form.values("time_of_day"), ["09:30"]);
}

#[test]
fn a_column_of_consent_dates_has_ticks_that_survive_back() {
    let page = shop();
    let browser = korean_owner(&page);
    let csv = "이름,휴대폰,마케팅 동의일\n가람,010-2000-0001,2024-03-02\n나래,010-2000-0002,\n다온,010-2000-0003,2025-11-20\n";

    let form = upload(&browser, csv).says("(값이 있음) 2행 (빈칸) 1행");
    let form = form.write("할인", "advertising");
    form.next().says("수신 동의 여부로 보입니다");

    let ticked = form.clone().click("마케팅 동의일!=");
    for form in [ticked, form.set("conditions", "마케팅 동의일!=")] {
        let back = form.next().press("edit");
        assert_eq!(back.values("sends"), ["마케팅 동의일!="]);
        let preview = back.next();
        assert_eq!(preview.gist(), "메시지 2건 · 지금 · 광고");
        assert!(preview.under("보내지 않는 고객").contains("나래"));
    }
}

#[test]
fn a_typed_condition_on_consent_survives_back() {
    let page = shop();
    let browser = owner(&page);
    let form = upload(&browser, CONSENTS).write("Sale", "advertising");

    let back = form.set("conditions", "Consent!=N").next().press("edit");

    assert_eq!(back.values("conditions"), ["Consent!=N"]);
    back.next().says("Send 2 messages now?");
}

#[test]
fn a_text_without_a_variable_is_remembered_for_several_numbers() {
    for (csv, remembered) in [(MEMBERS, "Closed today"), ("Phone\n010-2000-0001\n", "")] {
        let page = shop();
        let browser = owner(&page);
        let form = upload(&browser, csv).write("Closed today", "notice");
        form.next().press("confirm");

        assert_eq!(upload_again(&browser, csv).values("text"), [remembered]);
    }
}

#[test]
fn another_sheet_has_its_own_conditions() {
    let page = shop();
    let browser = owner(&page);
    let orders = "Name,Phone,Status\nDan,010-2000-0004,Paid\n";
    let file = workbook(&[("Orders", orders), ("Members", MEMBERS)]);
    let form = Screen::open(&browser, "/send").with_file("shop.xlsx", file);
    let form = form.write("Closed today", "notice");
    assert_eq!(form.values("sends"), ["Status=Paid"]);
    form.next().says("Send 1 message now?");

    let form = form.set("sheet", "Members").press("edit").says("Cho");

    assert_eq!(form.values("conditions"), [""]);
    form.next()
        .says("Send 3 messages now?")
        .says("Closed today");
}

#[test]
fn dates_of_expiry_are_not_proposed_as_appointments() {
    let page = shop();
    let browser = owner(&page);

    for (heading, proposed) in [("Expires", ""), ("유효기간", ""), ("Visit", "Visit")] {
        let form = upload(&browser, &visits(&page.world).replace("Visit", heading));
        assert_eq!(form.values("at_columns"), [proposed, ""]);
    }
    let form = upload(&browser, &visits(&page.world).replace("Visit", "Expires"));
    let form = form
        .set("at_columns", "Expires")
        .write("Use it soon", "notice");
    form.next().says("Schedule 3 messages?");
}

#[test]
fn an_update_cannot_be_renamed() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);
    let form = upload_again(&browser, &visits(world));
    assert!(form.html.contains("required readonly"));

    let renamed = form.clone().set("batch", "other").next();

    let renamed = renamed.says("There is no list “other” to update");
    renamed.lacks("every row will be sent");
    form.next().says("Nothing new to send.");
    assert_eq!(queued(world), 3);
}

#[test]
fn a_file_that_is_far_too_large_gets_a_page_in_the_users_language() {
    let page = shop();
    let response = |cookies: &str| {
        let mut stream = std::net::TcpStream::connect(page.address).unwrap();
        let head = format!(
            "POST /send HTTP/1.1\r\nHost: {}\r\n{cookies}Content-Length: 20000000\r\n\
             Content-Type: multipart/form-data; boundary=x\r\n\r\n",
            page.address
        );
        stream.write_all(head.as_bytes()).unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 413"), "{response}");
        response
    };

    assert!(response(&owner(&page).headers).contains("The file is larger than 10 MiB. Split it."));
    assert!(response(&korean_owner(&page).headers).contains("나누어 올려 주세요"));
    assert!(!response("").contains("<html"));
}

#[test]
fn a_text_that_does_not_tell_of_the_appointments_counts_those_who_have_refused() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    refuse_advertising(world, "010-2000-0001");

    let form = upload(&browser, &visits(world)).set("text", "20% off");
    let asked = form.next().says("Choose whether this is advertising");
    let gist = asked.click("notice").next().gist();
    assert!(gist.contains("Includes 1 who refused"), "{gist}");

    let reminder = form.write("See you tomorrow", "notice").next();
    assert!(reminder.gist().ends_with("10:00 · Notice"));
}
