//! A clinic sends its reminders from a spreadsheet, in Korean and on a small phone.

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

fn clinic(world: &World) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("settings");
    world.write(
        "onceward.toml",
        &(settings + &SETTINGS.replace("VENDOR", &world.vendor.address().to_string())),
    );
    world.set_time_of_day(16);
}

/// Saves the rows as Korean Excel does, and chooses the file.
fn choose(browser: &Browser, world: &World, name: &str, rows: &[String]) {
    let csv = format!("독감 예방접종 명단,,\r\n이름,휴대폰,예약일\r\n{}\r\n", rows.join("\r\n"));
    std::fs::write(world.path(name), encoding_rs::EUC_KR.encode(&csv).0).expect("written");
    browser.write("[name=file]", &world.path(name).display().to_string());
}

/// Clicks, and checks the next screen.
#[track_caller]
fn go(browser: &Browser, selector: &str, expected: &[&str]) {
    browser.ask("window.isOld = true");
    browser.click(selector);
    wait("the next page loads", || browser.is("!window.isOld && document.readyState == 'complete'"));
    let text = browser.ask("document.body.innerText").to_string();
    assert!(expected.iter().all(|part| text.contains(part)), "{expected:?} in {text}");
    assert_eq!(super::layout::faults(browser, selector), [""; 0]);
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn a_clinic_reminds_299_of_300_patients() {
    let (page, browser) = (Page::with(clinic), Browser::start());
    let (world, open) = (&page.world, |path: &str| browser.open(&format!("http://{}{path}", page.address)));
    browser.set(
        "setDeviceMetricsOverride",
        json!({ "width": 320, "height": 640, "deviceScaleFactor": 1, "mobile": true }),
    );
    open(&format!("{}?lang=ko", page.link(&[])));
    go(&browser, "[href='/batches']", &["권한이 있는 링크"]);
    assert_eq!(browser.ask("fetch('/send').then(response => response.status)"), 403);
    open(&page.link(&["--send-lists"]));
    go(&browser, "[href='/batches']", &["아직 보낸 명단이 없습니다"]);
    go(&browser, "[href='/send']", &["명단 파일"]);

    let mut rows: Vec<String> =
        (1..=300).map(|number| format!("환자{number},010-2000-{number:04},1월 5일 10:30")).collect();
    let mut faulty = rows.clone();
    faulty[9] = "환자10,010-2000,1월 5일 10:30".into();
    faulty[99] = "환자100,1.02E+09,1월 5일 10:30".into();
    faulty[199] = "환자200,010-2000-0200,".into();
    choose(&browser, world, "patients.csv", &faulty);
    browser.write("[name=batch]", "독감 2027");
    browser.click("option[value='접종안내']");
    browser.write("[name=at]", "내일 09:00");
    go(&browser, "main .main", &["3개 행을 고쳐", "12행", "102행", "202행", "C (예약일)"]);

    choose(&browser, world, "patients.csv", &rows);
    go(&browser, "main .main", &["300건을 예약할까요", "환자1님, 1월 5일 10:30 독감", "09:00"]);
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM outbox"), Some(0));
    go(&browser, "[name=confirm]", &["300건 중 0건 발송", "09:00에 발송합니다"]);

    go(&browser, "[href^='/send']", &["명단 파일"]);
    rows.reverse();
    choose(&browser, world, "patients-final.csv", &rows);
    go(&browser, "main .main", &["새로 보낼 메시지가 없습니다", "이미 대기 중", "300건"]);
    go(&browser, "main .main", &["독감-2027"]);
    for (action, next) in [("hold", "이어서 보내기"), ("release", "09:00에 발송합니다")] {
        go(&browser, &format!("[href$='do={action}']"), &["메시지 300건"]);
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
    go(&browser, ".entries a", &["300건 중 299건 발송"]);
    let results = browser.download("[action^='/download'] button");
    let lines_with = |text: &str| results.lines().filter(|line| line.contains(text)).collect::<Vec<_>>();
    assert_eq!((results.lines().count(), lines_with("독감-2027").len()), (301, 300));
    assert!(
        matches!(lines_with("취소")[..], [line] if line.replace('-', "").contains("01020000042")),
        "{results}"
    );
    assert_eq!(world.vendor.ledger().totals().accepted, 299);
}
