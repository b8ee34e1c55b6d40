//! Every hold meets every way in which its message, or a successor, can come to be sent.
//!
//! Each hold has a world of its own, in which its cause strikes a failed, an unknown and several waiting
//! messages (`shop.rs`). Its row lists the ways that are meant to send one. Every other way must not.

mod list;
mod shop;

use std::collections::BTreeSet;
use std::time::Duration;

use self::Way::*;
use self::shop::{KEYS, Shop, TEXT, WAITING, number};
use crate::support::{manual, side_by_side};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Way {
    /// `resend --all` of a message that had failed before the cause. Its dry run must name the copy's holds.
    Resend,
    /// `settle --not-sent` of a message whose outcome was unknown before the cause.
    Settle,
    /// The application corrects the text, and `release --all --replace` follows.
    Correction,
    /// An update changes a list's row.
    ListUpdate,
    /// The route's fallback takes over.
    Failover,
    BulkRelease,
    /// The disk dies, and the backup is older than the message. `adopt` and `release --restored` follow.
    Adopt,
}

struct Row {
    code: &'static str,
    /// Runs before the agent's first start.
    set_up: fn(&mut Shop),
    /// Runs before the backup, and before the waiting messages arrive.
    earlier: fn(&mut Shop),
    /// Adds the waiting messages.
    waiting: fn(&mut Shop),
    /// Runs while those messages wait for their time.
    cause: fn(&mut Shop),
    sent_by: &'static [Way],
}

const ROW: Row = Row {
    code: "",
    set_up: |_| {},
    earlier: |_| {},
    waiting: |shop| shop.add_waiting(),
    cause: |_| {},
    sent_by: &[],
};

/// For a hold that covers only the messages that wait, and that is lost with the disk.
const IF_ONLY_STORED: &[Way] = &[Resend, Settle, Correction, BulkRelease, Adopt];

const ROWS: &[Row] = &[
    Row {
        code: "ADOPTED",
        cause: |shop| {
            shop.back_up("newer");
            shop.restore("newer");
        },
        // A replacement is refused, because its original may have gone.
        sent_by: &[Settle, BulkRelease, Adopt],
        ..ROW
    },
    Row {
        code: "MAY_BE_SENT",
        waiting: Shop::add_table_with_waiting_rows,
        // The list is no part of that table. A copy is held, because it may have been made before.
        // The hold is lost with the disk.
        sent_by: &[Settle, ListUpdate, BulkRelease, Adopt],
        ..ROW
    },
    Row {
        code: "HOLD",
        cause: |shop| {
            shop.run(&["hold", "--all", "--state", "PENDING"]);
        },
        sent_by: IF_ONLY_STORED,
        ..ROW
    },
    Row {
        code: "NEW_JOB",
        earlier: Shop::use_a_job,
        // The list is not from the job, and the job's messages are lost with the disk.
        sent_by: &[Resend, Settle, Correction, ListUpdate, BulkRelease],
        ..ROW
    },
    Row {
        code: "ROW_CHANGED",
        cause: |shop| shop.sql("UPDATE onceward_log SET not_before_ms = not_before_ms + 1000"),
        // Only the row of a scheduled message is read again, which neither a copy nor a list has. After a
        // dead disk, the changed row is the only one known.
        sent_by: &[Resend, ListUpdate, Adopt],
        ..ROW
    },
    Row {
        code: "OTHER_CONTENT",
        earlier: |shop| {
            for key in WAITING {
                shop.log(key, &number(key), "An earlier text", 0);
            }
        },
        // Only the waiting messages are corrections. Their originals have gone.
        sent_by: &[Resend, Settle, ListUpdate],
        ..ROW
    },
    Row {
        code: "OTHER_SOURCE",
        earlier: |shop| {
            for key in KEYS {
                shop.insert(key, &number(key), "Other words");
            }
            shop.run(&["release", "twin-unknown"]);
        },
        // No other source has a list's keys.
        sent_by: &[ListUpdate],
        ..ROW
    },
    Row {
        code: "MOCK_VENDOR",
        set_up: Shop::use_the_mock,
        cause: Shop::go_live,
        // The correction was made for the real vendor.
        sent_by: &[Correction, BulkRelease],
        ..ROW
    },
    Row {
        code: "NUMBER_CORRECTED",
        cause: |shop| {
            for key in KEYS {
                shop.log(key, "01020009999", "To the right number", 0);
            }
            shop.run(&["cancel", "--all", "--to", "01020009999", "--yes"]);
        },
        // The newest correction has the first number again. A list's numbers are part of its keys.
        sent_by: &[Correction, ListUpdate],
        ..ROW
    },
    Row {
        code: "TEXT_CORRECTED",
        cause: |shop| {
            for key in KEYS {
                shop.log(key, &number(key), "Other words", 0);
            }
        },
        // Only a message that waits is held, and the bulk resend skips one that has a correction.
        sent_by: &[Settle, Correction, ListUpdate],
        ..ROW
    },
    Row {
        code: "OTHER_REGION",
        cause: |shop| {
            let place = "region = 'AU'\ntimezone = 'Australia/Sydney'";
            shop.edit_settings("[agent]", &format!("[agent]\n{place}"));
            shop.restart();
        },
        // Whatever is read now is read for the new region.
        sent_by: &[Correction, Adopt],
        ..ROW
    },
    Row {
        code: "DAY_PASSED",
        cause: |shop| shop.world.skip(Duration::from_secs(26 * 3_600)),
        // The correction is not late, and a list decides by its own deadline.
        sent_by: &[Correction, ListUpdate],
        ..ROW
    },
    Row {
        code: "LIMIT_SAME_TEXT",
        earlier: |shop| shop.use_up("same_text = '1d'"),
        // A limit counts a message only at its first claim. The correction and the list have other texts.
        sent_by: &[Settle, Correction, ListUpdate, BulkRelease],
        ..ROW
    },
    Row {
        code: "LIMIT_PER_RECIPIENT",
        earlier: |shop| shop.use_up("per_recipient = '1/d'"),
        sent_by: &[Settle, ListUpdate, BulkRelease],
        ..ROW
    },
    Row {
        code: "LIMIT_TOTAL",
        earlier: |shop| shop.use_up("total = '1/d'"),
        sent_by: &[Settle, BulkRelease],
        ..ROW
    },
];

