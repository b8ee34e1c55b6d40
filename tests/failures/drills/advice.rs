//! Every report of a lost database names the backup to restore.

use std::fs;
use std::os::unix::fs::{MetadataExt, chown};

use super::shop::Shop;
use super::{has, lacks};
use crate::support::{World, programs, side_by_side};

const DAILY: &str = "onceward restore /var/backups/onceward";
const OFFSITE: &str = "onceward restore --offsite";
const NO_REPAIR: &str = "Do not repair a database with sqlite3";
const LAST_RESORT: &str = "Only if there is no backup at all";
const INSERT_AGAIN: &str =
    "messages, cancellations and opt-outs again, under the same keys, before you start the agent";

fn backed_up(mut shop: Shop) -> Shop {
    shop.sell("sent");
    shop.run("onceward backup /var/backups/onceward/monday");
    shop.stop_agent();
    shop
}

#[test]
fn the_error_status_check_and_the_alert_name_the_restore() {
    let cases = [
        ("rm -r /var/lib/onceward", 66),
        ("rm -r /var/lib/onceward/inbox", 66),
        ("rm -r /var/lib/onceward/outbox", 66),
        ("rm /var/lib/onceward/inbox/inbox.db", 66),
        ("rm /var/lib/onceward/outbox/outbox.db", 66),
        ("cp /dev/null /var/lib/onceward/inbox/inbox.db", 74),
        (
            "cp /etc/onceward/onceward.toml /var/lib/onceward/outbox/outbox.db",
            74,
        ),
    ];
    side_by_side(cases, |(loss, code)| {
        let mut shop = backed_up(Shop::new());
        // A WAL that is left over would hide the damage.
        shop.open("outbox")
            .execute_batch("PRAGMA wal_checkpoint(TRUNCATE)")
            .unwrap();
        shop.run(loss);

        let reports = [
            shop.exits(code, &["run"]),
            shop.command(&["status"]).text(),
            shop.exits(1, &["check"]),
            shop.alerts(),
        ];
        for report in reports {
            has(&report, &[DAILY, NO_REPAIR, LAST_RESORT]);
            lacks(&report, OFFSITE);

            let before_the_restore = report.split("sqlite3").next().unwrap();
            lacks(before_the_restore, "onceward init");
            assert_eq!(
                before_the_restore.contains("mounted?"),
                loss.starts_with("rm -r"),
                "{report}"
            );
        }

        shop.write("restic.env", "");
        has(&shop.exits(code, &["run"]), &[OFFSITE]);
        has(
            &shop.run("onceward restore /var/backups/onceward/monday"),
            &["onceward adopt"],
        );
        lacks(&shop.exits(0, &["status"]), "last start failed");
    });
}

#[test]
fn a_running_agent_names_the_restore_in_both_languages() {
    let cases = [
        ("inbox", "en"),
        ("inbox", "ko"),
        ("outbox", "en"),
        ("outbox", "ko"),
    ];
    side_by_side(cases, |(database, language)| {
        let mut shop = Shop::new();
        shop.set_alerts(&format!("language = '{language}'"));
        shop.run("onceward reload");
        fs::remove_file(shop.database(database)).unwrap();

        shop.hurry("the alert", || {
            let alerts = shop.alerts();
            alerts.contains(DAILY) && alerts.contains("sqlite3")
        });
        has(&shop.command(&["status"]).text(), &[DAILY, NO_REPAIR]);
        has(&shop.exits(1, &["check"]), &[DAILY, NO_REPAIR]);
    });
}

#[test]
fn a_damaged_mirror_is_a_loss_but_a_missing_one_or_the_applications_file_is_not() {
    let mut shop = backed_up(Shop::new());
    shop.damage("state/mirrors/orders.mirror.db", "outbox_meta");
    has(&shop.exits(0, &["status"]), &[DAILY]);

    shop.run("rm -r /var/lib/onceward/mirrors");
    lacks(&shop.exits(0, &["status"]), DAILY);

    shop.write("shop/outbox.db", &"not a database".repeat(99));
    let refused = shop.answer("onceward source add till /srv/shop/outbox.db", "");
    has(&refused.text(), &["is damaged"]);
    lacks(&refused.text(), DAILY);
}

