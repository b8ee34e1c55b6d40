//! An owner in a hurry sends to a list. What the preview says is what happens.

mod advertising;
mod answers;
mod classes;
mod other_lists;
mod phone;
mod previews;
mod results;
mod rules;
mod screen;
mod times;
mod workbook;

use self::screen::Screen;
use super::Page;
use super::html::Browser;
use super::lists::in_seoul;
use crate::support::{World, wait};

const SETTINGS: &str = "
[[destination]]
name = 'sms'
type = 'solapi'
url = 'http://VENDOR'
api_key = 'K'
api_secret = 'file:password'
from = '0212345678'
rate = ''
reports = { poll = '1s' }
advertising = { name = 'Shop', opt_out_number = '080-123-4567' }
";
const MEMBERS: &str = "Name,Phone\nAnn,010-2000-0001\nBob,010-2000-0002\nCho,010-2000-0003\n";
const CONSENTS: &str =
    "Name,Phone,Consent\nAnn,010-2000-0001,Y\nBob,010-2000-0002,N\nCho,010-2000-0003,Y\n";
const NO_MESSAGE: &str = "Customers who get no message";

fn shop_at(hour: i64) -> Page {
    Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let settings = settings.replace("destination = 'gateway'", "destination = 'sms'");
        let vendor = world.vendor.address().to_string();
        world.write(
            "onceward.toml",
            &(settings + &SETTINGS.replace("VENDOR", &vendor)),
        );
        world.set_time_of_day(hour);
    })
}

fn shop() -> Page {
    shop_at(11)
}

fn owner(page: &Page) -> Browser<'_> {
    page.log_in(&["--send-lists"])
}

fn korean_owner(page: &Page) -> Browser<'_> {
    let mut browser = owner(page);
    browser.headers += "Accept-Language: ko\r\n";
    browser
}

/// The screen after the file, with the first screen's default.
fn upload<'a>(browser: &'a Browser<'a>, csv: &str) -> Screen<'a> {
    Screen::open(browser, "/send").with_file("members.csv", csv)
}

/// The same as a new list with a new text.
fn upload_new<'a>(browser: &'a Browser<'a>, csv: &str) -> Screen<'a> {
    let first = Screen::open(browser, "/send").set("start", "new");
    first.with_file("members.csv", csv)
}

fn upload_again<'a>(browser: &'a Browser<'a>, csv: &str) -> Screen<'a> {
    Screen::open(browser, "/send?batch=members").with_file("members.csv", csv)
}

/// The date some days from now.
fn day(world: &World, days: i64) -> String {
    in_seoul(world.now_ms() + days * 86_400_000)
        .date()
        .to_string()
}

/// The members, each with an appointment in five days.
fn visits(world: &World) -> String {
    let mut lines = MEMBERS.lines();
    let headings = format!("{},Visit\n", lines.next().unwrap());
    let rows = lines.map(|row| format!("{row},{} 14:00\n", day(world, 5)));
    headings + &String::from_iter(rows)
}

/// Schedules the reminders of [`visits`] as the list `members`.
fn remind(page: &Page, browser: &Browser<'_>) {
    let form = upload_new(browser, &visits(&page.world));
    let form = form.write("See you, #{Name}", "notice");
    form.next().press("confirm");
    wait_for(&page.world, "PENDING", "1 2 3");
}

/// Waits until the numbers with these last digits are those whose messages have a status.
#[track_caller]
fn wait_for(world: &World, status: &str, digits: &str) {
    let sql = format!(
        "SELECT ifnull(group_concat(digit, ' '), '')
           FROM (SELECT substr(phone, -1) AS digit FROM inbox WHERE status = '{status}' ORDER BY 1)"
    );
    wait(&format!("{digits} are {status}"), || {
        world.rows("inbox", &sql) == digits
    });
}

fn queued(world: &World) -> i64 {
    let count = world.ask("outbox", "SELECT count(*) FROM outbox");
    count.expect("a count")
}

fn refuse_advertising(world: &World, number: &str) {
    world.exits(0, &["suppress", "add", number, "--class", "ADVERTISING"]);
}
