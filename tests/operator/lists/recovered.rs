//! The history that the judge plays with `JUDGE_SEED=461676914`, reduced to its one household.

use serde_json::Value;

use super::appointments::{messages, run};
use super::reminders::day;
use super::{clinic, codes, json};
use crate::support::World;

/// One number, no names, one deadline for all, and a new text in each version.
fn upload(world: &World, version: u32, hours: &[u32]) -> Value {
    let row = |hour| format!("010-2000-0001,{} {hour}:00,v{version}: {hour}:00\n", day(world, 1));
    let csv = format!("Phone,Visit,Text\n{}", String::from_iter(hours.iter().map(row)));
    let flags =
        ["--text", "#{Text}", "--expires", "tomorrow 08:00", "--update", "--cancel-most", "--yes", "--json"];
    json(&run(world, &csv, &flags))
}

/// `adopt` recovers the reminder of 15:00 without its appointment, and its deadline fits any row. Once its own row has left, the pairing
/// can take the row of 16:00 for it. That row then loses its own reminder, which is wrong, but must at least not be silent.
#[test]
fn a_row_beside_a_recovered_reminder_is_reminded_or_listed() {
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
    for command in [&["init"][..], &["restore", &backup], &["adopt"], &["adopt", "--accounted", "--yes"]] {
        world.exits(0, command);
    }
    assert_eq!(upload(&world, 3, &[15, 16])["new"], 1);
    upload(&world, 4, &[15]);
    let report = upload(&world, 5, &[14, 16]);

    let _agent = world.start();
    let is_reminded = messages(&world).contains(&"v5 16:00 SENT".to_owned());
    let is_listed = codes(&report["left_out"]).iter().any(|code| code.starts_with("3 "));
    println!("reminded: {is_reminded}, left out: {}", report["left_out"]);
    assert_ne!(is_reminded, is_listed);
    assert_eq!(world.vendor.ledger().totals().accepted, 2 + u64::from(is_reminded));
}