#[test]
fn check_finds_damage_that_the_agent_has_not_met() {
    let shop = backed_up(Shop::new());
    shop.damage("state/inbox/inbox.db", "request_message");

    has(&shop.exits(1, &["check"]), &["is damaged", DAILY]);
}

#[test]
fn only_a_machine_without_a_past_is_sent_to_init() {
    let world = World::new();
    for folder in ["state", "state-witness"] {
        fs::remove_dir_all(world.path(folder)).unwrap();
    }
    has(
        &world.exits(66, &["run"]),
        &["For a new installation, run `onceward init`"],
    );

    world.write("restic.env", "");
    has(&world.exits(66, &["run"]), &[OFFSITE, LAST_RESORT]);

    fs::remove_file(world.path("onceward.toml")).unwrap();
    has(&world.exits(66, &["status"]), &[OFFSITE]);
}

#[test]
fn a_daily_restore_leads_to_the_off_site_copy_only_if_a_period_is_missing() {
    let mut shop = backed_up(Shop::new());
    shop.write("restic.env", "");
    let complete = shop.run("onceward restore /var/backups/onceward/monday");
    lacks(&complete, OFFSITE);
    lacks(&complete, INSERT_AGAIN);

    shop.run("onceward adopt\nonceward backup --keep 7 /var/backups/onceward");
    shop.run("onceward backup --final /var/backups/move\nrm -r /var/lib/onceward");
    lacks(&shop.run("onceward restore /var/backups/move"), OFFSITE);

    shop.run("rm -r /var/lib/onceward");
    let listed = shop.answer(DAILY, "");
    listed.exited(66);
    assert!(!shop.path("state").exists());

    let command = listed.error.lines().nth(1).unwrap();
    let restored = shop.run(command.split(" --config").next().unwrap());
    has(&restored, &[OFFSITE, "keep the old server off"]);
    has(&shop.run("onceward adopt"), &["keep the old server off"]);
}

#[test]
fn the_unread_rows_of_a_lost_outbox_are_inserted_again_before_the_start() {
    side_by_side(["init", "restore /var/backups/onceward/monday"], |remedy| {
        let mut shop = backed_up(Shop::new());
        let cancelled = shop.insert("cancelled");
        shop.hurry("it is ingested", || {
            shop.exits(0, &["resume"]);
            shop.status(&cancelled) == "PENDING"
        });
        shop.run("rm -r /var/lib/onceward/outbox");

        has(&shop.run(&format!("onceward {remedy}")), &[INSERT_AGAIN]);
        shop.insert("unread");
        let cancel =
            "INSERT INTO outbox_request (dedup_key, action) VALUES ('cancelled', 'cancel')";
        shop.open("outbox").execute_batch(cancel).unwrap();

        shop.start_agent();
        shop.run("onceward adopt\nonceward release --restored");
        shop.ends_with(&["sent", "unread"]);
    });
}

#[test]
#[ignore = "needs restic"]
fn the_daily_backup_is_named_too_if_the_off_site_copies_fail() {
    let mut shop = backed_up(Shop::with_offsite());
    shop.run("onceward backup --offsite");
    shop.insert("a change");
    shop.damage("state/inbox/inbox.db", "request_message");

    for report in [
        shop.exits(74, &["backup", "--offsite"]),
        shop.exits(0, &["status"]),
    ] {
        has(&report, &[OFFSITE]);
        lacks(&report, DAILY);
    }
    shop.run("onceward restore --offsite\nonceward adopt");
    lacks(&shop.exits(0, &["status"]), "damaged");

    fs::remove_dir_all(shop.repository().path()).unwrap();
    shop.exits(69, &["backup", "--offsite"]);
    shop.run("rm /var/lib/onceward/inbox/inbox.db");
    has(&shop.exits(66, &["status"]), &[OFFSITE, DAILY]);
    has(&shop.exits(66, &["restore", "--offsite"]), &[DAILY]);
}

