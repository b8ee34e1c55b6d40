//! A planned move needs no review, and at most one of its two sides sends without one.

use super::*;

fn retire(world: &World) {
    world.exits(0, &["backup", "--final", &path(world, "backup")]);
}

#[track_caller]
fn is_retired(world: &World) {
    for command in [
        &["run"][..],
        &["release", "--all", "--yes"],
        &["adopt"],
        &["adopt", "--moved"],
    ] {
        has(&world.exits(78, command), "retired");
    }
    has(&world.command(&["status"]).out, "retired");
}

#[test]
fn queued_messages_flow_holds_stay_and_batches_accept_uploads() {
    let world = World::with(
        "payload = 'neutral'\nbody = '{\"text\": {{ text }}}'\n[[template]]\nname = 'hello'\ntext = 'Hello'",
    );
    let upload = |csv: &str| {
        world.write("list.csv", csv);
        world.exits(
            0,
            &[
                "send",
                &path(&world, "list.csv"),
                "--batch",
                "flu",
                "--template",
                "hello",
                "--yes",
            ],
        )
    };
    let shop = shop(&world);
    let agent = world.start();
    upload("Phone\n010-2000-0001\n");
    wait("the list is sent", || world.count("SENT") == 1);
    has(
        &world.exits(75, &["backup", "--final", &path(&world, "backup")]),
        "Stop the agent",
    );
    agent.stop();
    let [queued, held] = ["queued", "held"].map(|key| text_to(&world, "", key, key));
    world.exits(0, &["hold", "held", "--note", "wrong price"]);
    let new = text_to(&world, "", "not ingested", "new");

    retire(&world);
    is_retired(&world);
    for sql in [
        "INSERT OR IGNORE INTO outbox (dedup_key, kind, recipient, payload) VALUES ('late', 'K', '1', '{}')",
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES ('queued', 'K', '1', '{}')",
        "INSERT INTO outbox_request (dedup_key, action) VALUES ('queued', 'cancel')",
        "DELETE FROM outbox WHERE dedup_key = 'not ingested'",
        "INSERT INTO suppress (recipient) VALUES ('01000000001')",
    ] {
        has(
            &world
                .open("outbox")
                .execute(sql, [])
                .expect_err(sql)
                .to_string(),
            "retired",
        );
    }
    for command in [
        &["suppress", "add", "01000000001"][..],
        &[
            "enqueue",
            "--key",
            "k",
            "--kind",
            "K",
            "--to",
            "01000000001",
            "--text",
            "a",
        ],
    ] {
        let done = world.command(command);
        assert!(
            done.code != 0 && done.text().contains("retired"),
            "{}",
            done.text()
        );
    }
    shop.execute(r#"INSERT INTO outbox (dedup_key, message_id, kind, recipient, payload) VALUES ('sale', 'sale', 'K', '01000000001', '{"text":"a"}')"#, [])
        .expect("an application's own file is not touched");

    world.lose_disk();
    has(&restore(&world), "adopt --moved");
    let _agent = world.start();
    has(
        &world.exits(0, &["adopt", "--moved"]),
        "The move is complete",
    );
    for id in [&queued, &new, "sale"] {
        world.ends(id, "SENT", 1);
    }
    assert_eq!(
        (state(&world, &held), inbox(&world, "SELECT * FROM doubt")),
        ("HELD|HOLD: wrong price".into(), String::new())
    );
    upload("Phone\n010-2000-0001\n010-2000-0002\n");
    wait("the new row is sent", || world.count("SENT") == 5);
    assert_eq!(world.vendor.ledger().totals().arrived, 5);
}

#[test]
fn doubt_from_an_earlier_restore_moves_along() {
    let world = World::new();
    let id = world.insert("order");
    back_up(&world);
    recover(&world);
    std::fs::remove_dir_all(world.path("backup")).expect("deleted");
    retire(&world);
    world.lose_disk();
    restore(&world);
    has(
        &world.exits(0, &["adopt", "--moved"]),
        "1 may have been sent",
    );
    assert_eq!(world.status(&id), "HELD");
}

#[test]
fn only_an_unused_final_backup_passes_for_a_move() {
    let world = World::new();
    let shop = shop(&world);
    sell(&shop, "sale");
    let id = world.insert("order");
    world.exits(0, &["backup", &path(&world, "ordinary")]);
    retire(&world);
    world.lose_disk();
    world.exits(0, &["restore", &path(&world, "ordinary")]);
    has(&world.exits(1, &["adopt", "--moved"]), "not from an unused");
    has(
        &world.exits(1, &["backup", "--final", &path(&world, "laundered")]),
        "adopt",
    );

    world.lose_disk();
    restore(&world);
    world.exits(0, &["adopt", "--moved"]);
    let agent = world.start();
    [&id, "sale"]
        .iter()
        .for_each(|id| world.ends(id, "SENT", 1));
    agent.stop();
    restore(&world);
    has(
        &world.exits(1, &["adopt", "--moved"]),
        "this server has run",
    );
    world.lose_disk();
    restore(&world);
    has(
        &world.exits(1, &["adopt", "--moved"]),
        "another server has used the outbox shop",
    );
    world.exits(0, &["adopt"]);
    assert_eq!([world.status(&id), world.status("sale")], ["HELD", "SENT"]);
}

#[test]
fn calling_the_move_off_makes_the_backup_an_ordinary_one() {
    let world = World::new();
    let id = world.insert("order");
    retire(&world);
    has(&restore(&world), "The move is cancelled");
    world.exits(0, &["adopt", "--moved"]);
    let agent = world.start();
    [id, world.insert("new")]
        .iter()
        .for_each(|id| world.ends(id, "SENT", 1));
    agent.stop();
    world.lose_disk();
    restore(&world);
    world.exits(1, &["adopt", "--moved"]);
}

#[test]
fn no_folder_is_final_before_the_old_state_is_retired() {
    for point in ["move-after-retiring", "move-before-final-mark"] {
        let world = World::new();
        let id = world.insert("order");
        let killed = world
            .program(&["backup", "--final", &path(&world, "partial")])
            .env("ONCEWARD_KILL_AT", point)
            .status();
        assert_eq!(killed.expect("it runs").code(), None);
        is_retired(&world);
        retire(&world);
        world.lose_disk();
        assert!(
            !world
                .command(&["restore", &path(&world, "partial")])
                .out
                .contains("--moved")
        );
        world.lose_disk();
        restore(&world);
        world.exits(0, &["adopt", "--moved"]);
        let _agent = world.start();
        world.ends(&id, "SENT", 1);
    }
}

#[test]
fn a_folder_that_cannot_be_used_retires_nothing() {
    let world = World::new();
    world.exits(73, &["backup", "--final", &path(&world, "state")]);
    let _agent = world.start();
    world.ends(&world.insert("order"), "SENT", 1);
}

#[test]
fn a_repeated_restore_does_not_spoil_the_move() {
    let world = World::new();
    let id = world.insert("order");
    world.exits(0, &["hold", "order"]);
    world.exits(0, &["release", "order"]);
    retire(&world);
    world.lose_disk();
    restore(&world);
    restore(&world);
    world.exits(0, &["adopt", "--moved"]);
    let _agent = world.start();
    world.ends(&id, "SENT", 1);
}
