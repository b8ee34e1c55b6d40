//! A server that was replaced is suspended when it boots again, and its advice makes no second live
//! server. `healthy_boots.rs` has the servers that must not be suspended.

use std::fs;
use std::time::Duration;

use super::boot::{COMPARE, SUSPENDED, boot, decline_to_adopt, home_page, serve_the_page};
use super::reverted::{PROBLEM as REVERTED, STORE, add_turns, store_for_later};
use super::shop::{CUSTOMER, Shop};
use super::{has, lacks};
use crate::support::manual;
use crate::support::restic::Repository;

const CONTINUED: &str = "Another server has continued this one";
const OLD_MACHINE: [&str; 3] = [
    "If that server is in use, this is the old machine: turn it off, with its applications and bridges",
    "entered again on the new server, opt-outs first",
    "Only if no other server is in use",
];
const KOREAN_OLD_MACHINE: [&str; 3] = [
    "그 서버를 사용 중이라면 이 서버는 예전 서버입니다",
    "수신 거부부터 다시 입력",
    "사용 중인 다른 서버가 없을 때만",
];
const OPTED_OUT: &str = "01040000001";

/// The old server has died with two reminders, and is kept as `old`.
fn lost() -> Shop {
    let mut shop = Shop::with_offsite();
    shop.remind("opted-out", OPTED_OUT);
    shop.remind("reminder", CUSTOMER);
    shop.run(STORE);
    shop.cut_power();
    shop.put_aside("old");
    shop
}

/// A new server takes over, gets an opt-out, and sends one reminder. It is then kept as `new`.
fn take_over(shop: &mut Shop) {
    shop.run("onceward restore --offsite\nsystemctl start onceward\nonceward adopt");
    shop.run(&format!("onceward suppress add {OPTED_OUT}"));
    shop.run("onceward release --restored\nonceward release reminder --now");
    shop.reaches("reminder", "SENT");
    shop.run(STORE);
    shop.put_aside("new");
}

/// The old machine is back, and still off.
fn replaced() -> Shop {
    let mut shop = lost();
    take_over(&mut shop);
    shop.bring_back("old");
    shop
}

fn restore_command() -> String {
    let host = rustix::system::uname();
    format!(
        "onceward restore --offsite {}",
        host.nodename().to_string_lossy()
    )
}

/// Asserts that a text has the condition, and that no restore is named before it.
#[track_caller]
fn begins_with_the_condition(text: &str, condition: &[&str]) {
    let text = Vec::from_iter(text.split_whitespace()).join(" ");
    let before_restore = text.split("restore --offsite").next().unwrap();
    has(before_restore, condition);
}

fn speak_korean(shop: &Shop) {
    shop.set_alerts("language = 'ko'");
    shop.write("alerts", "");
}

#[test]
#[ignore = "needs restic and script"]
fn a_replaced_server_sends_nothing_and_is_told_to_stay_off() {
    let mut shop = replaced();
    shop.repository()
        .run(&["forget", "--group-by=host", "--keep-last=1"]);
    serve_the_page(&shop);

    let said = boot(&mut shop, 1);
    shop.hurry("the alert", || shop.alerts().contains("as far as `adopt`"));
    for report in [
        said,
        shop.alerts(),
        shop.exits(0, &["status"]),
        shop.exits(1, &["check"]),
        shop.exits(1, &["backup", "--offsite"]),
        decline_to_adopt(&shop),
        shop.exits(64, &["adopt"]),
        home_page(&shop, "en"),
    ] {
        begins_with_the_condition(&report, &OLD_MACHINE);
        has(&report, &[CONTINUED, SUSPENDED, &restore_command()]);
        lacks(&report, REVERTED);
        lacks(&report, "finish the restore");
    }

    let korean = home_page(&shop, "ko");
    begins_with_the_condition(&korean, &KOREAN_OLD_MACHINE);
    has(&korean, &[&restore_command(), "복원 연습"]);
    lacks(&korean, "복원되었거나");

    // A later boot needs no repository.
    let repository = shop.repository().path();
    fs::rename(&repository, repository.with_extension("away")).unwrap();
    has(&boot(&mut shop, 0), &["Nothing was compared"]);
    has(&shop.exits(0, &["status"]), &[SUSPENDED, CONTINUED]);
    fs::rename(repository.with_extension("away"), &repository).unwrap();
    assert_eq!(shop.repository().branches(), [1]);

    shop.put_aside("old");
    shop.bring_back("new");
    boot(&mut shop, 0);
    shop.ends_with(&["reminder"]);
}

