//! What `enqueue --job` queues and holds.

use super::{HOUR, JOB, established, has, line, line_with, output, problems, run, status};
use crate::support::restic::Repository;
use crate::support::{World, side_by_side, wait};

#[test]
fn a_new_job_holds_its_messages_until_a_run_has_held_one() {
    let world = World::new();
    let _agent = world.start();
    let preview = world.exits(
        0,
        &[
            "enqueue",
            "--job",
            "shipped",
            "--dry-run",
            "--",
            "cat",
            &output(&world, &[line("a")]),
        ],
    );
    assert!(preview.contains("about a"), "{preview}");
    assert_eq!(world.rows("inbox", "SELECT name FROM v_job"), "");

    run(&world, 0, &[]);
    let said = run(&world, 0, &[line("a"), line("a"), line("b")]);
    assert!(
        said.contains("onceward release --job shipped")
            && said.contains("onceward cancel --job shipped"),
        "{said}"
    );
    run(&world, 0, &[line("a"), line("c")]);
    world.exits(
        0,
        &[
            "enqueue",
            "--job",
            "other",
            "--overdue",
            "1h",
            "--",
            "cat",
            &output(&world, &[line("d")]),
        ],
    );
    has(&world, "a=HELD b=HELD c=SENT d=HELD");

    world.exits(0, &["hold", "b"]);
    world.exits(0, &["release", "--job", "shipped"]);
    has(&world, "a=SENT b=HELD c=SENT d=HELD");
    world.exits(0, &["cancel", "--job", "other"]);
    world.exits(66, &["cancel", "--job", "typo"]);
    wait("the outbox has the results", || {
        world.rows("outbox", "SELECT status FROM outbox ORDER BY id")
            == "SENT\nPUBLISHED\nSENT\nCANCELLED"
    });
}

#[test]
fn a_killed_run_leaves_the_job_new() {
    side_by_side(["job-after-chunk", "job-before-record"], |point| {
        let world = World::new();
        let lines = Vec::from_iter((0..301).map(|number| line(&number.to_string())));
        let mut agent = world.start_with(&[("KILL_AT", point)]);
        run(&world, 69, &lines[..300]);
        agent.wait_for_end();

        let _agent = world.start();
        run(&world, 0, &lines);
        assert_eq!(world.count("HELD"), 301);
    });
}

#[test]
fn overlapping_first_runs_hold_everything() {
    let world = World::new();
    let _agent = world.start();
    let file = output(
        &world,
        &Vec::from_iter((0..600).map(|number| line(&number.to_string()))),
    );
    side_by_side(0..3, |_| {
        drop(world.exits(0, &[&JOB[..], &["cat", &file]].concat()))
    });
    assert_eq!(
        world.rows("inbox", "SELECT status, count(*) FROM inbox GROUP BY 1"),
        "HELD|600"
    );
}

#[test]
fn a_job_obeys_opt_outs_and_test_systems_and_queues_without_an_agent() {
    let world = World::new();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let test_system =
        "[agent]\nenvironment = 'test'\nallowed_recipients = ['01020000001', '01020000002']";
    world.write("onceward.toml", &settings.replace("[agent]", test_system));
    established(&world).stop();
    world.exits(0, &["suppress", "add", "010-2000-0002"]);

    run(
        &world,
        0,
        &[
            line("b"),
            line_with("c", "recipient", "01020000002"),
            line_with("d", "recipient", "01020000003"),
        ],
    );
    let _agent = world.start();
    has(&world, "a=SENT b=SENT c=SKIPPED d=SKIPPED");
}

#[test]
fn a_known_key_is_a_repeat_after_its_deadline_and_after_an_erasure() {
    let world = World::new();
    let _agent = established(&world);
    let lines = [
        line_with("b", "expires_at_ms", world.now_ms() + 600_000),
        line_with("a", "payload", "other"),
    ];
    assert!(run(&world, 0, &lines).contains("1 HELD"));
    has(&world, "a=SENT b=SENT a#=HELD");

    world.skip(HOUR);
    assert!(run(&world, 0, &lines).contains("0 new, 2 already known, 0 rejected"));
    world.exits(0, &["erase", "--to", "01020000001", "--yes"]);
    assert!(
        run(&world, 0, &[line_with("a", "payload", "third"), line("b")])
            .contains("0 new, 2 already known, 0 rejected")
    );
    assert_eq!(
        world.rows("inbox", "SELECT count(*), max(recipient) FROM inbox"),
        "3|"
    );
    assert_eq!(problems(&world), "");
}

