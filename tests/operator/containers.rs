//! What an agent in a container needs. `packaging/test-container` has a real engine.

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

#[test]
fn folders_in_memory_are_named_but_fail_nothing() {
    let world = World::new();
    let trial = [
        world.exits(0, &["init"]),
        world.command(&["check"]).text(),
        world.start().log(),
    ];
    assert!(!trial.concat().contains("Mount a volume"));

    let memory = tempfile::tempdir_in("/dev/shm").unwrap();
    let state = memory.path().join("state").display().to_string();
    let settings = std::fs::read_to_string(world.path("onceward.toml")).unwrap();
    world.write(
        "onceward.toml",
        &settings.replace("'state'", &format!("'{state}'")),
    );

    let initialised = world.exits(0, &["init"]);
    let agent = world.spawn(world.program(&["run"]));
    crate::support::wait("it is ready", || agent.log().contains("is ready"));
    for said in [initialised, agent.log(), world.command(&["check"]).text()] {
        for folder in [state.clone(), format!("{state}-witness")] {
            assert!(said.contains(&format!("{folder} is on tmpfs")), "{said}");
        }
    }
    world.exits(0, &["status", "--check"]);
    agent.stop();

    std::fs::remove_dir_all(format!("{state}-witness")).unwrap();
    let agent = world.spawn(world.program(&["run"]));
    crate::support::wait("it is ready", || agent.log().contains("is ready"));
    assert!(
        world
            .exits(1, &["status", "--check"])
            .contains(&format!("a disk at {state}-witness"))
    );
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
