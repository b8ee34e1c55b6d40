//! A week at a clinic's front desk, in Korean and on a phone, with a sheet that has no key column.

use std::time::Duration;

use super::browser::Browser;
use super::lists::{go, in_seoul, on_a_phone, picture};
use crate::support::{World, wait};

const DAY_MS: i64 = 86_400_000;
const NEXT: &str = "main .main";

/// A name, the end of a number, the day counted from the start, the time and the status.
type Visit = (&'static str, &'static str, i64, &'static str, &'static str);

struct Desk<'a> {
    world: &'a World,
    browser: &'a Browser,
    began_ms: i64,
}

impl Desk<'_> {
    fn date(&self, days: i64) -> String {
        in_seoul(self.began_ms + days * DAY_MS)
            .strftime("%-m월 %-d일")
            .to_string()
    }

    /// Leads to the second screen.
    fn choose(&self, file: &str, is_known: bool, visits: &[Visit]) {
        let line = |(name, number, days, time, status): &Visit| {
            let phone = if number.is_empty() {
                String::new()
            } else {
                format!("010-2000-{number}")
            };
            format!("{name},{phone},{},{time},{status}\r\n", self.date(*days))
        };
        let csv = format!(
            "이름,휴대폰,예약일,시간,상태\r\n{}",
            visits.iter().map(line).collect::<String>()
        );
        std::fs::write(self.world.path(file), encoding_rs::EUC_KR.encode(&csv).0).expect("written");
        go(self.browser, ".jobs [href='/batches']", &[]);
        go(self.browser, "[href='/send']", &["명단 파일"]);
        self.browser
            .write("[name=file]", &self.world.path(file).display().to_string());
        picture(self.browser, "week-1-file");
        if is_known {
            go(self.browser, NEXT, &["고칠까요, 새 명단으로 보낼까요"]);
            picture(self.browser, "week-1-which");
            self.browser.click("[value^='again:']");
        }
        go(self.browser, NEXT, &["열과 내용을 확인", visits[0].0]);
    }

    /// Lets the clock pass the next 10:00, when reminders go.
    fn next_morning(&self, sent: i64) {
        // Seoul's 09:00 is midnight in UTC.
        self.world.skip(Duration::from_millis(
            (61 * 60_000 - self.world.now_ms() - 60_000).rem_euclid(DAY_MS) as u64 + 60_000,
        ));
        wait("the day's reminders are sent", || {
            self.world.count("SENT") == sent
        });
        // The next jump of the clock would make a result that is still on its way a day late.
        self.world.hurry("their results are known", || {
            self.world.ask(
                "inbox",
                "SELECT count(*) FROM inbox WHERE delivery = 'DELIVERED'",
            ) == Some(sent)
        });
    }
}

