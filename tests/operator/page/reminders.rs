//! The three places where a clerk could lose a reminder or mislead a patient, in both languages.

use std::time::Duration;

use serde_json::json;

use super::Page;
use super::browser::Browser;
use super::lists::{go, on_a_phone};
use crate::support::wait;

const NEXT: &str = "main .main";
const WEEK: [&str; 6] = [
    "Ann,010-2000-0011,2035-12-27 14:00,Booked",
    "Bob,010-2000-0012,2035-12-27 15:00,Booked",
    "Bob,010-2000-0012,2036-01-03 15:00,Booked",
    "Cho,010-2000-0013,2035-12-29 16:00,Booked",
    "Dan,010-2000-0014,2035-12-29 11:00,Booked",
    "Eve,010-2000-0015,2035-12-30 09:30,Booked",
];
/// Ann has moved, Bob has dropped one of two visits, and Eve's number is corrected.
const CHANGED: [&str; 5] = [
    "Ann,010-2000-0011,2036-01-04 11:30,Booked",
    "Bob,010-2000-0012,2036-01-03 15:00,Booked",
    "Cho,010-2000-0013,2035-12-29 16:00,Confirmed",
    "Dan,010-2000-0014,2035-12-29 11:00,Postponed",
    "Eve,010-2000-9915,2035-12-30 09:30,Booked",
];

struct Clerk {
    page: Page,
    browser: Browser,
    language: &'static str,
}

impl Clerk {
    /// On Wednesday 26 December, after Thursday's reminders have gone.
    fn new(language: &'static str) -> Self {
        let (page, browser) = on_a_phone();
        let morning: jiff::Timestamp = "2035-12-26T09:00+09:00".parse().expect("a time");
        page.agent.stop();
        page.world.set_now_ms(morning.as_millisecond());
        let page = Page {
            agent: page.world.start(),
            ..page
        };

        let link = page.link(&["--send-lists"]);
        let clerk = Self {
            page,
            browser,
            language,
        };
        clerk.open(&format!("{link}?lang={language}"));

        let world = &clerk.page.world;
        let text = clerk.say("#{Name}, see you tomorrow.", "#{Name}님, 내일 뵙겠습니다.");
        let file = clerk.save(&WEEK);
        let flags = "--batch week --dest sms --at-column Visit --before 1d --at 10:00 --expires sending-day --where Status=Booked --yes";
        let mut arguments = vec!["send", &file, "--text", text];
        arguments.extend(flags.split(' '));
        world.exits(0, &arguments);

        world.skip(Duration::from_secs(2 * 3_600));
        wait("the first reminders are sent", || world.count("SENT") == 2);
        clerk
    }

    fn say<'a>(&self, english: &'a str, korean: &'a str) -> &'a str {
        if self.language == "ko" {
            korean
        } else {
            english
        }
    }

    fn save(&self, rows: &[&str]) -> String {
        let world = &self.page.world;
        world.write(
            "week.csv",
            &format!("Name,Phone,Visit,Status\n{}\n", rows.join("\n")),
        );
        world.path("week.csv").display().to_string()
    }

    fn open(&self, path: &str) {
        self.browser
            .open(&format!("http://{}{path}", self.page.address));
    }

    /// Opens the first message to the number with this ending.
    fn open_message(&self, number: &str) {
        let sql = format!(
            "SELECT message_id FROM inbox WHERE recipient GLOB '*{number}' ORDER BY not_before_ms"
        );
        let id: String = self.page.world.ask("inbox", &sql).expect("a message");
        self.open(&format!("/message?id={id}"));
    }

    #[track_caller]
    fn reads(&self, english: &str, korean: &str) {
        let text = self
            .browser
            .ask("document.querySelector('main').innerText")
            .to_string();
        assert!(text.contains(self.say(english, korean)), "{text}");
    }

