//! Neither an Enter nor the second click of a double click answers a question.
//!
//! Each form of the page is in one of the lists below. A new one fails the tests until it is listed.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::{Value, json};

use super::Page;
use super::browser::{Browser, NO_TIMEOUTS};
use super::desk::{id, upload};
use super::safari::front_desk;
use super::top_up::out_of_credit;
use crate::support::{World, wait};

/// A form's template, and its path. `<0500>` is the ID of the message to the number that ends so.
type Screen = (&'static str, &'static str);

/// The questions that send, cancel, erase or settle, and have a path of their own.
const QUESTIONS: [Screen; 17] = [
    ("story.html", "/message?id=<0500>"),
    ("one.html", "/settle?id=<0500>&fate=sent"),
    ("one.html", "/settle?id=<0500>&fate=failed"),
    ("one.html", "/release?id=<0002>"),
    ("one.html", "/cancel?id=<0002>"),
    ("one.html", "/now?id=<0004>"),
    ("one.html", "/resend?id=<0400>"),
    ("one.html", "/replace?id=<0007>"),
    ("many.html", "/release?show=HELD"),
    ("many.html", "/cancel?show=HELD"),
    ("resend.html", "/resend?show=FAILED"),
    ("handled.html", "/handled?id=<0400>"),
    ("reschedule.html", "/reschedule?id=<0004>"),
    ("lists/change.html", "/batches?batch=teeth&do=cancel"),
    ("lists/change.html", "/batches?batch=eyes&do=release"),
    ("lists/send_now.html", "/now?id=<0011>"),
    ("start.html", "/start"),
];

/// The questions that [`visit_the_others`] reaches.
const AFTER_STEPS: [&str; 6] = [
    "office/erase.html",
    "office/lift.html",
    "office/reconcile.html",
    "lists/compose_preview.html",
    "lists/preview.html",
    "trial.html",
];

/// Stopping has no delay.
const STOPS: [Screen; 5] = [
    ("stop.html", "/stop?to=sms"),
    ("one.html", "/hold?id=<0004>"),
    ("lists/change.html", "/batches?batch=ears&do=hold"),
    ("office/opt_out_form.html", "/opt-outs/add"),
    ("office/opt_out_form.html", "/opt-outs/import"),
];

/// The other forms, and why they need no visit of their own.
const HARMLESS: [(&str, &str); 12] = [
    ("ask.html", "the frame of most questions"),
    ("step.html", "a confirmed action, which goes on by itself"),
    ("office/opt_outs_added.html", "stops messages"),
    ("download.html", "only reads"),
    ("story.html", "shows the number"),
    ("story.html", "shows the text"),
    ("login.html", "ends a login"),
    ("lists/call.html", "fills in another form"),
    ("lists/file.html", "leads to another form"),
    ("lists/which.html", "leads to another form"),
    ("lists/send.html", "leads to a preview"),
    ("lists/compose.html", "leads to a preview"),
];

const ENTER: &str = "\u{e007}";
const FORM: &str = "document.querySelector('main :is(.ask, .confirm, form[action^=\"/settle\"])')";

/// Notes which button submits a form, and keeps the browser on the page. No refresh comes between.
const WATCH: &str = "void (
    fetch = () => new Promise(() => {}),
    window.pressed = [],
    window.watch = event => { event.preventDefault(); pressed.push(event.submitter); },
    addEventListener('submit', watch),
    document.querySelectorAll('[type=checkbox][required]').forEach(box => box.checked = true),
    FORM.noValidate = true,
    window.buttons = [...FORM.querySelectorAll('button:not(.unseen)')],
    window.fields = [...FORM.querySelectorAll('input:not([type=hidden], [type=file])')])";

/// Takes the buttons back to the page's first moment, and stays there.
const REWIND: &str = "document.body.classList.remove('refreshed'), buttons.forEach(button => {
    button.style.animationName = 'none';
    button.offsetWidth;
    button.style.animationName = '';
    button.getAnimations().forEach(early => early.pause());
})";

