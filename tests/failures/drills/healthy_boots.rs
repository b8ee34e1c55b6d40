//! Another agent's snapshot does not suspend a server that nobody has replaced.

use std::fs;

use super::boot::boot;
use super::has;
use super::reverted::STORE;
use super::shop::Shop;
use super::unrestored::NAMESAKE;
use crate::support::World;
use crate::support::restic::Repository;

/// Boots the machine, which must then send.
#[track_caller]
fn boots_and_sends(shop: &mut Shop, key: &str) {
    has(&boot(shop, 0), &["is ahead of inbox.db"]);
    shop.sell(key);
}

/// Stores a snapshot, and returns its short id.
#[track_caller]
fn store(shop: &mut Shop) -> String {
    let said = shop.run(STORE);
    said.split_once("Stored snapshot ").expect(&said).1[..8].to_owned()
}

fn in_business() -> (Shop, String) {
    let mut shop = Shop::with_offsite();
    shop.sell("first");
    let snapshot = store(&mut shop);
    (shop, snapshot)
}

/// Makes the newest snapshot unreadable, and then lets the repository lose it.
fn boots_without_its_newest_snapshot(shop: &mut Shop, newest: &str) {
    let repository = shop.repository().path();
    let files = fs::read_dir(repository.join("snapshots")).unwrap();
    let file = files
        .map(|entry| entry.unwrap().path())
        .find(|file| {
            file.file_name()
                .unwrap()
                .to_str()
                .unwrap()
                .starts_with(newest)
        })
        .unwrap();

    fs::remove_file(&file).unwrap();
    fs::write(&file, [0; 300]).unwrap();
    fs::remove_dir_all(repository.with_file_name("cache")).unwrap();
    has(&boot(shop, 0), &["cannot be read"]);
    shop.sell("unreadable");

    fs::remove_file(file).unwrap();
    boots_and_sends(shop, "gone back");
}

/// Leaves the record as release 0.14.0 wrote it, so that only the inbox knows its former agents.
fn forget_known_agents(shop: &Shop) {
    let text = fs::read_to_string(shop.path("state/offsite.json")).unwrap();
    let mut record: serde_json::Value = serde_json::from_str(&text).unwrap();
    record
        .as_object_mut()
        .unwrap()
        .remove("known_agents")
        .unwrap();
    shop.write("state/offsite.json", &record.to_string());
}

#[test]
#[ignore = "needs restic"]
fn a_replacement_before_and_after_its_first_snapshot() {
    for is_from_older in [false, true] {
        let (mut shop, older) = in_business();
        shop.run("onceward suppress add 01040000001");
        let newest = store(&mut shop);
        shop.put_aside("old");

        let chosen = if is_from_older { older } else { newest };
        shop.run(&format!(
            "onceward restore --offsite {chosen}\nonceward adopt"
        ));
        boots_and_sends(&mut shop, "before");
        store(&mut shop);
        boots_and_sends(&mut shop, "after");
    }
}

#[test]
#[ignore = "needs restic"]
fn a_replacement_whose_old_server_has_stored_once_more() {
    let (mut shop, _) = in_business();
    shop.put_aside("old");
    shop.run("onceward restore --offsite\nonceward adopt");
    forget_known_agents(&shop);
    shop.put_aside("new");

    shop.bring_back("old");
    shop.run("onceward suppress add 01040000001");
    store(&mut shop);
    shop.put_aside("old");

    shop.bring_back("new");
    boots_and_sends(&mut shop, "before");
    store(&mut shop);
    boots_and_sends(&mut shop, "after");
}

#[test]
#[ignore = "needs restic"]
fn a_server_after_a_daily_backup_also_if_its_repository_goes_back() {
    let (mut shop, _) = in_business();
    shop.run("onceward backup /var/backups/monday\nsystemctl stop onceward");
    shop.run("rm -r /var/lib/onceward/inbox\nonceward restore /var/backups/monday\nonceward adopt");
    boots_and_sends(&mut shop, "restored");

    let newest = store(&mut shop);
    forget_known_agents(&shop);
    boots_without_its_newest_snapshot(&mut shop, &newest);
}

/// Its inbox knows no former agent.
#[test]
#[ignore = "needs restic"]
fn a_server_with_a_rebuilt_inbox_also_if_its_repository_goes_back() {
    let (mut shop, _) = in_business();
    shop.run("systemctl stop onceward\nrm -r /var/lib/onceward/inbox\nonceward init");
    shop.run(&format!(
        "systemctl start onceward\n{}\nonceward adopt",
        super::shop::ADD
    ));
    boots_and_sends(&mut shop, "rebuilt");

    let newest = store(&mut shop);
    boots_without_its_newest_snapshot(&mut shop, &newest);
}

#[test]
#[ignore = "needs restic"]
fn a_server_after_a_planned_move_there_and_back() {
    let (mut shop, _) = in_business();
    shop.run("systemctl stop onceward\nonceward backup --final /var/backups/there");
    shop.put_aside("first");

    shop.run("onceward restore /var/backups/there\nonceward adopt --moved");
    boots_and_sends(&mut shop, "there");
    store(&mut shop);
    shop.run("systemctl stop onceward\nonceward backup --final /var/backups/back");
    shop.put_aside("second");

    shop.bring_back("first");
    forget_known_agents(&shop);
    shop.run("onceward restore /var/backups/back\nonceward adopt --moved");
    boots_and_sends(&mut shop, "back");
    shop.ends_with(&["first", "there", "back"]);
}

#[test]
#[ignore = "needs restic"]
fn an_original_after_a_drill_that_stopped_before_adopt() {
    let (mut shop, _) = in_business();

    let drill = World::new();
    shop.repository().give_to(&drill);
    drill.exits(0, &["restore", "--offsite"]);
    drill.start().stop();
    drill.exits(0, &["backup", "--offsite"]);

    boots_and_sends(&mut shop, "second");
}

/// Both have this machine's host name, so each needs one `adopt` where it comes second.
#[test]
#[ignore = "needs restic"]
fn two_namesakes_in_one_repository_or_in_two() {
    let (mut shop, _) = in_business();
    let mut other = Shop::new();
    shop.repository().give_to(&other);
    other.sell("first");
    other.exits(1, &["backup", "--offsite"]);
    other.run("onceward adopt");
    store(&mut other);

    boots_and_sends(&mut shop, "second");
    boots_and_sends(&mut other, "second");

    // In a different repository, the other server has the branch with this server's name.
    let different = Repository::new();
    different.give_to(&other);
    store(&mut other);
    different.give_to(&shop);
    has(&boot(&mut shop, 1), &[NAMESAKE]);
    shop.run("onceward adopt");
    boots_and_sends(&mut shop, "third");
}

/// Its record is a copy from another folder, so it has never continued that branch.
#[test]
#[ignore = "needs restic"]
fn a_server_with_another_servers_record() {
    let (mut original, _) = in_business();
    let mut other = Shop::new();
    original.repository().give_to(&other);
    let record = fs::read_to_string(original.path("state/offsite.json")).unwrap();
    other.write("state/offsite.json", &record);

    original.run("systemctl stop onceward\nonceward restore --offsite\nonceward adopt");
    store(&mut original);
    has(&boot(&mut other, 1), &[NAMESAKE]);
    other.run("onceward adopt");
    boots_and_sends(&mut other, "first");
}
