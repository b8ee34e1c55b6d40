//! Sign-in links and alerts' links, as they are opened from a chat.

use std::time::Duration;

use serde_json::{Value, json};

use crate::page::Page;
use crate::page::browser::Browser;
use crate::page::layout::faults;
use crate::support::wait;

/// A heading of the home page.
const HOME: &str = "Destinations";

fn public_link(page: &Page, period: &str) -> String {
    page.link(&["--for", period])
        .replace("/login/", "/sign-in/")
}

fn open_from_a_chat(page: &Page, browser: &Browser, path: &str) {
    let address = page.address;
    browser.open(&format!(
        "data:text/html,<a href='http://{address}{path}'>Alert</a>"
    ));
    browser.click("a");
}

#[track_caller]
fn shows(browser: &Browser, text: &str) {
    wait(text, || {
        browser.is(&format!(
            "document.querySelector('main')?.innerText.includes('{text}')"
        ))
    });
    browser.wait_until_loaded();
    assert_eq!(faults(browser, text), [""; 0]);
}

fn cookie(browser: &Browser) -> Value {
    browser.devtools("Network.getCookies", json!({}))["cookies"][0].clone()
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn links_in_a_chat_open_the_page() {
    let page = Page::with(|_| {});
    let browser = Browser::start();
    let link = public_link(&page, "1y");
    open_from_a_chat(&page, &browser, &link);
    browser.click(".ask .main");
    shows(&browser, HOME);

    for path in ["/", &link] {
        open_from_a_chat(&page, &browser, path);
        shows(&browser, HOME);
    }
    open_from_a_chat(&page, &browser, "/stop");
    shows(&browser, "another site");
    browser.click("main .main");
    shows(&browser, "Stop sending");
    assert!(browser.is("document.querySelector('form.ask')?.action.endsWith('/stop')"));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_double_tap_signs_in() {
    let page = Page::with(|_| {});
    let browser = Browser::start();
    let link = public_link(&page, "90d");
    open_from_a_chat(&page, &browser, &link);
    shows(&browser, "Sign in on this device");
    let question = browser.ask("document.body.innerText").to_string();

    // The first tap, whose cookie the browser drops.
    let status = browser.ask(
        "fetch('', { method: 'POST', credentials: 'omit', body: new URLSearchParams(new FormData(document.forms[0])) })
           .then(answer => answer.status)",
    );
    assert_eq!(status, 200);
    assert!(cookie(&browser).is_null());
    browser.click(".ask .main");
    shows(&browser, HOME);
    assert!(question.contains("for 90 days"), "{question}");

    browser.devtools("Network.clearBrowserCookies", json!({}));
    open_from_a_chat(&page, &browser, &link);
    shows(&browser, "is used");
}

#[test]
fn only_the_form_that_used_a_link_can_be_repeated_and_not_for_long() {
    let page = Page::with(|_| {});
    let form = |link: &str| {
        let html = page.ask(&format!("GET {link}"), "", "").body;
        let (_, rest) = html.split_once(r#"name="nonce" value=""#).expect("a nonce");
        format!("nonce={}", &rest[..32])
    };
    let signs_in = |link: &str, form: &str| {
        page.ask(&format!("POST {link}"), "", form)
            .head
            .contains("Set-Cookie")
    };

    for is_revoked in [true, false] {
        let link = public_link(&page, "1y");
        let phone = form(&link);
        let other = form(&link);
        crate::support::side_by_side(0..3, |_| assert!(signs_in(&link, &phone)));
        assert!(!signs_in(&link, &other) && !signs_in(&link, ""));
        assert_eq!(
            page.world.rows("inbox", "SELECT count(*) FROM page_login"),
            "1"
        );

        if is_revoked {
            page.world.exits(0, &["logins", "revoke", "--all"]);
        } else {
            page.world.skip(Duration::from_secs(601));
        }
        assert!(!signs_in(&link, &phone));
    }

    let link = public_link(&page, "1y");
    assert!(signs_in(&link, "nonce="));
    assert!(!signs_in(&link, "nonce="), "anybody could guess it");
}

#[test]
fn the_form_gives_the_real_period() {
    let page = Page::with(|_| {});
    for (period, language, text) in [
        ("400d", "en", "for 400 days."),
        ("90m", "en", "for 1 hour 30 minutes."),
        ("60h", "ko", "2일 12시간 동안"),
    ] {
        let link = public_link(&page, period);
        let html = page
            .ask(&format!("GET {link}?lang={language}"), "", "")
            .body;
        assert!(html.contains(text), "{html}");
    }
}
