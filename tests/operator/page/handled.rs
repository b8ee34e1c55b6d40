//! "Handled", on the page and by command.

use serde_json::{Value, json};

use super::desk::{HOUR, LOSES_0500, REFUSES_0400, clinic, id, korean, upload};
use super::html::Browser;
use crate::support::{World, wait};

/// The problems of messages, if `status` agrees with SQL.
#[track_caller]
fn problems(world: &World) -> String {
    let status: Value =
        serde_json::from_str(&world.command(&["status", "--json"]).out).expect("JSON");
    let counted = status["problems"]
        .as_array()
        .expect("a list")
        .iter()
        .filter(|one| one["count"].is_number());
    let mut told = Vec::from_iter(
        counted.map(|one| format!("{}|{}", one["kind"].as_str().expect("a kind"), one["count"])),
    );
    told.sort();
    let sql = world.rows(
        "inbox",
        "SELECT problem, count(*) FROM v_attention GROUP BY 1 ORDER BY 1",
    );
    if told.join("\n") == sql {
        told.join(" ")
    } else {
        format!("status has {told:?}, SQL {sql:?}")
    }
}

/// The hidden fields of the question at `path`.
fn form(browser: &Browser<'_>, path: &str) -> String {
    let html = browser.get(path);
    let fields = html
        .split("type=\"hidden\" name=\"")
        .skip(2)
        .filter_map(|rest| rest.split("\">").next());
    Vec::from_iter(fields.map(|field| field.replace("\" value=\"", "="))).join("&")
}

