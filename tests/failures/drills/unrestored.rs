//! A server that has begun anew where an earlier one had opt-outs sends nothing until `restore` or
//! `adopt`.

use std::time::Duration;

use super::boot::{COMPARE, SUSPENDED, boot, home_page, serve_the_page};
use super::reverted::STORE;
use super::shop::{CUSTOMER, Shop};
use super::{has, lacks};
use crate::support::World;

const OPTED_OUT: &str = "01040000001";
pub const NAMESAKE: &str = "another server's data under this server's name";

/// A shop whose backups have an opt-out. Its agent is stopped.
fn backed_up(mut shop: Shop) -> Shop {
    shop.sell("first");
    shop.run(&format!(
        "onceward suppress add {OPTED_OUT}
         systemctl stop onceward
         systemctl start onceward-offsite
         onceward backup /var/backups/monday"
    ));
    shop
}

/// The server is lost, and `init` has set up another.
fn replaced(shop: Shop) -> Shop {
    let shop = backed_up(shop);
    shop.lose_disk();
    shop
}

fn text_the_opted_out(world: &World) -> String {
    world.insert_with("opted-out", &[("recipient", &format!("'{OPTED_OUT}'"))])
}

/// Waits for the alert, which must name the restore before `adopt`.
#[track_caller]
fn alerts(shop: &Shop, cause: &str) {
    shop.hurry("the alert", || shop.alerts().contains("onceward adopt"));
    let alert = shop.alerts();
    let (before_adopt, _) = alert.split_once("onceward adopt").unwrap();
    has(before_adopt, &[cause, "onceward restore"]);
}

#[track_caller]
fn restore_brings_the_opt_out_back(shop: &mut Shop, id: &str, arguments: &str) {
    shop.run(&format!(
        "systemctl stop onceward\nonceward restore {arguments}\nsystemctl start onceward
         onceward adopt\nonceward release --restored"
    ));
    shop.ends(id, "SKIPPED", 0);
    shop.sell("second");
}

#[test]
#[ignore = "needs restic"]
fn a_replacement_that_init_has_set_up_is_suspended_by_its_first_boot() {
    let mut shop = replaced(Shop::with_offsite());
    let id = text_the_opted_out(&shop);
    serve_the_page(&shop);

    has(&boot(&mut shop, 1), &[NAMESAKE, SUSPENDED]);
    alerts(&shop, NAMESAKE);
    has(&home_page(&shop, "en"), &["may lack the earlier opt-outs"]);
    has(&shop.run(STORE), &["Nothing was stored"]);

    restore_brings_the_opt_out_back(&mut shop, &id, "--offsite");
    shop.run(STORE);
    assert_eq!(shop.repository().branches(), [2]);
}

#[test]
#[ignore = "needs restic"]
fn a_run_suspends_a_running_namesake_once() {
    let mut shop = replaced(Shop::with_offsite());
    shop.set_alerts("language = 'ko'");
    shop.start_agent();

    has(&shop.exits(1, &["backup", "--offsite"]), &[NAMESAKE]);
    let id = shop.insert("waits");
    alerts(&shop, "예전 수신 거부");
    assert_eq!(shop.requests(&id), 0);

    shop.run("onceward adopt");
    lacks(&shop.exits(0, &["status"]), "off-site");
    boot(&mut shop, 0);
    has(&shop.run(STORE), &["Stored snapshot"]);
    shop.ends(&shop.insert("goes"), "SENT", 1);
    lacks(&shop.exits(0, &["status"]), NAMESAKE);
    assert_eq!(shop.repository().branches(), [1, 1]);
}

/// A replacement is restored from a daily backup, which lacks the opt-out of the newest snapshot.
/// `adopt` cannot read the repository. The old server has a reminder, and is kept as `old`.
fn restored_from_an_older_backup() -> Shop {
    let mut shop = with_a_later_snapshot();
    shop.put_aside("old");
    shop.run("onceward restore /var/backups/monday");
    shop.write("restic.env", "RESTIC_REPOSITORY=");
    has(&shop.run("onceward adopt"), &["onceward backup --offsite"]);
    shop.repository().give_to(&shop);
    shop
}

