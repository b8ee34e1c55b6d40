//! Checks that apply to every screen, at a width of 320 px.

use super::Page;
use super::browser::Browser;
use crate::support::wait;

/// `innerWidth` is of no use here, because a phone widens it to fit whatever overflows.
const OVERFLOWS: &str = "[...document.querySelectorAll('body *')].filter(one => {
    const box = one.getBoundingClientRect();
    if (!box.width || one.closest('.unseen, .scrolls > *')) return false;
    const card = one.parentElement.closest('.card')?.getBoundingClientRect();
    const isButton = one.matches('button:not(.link), .button');
    const right = card ? card.right - (isButton ? 16 : 0) : document.documentElement.clientWidth;
    const mustFit = isButton || getComputedStyle(one).overflowX === 'hidden';
    return box.left < 0 || box.right > right + 1 || mustFit && one.clientWidth > 0 && one.scrollWidth > one.clientWidth + 1;
})";

const TOO_SMALL: &str = "[...document.querySelectorAll('button:not(.link, .unseen), .button, .tabs a, footer a, select, input:not([type=checkbox], [type=radio])')]
    .filter(one => one.offsetWidth && one.offsetHeight < 44)";

const CLIPPED_PLACEHOLDERS: &str = "[...document.querySelectorAll('input[placeholder]')].filter(one => {
    const pen = document.createElement('canvas').getContext('2d');
    const { fontSize, fontFamily } = getComputedStyle(one, '::placeholder');
    const { paddingLeft, paddingRight } = getComputedStyle(one);
    pen.font = `${fontSize} ${fontFamily}`;
    return one.offsetWidth && pen.measureText(one.placeholder).width > one.clientWidth - parseFloat(paddingLeft) - parseFloat(paddingRight);
})";

const WRONG_HEADINGS: &str = "[...document.querySelectorAll('h1, h2, h3, h4, h5, h6')].filter(one => one.offsetWidth).filter((one, at, all) => {
    const level = heading => Number(heading.tagName[1]);
    return at === 0 ? level(one) !== 1 : level(one) === 1 || level(one) > level(all[at - 1]) + 1;
})";

/// Each fault, and an expression for the elements that have it.
const CHECKS: [(&str, &str); 6] = [
    ("overflows", OVERFLOWS),
    ("is too small for a finger", TOO_SMALL),
    ("clips its placeholder", CLIPPED_PLACEHOLDERS),
    ("has the wrong heading level", WRONG_HEADINGS),
    (
        "has no title",
        "(document.querySelector('main h1')?.textContent.trim() ? [] : [document.body])",
    ),
    (
        "contains injected markup",
        "(typeof hit === 'undefined' ? [] : [document.body])",
    ),
];

/// What is wrong with the screen that the browser shows. Saves a picture if `ONCEWARD_SCREENSHOTS`
/// names a directory.
pub fn faults(browser: &Browser, screen: &str) -> Vec<String> {
    browser.wait_until_loaded();
    if let Ok(folder) = std::env::var("ONCEWARD_SCREENSHOTS") {
        let name = format!("{}{screen}", browser.ask("document.documentElement.lang"));
        let name = name.replace(|letter: char| !letter.is_alphanumeric(), "_");
        std::fs::write(format!("{folder}/{name}.png"), browser.screenshot())
            .expect("the directory exists");
    }
    let lists = CHECKS.map(|(fault, elements)| {
        format!("{elements}.map(one => one.outerHTML.slice(0, 160) + ' {fault}')")
    });
    let found: Vec<String> =
        serde_json::from_value(browser.ask(&format!("[{}].flat()", lists.join(","))))
            .expect("texts");
    found
        .iter()
        .map(|fault| format!("{screen}: {fault}"))
        .collect()
}

/// The paths in the page's routing table, except downloads. A new screen is therefore checked
/// without being listed here.
pub fn screens() -> impl Iterator<Item = &'static str> {
    let (_, rest) = include_str!("../../../src/web/page/mod.rs")
        .split_once("const PAGES")
        .expect("the table");
    let (table, _) = rest.split_once("\n];").expect("its end");
    table
        .split('"')
        .filter(|text| text.starts_with('/') && *text != "/download" && !text.ends_with(".csv"))
}

/// Submits the screen's form, and checks the screen that follows.
fn submit(browser: &Browser, screen: &str) -> Vec<String> {
    browser.ask("window.isOld = true");
    browser.click(".ask .main");
    wait(screen, || {
        browser.is("!window.isOld && document.readyState === 'complete'")
    });
    assert!(
        browser.is("document.querySelector('footer')"),
        "{screen}: {}",
        browser.ask("document.body.innerText")
    );
    faults(browser, screen)
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_screens_that_follow_a_form_fit_too() {
    let page = Page::with(|world| world.faults(&["status=500"]));
    let (world, browser) = (&page.world, page.browser());
    let mut wrong = Vec::new();
    for (language, number) in [("en", "010-2000-0001"), ("ko", "010-2000-0002")] {
        let id = world.insert_with(
            language,
            &[
                ("recipient", &format!("'{number}'")),
                ("kind", "'APPOINTMENT_REMINDER'"),
            ],
        );
        world.ends(&id, "ERROR", 1);
        world.write(
            "list.csv",
            &format!("phone,reference\n{number},{id}\n010-2,other\n"),
        );
        let (file, conflict) = (
            world.path("list.csv").display().to_string(),
            page.conflict_with(language),
        );
        for path in [
            format!("/?lang={language}"),
            format!("/message?id={conflict}"),
            "/cancel?show=HELD".into(),
        ] {
            page.visit(&browser, &path);
            wrong.extend(faults(&browser, &path));
        }
        wrong.extend(submit(&browser, "cancelled"));
        for (path, input) in [
            ("/reconcile", file.as_str()),
            ("/opt-outs/import", &file),
            ("/erase", number),
        ] {
            page.visit(&browser, path);
            browser.write("input[required]", input);
            wrong.extend(submit(&browser, &format!("{path} preview")));
            wrong.extend(submit(&browser, &format!("{path} result")));
        }
        for path in ["/opt-outs", "/report"] {
            page.visit(&browser, path);
            wrong.extend(faults(&browser, path));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
