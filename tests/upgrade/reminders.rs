//! The rules for reminders, on the lists that releases 0.3.0 and 0.4.0 wrote. The first has stored
//! no appointments, and neither has marks.

use std::time::Duration;

use serde_json::Value;

use crate::fixture::folder;
use crate::support::{World, run, wait};
use crate::{from_0_3_0, from_0_4_0};

/// Each with its sheet, in which B1 is at 10:00 and B2 at 15:00, and with the name in B1.
fn releases() -> [(World, String, &'static str); 2] {
    let sheet = |release| std::fs::read_to_string(folder(release).join("week.csv")).unwrap();
    [
        (from_0_3_0::world_of("0.3.0"), sheet("0.3.0"), ",A,"),
        (from_0_4_0::world(), sheet("0.4.0"), ",Ann,"),
    ]
}

pub fn upload(world: &World, batch: &str, csv: &str) -> Value {
    world.write("week.csv", csv);
    let file = world.path("week.csv").display().to_string();
    let options = [
        "--at-column",
        "When",
        "--before",
        "1d",
        "--update",
        "--yes",
        "--json",
    ];
    let send = [
        "send",
        &file,
        "--batch",
        batch,
        "--text",
        "#{Name}: #{When}",
    ];
    serde_json::from_str(&run(world, &[&send[..], &options].concat())).unwrap()
}

#[track_caller]
fn assert_left_out(report: &Value, codes: &[&str]) {
    let found = Vec::from_iter(
        report["left_out"]
            .as_array()
            .unwrap()
            .iter()
            .map(|row| row["code"].as_str().unwrap()),
    );
    assert_eq!(
        (&found[..], report["new"].as_u64()),
        (codes, Some(0)),
        "{report}"
    );
}

#[test]
#[ignore = "a long scenario"]
fn an_old_reminder_that_has_gone_closes_its_slot_to_other_names_and_lists() {
    for (world, sheet, name) in releases() {
        world.exits(0, &["resume"]);
        let _agent = world.start();
        world.skip(Duration::from_secs(30 * 3_600));
        let sent =
            "SELECT count(*) FROM inbox WHERE status = 'SENT' AND payload GLOB '*2100-02-03*'";
        wait("both are sent", || world.rows("inbox", sent) == "2");

        let copy = upload(&world, "copy", &sheet);
        assert!(
            copy["new"] == 0 && copy["duplicates"].as_u64() >= Some(2),
            "{copy}"
        );
        let renamed = sheet.replace(name, ",Nancy,");
        let report = upload(&world, "week", &renamed);
        assert_left_out(&report, &["ALREADY_REMINDED"]);
        assert_eq!(report["update"]["to_call"], 1);

        world.exits(0, &["erase", "--to", "010-2000-0001", "--yes"]);
        assert_left_out(&upload(&world, "week", &renamed), &["ALREADY_REMINDED"]);
        let companion = "B9,Kim,010-2000-0002,2100-02-03 15:00\n";
        assert_eq!(upload(&world, "week", &(renamed + companion))["new"], 1);
    }
}

#[test]
#[ignore = "a long scenario"]
fn an_old_reminder_that_is_cancelled_stays_so_when_it_moves() {
    for (world, sheet, _) in releases() {
        world.exits(0, &["cancel", "--batch", "week", "--to", "010-2000-0002"]);
        for time in ["15:10", "15:20"] {
            assert_left_out(
                &upload(&world, "week", &sheet.replace("15:00", time)),
                &["CHANGED"],
            );
        }
    }
}

#[test]
fn a_former_name_of_0_4_0_becomes_a_mark() {
    let [_, (world, sheet, _)] = releases();
    world.exits(0, &["release", "--batch", "week"]);
    assert_eq!(
        world.rows("inbox", "SELECT kind, name_digest <> 0 FROM mark"),
        "HELD|1"
    );
    assert_eq!(
        world.rows("inbox", "SELECT count(former) FROM sheet_row"),
        "0"
    );

    // The release was for John.
    let report = upload(
        &world,
        "week",
        &(sheet + "B9,Jon,010-2000-0005,2100-02-03 13:00\n"),
    );
    assert_eq!([&report["new"], &report["held"]], [1, 1]);
}
