//! Failed runs, overdue jobs and gaps.

use super::{HOUR, JOB, established, has, line, output, problems, run, status};
use crate::support::{World, side_by_side, wait};

#[test]
fn a_failed_program_queues_nothing_and_none_of_its_words_are_stored() {
    let world = World::new();
    let _agent = established(&world);
    let file = output(&world, &[line("b")]);
    for (script, overdue, cause) in [
        ("exit 3", "15m", "exited with 3"),
        ("kill -9 $$", "15m", "by a signal"),
        (
            "echo 'ERROR 1054 (42S22) at line 1' >&2",
            "15m",
            "SQL error",
        ),
        (
            "yes",
            "15m",
            "more than 64 MiB, so it needs the steps in docs/developers/mysql.md#above-the-limit",
        ),
        ("sleep 600 &", "1s", "did not finish"),
    ] {
        let script = format!("cat {file}; echo hunter2 >&2; {script}");
        world.exits(
            1,
            &[&JOB[..4], &[overdue, "--", "sh", "-c", &script]].concat(),
        );
        assert!(
            world
                .rows("inbox", "SELECT failure FROM v_job")
                .contains(cause),
            "{script}"
        );
        assert_eq!(problems(&world), "JOB_FAILED");
    }
    world.exits(1, &[&JOB[..], &["/no/hunter2"]].concat());
    has(&world, "a=SENT");
    for file in ["inbox.db", "inbox.db-wal"] {
        let bytes = std::fs::read(world.path(&format!("state/inbox/{file}"))).unwrap();
        assert!(!String::from_utf8_lossy(&bytes).contains("hunter2"));
    }

    assert!(
        world
            .exits(0, &[&JOB[..], &["sh", "-c", "echo a warning >&2"]].concat())
            .contains("a warning")
    );
    assert_eq!(problems(&world), "");
}

#[test]
fn a_file_is_never_taken_for_a_program() {
    let world = World::new();
    let file = output(&world, &[line("a")]);
    world.exits(64, &[&JOB[..5], &[&file]].concat());
    world.exits(64, &["enqueue", "--job", "shipped", "--", "true"]);
    world.exits(64, &["enqueue", "--", "cat", &file]);
    assert!(world.exits(0, &["enqueue", "--", &file]).contains("1 new"));
}

#[test]
fn a_job_is_overdue_until_it_succeeds_or_is_removed() {
    let world = World::new();
    let agent = established(&world);
    world.set_clock_off(-86_400_000);
    world.skip(HOUR);
    wait("SQL shows it", || {
        world.rows("inbox", "SELECT state FROM v_job") == "OVERDUE"
    });
    agent.stop();
    let _agent = world.start();
    assert_eq!(problems(&world), "JOB_OVERDUE");

    run(&world, 0, &[line("a")]);
    assert_eq!(problems(&world), "");
    let job = &status(&world)["jobs"][0];
    assert_ne!(job["last_success_ms"], job["last_new_message_ms"]);
    assert!(
        world
            .exits(0, &["metrics"])
            .contains("onceward_job_success_age_seconds{name=\"shipped\"}")
    );

    world.skip(HOUR);
    world.exits(0, &["source", "remove", "--job", "shipped"]);
    assert_eq!(problems(&world), "");
    run(&world, 0, &[line("a"), line("b")]);
    has(&world, "a=SENT b=HELD");
}

#[test]
fn a_server_that_was_off_catches_up_and_reports_the_gap() {
    let world = World::new();
    established(&world).stop();
    world.skip(96 * HOUR);
    let _agent = world.start();
    assert_eq!(problems(&world), "");

    assert!(run(&world, 0, &[line("a")]).contains("first successful run in 4 d"));
    world.skip(13 * HOUR);
    run(&world, 0, &[]);
    assert_eq!(problems(&world), "JOB_GAP");
    world.skip(13 * HOUR);
    run(&world, 0, &[]);
    assert_eq!(problems(&world), "");
}

#[test]
fn each_alert_for_a_broken_job_says_that_its_messages_still_go() {
    let languages = [
        ("en", "still go, even if they were cancelled meanwhile"),
        ("ko", "취소되었더라도 그대로 발송됩니다"),
    ];
    side_by_side(languages, |(language, warning)| {
        let world = World::new();
        let file = world.path("alerts");
        world.configure(&format!(
            "[alert]\ninterval = '1s'\nlanguage = '{language}'\ncommand = ['/bin/sh', '-c', 'cat >> {}']",
            file.display()
        ));
        let warns = |what: &str| {
            world.hurry(what, || {
                std::fs::read_to_string(&file).is_ok_and(|alerts| alerts.contains(warning))
            });
        };

        let _agent = established(&world);
        world.skip(HOUR);
        warns("the alert for the overdue job");
        assert_eq!(problems(&world), "JOB_OVERDUE");

        world.write("alerts", "");
        world.exits(1, &[&JOB[..], &["false"]].concat());
        warns("the alert for the failed job");
    });
}
