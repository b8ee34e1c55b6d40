//! What is looked up, and when an answer may send a message again.

use rusqlite::Result;

use super::*;
use crate::base::clock::DAY_MS;
use crate::model::message::Message;
use crate::model::reports::Resemblance;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::tests::*;

fn d() -> DestinationName {
    DestinationName::new("d")
}

fn verdict(status: Status) -> LookedUp {
    LookedUp {
        status,
        code: "found".into(),
        vendor_ref: Some("V".into()),
    }
}

/// Applies a lookup's answer, and returns the message's status. PENDING means "never received".
fn settle(turn: &Turn<'_>, id: i64, answer: Status) -> Result<Status> {
    turn.settle_by_lookup(id, &turn.input(id)?.message_id, &verdict(answer))?;
    status(turn, id)
}

/// The period that a lookup searches, relative to [`NOW_MS`].
fn period(turn: &Turn<'_>, id: i64) -> Result<[i64; 2]> {
    let query = turn.lookup_query(id)?;
    Ok([query.earliest_ms - NOW_MS, query.latest_ms - NOW_MS])
}

#[test]
fn only_an_unknown_outcome_of_the_destination_is_looked_up_and_only_when_it_is_due() -> Result<()> {
    let mut turn = new_turn()?;
    let elsewhere = Message {
        destination: DestinationName::new("other"),
        ..message("a")
    };
    requested(&turn, elsewhere, Status::Error)?;
    queue(&turn, message("b"))?;
    let id = requested(&turn, message("c"), Status::Error)?;
    let due = Some((id, MessageId::new("c")));

    assert_eq!(turn.next_lookup_except(&d(), &[])?, due);
    assert_eq!(turn.next_lookup_except(&d(), &[id])?, None);

    turn.look_up_later(id)?;
    assert_eq!(turn.next_lookup_except(&d(), &[])?, None);

    turn.now_ms -= DAY_MS; // the clock was ahead
    assert_eq!(turn.next_lookup_except(&d(), &[])?, due);
    Ok(())
}

#[test]
fn a_late_answer_does_not_touch_a_message_that_has_left_error() -> Result<()> {
    let turn = new_turn()?;
    let sent = requested(&turn, message("a"), Status::Sent)?;
    let queued = queue(&turn, message("b"))?;

    assert_eq!(settle(&turn, sent, Status::Pending)?, Status::Sent);
    assert_eq!(record(&turn, sent)?.vendor_code.as_deref(), Some("200"));

    assert!(!turn.look_up_later(queued)?);
    assert_eq!(record(&turn, queued)?.due_ms, NOW_MS);
    Ok(())
}

/// `Planner::looked_up` asks `objection` first.
#[test]
fn never_received_sends_a_message_again_only_once() -> Result<()> {
    let turn = new_turn()?;
    let id = requested(&turn, message("a"), Status::Error)?;
    assert_eq!(settle(&turn, id, Status::Pending)?, Status::Pending);

    request(&turn, id, Status::Error)?;
    assert_eq!(settle(&turn, id, Status::Pending)?, Status::Error);
    assert_eq!(settle(&turn, id, Status::Sent)?, Status::Sent);
    Ok(())
}

#[test]
fn never_received_counts_only_at_the_account_that_got_the_request() -> Result<()> {
    let turn = new_turn()?;
    turn.note_account(&d(), 1)?;
    let first = requested(&turn, message("a"), Status::Error)?;
    let second = requested(&turn, message("b"), Status::Error)?;

    turn.note_account(&d(), 1)?;
    assert_eq!(settle(&turn, first, Status::Pending)?, Status::Pending);

    turn.note_account(&d(), 2)?;
    assert_eq!(settle(&turn, second, Status::Pending)?, Status::Error);
    Ok(())
}

#[test]
fn a_finding_stops_a_message_that_an_operator_has_requeued_meanwhile() -> Result<()> {
    let turn = new_turn()?;

    for answer in [Status::Sent, Status::Failed] {
        let id = requested(&turn, message(answer.as_str()), Status::Error)?;
        change(&turn, id, Status::Pending)?;
        assert_eq!(settle(&turn, id, answer)?, answer);
    }
    Ok(())
}

#[test]
fn early_reports_belong_to_the_message_only_if_its_own_id_was_found() -> Result<()> {
    let turn = new_turn()?;
    let early = VendorReport {
        message_id: None,
        vendor_ref: Some("V".into()),
        ..report("early", Progress::Delivered)
    };
    receive(&turn, "d", early)?;
    let id = requested(&turn, message("a"), Status::Error)?;
    let other = requested(&turn, message("b"), Status::Error)?;
    turn.execute("UPDATE inbox SET vendor_ref = 'V' WHERE id = ?1", [id])?;

    turn.keep_lookup_verdict(
        other,
        &MessageId::new("a copy of b"),
        &verdict(Status::Sent),
    )?;
    assert_eq!(status(&turn, other)?, Status::Error);

    settle(&turn, id, Status::Sent)?;
    assert!(record(&turn, id)?.is_delivered());
    Ok(())
}

#[test]
fn the_search_covers_the_request_whose_outcome_is_unknown() -> Result<()> {
    let mut turn = new_turn()?;
    let timed_out = requested(&turn, message("a"), Status::Error)?;
    let cut_off = requested(&turn, message("b"), Status::Pending)?;

    turn.now_ms += 1_000;
    turn.claim(cut_off)?;
    turn.now_ms += DAY_MS;
    turn.recover()?;

    assert_eq!(period(&turn, timed_out)?, [0, 300_000]);
    assert_eq!(period(&turn, cut_off)?, [1_000, 301_000]);
    Ok(())
}

#[test]
fn the_search_covers_the_whole_life_of_a_message_if_a_request_may_be_unrecorded() -> Result<()> {
    let mut turn = new_turn()?;
    let restored = requested(&turn, message("a"), Status::Error)?;
    turn.add_doubt(restored, Cause::Restore)?;
    let refused_here = requested(&turn, message("b"), Status::Pending)?;
    change(&turn, refused_here, Status::Error)?;
    let requeued = requested(&turn, message("c"), Status::Error)?;
    change(&turn, requeued, Status::Pending)?;

    turn.now_ms += DAY_MS;
    turn.recover()?;
    for id in [restored, refused_here, requeued] {
        assert_eq!(period(&turn, id)?, [-DAY_MS, DAY_MS], "{id}");
    }
    Ok(())
}

#[test]
fn only_a_message_with_an_incomplete_history_has_other_ids() -> Result<()> {
    let turn = new_turn()?;
    let id = requested(&turn, message("a"), Status::Error)?;
    assert!(turn.lookup_query(id)?.related_ids.is_empty());

    turn.add_doubt(id, Cause::Restore)?;
    assert!(!turn.lookup_query(id)?.related_ids.is_empty());
    Ok(())
}

#[test]
fn a_resemblance_is_kept_unless_it_is_another_of_our_messages() -> Result<()> {
    let turn = new_turn()?;
    let other = requested(&turn, message("a"), Status::Error)?;
    settle(&turn, other, Status::Sent)?;
    let id = requested(&turn, message("b"), Status::Error)?;
    let found = ["V", "unknown"].map(|vendor_ref| Resemblance {
        vendor_ref: vendor_ref.into(),
        at_ms: None,
        status: "sent".into(),
    });

    turn.store_resemblances(id, &found)?;
    turn.store_resemblances(id, &[])?;
    assert_eq!(LookupFindings::read(&turn, id)?.resemblances, found[1..]);
    Ok(())
}
