//! Lines with an `action`.

use serde_json::{Value, json};

use super::{HOUR, JOB, established, has, line, line_with, output, problems, run, status};
use crate::support::{World, programs, side_by_side, wait};

fn cancel(key: &str) -> Value {
    json!({"action": "cancel", "dedup_key": key})
}

fn reminder(world: &World, key: &str) -> Value {
    line_with(key, "not_before_ms", world.now_ms() + 3_600_000)
}

fn dry_run(world: &World, lines: &[Value]) -> String {
    let file = output(world, lines);
    world.exits(
        0,
        &[
            "enqueue",
            "--job",
            "shipped",
            "--dry-run",
            "--",
            "cat",
            &file,
        ],
    )
}

fn accepted(world: &World) -> u64 {
    world.vendor.ledger().totals().accepted
}

#[test]
fn a_cancellation_stops_a_message_and_its_correction_and_is_written_once() {
    let world = World::new();
    let agent = established(&world);
    let correction = line_with("b", "payload", "corrected");
    run(&world, 0, &[reminder(&world, "b"), correction.clone()]);
    has(&world, "a=SENT b=HELD b#=HELD");

    let with_other_fields =
        json!({"action": "cancel", "dedup_key": "b", "kind": 7, "unknown": null});
    let lines = [
        line("b"),
        correction,
        with_other_fields,
        cancel("a"),
        cancel("nobody"),
    ];
    let preview = dry_run(&world, &lines);
    assert!(
        preview.contains("b: would be cancelled") && preview.contains("a: too late"),
        "{preview}"
    );
    has(&world, "a=SENT b=HELD b#=HELD");

    let said = run(&world, 0, &lines);
    assert!(
        said.contains("3 keys: 2 messages cancelled, 1 too late"),
        "{said}"
    );
    has(&world, "a=SENT b=CANCELLED b#=CANCELLED");
    assert_eq!(world.rows("inbox", "SELECT count(*) FROM v_attention"), "0");
    assert_eq!(problems(&world), "");

    let history = || {
        let sql = "SELECT change, (SELECT count(*) FROM audit), (SELECT count(*) FROM fact), (SELECT count(*) FROM request) FROM turn";
        world.rows("inbox", sql)
    };
    let before = history();
    assert!(run(&world, 0, &lines).contains("0 messages cancelled, 0 too late"));
    assert_eq!(history(), before);

    run(&world, 0, &[line("nobody")]);
    has(&world, "a=SENT b=CANCELLED b#=CANCELLED nobody=SENT");
    assert!(!agent.log().contains("matches no"));
}

#[test]
fn a_cancelled_failure_is_not_resent_and_a_waiting_copy_is_stopped() {
    let world = World::new();
    let _agent = established(&world);
    world.faults(&["status=400"]);
    run(&world, 0, &[line("b"), line("c")]);
    has(&world, "a=SENT b=FAILED c=FAILED");

    world.exits(0, &["pause", "gateway"]);
    world.exits(0, &["resend", "c"]);
    run(&world, 0, &[cancel("b"), cancel("c")]);
    assert!(
        world
            .exits(1, &["resend", "b"])
            .contains("it was cancelled")
    );
    has(&world, "a=SENT b=FAILED c=FAILED c#=CANCELLED");
}

#[test]
fn no_kill_lets_a_new_message_go_that_its_run_cancels() {
    side_by_side(["job-after-chunk", "job-before-record"], |point| {
        let world = World::new();
        established(&world).stop();
        let mut agent = world.start_with(&[("KILL_AT", point)]);
        run(&world, 69, &[line("b"), cancel("b")]);
        agent.wait_for_end();
        has(&world, "a=SENT b=CANCELLED");

        let _agent = world.start();
        run(&world, 0, &[line("c")]);
        has(&world, "a=SENT b=CANCELLED c=SENT");
        assert_eq!(accepted(&world), 2);
    });
}

#[test]
fn a_first_run_cancels_and_the_job_stays_new_until_it_has_held_a_message() {
    let world = World::new();
    world.insert_with("of a script", &[]);
    let lines = [cancel("a"), line("a"), cancel("of a script")];
    assert!(!dry_run(&world, &lines).contains("about a"));

    // No agent has ingested the script's message yet.
    assert!(run(&world, 0, &lines).contains("2 messages cancelled"));
    let _agent = world.start();
    assert!(run(&world, 0, &[line("b"), line("c"), cancel("c")]).contains("1 message is HELD"));
    has(
        &world,
        "of a script=CANCELLED a=CANCELLED c=CANCELLED b=HELD",
    );

    wait("the outbox has the results", || {
        world.rows(
            "outbox",
            "SELECT count(*) FROM outbox WHERE status = 'CANCELLED'",
        ) == "3"
    });
    world.exits(0, &["check", "--ledger"]);
    assert_eq!(accepted(&world), 0);
}

#[test]
fn other_content_for_a_cancelled_key_is_unused_input_on_any_route() {
    side_by_side(["", "on_conflict = 'keep_first'"], |rule| {
        let world = World::new();
        let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
        world.write(
            "onceward.toml",
            &settings.replace("kind = '*'", &format!("kind = '*'\n{rule}")),
        );
        let _agent = established(&world);

        let mut lines = vec![line("b"), cancel("b"), line_with("b", "payload", "second")];
        assert!(run(&world, 0, &lines).contains("line 3: dedup_key"));
        run(&world, 0, &lines);
        assert_eq!(status(&world)["unused_input"][0]["dedup_key"], "b");

        world.exits(0, &["handled", "b"]);
        run(&world, 0, &lines);
        assert_eq!(problems(&world), "");

        lines.push(line_with("b", "payload", "third"));
        run(&world, 0, &lines);
        assert_eq!(problems(&world), "INPUT_UNUSED");
        has(&world, "a=SENT b=CANCELLED");
    });
}

