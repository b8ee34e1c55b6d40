//! The page proposes no customer whose row refuses messages, and tells the truth about those who go.

use serde_json::{Value, json};

use super::Page;
use super::browser::Browser;
use super::desk::{clinic, id};
use super::lists::go;

const NEXT: &str = "main .main";

fn choose(page: &Page, browser: &Browser, path: &str, csv: &str) {
    page.world.write("news.csv", csv);
    page.visit(browser, path);
    browser.write(
        "[name=file]",
        &page.world.path("news.csv").display().to_string(),
    );
    go(browser, NEXT, &[]);
}

fn values(browser: &Browser, selector: &str) -> Value {
    browser.ask(&format!(
        "[...document.querySelectorAll('{selector}')].map(one => one.value)"
    ))
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_status_that_refuses_is_asked_about() {
    let page = clinic(&[]);
    let browser = page.browser();

    for (heading, willing, refusal) in [
        ("Status", "subscribed", "unsubscribed"),
        ("상태", "정상", "수신거부"),
        ("Group", "Gold", "Do not text"),
    ] {
        let csv = format!(
            "Name,Phone,{heading}\nA,010-2000-0001,{willing}\nB,010-2000-0002,{refusal}\nC,010-2000-0003,{willing}\n"
        );
        choose(&page, &browser, "/send", &csv);
        let [yes, no] = ["=", "!="].map(|sign| format!("{heading}{sign}{refusal}"));
        assert_eq!(
            values(&browser, "[name=sends]:checked"),
            json!([format!("{heading}={willing}")])
        );
        assert_eq!(values(&browser, "[data-new-value] input"), json!([yes, no]));

        browser.write("[name=text]", "Sale");
        browser.click("[value=notice]");
        browser.click(&format!("[value='{yes}']"));
        go(
            &browser,
            NEXT,
            &["Send 3 messages now?", "1 of these customers has refused"],
        );
    }
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_yes_under_a_korean_heading_for_cancelled_is_not_ticked() {
    let page = clinic(&[]);
    let browser = page.browser();

    let csv = "Name,Phone,취소여부\nA,010-2000-0001,Y\nB,010-2000-0002,N\nC,010-2000-0003,Y\n";
    choose(&page, &browser, "/send", csv);
    assert_eq!(
        values(&browser, "[name=sends]:checked"),
        json!(["취소여부=N"])
    );
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_earlier_answer_stays_so_that_an_update_cancels_nothing() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.browser());
    let day = super::lists::in_seoul(world.now_ms() + 9 * 86_400_000).date();
    let csv = format!(
        "Name,Phone,Visit,Status\nA,010-2000-0001,{day} 14:00,Booked\nB,010-2000-0002,{day} 15:00,unsubscribed\n"
    );
    world.write("news.csv", &csv);
    let file = world.path("news.csv").display().to_string();
    let flags = "--batch week --text Soon --at-column Visit --before 1d --at 10:00 --where Status=Booked --where Status=unsubscribed --yes";
    world.exits(
        0,
        &Vec::from_iter(["send", &file].into_iter().chain(flags.split(' '))),
    );
    id(world, "0002");

    choose(&page, &browser, "/send?batch=week", &csv);

    assert_eq!(values(&browser, "[data-new-value] input"), json!([]));
    go(&browser, NEXT, &["Nothing new to send."]);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_customer_who_gets_the_message_is_not_listed_as_getting_none() {
    let page = clinic(&[]);
    let browser = page.browser();
    let csv =
        "Name,Phone,SMS consent\nAnn,010-2000-0001,Yes\nBob,010-2000-0002,No\nAnn,01020000001,\n";

    choose(&page, &browser, "/send", csv);
    browser.write("[name=text]", "Sale");
    browser.click("[value=notice]");
    browser.click("[name=sends][value='SMS consent=Yes']");
    go(&browser, NEXT, &["Send 1 message now?"]);

    let shown = browser
        .ask("document.querySelector('.preview').innerText")
        .to_string();
    let (_, unsent) = shown.split_once("Customers who get no message").unwrap();
    assert!(
        unsent.contains("Bob") && !unsent.contains("Ann"),
        "{unsent}"
    );
}
