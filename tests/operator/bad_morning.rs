//! What `status`, `show`, `reload` and the alerts say when several things are wrong at once.

use std::time::Duration;

use crate::support::{World, wait};

const NEUTRAL: &str =
    "payload = 'neutral'\nbody = '{\"to\": {{ recipient }}, \"text\": {{ text }}}'";
const GRADE: (&str, &str) = ("payload", r#"'{"template": "grade"}'"#);

/// Settings whose hook appends to the file `alerts`, but fails until the file `works` exists.
fn with_hook(world: &World, more: &str) {
    let script = format!(
        "cd {} && test -e works && cat >> alerts",
        world.path("").display()
    );
    world.configure(&format!(
        "{NEUTRAL}\n[alert]\ndisk_free = '0'\ncommand = ['/bin/sh', '-c', '{script}']\n{more}"
    ));
}

fn alerts(world: &World) -> String {
    std::fs::read_to_string(world.path("alerts")).unwrap_or_default()
}

fn insert_text(world: &World, key: &str, text: &str) -> String {
    world.insert_with(key, &[("payload", &format!("'{{\"text\": \"{text}\"}}'"))])
}

fn refuse(world: &World, key: &str) {
    let line = format!(
        r#"{{"dedup_key": "{key}", "kind": "SHIPPED", "recipient": "12", "payload": {{"text": "Hi"}}}}"#
    );
    world.write("refused.jsonl", &line);
    world.exits(
        65,
        &["enqueue", world.path("refused.jsonl").to_str().unwrap()],
    );
}

#[test]
fn seven_problems_fit_on_one_screen_and_each_has_a_command_that_works() {
    let world = World::with(NEUTRAL);
    let _agent = world.start();

    world.faults(&["status=500"]);
    let unknown = insert_text(&world, "unknown", "Hi");
    world.ends(&unknown, "ERROR", 1);
    world.faults(&[]);
    world.ends(&insert_text(&world, "order", "Dear Bob"), "SENT", 1);
    insert_text(&world, "order", "Dear Robert");
    world.insert_with("grade:1", &[GRADE]);
    world.insert_with("grade:2", &[GRADE]);
    refuse(&world, "SHIPPED:2");
    world.exits(
        1,
        &[
            "enqueue",
            "--job",
            "shipped",
            "--overdue",
            "15m",
            "--",
            "false",
        ],
    );
    world.exits(0, &["pause"]);
    wait("all have arrived", || {
        world.count("PARKED") == 2 && world.count("HELD") == 1
    });

    // A command is never wrapped, and the service's own commands name no settings file.
    let option = format!(" --config {}", world.path("onceward.toml").display());
    let status = world.exits(0, &["status"]).replace(&option, "");
    let (top, _tables) = status.split_once("\nDESTINATION").unwrap();
    let commands = Vec::from_iter(
        top.lines()
            .map(str::trim)
            .filter(|line| line.starts_with("onceward ")),
    );
    assert!(
        commands.len() >= 6 && top.contains("with --dry-run"),
        "{top}"
    );
    assert!(top.lines().count() <= 24, "{top}");
    assert!(top.lines().all(|line| line.chars().count() <= 80), "{top}");
    assert!(!top.contains("onceward status"), "{top}");

    for (headline, command) in [
        (
            "1 message has an unknown outcome",
            format!("onceward show {unknown}"),
        ),
        (
            "2 messages are parked",
            "onceward queue --state PARKED".into(),
        ),
        (
            "1 message could not be queued",
            "onceward queue --trouble".into(),
        ),
    ] {
        let after = top
            .split_once(headline)
            .unwrap_or_else(|| panic!("{top}"))
            .1;
        assert_eq!(
            after.lines().nth(1).map(str::trim),
            Some(&*command),
            "{top}"
        );
        world.exits(0, &Vec::from_iter(command.split(' ').skip(1)));
    }

    assert!(
        world
            .exits(0, &["queue", "--trouble"])
            .contains("SHIPPED:2")
    );
    let shown = world.command(&["show", "SHIPPED:2"]);
    assert_eq!(shown.code, world.command(&["show", "never-seen"]).code);
    assert!(shown.text().contains("could not be queued") && shown.text().contains("recipient"));
}

#[test]
fn reload_names_the_parked_messages_that_can_go_and_sends_none() {
    let world = World::with(NEUTRAL);
    let _agent = world.start();
    let mended = world.insert_with("grade", &[GRADE]);
    let other = world.insert_with("other", &[("payload", r#"'{"template": "other"}'"#)]);
    wait("both are parked", || world.count("PARKED") == 2);
    assert!(!world.exits(0, &["reload"]).contains("parked"));

    world.configure(&format!(
        "{NEUTRAL}\n[[template]]\nname = 'grade'\ntext = 'You are Gold.'"
    ));
    let said = world.exits(0, &["reload"]);
    let (_, command) = said
        .split_once("can be sent now: onceward ")
        .unwrap_or_else(|| panic!("{said}"));
    assert_eq!(world.count("PARKED"), 2);

    world.exits(0, &Vec::from_iter(command.split_whitespace()));
    world.ends(&mended, "SENT", 1);
    assert_eq!(world.status(&other), "PARKED");
}

#[test]
fn an_alert_that_has_waited_counts_its_messages_again() {
    let world = World::new();
    with_hook(&world, "");
    let agent = world.start();

    let ids = ["a", "b", "c"].map(|key| world.insert_with(key, &[GRADE]));
    world.ends(&insert_text(&world, "order", "Dear Bob"), "SENT", 1);
    insert_text(&world, "order", "Dear Robert");
    world.hurry("the log has both", || {
        agent.log().contains("3 messages for gateway are parked")
            && agent.log().contains("is on hold")
    });
    world.hurry("the hook has failed", || {
        agent.log().contains("will be retried")
    });

    world.exits(0, &["cancel", &ids[0], &ids[1]]);
    world.exits(0, &["cancel", "--all", "--state", "HELD"]);
    agent.stop();
    world.write("works", "");
    let _agent = world.start();

    world.hurry("the alert", || alerts(&world).contains("parked"));
    world.skip(Duration::from_secs(10));
    let text = alerts(&world);
    assert!(
        text.starts_with(
            "1 message for gateway is parked. The settings have no template \"grade\""
        ),
        "{text}"
    );
    assert!(
        text.contains(&format!(", run `onceward show {}`\n", ids[2])),
        "{text}"
    );
    assert!(!text.contains("on hold"), "{text}");
}

#[test]
fn a_waiting_alert_survives_the_renaming_of_its_destination() {
    let world = World::new();
    with_hook(&world, "");
    let agent = world.start();
    world.insert_with("a", &[GRADE]);
    world.hurry("the hook has failed", || {
        agent.log().contains("will be retried")
    });
    agent.stop();

    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write("onceward.toml", &settings.replace("gateway", "other"));
    world.write("works", "");
    let _agent = world.start();

    world.hurry("the alert", || {
        alerts(&world).contains("1 message for other is parked")
    });
}

#[test]
fn an_alert_ends_with_the_pages_address_unless_nothing_is_to_do() {
    let world = World::new();
    world.write("works", "");
    with_hook(&world, "");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let listen = format!(
        "[listen]\nhttp = '{}'\npublic_url = 'https://messages.example'",
        crate::support::ports::reserve()
    );
    world.write("onceward.toml", &settings.replacen("[listen]", &listen, 1));
    let _agent = world.start();

    world.insert_with("a", &[GRADE]);
    world.hurry("the alert", || {
        alerts(&world).ends_with(": https://messages.example/\n")
    });
    assert!(!alerts(&world).contains("`onceward"));

    world.write("alerts", "");
    world.exits(0, &["check", "--alerts"]);
    let test = alerts(&world);
    assert!(
        test.starts_with("This is a test alert") && !test.contains(['`', '/']),
        "{test}"
    );
}

#[test]
fn several_alerts_keep_their_own_commands_and_an_old_pending_one_keeps_its_count() {
    let world = World::new();
    with_hook(&world, "");
    world.write("works", "");
    let history = r#"{"seen": 0, "known": {"FAILED at gateway, status 400": {"told_ms": null, "untold": 2, "lasts": false},
                      "gateway is closed": {"told_ms": 1, "untold": 0, "lasts": true}}}"#;
    let insert = "INSERT INTO meta (key, value) VALUES ('alerts command', ?1)";
    world.open("inbox").execute(insert, [history]).unwrap();
    let id = world.insert_with("a", &[GRADE]);
    world.exits(0, &["pause"]); // ingests it before the agent's first round of alerts

    let _agent = world.start();
    world.hurry("both alerts", || {
        alerts(&world).contains("is parked") && alerts(&world).contains("upgrade")
    });
    world.skip(Duration::from_secs(120));
    let text = alerts(&world);
    assert!(
        text.contains(&format!("Run `onceward show {id}`\n")),
        "{text}"
    );
    assert!(
        text.contains("2 messages got into trouble before the upgrade"),
        "{text}"
    );
    assert!(!text.contains("Resolved"), "{text}");
}

#[test]
fn leaving_out_lists_is_no_filter_that_replaces_a_confirmation() {
    let world = World::new();
    world.insert("a");
    world.exits(64, &["cancel", "--all", "--no-lists"]);
    assert_eq!(world.count("CANCELLED"), 0);
}

#[test]
fn the_advice_on_a_missing_period_omits_nothing_that_status_lists() {
    let world = World::new();
    std::fs::remove_file(world.path("state-witness/witness")).unwrap();
    world.exits(0, &["adopt"]);
    let _agent = world.start();

    let status = world.command(&["status"]).unwrapped();
    let check = world.command(&["check"]).unwrapped();
    for step in [
        "opt-outs",
        "uploads",
        "cancellations",
        "erasures",
        "--accounted",
    ] {
        assert!(status.contains(step), "{step}: {status}");
        assert!(check.contains(step), "{step}: {check}");
    }
    assert!(check.contains("steps in `onceward status`"), "{check}");
}

#[test]
fn alerts_agree_in_number_and_give_one_instruction() {
    let world = World::new();
    with_hook(&world, "");
    world.faults(&["status=400"]);
    std::fs::create_dir(world.path("jobs")).unwrap();
    world.write("jobs/shipped.sql", "");
    let _agent = world.start();

    insert_text(&world, "a", "Hi");
    insert_text(&world, "b", "Hi");
    wait("both are rejected", || world.count("FAILED") == 2);
    refuse(&world, "SHIPPED:2");
    let job = "enqueue --job shipped --overdue 15m -- false";
    world.exits(1, &Vec::from_iter(job.split(' ')));
    world.write("works", "");
    world.hurry("all three alerts", || {
        ["rejected", "could not be queued", "journalctl"]
            .iter()
            .all(|part| alerts(&world).contains(part))
    });

    world.exits(0, &["handled", "--unused"]);
    world.skip(Duration::from_secs(60));
    world.hurry("the end", || alerts(&world).contains("Resolved"));
    let text = alerts(&world);
    assert!(text.contains("were rejected. They will not be"), "{text}");
    assert!(!text.contains("--dry-run"), "{text}");
    assert!(text.contains("input no longer needs attention"), "{text}");
}

#[test]
fn missing_settings_advise_a_restore_and_another_missing_file_does_not() {
    const ADVICE: &str = "do not run `init`";
    let world = World::new();
    let send = ["send", "no-such.csv", "--batch=flu", "--text=Hi", "--yes"];
    let trouble = || world.command(&["queue", "--trouble"]).text();

    assert!(trouble().contains("No message needs attention"));
    assert!(!world.exits(66, &send).contains(ADVICE));
    assert!(
        !trouble().contains("No message needs attention"),
        "the refused input does"
    );

    std::fs::remove_file(world.path("onceward.toml")).expect("removed");
    for command in ["status", "run", "check", "reload"] {
        let said = world.command(&[command]).unwrapped();
        assert_eq!(said.matches(ADVICE).count(), 1, "{said}");
    }
}
