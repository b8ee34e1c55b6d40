//! The page outside lists, used in Chromium as staff would: it says what is true, and offers what
//! can be done. `commands.rs` tests the same decisions without the page.

mod actions;
mod commands;
mod counts;
mod opt_outs;
mod questions;
mod search;
mod stories;
mod words;

use serde_json::json;

use super::Page;
use super::browser::Browser;
use super::korean_alerts::{TEXT, branch, queue};
use super::layout::faults;
use crate::support::{World, wait};

/// A signed-in person.
struct Staff<'a> {
    page: &'a Page,
    browser: Browser,
}

impl<'a> Staff<'a> {
    fn at(page: &'a Page) -> Self {
        let browser = page.browser();
        Self { page, browser }
    }

    fn read_only(page: &'a Page) -> Self {
        let browser = Browser::start();
        page.visit(&browser, &page.link(&["--read-only"]));
        browser.wait_for("#needs");
        Self { page, browser }
    }

    #[track_caller]
    fn open(&self, path: &str) -> &Self {
        self.page.visit(&self.browser, path);
        self.fits()
    }

    #[track_caller]
    fn search(&self, q: &str) -> &Self {
        self.open("/").write("#q", q).press("Find")
    }

    #[track_caller]
    fn write(&self, selector: &str, text: &str) -> &Self {
        let field = format!("document.querySelector({})", json!(selector));
        self.browser.ask(&format!("{field}.value = ''"));
        self.browser.write(selector, text);
        self
    }

    /// Clicks the first link or button whose text begins with `label`, and waits for the next screen.
    #[track_caller]
    fn press(&self, label: &str) -> &Self {
        let control = control(label);
        assert!(self.browser.is(&control), "no {label}: {}", self.text());

        self.browser.ask(&format!(
            "(window.isOld = true, document.getAnimations().forEach(one => one.finish()), {control}.click())"
        ));
        wait(label, || {
            self.browser
                .is("!window.isOld && document.readyState === 'complete'")
        });
        self.fits()
    }

    #[track_caller]
    fn fits(&self) -> &Self {
        let name = self.browser.ask("location.pathname + document.title");
        let wrong = faults(&self.browser, name.as_str().expect("a text"));
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
        self
    }

    fn text(&self) -> String {
        let text = self.browser.ask("document.querySelector('main').innerText");
        text.as_str().expect("a text").to_owned()
    }

    #[track_caller]
    fn sees(&self, expected: &str) -> &Self {
        let text = self.text();
        assert!(text.contains(expected), "no {expected:?} in: {text}");
        self
    }

    #[track_caller]
    fn lacks(&self, unwanted: &str) -> &Self {
        let text = self.text();
        assert!(!text.contains(unwanted), "{unwanted:?} in: {text}");
        self
    }

    fn rows(&self) -> u64 {
        let count = "document.querySelectorAll('.list tbody tr').length";
        self.browser.ask(count).as_u64().expect("a count")
    }
}

fn control(label: &str) -> String {
    format!(
        "[...document.querySelectorAll('main a, main button')].find(one => one.innerText.trim().startsWith({}))",
        json!(label)
    )
}

/// Queues a message to 010-2000-`digits`, and waits for its status.
fn send(world: &World, key: &str, digits: &str, status: &str) -> String {
    let id = queue(world, key, digits, TEXT);
    world.hurry(status, || world.status(&id) == status);
    id
}

/// The same for a message that gets a delivery report.
fn report(world: &World, key: &str, digits: &str) -> String {
    let id = send(world, key, digits, "SENT");
    await_report(world, &id);
    id
}

fn await_report(world: &World, id: &str) {
    let sql = format!("SELECT delivery FROM inbox WHERE message_id = '{id}' AND delivery NOTNULL");
    world.hurry("its report", || {
        world.skip(std::time::Duration::from_secs(4));
        !world.rows("inbox", &sql).is_empty()
    });
}

/// Queues a message that is due in an hour.
fn schedule(world: &World, key: &str, digits: &str) -> String {
    let recipient = format!("'0102000{digits}'");
    let due = (world.now_ms() + 3_600_000).to_string();
    let columns = [
        ("recipient", recipient.as_str()),
        ("payload", TEXT),
        ("not_before_ms", &due),
    ];

    let id = world.insert_with(key, &columns);
    wait("it is ingested", || world.status(&id) == "PENDING");
    id
}

fn copy_of(world: &World, key: &str) -> String {
    let sql = format!("SELECT message_id FROM inbox WHERE parent = '{key}'");
    wait("it has a copy", || !world.rows("inbox", &sql).is_empty());
    world.rows("inbox", &sql)
}

/// A branch at which 0400 is rejected, 0500 has an unknown outcome, 0401 has its phone switched off,
/// and 0431 has opted out at the vendor.
fn shop() -> Page {
    let page = branch();
    // Otherwise the branch's alerts fail, which needs attention as soon as one is due.
    page.world.write("works", "");
    page.world.faults(&[
        "recipient=0400,code=2000",
        "recipient=0500,code=9000",
        "recipient=0401,report=4401",
        "recipient=0431,report=4431",
    ]);
    page
}

/// Runs a job of opt-outs that selects 010-2000-0007.
fn run_job(world: &World) {
    let shop = rusqlite::Connection::open(world.path("shop.db")).expect("opened");
    shop.execute_batch("CREATE TABLE IF NOT EXISTS member AS SELECT '010-2000-0007' AS phone")
        .expect("created");

    let header = format!(
        "type = 'sqlite'\ndatabase = '{}'\n[opt_outs]\nclass = 'ADVERTISING'",
        world.path("shop.db").display()
    );
    let file = format!("/*\n{header}\n*/\nSELECT phone AS Phone FROM member;");
    std::fs::create_dir_all(world.path("jobs")).expect("created");
    world.write("jobs/withdrawals.sql", &file);
    world.exits(0, &["job", "withdrawals"]);
}
