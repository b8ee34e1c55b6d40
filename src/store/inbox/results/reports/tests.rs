//! Reports and outcomes in every order.

use super::*;
use crate::model::lifecycle::Status;
use crate::model::message::{Finished, Message, MessageId, Outcome, Reply};
use crate::model::reason::markers::UNDELIVERED;
use crate::model::reports::Delivery;
use crate::model::reports::Delivery::*;
use crate::model::reports::{Progress, VendorReport};
use crate::store::db;
use crate::store::inbox::{Arrival, Inbox, InitialStatus, NextStatus, changes_after};

#[derive(Clone, Copy, PartialEq, Debug)]
enum Step {
    Outcome(Status),
    Report(u8, Option<Delivery>),
}

fn report(item: &str, message_id: &str, delivery: Option<Delivery>) -> VendorReport {
    VendorReport {
        item: item.into(),
        message_id: Some(MessageId::new(message_id)),
        progress: match delivery {
            Some(Delivery::Delivered) => Progress::Delivered,
            Some(Delivery::Undelivered) => Progress::FailedOn(""),
            None => Progress::Uncertain,
        },
        ..VendorReport::default()
    }
}

fn end(turn: &Turn<'_>, id: &str, steps: &[Step]) -> rusqlite::Result<String> {
    let destination = DestinationName::new("d");
    turn.ingest(
        "outbox",
        &Arrival {
            message: Message::for_tests(id),
            initial: InitialStatus::Wait,
        },
        None,
    )?;
    let row = turn.last_insert_rowid();
    turn.claim(row)?;
    for step in steps {
        match step {
            Step::Outcome(status) => {
                let outcome = Outcome::Unknown {
                    code: None,
                    reason: "any".into(),
                };
                let finished = Finished {
                    started_at_ms: 0,
                    reply: Reply::without_answer(outcome),
                };
                let ending = NextStatus {
                    status: *status,
                    due_ms: None,
                    counts: true,
                };
                assert!(turn.finish(&destination, row, &finished, &ending)?);
            }
            Step::Report(item, delivery) => {
                let report = report(&format!("{id}/{item}"), id, *delivery);
                let taken = turn.take_vendor_reports(&destination, &[report.clone(), report])?;
                assert_eq!((taken.new, taken.strange), (1, 0));
            }
        }
    }
    turn.query_row(
        "SELECT status || ' ' || coalesce(delivery, '-') FROM inbox WHERE id = ?1",
        [row],
        |row| row.get(0),
    )
}

fn orders(steps: &[Step]) -> Vec<Vec<Step>> {
    if steps.is_empty() {
        return vec![Vec::new()];
    }
    let with_first = |at: usize| {
        let mut rest = steps.to_vec();
        let first = rest.remove(at);
        orders(&rest)
            .into_iter()
            .map(move |rest| [vec![first], rest].concat())
    };
    (0..steps.len()).flat_map(with_first).collect()
}

#[test]
fn f29_f34_outcome_and_reports_make_the_same_in_any_order() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("inbox.db");
    drop(db::create(&path, db::schema("inbox")).expect("made"));
    let mut inbox = Inbox::open(&path).expect("opens");
    let turn = inbox.begin(1, "2026-12-17").expect("begins");
    use Status::*;
    let mut number = 0;
    for (outcome, reports, expected) in [
        (Error, &[Some(Delivered)][..], "SENT DELIVERED"),
        (Error, &[Some(Undelivered)], "FAILED UNDELIVERED"),
        (
            Error,
            &[Some(Undelivered), Some(Delivered), None],
            "SENT DELIVERED",
        ),
        (Error, &[None], "SENT -"),
        (Sent, &[Some(Undelivered), None], "SENT UNDELIVERED"),
        (
            Sent,
            &[Some(Undelivered), Some(Delivered)],
            "SENT DELIVERED",
        ),
        (
            Failed,
            &[Some(Delivered), Some(Undelivered)],
            "SENT DELIVERED",
        ),
        (Failed, &[Some(Undelivered)], "FAILED UNDELIVERED"),
        (Pending, &[Some(Delivered)], "SENT DELIVERED"),
        (Pending, &[Some(Undelivered)], "FAILED UNDELIVERED"),
        (Pending, &[None], "SENT -"),
        (Parked, &[None], "SENT -"),
        (Failed, &[None], "FAILED -"),
        (Parked, &[Some(Delivered), None], "SENT DELIVERED"),
    ] {
        let mut steps = vec![Step::Outcome(outcome)];
        steps.extend(
            (0..)
                .zip(reports)
                .map(|(item, delivery)| Step::Report(item, *delivery)),
        );
        for order in orders(&steps) {
            number += 1;
            let id = format!("ow-{number}");
            assert_eq!(
                end(&turn, &id, &order).expect("written"),
                expected,
                "{order:?}"
            );
        }
    }
}

