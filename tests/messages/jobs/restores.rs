//! What a person repeats after a restore, and in which order.

use super::{established, has, line, run};
use crate::support::{World, wait};

#[test]
fn erase_and_cancel_say_that_a_job_can_bring_the_message_back() {
    let world = World::new();
    let agent = established(&world);
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    agent.kill();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();

    let steps = world.exits(0, &["adopt"]);
    assert!(
        steps.find("Run every job").unwrap() < steps.find("erasures").unwrap(),
        "{steps}"
    );

    let warns = || {
        let commands = [
            &["erase", "--to", "01020000002", "--yes"][..],
            &["cancel", "b"],
            &["cancel", "--all", "--to", "01020000002"],
        ];
        commands.map(|command| {
            world
                .command(command)
                .text()
                .contains("has not run since the restore (shipped)")
        })
    };
    assert_eq!(warns(), [true; 3]);
    run(&world, 0, &[]);
    assert_eq!(warns(), [false; 3]);

    assert!(
        world
            .command(&["cancel", "b"])
            .text()
            .contains("newer than the backup")
    );
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    assert!(!world.command(&["cancel", "b"]).text().contains("can bring"));
}

#[test]
fn the_first_messages_are_cancelled_after_the_inbox_was_rebuilt_or_the_command_fails() {
    for has_reason in [true, false] {
        let world = World::new();
        let agent = world.start();
        run(&world, 0, &[line("a")]);
        wait("the outbox has the hold", || {
            world
                .rows("outbox", "SELECT reason FROM outbox")
                .contains("NEW_JOB")
        });
        agent.stop();
        if !has_reason {
            world
                .open("outbox")
                .execute("UPDATE outbox SET reason = NULL", [])
                .unwrap();
        }

        std::fs::remove_dir_all(world.path("state/inbox")).unwrap();
        world.exits(0, &["init"]);
        world.exits(0, &["adopt"]);
        run(&world, 0, &[line("a")]);

        let said = world.exits(i32::from(!has_reason), &["cancel", "--job", "shipped"]);
        assert_eq!(
            said.contains("it is unclear whether"),
            !has_reason,
            "{said}"
        );
        has(&world, if has_reason { "a=CANCELLED" } else { "a=HELD" });
    }
}
