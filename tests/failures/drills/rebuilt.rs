//! An inbox that `init` has rebuilt does not forget the application.

use super::shop::{ADD, CUSTOMER, Shop};
use super::{has, lacks};
use crate::support::side_by_side;

const COMMAND: &str = "onceward source add orders FILE --follow";
const WRONG: &str = "onceward source add shop /srv/shop/shop.db --follow --existing hold";
const WANTED: [&str; 3] = ["sent", "reminder", "unread"];

/// While the inbox is lost, the application places an order and cancels a reminder.
fn rebuilt() -> Shop {
    let mut shop = Shop::new();
    shop.sell("sent");
    shop.remind("reminder", CUSTOMER);
    shop.remind("cancelled", CUSTOMER);
    shop.remind("erased", "01040000002");
    shop.run("onceward erase --to 01040000002 --yes\nonceward backup /var/backups/monday");
    shop.stop_agent();

    shop.run("rm /var/lib/onceward/inbox/inbox.db");
    shop.order("unread");
    shop.cancel("cancelled");
    has(
        &shop.run("onceward init"),
        &[COMMAND, "own outbox", "onceward restore"],
    );
    shop
}

#[test]
fn its_messages_are_blocked_until_the_source_is_added_again() {
    let mut shop = rebuilt();
    shop.start_agent();
    let adopted = shop.run("onceward adopt");
    has(&adopted, &[COMMAND, "own outbox"]);
    lacks(&adopted, "sent as usual");

    shop.exits(1, &["release", "--restored", "--yes"]);
    shop.exits(1, &["release", "cancelled", "--yes"]);
    shop.run("onceward adopt --accounted");
    assert_eq!(shop.count("HELD"), 2);

    has(&shop.exits(0, &["status"]), &["Ready, but", COMMAND]);
    has(&shop.exits(1, &["check"]), &[COMMAND]);
    has(
        &shop.exits(0, &["metrics"]),
        &[r#"subject="orders",severity="critical""#],
    );
    shop.hurry("the alert", || shop.alerts().contains(COMMAND));

    // Without `--follow`, the command would delete the mirror.
    shop.answer(ADD.trim_end_matches("--follow"), "").exited(1);

    lacks(&shop.run(ADD), "wrong file");
    shop.reaches("unread", "HELD");
    shop.run("onceward release --restored");
    shop.ends_with(&WANTED);
}

#[test]
fn removing_the_source_ends_the_block_with_a_warning() {
    let mut shop = rebuilt();
    shop.run("onceward adopt");

    has(
        &shop.run("onceward source remove orders"),
        &["unread cancellations", "under another name"],
    );
    lacks(&shop.exits(0, &["status"]), COMMAND);
    shop.run("onceward release reminder");
}

#[test]
fn a_restore_clears_only_the_records_that_its_backup_explains() {
    let mut shop = rebuilt();
    shop.run("onceward restore /var/backups/monday");
    lacks(&shop.exits(0, &["status"]), COMMAND);

    shop.run("onceward adopt");
    shop.sql(&format!(
        "VACUUM INTO '{}'",
        shop.path("shop/till.db").display()
    ));
    shop.run("onceward source add till /srv/shop/till.db --follow --existing skip");
    shop.run("rm -r /var/lib/onceward/inbox\nonceward init");
    let restored = shop.run("onceward restore /var/backups/monday");

    for said in [
        restored,
        shop.run("onceward adopt"),
        shop.exits(1, &["check"]),
    ] {
        has(&said, &["source add till FILE"]);
        lacks(&said, COMMAND);
    }
}

#[test]
fn a_wrong_name_is_questioned_and_can_be_corrected_without_a_duplicate() {
    let corrections = [
        format!("onceward adopt\nonceward source remove shop\n{ADD}"),
        format!("onceward source remove shop\n{ADD}\nonceward adopt"),
        "onceward source remove shop\nsystemctl stop onceward\nonceward restore /var/backups/monday
         systemctl start onceward\nonceward adopt"
            .to_owned(),
    ];
    side_by_side(corrections, |correction| {
        // Without the old witness, the wrong name sends before `adopt`.
        let mut shop = rebuilt();
        shop.run("rm /var/lib/onceward/inbox/inbox.db /var/lib/onceward-witness/witness");
        shop.run("onceward init");
        shop.start_agent();
        let declined = shop.answer(WRONG, "n");
        declined.exited(1);
        has(&declined.text(), &["as orders", "Continue?"]);

        // A script is only warned.
        let file = shop.path("shop/shop.db");
        let add = [
            "source",
            "add",
            "shop",
            file.to_str().unwrap(),
            "--follow",
            "--existing=hold",
        ];
        has(&shop.exits(0, &add), &["as orders"]);
        shop.sell("meanwhile");
        shop.remind("meanwhile-reminder", CUSTOMER);
        for said in [shop.exits(0, &["status"]), shop.answer(ADD, "").text()] {
            has(&said, &["wrong name", "onceward source remove shop"]);
        }

        has(&shop.run(&correction), &["was also read as shop"]);
        shop.run("onceward release --restored");
        shop.ends_with(&[&WANTED[..], &["meanwhile", "meanwhile-reminder"]].concat());
        let erased = "SELECT count(*) FROM inbox WHERE recipient = '01040000002'";
        assert_eq!(shop.rows("inbox", erased), "0");
    });
}

#[test]
fn a_wrong_name_from_before_adopt_leaves_no_hold() {
    let correction = format!("onceward source remove shop\n{ADD}");
    let orders = [
        format!("onceward adopt\n{correction}"),
        format!("{correction}\nonceward adopt"),
    ];
    side_by_side(orders, |steps| {
        let mut shop = rebuilt();
        shop.start_agent();
        shop.run(&format!("{WRONG}\n{steps}\nonceward release --restored"));
        shop.ends_with(&WANTED);
    });
}

#[test]
fn a_wrong_name_that_a_later_restore_brings_back_keeps_its_doubt() {
    let mut shop = rebuilt();
    shop.start_agent();
    shop.run(&format!("{WRONG}\nonceward adopt"));
    shop.remind("later", CUSTOMER);
    shop.run("onceward backup /var/backups/tuesday\nsystemctl stop onceward");
    shop.lose_disk();
    shop.run("onceward restore /var/backups/tuesday\nonceward adopt");
    shop.start_agent();

    shop.run(&format!(
        "onceward source remove shop\n{ADD}\nonceward release --restored"
    ));
    let reason = "SELECT reason FROM inbox WHERE source = 'orders' AND dedup_key = 'later'";
    has(
        &shop.rows("inbox", reason),
        &["may have been sent in the source shop"],
    );
}

#[test]
fn what_staff_stopped_under_a_wrong_name_stays_stopped() {
    let mut shop = rebuilt();
    shop.start_agent();
    shop.run(&format!("{WRONG}\nonceward adopt"));
    for (key, to) in [("a", CUSTOMER), ("b", CUSTOMER), ("c", "01040000003")] {
        shop.remind(key, to);
    }
    shop.run("onceward cancel a\nonceward hold b\nonceward erase --to 01040000003 --yes");

    shop.run(&format!(
        "onceward source remove shop\n{ADD}\nonceward release --restored"
    ));
    let states = "SELECT status, recipient = '' FROM inbox WHERE source = 'orders' AND length(dedup_key) = 1 ORDER BY dedup_key";
    assert_eq!(shop.rows("inbox", states), "HELD|0\nHELD|0\nCANCELLED|1");
}

#[test]
fn another_file_under_the_old_name_gets_a_warning() {
    let mut shop = rebuilt();
    let schema = shop.exits(0, &["schema", "--follow"]);
    rusqlite::Connection::open(shop.path("shop/till.db"))
        .unwrap()
        .execute_batch(&schema)
        .unwrap();

    let added = shop.answer(&ADD.replace("shop.db", "till.db"), "n");
    added.exited(0);
    has(&added.text(), &["wrong file", "source remove orders"]);

    shop.start_agent();
    shop.run(&format!(
        "onceward adopt\nonceward source remove orders\n{ADD}"
    ));
    shop.reaches("cancelled", "CANCELLED");
    shop.run("onceward release --restored");
    shop.ends_with(&WANTED);
}

#[test]
fn the_old_name_cannot_be_given_up_for_a_wrong_one() {
    let mut shop = rebuilt();
    shop.run(&format!("{WRONG}\nonceward adopt"));

    has(
        &shop.exits(1, &["source", "remove", "orders"]),
        &["source remove shop", COMMAND],
    );

    // Now the file is another application's.
    shop.sql("DELETE FROM onceward_log; INSERT INTO onceward_log (id, dedup_key, action) VALUES (1, 'other', 'cancel')");
    shop.run("onceward source remove orders");
}

#[test]
fn what_may_have_gone_under_a_wrong_name_is_not_released_under_the_right_one() {
    let mut shop = rebuilt();
    shop.start_agent();
    shop.run(&format!("{WRONG}\nonceward adopt"));
    for cause in ["RESTORE", "RETRY"] {
        shop.remind(cause, CUSTOMER);
        let doubt = "INSERT INTO doubt (message, scope, until_ms, cause) SELECT id, 0, 0, ?1 FROM inbox WHERE dedup_key = ?1";
        shop.open("inbox").execute(doubt, [cause]).unwrap();
    }

    shop.run(&format!(
        "onceward source remove shop\n{ADD}\nonceward release --restored"
    ));
    let states = "SELECT status FROM inbox WHERE source = 'orders' AND dedup_key GLOB 'RE*' ORDER BY dedup_key";
    assert_eq!(shop.rows("inbox", states), "HELD\nCANCELLED");
}
