//! Advertising goes only to a stated yes, and at the time that the owner means.

use super::{
    MEMBERS, Screen, day, korean_owner, owner, shop, upload, upload_again, upload_new, visits,
    wait_for,
};

const WHO: &str = "Choose the column that says who has agreed";
const WHEN: &str = "at one time, or by the dates in Visit";
const NOT_TO_REFUSERS: &str = "wants no such messages";

/// Ann, Bob and Cho, with further cells.
fn members(headings: &str, cells: [&str; 3]) -> String {
    let ends = [headings].into_iter().chain(cells);
    let lines = MEMBERS.lines().zip(ends);
    String::from_iter(lines.map(|(line, end)| format!("{line},{end}\n")))
}

fn sale(form: Screen<'_>) -> Screen<'_> {
    form.set("text", "Sale").click("advertising")
}

#[test]
fn the_page_asks_where_the_consent_is_and_proposes_only_a_column_about_advertising() {
    let page = shop();
    let browser = owner(&page);
    for (heading, proposed) in [
        ("Coupons", ""),
        ("Guardian consent", ""),
        ("Email consent", ""),
        ("SMS consent", ""),
        ("Marketing consent", "Marketing consent"),
    ] {
        let form = upload(&browser, &members(heading, ["Yes", "No", "Yes"]));
        assert_eq!(form.values("consent"), [proposed]);
    }

    let asked = sale(upload(&browser, MEMBERS)).next().says(WHO);
    let preview = asked.set("consent", "*").next();
    let back = preview.says("Send 3 messages now?").press("edit");
    assert_eq!(back.values("consent"), ["*"]);
    back.next().press("confirm");

    // Nobody is taken to have agreed in the next file, and a notice needs no answer.
    assert_eq!(upload_again(&browser, MEMBERS).values("consent"), [""]);
    let notice = upload_new(&browser, MEMBERS).write("Closed", "notice");
    notice.next().says("Send 3 messages now?");
    let korean = korean_owner(&page);
    sale(upload_new(&korean, MEMBERS))
        .next()
        .says("광고 수신 동의가 적힌 열을 고르거나");
}

#[test]
fn a_chosen_column_is_read_as_consent_also_in_later_uploads() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = members("이벤트 안내", ["O", "X", ""]);
    let form = sale(upload(&browser, &csv)).set("consent", "이벤트 안내");

    let asked = form.next().says("that give consent");
    assert_eq!(asked.values("sends"), [""; 0]);
    let ticked = asked.click("이벤트 안내=O");
    ticked
        .clone()
        .click("이벤트 안내=X")
        .next()
        .says(NOT_TO_REFUSERS);
    let preview = ticked.set("at", "15:00").next();
    preview.says("Schedule 1 message?").press("confirm");
    wait_for(world, "PENDING", "1");

    // A second row of Ann's refuses, which only a column of consent can do.
    let later = csv.replace("Bob,010-2000-0002", "Ann,010-2000-0001");
    let again = upload_again(&browser, &later);
    assert_eq!(again.values("consent"), ["이벤트 안내"]);
    again
        .click("update")
        .set("text", "Sale")
        .set("consent", "*")
        .next()
        .says("its earlier message still waits");
    world.write("later.csv", &later);
    let file = world.path("later.csv").display().to_string();
    let update = [
        "send",
        &file,
        "--batch=members",
        "--text=Sale",
        "--update",
        "--cancel-most",
        "--yes",
    ];
    world.exits(0, &[&update[..], &["--where=이벤트 안내=O"]].concat());
    wait_for(world, "CANCELLED", "1");
}

#[test]
fn the_chosen_column_cannot_be_passed_although_nobody_refuses_in_it() {
    let page = shop();
    let browser = owner(&page);
    let form = sale(upload(&browser, &members("Consent", ["Y", "", "Y"])));
    let form = form.set("consent", "Consent");

    form.clone()
        .click("ignored")
        .next()
        .says("that give consent");
    form.click("Consent=Y").next().says("Send 2 messages now?");
}

