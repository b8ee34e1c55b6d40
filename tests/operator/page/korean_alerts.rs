//! Staff who read only the Korean alerts and the page know what to do.

use std::time::Duration;

use super::Page;
use super::desk::korean;
use crate::support::{World, wait};

const BIZPPURIO: &str = "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'shop'
                         password = 'file:password'\nfrom = '0212345678'\nreports = { poll = '1s' }\nrate = ''";
pub(super) const TEXT: &str = r#"'{"text": "주문하신 상품이 준비되었습니다."}'"#;
const FAILING_JOB: &str = "enqueue --job shipped --overdue 1d -- false";
const ADMINISTRATOR: &str = "서버 담당자에게 알려 주세요";
const MINUTE: Duration = Duration::from_secs(60);

pub(super) fn edit_settings(world: &World, old: &str, new: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    assert!(settings.contains(old), "{old}");
    world.write("onceward.toml", &settings.replace(old, new));
}

/// A branch whose hook appends to the file `alerts`, but fails until the file `works` exists.
pub(super) fn branch() -> Page {
    Page::with(|world| {
        let vendor = BIZPPURIO.replace("VENDOR", &world.vendor.address().to_string());
        let script = format!(
            "cd {} && test -e works && cat >> alerts",
            world.path("").display()
        );
        let alert = format!(
            "[alert]\nlanguage = 'ko'\ndisk_free = '0'\ncommand = ['/bin/sh', '-c', '{script}']"
        );
        edit_settings(
            world,
            "destination = 'gateway'",
            &format!("destination = 'biz'\n{vendor}\n{alert}"),
        );

        world.set_time_of_day(10);
        world.faults(&[
            "recipient=0400,code=2000",
            "recipient=0410,report=7308",
            "recipient=0500,code=9000",
        ]);
    })
}

pub(super) fn queue(world: &World, key: &str, digits: &str, payload: &str) -> String {
    let recipient = format!("'0102000{digits}'");
    world.insert_with(
        key,
        &[
            ("kind", "'ORDER'"),
            ("recipient", &recipient),
            ("payload", payload),
        ],
    )
}

fn fail_job(world: &World) {
    world.exits(1, &Vec::from_iter(FAILING_JOB.split(' ')));
}

pub(super) fn alerts(world: &World) -> String {
    std::fs::read_to_string(world.path("alerts")).unwrap_or_default()
}

/// Waits for an alert that has this part, and returns it.
#[track_caller]
pub(super) fn alert(world: &World, part: &str) -> String {
    world.hurry(part, || {
        let has_come = alerts(world).contains(part) && alerts(world).ends_with('\n');
        if !has_come {
            world.skip(Duration::from_secs(4));
        }
        has_come
    });

    let all = alerts(world);
    all.lines()
        .find(|line| line.contains(part))
        .unwrap()
        .to_owned()
}

/// The labels that an alert puts in quotation marks, without the names from the settings.
fn buttons(alert: &str) -> Vec<&str> {
    let quoted = alert
        .split('‘')
        .skip(1)
        .filter_map(|rest| rest.split('’').next());
    quoted.filter(|name| !name.is_ascii()).collect()
}

#[test]
fn the_bad_morning_needs_only_the_alerts_and_the_page() {
    let page = branch();
    let world = &page.world;
    let browser = page.log_in(&[]);

    let unknown = queue(world, "unknown", "0500", TEXT);
    let rejected = queue(world, "rejected", "0400", TEXT);
    let wrong_number = queue(world, "wrong", "0410", TEXT);
    queue(world, "template", "0002", r#"'{"template": "grade"}'"#);
    wait("the vendor has answered", || {
        world.rows("inbox", "SELECT count(*) FROM v_attention") == "4"
    });

    world.vendor.refuse(true).unwrap();
    let original = queue(world, "order", "0003", TEXT);
    queue(world, "order", "0003", r#"'{"text": "고친 내용"}'"#);
    fail_job(world);
    world.write("works", "");

    let troubles: [(&str, &[&str]); 7] = [
        (
            "biz 발송 업체에 연결할 수 없습니다",
            &["[긴급]", "자동으로 발송됩니다"],
        ),
        ("결과 미확인 1건", &["다시 보내지 않습니다", "‘답변 기록’"]),
        (
            "확인 대기 1건",
            &["번호나 내용이 다릅니다", "‘원본과 비교’"],
        ),
        ("발송 보류 1건", &["‘grade’ 템플릿", ADMINISTRATOR]),
        ("‘shipped’ 자동 작업이 실패했습니다", &[ADMINISTRATOR]),
        (
            "미도착 1건",
            &["전화번호가 올바르지 않습니다", "요청한 프로그램"],
        ),
        (
            "거절 1건",
            &[
                "메시지의 형식이나 내용이 올바르지 않습니다(업체 코드 2000)",
                "‘처리 완료’",
            ],
        ),
    ];
    for (what, parts) in troubles {
        let text = alert(world, what);
        assert!(parts.iter().all(|part| text.contains(part)), "{text}");

        let names = ["biz", "ORDER", "grade", "shipped"];
        let rest = names
            .iter()
            .fold(text.clone(), |rest, name| rest.replace(name, ""));
        assert!(!rest.contains(|c: char| c.is_ascii_alphabetic()), "{text}");
        assert!(
            !text.contains("0102000") && !text.contains("주문하신"),
            "{text}"
        );
    }

    // A post has one command, at its end.
    let posts = alerts(world);
    assert_eq!(
        posts.matches("`onceward ").count(),
        posts.matches("Onceward(").count()
    );
    assert!(posts.ends_with("`\n"), "{posts}");

    // The page has each button. That for a parked message appears once its cause is fixed.
    edit_settings(
        world,
        "[alert]",
        "[[template]]\nname = 'grade'\ntext = '등급 안내'\n[alert]",
    );
    world.exits(0, &["reload"]);
    let conflict = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'HELD'",
    );
    let screens =
        browser.get("/?lang=ko") + &browser.get(&format!("/message?id={conflict}&lang=ko"));
    for button in buttons(&posts) {
        assert!(screens.contains(&format!(">{button}</a>")), "{button}");
    }
    let story = |id: &str| korean(&browser, &format!("/message?id={id}"));
    assert!(
        story(&rejected).contains("메시지의 형식이나 내용이 올바르지 않습니다(업체 코드 2000)")
    );
    assert!(story(&wrong_number).contains("번호를 고쳐"));

    // Staff press them.
    let parked = world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'PARKED'",
    );
    for (path, fields) in [
        ("/replace", format!("id={conflict}")),
        ("/release", format!("id={parked}")),
        ("/settle", format!("id={unknown}&fate=sent")),
        ("/handled", format!("id={rejected}")),
        ("/handled", format!("id={wrong_number}")),
    ] {
        let answer = browser.post(path, &fields);
        assert!(answer.status < 400, "{path}: {}", answer.body);
    }

    // The log has a thread of its own, which reports only an outage that it has itself seen lasting.
    world.hurry("the log has the outage", || {
        page.agent.log().contains("alert: biz is unreachable")
    });
    world.skip(10 * MINUTE);
    world.vendor.refuse(false).unwrap();
    alert(world, "[해결] biz 발송 업체와의 연결이 복구되었습니다");
    let summary = alert(world, "재개되었습니다");
    assert!(summary.contains("지연 발송"), "{summary}");

    assert_eq!(world.rows("inbox", "SELECT count(*) FROM v_attention"), "0");
    let requests = [&original, &conflict, &parked, &unknown].map(|id| world.requests(id));
    assert_eq!(requests, [0, 1, 1, 1]);
    assert!(!page.agent.log().contains("습니다"));
}

