//! The rules of every list hold on the page, and its boxes lead past each refusal.

use std::time::Duration;

use super::{
    CONSENTS, MEMBERS, NO_MESSAGE, day, korean_owner, owner, refuse_advertising, remind, shop,
    shop_at, upload, upload_again, upload_new, visits, wait_for,
};

const ON_HOLD: &str = "Customers whose earlier message is on hold";

/// Adds a column to a file of the three members. Only Bob's cell differs.
fn with_column(csv: &str, heading: &str, usual: &str, bobs: &str) -> String {
    let lines = csv.lines().zip([heading, usual, bobs, usual]);
    String::from_iter(lines.map(|(line, cell)| format!("{line},{cell}\n")))
}

#[test]
fn a_no_under_a_vague_heading_is_asked_about_and_not_sent() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));

    for heading in ["Newsletter", "Ads", "Offers", "홍보"] {
        let form = upload(&browser, &with_column(MEMBERS, heading, "Yes", "No"));
        let form = form.says(&format!("{heading}: tick the values to send"));
        let form = form.write("Sale", "advertising");
        form.next().says("that give consent").lacks("--");

        let regardless = form.clone().click("ignored").next();
        regardless.says("that give consent");
        let preview = form.click(&format!("{heading}=Yes")).next();
        assert_eq!(preview.gist(), "2 messages · Now · Advertising");
    }

    let reminders = with_column(&visits(world), "Offers", "Yes", "No");
    let form = upload(&browser, &reminders).write("Soon", "notice");
    form.next().says("Schedule 3 messages?");

    let form = upload(&browser, &CONSENTS.replace("0003,Y", "0003,No"));
    let form = form.write("Sale", "advertising");
    form.set("conditions", "Consent!=N")
        .next()
        .says("Fix 1 row.");
}

#[test]
fn a_note_that_refuses_or_cancels_stops_its_row() {
    let page = shop();
    let browser = korean_owner(&page);

    for note in ["수신거부", "취소"] {
        let form = upload(&browser, &with_column(MEMBERS, "비고", "단골", note));
        let stopped = form.write("휴무 안내", "notice").next();
        let stopped = stopped.says("1개 행을 고쳐 주세요").lacks("--");

        let without = stopped.clone().click("skip_invalid").next();
        assert!(without.under("보내지 않는 고객").contains("Bob"));
        let regardless = stopped.click("ignored").next();
        regardless.press("edit").next().says("3건을 지금 보낼까요");
    }
}

#[test]
fn a_cancelled_row_goes_only_if_its_value_is_asked_for() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = with_column(&visits(world), "Status", "Booked", "Cancelled");
    let form = upload(&browser, &csv).write("Soon", "notice");
    form.next().says("Answer yes or no below");

    let asked_for = form.clone().click("Status=Cancelled").next();
    asked_for.says("Schedule 3 messages?");
    form.click("Status!=Cancelled").next().press("confirm");
    wait_for(world, "PENDING", "1 3");

    let changed = csv.replacen("Booked", "Cancelled", 1);
    let preview = upload_again(&browser, &changed).next();
    preview.says("will be cancelled").press("confirm");
    wait_for(world, "PENDING", "3");
}

#[test]
fn a_number_with_both_answers_is_left_out_unless_it_has_appointments() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let shared = |csv: &str| with_column(csv, "Consent", "Y", "N").replace("0002", "0001");

    let form = upload(&browser, &shared(MEMBERS)).write("Sale", "advertising");
    let preview = form.click("Consent=Y").next().says("Send 1 message now?");
    assert!(
        preview
            .under(NO_MESSAGE)
            .contains("Ann: Row 3 has the same number")
    );

    let form = upload(&browser, &shared(&visits(world))).write("Soon, #{Name}", "notice");
    let preview = form.click("Consent=Y").next().says("Schedule 2 messages?");
    let unsent = preview.under(NO_MESSAGE);
    assert!(
        unsent.contains("Bob") && !unsent.contains("Ann"),
        "{unsent}"
    );
}

#[test]
fn the_discount_goes_once_and_never_to_a_customer_who_refused() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    refuse_advertising(world, "010-2000-0002");
    let form = upload(&browser, MEMBERS).write("20% off\nall week", "advertising");
    form.next().press("confirm");
    wait_for(world, "SENT", "1 3");
    world.skip(Duration::from_secs(11 * 60));

    let defaults = upload(&browser, MEMBERS).set("consent", "*").next();
    assert!(
        defaults
            .headline()
            .starts_with("“members” went to 2 of these customers")
    );
    defaults.says("Nothing new to send.").press("confirm");

    let more = format!("{MEMBERS}Dan,010-2000-0004\n");
    let retyped = upload_new(&browser, &more).write("20% off all week", "notice");
    let refused = retyped.next().says("this list is not advertising");
    let preview = refused.advertise().next();
    let preview = preview.says("Send 1 message now?");
    let left_out = preview.under("because of another list");
    assert!(["Ann", "Cho"].iter().all(|name| left_out.contains(name)));
    preview.press("confirm").says("2 rows have no message");
    wait_for(world, "SENT", "1 3 4");
    assert_eq!(world.vendor.ledger().totals().arrived, 3);
}

