//! A cursor either continues without a gap or is refused.

use super::{DAY_MS, age, events, get, run, send, summary, text};
use crate::support::{World, programs, wait};

#[test]
fn a_restore_invalidates_every_cursor_and_reuses_no_id() {
    let world = World::new();
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    let in_backup = send(&world, "a");
    run(&world, &["backup", &backup]);
    let after_backup = send(&world, "b");
    let before = events(&world);
    agent.stop();

    run(&world, &["restore", &backup]);
    let _agent = world.start();
    assert_eq!(
        [&in_backup, &after_backup, ""].map(|query| get(&world, query).0),
        [410, 410, 503]
    );
    run(&world, &["adopt"]);
    send(&world, "c");
    send(&world, "d");
    assert_eq!(
        [&in_backup, &after_backup, ""].map(|query| get(&world, query).0),
        [410, 410, 200]
    );
    assert_eq!(
        world
            .command(&["events", "--follow", &format!("--{after_backup}")])
            .code,
        1
    );
    let after = events(&world);
    assert_eq!(summary(&after), ["a SENT", "b SENT", "c SENT", "d SENT"]);
    assert_eq!(after[0], before[0]);
    assert_ne!(after[1]["id"], before[1]["id"]);
}

#[test]
fn a_rollback_that_the_agent_cannot_detect_invalidates_later_cursors() {
    let world = World::new();
    let shell = |script| {
        assert!(
            programs::command("sh")
                .args(["-ec", script])
                .current_dir(world.path(""))
                .status()
                .expect("sh runs")
                .success()
        );
    };
    shell("mkdir snapshot; cp -a state state-witness snapshot");
    let agent = world.start();
    let cursor = send(&world, "a");
    agent.stop();
    shell("rm -r state state-witness; mv snapshot/* .");
    let _agent = world.start();
    for key in ["a", "b", "c"] {
        assert_eq!(get(&world, &cursor).0, 410, "before {key}");
        send(&world, key);
    }
}

#[test]
fn retention_invalidates_only_cursors_that_missed_an_event() {
    let world = World::new();
    let _agent = world.start();
    let (behind, current) = (send(&world, "a"), send(&world, "b"));
    age(&world, 6);
    assert_eq!(events(&world).len(), 2);
    world.set_clock_off(8 * DAY_MS);
    wait("the agent deletes the events", || {
        get(&world, &behind).0 == 410
    });
    assert!(text(&get(&world, &behind).1["text"]).contains("[events] keep"));
    assert_eq!(
        world.ask("inbox", "SELECT count(dedup_key) FROM event"),
        Some(0)
    );
    send(&world, "c");
    assert_eq!(
        summary(
            get(&world, &current).1["events"]
                .as_array()
                .expect("a list")
        ),
        ["c SENT"]
    );
}
