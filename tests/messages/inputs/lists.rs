//! `suppress import`: an opt-out works, or its writer is told that it does not.

use super::{expect, file, fixture, sms_world};
use crate::support::{World, side_by_side};

#[track_caller]
fn assert_three_are_blocked(world: &World, messages: &str) {
    let _agent = world.start();
    expect(world, &["enqueue", messages], 0, &["3 new"]);
    expect(world, &["drain"], 0, &[]);
    assert_eq!(
        (
            world.count("SKIPPED"),
            world.vendor.ledger().totals().arrived
        ),
        (3, 0)
    );
}

#[test]
fn ordinary_lists_block_their_customers() {
    let names = "name-first.csv semicolons.csv member-first.csv empty-column.csv cp949.csv title-rows.csv workbook.xlsx sheets.xlsx sheets.xls";
    side_by_side(
        names
            .split(' ')
            .map(|name| fixture(&format!("optout-{name}"))),
        |list| {
            for with_http in [false, true] {
                let world = sms_world(with_http);
                expect(
                    &world,
                    &["suppress", "import", &list],
                    0,
                    &["3 opt-outs added"],
                );
                assert_three_are_blocked(&world, &fixture("to-three.jsonl"));
            }
        },
    );
}

#[test]
fn numbers_that_lost_their_zero_are_blocked() {
    let world = sms_world(false);
    expect(
        &world,
        &["suppress", "import", &fixture("optout-lost-zero.csv")],
        0,
        &[],
    );
    let messages = std::fs::read_to_string(fixture("to-three.jsonl")).unwrap();
    let messages = messages
        .replace("010-0000-2002", "070-0000-2002")
        .replace("010-0000-2003", "0504-0000-2003");
    assert_three_are_blocked(&world, &file(&world, messages));
}

#[test]
fn unusable_lists_are_refused_with_their_cause() {
    let world = sms_world(true);
    for (name, cause) in [
        ("exponent.csv", "3 rejected"),
        ("empty.csv", "no phone numbers"),
        ("two-columns.xlsx", "--column"),
        ("far-corner.xls", "too large"),
    ] {
        expect(
            &world,
            &["suppress", "import", &fixture(&format!("optout-{name}"))],
            65,
            &[cause],
        );
    }
    assert_eq!(
        world.ask("outbox", "SELECT count(*) FROM suppress"),
        Some(0)
    );
    expect(
        &world,
        &["suppress", "import", &fixture("optout-far-corner.xlsx")],
        0,
        &["1 opt-out added"],
    );
}

#[test]
fn a_bad_cell_is_named_by_its_address_and_the_rest_is_imported() {
    for list in ["optout-two-columns.xlsx", "optout-two-columns.xls"].map(fixture) {
        let world = sms_world(true);
        expect(
            &world,
            &["suppress", "import", &list, "--column", "all"],
            65,
            &["row 7, column B", "1 rejected"],
        );
        assert_three_are_blocked(&world, &fixture("to-three.jsonl"));
    }
}

#[test]
fn a_dry_run_names_skipped_rows_and_changes_nothing() {
    let (world, list) = (sms_world(true), fixture("optout-title-rows.csv"));
    expect(&world, &["suppress", "add", "+821000002001"], 0, &[]);
    let parts = [
        "row 1: skipped",
        "row 4: skipped",
        "2 opt-outs would be added, 1 already known",
    ];
    expect(
        &world,
        &["suppress", "import", &list, "--dry-run"],
        0,
        &parts,
    );
    assert_eq!(
        world.ask("outbox", "SELECT count(*) FROM suppress"),
        Some(1)
    );
}

#[test]
#[ignore = "a long scenario"]
fn a_list_of_several_batches_has_one_summary() {
    let world = sms_world(false);
    let numbers: String = (0..10_001)
        .chain([0])
        .map(|number| format!("0100{number:07}\n"))
        .collect();
    let list = file(&world, format!("{}\n{numbers}", "1".repeat(1 << 20)));
    let parts = [
        "row 1: is too long",
        "10001 opt-outs",
        "1 already known, 1 rejected",
    ];
    expect(
        &world,
        &["suppress", "import", &list, "--dry-run"],
        65,
        &parts,
    );
    assert_eq!(
        expect(&world, &["suppress", "import", &list], 65, &parts)
            .out
            .matches("already known")
            .count(),
        1
    );
}
