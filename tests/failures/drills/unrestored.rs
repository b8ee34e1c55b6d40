//! A server that has begun anew where an earlier one had opt-outs sends nothing until `restore` or
//! `adopt`.

use super::boot::{SUSPENDED, boot, home_page, serve_the_page};
use super::reverted::STORE;
use super::shop::Shop;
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

#[test]
#[ignore = "needs restic"]
fn a_replacement_from_a_daily_backup_has_settled_its_namesake() {
    let mut shop = replaced(Shop::with_offsite());
    shop.run("onceward restore /var/backups/monday\nonceward adopt");

    boot(&mut shop, 0);
    has(&shop.run(STORE), &["Stored snapshot"]);
    shop.sell("second");
    lacks(&shop.exits(0, &["status"]), NAMESAKE);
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
