//! A screen reader keeps its place on the home page, and is told of a lost server.

use std::time::Duration;

use super::Page;
use super::safari::front_desk;

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn times_change_without_replacing_an_element() {
    let page = front_desk();
    let browser = page.browser();
    browser.ask("look()");
    let before = browser.ask("document.querySelector('main').innerText");
    browser.ask("void (window.elements = [...document.querySelectorAll('main *')])");

    page.world.skip(Duration::from_secs(3 * 60));
    browser.ask("look()");

    assert_ne!(
        browser.ask("document.querySelector('main').innerText"),
        before
    );
    let replaced = "elements.filter(one => !one.isConnected).map(one => one.outerHTML)[0] ?? ''";
    assert_eq!(browser.ask(replaced), "");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_lost_server_and_its_return_are_announced() {
    let page = Page::with(|_| {});
    let browser = page.browser();
    let says = |text: &str| browser.is(&format!("find('#spoken').textContent.includes('{text}')"));

    browser.ask("void (window.realFetch = fetch, fetch = () => Promise.reject())");
    browser.ask("Promise.all([look(), look()])");
    assert!(says("No response since"));
    assert!(browser.is("find('#spoken').checkVisibility()"));

    browser.ask("(fetch = realFetch, look())");
    assert!(!says("No response since"));
    assert!(browser.is("find('#spoken').textContent"));
}