#[test]
#[ignore = "needs restic"]
fn a_restore_replaces_the_samples_of_init_but_no_real_settings_or_secrets() {
    let mut shop = backed_up(Shop::with_offsite());
    let files = |shop: &Shop| {
        ["onceward.toml", "bizppurio.password"]
            .map(|name| fs::read_to_string(shop.path(name)).unwrap())
    };
    shop.configure("auth.bearer = 'file:bizppurio.password'");
    shop.run(
        "mv /etc/onceward/password /etc/onceward/bizppurio.password\nonceward backup --offsite",
    );
    let stored = files(&shop);

    shop.configure("auth.bearer = 'file:bizppurio.password'\ntimeout = '9s'");
    fs::write(shop.path("bizppurio.password"), "newer").unwrap();
    let newer = files(&shop);
    shop.run("rm -r /var/lib/onceward\nonceward init\nonceward restore --offsite");
    assert_eq!(files(&shop), newer);

    shop.run(
        "rm -r /var/lib/onceward /etc/onceward/onceward.toml /etc/onceward/bizppurio.password",
    );
    shop.run("onceward init\nonceward restore --offsite");
    assert_eq!(files(&shop), stored);

    shop.run("rm -r /var/lib/onceward /etc/onceward/onceward.toml");
    fs::write(shop.path("bizppurio.password"), "").unwrap();
    let mut init = programs::command(programs::onceward());
    init.args(["init", "--dir"]).arg(shop.path("home/.."));
    assert!(init.output().unwrap().status.success());
    shop.run("onceward restore --offsite");
    assert_eq!(files(&shop), stored);
}

#[test]
fn a_file_without_a_readable_table_is_replaced() {
    let mut shop = backed_up(Shop::new());
    for name in ["inbox/inbox", "outbox/outbox", "mirrors/orders.mirror"] {
        shop.run(&format!("rm -f /var/lib/onceward/{name}.db-wal"));
        let file = fs::File::options()
            .write(true)
            .open(shop.path(&format!("state/{name}.db")));
        file.unwrap().set_len(4_096).unwrap();
    }

    shop.run(
        "onceward restore /var/backups/onceward/monday\nsystemctl start onceward\nonceward adopt",
    );
    shop.ends_with(&["sent"]);
}

#[test]
fn a_source_that_is_newer_than_the_backup_is_among_the_steps() {
    let mut shop = backed_up(Shop::new());
    shop.sql(&format!(
        "VACUUM INTO '{}'",
        shop.path("shop/till.db").display()
    ));
    shop.run("onceward source add till /srv/shop/till.db --follow --existing skip\nrm -r /var/lib/onceward/inbox");

    for command in ["restore /var/backups/onceward/monday", "adopt", "status"] {
        let said = shop.run(&format!("onceward {command}"));
        has(&said, &["onceward source add till FILE --follow"]);
        lacks(&said, "sent as usual");
    }
}

#[test]
#[ignore = "needs root"]
fn a_deleted_state_is_restored_for_the_owner_of_its_witness() {
    let mut shop = backed_up(Shop::new());
    shop.run("rm -r /var/lib/onceward");
    for path in ["", "state-witness", "state-witness/witness"] {
        chown(shop.path(path), Some(65_534), Some(65_534)).unwrap();
    }

    shop.run("onceward restore /var/backups/onceward/monday");
    assert_eq!(shop.database("inbox").metadata().unwrap().uid(), 65_534);
}

#[test]
#[ignore = "needs root"]
fn init_does_not_give_a_new_state_to_the_owner_of_an_old_witness() {
    let mut shop = backed_up(Shop::new());
    shop.run("rm -r /var/lib/onceward");
    chown(shop.path("state-witness"), Some(65_534), Some(65_534)).unwrap();

    shop.run("onceward init");
    assert_eq!(shop.database("inbox").metadata().unwrap().uid(), 0);
}
