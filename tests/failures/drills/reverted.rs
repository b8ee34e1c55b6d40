//! An off-site run notices a reverted machine or a clone, and nothing else.

use std::time::Duration;

use rusqlite::config::DbConfig;

use super::boot::SUSPENDED;
use super::shop::{CUSTOMER, Shop};
use super::{has, lacks};
use crate::support::World;
use crate::support::restic::Repository;

pub const PROBLEM: &str = "This machine was reverted, or a clone of it has run";
const ADVICE: [&str; 4] = [
    PROBLEM,
    "state-witness/witness",
    "onceward restore --offsite",
    "never restore its snapshot",
];
pub const STORE: &str = "onceward backup --offsite";

/// Stands for hours of commits, however many a slow test makes meanwhile.
pub fn add_turns(shop: &mut Shop, count: u32) {
    shop.stop_agent();
    let inbox = shop.open("inbox");
    inbox
        .set_db_config(DbConfig::SQLITE_DBCONFIG_ENABLE_TRIGGER, false)
        .unwrap();
    inbox
        .execute("UPDATE turn SET number = number + ?1", [count])
        .unwrap();
    shop.start_agent();
}

/// Stores a snapshot whose time is after the next start of the agent, as a running clone's is.
pub fn store_for_later(shop: &mut Shop) {
    shop.stop_agent();
    let off_ms = shop.clock_off();
    shop.set_clock_off(off_ms + 3_600_000);
    shop.run(STORE);
    shop.set_clock_off(off_ms);
}

/// Only the repository has the opt-out, and knows that one reminder has gone. The machine is off.
fn revert_after(store: impl FnOnce(&mut Shop)) -> Shop {
    let mut shop = Shop::with_offsite();
    shop.remind("opted-out", "01040000001");
    shop.remind("sent-ahead", CUSTOMER);
    shop.run(STORE);
    shop.take_image();

    add_turns(&mut shop, 10_000);
    shop.run("onceward suppress add 01040000001\nonceward release sent-ahead --now");
    shop.reaches("sent-ahead", "SENT");
    store(&mut shop);

    shop.revert();
    shop
}

/// A revert that an off-site run cannot tell from a running clone.
fn reverted(before_the_start: &str) -> Shop {
    let mut shop = revert_after(store_for_later);
    shop.run(before_the_start);
    shop.start_agent();
    has(&shop.exits(1, &["backup", "--offsite"]), &ADVICE);
    shop
}

#[test]
#[ignore = "needs restic"]
fn a_run_suspends_for_a_snapshot_that_is_older_than_the_agents_start() {
    for is_running in [true, false] {
        let mut shop = revert_after(|shop| drop(shop.run(STORE)));
        if is_running {
            shop.start_agent();
        }
        let said = shop.exits(1, &["backup", "--offsite"]);
        has(&said, &[PROBLEM, SUSPENDED]);

        shop.start_agent();
        shop.skip(Duration::from_secs(6 * 3_600));
        shop.hurry("the alert", || shop.alerts().contains("onceward adopt"));
        has(&shop.exits(0, &["status"]), &[SUSPENDED]);

        shop.run("systemctl stop onceward\nonceward restore --offsite\nsystemctl start onceward");
        shop.run("onceward adopt\nonceward release --restored");
        shop.ends_with(&["sent-ahead"]);
    }
}

#[test]
#[ignore = "needs restic"]
fn a_revert_is_a_problem_until_the_off_site_copy_is_restored() {
    let mut shop = reverted("");
    shop.hurry("the alert", || shop.alerts().contains(ADVICE[3]));
    for report in [
        shop.alerts(),
        shop.exits(0, &["status"]),
        shop.exits(1, &["check"]),
    ] {
        has(&report, &ADVICE);
    }

    shop.sell("meanwhile");
    add_turns(&mut shop, 20_000);
    has(&shop.exits(1, &["backup", "--offsite"]), &ADVICE);

    // The administrator forgets the witness, and begins with a backup of the reverted state.
    shop.run("onceward backup /var/backups/reverted\nsystemctl stop onceward");
    lacks(
        &shop.run("onceward restore /var/backups/reverted"),
        "is complete",
    );
    has(&shop.exits(0, &["status"]), &[PROBLEM]);

    has(
        &shop.run("onceward restore --offsite"),
        &["The period from"],
    );
    shop.start_agent();
    shop.run("onceward adopt\nonceward release --restored");
    lacks(&shop.exits(0, &["status"]), "off-site");
    shop.run(STORE);
    assert_eq!(shop.repository().branches(), [3]);
    shop.ends_with(&["sent-ahead", "meanwhile"]);
}

