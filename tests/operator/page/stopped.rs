//! What somebody has stopped is not sent again in bulk, and the page says what can still go.

use std::time::Duration;

use super::Page;
use super::balance::{RESEND, fail};
use super::desk::{korean, text};
use super::korean_alerts::{TEXT, alert, branch, edit_settings, queue};
use crate::support::{FAR_AHEAD_MS, World, wait};

const ALIMTALK: &str = r#"'{"alimtalk": {"template": "READY", "text": "Ready"}, "text": "Ready"}'"#;

#[track_caller]
fn run(world: &World, line: &str) -> String {
    world.exits(0, &Vec::from_iter(line.split(' ')))
}

#[track_caller]
fn has(said: &str, part: &str) {
    assert!(said.contains(part), "{part}: {said}");
}

fn wait_for_problems(world: &World, count: u32) {
    world.hurry("they need attention", || {
        world.skip(Duration::from_secs(4));
        world.rows("inbox", "SELECT count(*) FROM v_attention") == count.to_string()
    });
}

fn id_of(world: &World, condition: &str) -> String {
    let sql = format!("SELECT message_id FROM inbox WHERE {condition}");
    world.rows("inbox", &sql)
}

/// Uploads appointments to the list `visits`. Those of 2 January are reminded at once.
fn upload(world: &World, rows: &str, flags: &str) -> String {
    world.write("list.csv", &format!("Name,Phone,Time,Room\n{rows}"));
    let options = "--batch visits --text Room#{Room} --at-column Time --before 2d --update";
    let file = world.path("list.csv");
    run(world, &format!("send {options} {flags} {}", file.display()))
}

fn on_new_years_day() -> Page {
    let page = branch();
    page.agent.stop();
    page.world.set_now_ms(FAR_AHEAD_MS);
    Page {
        agent: page.world.start(),
        ..page
    }
}

#[test]
fn a_bulk_cancellation_leaves_its_failed_matches_to_a_person() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    let rejected = queue(world, "rejected", "0400", TEXT);
    wait("it is rejected", || world.status(&rejected) == "FAILED");
    fail(world, &["0001", "0002"]);
    let lost = id_of(world, "recipient LIKE '%0001'");

    for flags in ["--dry-run", "--state PENDING", "--older-than 0s"] {
        run(world, &format!("cancel --all --kind ORDER {flags}"));
    }
    run(world, "hold --all --kind ORDER");
    has(&run(world, "resend --all --dry-run"), "3 messages would be");

    for filter in ["--to 0400", "--to 0001 --trouble"] {
        let said = run(world, &format!("cancel --all {filter}"));
        has(&said, "No waiting message matches.");
        has(&said, "Bulk resends will skip 1 rejected or undelivered");
    }
    let audited = "SELECT count(*) FROM audit WHERE target = 'bulk resends'";
    assert_eq!(world.rows("inbox", audited), "2");

    let prompt = browser.get(&format!("{RESEND}&lang=en"));
    for part in [
        "Send 1 message again?",
        "bulk cancellation: 1",
        "ORDER 2:0001</a>",
    ] {
        has(&prompt, part);
    }
    has(&korean(&browser, RESEND), "일괄 취소 대상");
    has(
        &korean(&browser, &format!("/message?id={lost}")),
        "일괄 취소",
    );
    has(
        &world.command(&["show", &lost]).unwrapped(),
        "bulk resends skip it",
    );

    world.exits(0, &["pause"]);
    let said = run(world, "resend --all --yes");
    for id in [&rejected, &lost] {
        has(
            &said,
            &format!("{id}: skipped, because it has matched a bulk"),
        );
    }
    wait_for_problems(world, 2);

    run(world, &format!("resend {rejected} {lost}"));
    assert_eq!(world.count("PENDING"), 3);
}

#[test]
fn an_update_stops_the_old_text_once_even_if_that_is_its_only_change() {
    let page = on_new_years_day();
    let world = &page.world;
    world.faults(&["recipient=0001,report=no"]);
    let rows = |room: u32| {
        format!(
            "Kim,010-2000-0001,2100-01-02 14:00,{room}\nLee,010-2000-0002,2100-01-02 15:00,{room}\n"
        )
    };
    let job = "--job visits --overdue 1d --yes -- cat";
    upload(world, &rows(1), job);
    world.hurry("one is delivered", || {
        world.skip(Duration::from_secs(4));
        world.count("SENT") == 2 && !id_of(world, "delivery = 'DELIVERED'").is_empty()
    });

    let preview = upload(world, &rows(2), "--dry-run");
    has(&preview, "To remember");
    let stopped = "message_id IN (SELECT subject FROM fact WHERE kind = 'CANCELLED')";
    assert_eq!(id_of(world, stopped), "");

    upload(world, &rows(2), job);
    assert_eq!(id_of(world, stopped), id_of(world, "delivery IS NULL"));
    wait_for_problems(world, 0);

    let audit = world.rows("inbox", "SELECT * FROM audit");
    upload(world, &rows(2), job);
    assert_eq!(world.rows("inbox", "SELECT * FROM audit"), audit);
}

#[test]
fn a_correction_says_that_its_original_was_probably_lost() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);
    edit_settings(world, "rate = ''", "rate = ''\nkakao_channel = 'shop'");
    world.exits(0, &["reload"]);
    world.faults(&["report=9070"]);
    world.insert_with("order", &[("payload", ALIMTALK)]);
    wait_for_problems(world, 1);

    let path = format!("/message?id={}", page.conflict_with("order"));
    let english = || text(&browser.get(&format!("{path}&lang=en")));
    for part in [
        "Original: Probably not delivered",
        "The original was probably not delivered",
        "can send the original",
    ] {
        has(&english(), part);
    }
    assert!(!english().contains("has been sent"));
    has(
        &korean(&browser, &path),
        "원본은 도착하지 않은 것으로 보이지만",
    );

    run(world, "cancel --all --undelivered");
    has(&english(), "The original was probably not delivered");
    assert!(!english().contains("can send the original"));
}