#[test]
fn changing_the_language_neither_repeats_nor_loses_an_alert() {
    let page = branch();
    let world = &page.world;
    let switch = |from: &str, to: &str| {
        edit_settings(
            world,
            &format!("language = '{from}'"),
            &format!("language = '{to}'"),
        );
        world.exits(0, &["reload"]);
    };

    world.write("works", "");
    switch("ko", "en");
    fail_job(world);
    alert(world, "Job \"shipped\" failed");

    // This alert is pending while the language changes.
    std::fs::remove_file(world.path("works")).unwrap();
    queue(world, "unknown", "0500", TEXT);
    world.hurry("the hook has failed", || {
        page.agent.log().contains("will be retried")
    });
    switch("en", "ko");
    world.write("works", "");
    alert(world, "결과 미확인 1건");
    assert!(!alerts(world).contains("자동 작업"), "{}", alerts(world));

    // A skip would time out a hook that is still exiting, and its alert would be retried.
    let failing = r#"SELECT count(*) FROM meta WHERE value LIKE '%"failure":%'"#;
    wait("the delivery is recorded", || {
        world.ask("inbox", failing) == Some(0)
    });

    world.skip(25 * 60 * MINUTE);
    alert(world, "[미해결] ‘shipped’ 자동 작업이 실패했습니다");
    alert(world, "하루가 넘도록 처리되지 않은");

    world.exits(0, &["source", "remove", "--job", "shipped"]);
    alert(world, "[해결] “‘shipped’ 자동 작업이 실패했습니다”");
    let all = alerts(world);
    assert_eq!(all.matches("shipped").count(), 3, "{all}");
    assert_eq!(all.matches("‘답변 기록’").count(), 2, "{all}");
}

#[test]
fn a_post_ends_with_the_link_unless_the_page_cannot_help() {
    let Page { world, agent, .. } = branch();
    world.write("works", "");
    agent.stop();

    edit_settings(&world, "language = 'ko'", "language = 'kr'");
    let said = world.exits(78, &["run"]);
    assert!(said.contains(r#""en" or "ko""#), "{said}");
    assert!(alert(&world, "시작할 수 없습니다").contains(ADMINISTRATOR));
    assert!(alerts(&world).ends_with("`onceward check`\n"));

    edit_settings(&world, "language = 'kr'", "language = 'ko'");
    edit_settings(
        &world,
        "[listen]",
        "[listen]\npublic_url = 'https://messages.example'",
    );
    let _agent = world.start();
    alert(&world, "[해결] “발송 프로그램을 시작할 수 없습니다”");

    world.write("alerts", "");
    world.exits(0, &["check", "--alerts"]);
    assert!(alerts(&world).starts_with("테스트 알림입니다"));

    fail_job(&world);
    alert(&world, "자동 작업이 실패했습니다");
    assert!(alerts(&world).ends_with(": https://messages.example/\n"));
    assert!(!alerts(&world).contains('`'));
}

#[test]
fn a_refused_address_and_a_wrong_password_are_named() {
    let page = branch();
    let world = &page.world;
    world.write("works", "");
    world.faults(&["code=3010"]);
    queue(world, "A", "0001", TEXT);
    alert(world, "공인 아이피");

    world.faults(&["code=3007"]);
    world.hurry("the module password is named", || {
        world.skip(MINUTE);
        world
            .command(&["status"])
            .unwrapped()
            .contains("module password")
    });
}