#[test]
fn f29_the_outbox_hears_that_it_did_not_arrive_and_that_it_did_after_all() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("inbox.db");
    drop(db::create(&path, db::schema("inbox")).expect("made"));
    let mut inbox = Inbox::open(&path).expect("opens");
    let turn = inbox.begin(1, "2026-12-17").expect("begins");
    let mut heard = 0;
    end(&turn, "ow-1", &[Step::Outcome(Status::Sent)]).expect("written");
    for (item, delivery, expected) in [
        ("0", None, &[Some("any")][..]),
        ("1", Some(Undelivered), &[Some(UNDELIVERED)]),
        ("2", Some(Delivered), &[Some("any")]),
        ("3", Some(Undelivered), &[]),
    ] {
        let report = report(item, "ow-1", delivery);
        turn.take_vendor_reports(&DestinationName::new("d"), &[report])
            .expect("written");
        let changes = changes_after(&turn, "outbox", heard, 9).expect("read");
        let reasons: Vec<_> = changes
            .iter()
            .map(|change| change.reason.as_deref())
            .collect();
        assert_eq!(reasons, expected, "{delivery:?}");
        heard = changes.last().map_or(heard, |last| last.change);
    }
}

#[test]
fn f30_a_report_that_came_while_the_inbox_was_lost_still_counts() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("inbox.db");
    drop(db::create(&path, db::schema("inbox")).expect("made"));
    let mut inbox = Inbox::open(&path).expect("opens");
    let turn = inbox.begin(1, "2026-12-17").expect("begins");
    let report = report("1", "ow-1", Some(Delivered));
    let taken = turn
        .take_vendor_reports(&DestinationName::new("d"), &[report])
        .expect("written");
    assert_eq!(taken.strange, 1);
    for (id, expected) in [("ow-1", Status::Sent), ("ow-2", Status::Held)] {
        let initial = InitialStatus::Hold("ADOPTED".into());
        turn.ingest(
            "outbox",
            &Arrival {
                message: Message::for_tests(id),
                initial,
            },
            None,
        )
        .expect("taken");
        let status = turn.query_row(
            "SELECT status FROM inbox WHERE message_id = ?1",
            [id],
            |row| row.get(0),
        );
        assert_eq!(status, Ok(expected), "{id}");
    }
}

#[test]
fn a_message_that_has_lost_the_vendors_id_blocks_no_other_report() {
    let folder = tempfile::tempdir().expect("a folder");
    let path = folder.path().join("inbox.db");
    drop(db::create(&path, db::schema("inbox")).expect("made"));
    let mut inbox = Inbox::open(&path).expect("opens");
    let turn = inbox.begin(9, "2026-12-17").expect("begins");
    for id in ["ow-1", "ow-2"] {
        end(&turn, id, &[Step::Outcome(Status::Sent)]).expect("written");
    }
    turn.execute_batch(
        "UPDATE inbox SET vendor_ref = 'V2' WHERE message_id = 'ow-2'; INSERT INTO awaited_report SELECT id, 'd', 0, id FROM inbox",
    )
    .expect("written");
    let rule = crate::config::FollowUp {
        after: std::time::Duration::from_secs(1),
        batch: 1,
    };
    let taken = [(); 3].map(|()| {
        turn.take_awaited(&DestinationName::new("d"), rule)
            .expect("read")
    });
    assert_eq!(
        Vec::from_iter(taken.iter().flatten().map(|one| one.vendor_ref.as_str())),
        ["V2"]
    );
}
