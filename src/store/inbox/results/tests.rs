//! Which message a report belongs to, which results are still awaited, and what is kept of an
//! account.

use std::time::Duration;

use rusqlite::Result;

use super::vendor_list;
use crate::base::clock::DAY_MS;
use crate::config::{DestinationSettings, FollowUp, Settings};
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, Message, MessageId};
use crate::model::reports::{Progress, VendorReport};
use crate::store::inbox::record::relation::copy_id;
use crate::store::inbox::tests::*;
use crate::store::inbox::{Did, InitialStatus, Turn};

fn name(destination: &str) -> DestinationName {
    DestinationName::new(destination)
}

fn destination(name: &str, account: &str) -> DestinationSettings {
    let text = format!(
        "[[destination]]\nname = '{name}'\ntype = 'http'\nurl = 'https://{account}.example'"
    );
    text.parse::<Settings>()
        .expect("valid")
        .destinations
        .remove(0)
}

/// An inbox in which `d` and `twin` share an account, and `other` has its own.
fn three_destinations() -> Result<Turn<'static>> {
    let turn = new_turn()?;
    for (name, account) in [("d", "a"), ("twin", "a"), ("other", "b")] {
        turn.open_account(&destination(name, account))?;
    }
    Ok(turn)
}

/// A message that a vendor has accepted under its own id.
fn sent(turn: &Turn<'_>, destination: &str, id: &str, vendor_ref: &str) -> Result<i64> {
    let row = requested(
        turn,
        Message {
            destination: name(destination),
            ..message(id)
        },
        Status::Sent,
    )?;
    turn.execute(
        "UPDATE inbox SET vendor_ref = ?2 WHERE id = ?1",
        (row, vendor_ref),
    )?;
    Ok(row)
}

/// A report of delivery that has only the vendor's id.
fn delivery_of(vendor_ref: &str) -> VendorReport {
    VendorReport {
        message_id: None,
        vendor_ref: Some(vendor_ref.into()),
        ..report(vendor_ref, Progress::Delivered)
    }
}

fn is_delivered(turn: &Turn<'_>, id: i64) -> Result<bool> {
    Ok(record(turn, id)?.is_delivered())
}

fn awaited(turn: &Turn<'_>) -> Result<Vec<String>> {
    let rule = FollowUp {
        after: Duration::from_secs(1),
        batch: 9,
    };
    Ok(turn
        .take_awaited(&name("d"), rule)?
        .into_iter()
        .map(|one| one.vendor_ref)
        .collect())
}

#[test]
fn a_vendors_id_identifies_a_message_only_within_its_account() -> Result<()> {
    for (reporter, belongs) in [("d", true), ("twin", true), ("other", false)] {
        let turn = three_destinations()?;
        let before_the_report = sent(&turn, "d", "a", "A")?;
        for vendor_ref in ["A", "B", "C"] {
            receive(&turn, reporter, delivery_of(vendor_ref))?;
        }
        let after_the_report = sent(&turn, "d", "b", "B")?;
        turn.match_early_reports(&name("d"), after_the_report, "B")?;

        assert_eq!(
            is_delivered(&turn, before_the_report)?,
            belongs,
            "{reporter}"
        );
        assert_eq!(
            is_delivered(&turn, after_the_report)?,
            belongs,
            "{reporter}"
        );
        let reports = crate::store::inbox::reports(&turn, &MessageId::new("b"))?;
        assert_eq!(reports.len(), usize::from(belongs));
    }
    Ok(())
}

#[test]
fn a_vendors_id_that_two_messages_have_identifies_neither() -> Result<()> {
    let turn = new_turn()?;
    let first = sent(&turn, "d", "a", "V")?;
    let second = sent(&turn, "d", "b", "V")?;

    receive(&turn, "d", delivery_of("V"))?;
    turn.match_early_reports(&name("d"), second, "V")?;
    assert!(!turn.has_report(first)? && !turn.has_report(second)?);
    Ok(())
}

#[test]
fn a_report_with_both_ids_teaches_the_vendors_id_but_never_changes_it() -> Result<()> {
    let turn = new_turn()?;
    let id = requested(&turn, message("a"), Status::Error)?;
    receive(&turn, "d", delivery_of("V"))?;

    for vendor_ref in ["V", "W"] {
        let message_id = Some(MessageId::new("a"));
        let item = format!("both ids: {vendor_ref}");
        let progress = Progress::Accepted;
        receive(
            &turn,
            "d",
            VendorReport {
                message_id,
                item,
                progress,
                ..delivery_of(vendor_ref)
            },
        )?;
    }
    assert!(is_delivered(&turn, id)?);
    assert_eq!(record(&turn, id)?.vendor_ref.as_deref(), Some("V"));
    Ok(())
}