fn walk(row: &Row) {
    let mut shop = Shop::new(row.set_up);
    shop.add_failures();
    (row.earlier)(&mut shop);
    shop.back_up("backup");
    (row.waiting)(&mut shop);
    (row.cause)(&mut shop);
    shop.let_them_fall_due();
    let holds = shop.holds_of("waiting");
    assert!(holds.contains(row.code), "{}: {holds}", row.code);

    for way in [
        Resend,
        Settle,
        Correction,
        ListUpdate,
        Failover,
        BulkRelease,
        Adopt,
    ] {
        let key = try_to_send(&mut shop, way);
        shop.wait_until_idle();
        let is_meant = row.sent_by.contains(&way);
        assert_eq!(
            shop.has_sent(key),
            is_meant,
            "{} and {way:?}: {}",
            row.code,
            shop.holds_of(key)
        );
    }

    act(&shop, &["hold", "--all", "--note", "last"]);
    act(&shop, &["cancel", "--all", "--yes"]);
}

/// Returns how the key of the message that it has tried to send begins.
fn try_to_send(shop: &mut Shop, way: Way) -> &'static str {
    match way {
        Resend => {
            let resend = ["resend", "--all", "--state", "FAILED", "--yes"];
            let plan = act(shop, &resend);
            shop.wait_until_idle();
            let holds = shop.holds_of("failed");
            assert_eq!(named_holds(&plan), named_holds(&holds), "{plan}");
            "failed"
        }
        Settle => {
            act(
                shop,
                &["settle", "id-unknown", "--not-sent", "--note", "asked"],
            );
            "unknown"
        }
        Correction => {
            let text = format!("{TEXT} at nine");
            shop.log("corrected", &number("corrected"), &text, 0);
            act(
                shop,
                &[
                    "release",
                    "--all",
                    "--replace",
                    "--key",
                    "corrected*",
                    "--yes",
                ],
            );
            "corrected"
        }
        ListUpdate => {
            shop.upload(&[&number("list")], "nine", &["--update"]);
            "batch:"
        }
        Failover => {
            shop.fail_over();
            "waiting"
        }
        BulkRelease => {
            act(shop, &["release", "--all", "--key", "waiting*", "--yes"]);
            "waiting"
        }
        Adopt => {
            shop.restore("backup");
            act(shop, &["release", "--restored", "--yes"]);
            "waiting"
        }
    }
}

/// Runs an action after its dry run, and returns that. Both must give the same number of messages, and
/// name the same holds.
fn act(shop: &Shop, command: &[&str]) -> String {
    let plan = shop.attempt(&[command, &["--dry-run"]].concat());
    let result = shop.attempt(command);

    let facts = |said: &str| (said.split(' ').next().map(str::to_owned), named_holds(said));
    assert_eq!(facts(&plan), facts(&result), "{plan}\n{result}");
    plan
}

/// The holds that a text names. A dry run describes a restore's hold without its code.
fn named_holds(output: &str) -> Vec<&'static str> {
    let codes = ROWS
        .iter()
        .map(|row| row.code)
        .chain(list::CODES)
        .filter(|code| *code != "ADOPTED");
    codes.filter(|code| output.contains(code)).collect()
}

#[test]
fn only_the_listed_ways_send_a_held_message_or_its_successor() {
    side_by_side(ROWS, walk);
}

#[test]
fn every_hold_has_a_row_here_and_in_the_manual() {
    let holds = BTreeSet::from_iter(onceward::internal::model::hold_codes());
    let walked = ROWS.iter().map(|row| row.code).chain(list::CODES);
    assert_eq!(BTreeSet::from_iter(walked), holds);

    let page = std::fs::read_to_string(manual::path("docs/reference/reason-codes.md")).unwrap();
    let mut sections = page.split("\n## ");
    let table = sections.find(|one| one.starts_with("Holds")).unwrap();
    for code in holds {
        assert!(table.contains(&format!("`{code}`")), "{code}");
    }
}