#[test]
fn a_second_unknown_outcome_does_not_look_like_the_first() {
    let page = Page::with(|world| world.faults(&["status=500"]));
    let world = &page.world;
    let browser = page.log_in(&[]);
    let id = world.insert("a");
    world.ends(&id, "ERROR", 1);
    let path = format!("/message?id={id}");
    assert!(!browser.get(&path).contains("sent again at"));

    world.set_time_of_day(21);
    browser.post("/settle", &format!("id={id}&fate=not_sent&asked=yes"));
    world.hurry("it is sent again", || world.requests(&id) == 2);
    world.ends(&id, "ERROR", 2);

    let html = browser.get(&path);
    has(&html, "<h1>It was sent again at 21:");
    has(&html, "that outcome is unknown too");
    assert!(!html.contains("will not get it twice"));
    has(&korean(&browser, &path), "다시 보냈지만");
}

#[test]
fn a_list_on_hold_sends_nothing_until_it_is_continued_and_then_everything() {
    let page = on_new_years_day();
    let world = &page.world;
    world.write("works", "");
    let browser = page.log_in(&[]);
    world.faults(&["report=9070"]);
    let lost = "Kim,010-2000-0001,2100-01-02 14:00,1\n";
    let later = |day: u32| {
        format!(
            "Lee,010-2000-0002,2100-01-{day} 15:00,1\nYun,010-2000-0003,2100-01-{day} 16:00,1\n"
        )
    };
    upload(world, &format!("{lost}{}", later(20)), "--yes");
    wait_for_problems(world, 1);

    let path = "/batches?batch=visits";
    let english = |more: &str| text(&browser.get(&format!("{path}{more}&lang=en")));
    assert!(!english("").contains("The whole list is on hold."));

    run(world, "hold --batch visits --to 0003");
    browser.post("/batches", "batch=visits&do=hold&lang=en");
    has(&english(""), "The whole list is on hold.");
    has(&korean(&browser, path), "명단 전체가 확인 대기 중입니다");
    has(
        &browser.get(&format!("{RESEND}&lang=en")),
        "Nothing more can be sent again",
    );

    let new = "Min,010-2000-0004,2100-01-21 17:00,1\n";
    upload(world, &format!("{lost}{}{new}", later(21)), "--yes");
    has(&alert(world, "명단 전체가 확인 대기"), "이어서 보내거나");

    let question = english("&do=release");
    has(&question, "2 messages");
    has(&question, "1 will keep waiting for another reason");
    let note = "The+whole+list+was+put+on+hold";
    browser.post("/batches", &format!("batch=visits&do=release&hold={note}"));
    assert_eq!((world.count("PENDING"), world.count("HELD")), (2, 1));
    assert!(!english("").contains("The whole list is on hold."));
    has(
        &browser.get(&format!("{RESEND}&lang=en")),
        "Send 1 message again?",
    );
}

#[test]
fn a_customer_who_is_released_and_held_again_stays_held_when_her_list_continues() {
    let page = on_new_years_day();
    let world = &page.world;
    let rows = "Lee,010-2000-0002,2100-01-20 15:00,1\nYun,010-2000-0003,2100-01-20 16:00,1\n";
    upload(world, rows, "--yes");
    wait("they wait", || world.count("PENDING") == 2);
    let id = id_of(world, "recipient LIKE '%0003'");

    run(world, "hold --batch visits");
    run(world, &format!("release {id}"));
    run(world, &format!("hold {id}"));
    let browser = page.log_in(&[]);
    browser.post("/batches", "batch=visits&do=release&hold=no+reason+given");

    assert_eq!(world.count("PENDING"), 1);
    assert_eq!(world.status(&id), "HELD");
}

#[test]
fn holding_a_list_whose_messages_are_all_held_is_no_failure() {
    let page = on_new_years_day();
    let world = &page.world;
    upload(world, "Yun,010-2000-0003,2100-01-20 16:00,1\n", "--yes");
    wait("it waits", || world.count("PENDING") == 1);
    run(world, &format!("hold {}", id_of(world, "TRUE")));

    let said = run(world, "hold --batch visits");
    assert!(!said.contains("No message matches"), "{said}");
}

#[test]
fn nobody_is_told_to_upload_a_jobs_list() {
    for (flags, is_job) in [
        ("--yes", false),
        ("--job nightly --overdue 1d --yes -- cat", true),
    ] {
        let page = on_new_years_day();
        let world = &page.world;
        let browser = page.log_in(&["--send-lists"]);
        upload(world, "Kim,010-2000-0410,2100-01-02 14:00,1\n", flags);
        wait_for_problems(world, 1);

        let id = id_of(world, "TRUE");
        let path = format!("/message?id={id}");
        for said in [
            browser.get(&format!("{path}&lang=en")),
            world.command(&["show", &id]).unwrapped(),
        ] {
            assert_eq!(said.contains("upload the list again"), !is_job, "{said}");
            assert_eq!(said.contains("in the program that"), is_job, "{said}");
        }
        assert_eq!(
            korean(&browser, &path).contains("다시 올려 주세요"),
            !is_job
        );

        let list = browser.get("/batches?batch=visits&lang=en");
        assert_eq!(list.contains("Upload again"), !is_job);

        if is_job {
            let job = world.rows("inbox", "SELECT name FROM job");
            world.exits(0, &["source", "remove", "--job", &job]);
            has(
                &browser.get("/batches?batch=visits&lang=en"),
                "Upload again",
            );
        }
    }
}
