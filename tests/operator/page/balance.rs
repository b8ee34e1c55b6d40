//! After an empty balance, the alerts and the home page lead to sending the messages again.

use std::time::Duration;

use super::Page;
use super::desk::{korean, text};
use super::korean_alerts::{TEXT, alert, branch, queue};
use crate::support::{World, wait};

pub(super) const RESEND: &str = "/resend?problem=UNDELIVERED&account=1";
const NO_CREDIT: &str = "report=9070";
const PHONE_IS_OFF: &str = "recipient=0400,report=4401";

pub(super) fn count(world: &World, delivery: &str) -> usize {
    let sql = format!("SELECT count(*) FROM inbox WHERE delivery = '{delivery}'");
    world.rows("inbox", &sql).parse().unwrap()
}

/// Sends a message to each number, none of which arrives. After the first report of an empty
/// balance, the remaining ones go as trials.
pub(super) fn fail(world: &World, numbers: &[&str]) {
    let expected = count(world, "UNDELIVERED") + numbers.len();
    world.faults(&[PHONE_IS_OFF, NO_CREDIT]);

    world.exits(0, &["pause"]);
    for digits in numbers {
        queue(
            world,
            &format!("{expected}:{digits}"),
            digits,
            &of_order(expected),
        );
    }
    wait("they are queued", || {
        world.count("PENDING") as usize == numbers.len()
    });
    world.exits(0, &["resume"]);

    pass_time_until(world, "UNDELIVERED", expected);
}

/// A reload waits for the alert threads, so no alert that was composed earlier gets through.
fn repair_hook(world: &World) {
    world.exits(0, &["reload"]);
    world.write("works", "");
}

fn pass_time_until(world: &World, delivery: &str, expected: usize) {
    world.hurry(delivery, || {
        world.skip(Duration::from_secs(4));
        count(world, delivery) == expected
    });
}

/// The cards of the home page, by their problem.
pub(super) fn card(page: &Page, problem: &str) -> String {
    let home = page.log_in(&[]).get("/?lang=en");
    let mut cards = home.split("data-problem=\"");
    let card = cards.find(|card| card.starts_with(problem));
    card.expect(problem)
        .replace("&amp;", "&")
        .replace("&#x2f;", "/")
}

#[test]
fn the_alerts_and_the_home_page_lead_to_sending_again() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    fail(world, &["0001", "0002"]);
    repair_hook(world);

    for part in ["[긴급]", "미도착 2건("] {
        let text = alert(world, part);
        assert!(text.contains("잔액이 부족"), "{text}");
        assert!(text.contains("‘모두 다시 보내기’"), "{text}");
    }
    for cause in ["has run out of credit", "insufficient funds (NO_BALANCE)"] {
        world.hurry(cause, || {
            world.skip(Duration::from_secs(4));
            let log = page.agent.log();
            log.lines()
                .any(|line| line.contains(cause) && line.contains("Send all again"))
        });
    }

    let account = card(&page, "ACCOUNT_TROUBLE");
    assert!(
        account.contains(RESEND) && !account.contains("Show messages"),
        "{account}"
    );
    assert!(korean(&browser, RESEND).contains("메시지 2건을 다시 보낼까요?"));

    world.skip(Duration::from_secs(600));
    world.faults(&[]);
    browser.post(RESEND, "as_of=1000000");
    pass_time_until(world, "DELIVERED", 2);

    let summary = alert(world, "재개되었습니다");
    assert!(summary.contains("미도착 2건"), "{summary}");
    assert!(
        summary.contains("처리했습니다. 따로 조치할 일은 없습니다"),
        "{summary}"
    );
    assert!(!browser.get("/").contains("resend"));

    let (times_and_counts, _) = summary.split_once(" 따로 조치할").unwrap();
    assert!(korean(&browser, "/").contains(times_and_counts));
    assert!(card(&page, "OUTAGE_ENDED").contains("2 not delivered"));
}

#[test]
fn other_failures_are_not_sent_again_and_the_summary_recalls_what_is_left() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    fail(world, &["0400"]);
    assert!(!card(&page, "UNDELIVERED").contains("/resend"));

    fail(world, &["0001"]);
    repair_hook(world);
    assert!(alert(world, "미도착 2건").contains("이 중 1건"));

    world.skip(Duration::from_secs(600));
    world.faults(&[]);
    queue(world, "after the top-up", "0003", TEXT);
    let summary = alert(world, "재개되었습니다");
    assert!(
        summary.contains("미도착 1건") && summary.contains("‘확인 필요’"),
        "{summary}"
    );
    let status = world.command(&["status", "--json"]).text();
    assert!(
        status.contains("1 undelivered") && status.contains("go again only"),
        "{status}"
    );

    let undelivered = card(&page, "UNDELIVERED");
    assert!(
        undelivered.contains("1 of them") && undelivered.contains(RESEND),
        "{undelivered}"
    );
    browser.post(RESEND, "as_of=1000000");
    let copies = "SELECT parent FROM inbox WHERE role = 'COPY'";
    assert_eq!(world.rows("inbox", copies), "2:0001");
    world.hurry("the summary stops asking for a resend", || {
        world.skip(Duration::from_secs(300));
        !world
            .command(&["status", "--json"])
            .text()
            .contains("go again only")
    });
}

#[test]
fn send_all_again_covers_only_the_week_that_a_problem_lists() {
    let page = branch();
    let world = &page.world;
    fail(world, &["0400"]);
    world.skip(Duration::from_secs(9 * 86_400));
    fail(world, &["0400"]);

    let browser = page.log_in(&[]);
    for (query, question) in [
        ("problem=UNDELIVERED", "Send 1 message again?"),
        ("show=undelivered", "Send 2 messages again?"),
    ] {
        let asked = text(&browser.get(&format!("/resend?{query}")));
        assert!(asked.contains(question), "{asked}");
    }
}

#[test]
fn a_copy_that_went_before_the_top_up_is_offered_again_but_only_on_the_page() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    fail(world, &["0001"]);
    browser.post(RESEND, "as_of=1000000");
    pass_time_until(world, "UNDELIVERED", 2);

    world.faults(&[PHONE_IS_OFF]);
    let said = world.exits(0, &["resend", "--undelivered"]);
    assert!(said.contains("1 copy has failed too"), "{said}");
    world.exits(0, &["resend", "--undelivered", "--trouble"]);
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM inbox"), "2");

    assert!(card(&page, "ACCOUNT_TROUBLE").contains(RESEND));
    browser.post(RESEND, "as_of=1000000");
    pass_time_until(world, "DELIVERED", 1);

    // A copy that has failed for another cause would fail again.
    fail(world, &["0400"]);
    browser.post("/resend?problem=UNDELIVERED", "as_of=1000000");
    pass_time_until(world, "UNDELIVERED", 4);
    assert!(
        browser
            .get("/resend?problem=UNDELIVERED&lang=en")
            .contains("Nothing more")
    );
}

/// A text of its own, because a bulk resend copies one text to one number only once.
pub(super) fn of_order(number: usize) -> String {
    TEXT.replace("상품", &format!("상품 {number}"))
}
