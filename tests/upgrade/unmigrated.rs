//! The off-site commands, which read an inbox that no agent has migrated yet.

use std::fs;

use crate::fixture::assert_requests;
use crate::from_0_3_0::world_of;
use crate::inspect::version;
use crate::support::restic::Repository;

/// The table `fact`, which has an inbox's former agents, came with format 18.
#[test]
#[ignore = "needs restic"]
fn the_comparison_at_boot_finds_that_a_server_with_an_old_inbox_was_replaced() {
    const COMPARE: &[&str] = &["backup", "--offsite", "--compare"];
    const FOLDERS: [&str; 2] = ["state", "state-witness"];
    let world = world_of("0.3.0");
    let repository = Repository::new();
    repository.give_to(&world);

    world.exits(0, &["backup", "--offsite"]);
    let compared = world.exits(0, COMPARE);
    assert!(
        compared.contains("No off-site snapshot is ahead"),
        "{compared}"
    );

    // A replacement continues the branch, and then the old server returns.
    let aside = |name| world.path(&format!("old-{name}"));
    for name in FOLDERS {
        fs::rename(world.path(name), aside(name)).unwrap();
    }
    world.exits(0, &["restore", "--offsite"]);
    world.exits(0, &["adopt"]);
    world.exits(0, &["backup", "--offsite"]);
    for name in FOLDERS {
        fs::remove_dir_all(world.path(name)).unwrap();
        fs::rename(aside(name), world.path(name)).unwrap();
    }

    let compared = world.command(COMPARE);
    compared.exited(1);
    assert!(
        compared.unwrapped().contains("this is the old machine"),
        "{}",
        compared.text()
    );
    assert_eq!(version(&world.database("inbox")), 16);

    let agent = world.start();
    let status = world.command(&["status"]).unwrapped();
    assert!(status.contains("this is the old machine"), "{status}");
    agent.stop();
    assert_requests(&world, &[]);
}
