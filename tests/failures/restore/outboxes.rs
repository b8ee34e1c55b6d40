//! What an application's outbox keeps through a dead disk, and a backup without `outbox.db`.

use super::*;

fn row(shop: &Connection, key: &str) -> String {
    rows_as_text(
        shop,
        &format!("SELECT status FROM outbox WHERE dedup_key = '{key}'"),
    )
    .expect("read")
}

fn notes(shop: &Connection) -> String {
    rows_as_text(
        shop,
        "SELECT count(*) FROM outbox_meta WHERE key GLOB 'correction:*'",
    )
    .expect("read")
}

#[test]
fn nothing_is_released_before_its_outbox_is_adopted() {
    let world = World::new();
    let shop = shop(&world);
    sell(&shop, "cancelled");
    world.exits(0, &["hold", "cancelled"]);
    world.exits(0, &["release", "cancelled"]);
    back_up(&world);
    world.exits(0, &["cancel", "cancelled"]);
    assert_eq!(row(&shop, "cancelled"), "CANCELLED");
    drop(shop);
    world.lose_disk();
    std::fs::rename(world.path("shop.db"), world.path("away.db")).expect("renamed");
    restore(&world);
    has(
        &world.exits(75, &["adopt"]),
        "1. Make the outbox shop available",
    );
    for release in [
        &["release", "--restored", "--yes"][..],
        &["release", "cancelled"],
    ] {
        has(&world.exits(1, release), "has not been adopted");
    }
    std::fs::rename(world.path("away.db"), world.path("shop.db")).expect("renamed");
    world.exits(0, &["adopt"]);
    assert_eq!(world.status("cancelled"), "CANCELLED");
}

#[test]
fn a_held_correction_survives_in_its_outbox_until_it_ends() {
    let world = World::new();
    let shop = shop(&world);
    back_up(&world);
    let agent = world.start();
    let correct = |key: &str, recipient: &str| {
        let sql =
            "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES (?1, 'K', ?2, '[1]')";
        shop.execute(sql, [key, recipient]).expect("inserted");
    };
    for (key, recipient) in [
        ("kept", "01000000002"),
        ("pruned", "01000000003"),
        ("erased", "01000000004"),
    ] {
        sell(&shop, key);
        wait("it is sent", || row(&shop, key) == "SENT");
        correct(key, recipient);
    }
    wait("the corrections are held", || notes(&shop) == "3");
    shop.execute("DELETE FROM outbox WHERE dedup_key = 'pruned'", [])
        .expect("deleted");
    world.exits(0, &["erase", "--to", "01000000004", "--yes"]);
    assert_eq!(notes(&shop), "2");
    agent.kill();

    recover(&world);
    world.exits(0, &["release", "--restored", "--yes"]);
    let held = "SELECT recipient FROM inbox WHERE status = 'HELD' AND reason GLOB 'OTHER_CONTENT:*' ORDER BY 1";
    assert_eq!(inbox(&world, held), "01000000002\n01000000003");
    let _agent = world.start();
    world.exits(0, &["release", &id_of(&world, "kept#*")]);
    world.exits(0, &["cancel", "pruned"]);
    wait("both have ended", || notes(&shop) == "0");
    assert_eq!(world.vendor.ledger().totals().accepted, 4);
}

#[test]
fn a_row_whose_message_has_another_id_gets_its_result() {
    let world = World::new();
    let shop = shop(&world);
    sell(&shop, "order");
    world.exits(0, &["hold", "order"]);
    back_up(&world);
    world.lose_disk();
    // As after an insert of the same event that a lost inbox has ingested.
    shop.execute_batch(
        "INSERT INTO outbox_meta VALUES ('writing', 1); UPDATE outbox SET message_id = 'other'; DELETE FROM outbox_meta WHERE key = 'writing'",
    )
    .expect("changed");
    restore(&world);
    world.exits(0, &["adopt"]);
    let _agent = world.start();
    world.exits(0, &["release", "order"]);
    wait("the row has its result", || row(&shop, "order") == "SENT");
}

#[test]
fn an_inbox_is_restored_without_its_outbox() {
    let world = World::new();
    let agent = world.start();
    let sent = world.insert("sent");
    world.ends(&sent, "SENT", 1);
    world.exits(0, &["suppress", "add", "01000000009"]);
    let waiting = in_nine_days(&world, "waiting");
    wait("it is ingested", || world.status(&waiting) == "PENDING");
    agent.stop();
    back_up(&world);
    std::fs::remove_file(world.path("backup/outbox.db")).expect("deleted");
    world.lose_disk();
    has(&restore(&world), "The backup has no outbox.db");
    assert_eq!(
        world.rows(
            "outbox",
            "SELECT count(*) FROM outbox_meta WHERE key IN ('name', 'served_by')"
        ),
        "2"
    );
    world.exits(0, &["adopt"]);

    let _agent = world.start();
    world.ends(
        &world.insert_with("opted out", &[("recipient", "'01000000009'")]),
        "SKIPPED",
        0,
    );
    world.insert("sent");
    world.ends(&world.insert("new"), "SENT", 1);
    assert_eq!(
        (
            world.status(&waiting),
            world.vendor.ledger().totals().arrived
        ),
        ("HELD".into(), 2)
    );
}