/// Whether Enter has chosen one of several answers, other than Back or no answer at all. An answer can
/// also be a link.
const HAS_CHOSEN: &str =
    "(buttons.length > 1 || buttons[0].form.querySelectorAll('a.button').length > 1)
    && pressed.some(button => !button?.matches('[name=edit], .unseen'))";

/// One entry for each form that posts, by the name of its template.
fn forms_in(folder: &Path, prefix: &str) -> Vec<String> {
    let mut forms = Vec::new();
    for entry in folder.read_dir().unwrap().flatten() {
        let name = format!("{prefix}{}", entry.file_name().display());
        if entry.path().is_dir() {
            forms.extend(forms_in(&entry.path(), &format!("{name}/")));
        } else if name.ends_with(".html") {
            let html = std::fs::read_to_string(entry.path()).unwrap();
            let marks = [r#"method="post""#, r#"extends "ask.html""#];
            let count = marks.map(|mark| html.matches(mark).count());
            forms.extend(vec![name; count.iter().sum()]);
        }
    }
    forms
}

#[test]
fn every_form_is_listed() {
    let visited = QUESTIONS.iter().chain(&STOPS).map(|(name, _)| *name);
    let mut listed = Vec::from_iter(BTreeSet::from_iter(visited.chain(AFTER_STEPS)));
    listed.extend(HARMLESS.map(|(name, _)| name));
    listed.sort_unstable();

    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/web/page");
    let mut forms = forms_in(&folder, "");
    forms.sort_unstable();

    assert_eq!(forms, listed);
}

/// Clicks on a button with the mouse, and returns how many forms were submitted.
fn click(browser: &Browser, button: usize) -> Value {
    let middle = browser.ask(&format!(
        "(pressed = [], buttons[{button}].scrollIntoView({{ block: 'center' }}),
          (box => [box.left + box.width / 2, box.top + box.height / 2].map(Math.round))(buttons[{button}].getBoundingClientRect()))"
    ));
    browser.click_at(&middle[0], &middle[1]);
    browser.ask("new Promise(done => setTimeout(() => done(pressed.length), 50))")
}

/// Watches the open question, and returns how many buttons it has.
#[track_caller]
fn watch(browser: &Browser, screen: &str) -> usize {
    browser.wait_for("footer");
    let has_button = browser.is(&format!("{FORM}?.querySelector('button')"));
    assert!(
        has_button,
        "{screen}: {}",
        browser.ask("document.body.innerText")
    );

    browser.ask(&WATCH.replace("FORM", FORM));
    browser.ask("buttons.length").as_u64().unwrap() as usize
}

fn assert_takes_no_slip(browser: &Browser, screen: &str) {
    for button in 0..watch(browser, screen) {
        browser.ask(REWIND);
        assert_eq!(click(browser, button), 0, "{screen}: button {button}");

        // The same click works later, so it has not simply missed.
        browser.ask("document.getAnimations().forEach(early => early.finish())");
        wait(&format!("{screen}: button {button} works"), || {
            click(browser, button) == 1
        });
    }

    for field in 0..browser.ask("fields.length").as_u64().unwrap() {
        browser.ask(&format!("void (pressed = [], fields[{field}].focus())"));
        browser.press(ENTER);
        assert!(!browser.is(HAS_CHOSEN), "{screen}: field {field}");
    }
    browser.ask("removeEventListener('submit', watch)");
}

fn assert_stops_at_once(browser: &Browser, screen: &str) {
    watch(browser, screen);
    browser.ask(REWIND);
    assert!(
        browser.is("document.getAnimations().length === 0"),
        "{screen}"
    );
    wait(&format!("{screen} takes the click"), || {
        click(browser, 0) == 1
    });

    if browser.is("fields.length") {
        browser.ask("void (pressed = [], fields[0].focus())");
        browser.press(ENTER);
        wait(screen, || browser.is("pressed[0] === buttons[0]"));
    }
}

