//! An alert comes while somebody can still act, and names the right cause.

use std::time::Duration;

use super::balance::card;
use super::korean_alerts::{TEXT, alert, alerts, branch, queue};
use super::send_again::ALIMTALK;
use crate::support::{World, wait};

const ROUND: Duration = Duration::from_secs(5);

/// Schedules a message, and corrects it.
fn correct(world: &World, key: &str, due_in_minutes: i64) {
    let held = world.count("HELD");
    let at = (world.now_ms() + due_in_minutes * 60_000).to_string();
    for payload in [TEXT, r#"'{"text": "Corrected"}'"#] {
        world.insert_with(key, &[("payload", payload), ("not_before_ms", &at)]);
    }
    wait("the correction is held", || world.count("HELD") > held);
}

#[test]
fn a_correction_is_alerted_early_only_if_its_original_is_due_first_and_once_a_minute() {
    let page = branch();
    let world = &page.world;
    let alerted = || {
        alerts(world)
            .matches("내용을 고친 메시지가 접수되어, 이 내용이 맞지 않을 수 있습니다")
            .count()
    };
    world.write("works", "");
    correct(world, "first", 60);
    world.skip(ROUND);
    wait("it is alerted", || alerted() == 1);

    // The alert of another cause shows that a round has passed.
    correct(world, "distant", 60);
    queue(world, "rejected", "0400", TEXT);
    alert(world, "거절 1건");
    assert_eq!(alerted(), 1);

    correct(world, "urgent", 10);
    world.skip(ROUND);
    wait("it is alerted early", || alerted() == 2);

    correct(world, "also urgent", 10);
    queue(world, "parked", "0001", "'{}'");
    wait("a round has passed", || alerts(world).contains("발송 보류"));
    assert_eq!(alerted(), 2);
    world.skip(Duration::from_secs(60));
    wait("it is alerted a minute later", || alerted() == 3);
}

#[test]
fn a_missing_kakao_channel_is_blamed_on_the_settings() {
    let page = branch();
    let world = &page.world;
    world.write("works", "");
    let id = queue(world, "a", "0001", ALIMTALK);

    let korean = alert(world, "발송 보류 1건");
    assert!(
        korean.contains("설정에 카카오 채널") && !korean.contains("프로그램"),
        "{korean}"
    );
    world.hurry("it is logged", || {
        page.agent
            .log()
            .contains("have no kakao_channel (PARKED at biz, MISSING_FIELD)")
    });
    assert!(!page.agent.log().contains("in the application"));

    let story = page.log_in(&[]).get(&format!("/message?id={id}"));
    for screen in [card(&page, "PARKED"), story] {
        assert!(
            screen.contains("Contact your administrator") && !screen.contains("Correct the text")
        );
    }
}
