//! Opt-outs that a vendor reports.

use super::{SMS, SOLAPI, WEBHOOK, report, send, world};
use crate::support::{World, wait};

#[test]
fn a_reported_opt_out_survives_a_crash_and_stays_removed() {
    let world = world(WEBHOOK);
    world.set_time_of_day(12);
    let agent = world.start();
    let id = send(&world, "first", SMS);
    let lock = world.open("outbox");
    lock.execute_batch("BEGIN IMMEDIATE").expect("locked");
    report(&world, &id, 6626);
    drop((agent, lock));

    let advertise = |key| world.insert_with(key, &[("class", "'ADVERTISING'")]);
    let blocked = advertise("blocked");
    let _agent = world.start();
    world.ends(&blocked, "SKIPPED", 0);
    send(&world, "transactional", SMS);
    wait("only the hash remains", || {
        world.ask("inbox", "SELECT pending IS NULL FROM vendor_opt_out") == Some(true)
    });
    let row = world.ask::<String>(
        "outbox",
        "SELECT concat_ws(' ', recipient, class, note) FROM suppress",
    );
    assert_eq!(
        row.as_deref(),
        Some("01000000001 ADVERTISING reported by biz")
    );

    assert_eq!(
        world
            .command(&[
                "suppress",
                "remove",
                "01000000001",
                "--class",
                "ADVERTISING"
            ])
            .code,
        0
    );
    report(&world, &id, 6627);
    world.ends(&advertise("allowed"), "SENT", 1);
}

#[test]
fn reading_a_list_again_does_not_undo_a_removal() {
    let world = World::with(SOLAPI);
    let listed = || world.ask::<String>("outbox", "SELECT group_concat(recipient) FROM suppress");
    world.vendor.set_opt_outs(&["01020000001"]);
    let agent = world.start();
    wait("it is imported", || listed().is_some());
    agent.stop();
    assert_eq!(
        world
            .command(&[
                "suppress",
                "remove",
                "01020000001",
                "--class",
                "ADVERTISING"
            ])
            .code,
        0
    );
    world.vendor.set_opt_outs(&["01020000001", "01020000002"]);
    let _agent = world.start();
    wait("the list is read again", || listed().is_some());
    assert_eq!(listed().as_deref(), Some("01020000002"));
}

#[test]
fn an_opt_out_after_erasure_keeps_no_number_and_lasts_until_it_is_removed() {
    for (is_removed, status, requests) in [(false, "SKIPPED", 0), (true, "SENT", 1)] {
        let world = world(WEBHOOK);
        world.set_time_of_day(12);
        let agent = world.start();
        let id = send(&world, "first", SMS);
        assert_eq!(
            world
                .command(&["erase", "--to", "01000000001", "--yes"])
                .code,
            0
        );
        report(&world, &id, 6626);
        wait("it is copied", || {
            world.ask("inbox", "SELECT is_copied FROM vendor_opt_out") == Some(true)
        });
        assert!(
            world
                .command(&["suppress", "list", "01000000001"])
                .text()
                .contains("has opted out")
        );
        assert_eq!(
            world.ask(
                "inbox",
                "SELECT count(*) FROM opt_out WHERE recipient GLOB 'erased:*' AND shape IS NULL"
            ),
            Some(1)
        );
        if is_removed {
            assert_eq!(
                world
                    .command(&[
                        "suppress",
                        "remove",
                        "01000000001",
                        "--class",
                        "ADVERTISING"
                    ])
                    .code,
                0
            );
            report(&world, &id, 6627);
        }
        agent.stop();
        let file = std::fs::read(world.database("inbox")).expect("readable");
        assert!(!String::from_utf8_lossy(&file).contains("1000000001"));

        world.skip(std::time::Duration::from_secs(31 * 86_400));
        let _agent = world.start();
        wait("retention has run", || world.command(&["purge"]).code == 0);
        assert_eq!(
            world.ask("inbox", "SELECT count(*) FROM wiped_recipient"),
            Some(0)
        );
        let advertise = |to| {
            world.insert_with(
                to,
                &[
                    ("class", "'ADVERTISING'"),
                    ("recipient", &format!("'{to}'")),
                ],
            )
        };
        world.ends(&advertise("01000000002"), "SENT", 1);
        world.ends(&advertise("+82 10-0000-0001"), status, requests);
    }
}

#[test]
fn a_removal_that_lifts_nothing_fails_and_prints_the_command_that_does() {
    let world = World::new();
    world.exits(0, &["suppress", "add", "01020000001", "--channel", "sms"]);

    let said = world.command(&["suppress", "remove", "010-2000-0001"]);
    said.exited_with_one_of(&[65]);
    let command = "suppress remove 010-2000-0001 --channel sms";
    assert!(said.unwrapped().contains(command), "{}", said.text());

    for _ in 0..2 {
        world.exits(0, &Vec::from_iter(command.split(' ')));
    }
    assert_eq!(world.rows("outbox", "SELECT count(*) FROM suppress"), "0");
}