fn next(browser: &Browser, selector: &str) {
    browser.ask("document.body.classList.add('old')");
    browser.click(selector);
    browser.wait_for("body:not(.old)");
    browser.ask(NO_TIMEOUTS);
}

/// Saves a sheet of appointments, and returns its path.
fn visits(world: &World, count: usize) -> String {
    let day = super::lists::in_seoul(world.now_ms() + 9 * 86_400_000).date();
    let rows = (1..=count).map(|one| format!("P{one},010-2000-001{one},{day} 14:00\n"));
    world.write(
        "week.csv",
        &format!("Name,Phone,Visit\n{}", String::from_iter(rows)),
    );
    world.path("week.csv").display().to_string()
}

/// Has a message for each question. Sending is stopped.
fn busy_desk() -> Page {
    let page = front_desk();
    let world = &page.world;
    upload(world, "ears", &[("Ahn", "0004")], &["--at", "15:00"]);
    upload(world, "eyes", &[("Bae", "0005")], &["--at", "15:00"]);
    id(world, "0005");
    world.exits(0, &["hold", "--batch", "eyes"]);

    let file = visits(world, 8);
    for (batch, before) in [("week", "1d"), ("early", "3d")] {
        let flags = ["--at-column=Visit", "--at=10:00", "--text=Soon", "--yes"];
        let send = ["send", &file, "--batch", batch, "--before", before];
        world.exits(0, &[&send[..], &flags].concat());
    }

    world.exits(0, &["pause"]);
    for number in ["'01020000006'", "'01020000007'"] {
        let text = ("payload", r#"'{"text": "Ready"}'"#);
        world.insert_with("order", &[("recipient", number), text]);
        id(world, &number[8..12]);
    }
    page
}

fn open(page: &Page, browser: &Browser, path: &str) {
    let path = match path.split(['<', '>']).nth(1) {
        Some(digits) => path.replace(&format!("<{digits}>"), &id(&page.world, digits)),
        None => path.to_owned(),
    };
    page.visit(browser, &path);
}

/// Opens the preview of an update that cancels most of a list, and the other list's reminders.
fn preview_update(page: &Page, browser: &Browser) {
    open(page, browser, "/send?batch=week");
    browser.write("[name=file]", &visits(&page.world, 1));
    next(browser, "main .main");
    next(browser, "main .main");
    assert!(browser.is("document.querySelectorAll('.confirm [type=checkbox]').length === 2"));
}

fn visit_the_others(page: &Page, browser: &Browser) {
    let [erase, lift, reconcile, compose, list, trial] = AFTER_STEPS;
    let world = &page.world;

    open(page, browser, "/erase");
    browser.write("[name=number]", "010-2000-0001");
    assert_takes_no_slip(browser, erase);
    next(browser, ".ask .main");
    assert_takes_no_slip(browser, erase);

    world.exits(0, &["suppress", "add", "010-2000-0099"]);
    open(page, browser, "/opt-outs");
    next(browser, ".opt-outs .button");
    assert_takes_no_slip(browser, lift);

    world.write(
        "sent.csv",
        &format!("reference,result\n{},failed\n", id(world, "0500")),
    );
    open(page, browser, "/reconcile");
    browser.write("[type=file]", &world.path("sent.csv").display().to_string());
    assert_takes_no_slip(browser, reconcile);
    next(browser, ".ask .main");
    assert_takes_no_slip(browser, reconcile);

    open(page, browser, "/compose");
    browser.write("[name=number]", "010-2000-0009");
    browser.write("[name=text]", "Hello");
    next(browser, "main .main");
    assert_takes_no_slip(browser, compose);

    preview_update(page, browser);
    assert_takes_no_slip(browser, list);

    let closed = out_of_credit();
    closed.visit(browser, &closed.link(&[]));
    browser.wait_for("#needs");
    open(&closed, browser, "/trial?to=biz");
    assert_takes_no_slip(browser, trial);
}

fn visit_all(browser: &Browser) {
    let page = busy_desk();
    page.visit(browser, &page.link(&["--send-lists"]));
    browser.wait_for("#needs");

    for (_, path) in QUESTIONS {
        open(&page, browser, path);
        assert_takes_no_slip(browser, path);
    }
    for (_, path) in STOPS {
        open(&page, browser, path);
        assert_stops_at_once(browser, path);
    }
    visit_the_others(&page, browser);
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn no_question_takes_a_slip_in_chromium_with_reduced_motion() {
    let browser = Browser::start();
    let reduced = json!([{ "name": "prefers-reduced-motion", "value": "reduce" }]);
    browser.set("setEmulatedMedia", json!({ "features": reduced }));
    visit_all(&browser);
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn no_question_takes_a_slip_in_webkit() {
    visit_all(&Browser::webkit());
}

fn enter_in_the_box_settles_nothing(browser: &Browser) {
    let page = front_desk();
    page.visit(browser, &page.link(&[]));
    browser.wait_for("#needs");
    open(&page, browser, "/message?id=<0500>");
    browser.ask(NO_TIMEOUTS);

    browser.click("[name=asked]");
    browser.ask("document.querySelector('[name=asked]').focus()");
    browser.press(ENTER);
    browser.wait_for("main:not(:has(.says))");
    assert!(browser.is("document.body.innerText.includes('choose the vendor’s answer')"));
    page.world.ends(&id(&page.world, "0500"), "ERROR", 1);

    browser.go_back();
    browser.wait_for(".says");
    wait("the box is empty", || {
        browser.is("!document.querySelector('[name=asked]').checked")
    });
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn in_chromium_enter_asks_for_an_answer_and_back_leaves_the_box_empty() {
    enter_in_the_box_settles_nothing(&Browser::start());
}

#[test]
#[ignore = "needs WebKitWebDriver and Xvfb"]
fn in_webkit_enter_asks_for_an_answer_and_back_leaves_the_box_empty() {
    enter_in_the_box_settles_nothing(&Browser::webkit());
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_delay_needs_no_animated_pointer_events_and_no_refresh_repeats_it() {
    let page = front_desk();
    let browser = page.browser();
    open(&page, &browser, "/message?id=<0500>");
    browser.ask("void (window.realFetch = fetch)");
    watch(&browser, "the message");

    browser.ask(REWIND);
    let timing = "buttons[0].getAnimations()[0].effect.getTiming().duration";
    assert_eq!(browser.ask(timing), 600);
    assert_eq!(
        browser.ask("getComputedStyle(buttons[0]).pointerEvents"),
        "none"
    );

    // As in Safari 15.
    browser.ask("buttons[0].style.setProperty('pointer-events', 'auto', 'important')");
    assert_eq!(click(&browser, 0), 0);

    browser
        .ask("(fetch = realFetch, document.querySelector('[name=asked]').checked = false, look())");
    let is_replaced = "!buttons[0].isConnected && document.querySelector('.says button')";
    assert!(browser.is(is_replaced));
    assert!(browser.is("document.getAnimations().length === 0"));
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn the_previews_back_keeps_the_choice_about_the_other_lists() {
    let page = busy_desk();
    let browser = page.browser();
    let is_ticked_after_back = || {
        next(&browser, ".confirm [name=edit]");
        next(&browser, "main .main");
        browser.is("document.querySelector('[name=cancel_related]').checked")
    };
    preview_update(&page, &browser);
    assert!(!is_ticked_after_back());

    browser.click("[name=cancel_related]");
    assert!(is_ticked_after_back());
    assert!(is_ticked_after_back());

    browser.click("[name=cancel_related]");
    assert!(!is_ticked_after_back());
}
