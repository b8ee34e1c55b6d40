//! What an agent in a container needs. `packaging/test-container` has a real engine.

use std::process::Command;

use crate::support::World;

#[test]
fn the_health_check_fails_unless_the_agent_runs_and_may_send() {
    let world = World::new();
    assert!(
        world
            .exits(1, &["status", "--check"])
            .contains("not running")
    );

    let agent = world.start();
    world.faults(&["status=503"]);
    world.insert("a");
    assert_eq!(world.exits(0, &["status", "--check"]), "");

    for scope in [&[][..], &["gateway"]] {
        world.exits(0, &[&["pause"], scope].concat());
        assert!(world.exits(1, &["status", "--check"]).contains("paused"));
        world.exits(0, &[&["resume"], scope].concat());
    }
    agent.stop();

    std::fs::remove_dir_all(world.path("state-witness")).unwrap();
    let _agent = world.start();
    assert!(world.exits(1, &["status", "--check"]).contains("suspended"));
    world.exits(0, &["adopt"]);
    world.exits(0, &["status", "--check"]);
}

/// The program as a user runs it, for whom not every state is a trial.
fn for_real(world: &World, command: &str) -> Command {
    let mut program = world.program(&[command]);
    program
        .env_remove("ONCEWARD_TRIAL_STATE")
        .env_remove("TMPDIR");
    program
}

#[track_caller]
fn exits_for_real(world: &World, code: i32, command: &str) -> String {
    let done = for_real(world, command).output().unwrap();
    let said = String::from_utf8([done.stdout, done.stderr].concat()).unwrap();
    assert_eq!(done.status.code(), Some(code), "{said}");
    said
}

#[test]
fn a_state_in_memory_is_refused_unless_it_is_a_trial() {
    let mut world = World::new();
    world.folder = tempfile::tempdir_in("/dev/shm").unwrap();
    world.configure("");
    world.write("steady", "1");
    // The mock vendor in a temporary folder, as in the demo.
    let mut trial = for_real(&world, "run");
    trial.env("TMPDIR", "/dev/shm");

    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    let state = world.path("state").display().to_string();
    world.write(
        "onceward.toml",
        &settings.replace("'state'", &format!("'{state}'")),
    );

    for (code, command) in [(0, "init"), (78, "run"), (1, "check")] {
        let said = exits_for_real(&world, code, command);
        let said = Vec::from_iter(said.split_whitespace()).join(" ");
        assert!(
            said.contains(":2: [agent].state_dir must be on lasting storage"),
            "{said}"
        );
        assert!(said.contains(&format!("{state} is on tmpfs")), "{said}");
    }
    let warning = format!("Warning: {state}-witness is on tmpfs");
    assert!(exits_for_real(&world, 0, "init").contains(&warning));

    let id = world.insert("kept");
    let agent = world.spawn(trial);
    world.ends(&id, "SENT", 1);
    assert!(!agent.log().contains("Mount a volume"));
}

#[test]
fn an_agent_with_a_lost_witness_in_memory_runs_and_names_the_cause() {
    let world = World::new();
    let memory = tempfile::tempdir_in("/dev/shm").unwrap();
    std::fs::remove_dir_all(world.path("state-witness")).unwrap();
    std::os::unix::fs::symlink(&memory, world.path("state-witness")).unwrap();

    let _agent = world.start();
    let said = world.exits(1, &["status", "--check"]);
    assert!(said.contains("state-witness is on tmpfs"), "{said}");
}

#[test]
fn init_warns_if_the_witness_has_outlasted_the_databases() {
    let world = World::new();
    assert!(!world.exits(0, &["init"]).contains("sent again"));

    std::fs::remove_dir_all(world.path("state")).unwrap();
    assert!(
        world
            .exits(0, &["init"])
            .contains("already sent could be sent again")
    );
}