fn with_a_later_snapshot() -> Shop {
    let mut shop = Shop::with_offsite();
    shop.remind("reminder", CUSTOMER);
    shop.run("systemctl stop onceward\nonceward backup /var/backups/monday");
    shop.skip(Duration::from_secs(60));
    shop.run(&format!("onceward suppress add {OPTED_OUT}\n{STORE}"));
    shop
}

/// The replacement sends the reminder, and then the old server boots.
#[track_caller]
fn the_old_server_repeats_nothing(shop: &mut Shop, branches: &[usize]) {
    shop.run("onceward release reminder --now");
    shop.reaches("reminder", "SENT");
    has(&shop.run(STORE), &["Stored snapshot"]);
    assert_eq!(shop.repository().branches(), branches);
    shop.put_aside("new");

    shop.bring_back("old");
    has(&boot(shop, 1), &["Another server has continued", SUSPENDED]);
    shop.put_aside("old");
    shop.bring_back("new");
    boot(shop, 0);
}

#[test]
#[ignore = "needs restic"]
fn a_replacement_from_an_older_backup_is_suspended_and_its_advice_loses_no_opt_out() {
    const LATEST: &str = "01040000002";
    let mut shop = restored_from_an_older_backup();
    shop.run(&format!(
        "onceward adopt --accounted\nonceward suppress add {LATEST}"
    ));

    let said = boot(&mut shop, 1);
    has(&said, &[NAMESAKE, SUSPENDED]);
    let id = text_the_opted_out(&shop);
    alerts(&shop, NAMESAKE);

    let (_, advice) = said.split_once("onceward restore ").unwrap();
    let arguments = advice.split(" --config").next().unwrap();
    restore_brings_the_opt_out_back(&mut shop, &id, arguments);
    let latest = shop.insert_with("latest", &[("recipient", &format!("'{LATEST}'"))]);
    shop.ends(&latest, "SKIPPED", 0);

    the_old_server_repeats_nothing(&mut shop, &[2]);
    shop.ends_with(&["second", "reminder"]);
}

#[test]
#[ignore = "needs restic"]
fn adopt_refuses_once_before_a_replacement_can_text_a_later_refuser() {
    for follows_advice in [true, false] {
        let mut shop = with_a_later_snapshot();
        shop.put_aside("old");
        shop.run("onceward restore /var/backups/monday\nsystemctl start onceward");
        let id = text_the_opted_out(&shop);

        let said = shop.exits(1, &["adopt", "--yes"]);
        has(&said, &[NAMESAKE, SUSPENDED]);
        assert_eq!(shop.requests(&id), 0);

        if follows_advice {
            let (_, advice) = said.split_once("onceward restore ").unwrap();
            let arguments = advice.split(" --config").next().unwrap();
            restore_brings_the_opt_out_back(&mut shop, &id, arguments);
            the_old_server_repeats_nothing(&mut shop, &[2]);
        } else {
            // A script that merely tries again gives up nothing.
            has(&shop.exits(64, &["adopt"]), &["later off-site snapshot"]);
            assert_eq!(shop.requests(&id), 0);

            shop.run("onceward adopt");
            shop.sell("second");
            the_old_server_repeats_nothing(&mut shop, &[1, 1]);
        }
    }
}

#[test]
#[ignore = "needs restic"]
fn a_second_adopt_settles_the_snapshots_that_are_newer_than_the_backup() {
    let mut shop = restored_from_an_older_backup();
    shop.start_agent();
    has(&shop.exits(1, &["backup", "--offsite"]), &[NAMESAKE]);
    lacks(&shop.run("onceward adopt"), "is not known");
    shop.sell("second");

    // Until the replacement has stored a snapshot, it may be a drill.
    shop.put_aside("new");
    shop.bring_back("old");
    shop.exits(0, &COMPARE);
    shop.put_aside("old");
    shop.bring_back("new");

    boot(&mut shop, 0);
    has(&shop.run(STORE), &["Stored snapshot"]);
    the_old_server_repeats_nothing(&mut shop, &[1, 2]);
    lacks(&shop.exits(0, &["status"]), NAMESAKE);
    shop.ends_with(&["second", "reminder"]);
}

