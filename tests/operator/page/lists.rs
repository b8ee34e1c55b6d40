//! A clinic sends its reminders from a spreadsheet, in Korean and on a small phone.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::json;

use super::Page;
use super::browser::Browser;
use crate::support::{World, wait};

const SETTINGS: &str = r#"
[[destination]]
name = 'sms'
type = 'bizppurio'
url = 'http://VENDOR'
account = 'clinic'
password = 'file:password'
from = '0212345678'
rate = ''
[[template]]
name = '접종안내'
text = '#{이름}님, #{예약일} 독감 예방접종 예약이 있습니다.'
"#;

pub(super) fn clinic(world: &World) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("settings");
    world.write(
        "onceward.toml",
        &(settings + &SETTINGS.replace("VENDOR", &world.vendor.address().to_string())),
    );
    world.set_time_of_day(16);
}

/// Saves the rows as Korean Excel does, and chooses the file.
fn choose(browser: &Browser, world: &World, name: &str, rows: &[String]) {
    let csv = format!(
        "독감 예방접종 명단,,\r\n이름,휴대폰,예약일\r\n{}\r\n",
        rows.join("\r\n")
    );
    std::fs::write(world.path(name), encoding_rs::EUC_KR.encode(&csv).0).expect("written");
    browser.write("[name=file]", &world.path(name).display().to_string());
}

/// Replaces the name that is proposed.
fn name_list(browser: &Browser, name: &str) {
    browser.ask("document.querySelector('[name=batch]').value = ''");
    browser.write("[name=batch]", name);
}

/// Clicks, and checks the next screen.
#[track_caller]
pub(super) fn go(browser: &Browser, selector: &str, expected: &[&str]) {
    browser.ask("window.isOld = true");
    browser.click(selector);
    wait("the next page loads", || {
        browser.is("!window.isOld && document.readyState == 'complete'")
    });
    let text = browser.ask("document.body.innerText").to_string();
    assert!(
        expected.iter().all(|part| text.contains(part)),
        "{expected:?} in {text}"
    );
    assert_eq!(super::layout::faults(browser, selector), [""; 0]);
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_clinic_reminds_299_of_300_patients() {
    let (page, browser) = (Page::with(clinic), Browser::start());
    let (world, open) = (&page.world, |path: &str| {
        browser.open(&format!("http://{}{path}", page.address))
    });
    browser.set(
        "setDeviceMetricsOverride",
        json!({ "width": 320, "height": 640, "deviceScaleFactor": 1, "mobile": true }),
    );
    open(&format!("{}?lang=ko", page.link(&[])));
    go(&browser, "[href='/batches']", &["권한이 있는 링크"]);
    assert_eq!(
        browser.ask("fetch('/send').then(response => response.status)"),
        403
    );
    open(&page.link(&["--send-lists"]));
    go(
        &browser,
        "[href='/batches']",
        &["아직 보낸 명단이 없습니다"],
    );
    go(&browser, "[href='/send']", &["명단 파일"]);

    let mut rows: Vec<String> = (1..=300)
        .map(|number| format!("환자{number},010-2000-{number:04},1월 5일 10:30"))
        .collect();
    let mut faulty = rows.clone();
    faulty[9] = "환자10,010-2000,1월 5일 10:30".into();
    faulty[99] = "환자100,1.02E+09,1월 5일 10:30".into();
    faulty[199] = "환자200,010-2000-0200,".into();
    choose(&browser, world, "patients.csv", &faulty);
    go(
        &browser,
        "main .main",
        &[
            "열과 내용을 확인",
            "환자1",
            "010-2000",
            "올바른 전화번호가 아닙니다",
        ],
    );
    name_list(&browser, "독감 2027");
    browser.click("#day [value='']");
    browser.click("[value=notice]");
    browser.click("option[value='접종안내']");
    browser.write("[name=at]", "내일 09:00");
    go(
        &browser,
        "main .main",
        &["3개 행을 고쳐", "12행", "102행", "202행", "C (예약일)"],
    );

    choose(&browser, world, "patients.csv", &rows);
    go(
        &browser,
        "main .main",
        &[
            "300건을 정한 시각에 보낼까요",
            "환자1님, 1월 5일 10:30 독감",
            "09:00",
        ],
    );
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));
    go(
        &browser,
        "[name=confirm]",
        &["300건 중 0건 발송", "09:00에 발송합니다"],
    );

    go(&browser, "[href^='/send']", &["명단 파일"]);
    rows.reverse();
    choose(&browser, world, "patients-final.csv", &rows);
    go(&browser, "main .main", &[]);
    browser.click("[value=notice]");
    go(
        &browser,
        "main .main",
        &["새로 보낼 메시지가 없습니다", "이미 대기 중", "300건"],
    );
    go(&browser, "main .main", &["독감-2027"]);
    for (action, next) in [("hold", "이어서 보내기"), ("release", "09:00에 발송합니다")]
    {
        go(
            &browser,
            &format!("[href$='do={action}']"),
            &["메시지 300건"],
        );
        go(&browser, "main .main", &[next]);
    }

    browser.write("#q", "010-2000-0042");
    go(&browser, ".search button", &["아직 보내지 않았습니다"]);
    go(&browser, ".list .state a", &[]);
    go(&browser, "[href^='/cancel']", &["취소할까요"]);
    go(&browser, "main .main", &["취소"]);

    assert_eq!(world.vendor.ledger().totals().accepted, 0);
    world.skip(Duration::from_secs(18 * 3_600));
    wait("the reminders are sent", || world.count("SENT") == 299);
    world.insert_with("not in the batch", &[("not_before_ms", "4102412400000")]);
    open("/batches");
    go(&browser, ".entries a", &["299건 중 299건 발송", "환자1"]);
    let results = browser.download("[action^='/download'] button");
    let lines_with = |text: &str| {
        results
            .lines()
            .filter(|line| line.contains(text))
            .collect::<Vec<_>>()
    };
    assert_eq!(
        (results.lines().count(), lines_with("독감-2027").len()),
        (301, 300)
    );
    assert!(
        matches!(lines_with("취소")[..], [line] if line.replace('-', "").contains("01020000042")),
        "{results}"
    );
    assert_eq!(world.vendor.ledger().totals().accepted, 299);
}

