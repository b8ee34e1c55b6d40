//! What needs a real browser: its history, its script, and what is in view on a phone.

use serde_json::json;

use super::{
    CONSENTS, MEMBERS, day, owner, queued, refuse_advertising, remind, shop, upload, visits,
    wait_for,
};
use crate::page::Page;
use crate::page::browser::Browser;
use crate::page::lists::{go, picture};
use crate::support::wait;

const NEXT: &str = "main .main";

fn phone(page: &Page) -> Browser {
    let browser = page.browser();
    let size = json!({ "width": 375, "height": 667, "deviceScaleFactor": 1, "mobile": true });
    browser.set("setDeviceMetricsOverride", size);
    browser
}

fn choose(page: &Page, browser: &Browser, path: &str, csv: &str) {
    page.world.write("members.csv", csv);
    page.visit(browser, path);
    let file = page.world.path("members.csv");
    browser.write("[name=file]", &file.display().to_string());
    go(browser, NEXT, &[]);
}

fn checked(browser: &Browser) -> serde_json::Value {
    browser.ask("[...document.querySelectorAll('fieldset :checked')].map(one => one.value)")
}

/// Goes back or reloads, and waits for a new page with such an element.
#[track_caller]
fn travel(browser: &Browser, script: &str, selector: &str) {
    browser.ask("document.body.classList.add('left')");
    browser.ask(script);
    browser.wait_for(&format!("body:not(.left) {selector}"));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_count_the_time_and_the_class_are_in_view_with_the_button() {
    let page = shop();
    let browser = phone(&page);
    refuse_advertising(&page.world, "010-2000-0001");
    let excluded = (100..400).map(|row| format!("P{row},010-2000-0{row},N\n"));
    let csv = CONSENTS.to_owned() + &String::from_iter(excluded);

    for (language, expected) in [("en", "2 messages"), ("ko", "메시지 2건")] {
        choose(&page, &browser, &format!("/send?lang={language}"), &csv);
        browser.click("[name=sends][value='Consent=Y']");
        browser.write("[name=text]", "Closed on Friday");
        browser.write("[name=at]", "tomorrow 09:00");
        assert!(browser.is("!document.querySelector('.mailing').checkValidity()"));
        browser.click("[value=notice]");
        picture(&browser, &format!("notice-form-{language}"));
        go(&browser, NEXT, &[]);
        picture(&browser, &format!("notice-preview-{language}"));

        let bar = browser.ask(
            "(bar => [bar.innerText, bar.getBoundingClientRect().bottom <= innerHeight + 1, bar.offsetHeight < innerHeight / 4])(document.querySelector('.confirm'))",
        );
        let said = bar[0].as_str().unwrap();
        assert!(said.contains(expected) && said.contains("09:00"), "{said}");
        assert!(said.contains("Notice") || said.contains("안내"), "{said}");
        assert!(bar[1] == true && bar[2] == true, "{bar}");
        assert!(browser.is("document.body.scrollHeight > 2 * innerHeight"));
    }
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_form_keeps_its_answers_consistent() {
    let page = shop();
    let browser = phone(&page);

    choose(&page, &browser, "/send", CONSENTS);
    browser.click("[name=sends][value='Consent=Y']");
    browser.click("fieldset [name=ignored]");
    assert_eq!(checked(&browser), json!(["Consent"]));
    browser.click("[name=sends][value='Consent=Y']");
    browser.write("[name=text]", "Sale");
    assert_eq!(checked(&browser), json!(["Consent=Y"]));
    browser.write("[name=text]", " (광고)");
    assert_eq!(checked(&browser), json!(["advertising", "Consent=Y"]));

    page.world.write("large.csv", &"x".repeat(11 << 20));
    page.visit(&browser, "/send");
    let file = page.world.path("large.csv");
    browser.write("[name=file]", &file.display().to_string());
    let message = browser.ask("document.querySelector('[name=file]').validationMessage");
    assert_eq!(message, "The file is larger than 10 MiB. Split it.");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_earlier_notice_is_preselected_until_its_text_is_rewritten() {
    let page = shop();
    remind(&page, &owner(&page));
    let (world, browser) = (&page.world, phone(&page));
    let next_week = visits(world).replace(&day(world, 5), &day(world, 12));

    choose(&page, &browser, "/send", &next_week);
    assert_eq!(checked(&browser), json!(["notice"]));
    browser.write("[name=text]", ", 20% off");
    assert_eq!(checked(&browser), json!([]));
    assert!(browser.is("!document.querySelector('.mailing').checkValidity()"));

    browser.click("[value=notice]");
    browser.write("[name=text]", "!");
    assert_eq!(checked(&browser), json!(["notice"]));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_earlier_advertisement_is_preselected_until_its_text_is_rewritten() {
    let page = shop();
    let owner = owner(&page);
    let form = upload(&owner, MEMBERS).write("20% off", "advertising");
    form.next().press("confirm");
    let browser = phone(&page);

    choose(&page, &browser, "/send", MEMBERS);
    assert_eq!(checked(&browser), json!(["advertising"]));
    browser.write("[name=text]", " has ended");
    assert_eq!(checked(&browser), json!([]));
    assert!(browser.is("!document.querySelector('.mailing').checkValidity()"));

    browser.write("[name=text]", " (광고)");
    assert_eq!(checked(&browser), json!(["advertising"]));
    browser.write("[name=text]", "\u{e003}"); // the Backspace key
    assert_eq!(checked(&browser), json!([]));

    browser.click("[value=advertising]");
    browser.write("[name=text]", "!");
    assert_eq!(checked(&browser), json!(["advertising"]));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn back_and_reload_keep_the_text_and_send_nothing_in_chromium() {
    go_back_and_reload(phone);
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn back_and_reload_keep_the_text_and_send_nothing_in_webkit() {
    go_back_and_reload(|page| {
        let browser = crate::page::safari::sign_in(page);
        browser.resize_window(390);
        browser
    });
}

/// Continues to the next screen. WebKit may show the old page again, just before it reloads.
#[track_caller]
fn leave(browser: &Browser, button: &str, expected: &[&str]) {
    browser.ask("document.body.classList.add('left')");
    go(browser, button, expected);
}

fn go_back_and_reload(start: fn(&Page) -> Browser) {
    let page = shop();
    let (world, browser) = (&page.world, start(&page));
    let text = || browser.ask("document.querySelector('textarea[name=text]').value");

    choose(
        &page,
        &browser,
        "/send",
        &CONSENTS.replace("Consent", "Offers"),
    );
    browser.click("[name=sends][value='Offers=Y']");
    browser.write("[name=text]", "Sale\u{e007}all week"); // the Enter key
    assert_eq!(text(), "Sale\nall week");
    wait("the text is kept", || {
        browser.is("JSON.stringify(history.state).includes('all week')")
    });
    travel(&browser, "location.reload()", "#class");
    browser.click("[value=advertising]");
    leave(&browser, NEXT, &["Send 2 messages now?"]);
    travel(&browser, "location.reload()", ".gist");
    travel(&browser, "history.back()", "#class");
    assert_eq!(text(), "Sale\nall week");
    assert_eq!(checked(&browser), json!(["advertising", "Offers=Y"]));
    assert_eq!(queued(world), 0);

    leave(&browser, NEXT, &["Send 2 messages now?"]);
    leave(&browser, "[name=confirm]", &["Find a customer"]);
    travel(&browser, "history.back()", ".confirm .button");
    travel(&browser, "history.back()", "#class");
    leave(&browser, ".back", &["Excel or CSV"]);
    wait_for(world, "SENT", "1 3");

    page.visit(&browser, "/compose");
    browser.write("[name=number]", "010-2000-0009");
    browser.write("[name=text]", "Ready");
    leave(&browser, NEXT, &["Send this message now?"]);
    leave(&browser, "[name=confirm]", &[]);
    travel(&browser, "history.back()", ".ask a[href^='/message']");
    travel(&browser, "history.back()", "textarea");
    assert_eq!(text(), "Ready");
    wait_for(world, "SENT", "1 3 9");
    assert_eq!(queued(world), 3);
}