#[test]
#[ignore = "needs restic"]
fn a_replacement_from_a_backup_that_is_newer_than_every_snapshot_continues_the_branch() {
    let mut shop = with_a_later_snapshot();
    shop.run("onceward backup /var/backups/tuesday");
    shop.put_aside("old");
    shop.run("onceward restore /var/backups/tuesday\nonceward adopt");

    boot(&mut shop, 0);
    the_old_server_repeats_nothing(&mut shop, &[2]);
    shop.ends_with(&["reminder"]);
}

#[test]
#[ignore = "needs restic"]
fn an_older_backup_on_the_same_machine_a_move_and_the_newest_snapshot_suspend_nobody() {
    for steps in [
        "onceward restore /var/backups/monday\nonceward adopt",
        "onceward backup --final /var/backups/move\nrm -r /var/lib/onceward /var/lib/onceward-witness
         onceward restore /var/backups/move\nonceward adopt --moved",
        "rm -r /var/lib/onceward /var/lib/onceward-witness
         onceward restore /var/backups/monday\nonceward restore --offsite\nonceward adopt",
    ] {
        let mut shop = with_a_later_snapshot();
        shop.run(steps);

        boot(&mut shop, 0);
        shop.ends(&text_the_opted_out(&shop), "SKIPPED", 0);
        shop.sell("second");
        shop.run(STORE);
        assert_eq!(shop.repository().branches(), [2]);
    }
}

#[test]
fn a_failed_restore_suspends_a_new_server() {
    let mut shop = replaced(Shop::new());
    shop.answer("onceward restore /var/backups/mnoday", "")
        .exited(66);
    let id = text_the_opted_out(&shop);
    shop.start_agent();

    has(
        &shop.exits(1, &["adopt", "--moved"]),
        &["no move is pending"],
    );
    alerts(&shop, "`restore` has failed");
    restore_brings_the_opt_out_back(&mut shop, &id, "/var/backups/monday");
}

#[test]
fn a_move_needs_no_review_after_a_mistyped_restore() {
    let mut shop = Shop::new();
    shop.remind("reminder", OPTED_OUT);
    shop.run("systemctl stop onceward\nonceward backup --final /var/backups/move");
    shop.lose_disk();

    shop.answer("onceward restore /var/backups/mvoe", "")
        .exited(66);
    shop.run("onceward restore /var/backups/move\nsystemctl start onceward");
    shop.run("onceward adopt --moved\nonceward adopt --moved");
    shop.ends_with(&["reminder"]);
}

#[test]
fn init_beside_a_used_witness_waits_for_restore_or_adopt() {
    for has_backup in [true, false] {
        let mut shop = backed_up(Shop::new());
        shop.run("rm -r /var/lib/onceward\nonceward init\nonceward init");
        let id = text_the_opted_out(&shop);
        shop.start_agent();
        alerts(&shop, "`init` has created a new inbox.db");
        assert_eq!(shop.requests(&id), 0);

        if has_backup {
            restore_brings_the_opt_out_back(&mut shop, &id, "/var/backups/monday");
        } else {
            shop.run("onceward adopt");
            shop.ends(&shop.insert("goes"), "SENT", 1);
        }
    }
}

#[test]
fn a_mistyped_restore_and_a_repeated_init_change_nothing_on_a_working_server() {
    let mut shop = backed_up(Shop::new());
    shop.answer("onceward restore /var/backups/mnoday", "")
        .exited(66);
    shop.run("onceward init\nsystemctl start onceward");
    shop.exits(1, &["adopt", "--moved"]);

    shop.ends_with(&["first"]);
}