#[test]
#[ignore = "needs chromium and chromedriver"]
fn every_appointment_that_stands_gets_one_reminder_and_nobody_else_gets_any() {
    let (page, browser) = on_a_phone();
    let (world, browser) = (&page.world, &browser);
    let desk = Desk {
        world,
        browser,
        began_ms: world.now_ms(),
    };
    let mut visits = vec![
        ("가람", "0001", 2, "14:00", "확정"),
        ("나래", "0001", 2, "14:30", "확정"),
        ("다온", "0002", 2, "09:30", "확정"),
        ("라희", "0003", 2, "11:00", "확정"),
        ("마루", "0004", 4, "15:00", "확정"),
        ("다온", "0002", 5, "09:30", "확정"),
        ("바다", "", 4, "16:00", "확정"),
        ("새롬", "0006", 5, "16:30", "확정"),
        ("아라", "0008", 5, "17:00", "확정"),
    ];
    desk.choose("이번 주.csv", false, &visits);
    assert!(
        browser
            .is("document.querySelector('.cells .wrong').parentElement.innerText.includes('바다')")
    );
    browser.click("[data-inserts]");
    browser.write("[name=text]", "님, 내일 #{시간} 진료 예약이 있습니다.");
    browser.click("[value=notice]");
    browser.click("[name=skip_invalid]");
    picture(browser, "week-2-columns");
    go(
        browser,
        NEXT,
        &[
            "8건을 정한 시각에",
            "가람님, 내일 14:00",
            "10:00",
            "보내는 날까지",
            "보내지 않는 고객",
            "바다",
        ],
    );
    assert!(browser.is(
        "document.querySelector('[name=confirm]').getBoundingClientRect().bottom <= innerHeight"
    ));
    picture(browser, "week-3-preview");
    go(
        browser,
        "[name=confirm]",
        &["8건 중 0건 발송", "1개 행에는 보내지 않았습니다", "바다"],
    );
    desk.next_morning(4);

    browser.write("#q", "마루");
    go(browser, ".search button", &["마루"]);
    go(browser, ".list .state a", &[]);
    go(browser, "[href^='/cancel']", &["취소할까요"]);
    go(browser, NEXT, &["취소했습니다"]);

    // From here on, the clerk chooses the update, and accepts every proposal.
    desk.choose("동료의 사본.csv", true, &visits);
    go(
        browser,
        NEXT,
        &["새로 보낼 메시지가 없습니다", "이번-주", "마루"],
    );
    picture(browser, "week-4-copy");

    (visits[1].0, visits[3].2, visits[6].1) = ("자람", 4, "0005");
    (visits[7].4, visits[8].4) = ("고객 취소", "Postponed");
    desk.choose("이번 주.csv", true, &visits);
    assert_eq!(
        browser.ask("document.querySelectorAll('[data-new-value]').length"),
        2
    );
    browser.click("[value='상태!=고객 취소']");
    browser.click("[value='상태!=Postponed']");
    picture(browser, "week-5-columns");
    go(
        browser,
        NEXT,
        &["5건을 반영할까요", "나래 → 자람", "바뀐 시각을 전화로"],
    );
    picture(browser, "week-5-changes");
    assert_eq!(
        browser.ask("document.querySelectorAll('#changes li').length"),
        5
    );
    assert!(
        browser
            .is("document.querySelector('main').getBoundingClientRect().bottom <= 2 * innerHeight")
    );
    browser.click("[name=cancel_most]");
    go(browser, "[name=confirm]", &["반영했습니다"]);

    // The sister who took a reminded slot gets her text by hand, and only once.
    go(
        browser,
        "[data-change=call] a",
        &["고객에게 알릴 내용", "나래", "자람"],
    );
    picture(browser, "week-6-tell");
    let call = browser
        .ask("location.href")
        .as_str()
        .expect("a URL")
        .to_owned();
    go(browser, "[name=listed]", &["한 건 보내기"]);
    go(browser, NEXT, &["자람님, 내일 14:30"]);
    go(browser, "[name=confirm]", &[]);
    browser.open(&call);
    assert_eq!(
        browser.ask("document.querySelectorAll('[name=listed]').length"),
        0
    );
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT kind FROM mark WHERE dedup_key NOT GLOB 'batch:*:*-*'"
        ),
        "REMINDED"
    );
    world.hurry("it has arrived", || {
        world.ask("inbox", "SELECT count(delivery) FROM inbox") == Some(5)
    });
    go(browser, ".home", &["2건을 확인해 주세요", "라희"]);
    picture(browser, "week-6-call");
    go(browser, ".bulk [href^='/handled']", &["처리 완료"]);
    go(browser, NEXT, &[]);
    [5, 7, 8]
        .into_iter()
        .for_each(|sent| desk.next_morning(sent));
    desk.next_morning(8);

    let mut received =
        Vec::from_iter(world.vendor.ledger().all().into_iter().map(|(id, counts)| {
            let request =
                world.vendor.last_request(&id).expect("a request").fields()["messages"][0].clone();
            assert_eq!(counts.arrived, 1);
            format!("{} {}", request["to"], request["text"]).replace('"', "")
        }));
    received.sort();
    let expected = [
        (1, "가람", "14:00"),
        (1, "나래", "14:30"),
        (1, "자람", "14:30"),
        (2, "다온", "09:30"),
        (2, "다온", "09:30"),
        (3, "라희", "11:00"),
        (3, "라희", "11:00"),
        (5, "바다", "16:00"),
    ];
    assert_eq!(
        received,
        expected.map(|(number, name, time)| format!(
            "0102000000{number} {name}님, 내일 {time} 진료 예약이 있습니다."
        ))
    );
    go(browser, ".home", &["확인할 일이 없습니다"]);
    picture(browser, "week-7-home");

    // Three screens, and no typing.
    desk.choose(
        "이번 주.csv",
        false,
        &[
            ("가람", "0001", 9, "14:00", "확정"),
            ("하늘", "0007", 9, "15:00", "고객 취소"),
        ],
    );
    go(
        browser,
        NEXT,
        &["1건을 정한 시각에", "가람님, 내일 14:00", "보내는 날까지"],
    );
    go(browser, "[name=confirm]", &["1건 중 0건 발송"]);
}
