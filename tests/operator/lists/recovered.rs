//! The history that the judge plays with `JUDGE_SEED=461676914`, reduced to its one household.

use serde_json::Value;

use super::appointments::{messages, run};
use super::reminders::day;
use super::{clinic, codes, json};
use crate::support::World;

/// One number, no names, one deadline for all, and a new text in each version.
fn upload(world: &World, version: u32, hours: &[u32]) -> Value {
    let row = |hour| {
        format!(
            "010-2000-0001,{} {hour}:00,v{version}: {hour}:00\n",
            day(world, 1)
        )
    };
    let csv = format!(
        "Phone,Visit,Text\n{}",
        String::from_iter(hours.iter().map(row))
    );
    let flags = [
        "--text",
        "#{Text}",
        "--expires",
        "tomorrow 08:00",
        "--update",
        "--cancel-most",
        "--yes",
        "--json",
    ];
    json(&run(world, &csv, &flags))
}

/// `adopt` recovers the reminder of 15:00 without its appointment. Its deadline fits any row, so
/// every new one is listed.
#[test]
fn a_row_beside_a_recovered_reminder_is_listed_in_each_upload() {
    let world = clinic("");
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    upload(&world, 1, &[14]);
    messages(&world);
    world.exits(0, &["backup", &backup]);
    upload(&world, 2, &[14, 15]);
    assert_eq!(messages(&world), ["v1 14:00 SENT", "v2 15:00 SENT"]);
    agent.stop();

    std::fs::remove_dir_all(world.path("state/inbox")).expect("deleted");
    for command in [
        &["init"][..],
        &["restore", &backup],
        &["adopt"],
        &["adopt", "--accounted", "--yes"],
    ] {
        world.exits(0, command);
    }
    for (version, hours) in [(3, [15, 16]), (4, [14, 16])] {
        assert_eq!(
            codes(&upload(&world, version, &hours)["left_out"])[1],
            "3 ALREADY_REMINDED"
        );
    }

    let _agent = world.start();
    assert_eq!(messages(&world), ["v1 14:00 SENT", "v2 15:00 SENT"]);
}
