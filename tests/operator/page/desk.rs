//! What the page shows to a front desk is true, and in its words.

use std::time::Duration;

use super::Page;
use super::html::Browser;
use crate::support::{World, wait};

const SETTINGS: &str = "[[destination]]\nname = 'sms'\ntype = 'solapi'\nurl = 'http://VENDOR'\napi_key = 'K'
                        api_secret = 'file:password'\nfrom = '0212345678'\nreports = { poll = '1s' }\nrate = ''\n";
pub(super) const HOUR: Duration = Duration::from_secs(3_600);
pub(super) const REFUSES_0400: &str = "recipient=0400,code=2000";
pub(super) const LOSES_0500: &str = "recipient=0500,status=500";

/// It is 10:00.
pub(super) fn clinic(faults: &[&str]) -> Page {
    Page::with(|world| {
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let settings = settings.replace("destination = 'gateway'", "destination = 'sms'");
        world.write(
            "onceward.toml",
            &(settings + &SETTINGS.replace("VENDOR", &world.vendor.address().to_string())),
        );
        world.set_time_of_day(10);
        world.faults(faults);
    })
}

/// Each row is a name and the last four digits of a number.
pub(super) fn upload(world: &World, batch: &str, rows: &[(&str, &str)], flags: &[&str]) {
    let rows: String = rows
        .iter()
        .map(|(name, digits)| format!("{name},010-2000-{digits}\n"))
        .collect();
    world.write("list.csv", &format!("Name,Phone\n{rows}"));
    let file = world.path("list.csv").display().to_string();
    world.exits(
        0,
        &[
            &[
                "send",
                &file,
                "--batch",
                batch,
                "--text",
                "Hello #{Name}",
                "--yes",
            ],
            flags,
        ]
        .concat(),
    );
}

pub(super) fn id(world: &World, digits: &str) -> String {
    let sql =
        format!("SELECT message_id FROM inbox WHERE phone GLOB '*{digits}' ORDER BY id LIMIT 1");
    wait("it is ingested", || !world.rows("inbox", &sql).is_empty());
    world.rows("inbox", &sql)
}

/// What a person reads: the HTML without its tags.
pub(super) fn text(html: &str) -> String {
    html.split('<')
        .filter_map(|part| Some(part.split_once('>')?.1))
        .collect()
}

pub(super) fn korean(browser: &Browser<'_>, path: &str) -> String {
    text(&browser.get(&format!(
        "{path}{}lang=ko",
        if path.contains('?') { '&' } else { '?' }
    )))
}

#[test]
fn times_are_those_of_sending() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(
        world,
        "flu",
        &[("Kim", "0001"), ("Lee", "0002")],
        &["--at", "15:47"],
    );
    let held = id(world, "0002");
    world.exits(0, &["hold", &held]);
    assert!(
        korean(&browser, "/").contains("발송 예정 1건") && !korean(&browser, "/").contains("예약")
    );
    for path in [
        "/list?q=0001",
        "/list?q=0002",
        &format!("/cancel?id={held}"),
        &format!("/message?id={held}"),
    ] {
        assert!(korean(&browser, path).contains("오늘 15:47"), "{path}");
    }
    assert!(browser.get("/").contains("<time>15:47</time>"));
    world.skip(7 * HOUR);
    wait("it is sent", || world.count("SENT") == 1);
    assert!(korean(&browser, "/list?q=0001").contains("오늘 17:"));
}

