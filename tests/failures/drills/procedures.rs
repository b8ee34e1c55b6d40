//! One table of drills: a loss, the blocks of `backup.md` as printed, and the expected deliveries.

use std::collections::BTreeSet;
use std::fs;

use Step::*;

use super::shop::{CUSTOMER, Shop};
use crate::support::manual;

/// The numbers in the manual's examples. Staff repeat what these two asked for after the backup.
const OPTED_OUT: &str = "010-1234-5678";
const ERASED: &str = "010-2345-6789";

/// The messages of [`trade`] that nobody has stopped.
const WANTED: &[&str] = &[
    "early-sent",
    "early-reminder",
    "sent-ahead",
    "late-sent",
    "late-reminder",
    "last-sent",
];

#[derive(Clone, Copy)]
enum Step {
    /// Every block under this heading.
    Section(&'static str),
    /// One of them, counted from 0.
    Block(&'static str, usize),
    /// Something that the manual says in words.
    Do(fn(&mut Shop)),
    /// "Resume after a restore", by staff who have their own records.
    Resume,
    /// The same by staff who have none, so that they repeat no opt-out or erasure.
    ResumeWithoutRecords,
}

const BACKUP: &str = "Daily backups";
const RESUME: [&str; 2] = ["Before adopt", "After adopt"];
const DAILY: Step = Section("Restore from a daily backup");
const IN_PLACE: Step = Section("Restore on the same server");
const MOVE: &str = "Move to a new server";
const REVERTED: &str = "Revert a machine offline";
const START: Step = Do(Shop::start_agent);

macro_rules! drills {
    ($($(#[$mark:meta])* $name:ident: $shop:ident, $loss:expr, $steps:expr => $deliveries:expr;)*) => {
        const ALL_STEPS: &[&[Step]] = &[$(&$steps),*];

        $(#[test]
        $(#[$mark])*
        fn $name() {
            let mut shop = Shop::$shop();
            trade(&mut shop);
            $loss(&mut shop);
            for step in $steps {
                follow(&mut shop, step);
            }

            shop.ends_with($deliveries);
            let erased = "SELECT count(*) FROM inbox WHERE dedup_key GLOB '*-erased' AND recipient <> ''";
            assert_eq!(shop.rows("inbox", erased), "0");
        })*
    };
}

drills! {
    #[ignore = "needs restic"]
    a_dead_server: with_offsite, lose_server, [Section("Restore from the off-site copy"), ResumeWithoutRecords] => WANTED;
    #[ignore = "needs restic"]
    a_deleted_state_from_the_off_site_copy: with_offsite, delete_state, [IN_PLACE, ResumeWithoutRecords] => WANTED;
    #[ignore = "needs restic"]
    a_damaged_inbox_from_both_backups: with_offsite, damage_inbox, [DAILY, IN_PLACE, ResumeWithoutRecords] => WANTED;

    a_deleted_state_from_a_daily_backup: new, delete_state, [DAILY, Resume] => WANTED;
    #[ignore = "a slow drill"]
    a_damaged_inbox_from_a_daily_backup: new, damage_inbox, [DAILY, Resume] => WANTED;
    #[ignore = "a slow drill"]
    a_damaged_outbox_from_a_daily_backup: new, damage_outbox, [DAILY, ResumeWithoutRecords] => WANTED;
    #[ignore = "a slow drill"]
    a_damaged_mirror_from_a_daily_backup: new, damage_mirror, [DAILY, ResumeWithoutRecords] => WANTED;

    a_damaged_inbox_without_a_backup: new, damage_inbox, [Section("Without a backup"), ResumeWithoutRecords] => WANTED;
    #[ignore = "a slow drill"]
    a_damaged_outbox_without_a_backup: new, damage_outbox, [Section("Replace outbox.db")] => WANTED;
    #[ignore = "a slow drill"]
    a_deleted_mirror: new, delete_mirror, [START] => WANTED;
    #[ignore = "a slow drill"]
    the_applications_database: new, delete_application, [Section("Restore an application's database")] => WANTED;

    #[ignore = "a slow drill"]
    a_move: new, nothing, [Block(MOVE, 0), Do(change_disk), Block(MOVE, 1), Block(MOVE, 2)] => WANTED;
    #[ignore = "a slow drill"]
    a_move_that_is_called_off: new, nothing, [Block(MOVE, 0), Section("Call a move off")] => WANTED;
    #[ignore = "a slow drill"]
    a_copy_without_the_witness: new, delete_witness, [START, ResumeWithoutRecords] => WANTED;

    #[ignore = "needs restic"]
    a_revert_that_boots_online: with_offsite, revert_and_boot_online, [Section("A reverted machine"), ResumeWithoutRecords] => WANTED;
    #[ignore = "needs restic"]
    a_revert_from_the_off_site_copy: with_offsite, revert_with_application, [START, Section(REVERTED), ResumeWithoutRecords] => WANTED;
    #[ignore = "a slow drill"]
    a_revert_from_a_daily_backup: new, revert_and_boot_offline, [Block(REVERTED, 0), Do(reconnect), DAILY, Resume] => WANTED;
    #[ignore = "a slow drill"]
    a_revert_without_a_backup: new, revert_and_boot_offline, [Block(REVERTED, 0), Do(reconnect), START, Resume] => WANTED;
}

/// The shop's business before and after its backups. An off-site copy lacks only the last order.
fn trade(shop: &mut Shop) {
    let customers = [
        ["early", "01040000001", "01040000002"],
        ["late", OPTED_OUT, ERASED],
    ];
    shop.remind("sent-ahead", CUSTOMER);
    for [time, opted_out, erased] in customers {
        shop.remind(&format!("{time}-cancelled"), CUSTOMER);
        shop.remind(&format!("{time}-opted-out"), opted_out);
        shop.remind(&format!("{time}-erased"), erased);
    }
    serve(shop, customers[0]);

    follow(shop, Section(BACKUP));
    shop.sql(&format!(
        "VACUUM INTO '{}'",
        shop.path("backups/shop.db").display()
    ));
    shop.take_image();

    serve(shop, customers[1]);
    shop.run("onceward release sent-ahead --now");
    shop.reaches("sent-ahead", "SENT");
    if shop.path("restic.env").exists() {
        shop.run("onceward backup --offsite");
    }
    shop.sell("last-sent");
}

fn serve(shop: &mut Shop, [time, opted_out, erased]: [&str; 3]) {
    shop.sell(&format!("{time}-sent"));
    shop.remind(&format!("{time}-reminder"), CUSTOMER);
    shop.cancel(&format!("{time}-cancelled"));
    shop.reaches(&format!("{time}-cancelled"), "CANCELLED");
    shop.run(&format!(
        "onceward suppress add {opted_out}\nonceward erase --to {erased} --yes"
    ));
}

fn nothing(_: &mut Shop) {}

fn lose_server(shop: &mut Shop) {
    shop.cut_power();
    change_disk(shop);
    shop.run("mv /etc/onceward/restic.env .\nrm -r /etc/onceward/onceward.toml /var/backups");
}

fn change_disk(shop: &mut Shop) {
    shop.run("rm -r /var/lib/onceward /var/lib/onceward-witness");
}

fn delete_state(shop: &mut Shop) {
    shop.cut_power();
    shop.run("rm -r /var/lib/onceward");
}

fn delete_mirror(shop: &mut Shop) {
    shop.cut_power();
    shop.run("rm -r /var/lib/onceward/mirrors");
}

fn delete_witness(shop: &mut Shop) {
    shop.cut_power();
    shop.run("rm -r /var/lib/onceward-witness");
}

fn delete_application(shop: &mut Shop) {
    shop.run("rm /srv/shop/shop.db");
}

fn damage_inbox(shop: &mut Shop) {
    shop.stop_agent();
    shop.damage("state/inbox/inbox.db", "inbox");
}

fn damage_outbox(shop: &mut Shop) {
    shop.stop_agent();
    shop.damage("state/outbox/outbox.db", "suppress");
}

fn damage_mirror(shop: &mut Shop) {
    shop.stop_agent();
    shop.damage("state/mirrors/orders.mirror.db", "outbox");
}

fn revert_with_application(shop: &mut Shop) {
    shop.revert();
    shop.run("rm -r /srv/shop\ncp -a shop ..");
}

/// The application is on another disk, so the reverted agent tries to repeat its latest orders.
fn revert_and_boot_offline(shop: &mut Shop) {
    shop.revert();
    shop.vendor.refuse(true).unwrap();
    shop.start_agent();
    shop.reaches("last-sent", "PENDING");
}

/// The application is on another disk, so only the comparison keeps its orders from going again.
fn revert_and_boot_online(shop: &mut Shop) {
    shop.revert();
    shop.exits(1, &["backup", "--offsite", "--compare"]);
    shop.start_agent();
}

fn reconnect(shop: &mut Shop) {
    shop.vendor.refuse(false).unwrap();
}

fn page() -> String {
    fs::read_to_string(manual::path("docs/administrators/backup.md")).unwrap()
}

/// Each block of commands, with its heading.
fn all_blocks() -> Vec<(String, String)> {
    let mut blocks = Vec::new();
    for section in page().split("\n#") {
        let heading = section.lines().next().unwrap().trim_matches(['#', ' ']);
        for block in section.split("```").skip(1).step_by(2) {
            let (language, commands) = block.split_once('\n').unwrap();
            if language != "ini" {
                blocks.push((heading.to_owned(), commands.to_owned()));
            }
        }
    }
    blocks
}

fn blocks_of(step: Step) -> Vec<(String, String)> {
    let mut blocks = all_blocks();
    match step {
        Section(wanted) => blocks.retain(|(heading, _)| heading == wanted),
        Block(wanted, index) => blocks = vec![blocks_of(Section(wanted)).remove(index)],
        Resume => blocks.retain(|(heading, _)| RESUME.contains(&heading.as_str())),
        ResumeWithoutRecords => {
            blocks = blocks_of(Resume);
            blocks.retain(|(_, block)| !block.contains(OPTED_OUT) && !block.contains(ERASED));
        }
        Do(_) => return Vec::new(),
    }
    assert!(!blocks.is_empty());
    blocks
}

fn follow(shop: &mut Shop, step: Step) {
    if let Do(action) = step {
        return action(shop);
    }

    shop.download_history();
    for (_, block) in blocks_of(step) {
        shop.run(&block);
    }
}

#[test]
fn every_block_of_the_page_is_in_a_drill() {
    let steps = ALL_STEPS.concat().into_iter().chain([Section(BACKUP)]);
    assert_eq!(
        BTreeSet::from_iter(steps.flat_map(blocks_of)),
        BTreeSet::from_iter(all_blocks())
    );
}