pub(super) fn on_a_phone() -> (Page, Browser) {
    // The sandbox keeps this vendor's requests.
    let with_solapi = |world: &World| {
        clinic(world);
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("settings");
        let settings = settings.replace(
            "account = 'clinic'\npassword",
            "api_key = 'clinic'\napi_secret",
        );
        world.write(
            "onceward.toml",
            &settings.replace("'bizppurio'", "'solapi'"),
        );
    };
    let (page, browser) = (Page::with(with_solapi), Browser::start());
    browser.set(
        "setDeviceMetricsOverride",
        json!({ "width": 375, "height": 740, "deviceScaleFactor": 1, "mobile": true }),
    );
    browser.open(&format!(
        "http://{}{}?lang=ko",
        page.address,
        page.link(&["--send-lists"])
    ));
    (page, browser)
}

/// Saves the whole page if `SCREENSHOTS` names a folder.
pub(super) fn picture(browser: &Browser, name: &str) {
    let Ok(folder) = std::env::var("SCREENSHOTS") else {
        return;
    };
    let size = |height| {
        browser.set(
            "setDeviceMetricsOverride",
            json!({ "width": 375, "height": height, "deviceScaleFactor": 1, "mobile": true }),
        )
    };
    size(browser.ask("Math.min(document.body.scrollHeight, 4200)"));
    std::fs::write(format!("{folder}/{name}.png"), browser.screenshot()).expect("written");
    size(json!(740));
}

const DAY_MS: i64 = 86_400_000;