#[test]
fn a_repeated_report_can_gain_a_message_but_never_changes_it() -> Result<()> {
    let turn = new_turn()?;
    let first = requested(&turn, message("a"), Status::Error)?;
    let second = requested(&turn, message("b"), Status::Error)?;

    for (id, is_new) in [
        (None, true),
        (None, false),
        (Some("a"), true),
        (Some("b"), false),
    ] {
        let report = VendorReport {
            message_id: id.map(MessageId::new),
            ..delivery_of("V")
        };
        assert_eq!(
            turn.take_vendor_reports(&name("d"), &[report])?.new,
            usize::from(is_new)
        );
    }
    assert!(turn.has_report(first)? && !turn.has_report(second)?);
    Ok(())
}

#[test]
fn a_report_under_an_id_from_before_a_restore_settles_the_message() -> Result<()> {
    let turn = new_turn()?;
    let id = held_in_doubt(&turn, message("a"))?;
    turn.link_ids(&MessageId::new("a"), &MessageId::new("former"))?;

    receive(&turn, "d", report("former", Progress::Accepted))?;
    assert_eq!(status(&turn, id)?, Status::Sent);
    Ok(())
}

#[test]
fn a_report_of_a_copy_that_a_restore_has_lost_settles_its_original() -> Result<()> {
    let turn = new_turn()?;
    let id = held_in_doubt(&turn, message("a"))?;

    receive(
        &turn,
        "d",
        report(copy_id(&MessageId::new("a")).as_str(), Progress::Delivered),
    )?;
    assert_eq!(status(&turn, id)?, Status::Failed);
    Ok(())
}

#[test]
fn a_result_is_awaited_only_for_a_sent_message_of_the_destination_that_has_none() -> Result<()> {
    let turn = new_turn()?;
    let failed = requested(&turn, message("failed"), Status::Failed)?;
    turn.execute(
        "UPDATE inbox SET vendor_ref = 'failed' WHERE id = ?1",
        [failed],
    )?;
    let ids = [
        failed,
        sent(&turn, "d", "a", "open")?,
        sent(&turn, "d", "b", "reported before")?,
        sent(&turn, "d", "c", "reported after")?,
        sent(&turn, "other", "d", "elsewhere")?,
    ];

    receive(&turn, "d", delivery_of("reported before"))?;
    for id in ids {
        turn.await_report(id, Duration::ZERO)?;
    }
    receive(&turn, "d", delivery_of("reported after"))?;
    assert_eq!(awaited(&turn)?, ["open"]);
    Ok(())
}

#[test]
fn a_result_is_requested_at_intervals_for_four_days() -> Result<()> {
    let mut turn = new_turn()?;
    let id = sent(&turn, "d", "a", "V")?;
    turn.await_report(id, Duration::ZERO)?;

    for (days, is_requested) in [(0, true), (0, false), (4, true), (5, true), (6, false)] {
        turn.now_ms = NOW_MS + days * DAY_MS;
        assert_eq!(
            awaited(&turn)?.len(),
            usize::from(is_requested),
            "after {days} days"
        );
    }
    Ok(())
}

fn has_no_result(turn: &Turn<'_>, id: i64) -> Result<bool> {
    Ok(record(turn, id)?
        .reason
        .is_some_and(|reason| reason.starts_with("NO_RESULT")))
}

#[test]
fn a_result_is_overdue_after_a_day_if_the_vendor_owes_one() -> Result<()> {
    let mut turn = new_turn()?;
    let owed = sent(&turn, "d", "a", "A")?;
    let others = [
        sent(&turn, "d", "b", "delivered")?,
        sent(&turn, "without reports", "c", "C")?,
        requested(&turn, message("failed"), Status::Failed)?,
        requested(&turn, message("settled"), Status::Error)?,
    ];
    receive(&turn, "d", delivery_of("delivered"))?;
    change(&turn, others[3], Status::Sent)?;

    for (passed_ms, is_overdue) in [(DAY_MS - 1, false), (1, true)] {
        turn.now_ms += passed_ms;
        turn.mark_overdue_results(|destination| destination == "d")?;
        assert_eq!(has_no_result(&turn, owed)?, is_overdue);
    }
    for id in others {
        assert!(!has_no_result(&turn, id)?, "{id}");
    }

    receive(&turn, "d", delivery_of("A"))?;
    assert!(!has_no_result(&turn, owed)?);
    Ok(())
}