#[test]
fn nothing_passes_a_plain_refusal_in_a_second_column() {
    let page = shop();
    let browser = owner(&page);
    let form = |heading: &str, no: &str| {
        let csv = members(
            &format!("SMS consent,{heading}"),
            ["Y,", &format!("Y,{no}"), "Y,"],
        );
        let form = sale(upload(&browser, &csv)).set("consent", "SMS consent");
        form.click("SMS consent=Y")
    };

    for (heading, no) in [("Marketing consent", "N"), ("수신거부일", "2026-12-01")] {
        form(heading, no)
            .click(heading)
            .next()
            .says(NOT_TO_REFUSERS);
    }
    form("Marketing consent", "N")
        .next()
        .says("that give consent")
        .lacks("ignore the column");
    for heading in [
        "야간광고동의",
        "앱푸시 수신동의",
        "Push marketing consent",
        "KakaoTalk consent",
    ] {
        form(heading, "N")
            .click(heading)
            .next()
            .says("Send 3 messages now?");
    }
    for heading in ["동의일자", "Opted in on"] {
        form(heading, "2026-12-01")
            .next()
            .says("Send 3 messages now?");
    }
    form("마케팅 동의일", "2026-12-01")
        .next()
        .says("looks like a consent column");

    // The refusal is in a row that only repeats another.
    let csv =
        members("SMS consent,Marketing consent", ["Y,Y", "Y,N", "Y,Y"]).replace("0002", "0001");
    let form = sale(upload(&browser, &csv)).set("consent", "SMS consent");
    form.click("SMS consent=Y")
        .click("Marketing consent")
        .next()
        .says(NOT_TO_REFUSERS);
}

#[test]
fn a_notice_that_becomes_advertising_asks_for_its_ticks_again() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = members("Consent", ["Y", "", "Y"]);
    let form = upload(&browser, &csv)
        .write("Closed", "notice")
        .set("at", "15:00");
    let preview = form.click("Consent=Y").click("Consent=").next();
    let advertise = |form| sale(form).set("consent", "Consent").next();
    advertise(preview.press("edit")).says("that give consent");
    preview.press("confirm");
    wait_for(world, "PENDING", "1 2 3");

    let again = upload_again(&browser, &csv);
    let reworded = again.clone().write("Closed on Friday", "notice");
    reworded.next().says("Apply 3 changes?");
    let asked = advertise(again).says("that give consent");
    assert_eq!(asked.values("sends"), [""; 0]);
    asked.click("Consent=Y").next().press("confirm");
    wait_for(world, "CANCELLED", "2");

    // Ticks that were set for advertising stay.
    assert_eq!(upload_again(&browser, &csv).next().status, 200);
}

#[test]
fn advertising_asks_whether_to_keep_a_proposed_column_of_dates() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = format!(
        "{}Dan,010-2000-0004,{} 14:00\n",
        visits(world),
        day(world, -3)
    );
    let asked = upload(&browser, &csv)
        .write("Sale", "advertising")
        .next()
        .says(WHEN);

    asked
        .clone()
        .click("at-once")
        .next()
        .says("Send 4 messages now?");
    let preview = asked.click("by-dates").next().says("Schedule 3 messages?");
    let list = preview.press("edit").next().press("confirm");
    list.says("It was too late to send 1 row of the last upload.");
    assert!(
        browser
            .get("/download?batch=members")
            .contains("too late to send 1 row")
    );

    // The list has its column now.
    let again = upload_again(&browser, &csv).set("consent", "*");
    assert_eq!(again.next().lacks(WHEN).status, 200);
}

#[test]
fn a_column_that_refuses_in_words_is_asked_about_beside_the_chosen_one() {
    let page = shop();
    let browser = owner(&page);
    let csv = members(
        "문자수신동의,이벤트·혜택",
        ["동의,동의", "동의,미동의", "동의,거부"],
    );
    let form = sale(upload(&browser, &csv)).set("consent", "문자수신동의");

    let asked = form
        .click("문자수신동의=동의")
        .next()
        .says("(이벤트·혜택) may say who has agreed");
    asked
        .click("이벤트·혜택=동의")
        .next()
        .says("Send 1 message now?");
    let notice = upload(&browser, &csv).write("Closed", "notice");
    notice
        .click("문자수신동의=동의")
        .next()
        .says("Send 3 messages now?");
}

#[test]
fn under_a_partly_known_heading_the_tick_says_who_has_agreed() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = members("Refused advertising", ["Y", "N", "N"]);
    let asked = sale(upload(&browser, &csv)).set("consent", "*").next();
    let asked = asked
        .says("Which of these mean that the customer has agreed")
        .says("Refused advertising: N");

    let ticked = asked
        .set("consent", "Refused advertising")
        .click("Refused advertising=N");
    ticked
        .set("at", "15:00")
        .next()
        .lacks("have refused")
        .press("confirm");
    wait_for(world, "PENDING", "2 3");
    upload_again(&browser, &csv)
        .next()
        .says("Nothing new to send");

    let notice =
        upload_new(&browser, &members("문자 수신 안함", ["Y", "N", "N"])).write("Closed", "notice");
    let preview = notice.click("문자 수신 안함=N").next();
    assert_eq!(preview.gist(), "2 messages · Now · Notice");
}
