//! A destination under a new name is the same destination.

use std::time::Duration;

use super::{SMS, SOLAPI, WEBHOOK, edit, insert, report, result, send, settings, world};
use crate::support::{World, rows_as_text, wait};

const CUSTOMER: &str = "01000000002";

#[track_caller]
fn run(world: &World, arguments: &[&str]) -> String {
    let done = world.command(arguments);
    assert_eq!(done.code, 0, "{}", done.text());
    done.out
}

fn to_customer(world: &World, key: &str, destination: &str) -> String {
    let columns = [
        ("destination", destination),
        ("recipient", CUSTOMER),
        ("payload", SMS),
    ];
    let quoted = columns.map(|(name, value)| (name, format!("'{value}'")));
    world.insert_with(
        key,
        &quoted
            .each_ref()
            .map(|(name, value)| (*name, value.as_str())),
    )
}

fn column(world: &World, sql: &str) -> String {
    rows_as_text(&world.open("inbox"), sql).expect("readable")
}

#[test]
fn opt_outs_pauses_and_waiting_messages_follow_the_new_name() {
    let world = World::with(&format!(
        "{}\n{}",
        settings("'off'"),
        settings("'off'").replace("'biz'", "'twin'")
    ));
    run(&world, &["suppress", "add", CUSTOMER, "--dest", "biz"]);
    let waiting = insert(&world, "waiting", SMS);
    run(&world, &["pause", "biz"]);
    // As release 0.2.0 leaves the file.
    column(&world, "DELETE FROM meta WHERE key = 'destination names'");
    edit(&world, "'biz'", "'shop'");
    assert!(
        !world
            .command(&["check"])
            .text()
            .contains("not in the settings")
    );

    let _agent = world.start();
    world.ends(&to_customer(&world, "new name", "shop"), "SKIPPED", 0);
    world.ends(&to_customer(&world, "old name", "biz"), "SKIPPED", 0);
    world.ends(&to_customer(&world, "same account", "twin"), "SENT", 1);
    assert_eq!(world.status(&waiting), "PENDING");
    run(&world, &["resume", "shop"]);
    world.ends(&waiting, "SENT", 1);
    run(&world, &["suppress", "remove", CUSTOMER, "--dest", "shop"]);
    world.ends(&to_customer(&world, "opted in", "biz"), "SENT", 1);
    run(&world, &["check", "--ledger"]);
}

#[test]
fn an_opt_out_covers_every_destination_that_may_be_the_renamed_one() {
    let world = World::with(&settings("'off'"));
    run(&world, &["suppress", "add", CUSTOMER, "--dest", "biz"]);
    edit(&world, "'biz'", "'second'");
    edit(&world, "'branch'", "'another'");
    run(&world, &["resume"]);
    // Release 0.1.0 recorded no accounts.
    column(&world, "DELETE FROM vendor_account");
    edit(&world, "'second'", "'third'");
    let _agent = world.start();
    world.ends(&to_customer(&world, "third", "third"), "SKIPPED", 0);
    world.ends(&to_customer(&world, "gateway", "gateway"), "SENT", 1);
}

#[test]
fn swapped_names_take_their_messages_along_unless_the_route_switches_vendors() {
    let world = World::with(&format!("{}\n{SOLAPI}", settings("'off'")));
    edit(&world, "destination = 'gateway'", "destination = 'sol'");
    run(&world, &["suppress", "add", CUSTOMER, "--dest", "biz"]);
    insert(&world, "named", SMS);
    world.insert_with("routed", &[("payload", &format!("'{SMS}'"))]);
    run(&world, &["pause", "biz"]);
    for (old, new) in [("biz", "swap"), ("sol", "biz"), ("swap", "sol")] {
        edit(
            &world,
            &format!("name = '{old}'"),
            &format!("name = '{new}'"),
        );
    }
    let skipped = to_customer(&world, "skipped", "sol");
    let _agent = world.start();
    world.ends(&skipped, "SKIPPED", 0);
    assert_eq!(
        column(
            &world,
            "SELECT destination FROM inbox WHERE status = 'PENDING'"
        ),
        "sol\nsol"
    );
    assert_eq!(
        column(&world, "SELECT name FROM destination WHERE paused_at_ms"),
        "sol"
    );
}

#[test]
fn a_batch_keeps_its_destination() {
    let world = World::with(&settings("'off'"));
    let file = world.path("list.csv").display().to_string();
    let upload = [
        "send", &file, "--batch", "visit", "--text", "hello", "--yes",
    ];
    world.write("list.csv", "mobile\n01020000001\n");
    run(&world, &[&upload[..], &["--dest", "biz"]].concat());
    edit(&world, "'biz'", "'shop'");
    world.write("list.csv", "mobile\n01020000001\n01020000002\n");
    run(&world, &upload);
    let _agent = world.start();
    wait("both are sent", || world.count("SENT") == 2);
}

#[test]
fn a_report_to_the_old_address_counts_once() {
    let world = world(WEBHOOK);
    let agent = world.start();
    let (early, late) = (send(&world, "early", SMS), send(&world, "late", SMS));
    report(&world, &early, 4100);
    agent.stop();
    edit(&world, "'biz'", "'shop'");
    let _agent = world.start();
    [&early, &late]
        .iter()
        .for_each(|id| report(&world, id, 4100));
    assert_eq!(result(&world, &late), "SENT DELIVERED");
    assert_eq!(
        column(
            &world,
            "SELECT destination, count(*) FROM report GROUP BY 1"
        ),
        "shop|2"
    );
}

#[test]
fn an_unknown_outcome_is_looked_up_under_the_new_name() {
    let world = World::with(SOLAPI);
    let id = to_customer(&world, "a", "sol");
    world.dies_at("worker-after-request");
    edit(&world, "'sol'", "'renamed'");
    let _agent = world.start();
    wait("a lookup settles it", || {
        world.skip(Duration::from_secs(1));
        world.status(&id) == "SENT"
    });
    assert_eq!(world.requests(&id), 1);
}

#[test]
#[ignore = "a long scenario"]
fn a_backup_from_before_the_rename_can_be_restored_repeatedly() {
    let world = world(WEBHOOK);
    let backups = ["before", "after"].map(|name| world.path(name).display().to_string());
    let agent = world.start();
    let id = send(&world, "a", SMS);
    report(&world, &id, 4100);
    send(&world, "no report", SMS);
    run(&world, &["pause", "biz"]);
    run(&world, &["backup", &backups[0]]);
    agent.stop();
    edit(&world, "'biz'", "'shop'");
    world.start().stop();
    run(&world, &["backup", &backups[1]]);
    for backup in [0, 0, 1, 0] {
        run(&world, &["restore", &backups[backup]]);
        run(&world, &["adopt"]);
        world.start().stop();
        assert_eq!(
            column(
                &world,
                "SELECT destination, count(*) FROM report GROUP BY 1"
            ),
            "shop|1"
        );
        assert_eq!(
            column(&world, "SELECT name FROM destination WHERE paused_at_ms"),
            "shop"
        );
        assert_eq!(result(&world, &id), "SENT DELIVERED");
        run(&world, &["check", "--ledger"]);
    }
}