#[test]
#[ignore = "needs restic"]
fn the_korean_alerts_of_a_replaced_server_do_not_ask_to_finish_a_restore() {
    let mut shop = replaced();
    speak_korean(&shop);

    boot(&mut shop, 1);
    shop.hurry("both alerts", || {
        shop.alerts().matches(KOREAN_OLD_MACHINE[0]).count() == 2
    });
    begins_with_the_condition(&shop.alerts(), &KOREAN_OLD_MACHINE);
    lacks(&shop.alerts(), "복원되었거나");
    lacks(&shop.alerts(), "복원 절차를 마쳐야");
}

#[test]
#[ignore = "needs restic"]
fn a_finding_that_was_not_recorded_is_found_again_before_and_after_the_agents_start() {
    let mut shop = replaced();
    let record = fs::read_to_string(shop.path("state/offsite.json")).unwrap();
    let mut killed = shop.program(&COMPARE);
    killed.env("ONCEWARD_KILL_AT", "compare-before-record:1");
    assert_eq!(killed.output().unwrap().status.code(), None);
    has(&shop.exits(1, &["backup", "--offsite"]), &OLD_MACHINE);

    shop.write("state/offsite.json", &record);
    boot(&mut shop, 0);
    for report in [shop.exits(0, &["check"]), decline_to_adopt(&shop)] {
        has(&report, &["First run `sudo onceward backup --offsite`"]);
        lacks(&report, "restore --offsite");
    }

    has(&shop.exits(1, &["backup", "--offsite"]), &OLD_MACHINE);
    has(&shop.exits(0, &["status"]), &[SUSPENDED, CONTINUED]);
    assert_eq!(shop.repository().branches(), [2]);
}

#[test]
#[ignore = "needs restic"]
fn a_machine_that_is_reverted_to_before_an_adopt_is_restored_from_its_branch() {
    let mut shop = Shop::with_offsite();
    shop.remind("reminder", CUSTOMER);
    shop.run(STORE);
    shop.take_image();

    shop.run("systemctl stop onceward\nonceward restore --offsite\nsystemctl start onceward");
    shop.run("onceward adopt\nonceward release reminder --now");
    shop.reaches("reminder", "SENT");
    shop.run(STORE);
    shop.revert();

    has(&boot(&mut shop, 1), &[CONTINUED, &restore_command()]);
    shop.run(&format!("systemctl stop onceward\n{}", restore_command()));
    shop.run("systemctl start onceward\nonceward adopt");
    boot(&mut shop, 0);
    has(&shop.run(STORE), &["Stored snapshot"]);
    shop.ends_with(&["reminder"]);
}

/// The steps for a revert alone would make a second live server.
#[test]
#[ignore = "needs restic"]
fn a_server_that_was_both_reverted_and_replaced_is_told_to_stay_off() {
    let mut shop = Shop::with_offsite();
    shop.remind("reminder", CUSTOMER);
    shop.run(STORE);
    shop.take_image();
    add_turns(&mut shop, 10_000);
    shop.sell("order");
    store_for_later(&mut shop);

    // It has noticed the revert before it dies, but has not been suspended.
    shop.revert();
    shop.run("onceward pause\nsystemctl start onceward");
    let said = shop.exits(1, &["backup", "--offsite"]);
    has(&said, &[REVERTED, "This does not suspend sending"]);
    shop.put_aside("old");
    take_over(&mut shop);
    shop.bring_back("old");
    begins_with_the_condition(&boot(&mut shop, 1), &OLD_MACHINE);

    shop.revert();
    begins_with_the_condition(&shop.exits(1, &COMPARE), &OLD_MACHINE);

    // After a boot without the repository, an off-site run finds both.
    shop.revert();
    let said = shop.exits(1, &["backup", "--offsite"]);
    begins_with_the_condition(&said, &OLD_MACHINE);
    has(&said, &[SUSPENDED]);
}

