//! Somebody leaves a syntax error in the settings while the agent runs.

use std::fs::Permissions;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::os::unix::process::CommandExt;

use super::edit;
use crate::support::{World, programs, side_by_side, wait};

const WARNING: &str = "Continuing with the valid settings";

/// Puts a template above `[listen]`, as in the settings of `init`.
fn add_template(world: &World, text: &str) {
    let template = format!("[[template]]\nname = 'ready'\ntext = {text}\n[listen]");
    edit(world, "[listen]", &template);
}

#[test]
fn the_brake_works_despite_a_syntax_error() {
    let texts = [r#""Your "order" is ready""#, r#""Ready"#, r#""""Ready"#];
    side_by_side(texts, |text| {
        let world = World::new();
        let agent = world.start();
        add_template(&world, text);

        let backup = world.path("backup").display().to_string();
        let enqueue = "enqueue --kind K --payload {} --key";
        for command in [
            "pause",
            "suppress add 01020000001",
            &format!("{enqueue} stopped --to 01020000001"),
            &format!("{enqueue} wanted --to 01020000002"),
            "queue",
            &format!("backup {backup}"),
        ] {
            let said = world.exits(0, &Vec::from_iter(command.split(' ')));
            assert!(
                said.contains("is not valid TOML") && said.contains(WARNING),
                "{command}: {said}"
            );
        }
        assert!(world.command(&["status"]).out.contains("paused"));
        assert!(world.vendor.ledger().all().is_empty());

        world.exits(0, &["resume"]);
        wait("only the wanted message is sent", || {
            world.rows("inbox", "SELECT dedup_key, status FROM inbox ORDER BY id")
                == "stopped|SKIPPED\nwanted|SENT"
        });

        world.exits(78, &["reload"]);
        wait("the refused reload is a problem", || {
            let status = world.command(&["status", "--json"]);
            status.out.contains("SETTINGS_INVALID")
        });

        // As with an unknown key, a query needs no agent, but an action does.
        agent.stop();
        world.exits(0, &["show", "wanted"]);
        assert!(world.exits(78, &["pause"]).contains("Fix the settings"));
    });
}

#[test]
fn an_unreadable_path_is_not_guessed() {
    for (old, new) in [("'state'", "'state"), ("[listen]", "[listen")] {
        let world = World::new();
        edit(&world, old, new);

        let said = world.exits(78, &["pause"]);
        assert!(said.contains("systemctl stop onceward"), "{said}");
    }
}

#[test]
#[ignore = "needs root"]
fn a_member_of_the_group_can_pause_despite_a_syntax_error() {
    programs::require_root();
    let world = World::new();
    let _agent = world.start();
    add_template(&world, r#""""Ready"#);

    // The member can reach the program, the settings and the socket, but not the state.
    let mut copy = programs::command("cp");
    copy.arg(programs::onceward()).arg(world.path("onceward"));
    assert!(copy.status().expect("it runs").success());
    for (name, mode) in [("", 0o755), ("onceward.toml", 0o640), ("state", 0o700)] {
        std::fs::set_permissions(world.path(name), Permissions::from_mode(mode)).expect("set");
    }
    let group = world.path("socket").metadata().expect("a socket").gid();

    let output = programs::command(world.path("onceward"))
        .args(["pause", "--config"])
        .arg(world.path("onceward.toml"))
        .uid(65_534)
        .gid(group)
        .output()
        .expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && said.contains(WARNING), "{said}");

    let paused = "SELECT name FROM destination WHERE paused_at_ms IS NOT NULL";
    assert_eq!(world.rows("inbox", paused), "ALL");
}

/// Exit code 65 would tell an application to give its message up.
#[test]
fn without_an_agent_a_broken_section_is_not_blamed_on_the_message() {
    let world = World::new();
    add_template(&world, r#""Ready"#);

    let command = "enqueue --kind K --key it --to 01020000001 --template ready";
    world.exits(78, &Vec::from_iter(command.split(' ')));
}

#[test]
fn a_dry_run_says_that_it_has_not_tested_invalid_settings() {
    let world = World::new();
    let line = r#"{"dedup_key": "a", "kind": "K", "recipient": "01020000001", "payload": {}}"#;
    world.write("lines", line);
    let file = format!("enqueue --dry-run {}", world.path("lines").display());
    let flags = "enqueue --dry-run --key a --kind K --to 01020000001 --payload {}";
    let dry_runs = || [&file, flags].map(|line| world.exits(0, &Vec::from_iter(line.split(' '))));

    let agent = world.start();
    for said in dry_runs() {
        assert!(!said.contains("has not tested"), "{said}");
    }

    world.configure("body = '{{ text'");
    for said in dry_runs() {
        assert!(
            said.contains("has not tested it, and shows no request"),
            "{said}"
        );
        assert!(
            said.contains("the running agent's older settings"),
            "{said}"
        );
    }

    agent.stop();
    for said in dry_runs() {
        assert!(said.contains("the agent cannot start"), "{said}");
    }
}
