//! `suppress import`: an opt-out works, or its writer is told that it does not.

use crate::support::World;
use crate::{expect, fixture, sms_world};

#[track_caller]
fn assert_three_are_blocked(world: &World, messages: &str) {
    let _agent = world.start();
    expect(world, &["enqueue", messages], 0, &["3 new"]);
    expect(world, &["drain"], 0, &[]);
    assert_eq!((world.count("SKIPPED"), world.vendor.ledger().totals().arrived), (3, 0));
}

#[test]
fn ordinary_lists_block_their_customers() {
    let names = "name-first.csv semicolons.csv member-first.csv empty-column.csv cp949.csv title-rows.csv workbook.xlsx sheets.xlsx sheets.xls";
    for list in names.split(' ').map(|name| fixture(&format!("optout-{name}"))) {
        for with_http in [false, true] {
            let world = sms_world(with_http);
            expect(&world, &["suppress", "import", &list], 0, &["3 opt-outs added"]);
            assert_three_are_blocked(&world, &fixture("to-three.jsonl"));
        }
    }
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
        expect(&world, &["suppress", "import", &fixture(&format!("optout-{name}"))], 65, &[cause]);
    }
    assert_eq!(world.ask("outbox", "SELECT count(*) FROM suppress"), Some(0));
    expect(&world, &["suppress", "import", &fixture("optout-far-corner.xlsx")], 0, &["1 opt-out added"]);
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
