//! A suggested command works when it is pasted, whatever its key, ID or path contains.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use super::{assert_has, run};
use crate::support::{World, wait};

/// The command between backticks that begins with these words.
#[track_caller]
fn suggested<'a>(said: &'a str, start: &str) -> &'a str {
    let mut commands = said.split('`').skip(1).step_by(2);
    commands.find(|one| one.starts_with(start)).expect(said)
}

#[test]
fn the_commands_after_a_key_conflict_name_the_whole_key() {
    let world = World::new();
    world.exits(0, &["pause"]);
    let _agent = world.start();

    for key in ["o'brien", "a'; touch ran; echo '", "--all"] {
        let key = format!("--key={key}");
        let enqueue = |code, payload| {
            let flags = ["--kind=K", "--to=01020000001", "--payload", payload];
            world.exits(code, &[&["enqueue", &key], &flags[..]].concat())
        };
        enqueue(0, "{}");
        let said = enqueue(1, r#"{"text": "Corrected"}"#);
        wait("it is held", || world.count("HELD") == 1);

        let listed = run(&world, 0, suggested(&said, "onceward queue"));
        assert_has(&listed, &["HELD"]);
        run(&world, 0, suggested(&said, "onceward release"));
        assert_eq!(world.count("HELD"), 0);
    }
    assert!(!world.path("ran").exists());
}

#[test]
fn a_command_names_the_whole_id_that_an_application_has_chosen() {
    let world = World::new();
    let later = (world.now_ms() + 86_400_000).to_string();
    let _agent = world.start();
    let columns = [("message_id", "'a;b''c'"), ("not_before_ms", &later)];
    world.insert_with("order", &columns);
    wait("it is queued", || world.count("PENDING") == 1);

    let again = "onceward enqueue --key order --kind K --to 01000000001 --payload {} --at 2d";
    let said = run(&world, 0, again);
    let command = suggested(&said, "onceward reschedule");
    wait("it is held", || world.count("HELD") == 1);
    run(&world, 0, &command.replace("TIME", "now"));
    run(&world, 0, "onceward release order");
    wait("it is sent", || world.count("SENT") == 1);
}

#[test]
fn the_command_for_a_readable_secret_names_its_whole_path() {
    let world = World::with("auth.bearer = \"file:shop's key\"");
    world.write("shop's key", "secret");
    fs::set_permissions(world.path("shop's key"), Permissions::from_mode(0o644)).unwrap();

    let said = world.exits(78, &["run"]);
    let (_, command) = said.split_once("run: ").expect(&said);
    run(&world, 0, command.lines().next().unwrap());
    world.start().stop();
}
