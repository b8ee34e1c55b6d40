//! Adding and lifting opt-outs.

use super::{Page, Staff, report, run_job, send, shop};
use crate::page::korean_alerts::edit_settings;
use crate::support::wait;

const COUNT: &str = "SELECT count(*) FROM suppress";

#[test]
fn a_refusal_of_advertising_is_not_said_to_stop_all_messages() {
    let page = shop();
    let refusal = ["suppress", "add", "010-2000-0001", "--class", "ADVERTISING"];
    page.world.exits(0, &refusal);

    let shown = page.log_in(&[]).get("/opt-outs");
    assert!(shown.contains("of the kind that their row"), "{shown}");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn a_mistyped_opt_out_is_lifted_after_a_question() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));

    staff
        .open("/opt-outs/add")
        .write("[name=note]", "reported by phone");
    staff.write("[name=number]", "010-2000");
    staff.press("Add the opt-out").sees("Enter one full");
    staff.write("[name=number]", "010-2000-0001");
    staff.press("Add the opt-out").sees("1 opt-out added");
    staff.open("/opt-outs/add?number=01020000001");
    staff.press("Add the opt-out").sees("Nothing is new");
    send(world, "blocked", "0001", "SKIPPED");

    staff.open("/opt-outs").press("Lift");
    staff.sees("Scope: All messages").sees("by phone");
    staff.sees("Added by staff").lacks("20000001");
    staff.press("Show the full number").sees("1020000001");
    assert_eq!(world.rows("outbox", COUNT), "1");

    let question = staff.browser.ask("location.pathname + location.search");
    let question = question.as_str().expect("a text");
    let reader = page.log_in(&["--read-only"]);
    assert!(!reader.get("/opt-outs").contains("lift"));
    assert_eq!(reader.post(question, "confirm=yes").status, 403);

    staff.press("Lift the opt-out").sees("is lifted");
    assert_eq!(world.rows("outbox", COUNT), "0");
    let audit = "SELECT group_concat(did) FROM audit WHERE did IN ('EXPORT', 'OPT_IN')";
    assert_eq!(world.rows("inbox", audit), "EXPORT,OPT_IN");
    send(world, "free", "0001", "SENT");

    // The old question must not reach another customer's row, which can have the same id.
    world.exits(0, &["suppress", "add", "010-2000-0002"]);
    staff.open(question).lacks("Lift this opt-out?");
    assert_eq!(page.log_in(&[]).post(question, "confirm=yes").status, 409);
    assert_eq!(world.rows("outbox", COUNT), "1");
}

#[test]
#[ignore = "needs Chromium, chromedriver and sqlite3"]
fn the_question_says_what_brings_an_opt_out_back() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    report(world, "coupon", "0431");
    wait("it is listed", || world.rows("outbox", COUNT) == "1");

    staff.open("/opt-outs").press("Lift");
    staff.sees("Scope: Advertising").sees("Reported by biz");
    staff.sees("comes back if biz reports it again");
    staff.lacks("job");

    run_job(world);
    world.exits(0, &["suppress", "add", "010-2000-0007"]);
    staff.open("/opt-outs?number=01020000007").press("Lift");
    staff.sees("refusal of the job withdrawals ends only when");
    staff.press("Lift the opt-out");

    staff.open("/opt-outs?number=01020000007");
    staff
        .sees("opted out of advertising")
        .sees("refusal of the job withdrawals");
    staff.sees("in the shop’s software").lacks("Lift");

    let marks =
        "account = 'shop'\nadvertising = { name = 'Shop', opt_out_number = '080-123-4567' }";
    edit_settings(world, "account = 'shop'", marks);
    world.exits(0, &["reload"]);
    world.insert_with(
        "later",
        &[
            ("class", "'ADVERTISING'"),
            ("recipient", "'01020000007'"),
            ("payload", r#"'{"text": "Sale"}'"#),
        ],
    );
    let skipped = "SELECT message_id FROM inbox WHERE dedup_key = 'later' AND status = 'SKIPPED'";
    wait("it is skipped", || {
        world.exits(0, &["job", "withdrawals"]);
        !world.rows("inbox", skipped).is_empty()
    });
    staff.open("/message?id=later");
    staff.sees("according to the job withdrawals");

    staff.open("/opt-outs?lang=ko");
    staff.lacks("reported by").lacks("job:");
}

#[test]
#[ignore = "needs Chromium and chromedriver"]
fn an_open_question_does_not_lift_a_refusal_that_was_repeated() {
    let page = shop();
    let (world, staff) = (&page.world, Staff::at(&page));
    let add = ["suppress", "add", "010-2000-0001", "--class", "ADVERTISING"];
    world.exits(0, &add);

    staff.open("/opt-outs?number=01020000001");
    staff.sees("opted out of advertising").press("Lift");
    world.exits(0, &add);
    staff.press("Lift the opt-out").sees("did nothing");
    assert_eq!(world.rows("outbox", COUNT), "1");
}

#[test]
fn a_restart_outdates_an_open_question() {
    let mut page = shop();
    page.world.exits(0, &["suppress", "add", "010-2000-0001"]);
    let row = "SELECT 'opt_out=' || id || '&since=' || at_ms FROM suppress";
    let question = format!("/opt-outs/lift?{}", page.world.rows("outbox", row));
    let answer = |page: &Page| {
        let html = page.log_in(&[]).get(&question);
        let (_, rest) = html.split_once(r#"name="requests" value=""#).unwrap();
        format!("confirm=yes&requests={}", rest.split('"').next().unwrap())
    };

    let before = answer(&page);
    page.world.exits(0, &["suppress", "add", "010-2000-0001"]);
    page.agent.stop();
    page.agent = page.world.start();
    assert_eq!(page.log_in(&[]).post(&question, &before).status, 409);
    assert_eq!(page.world.rows("outbox", COUNT), "1");

    let after = answer(&page);
    assert_eq!(page.log_in(&[]).post(&question, &after).status, 200);
    assert_eq!(page.world.rows("outbox", COUNT), "0");
}