pub(super) fn in_seoul(time_ms: i64) -> jiff::civil::DateTime {
    jiff::tz::offset(9).to_datetime(jiff::Timestamp::from_millisecond(time_ms).expect("valid"))
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_week_of_appointments_changes_and_each_patient_gets_one_current_reminder() {
    let (Page { world, agent, .. }, browser) = on_a_phone();
    let began_ms = world.now_ms();
    let date = |days: i64| {
        in_seoul(began_ms + days * DAY_MS)
            .strftime("%Y년 %-m월 %-d일")
            .to_string()
    };
    let upload = |name: &str, visits: &BTreeMap<u32, i64>| {
        let line = |(number, days): (&u32, &i64)| {
            format!(
                "R{number},환자{number},010-2000-{number:04},{},오후 2:30\r\n",
                date(*days)
            )
        };
        let csv = format!(
            "예약번호,이름,휴대폰,예약일,시간\r\n{}",
            visits.iter().map(line).collect::<String>()
        );
        std::fs::write(world.path(name), encoding_rs::EUC_KR.encode(&csv).0).expect("written");
        browser.write("[name=file]", &world.path(name).display().to_string());
    };
    let mut visits: BTreeMap<u32, i64> = (1..=200)
        .map(|number| (number, 2 + i64::from(number) % 5))
        .collect();
    picture(&browser, "1-home");
    go(&browser, ".jobs [href='/batches']", &[]);
    go(&browser, "[href='/send']", &["명단 파일"]);
    upload("week.csv", &visits);
    go(&browser, "main .main", &[]);
    name_list(&browser, "예약 12/27");
    browser.write("[name=text]", "#{이름}님, #{예약일} #{시간} 예약입니다.");
    browser.click("[value=notice]");
    browser.click("#more summary");
    browser.click("[name=key_column] [value='예약번호']");
    picture(&browser, "2-form");
    go(
        &browser,
        "main .main",
        &["200건을 정한 시각에 보낼까요", "날짜별 발송", "40건"],
    );
    picture(&browser, "3-preview");
    go(
        &browser,
        "[name=confirm]",
        &["예약-12-27", "200건 중 0건 발송", "나누어 발송합니다"],
    );

    visits
        .values_mut()
        .take(10)
        .for_each(|days| *days = 2 + (*days + 1) % 5);
    visits.retain(|number, _| !(11..=15).contains(number));
    visits.extend((201..=208).map(|number| (number, 4)));
    agent.stop();
    let mut doomed = world.start_with(&[("KILL_AT", "list-after-update")]);
    let batch_page = browser
        .ask("location.href")
        .as_str()
        .expect("a URL")
        .to_owned();
    let preview_update = |expected: &[&str]| {
        browser.open(&batch_page);
        go(&browser, "[href^='/send']", &["명단 파일"]);
        upload("week-changed.csv", &visits);
        go(&browser, "main .main", &[]);
        go(&browser, "main .main", expected);
    };
    preview_update(&[
        "23건을 반영할까요",
        "취소 5건",
        "변경 10건",
        "추가 8건",
        "환자11",
    ]);
    picture(&browser, "4-changes");
    browser.click("[name=confirm]");
    doomed.wait_for_end();
    let _agent = world.start();
    preview_update(&["18건을 반영할까요", "변경 10건", "추가 8건"]);
    go(&browser, "[name=confirm]", &["203건 중 0건 발송"]);

    for days in 1..=5 {
        let due = |limit: i64| visits.values().filter(|visit| **visit <= limit + 1).count() as u64;
        // Seoul's 09:00 is midnight in UTC
        let until_nine_fifty_nine = (59 * 60_000 - world.now_ms()).rem_euclid(DAY_MS);
        world.skip(Duration::from_millis(until_nine_fifty_nine as u64));
        std::thread::sleep(Duration::from_secs(2)); // for a message that would go too early
        let ten_ms = world.now_ms() / DAY_MS * DAY_MS + 3_600_000;
        let next = "SELECT min(due_ms) FROM inbox WHERE status IN ('PENDING', 'SENDING')";
        assert_eq!(world.ask("inbox", next), Some(ten_ms), "day {days}");
        assert_eq!(
            world.vendor.ledger().totals().arrived,
            due(days - 1),
            "before 10:00 on day {days}"
        );
        world.skip(Duration::from_secs(61));
        wait("the day's reminders are sent", || {
            world.count("SENT") as u64 == due(days)
        });
    }
    let received = world.vendor.ledger().all().into_iter().map(|(id, counts)| {
        let request =
            world.vendor.last_request(&id).expect("a request").fields()["messages"][0].clone();
        (
            request["to"].as_str().expect("a number").to_owned(),
            (request["text"].clone(), counts.arrived),
        )
    });
    let expected = visits.iter().map(|(number, days)| {
        (
            format!("0102000{number:04}"),
            (
                json!(format!(
                    "환자{number}님, {} 오후 2:30 예약입니다.",
                    date(*days)
                )),
                1,
            ),
        )
    });
    assert_eq!(BTreeMap::from_iter(received), BTreeMap::from_iter(expected));
    assert_eq!(world.vendor.ledger().totals().arrived, 203);
    browser.open(&batch_page);
    picture(&browser, "5-results");

    go(&browser, "[href^='/send']", &["명단 파일"]);
    upload("week-changed.csv", &visits);
    go(&browser, "main .main", &[]);
    browser.ask("document.querySelector('[name=time_of_day]').value = '11:00'");
    go(
        &browser,
        "main .main",
        &["새로 보낼 메시지가 없습니다", "명단 저장"],
    );
    go(&browser, "[name=confirm]", &[]);
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT value ->> 'at' FROM meta WHERE key GLOB 'batch:*'"
        ),
        "11:00"
    );
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn the_question_says_that_a_part_of_the_list_will_be_held() {
    let with_limit = |world: &World| {
        clinic(world);
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("settings");
        world.write("onceward.toml", &(settings + "[limits]\ntotal = '3/d'\n"));
    };
    let (page, browser) = (Page::with(with_limit), Browser::start());
    let world = &page.world;
    browser.open(&format!(
        "http://{}{}?lang=ko",
        page.address,
        page.link(&["--send-lists"])
    ));
    browser.open(&format!("http://{}/send", page.address));
    let rows =
        Vec::from_iter((1..=5).map(|number| format!("환자{number},010-2000-{number:04},1월 5일")));
    choose(&browser, world, "patients.csv", &rows);
    go(&browser, "main .main", &[]);
    browser.click("#day [value='']");
    browser.click("[value=notice]");
    browser.click("option[value='접종안내']");
    go(
        &browser,
        "main .main",
        &["5건을 등록할까요? 명단 전체에서 2건은 확인 대기가 되고"],
    );
    go(&browser, "[name=confirm]", &[]);
    wait("three are sent, and two held", || {
        [world.count("SENT"), world.count("HELD")] == [3, 2]
    });
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn one_message_is_sent_once_and_a_list_that_reached_nobody_says_so() {
    let (page, browser) = on_a_phone();
    let world = &page.world;
    browser.click(".jobs summary");
    go(&browser, ".jobs [href='/compose']", &["한 건 보내기"]);
    browser.write("[name=number]", "010-2000-0001");
    browser.click("option[value='접종안내']");
    go(&browser, "main .main", &["이름, 예약일 값을 입력"]);
    browser.write("[name='value:이름']", "<b>가온");
    browser.write("[name='value:예약일']", "1월 5일");
    go(
        &browser,
        "main .main",
        &["지금 보낼까요", "<b>가온님, 1월 5일 독감"],
    );
    picture(&browser, "6-one");
    let post = "fetch('/compose', { method: 'POST', body: new URLSearchParams(new FormData(document.forms[0], document.querySelector('[name=confirm]'))) })";
    assert_eq!(
        browser.ask(&format!(
            "Promise.all([{post}, {post}]).then(all => all.every(response => response.ok))"
        )),
        true
    );
    go(&browser, "[name=confirm]", &["메시지 작성"]);
    wait("it is sent", || world.count("SENT") == 1);
    assert_eq!(world.ask("inbox", "SELECT count(*) FROM inbox"), Some(1));

    world.faults(&["vendor_code=1011"]);
    go(&browser, ".jobs [href='/batches']", &[]);
    go(&browser, "[href='/send']", &[]);
    let mut rows =
        Vec::from_iter((1..=8).map(|number| format!("환자{number},010-2000-{number:04},1월 5일")));
    std::fs::write(
        world.path("bad.csv"),
        format!("이름,휴대폰,예약일\n{}", rows.join("😀\n") + "😀"),
    )
    .expect("written");
    browser.write("[name=file]", &world.path("bad.csv").display().to_string());
    go(&browser, "main .main", &[]);
    browser.click("#day [value='']");
    browser.click("[value=notice]");
    browser.click("option[value='접종안내']");
    go(
        &browser,
        "main .main",
        &["8개 행을 고쳐", "😀", "C (예약일)", "9행"],
    );
    assert!(browser.is(
        "(list => list.scrollHeight <= list.clientHeight)(document.querySelector('.findings'))"
    ));
    picture(&browser, "7-bad-rows");
    rows.truncate(4);
    choose(&browser, world, "good.csv", &rows);
    go(&browser, "main .main", &["4건을 지금 보낼까요"]);
    go(&browser, "[name=confirm]", &[]);
    wait("all are refused", || world.count("FAILED") == 4);
    go(&browser, ".jobs [href='/batches']", &[]);
    go(
        &browser,
        ".entries a",
        &["4건은 도착하지 않았습니다", "도착하지 않은 이유"],
    );
    picture(&browser, "8-failed");
    world.faults(&[]);
    go(&browser, "[href^='/resend']", &["4건을 다시 보낼까요"]);
    go(&browser, "main .main", &["4건을 다시 보냅니다"]);
    wait("the copies are sent", || world.count("SENT") == 5);
    go(&browser, "main .button", &["4건 중 4건 발송"]);
    go(&browser, ".sheet a", &["환자1"]);
    browser.open(&format!("http://{}{}", page.address, page.link(&[])));
    assert_eq!(
        browser.ask("fetch('/compose').then(response => response.status)"),
        403
    );
}
