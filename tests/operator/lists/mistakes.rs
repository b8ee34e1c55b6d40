//! Files and texts that are well-formed, but not what their author meant.

use std::ops::Range;

use super::{clinic, codes, json, patients, says, send, upload, wait_until_sent};
use crate::support::World;

const DITTO: &str =
    "Name,Phone,Memo\nA,010-2000-0001,flu\nB,010-2000-0002,\"\nC,010-2000-0003,\"\n";

#[test]
fn no_row_vanishes_or_gets_the_cells_of_another() {
    let world = clinic("");
    for (csv, problems) in [
        (DITTO, &["3 JOINED_ROWS"][..]),
        (
            "Name,Memo,Phone\nA,\",010-2000-0001\nB,\",010-2000-0002\n",
            &["2 JOINED_ROWS"],
        ),
        (
            "Name,Phone,Memo\nA,010-2000-0001,\"if away, call\n010-2000-0002\"\n",
            &[],
        ),
        (
            "Name,Phone,Amount,Memo\nA,010-2000-0001,12,000,\nB,010-2000-0002,500,\n",
            &["2 EXTRA_CELLS"],
        ),
        ("Name,Phone,,\nA,010-2000-0001,,\n", &[]),
        (
            "Name,Phone\nA,010-2000-0001\nName,Phone\nB,010-2000-0002\n",
            &[],
        ),
        (
            "Name,Phone\nA,\nB,no phone\nC,010-2000-0003\n",
            &["2 EMPTY_CELL", "3 INVALID_NUMBER"],
        ),
    ] {
        assert_eq!(
            codes(&json(&upload(&world, csv, &["--json"]))["problems"]),
            problems,
            "{csv}"
        );
    }
    let with_title = json(&upload(
        &world,
        &format!("May\n{}", patients(0..1)),
        &["--json"],
    ));
    assert_eq!(codes(&with_title["left_out"]), ["1 NOT_A_CUSTOMER"]);
}

#[test]
fn an_import_of_opt_outs_reports_joined_rows() {
    let world = clinic("");
    world.write("stop.csv", DITTO);
    says(
        &world.command(&[
            "suppress",
            "import",
            &world.path("stop.csv").display().to_string(),
        ]),
        65,
        "quotation mark",
    );
}

#[test]
fn the_preview_warns_about_a_text_that_was_just_sent() {
    let world = clinic("[limits]\nsame_text = '10m'");
    let _agent = world.start();
    send_singly(&world, 0..2);
    let warnings = |at| {
        let preview = upload(&world, &patients(0..2), &["--at", at, "--json"]);
        codes(&json(&preview)["warnings"])
    };
    assert_eq!(warnings("now"), ["LIMIT_SAME_TEXT"]);
    assert_eq!(warnings("2h"), [""; 0]);
}

/// Sends these patients the text of the list, but not from a list.
fn send_singly(world: &World, numbers: Range<u32>) {
    for number in numbers.clone() {
        let key = format!("--key=single-{number}");
        let to = format!("--to=010-2000-{number:04}");
        let text = format!("--text=Hello P{number}");
        world.exits(0, &["enqueue", "--kind=LIST", &key, &to, &text]);
    }
    wait_until_sent(world, numbers.len() as u32);
}

#[test]
fn a_later_upload_keeps_the_class_kind_and_destination_of_the_batch() {
    let world = clinic(
        "[[destination]]\nname = 'ads'\ntype = 'http'\nurl = 'http://VENDOR/send'\npayload = 'neutral'\nbody = '{{ text }}'
         advertising = { name = 'Clinic', opt_out_number = '080-123-4567' }",
    );
    send(
        &world,
        &patients(0..1),
        &["--advertising", "--kind", "PROMO", "--dest", "ads"],
    );
    says(
        &world.command(&["suppress", "add", "01020000001", "--class", "ADVERTISING"]),
        0,
        "",
    );
    assert_eq!(send(&world, &patients(0..3), &[])["opted_out"], 1);
    let alike = "SELECT count(*) FROM outbox WHERE (class, kind, destination) = ('ADVERTISING', 'PROMO', 'ads')";
    assert_eq!(world.ask("outbox", alike), Some(3));
}

#[test]
fn the_preview_predicts_limits_before_the_clock_is_trusted() {
    let world = clinic("[limits]\nsame_text = '10m'\ntotal = '3/d'");
    world.set_clock_off(world.clock_off() - 400 * 86_400_000);
    let _agent = world.start();
    send_singly(&world, 0..2);
    let preview = upload(&world, &patients(0..4), &["--json"]);
    assert_eq!(
        codes(&json(&preview)["warnings"]),
        ["LIMIT_TOTAL", "LIMIT_SAME_TEXT"]
    );
}