#[test]
fn a_text_that_still_waits_in_another_list_is_refused() {
    let page = shop();
    let browser = owner(&page);
    let form = upload(&browser, MEMBERS).write("Closed on Friday", "notice");
    form.set("at", "15:00").next().press("confirm");

    let refused = upload(&browser, MEMBERS).click("notice").next();

    let refused = refused.says("The list members is still waiting");
    let later = refused.says("Show the lists").set("at", "tomorrow 15:00");
    later.next().says("Schedule 3 messages?");
}

#[test]
fn consent_to_advertising_selects_only_for_advertising() {
    let page = shop();
    let browser = owner(&page);
    let csv = with_column(MEMBERS, "광고수신동의", "Y", "N");
    let form = upload(&browser, &csv).write("Sale", "notice");

    let refused = form.clone().click("광고수신동의=Y").next();

    let refused = refused.says("but this is a notice").lacks("regardless");
    let asked = refused.advertise().next().says("that give consent");
    asked
        .click("광고수신동의=Y")
        .next()
        .says("Send 2 messages now?");
    let to_all = form.click("ignored").next();
    assert!(
        to_all
            .gist()
            .ends_with("Includes 1 who refused advertising")
    );
}

#[test]
fn a_withdrawn_consent_stops_the_waiting_message_without_an_update() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let form = upload(&browser, CONSENTS).write("Sale", "advertising");
    let form = form.click("Consent=Y").set("at", "15:00");
    form.next().press("confirm");
    wait_for(world, "PENDING", "1 3");
    let csv = CONSENTS.replace("0003,Y", "0003,N") + "Dan,010-2000-0004,Y\n";

    let stopped = upload_again(&browser, &csv)
        .click("update")
        .next()
        .says("Fix 1 row.");

    let stopped = stopped.says("Tick “Update the earlier upload”").lacks("--");
    let preview = stopped.click("skip_invalid").next();
    assert!(preview.under(ON_HOLD).contains("Cho"));
    assert!(!preview.under(NO_MESSAGE).contains("Cho"));
    preview.press("confirm");
    wait_for(world, "HELD", "3");
    wait_for(world, "PENDING", "1 4");
}

#[test]
fn a_reworded_notice_needs_an_update_or_is_held() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let csv = "Name,Phone\nAnn,010-2000-0001\n";
    let form = upload(&browser, csv).write("Closed on Friday", "notice");
    form.set("at", "15:00").next().press("confirm");

    let form = upload_again(&browser, csv).lacks("invalid");
    assert_eq!(form.values("update"), ["on"]);
    let form = form.click("update");
    let stopped = form.write("Closed on Monday", "notice").next();

    let preview = stopped.clone().click("skip_invalid").next();
    let preview = preview.says("Put 1 message on hold?").lacks(NO_MESSAGE);
    preview.press("confirm");
    wait_for(world, "HELD", "1");
    let update = stopped.click("update").next();
    update.says("Closed on Monday").press("confirm");
    wait_for(world, "PENDING", "1");
}

#[test]
fn a_second_lists_reminder_of_a_deleted_booking_is_cancelled_or_held() {
    for (keeps, held) in [(false, ""), (true, "2")] {
        let page = shop();
        let (world, browser) = (&page.world, owner(&page));
        remind(&page, &browser);
        let form = upload(&browser, &visits(world))
            .click("like:members")
            .next();
        form.set("before", "3d").next().press("confirm");
        wait_for(world, "PENDING", "1 1 2 2 3 3");

        let bob = format!("Bob,010-2000-0002,{} 14:00\n", day(world, 5));
        let preview = upload_again(&browser, &visits(world).replace(&bob, "")).next();
        let mut preview = preview.says("Unless it is cancelled, it waits on hold");
        if !keeps {
            preview = preview.click("cancel_related");
        }
        preview.press("confirm");

        wait_for(world, "PENDING", "1 1 3 3");
        wait_for(world, "HELD", held);
    }
}

#[test]
fn tomorrow_sets_a_deadline_that_the_form_can_lift() {
    let page = shop_at(22);
    let (world, browser) = (&page.world, owner(&page));

    let form = upload(&browser, MEMBERS).write("Sale starts tomorrow!", "advertising");
    let refused = form.next().says("Nothing would be sent").lacks("--");
    let preview = refused.set("expires", "none").next();
    preview.says("Schedule 3 messages?").lacks("Deadline");

    let form = upload(&browser, &visits(world)).write("See you tomorrow", "notice");
    let preview = form.next().says("End of the planned day");
    assert_eq!(preview.press("edit").values("expires"), [""]);
    let stopped = form.set("before", "2d").next().says("Fix 3 rows.");
    assert!(stopped.html.contains("id=\"more\" open"));
    stopped
        .set("expires", "none")
        .next()
        .says("Schedule 3 messages?");
}