#[test]
fn handled_clears_failures_in_every_view_and_changes_no_status() {
    let page = clinic(&[REFUSES_0400, LOSES_0500, "report=7308"]);
    let (world, browser) = (&page.world, page.log_in(&["--name", "desk"]));
    upload(
        world,
        "flu",
        &[("A", "0400"), ("B", "0500"), ("C", "0001")],
        &[],
    );
    world.insert_with(
        "late",
        &[
            ("expires_at_ms", "1000000000000"),
            ("payload", r#"'{"text":"hello"}'"#),
        ],
    );
    let all = "EXPIRED|1 REJECTED|1 UNDELIVERED|1 UNKNOWN_OUTCOME|1";
    wait("all end", || problems(world) == all);
    let [failed, unknown] = ["0400", "0500"].map(|digits| id(world, digits));
    let statuses = || {
        world.rows(
            "inbox",
            "SELECT status, updated_at_ms FROM inbox WHERE role IS NULL",
        )
    };
    let before = statuses();

    assert!(
        world
            .exits(0, &["handled", "--all", "--dry-run"])
            .starts_with("3 messages would")
    );
    world.exits(64, &["handled", "--all"]);
    world.exits(1, &["handled", &unknown]);
    world.exits(66, &["handled", "nothing"]);
    assert!(
        !browser
            .get(&format!("/message?id={unknown}"))
            .contains("/handled?")
    );
    let reader = page.log_in(&["--read-only"]);
    assert!(!reader.get("/").contains("/handled?"));
    assert_eq!(reader.post("/handled", "id=late").status, 403);
    assert_eq!(problems(world), all);

    let path = format!("/handled?id={failed}&problem=REJECTED&home=1");
    assert!(
        browser
            .get("/")
            .contains(&path.replace('&', "&amp;").replace('-', "%2D"))
    );
    let fields = form(&browser, &path) + "&note=phoned";
    for _ in 0..2 {
        assert_eq!(browser.post(&path, &fields).status, 303);
    }
    let story = korean(&browser, &format!("/message?id={failed}"));
    assert!(
        story.contains("desk") && story.matches("처리 완료(거절)phoned").count() == 1,
        "{story}"
    );
    for _ in 0..2 {
        world.exits(0, &["handled", "late"]);
    }
    world.exits(0, &["handled", "--batch", "flu"]);
    assert_eq!(problems(world), "UNKNOWN_OUTCOME|1");
    assert_eq!(statuses(), before);
    assert!(browser.get("/").contains("1 message needs attention"));
    assert!(
        world
            .exits(0, &["metrics"])
            .contains("onceward_messages_undelivered{destination=\"sms\"} 0")
    );
    assert_eq!(
        world
            .exits(0, &["queue", "--trouble", "--json"])
            .matches("message_id")
            .count(),
        1
    );

    // Only a resend by name still copies it, and that copy's failure is a new one.
    assert!(
        world
            .exits(0, &["resend", "--batch", "flu"])
            .contains("2 handled messages were skipped")
    );
    world.exits(0, &["resend", &failed]);
    wait("the copy fails", || {
        problems(world) == "REJECTED|1 UNKNOWN_OUTCOME|1"
    });
    world.exits(0, &["handled", &failed]);
    assert_eq!(problems(world), "UNKNOWN_OUTCOME|1");
}

#[test]
fn all_handled_covers_only_what_was_listed() {
    let page = clinic(&["code=2000"]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(world, "flu", &[("A", "0001"), ("B", "0002")], &[]);
    wait("both fail", || problems(world) == "REJECTED|2");
    let path = "/handled?problem=REJECTED";
    assert!(
        browser.get("/").contains("/handled?problem=REJECTED")
            && browser.get("/list?problem=REJECTED").contains(path)
    );
    let fields = form(&browser, path);
    upload(world, "later", &[("C", "0003")], &[]);
    wait("a third fails", || problems(world) == "REJECTED|3");
    assert_eq!(browser.post(path, "").status, 400, "nobody was asked");
    assert_eq!(browser.post(path, &fields).status, 303);
    assert_eq!(problems(world), "REJECTED|1");
    assert_eq!(
        browser
            .get("/list?problem=REJECTED")
            .matches("010****")
            .count(),
        1
    );
}

#[test]
fn a_missing_result_can_be_handled_and_a_later_failure_needs_attention_again() {
    let page = clinic(&["report=no"]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(world, "flu", &[("A", "0001")], &[]);
    wait("it is sent", || world.count("SENT") == 1);
    world.skip(25 * HOUR);
    world.hurry("its result is overdue", || problems(world) == "NO_RESULT|1");
    let path = "/handled?problem=NO_RESULT&to=sms";
    assert_eq!(browser.post(path, &form(&browser, path)).status, 303);
    assert_eq!(problems(world), "");
    assert!(browser.get("/").contains("Nothing needs attention"));
    world
        .open("inbox")
        .execute_batch("UPDATE inbox SET delivery = 'UNDELIVERED', reason = NULL")
        .expect("reported");
    assert_eq!(problems(world), "UNDELIVERED|1");
}

#[test]
fn a_customer_to_call_stays_until_handled_or_erased() {
    let mut page = clinic(&[LOSES_0500]);
    let rows = [
        ("A", "0001"),
        ("B", "0002"),
        ("C", "0003"),
        ("김민수", "0004"),
        ("D", "0005"),
        ("E", "0500"),
    ];
    {
        let (world, browser) = (&page.world, page.log_in(&[]));
        upload(world, "flu", &rows, &[]);
        wait("all end", || {
            world.count("SENT") + world.count("ERROR") == 6
        });
        upload(world, "flu", &rows[..3], &["--update"]);
        assert_eq!(problems(world), "TO_CALL|3 UNKNOWN_OUTCOME|1");
        let home = korean(&browser, "/");
        assert!(
            ["전화로 알릴 고객 3건", "김민수 · flu", "010****04"]
                .iter()
                .all(|part| home.contains(part)),
            "{home}"
        );
        assert!(
            world
                .exits(0, &["handled", &id(world, "0500")])
                .contains("1 outcome stays unknown")
        );
        world.exits(0, &["erase", "--to", "010-2000-0005", "--yes"]);
        upload(world, "flu", &rows[..3], &["--update"]);
        assert_eq!(problems(world), "TO_CALL|1 UNKNOWN_OUTCOME|1");
    }
    // A restore keeps what was handled after its backup.
    let backup = page.world.path("backup").display().to_string();
    page.world.exits(0, &["backup", &backup]);
    page.world.exits(0, &["handled", "--to", "0004"]);
    page.agent.terminate();
    page.agent.wait_for_end();
    page.world.exits(0, &["restore", &backup]);
    assert_eq!(problems(&page.world), "UNKNOWN_OUTCOME|1");
}

#[test]
fn the_list_of_problems_scans_no_history() {
    let plan = World::new().rows("inbox", "EXPLAIN QUERY PLAN SELECT * FROM troubled_message");
    assert!(
        plan.contains("fact_to_call")
            && plan.contains("inbox_no_result (destination=? AND updated_at_ms>?)"),
        "{plan}"
    );
    assert!(
        !plan.contains("SCAN fact") && !plan.contains("SCAN inbox"),
        "{plan}"
    );
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_desk_clears_its_home_page_on_a_phone() {
    let (page, browser) = (
        clinic(&[REFUSES_0400, "recipient=0401,code=2000"]),
        super::browser::Browser::start(),
    );
    let world = &page.world;
    let rows = [
        ("김민수", "0400"),
        ("박서연", "0401"),
        ("최하늘", "0001"),
        ("이도윤", "0002"),
    ];
    upload(world, "1월 2주 예약", &rows, &[]);
    wait("all end", || {
        world.count("SENT") + world.count("FAILED") == 4
    });
    upload(world, "1월 2주 예약", &rows[..3], &["--update"]);
    browser.set(
        "setDeviceMetricsOverride",
        json!({ "width": 375, "height": 700, "deviceScaleFactor": 1, "mobile": true }),
    );
    browser.open(&format!(
        "http://{}{}?lang=ko",
        page.address,
        page.link(&["--name", "데스크"])
    ));
    for (selector, expected) in [
        ("[href='/batches']", "1월-2주-예약"),
        (".entries a", "2건은 도착하지 않았습니다"),
        (".home", "3건을 확인해 주세요"),
        ("[data-problem=TO_CALL] .to", "고객에게 전화로 알려 주세요"),
        ("button[form=show]", "0002"),
        ("[href^='/handled']", "처리 완료로 표시할까요"),
        ("main .main", "처리 완료(전화로 알릴 고객)"),
        (".home", "2건을 확인해 주세요"),
        ("[href='/list?problem=REJECTED']", "박서연"),
        ("[href^='/handled']", "2건을 처리 완료로"),
        ("main .main", "확인할 일이 없습니다"),
    ] {
        super::lists::go(&browser, selector, &[expected]);
    }
    browser.write("#q", "민수");
    super::lists::go(&browser, ".search button", &["검색 결과 1건", "처리 완료"]);
}