#[test]
#[ignore = "needs restic"]
fn an_original_that_an_adopted_drill_has_suspended_goes_on_with_a_new_repository() {
    let mut shop = lost();
    shop.run("onceward restore --offsite\nonceward adopt");
    shop.run(STORE);
    shop.put_aside("drill");
    shop.bring_back("old");
    boot(&mut shop, 1);

    let other = Repository::new();
    other.give_to(&shop);
    shop.run(STORE);
    lacks(&shop.exits(0, &["status"]), CONTINUED);

    shop.run("onceward adopt\nonceward release --restored");
    has(&shop.run(STORE), &["Stored snapshot"]);
    boot(&mut shop, 0);
    shop.ends_with(&["opted-out", "reminder"]);
}

#[test]
#[ignore = "needs restic"]
fn the_repaired_machine_gets_the_branch_back_by_a_planned_move() {
    let mut shop = replaced();
    boot(&mut shop, 1);
    shop.put_aside("old");

    shop.bring_back("new");
    shop.run("onceward backup --final /var/backups/move");
    shop.put_aside("new");

    shop.bring_back("old");
    shop.run("onceward restore /var/backups/move\nsystemctl start onceward");
    has(&shop.run("onceward adopt --moved"), &[STORE]);
    has(&shop.run(STORE), &["Stored snapshot"]);
    lacks(&shop.exits(0, &["status"]), CONTINUED);
    assert_eq!(shop.repository().branches(), [3]);

    has(&boot(&mut shop, 0), &["No off-site snapshot is ahead"]);
    shop.run("onceward release --restored");
    shop.ends_with(&["reminder"]);
}

#[test]
#[ignore = "needs restic"]
fn a_move_back_holds_what_was_entered_on_the_old_machine() {
    let mut shop = replaced();
    boot(&mut shop, 1);
    let entered = shop.insert("entered again under another key");
    shop.put_aside("old");

    shop.bring_back("new");
    shop.run("onceward backup --final /var/backups/move");
    shop.put_aside("new");

    shop.bring_back("old");
    lacks(&shop.run("onceward restore /var/backups/move"), "--moved");
    shop.exits(1, &["adopt", "--moved"]);
    shop.run(STORE);
    lacks(
        &shop.run("systemctl start onceward\nonceward adopt"),
        CONTINUED,
    );

    shop.ends(&entered, "HELD", 0);
    shop.run(STORE);
    assert_eq!(shop.repository().branches(), [3]);
}

#[test]
#[ignore = "needs restic"]
fn the_finding_stays_while_the_replacements_snapshot_cannot_be_read() {
    let mut shop = lost();
    let snapshots = shop.repository().path().join("snapshots");
    let own = manual::files_under(&snapshots);
    take_over(&mut shop);
    shop.bring_back("old");
    boot(&mut shop, 1);

    for file in manual::files_under(&snapshots) {
        if !own.contains(&file) {
            fs::remove_file(&file).unwrap();
            fs::write(&file, [0; 300]).unwrap();
        }
    }
    fs::remove_dir_all(shop.repository().path().with_file_name("cache")).unwrap();
    has(&shop.exits(1, &["backup", "--offsite"]), &OLD_MACHINE);
}

#[test]
#[ignore = "needs restic"]
fn a_running_server_begins_its_own_branch_and_its_alert_has_the_same_condition() {
    for has_expired in [false, true] {
        let mut shop = replaced();
        if has_expired {
            shop.repository()
                .run(&["forget", "--group-by=host", "--keep-last=1"]);
        }
        shop.start_agent();
        has(&shop.run(STORE), &["Stored snapshot"]);
        assert_eq!(shop.repository().branches().len(), 2);

        shop.hurry("the alert", || shop.alerts().contains(OLD_MACHINE[0]));
        begins_with_the_condition(&shop.alerts(), &OLD_MACHINE[..2]);
        has(&shop.alerts(), &["if this server is the replacement"]);
        let check = shop.command(&["check"]).text();
        begins_with_the_condition(&check, &OLD_MACHINE);
        has(&check, &[&restore_command()]);

        has(&boot(&mut shop, 0), &["No off-site snapshot is ahead"]);
        lacks(&shop.exits(0, &["status"]), SUSPENDED);

        shop.stop_agent();
        speak_korean(&shop);
        shop.skip(Duration::from_secs(86_400));
        shop.start_agent();
        shop.hurry("the Korean alert", || {
            shop.alerts().contains("restore --offsite")
        });
        begins_with_the_condition(&shop.alerts(), &KOREAN_OLD_MACHINE);
    }
}