#[test]
fn a_batch_keeps_unknown_outcomes_and_holds_apart_from_failures() {
    let page = clinic(&[REFUSES_0400, LOSES_0500]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(
        world,
        "flu",
        &[("A", "0400"), ("B", "0500"), ("C", "0001"), ("D", "0002")],
        &["--at", "11:30"],
    );
    world.exits(0, &["hold", &id(world, "0001")]);
    world.exits(0, &["cancel", &id(world, "0002")]);
    world.skip(2 * HOUR);
    wait("both end", || {
        world.count("FAILED") + world.count("ERROR") == 2
    });
    let html = browser.get("/batches?batch=flu&lang=en");
    let reasons = html
        .split("Why messages did not arrive")
        .nth(1)
        .and_then(|rest| rest.split("</ul>").next());
    assert_eq!(
        reasons.expect("the section").matches("<li>").count(),
        1,
        "{html}"
    );
    assert!(
        html.contains("1 did not arrive.") && html.contains("1 outcome is unknown."),
        "{html}"
    );
}

#[test]
fn nothing_offers_to_send_what_would_expire_at_once() {
    let page = clinic(&[REFUSES_0400, "recipient=0401,code=2000", LOSES_0500]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    let rows = [
        ("A", "0400"),
        ("B", "0401"),
        ("C", "0500"),
        ("D", "0001"),
        ("E", "0002"),
    ];
    upload(
        world,
        "flu",
        &rows,
        &["--at", "11:30", "--expires", "14:00"],
    );
    let [failed, unknown, held] = ["0400", "0500", "0001"].map(|digits| id(world, digits));
    world.exits(0, &["hold", &held, &id(world, "0002")]);
    world.skip(2 * HOUR);
    wait("three end", || {
        world.count("FAILED") + world.count("ERROR") == 3
    });
    let offers = [
        ("/".to_owned(), "/release?"),
        ("/list?show=HELD".into(), "/release?"),
        ("/list?show=FAILED".into(), "/resend?"),
        ("/list?problem=REJECTED".into(), "/resend?"),
        ("/batches?batch=flu".into(), "do=release"),
        ("/batches?batch=flu".into(), "/resend?"),
        (format!("/message?id={held}"), "/release?"),
        (format!("/message?id={failed}"), "/resend?"),
        (format!("/message?id={unknown}"), "Send again"),
    ];
    for is_in_time in [true, false] {
        for (path, offer) in &offers {
            assert_eq!(
                browser.get(path).contains(offer),
                is_in_time,
                "{path} {offer}"
            );
        }
        assert_eq!(
            world
                .exits(0, &["status", "--json"])
                .contains("onceward resend"),
            is_in_time
        );
        assert_eq!(
            world
                .exits(0, &["show", &held])
                .contains("onceward release"),
            is_in_time
        );
        world.skip(3 * HOUR);
    }
    let asked = page.ask(
        &format!("GET /release?id={held}&lang=ko"),
        &browser.headers,
        "",
    );
    assert!(
        asked.status == 409 && asked.body.contains("발송 기한이 지나"),
        "{}",
        asked.body
    );
    assert_eq!(browser.post("/cancel", &format!("id={held}")).status, 303);
}

#[test]
fn todays_counts_are_those_of_v_day() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(world, "flu", &[("A", "0001"), ("B", "0002")], &[]);
    wait("both arrive", || {
        world.rows(
            "inbox",
            "SELECT count(*) FROM inbox WHERE delivery = 'DELIVERED'",
        ) == "2"
    });
    // One was sent yesterday, and reported today.
    let earlier = "UPDATE inbox SET updated_at_ms = updated_at_ms - 86400000 WHERE id = 1";
    world.open("inbox").execute_batch(earlier).expect("changed");
    let home = browser.get("/");
    for show in ["sent", "delivered"] {
        assert!(
            home.contains(&format!("show={show}\">{show}</a></dt><dd>1</dd>")),
            "{home}"
        );
    }
}

#[test]
fn customers_are_found_by_name_and_by_the_digits_of_the_mask() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(
        world,
        "flu",
        &[("김민수", "0001"), ("Иван Zola", "0002"), ("박*수", "0103")],
        &[],
    );
    upload(world, "teeth", &[("김민지", "0003")], &[]);
    wait("all are sent", || world.count("SENT") == 4);
    for (q, batch, expected) in [
        ("김민", "", "김민수 김민지"),
        ("김민", "teeth", "김민지"),
        ("иВАНz", "", "Иван Zola"),
        ("*수", "", "박*수"),
        ("*", "teeth", ""),
        ("%", "", ""),
        ("김_수", "", ""),
        ("03", "", "박*수 김민지"),
        ("010****03", "flu", "박*수"),
    ] {
        let q = percent_encoding::utf8_percent_encode(q, percent_encoding::NON_ALPHANUMERIC);
        let html = browser.get(&format!("/list?q={q}&batch={batch}"));
        let rows = text(html.split("<tbody>").nth(1).unwrap_or_default());
        let found = ["김민수", "Иван Zola", "박*수", "김민지"]
            .into_iter()
            .filter(|name| rows.contains(name));
        assert_eq!(Vec::from_iter(found).join(" "), expected, "{q} {batch}");
    }
    world.exits(0, &["erase", "--to", "010-2000-0002", "--yes"]);
    assert!(!browser.get("/list?q=zola").contains("<tbody>"));
}

