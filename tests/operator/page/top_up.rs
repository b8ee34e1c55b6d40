//! After a top-up, staff get sending going again without a terminal.

use std::time::Duration;

use super::Page;
use super::balance::{RESEND, card, count, fail, of_order};
use super::korean_alerts::{TEXT, alert, branch, edit_settings, queue};
use crate::named_buttons;
use crate::support::{World, side_by_side, wait};

const TRIAL: &str = "/trial?to=biz";

/// Four messages have failed, and the next trial is eight minutes away.
pub(super) fn out_of_credit() -> Page {
    let page = branch();
    let world = &page.world;
    fail(world, &["0001"]);

    for (minutes, failed) in [(1, 2), (2, 3), (4, 4)] {
        world.skip(Duration::from_secs(60 * minutes));
        queue(world, &format!("trial {failed}"), "0001", &of_order(failed));

        // On a busy machine, hurrying would use up the wait for the next trial.
        wait("the trial fails", || count(world, "UNDELIVERED") == failed);
    }
    page
}

fn trials(world: &World) -> String {
    world.rows("inbox", "SELECT count(*) FROM audit WHERE did = 'TRIAL'")
}

#[test]
fn send_all_again_starts_a_trial_and_the_card_stops_asking_for_money() {
    let page = out_of_credit();
    let world = &page.world;
    let browser = page.log_in(&[]);
    let reader = page.log_in(&["--read-only"]);
    for path in ["/?lang=en", "/?lang=ko"] {
        named_buttons::are_on_screen(&browser.get(path));
        named_buttons::are_on_screen(&reader.get(path));
    }

    world.faults(&["report=no"]);
    let result = browser.post(RESEND, "as_of=1000000").body;
    assert!(result.contains("A trial was started"), "{result}");
    assert!(!result.contains("second vendor"), "{result}");
    wait("one copy has gone", || world.count("SENT") == 5);

    let account = card(&page, "ACCOUNT_TROUBLE");
    assert!(account.contains("A trial is under way"), "{account}");
    for gone in ["Top up", "Send all again", TRIAL] {
        assert!(!account.contains(gone), "{account}");
    }
    assert!(browser.get(TRIAL).contains("No other trial can start now"));

    assert_eq!(world.count("PENDING"), 3);

    // The hook must not deliver an alert that was composed before the copies.
    let home = browser.get("/?lang=ko");
    page.agent.stop();
    world.write("works", "");
    let _agent = world.start();
    named_buttons::are_in(&alert(world, "[긴급]"), &home);
}

#[test]
fn an_automatic_trial_does_not_hide_that_credit_is_needed() {
    let page = branch();
    let world = &page.world;
    fail(world, &["0001"]);

    world.faults(&["report=no"]);
    world.skip(Duration::from_secs(60));
    let id = queue(world, "trial", "0002", TEXT);
    wait("the trial has gone", || world.status(&id) == "SENT");

    let browser = page.log_in(&[]);
    assert!(browser.get("/?lang=en").contains("it still needs credit"));
    assert!(browser.get("/?lang=ko").contains("충전이 필요합니다"));
}

#[test]
fn the_card_starts_a_trial_except_for_a_read_only_login() {
    let page = out_of_credit();
    let world = &page.world;
    world.exits(0, &["handled", "--undelivered"]);
    world.faults(&[]);
    queue(world, "new", "0002", TEXT);

    let account = card(&page, "ACCOUNT_TROUBLE");
    assert!(
        account.contains("The next trial is at 10:") && account.contains(TRIAL),
        "{account}"
    );

    let reader = page.log_in(&["--read-only"]);
    assert!(!reader.get("/").contains("trial?to"));
    assert_eq!(reader.post(TRIAL, "").status, 403);

    let browser = page.log_in(&[]);
    assert!(browser.get(TRIAL).contains("may not be delivered"));
    assert_eq!(trials(world), "0");

    assert_eq!(browser.post(TRIAL, "").status, 303);
    wait("the trial arrives", || count(world, "DELIVERED") == 1);
    assert_eq!(trials(world), "1");
    assert!(!browser.get("/").contains("ACCOUNT_TROUBLE"));
}

