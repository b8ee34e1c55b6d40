//! An advertisement neither passes for a notice nor reaches a customer who has refused.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};

use super::{
    CONSENTS, MEMBERS, day, korean_owner, owner, queued, remind, shop, upload, upload_again,
    upload_new, visits, wait_for,
};

const CHOOSE: &str = "Choose whether this is advertising";
const NOT_TO_REFUSERS: &str = "wants no such messages";
const OPT_OUT: &str = "Add an opt-out";

#[test]
fn only_the_unchanged_text_of_an_earlier_notice_needs_no_choice() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);

    let next_week = visits(world).replace(&day(world, 5), &day(world, 12));
    for form in [
        upload(&browser, &next_week),
        upload_again(&browser, &next_week),
    ] {
        assert!(form.html.contains("data-was-notice"));
        assert!(form.next().gist().ends_with("Notice"));
        form.set("text", "20% off, #{Name}").next().says(CHOOSE);
    }
}

#[test]
fn a_new_list_inherits_no_tick_of_consent_from_a_notice() {
    let page = shop();
    let browser = owner(&page);
    let csv = CONSENTS.replace("0003,Y", "0003,");
    let form = upload(&browser, &csv).write("Closed on Friday", "notice");
    let form = form.click("Consent=Y").click("Consent=N").click("Consent=");
    form.next().press("confirm");
    wait_for(&page.world, "SENT", "1 2 3");

    assert_eq!(upload_again(&browser, &csv).values("sends").len(), 3);
    let form = upload(&browser, &csv).write("Sale", "advertising");
    assert_eq!(form.values("sends"), [""; 0]);
    form.next().says("looks like a consent column");
}

#[test]
fn no_tick_sends_an_advertisement_to_a_customer_who_plainly_refuses() {
    let page = shop();
    let browser = owner(&page);
    let form = |csv: &str| upload_new(&browser, csv).write("Sale", "advertising");

    let opted_out = CONSENTS.replace("Consent", "Opted out");
    for refused in [
        form(CONSENTS).set("consent", "*").click("ignored"),
        form(CONSENTS).click("Consent=Y").click("Consent=N"),
        form(&opted_out).click("Opted out=Y"),
    ] {
        refused
            .next()
            .says(NOT_TO_REFUSERS)
            .lacks("with a condition");
    }
    let marked = form(CONSENTS).write("(광고) Sale", "notice");
    marked.click("ignored").next().says("cannot be a notice");
    let korean = korean_owner(&page);
    let refused = upload(&korean, CONSENTS).write("할인", "advertising");
    refused
        .click("ignored")
        .next()
        .says("수신을 거부한 고객으로 적혀 있습니다");
    assert_eq!(queued(&page.world), 0);

    // Another word for yes, and a second column, are the owner's choice.
    let csv = "Name,Phone,광고수신동의,야간광고동의\nAnn,010-2000-0001,Y,N\nBob,010-2000-0002,N,N\nCho,010-2000-0003,구두,Y\n";
    let ticked = form(csv).click("광고수신동의=Y").click("광고수신동의=구두");
    let regardless = ticked.clone().click("야간광고동의");
    regardless.next().says("Send 2 messages now?");
    let both = ticked.click("야간광고동의=Y").click("야간광고동의=N");
    both.next().says("Send 2 messages now?");
    let neither = form(csv).click("광고수신동의").click("야간광고동의");
    neither.next().says("that give consent");
}

#[test]
fn a_notice_says_what_its_customers_have_refused() {
    let page = shop();
    let browser = owner(&page);
    for (heading, end) in [
        ("수신동의", "Includes 1 who refused all texts"),
        ("광고수신동의", "Includes 1 who refused advertising"),
        ("문자발송", "Notice"),
    ] {
        let form = upload(&browser, &CONSENTS.replace("Consent", heading));
        let gist = form
            .write("Closed", "notice")
            .click("ignored")
            .next()
            .gist();
        assert!(gist.ends_with(end), "{gist}");
    }

    let form = upload(&browser, &CONSENTS.replace("Consent", "광고수신동의"));
    let form = form.write("Closed", "notice").click("광고수신동의=Y");
    let refused = form.next().says("tick no value there");
    let preview = refused.click("광고수신동의=Y").next();
    let gist = preview.says("Send 3 messages now?").gist();
    assert!(
        gist.ends_with("Includes 1 who refused advertising"),
        "{gist}"
    );
}

#[test]
fn a_row_that_is_stopped_for_refusing_offers_the_opt_out() {
    let page = shop();
    let browser = owner(&page);
    let form = |csv: &str| upload(&browser, csv).write("Closed", "notice");
    form(MEMBERS).next().lacks(OPT_OUT);
    form(CONSENTS).click("Consent=Y").next().says(OPT_OUT);

    let noted = |note| format!("Name,Phone,Note\nAnn,010-2000-0001,\nBob,010-2000-0002,{note}\n");
    form(&noted("Cancelled"))
        .next()
        .says("Fix 1 row.")
        .lacks(OPT_OUT);
    let stopped = form(&noted("unsubscribed")).next().says(OPT_OUT);
    let list = stopped
        .click("skip_invalid")
        .next()
        .press("confirm")
        .says(OPT_OUT);
    assert!(list.html.contains("href=\"/opt-outs/add\""));
}

#[test]
fn columns_about_email_or_advertising_need_no_answer_for_a_reminder() {
    let page = shop();
    let browser = owner(&page);
    let at = format!("{} 14:00", day(&page.world, 5));
    let csv = format!(
        "Name,Phone,Visit,Email Status,Marketing Opt-In,Reminder Sent\n\
         Ann,010-2000-0001,{at},subscribed,Yes,No\nBob,010-2000-0002,{at},unsubscribed,No,No\n"
    );
    let form = upload(&browser, &csv).write("See you on #{Visit}", "notice");
    form.next().says("Schedule 2 messages?");
}

#[test]
fn siblings_are_offered_the_key_column_outside_more_options() {
    let page = shop();
    let browser = owner(&page);
    let form = upload(&browser, &MEMBERS.replace("0002", "0001"));
    assert!(!form.part("<main>", "<details").contains("Key column"));

    let stopped = form.write("Hello #{Name}", "notice").next();
    assert!(stopped.part("<main>", "<details").contains("Key column"));
    stopped
        .set("key_column", "Name")
        .next()
        .says("Send 3 messages now?");
}

#[test]
fn the_page_refuses_opt_outs_in_which_everybody_consents() {
    let page = shop();
    let all = BASE64_URL_SAFE_NO_PAD.encode(CONSENTS.replace(",N\n", ",Y\n"));
    for (browser, words) in [
        (owner(&page), "every customer accepts messages"),
        (korean_owner(&page), "모든 고객이 수신에 동의"),
    ] {
        let import = |more: &str| {
            let fields = format!("file_name=members.csv&file_base64={all}{more}");
            browser.post("/opt-outs/import", &fields)
        };
        assert!(import("").body.contains(words));
        let ignoring = import("&ignored=Consent");
        assert!(ignoring.status == 200 && !ignoring.body.contains(words));
    }
}
