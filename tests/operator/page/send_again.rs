//! What "Send all again" asks, and what becomes of its copies.

use std::time::Duration;

use super::balance::{RESEND, card, count, fail};
use super::desk::korean;
use super::korean_alerts::{TEXT, branch, edit_settings, queue};
use crate::support::{World, reason, wait};

pub(super) const ALIMTALK: &str =
    r#"'{"alimtalk": {"template": "READY", "text": "Ready"}, "text": "Ready"}'"#;
const ALL: &str = "as_of=1000000";
const HOUR: Duration = Duration::from_secs(3_600);

fn copy_of(world: &World, key: &str) -> String {
    world.rows(
        "inbox",
        &format!("SELECT message_id FROM inbox WHERE parent = '{key}'"),
    )
}

fn add_setting(world: &World, after: &str, line: &str) {
    edit_settings(world, after, &format!("{after}\n{line}"));
    world.exits(0, &["reload"]);
}

#[test]
fn an_alimtalk_goes_again_only_after_the_question_about_its_fallback() {
    let page = branch();
    let world = &page.world;
    add_setting(world, "rate = ''", "kakao_channel = 'shop'");
    world.faults(&["report=9070"]);
    let id = queue(world, "a", "0001", ALIMTALK);
    queue(world, "b", "0002", ALIMTALK);
    queue(world, "text", "0003", TEXT);
    world.hurry("all are reported", || {
        world.skip(Duration::from_secs(4));
        world.rows("inbox", "SELECT count(*) FROM report") == "3"
    });
    world.exits(0, &["pause"]);

    let browser = page.log_in(&[]);
    assert!(browser.get("/").contains("3 messages need attention"));
    assert!(
        browser
            .get("/list?problem=UNDELIVERED&account=1&to=biz")
            .contains("010****01")
    );
    assert!(
        !browser
            .get("/list?q=01020000001")
            .contains("message was sent")
    );
    let story = browser.get(&format!("/message?id={id}"));
    assert!(story.contains("probably not delivered") && story.contains(">Send again<"));

    let one = format!("/resend?id={id}");
    for (path, count) in [(RESEND, 2), (&one, 1)] {
        let question = browser.get(path);
        assert!(
            question.contains(&format!("For {count} message")) && question.contains("we infer")
        );
        assert!(question.contains(&format!(r#"name="lost_fallbacks" value="{count}""#)));
    }

    assert_eq!(browser.post(&one, "").status, 409);
    browser.post(RESEND, ALL);
    browser.post(RESEND, &format!("{ALL}&lost_fallbacks=2&only_confirmed=1"));
    assert_eq!(world.count("PENDING"), 1);

    assert_eq!(browser.post(&one, "lost_fallbacks=1").status, 303);
    assert!(
        browser
            .get(&format!("/message?id={id}"))
            .contains("A resent copy is waiting")
    );
    assert!(korean(&browser, RESEND).contains("추정합니다"));
    browser.post(RESEND, &format!("{ALL}&lost_fallbacks=1"));
    assert_eq!(world.count("PENDING"), 3);
}

#[test]
fn copies_wait_for_the_morning_unless_somebody_names_them() {
    let page = branch();
    let world = &page.world;
    add_setting(world, "[agent]", "quiet_hours = ['21:00', '08:00']");
    fail(world, &["0001", "0002", "0003"]);
    world.skip(13 * HOUR);
    world.faults(&[]);

    world.exits(0, &["resend", "3:0001"]);
    wait("the named one arrives", || count(world, "DELIVERED") == 1);
    let plan = world.exits(0, &["resend", "--undelivered", "--dry-run"]);
    assert!(plan.contains("2 resent copies will wait"), "{plan}");

    let browser = page.log_in(&[]);
    assert!(browser.get(RESEND).contains("2 of them will wait"));
    browser.post(RESEND, ALL);
    let [hurried, patient] = ["3:0002", "3:0003"].map(|key| copy_of(world, key));
    wait("it waits", || {
        reason(world, &patient).starts_with("QUIET_HOURS")
    });
    let backdated = "SELECT count(*) FROM inbox WHERE role = 'COPY' AND min(created_at_ms, not_before_ms) < taken_at_ms";
    assert_eq!(world.rows("inbox", backdated), "0");

    world.exits(0, &["release", &hurried, "--now"]);
    wait("it goes at night", || world.status(&hurried) == "SENT");
    assert_eq!(world.status(&patient), "PENDING");
    world.skip(9 * HOUR);
    wait("it goes in the morning", || {
        world.status(&patient) == "SENT"
    });
}

#[test]
fn a_copy_of_a_copy_expires_by_the_age_of_the_first_original() {
    let page = branch();
    let world = &page.world;
    add_setting(world, "kind = '*'", "max_age = '6h'");
    fail(world, &["0001"]);
    world.skip(5 * HOUR);
    world.exits(0, &["resend", "1:0001"]);
    wait("the copy is lost too", || count(world, "UNDELIVERED") == 2);

    world.exits(0, &["pause"]);
    page.log_in(&[]).post(RESEND, ALL);
    let copy = copy_of(world, "1:0001#resend");
    assert_eq!(world.status(&copy), "PENDING");
    world.skip(2 * HOUR);
    world.hurry("it expires", || world.status(&copy) == "EXPIRED");

    let advice = "Tell the customer another way";
    assert!(card(&page, "EXPIRED").contains(advice));
    assert!(
        page.log_in(&[])
            .get(&format!("/message?id={copy}"))
            .contains(advice)
    );
    assert!(world.command(&["show", &copy]).unwrapped().contains(advice));
    world.hurry("it is alerted", || page.agent.log().contains(advice));
}

#[test]
fn a_refused_poll_is_not_blamed_on_the_deadline() {
    let page = branch();
    fail(&page.world, &["0001"]);
    page.world.faults(&["path=/v1/result,code=5002"]);

    let browser = page.log_in(&[]);
    for screen in [browser.get(RESEND), browser.post(RESEND, ALL).body] {
        assert!(screen.contains("could not be asked") && screen.contains("try again"));
        assert!(!screen.contains("deadline") && !screen.contains("Nothing more"));
    }
}

#[test]
fn a_lists_lost_alimtalks_are_shown_and_a_trial_needs_no_resend() {
    let page = branch();
    let world = &page.world;
    add_setting(world, "rate = ''", "kakao_channel = 'shop'");
    let template = "[[template]]\nname = 'ready'\ntext = 'Ready'\nalimtalk = { template = 'READY', text = 'Ready' }";
    edit_settings(world, "[alert]", &format!("{template}\n[alert]"));
    world.exits(0, &["reload"]);

    world.faults(&["report=9070"]);
    world.write("list.csv", "Phone\n010-2000-0001\n");
    let file = world.path("list.csv");
    world.exits(
        0,
        &[
            "send",
            file.to_str().unwrap(),
            "--batch=week",
            "--template=ready",
            "--yes",
        ],
    );
    world.hurry("it is reported", || {
        world.rows("inbox", "SELECT count(*) FROM report") == "1"
    });

    let browser = page.log_in(&[]);
    let question = browser.get(&format!("{RESEND}&to=biz"));
    assert!(question.contains("Only start a trial"), "{question}");

    let list = browser.get("/batches?batch=week");
    assert!(
        list.contains("1 probably did not arrive") && list.contains("Send the failed ones again"),
        "{list}"
    );
}
