//! What reports prove. Above all: when a failure is final, so that `resend` may make a copy.

use rusqlite::Result;

use super::*;
use crate::model::message::Message;
use crate::model::reports::{OptOutScope, Progress, VendorReport};
use crate::policy::idempotency::{Doubt, Moment};
use crate::store::inbox::actions::resend::CopyTerms;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::rules::objection::has_provably_failed;
use crate::store::inbox::tests::*;
use crate::store::inbox::{Did, InitialStatus};

const TEXT: &str = r#"{"type": "sms"}"#;
const TALK_THEN_TEXT: &str = r#"{"type": "at", "resend": {"first": "sms"}}"#;

fn sent(turn: &Turn<'_>, id: &str, payload: &str) -> Result<i64> {
    requested(
        turn,
        Message {
            payload: payload.into(),
            ..message(id)
        },
        Status::Sent,
    )
}

/// The message's delivery, and whether its failure is final.
fn result(turn: &Turn<'_>, id: i64) -> Result<&'static str> {
    let record = record(turn, id)?;
    let is_final = turn
        .prepare("SELECT 1 FROM report WHERE message_id = ?1 AND final_failure")?
        .exists([&record.message.message_id])?;

    Ok(match (record.delivery(), is_final) {
        (None, false) => "open",
        (Some(Delivery::Delivered), false) => "delivered",
        (Some(Delivery::Undelivered), false) => "unproven",
        (Some(Delivery::Undelivered), true) => "final",
        (_, true) => "contradictory",
    })
}

#[test]
fn a_failure_is_final_only_once_every_channel_has_failed() -> Result<()> {
    use Progress::*;
    let turn = new_turn()?;

    for (payload, reports, expected) in [
        (TALK_THEN_TEXT, &[FailedOn("at")][..], "open"),
        (TALK_THEN_TEXT, &[FailedOn("at"), FailedOn("sms")], "final"),
        (TALK_THEN_TEXT, &[FailedOn("at"), Delivered], "delivered"),
        (TALK_THEN_TEXT, &[Failed], "final"),
        (TEXT, &[FailedOn("")], "final"), // it has no other channel
        (TEXT, &[Failed, Accepted], "final"),
        (TEXT, &[Failed, Delivered], "delivered"),
        (TEXT, &[Delivered, Failed], "delivered"),
        (TEXT, &[Uncertain], "open"),
        (
            TALK_THEN_TEXT,
            &[Uncertain, Accepted, FailedOn("at")],
            "open",
        ),
        ("{}", &[FailedOn("at")], "unproven"), // its channels are unknown
    ] {
        let name = format!("{payload} {reports:?}");
        let id = sent(&turn, &name, payload)?;
        for progress in reports {
            receive(&turn, "d", report(&name, *progress))?;
        }
        assert_eq!(result(&turn, id)?, expected, "{name}");
    }
    Ok(())
}

#[test]
fn the_failure_of_one_message_proves_nothing_about_another() -> Result<()> {
    let turn = new_turn()?;
    let open = sent(&turn, "a", TALK_THEN_TEXT)?;
    receive(&turn, "d", report("a", Progress::FailedOn("at")))?;

    sent(&turn, "b", TEXT)?;
    receive(&turn, "d", report("b", Progress::Failed))?;
    assert_eq!(result(&turn, open)?, "open");
    Ok(())
}

#[test]
fn a_fallback_without_a_report_ends_as_an_unproven_failure_after_a_day() -> Result<()> {
    let mut turn = new_turn()?;
    let waiting = sent(&turn, "a", TALK_THEN_TEXT)?;
    receive(&turn, "d", report("a", Progress::FailedOn("at")))?;
    let accepted = sent(&turn, "b", TEXT)?;
    receive(&turn, "d", report("b", Progress::Accepted))?;

    for (passed_ms, expected) in [(FALLBACK_TIMEOUT_MS, "open"), (1, "unproven")] {
        turn.now_ms += passed_ms;
        turn.expire_fallbacks(9)?;
        assert_eq!(
            [result(&turn, waiting)?, result(&turn, accepted)?],
            [expected, "open"]
        );
    }
    Ok(())
}

/// `objection` refuses the copy for the same reason.
#[test]
fn a_failure_is_not_final_if_the_message_was_sent_again_on_an_operators_word() -> Result<()> {
    let turn = new_turn()?;

    for (name, is_sent_again, expected) in [("a", true, "unproven"), ("b", false, "final")] {
        let id = requested(&turn, message(name), Status::Error)?;
        change(&turn, id, Status::Pending)?;
        if is_sent_again {
            request(&turn, id, Status::Sent)?;
        }

        receive(&turn, "d", report(name, Progress::Failed))?;
        assert_eq!(result(&turn, id)?, expected);
    }
    Ok(())
}

#[test]
fn a_failure_at_the_first_vendor_proves_nothing_about_the_fallback() -> Result<()> {
    let turn = new_turn()?;

    for (vendor, expected, blames_account) in [
        ("first", "unproven", false),
        ("d", "final", true),
        ("never left", "final", true),
    ] {
        let id = sent(&turn, vendor, TEXT)?;
        turn.establish(Fact::FailedOver, vendor, "first")?;
        turn.establish(Fact::FailedOver, vendor, "d")?; // it has been there before

        receive(
            &turn,
            vendor,
            VendorReport {
                account_trouble: true,
                ..report(vendor, Progress::Failed)
            },
        )?;
        assert_eq!(result(&turn, id)?, expected);
        assert_eq!(!turn.take_signals().is_empty(), blames_account);
    }
    Ok(())
}

#[test]
fn any_report_settles_a_message_that_could_still_be_sent() -> Result<()> {
    let turn = new_turn()?;
    let ids = [
        queue(&turn, message("a"))?,
        held_in_doubt(&turn, message("b"))?,
        ingest(&turn, message("c"), InitialStatus::Park("PARKED".into()))?,
        requested(&turn, message("d"), Status::Error)?,
    ];

    for (id, name) in ids.into_iter().zip(["a", "b", "c", "d"]) {
        receive(&turn, "d", report(name, Progress::Uncertain))?;
        assert_eq!(status(&turn, id)?, Status::Sent, "{name}");
    }
    Ok(())
}

#[test]
fn a_report_settles_a_cancelled_message_only_if_that_was_in_doubt() -> Result<()> {
    let turn = new_turn()?;
    let in_doubt = held_in_doubt(&turn, message("a"))?;
    let certain = queue(&turn, message("b"))?;

    for (id, name, expected) in [
        (in_doubt, "a", Status::Sent),
        (certain, "b", Status::Cancelled),
    ] {
        change(&turn, id, Status::Cancelled)?;
        receive(&turn, "d", report(name, Progress::Delivered))?;
        assert_eq!(status(&turn, id)?, expected);
    }
    Ok(())
}

#[test]
fn a_reported_failure_ends_the_retries_of_a_message_in_doubt() -> Result<()> {
    let turn = new_turn()?;
    let id = queue(&turn, message("a"))?;
    let until = Moment {
        uptime_ms: 1,
        wall_ms: 1,
    };
    turn.claim(id)?;
    turn.add_retry_doubt(id, Doubt { scope: 1, until })?;
    finish(&turn, id, Status::Pending)?;

    receive(&turn, "d", report("a", Progress::Failed))?;
    assert_eq!(status(&turn, id)?, Status::Failed);
    Ok(())
}

#[test]
fn a_report_during_the_request_overrules_an_outcome_that_calls_the_message_unsent() -> Result<()> {
    let turn = new_turn()?;

    for (outcome, progress, expected) in [
        (Status::Pending, Progress::Accepted, Status::Sent),
        (Status::Skipped, Progress::Accepted, Status::Sent),
        (Status::Expired, Progress::Failed, Status::Failed),
        (Status::Failed, Progress::Accepted, Status::Failed),
        (Status::Sent, Progress::Failed, Status::Sent),
    ] {
        let id = queue(&turn, message(outcome.as_str()))?;
        turn.claim(id)?;
        receive(&turn, "d", report(outcome.as_str(), progress))?;

        finish(&turn, id, outcome)?;
        assert_eq!(status(&turn, id)?, expected, "{outcome}");
    }
    Ok(())
}

#[test]
fn a_report_that_overrules_an_outcome_ends_the_doubt() -> Result<()> {
    let turn = new_turn()?;
    let id = queue(&turn, message("a"))?;
    turn.claim(id)?;
    turn.add_doubt(id, Cause::Unrecorded)?;
    receive(&turn, "d", report("a", Progress::Failed))?;

    finish(&turn, id, Status::Error)?;
    assert!(has_provably_failed(&turn, &record(&turn, id)?)?);
    Ok(())
}

#[test]
fn a_start_settles_a_queued_message_that_already_has_a_report() -> Result<()> {
    let turn = new_turn()?;
    let reported = queue(&turn, message("a"))?;
    let other = queue(&turn, message("b"))?;
    turn.execute_batch(
        "INSERT INTO report (at_ms, destination, item, message_id) VALUES (0, 'd', '1', 'a')",
    )?;

    turn.recover()?;
    assert_eq!(
        [status(&turn, reported)?, status(&turn, other)?],
        [Status::Sent, Status::Pending]
    );
    Ok(())
}

#[test]
fn a_delivery_is_final_even_if_its_report_is_lost() -> Result<()> {
    let turn = new_turn()?;
    let id = sent(&turn, "a", TEXT)?;
    receive(&turn, "d", report("a", Progress::Delivered))?;
    turn.execute_batch("DELETE FROM report")?;

    receive(&turn, "d", report("a", Progress::Failed))?;
    assert!(record(&turn, id)?.is_delivered());
    Ok(())
}

#[test]
fn only_a_delivery_cancels_the_waiting_copy() -> Result<()> {
    let turn = new_turn()?;
    let original = requested(&turn, message("a"), Status::Failed)?;
    turn.resend(
        original,
        &CopyTerms::default(),
        &operator(Did::Resend),
        None,
    )?
    .unwrap();
    let copy = turn.last_row()?;

    for (progress, expected) in [
        (Progress::Failed, Status::Pending),
        (Progress::Delivered, Status::Cancelled),
    ] {
        receive(&turn, "d", report("a", progress))?;
        assert_eq!(status(&turn, copy)?, expected);
    }
    Ok(())
}

#[test]
fn an_opt_out_is_signalled_even_if_this_agent_has_made_no_request() -> Result<()> {
    let turn = new_turn()?;
    let id = held_in_doubt(&turn, message("a"))?;
    let opt_out = Some(OptOutScope::TEXTS);
    receive(
        &turn,
        "d",
        VendorReport {
            opt_out,
            ..report("a", Progress::Failed)
        },
    )?;

    let opted_out = Signal::OptedOut {
        id,
        scope: OptOutScope::TEXTS.into(),
    };
    assert!(
        turn.take_signals()
            .iter()
            .any(|(_, signal)| *signal == opted_out)
    );
    Ok(())
}