#[test]
fn no_internal_name_shows_through() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&["--name", "desk"]));
    upload(world, "flu", &[("Kim", "0001")], &["--at", "15:47"]);
    let key = "MANUAL:0123456789abcdef01234567";
    let single = [
        ("kind", "'MANUAL'"),
        ("recipient", "'01020000002'"),
        ("payload", r#"'{"text":"hello"}'"#),
    ];
    world.exits(0, &["pause"]);
    world.insert_with(key, &single);
    let (row, single) = (id(world, "0001"), id(world, "0002"));
    let questions = [&row, &single].map(|id| korean(&browser, &format!("/cancel?id={id}")));
    world.exits(0, &["resume"]);
    assert_eq!(browser.post("/hold", &format!("id={row}")).status, 303);
    world
        .open("inbox")
        .execute_batch("UPDATE audit SET who = 'desk (root)'")
        .expect("changed");
    world.exits(0, &["release", "--now", &row]);
    wait("both are sent", || world.count("SENT") == 2);
    let stories = [&row, &single].map(|id| korean(&browser, &format!("/message?id={id}")));
    let others = ["/", "/list", "/report", "/logins", "/batches?batch=flu"];
    let others = others.map(|path| korean(&browser, path));
    for shown in [&questions[..], &stories, &others].concat() {
        assert!(
            ["LIST", "MANUAL", "batch:", "root", "0123456789"]
                .iter()
                .all(|raw| !shown.contains(raw)),
            "{shown}"
        );
    }
    assert!(text(&page.ask("GET /", "", "").body).contains("--send-lists"));
}

#[test]
fn each_refusal_has_its_own_korean_sentence() {
    let page = clinic(&[LOSES_0500]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    upload(world, "flu", &[("A", "0001"), ("B", "0500")], &[]);
    upload(
        world,
        "later",
        &[("C", "0002"), ("D", "0003")],
        &["--at", "15:47"],
    );
    let [sent, unknown, waiting, cancelled] =
        ["0001", "0500", "0002", "0003"].map(|digits| id(world, digits));
    world.exits(0, &["cancel", &cancelled]);
    wait("two end", || {
        world.count("SENT") + world.count("ERROR") == 2
    });
    for (action, id, sentence) in [
        ("cancel", &*sent, "이미 발송된 메시지"),
        ("cancel", &cancelled, "이미 취소된 메시지"),
        ("release", &unknown, "업체에 확인하고 답변을 기록"),
        ("release", &waiting, "이미 발송 대기 중"),
        ("resend", &waiting, "아직 발송이 끝나지 않은"),
        ("settle", &sent, "결과 미확인 메시지가 아니어서"),
        ("handled", &unknown, "처리 완료로 표시할 수 없습니다"),
        ("handled", &sent, "확인할 일이 없는"),
        ("hold", "nothing", "그런 메시지가 없습니다"),
    ] {
        let answer = browser.post(&format!("/{action}?lang=ko"), &format!("id={id}&fate=sent"));
        assert!(
            answer.status == 409 && answer.body.contains(sentence),
            "{action} {id}: {}",
            answer.body
        );
    }
    for (path, sentence) in [
        ("/report?month=x", "조회할 달"),
        ("/batches?batch=none", "이 이름의 명단이 없습니다"),
    ] {
        assert!(
            page.ask(&format!("GET {path}&lang=ko"), &browser.headers, "")
                .body
                .contains(sentence),
            "{path}"
        );
    }
}

#[test]
fn a_date_in_another_year_shows_its_year() {
    let page = clinic(&[]);
    let (world, browser) = (&page.world, page.log_in(&[]));
    let year = super::lists::in_seoul(world.now_ms()).year() + 1;
    upload(
        world,
        "flu",
        &[("Kim", "0001")],
        &["--at", &format!("{year}-01-01 10:00")],
    );
    for path in [
        "/list?q=0001",
        "/batches?batch=flu",
        &format!("/message?id={}", id(world, "0001")),
    ] {
        assert!(
            korean(&browser, path).contains(&format!("{year}년 1월 1일 10:00")),
            "{path}"
        );
    }
}
