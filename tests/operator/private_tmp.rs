//! `source add` of a file that the service cannot see, because it has its own `/tmp`.

use std::path::Path;

use crate::support::{World, programs, wait};

const ADVICE: &str = "onceward.service has its own /tmp";

fn create_database(path: &Path) {
    let database = rusqlite::Connection::open(path).expect("created");
    let schema = include_str!("../../schema.follow.sql");
    database.execute_batch(schema).expect("a table");
}

/// What `source add --follow` prints.
#[track_caller]
fn follow(world: &World, code: i32, path: &Path) -> String {
    let name = path.file_stem().expect("a name").to_string_lossy();
    let path = path.to_string_lossy();
    world.exits(code, &["source", "add", &name, &path, "--follow"])
}

/// A world whose state is below this folder.
fn world_in(parent: &str) -> World {
    let mut world = World::new();
    world.folder = tempfile::tempdir_in(parent).expect("a folder");
    world.configure("");
    world.exits(0, &["init"]);
    world
}

#[test]
fn only_a_missing_temporary_file_gets_the_advice() {
    let world = World::new();

    for (path, is_temporary) in [
        ("/tmp/no-such-shop/shop.db", true),
        ("/var/tmp/no-such-shop/shop.db", true),
        ("/tmp-no-such-shop/shop.db", false),
    ] {
        let outbox = world.exits(66, &["source", "add", "shop", path]);
        for said in [outbox, follow(&world, 66, Path::new(path))] {
            assert!(said.contains("no such file"), "{said}");
            assert_eq!(said.contains(ADVICE), is_temporary, "{said}");
        }
    }
}

#[test]
fn a_stopped_agent_adds_a_temporary_file_with_a_warning() {
    let trial = world_in("/tmp");
    let server = world_in("/dev/shm");
    for name in ["own.db", "other.db", "target.db"] {
        create_database(&trial.path(name));
    }
    create_database(&server.path("own.db"));
    std::os::unix::fs::symlink(trial.path("target.db"), server.path("link.db")).expect("linked");

    for (world, path, warns) in [
        (&server, trial.path("other.db"), true),
        (&server, server.path("link.db"), true),
        (&server, server.path("own.db"), false),
        (&trial, trial.path("own.db"), false),
    ] {
        let said = follow(world, 0, &path);
        assert_eq!(said.contains(ADVICE), warns, "{said}");
    }
}

#[test]
#[ignore = "needs root"]
fn a_file_that_only_the_agent_cannot_see_is_not_called_missing() {
    programs::require_root();
    let world = World::new();
    let folder = tempfile::tempdir_in("/tmp").expect("a folder");
    let path = folder.path().join("shop.db");
    create_database(&path);

    let run = world.program(&["run"]);
    let mut service = programs::command(programs::find("unshare"));
    service
        .args(["--mount", "sh", "-c"])
        .arg(r#"mount -t tmpfs tmpfs "$0" && exec "$@""#)
        .arg(folder.path())
        .arg(run.get_program())
        .args(run.get_args());
    let agent = world.spawn(service);
    wait("the agent is ready", || agent.log().contains(" is ready"));

    let said = follow(&world, 66, &path);
    assert!(said.contains(ADVICE), "{said}");
    assert!(!said.contains("no such file"), "{said}");
}