#[test]
fn a_clock_that_was_ahead_hides_no_overdue_result() -> Result<()> {
    let mut turn = new_turn()?;

    for (id, sent_on_day) in [("under the wrong clock", 100), ("after its correction", 0)] {
        turn.now_ms = NOW_MS + sent_on_day * DAY_MS;
        let id = sent(&turn, "d", id, id)?;

        turn.now_ms += DAY_MS;
        turn.mark_overdue_results(|_| true)?;
        assert!(has_no_result(&turn, id)?);
    }
    Ok(())
}

#[test]
fn a_vendors_list_is_compared_with_every_message_that_it_may_have_and_could_get_again() -> Result<()>
{
    let turn = new_turn()?;
    let unsettled = [
        requested(&turn, message("unknown"), Status::Error)?,
        held_in_doubt(&turn, message("held"))?,
        held_in_doubt(&turn, message("cancelled"))?,
        requested(&turn, message("requeued"), Status::Error)?,
    ];
    change(&turn, unsettled[2], Status::Cancelled)?;
    change(&turn, unsettled[3], Status::Pending)?;
    queue(&turn, message("never requested"))?;
    ingest(
        &turn,
        message("only held"),
        InitialStatus::Hold("HOLD: for review".into()),
    )?;
    let sent_again = requested(&turn, message("sent again"), Status::Error)?;
    change(&turn, sent_again, Status::Pending)?;
    request(&turn, sent_again, Status::Sent)?;

    let found = vendor_list::unsettled(&turn)?;
    assert_eq!(
        Vec::from_iter(found.iter().map(|message| message.id)),
        unsettled
    );

    for message in &found {
        let settled = turn.settle_listed(message, Status::Sent, &operator(Did::Settle))?;
        assert_eq!(settled, Some(Status::Sent));
        assert!(turn.has_report(message.id)?);
    }
    Ok(())
}

#[test]
fn a_vendors_list_does_not_change_a_result_that_has_come_meanwhile() -> Result<()> {
    let turn = new_turn()?;

    for result in [Status::Failed, Status::Cancelled] {
        let id = requested(&turn, message(result.as_str()), Status::Error)?;
        let listed = vendor_list::unsettled(&turn)?.remove(0);
        change(&turn, id, result)?;

        assert_eq!(
            turn.settle_listed(&listed, Status::Sent, &operator(Did::Settle))?,
            Some(result)
        );
    }
    Ok(())
}

#[test]
fn an_id_in_a_vendors_list_has_as_many_owners_as_messages_bear_it() -> Result<()> {
    let turn = new_turn()?;
    sent(&turn, "d", "a", "b")?;
    sent(&turn, "d", "b", "c")?;

    for (id, owners) in [("a", 1), ("b", 2), ("c", 1), ("d", 0)] {
        assert_eq!(vendor_list::owners(&turn, id)?, owners, "{id}");
    }
    Ok(())
}

#[test]
fn a_cursor_belongs_to_one_destination_and_its_account() -> Result<()> {
    let turn = three_destinations()?;
    let cursors = |destination| {
        let cursors = turn.cursors(&name(destination))?;
        Ok::<_, rusqlite::Error>(
            [cursors.report_cursor, cursors.opt_out_cursor].map(Option::unwrap_or_default),
        )
    };
    turn.store_report_cursor(&name("d"), Some("reports"))?;
    turn.store_opt_out_cursor(&name("d"), Some("opt-outs"))?;

    turn.open_account(&destination("d", "a"))?;
    turn.open_account(&destination("other", "b"))?;
    assert_eq!(cursors("d")?, ["reports", "opt-outs"]);
    assert_eq!(cursors("other")?, ["", ""]);

    turn.open_account(&destination("d", "c"))?;
    assert_eq!(cursors("d")?, ["", ""]);
    Ok(())
}

#[test]
fn account_trouble_survives_a_restart_at_its_own_destination() -> Result<()> {
    let turn = three_destinations()?;
    let state = super::account::AccountState {
        trouble: Some("NO_BALANCE: empty".into()),
        is_reported: true,
        reports_from_ms: NOW_MS,
    };
    turn.store_account(&name("other"), &state)?;

    assert_eq!(turn.open_account(&destination("other", "b"))?, state);
    assert_eq!(turn.open_account(&destination("d", "a"))?.trouble, None);
    Ok(())
}
