//! `sql`, where sqlite3 is missing or too old.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use crate::support::World;

/// Returns the exit code and all output.
fn sql(world: &World, query: &str) -> (i32, String) {
    let output = world
        .program(&["sql", query])
        .env("PATH", world.path("bin"))
        .output()
        .unwrap();
    (
        output.status.code().unwrap(),
        String::from_utf8([output.stdout, output.stderr].concat()).unwrap(),
    )
}

#[test]
fn the_bundled_sqlite_answers_and_changes_nothing() {
    let world = World::new();
    let _agent = world.start();
    world.ends(&world.insert("주문:1"), "SENT", 1);
    std::fs::create_dir(world.path("bin")).unwrap();

    for has_old_shell in [false, true] {
        if has_old_shell {
            world.write("bin/sqlite3", "#!/bin/sh\necho 3.26.0 2018-12-01\n");
            std::fs::set_permissions(world.path("bin/sqlite3"), Permissions::from_mode(0o755))
                .unwrap();
        }

        let query = "SELECT dedup_key, NULL AS n, status FROM v_record; SELECT count(*) AS rows FROM producers.outbox";
        let expected =
            "dedup_key  n  status\n---------  -  ------\n주문:1        SENT  \nrows\n----\n1   \n";
        assert_eq!(sql(&world, query), (0, expected.to_owned()));
    }

    assert!(
        sql(&world, "SELECT time(0, 'unixepoch', 'localtime')")
            .1
            .contains("09:00:00")
    );
    for view in world
        .rows(
            "inbox",
            "SELECT name FROM sqlite_schema WHERE type = 'view'",
        )
        .lines()
    {
        assert_eq!(sql(&world, &format!("SELECT * FROM {view}")).0, 0, "{view}");
    }

    for change in [
        "DELETE FROM inbox",
        "DELETE FROM producers.outbox",
        "PRAGMA query_only = 0; DROP VIEW v_record",
    ] {
        let (code, said) = sql(&world, change);
        assert!(code == 1 && said.contains("readonly"), "{change}: {said}");
    }
    assert_eq!(sql(&world, ".tables").0, 69);
}