#[test]
fn an_invalid_line_is_reported_once_and_keeps_its_key_free() {
    let world = World::new();
    let _agent = established(&world);
    let mut lines = vec![
        line_with("b", "recipient", ()),
        line_with("c", "dedup_key", ()),
        line("d"),
    ];
    assert!(run(&world, 0, &lines).contains("line 1: recipient"));
    assert_eq!(status(&world)["unused_input"].as_array().unwrap().len(), 2);

    world.exits(0, &["handled", "--unused"]);
    lines.reverse();
    assert!(!run(&world, 0, &lines).contains("recipient"));
    assert_eq!(problems(&world), "");

    lines.push(line_with("c", "dedup_key", ()));
    run(&world, 0, &lines);
    assert_eq!(
        problems(&world),
        "INPUT_UNUSED",
        "an equal line without a key is another event"
    );
    world.exits(0, &["handled", "--unused"]);

    run(&world, 0, &[line_with("e", "class", "NONE")]);
    assert_eq!(problems(&world), "INPUT_UNUSED");
    run(&world, 0, &[line("b"), line("e")]);
    has(&world, "a=SENT d=SENT b=SENT e=SENT");
    assert_eq!(problems(&world), "");
}

#[test]
fn a_query_without_a_period_fails_before_its_keys_expire() {
    let world = World::with("[retention]\nbodies = '1d'\nkeys = '10d'");
    let _agent = established(&world);
    world.skip(215 * HOUR);
    run(&world, 0, &[line("a")]);

    world.skip(2 * HOUR);
    assert!(run(&world, 1, &[line("b"), line("a")]).contains("narrow the query"));
    assert!(
        world
            .command(&["status"])
            .unwrapped()
            .contains("narrow the query")
    );
    has(&world, "a=SENT");
    run(&world, 0, &[line("b")]);
    has(&world, "a=SENT b=HELD");
}

#[test]
fn keys_that_expire_while_the_timer_stands_are_not_sent_again() {
    let world = World::with("[retention]\nbodies = '1d'\nkeys = '10d'");
    let _agent = established(&world);
    wait("the key is deleted", || {
        world.skip(11 * 24 * HOUR);
        world.exits(0, &["purge"]);
        world.count("SENT") == 0
    });
    assert!(run(&world, 0, &[line("a")]).contains("is new"));
    assert_eq!(world.count("HELD"), 1);
}

#[test]
fn every_run_holds_in_doubt_while_a_period_is_missing() {
    let world = World::new();
    let agent = established(&world);
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    run(&world, 0, &[line("b")]);
    has(&world, "a=SENT b=SENT");

    agent.kill();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    run(&world, 1, &[line("b")]);
    world.exits(0, &["adopt"]);
    assert!(
        world
            .exits(1, &["adopt", "--accounted", "--yes"])
            .contains("the job shipped")
    );

    run(&world, 0, &[line("a"), line("b")]);
    run(&world, 0, &[line("c"), line_with("e", "recipient", ())]);
    world.exits(0, &["adopt", "--accounted", "--yes"]);
    run(&world, 0, &[line("b"), line("d"), line("e")]);
    has(&world, "a=SENT b=HELD c=HELD d=SENT e=HELD");
    assert_eq!(
        world.rows(
            "inbox",
            "SELECT dedup_key FROM v_record WHERE in_doubt ORDER BY 1"
        ),
        "b\nc\ne"
    );
}

#[test]
#[ignore = "needs restic"]
fn a_run_of_known_lines_causes_no_upload() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    established(&world).stop();
    world.exits(0, &["backup", "--offsite"]);

    run(&world, 0, &[line("a")]);
    assert!(
        world
            .exits(0, &["backup", "--offsite"])
            .contains("Nothing has changed")
    );
}

#[test]
fn only_a_dry_run_names_the_key_of_a_damaged_line() {
    let world = World::with(super::output::NEUTRAL);
    let _agent = established(&world);
    let payload = serde_json::json!({"text": "Shipped.\\nTracking: 1"});
    let lines = [line("a"), line_with("ORDER:7", "payload", payload)];
    assert!(!run(&world, 0, &lines).contains("ORDER:7"));

    let file = output(&world, &lines);
    let dry_run = ["enqueue", "--job", "shipped", "--dry-run", "--", "cat"];
    let said = world.exits(0, &[&dry_run[..], &[&file]].concat());
    assert!(
        said.contains("line 2: payload: has damaged text") && said.contains("(key ORDER:7)"),
        "{said}"
    );
}

#[test]
fn raising_keys_after_their_deletion_lets_no_paused_query_send_again() {
    let world = World::with("[retention]\nbodies = '1d'\nkeys = '10d'");
    let _agent = established(&world);
    wait("the key is deleted", || {
        world.skip(11 * 24 * HOUR);
        world.exits(0, &["purge"]);
        world.count("SENT") == 0
    });

    world.configure("[retention]\nkeys = '3650d'");
    world.exits(0, &["reload"]);
    run(&world, 0, &[line("a")]);
    assert_eq!(world.count("HELD"), 1);
}