#[test]
fn no_alert_names_send_all_again_if_the_destination_forbids_it() {
    let page = branch();
    let world = &page.world;
    edit_settings(world, "rate = ''", "rate = ''\nbulk_resend = false");
    world.exits(0, &["reload"]);
    fail(world, &["0001"]);
    world.write("works", "");

    let home = page.log_in(&[]).get("/?lang=ko");
    for part in ["[긴급]", "미도착 1건"] {
        named_buttons::are_in(&alert(world, part), &home);
    }
    assert!(!page.agent.log().contains("Send all again"));
}

#[test]
fn no_alert_names_send_all_again_after_the_deadline() {
    let page = branch();
    let world = &page.world;
    let deadline = (world.now_ms() + 3_600_000).to_string();
    world.faults(&["report=9070"]);
    world.insert_with("visit", &[("payload", TEXT), ("expires_at_ms", &deadline)]);
    world.hurry("it is undelivered", || count(world, "UNDELIVERED") == 1);

    // The hook must not deliver an alert that was composed before the deadline.
    page.agent.stop();
    world.skip(Duration::from_secs(3_600));
    world.write("works", "");
    let _agent = world.start();
    assert!(!alert(world, "미도착 1건").contains("모두 다시 보내기"));
}

#[test]
fn send_all_again_says_if_it_has_started_no_trial() {
    let page = out_of_credit();
    let world = &page.world;
    let browser = page.log_in(&[]);
    queue(world, "new", "0002", TEXT);
    browser.post(TRIAL, "");
    wait("the trial fails", || count(world, "UNDELIVERED") == 5);

    let result = browser.post(RESEND, "as_of=1000000").body;

    assert!(result.contains("No trial was started"), "{result}");
    assert_eq!(trials(world), "1");
}

#[test]
fn an_empty_balance_has_one_card_with_one_button() {
    let page = out_of_credit();
    queue(&page.world, "new", "0002", TEXT);
    wait("it waits", || page.world.count("PENDING") == 1);

    for language in ["en", "ko"] {
        let home = page.log_in(&[]).get(&format!("/?lang={language}"));
        assert!(!home.contains(r#"data-problem="UNDELIVERED""#));
        let (_, rest) = home.split_once("ACCOUNT_TROUBLE").unwrap();
        let (account, _) = rest.split_once("</ul>").unwrap();
        let occurrences = |part| account.matches(part).count();

        assert_eq!([r#"class="button"#, "button main"].map(occurrences), [1; 2]);
        assert_eq!(occurrences(". ") + occurrences(".</p>"), 2, "{account}");
        assert_eq!(
            ["list?problem=UNDELIVERED", "list?show=due"].map(occurrences),
            [1; 2]
        );
        assert_eq!(["home page", "홈 화면"].map(occurrences), [0; 2]);
    }
}

#[test]
fn a_phone_that_is_off_delays_a_top_up_by_only_a_minute() {
    // After ten idle minutes, a trial is due, and the first copy becomes that trial.
    let cases = [("report=4401", 0), ("report=no", 0), ("report=4401", 600)];
    side_by_side(cases, |(fault, idle_seconds)| {
        let page = out_of_credit();
        let world = &page.world;
        world.skip(Duration::from_secs(idle_seconds));
        world.faults(&[fault]);

        let browser = page.log_in(&[]);
        browser.get(RESEND);
        browser.post(RESEND, "as_of=1000000");
        wait("the trial has gone", || world.count("SENT") == 5);

        world.faults(&[]);
        world.skip(Duration::from_secs(60));
        wait("the others arrive", || count(world, "DELIVERED") == 3);
    });
}
