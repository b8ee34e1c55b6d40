//! A list's page and its file, after it has gone.

use super::{
    MEMBERS, Screen, day, korean_owner, owner, remind, shop, upload, upload_again, visits, wait_for,
};
use crate::page::Page;
use crate::page::html::Browser;

const RESEND: &str = "Send the failed ones again";
const UNDELIVERED: &str = "report=3059";

#[test]
fn the_file_has_every_row_with_its_appointment_and_the_lists_name() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    remind(&page, &browser);
    let at = format!("{} 14:00", day(world, 5));
    let csv = format!(
        "{}Dan,010-2000,{at}\nEve,010-2000-0005,{at}\n",
        visits(world)
    );
    let form = upload(&browser, &csv).click("like:members").next();
    let form = form.set("batch", "예약").click("skip_invalid");
    form.next().press("confirm");
    wait_for(world, "PENDING", "1 2 3 5");

    let path = "/download?batch=%EC%98%88%EC%95%BD";
    let file = page.ask(&format!("GET {path}"), &browser.headers, "");

    assert!(
        file.head
            .contains("filename*=UTF-8''onceward%2D%EC%98%88%EC%95%BD%2Ecsv")
    );
    let text = file.body.replace('"', "");
    let lines = Vec::from_iter(text.lines());
    assert!(lines[0].ends_with("Row,Key cell,Name,Appointment"));
    assert_eq!(lines.len(), 6, "{text}");
    for (line, result, end) in [
        (1, "No message,Another list", "2,,Ann"),
        (4, "No message,Column B (Phone)", "5,,Dan"),
        (5, "Waiting", "6,,Eve"),
    ] {
        let line = lines[line];
        assert!(
            line.contains(result) && line.ends_with(&format!("{end},{at}")),
            "{line}"
        );
    }
    assert!(korean_owner(&page).get(path).contains("보내지 않음"));

    let waiting = browser.get(&format!("{path}&show=PENDING"));
    assert_eq!(waiting.lines().count(), 2, "{waiting}");
    let plain = page.ask("GET /download?batch=members", &browser.headers, "");
    assert!(plain.head.contains("filename=\"onceward-members.csv\""));
}

#[test]
fn the_file_has_an_upcoming_appointment_that_was_too_late_to_remind() {
    let page = shop();
    let (world, browser) = (&page.world, owner(&page));
    let (today, past) = (day(world, 0), day(world, -3));
    let late = format!("Dan,010-2000-0004,{today} 18:00\nEve,010-2000-0005,{past} 18:00\n");
    let form = upload(&browser, &(visits(world) + &late));

    let list = form
        .write("See you tomorrow", "notice")
        .next()
        .press("confirm");

    list.says("1 row has no message.");
    let file = browser.get("/download?batch=members");
    let dan = file.lines().find(|line| line.contains("Dan"));
    assert!(dan.is_some_and(|line| line.contains("too late")), "{file}");
    assert!(!file.contains("Eve"), "{file}");
}

/// Sends to the members, of whom Bob gets nothing.
fn lose_bobs_message(page: &Page, browser: &Browser<'_>, fault: &str) {
    page.world.faults(&[&format!("recipient=0002,{fault}")]);
    let form = upload(browser, MEMBERS).write("Closed today", "notice");
    form.next().press("confirm");
    page.world.hurry("it has not arrived", || {
        browser.get("/batches?batch=members").contains(RESEND)
    });
}

#[test]
fn a_corrected_number_ends_the_failure_of_the_old_one() {
    let whole = MEMBERS.replace("0002", "0009");
    for (fault, csv, updates) in [
        (UNDELIVERED, &*whole, false),
        ("code=2000", "Name,Phone\nBob,010-2000-0009\n", false),
        (UNDELIVERED, &whole, true),
    ] {
        let page = shop();
        let (world, browser) = (&page.world, owner(&page));
        lose_bobs_message(&page, &browser, fault);

        let form = upload_again(&browser, csv).click("notice");
        if updates {
            form.click("update").next().press("confirm");
        } else {
            let preview = form.next().says("Corrected phone numbers: 1");
            preview.press("confirm");
        }

        let list = || Screen::open(&browser, "/batches?batch=members");
        world.hurry("it has arrived", || {
            list().headline().contains("3 of 3 delivered")
        });
        list().lacks("did not arrive").lacks(RESEND);
        world.exits(0, &["resend", "--batch", "members"]);
        let to_old_number = "SELECT count(*) FROM inbox WHERE phone GLOB '*0002'";
        assert_eq!(world.ask("inbox", to_old_number), Some(1));
    }
}

#[test]
fn a_namesake_in_a_further_part_corrects_nothing() {
    let page = shop();
    let browser = owner(&page);
    lose_bobs_message(&page, &browser, "code=2000");

    let part = "Name,Phone\nBob,010-2000-0008\nEve,010-2000-0009\n";
    let preview = upload_again(&browser, part).click("notice").next();

    let list = preview.lacks("Corrected").press("confirm");
    list.says("1 did not arrive.").says(RESEND);
}
