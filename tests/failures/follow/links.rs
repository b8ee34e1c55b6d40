//! A deployment keeps the database in `app/`, and links to it from each release.

use std::os::unix::fs::symlink;

use super::Shop;
use crate::support::World;

fn add_from_inside_a_release() -> Shop {
    let shop = Shop::new(World::new(), "WAL");
    std::fs::create_dir_all(shop.path("releases/1/db")).unwrap();
    symlink(shop.file(), shop.path("releases/1/db/shop.db")).unwrap();
    symlink("releases/1", shop.path("current")).unwrap();

    let mut add = shop.program(&["source", "add", "shop", "db/shop.db", "--follow"]);
    let output = add.current_dir(shop.path("current")).output().unwrap();
    assert!(output.status.success());
    assert!(String::from_utf8_lossy(&output.stdout).contains("Once started, it follows"));
    shop
}

#[test]
fn the_file_is_read_after_its_release_was_deleted() {
    let shop = add_from_inside_a_release();
    std::fs::remove_dir_all(shop.path("releases/1")).unwrap();

    let _agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    shop.assert_no_warning();

    assert!(shop.exits(0, &["check"]).contains("is gone"));
    shop.add(0, &[]);
    assert!(!shop.exits(0, &["check"]).contains("is gone"));
}

#[test]
fn a_path_stored_by_release_0_5_0_outlives_its_deleted_release_and_a_restore() {
    let shop = add_from_inside_a_release();
    shop.open("inbox")
        .execute("DELETE FROM meta WHERE key GLOB 'link target*'", [])
        .unwrap();
    let agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    agent.stop();

    let backup = shop.path("backup").display().to_string();
    shop.exits(0, &["backup", &backup]);
    std::fs::remove_dir_all(shop.path("releases/1")).unwrap();
    shop.lose_disk();
    shop.exits(0, &["restore", &backup]);
    shop.exits(0, &["adopt"]);

    let _agent = shop.start();
    shop.sql(&super::insert(
        "b",
        &[("created_at_ms", &(shop.now_ms() + 1_000).to_string())],
    ));
    shop.expect("a=SENT b=SENT");
}

#[test]
fn a_link_to_a_missing_file_does_not_lead_to_the_former_one() {
    let shop = add_from_inside_a_release();
    std::fs::remove_file(shop.path("releases/1/db/shop.db")).unwrap();
    symlink(
        shop.path("unmounted/shop.db"),
        shop.path("releases/1/db/shop.db"),
    )
    .unwrap();

    let _agent = shop.start();
    shop.order("a");
    shop.reports("SOURCE_MISSING");
    assert_eq!(shop.arrived(), 0);
}

#[test]
fn a_relative_path_gets_a_note_whose_advice_follows_the_next_release() {
    let shop = Shop::new(World::new(), "WAL");
    symlink("app", shop.path("current")).unwrap();
    let mut add = shop.program(&["source", "add", "shop", "shop.db", "--follow"]);
    let output = add.current_dir(shop.path("current")).output().unwrap();
    assert!(output.status.success());
    assert!(String::from_utf8_lossy(&output.stderr).contains("will not follow a link"));

    let full = shop.path("current/shop.db").display().to_string();
    let said = shop.exits(0, &["source", "add", "shop", &full, "--follow"]);
    assert!(!said.contains("will not follow"), "{said}");

    std::fs::create_dir(shop.path("next")).unwrap();
    shop.save("next/shop.db");
    std::fs::remove_file(shop.path("current")).unwrap();
    symlink("next", shop.path("current")).unwrap();
    let next = rusqlite::Connection::open(full).unwrap();
    next.execute_batch(&super::insert("a", &[])).unwrap();
    let _agent = shop.start();
    shop.expect("a=SENT");
}

#[test]
fn check_says_when_the_table_last_had_a_row_and_does_not_warn() {
    let shop = Shop::followed("WAL");
    let says = |text: &str| {
        let all = shop.exits(0, &["check"]);
        let lines = Vec::from_iter(all.lines().filter(|line| line.contains("source shop")));
        assert!(lines.iter().all(|line| line.starts_with("ok")), "{all}");
        assert!(lines[0].contains(text), "{all}");
    };
    says("no new row yet");

    let agent = shop.start();
    shop.order("a");
    shop.expect("a=SENT");
    agent.stop();
    shop.skip(std::time::Duration::from_secs(3 * 86_400));
    says("last new row 3 d");

    shop.sql("DELETE FROM onceward_log");
    says("last new row 3 d");
}