    /// Saves the screen at both widths if `SCREENSHOTS` names a folder.
    fn picture(&self, name: &str) {
        let Ok(folder) = std::env::var("SCREENSHOTS") else {
            return;
        };
        for width in [1280, 375] {
            let size = |height| json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 720 });
            self.browser
                .set("setDeviceMetricsOverride", size(json!(740)));
            let height = self.browser.ask("document.body.scrollHeight");
            self.browser.set("setDeviceMetricsOverride", size(height));
            let file = format!("{folder}/{name}-{}-{width}.png", self.language);
            std::fs::write(&file, self.browser.screenshot()).expect("written");
        }
    }
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn send_now_shows_the_text_and_says_that_no_later_reminder_goes() {
    for language in ["en", "ko"] {
        let clerk = Clerk::new(language);
        let (world, browser) = (&clerk.page.world, &clerk.browser);

        clerk.open_message("0013");
        go(browser, "[href^='/now']", &["010****13"]);
        clerk.reads("Cho, see you tomorrow.", "Cho님, 내일 뵙겠습니다.");
        clerk.reads(
            "Appointment: Sat 29 Dec 16:00",
            "예약 일시: 12월 29일(토) 16:00",
        );
        clerk.reads(
            "Planned for Fri 28 Dec 10:00",
            "발송 예정: 12월 28일(금) 10:00",
        );
        clerk.reads("No later reminder", "알림을 다시 보내지 않습니다");
        clerk.picture("send-now");
        let reveals = "SELECT count(*) FROM audit WHERE did = 'SHOW'";
        assert_eq!(world.ask("inbox", reveals), Some(1));

        let question = browser.ask("location.pathname + location.search");
        let reader = clerk.page.log_in(&["--read-only"]);
        assert!(
            !reader
                .get(question.as_str().expect("a path"))
                .contains("Cho, see you")
        );
        assert_eq!(world.ask("inbox", reveals), Some(1));

        go(browser, NEXT, &[]);
        wait("it is sent", || world.count("SENT") == 3);

        clerk.open_message("0014");
        go(browser, "[href^='/reschedule']", &[]);
        clerk.reads("The text does not change", "내용은 바뀌지 않습니다");
        clerk.picture("reschedule");
    }
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_new_status_needs_an_answer_and_each_change_is_explained() {
    for language in ["en", "ko"] {
        let clerk = Clerk::new(language);
        let (world, browser) = (&clerk.page.world, &clerk.browser);
        let upload = || {
            clerk.open("/send?batch=week");
            browser.write("[name=file]", &clerk.save(&CHANGED));
            go(browser, NEXT, &[]);
        };
        let questions = || browser.ask("document.querySelectorAll('[data-new-value]').length");

        upload();
        assert_eq!(questions(), 2);
        assert!(browser.is("!document.querySelector('.mailing').checkValidity()"));
        assert!(browser.is("document.querySelector('[data-new-value] label').offsetHeight < 60"));
        clerk.picture("status");

        // The server asks too, and keeps the answer that was given.
        browser.click("[value='Status=Confirmed']");
        browser.ask("document.querySelector('.mailing').noValidate = true");
        go(browser, NEXT, &[]);
        assert_eq!(questions(), 1);

        browser.click("[value='Status!=Postponed']");
        go(browser, NEXT, &[]);
        clerk.reads("Status is Postponed", "Status 값이 ‘Postponed’입니다");
        clerk.reads(
            "the hidden digits have changed",
            "가려진 자리의 숫자가 바뀌었습니다",
        );
        clerk.reads("Sends on 29 Dec at 10:00", "12월 29일 10:00 발송");
        clerk.picture("changes");
        go(browser, "[name=confirm]", &[]);
        assert_eq!(
            world.rows(
                "inbox",
                "SELECT status FROM inbox WHERE recipient GLOB '*0013'"
            ),
            "PENDING"
        );

        wait("the new rows are ingested", || world.count("PENDING") == 4);
        clerk.open("/batches?batch=week");
        clerk.reads("Its status changed", "보내지 않기로 한 상태로");
        clerk.reads("The phone number changed", "전화번호가 바뀌었습니다");
        let earlier =
            "[...document.querySelectorAll('.sheet + h2 + .sheet b')].map(name => name.innerText)";
        assert_eq!(browser.ask(earlier), json!(["Ann", "Bob", "Dan", "Eve"]));
        clerk.picture("list");

        clerk.open_message("0011");
        clerk.reads(
            "has moved from Thu 27 Dec 14:00 to Fri 4 Jan 2036 11:30",
            "12월 27일(목) 14:00 예약이 2036년 1월 4일(금) 11:30 예약으로 변경",
        );
        clerk.picture("moved");

        // His other visit is no move.
        clerk.open_message("0012");
        clerk.reads(
            "Thu 27 Dec 15:00 is no longer booked",
            "12월 27일(목) 15:00 예약은 현재 잡혀 있지 않습니다",
        );
        clerk.picture("gone");

        upload();
        assert_eq!(questions(), 0);
    }
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_status_with_a_line_break_is_asked_about_and_one_with_an_equals_sign_is_named() {
    let clerk = Clerk::new("en");
    let (world, browser) = (&clerk.page.world, &clerk.browser);
    let mut rows = WEEK.to_vec();
    rows.push("Fay,010-2000-0016,2035-12-30 10:00,\"Confirmed\nby phone\"");
    rows.push("Gus,010-2000-0017,2035-12-30 11:00,Paid=yes");

    clerk.open("/send?batch=week");
    browser.write("[name=file]", &clerk.save(&rows));
    go(browser, NEXT, &[]);
    browser.click("[value='Status=Confirmed by phone']");
    go(
        browser,
        NEXT,
        &["1 row gets no message, because Status is “Paid=yes”"],
    );
    go(browser, "[name=confirm]", &[]);

    let sql = "SELECT status FROM inbox WHERE recipient GLOB '*001[67]'";
    wait("only the first is queued", || {
        world.rows("inbox", sql) == "PENDING"
    });
}