#[test]
#[ignore = "needs restic"]
fn neither_adopt_nor_an_older_snapshot_ends_the_problem() {
    let mut shop = reverted("rm /var/lib/onceward-witness/witness");
    has(&shop.run("onceward adopt"), &ADVICE);
    shop.stop_agent();

    let listed = shop
        .repository()
        .run(&["snapshots", "--json", "--tag=number:1"]);
    let listed: serde_json::Value = serde_json::from_str(&listed).unwrap();
    let first = listed[0]["id"].as_str().unwrap();
    has(
        &shop.run(&format!("onceward restore --offsite {first}")),
        &["is still ahead"],
    );

    shop.run("onceward adopt");
    has(&shop.exits(1, &["backup", "--offsite"]), &ADVICE);
}

/// To the original, a clone's snapshot looks like one from before a revert.
#[test]
#[ignore = "needs restic"]
fn nothing_is_stored_or_pruned_until_there_is_another_repository() {
    let mut shop = reverted("");
    add_turns(&mut shop, 20_000);
    shop.stop_agent();
    shop.skip(Duration::from_secs(20 * 86_400));
    shop.exits(1, &["backup", "--offsite"]);
    assert_eq!(shop.repository().branches(), [2]);

    let other = Repository::new();
    other.give_to(&shop);
    has(&shop.run(STORE), &["Stored snapshot"]);
    lacks(&shop.exits(0, &["status"]), PROBLEM);
}

#[test]
#[ignore = "needs restic"]
fn a_power_cut_an_interrupted_run_a_restore_a_move_and_a_drill_are_no_revert() {
    let mut shop = Shop::with_offsite();
    shop.sell("first");
    shop.run("onceward backup /var/backups/monday");
    add_turns(&mut shop, 10_000);
    shop.run(STORE);

    shop.cut_power();
    shop.run(STORE);
    shop.start_agent();

    // One run dies before its upload, and another before it has recorded its upload.
    shop.sell("second");
    let mut killed = shop.program(&["backup", "--offsite"]);
    killed.env("ONCEWARD_KILL_AT", "offsite-before-upload:1");
    assert_eq!(killed.output().unwrap().status.code(), None);
    shop.run(&format!(
        "cp /var/lib/onceward/offsite.json .\n{STORE}\ncp offsite.json /var/lib/onceward\n{STORE}"
    ));

    shop.run("systemctl stop onceward\nrm -r /var/lib/onceward/inbox\nonceward restore /var/backups/monday");
    shop.run(&format!("{STORE}\nonceward adopt\n{STORE}"));

    shop.run("onceward backup --final /var/backups/move\nrm -r /var/lib/onceward /var/lib/onceward-witness");
    shop.run(&format!(
        "onceward restore /var/backups/move\nonceward adopt --moved\n{STORE}"
    ));

    let drill = World::new();
    shop.repository().give_to(&drill);
    drill.exits(0, &["restore", "--offsite"]);
    drill.start().stop();
    drill.exits(0, &["backup", "--offsite"]);
    drill.exits(0, &["adopt"]);
    drill.exits(0, &["backup", "--offsite"]);

    shop.run(STORE);
    lacks(&shop.exits(0, &["status"]), PROBLEM);
}

#[test]
fn a_missing_witness_does_not_say_when_the_period_began() {
    let mut shop = Shop::new();
    shop.remind("reminder", CUSTOMER);
    shop.run(
        "systemctl stop onceward\nrm /var/lib/onceward-witness/witness\nsystemctl start onceward",
    );

    let adopted = shop.run("onceward adopt");
    has(
        &adopted,
        &[
            "The start of the missing period is not known",
            "Check each match",
        ],
    );
    lacks(&adopted, "(from ");
}