#[test]
fn an_empty_action_is_a_message_and_any_other_is_invalid_even_for_a_known_key() {
    let world = World::new();
    let _agent = established(&world);
    run(
        &world,
        0,
        &[line_with("b", "action", ()), line_with("c", "action", "")],
    );
    has(&world, "a=SENT b=SENT c=SENT");

    for action in [json!("reschedule"), json!("CANCEL"), json!(0)] {
        let said = run(&world, 0, &[line_with("a", "action", action)]);
        assert!(said.contains("0 already known, 1 rejected"), "{said}");
        let cause = status(&world)["unused_input"][0]["cause"].to_string();
        assert!(cause.contains("cancel it and use a new key"), "{cause}");

        run(&world, 0, &[]);
        assert_eq!(problems(&world), "");
    }

    let mut without_number = line_with("d", "action", ());
    without_number["recipient"] = Value::Null;
    let lines = [
        json!({"action": "cancel"}),
        json!({"action": "cancel", "dedup_key": 7}),
        cancel(""),
        without_number,
    ];
    let said = run(&world, 0, &lines);
    assert_eq!(said.matches(": dedup_key").count(), 3, "{said}");
    assert!(said.contains("line 4: recipient"), "{said}");

    let file = output(&world, &[line_with("e", "action", ())]);
    assert!(world.exits(65, &["enqueue", &file]).contains("action"));
}

#[test]
fn a_cancellation_does_not_count_for_the_expiry_of_keys_and_outlasts_that_failure() {
    let world = World::with("[retention]\nbodies = '1d'\nkeys = '10d'");
    let _agent = established(&world);
    world.skip(217 * HOUR);
    run(&world, 0, &[cancel("a"), reminder(&world, "b")]);
    has(&world, "a=SENT b=PENDING");

    let said = run(&world, 1, &[line("a"), cancel("b")]);
    assert!(said.contains("has still cancelled 1 message"), "{said}");
    has(&world, "a=SENT b=CANCELLED");
}

#[test]
fn a_known_key_hides_no_misspelt_action_and_no_broken_line() {
    let world = World::new();
    let _agent = established(&world);

    for (line, cause) in [
        (r#"{"Action": "cancel", "dedup_key": "a"}"#, "Action"),
        (r#"{"acton": "cancel", "dedup_key": "a"}"#, "acton"),
        (
            r#"{"action": "cancel", "action": null, "dedup_key": "a"}"#,
            "appears twice",
        ),
        (
            r#"{"action": null, "dedup_key": "a", "payload": {"text": "it\'s"}}"#,
            "invalid escape",
        ),
    ] {
        let file = output(&world, &[]);
        world.write("output", line);
        let said = world.exits(0, &[&JOB[..], &["cat", &file]].concat());

        assert!(
            said.contains("1 rejected") && said.contains(cause),
            "{said}"
        );
        assert_eq!(status(&world)["unused_input"][0]["dedup_key"], "a");
        run(&world, 0, &[]);
    }
}

#[test]
fn an_invalid_message_that_is_cancelled_needs_no_attention() {
    let world = World::new();
    let _agent = established(&world);

    let late = line_with("b", "expires_at_ms", world.now_ms() - 1_000);
    let malformed = line_with("c", "recipient", ());
    let said = run(&world, 0, &[late, malformed, cancel("b"), cancel("c")]);

    assert!(said.contains("0 rejected"), "{said}");
    assert_eq!(problems(&world), "");
}

#[test]
#[ignore = "needs root"]
fn cancellations_apply_while_the_disk_is_low() {
    struct Mount<'a>(&'a World);
    impl Drop for Mount<'_> {
        fn drop(&mut self) {
            let _ = programs::command("umount")
                .arg("--lazy")
                .arg(self.0.path("state"))
                .status();
        }
    }

    programs::require_root();
    let world = World::new();
    std::fs::remove_dir_all(world.path("state-witness")).unwrap();
    let mut mount = programs::command("mount");
    mount.args(["-t", "tmpfs", "-o", "size=80m", "tmpfs"]);
    assert!(mount.arg(world.path("state")).status().unwrap().success());
    let _mount = Mount(&world);
    world.exits(0, &["init"]);

    let _agent = established(&world);
    run(&world, 0, &[reminder(&world, "b"), reminder(&world, "c")]);
    std::fs::write(world.path("state/filler"), vec![1; 20 << 20]).unwrap();

    run(&world, 0, &[cancel("b")]);
    run(&world, 75, &[line("d"), cancel("c")]);
    has(&world, "a=SENT b=CANCELLED c=CANCELLED");
}

#[test]
fn a_mysql_url_as_a_source_is_answered_with_the_page_for_jobs() {
    for scheme in ["mysql", "mariadb", "jdbc:mariadb", "mysql+pymysql"] {
        let world = World::new();
        let url = format!("{scheme}://shop:hunter2@127.0.0.1:1/shop");
        let mut answers = vec![
            world.exits(66, &["source", "add", "shop", &url]),
            world.exits(66, &["source", "add", "shop", &url, "--follow"]),
        ];
        world.configure(&format!("[[source]]\nname = 'shop'\nurl = '{url}'"));
        answers.push(world.command(&["check"]).unwrapped());

        for said in answers {
            assert!(
                said.contains("docs/developers/mysql.md") && !said.contains("hunter2"),
                "{said}"
            );
        }
    }
}
