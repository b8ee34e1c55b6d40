//! Each test meets one objection alone: without it, the message could be sent.

use rusqlite::Result;

use super::*;
use crate::policy::idempotency::{Doubt, Moment};
use crate::store::inbox::tests::*;
use crate::store::inbox::{InitialStatus, OWN, set_meta};

const LOOKUP: Grounds = Grounds::Lookup {
    can_fail_over: false,
};
const LOOKUP_WITH_A_FALLBACK: Grounds = Grounds::Lookup {
    can_fail_over: true,
};

#[test]
fn a_wiped_message_is_not_sent_again() -> Result<()> {
    let turn = new_turn()?;
    let id = requested(&turn, message("a"), Status::Error)?;
    assert_eq!(objection(&turn, id, Grounds::Person)?, None);

    turn.wipe(id)?;
    assert_eq!(
        objection(&turn, id, Grounds::Person)?,
        Some(Objection::Deleted)
    );
    Ok(())
}

#[test]
fn a_message_is_not_sent_again_until_its_outbox_is_adopted() -> Result<()> {
    let turn = new_turn()?;
    let id = requested(&turn, message("a"), Status::Error)?;

    turn.add_unadopted(OWN)?;
    assert_eq!(
        objection(&turn, id, Grounds::Person)?,
        Some(Objection::Unadopted)
    );

    turn.mark_adopted(OWN)?;
    assert_eq!(objection(&turn, id, Grounds::Person)?, None);
    Ok(())
}

#[test]
fn only_a_person_overrules_the_doubt_from_a_retry() -> Result<()> {
    let turn = new_turn()?;
    let id = queue(&turn, message("a"))?;
    let until = Moment {
        uptime_ms: 1,
        wall_ms: 1,
    };
    turn.claim(id)?;
    turn.add_retry_doubt(id, Doubt { scope: 1, until })?;
    finish(&turn, id, Status::Pending)?;

    for grounds in [Grounds::NeverRequested, LOOKUP] {
        let unproven = Objection::Unproven(Status::Pending);
        assert_eq!(objection(&turn, id, grounds)?, Some(unproven));
    }
    assert_eq!(objection(&turn, id, Grounds::Person)?, None);
    Ok(())
}

#[test]
fn only_a_person_overrules_the_doubt_from_a_lost_history() -> Result<()> {
    let turn = new_turn()?;

    for cause in [Cause::Restore, Cause::Unrecorded] {
        let id = queue(&turn, message(cause.as_str()))?;
        turn.add_doubt(id, cause)?;

        for grounds in [Grounds::NeverRequested, LOOKUP] {
            assert_eq!(
                objection(&turn, id, grounds)?,
                Some(Objection::IncompleteHistory)
            );
        }
        assert_eq!(objection(&turn, id, Grounds::Person)?, None);
    }
    Ok(())
}

#[test]
fn a_lookup_proves_nothing_if_the_message_may_have_failed_over_without_a_record() -> Result<()> {
    let turn = new_turn()?;
    let before_a_restore = requested(&turn, message("a"), Status::Error)?;
    set_meta(&turn, Meta::AdoptedUpTo, &before_a_restore.to_string())?;
    let result = InitialStatus::Ended(Status::Error, None);
    let by_another_agent = ingest(&turn, message("b"), result)?;
    let recorded = requested(&turn, message("c"), Status::Error)?;

    for id in [before_a_restore, by_another_agent] {
        let unproven = Objection::Unproven(Status::Error);
        assert_eq!(
            objection(&turn, id, LOOKUP_WITH_A_FALLBACK)?,
            Some(unproven)
        );
        assert_eq!(objection(&turn, id, LOOKUP)?, None);
    }
    assert_eq!(objection(&turn, recorded, LOOKUP_WITH_A_FALLBACK)?, None);
    Ok(())
}

#[test]
fn a_rejection_proves_no_failure_after_an_operator_has_overruled_a_doubt() -> Result<()> {
    let turn = new_turn()?;
    let certain = requested(&turn, message("a"), Status::Failed)?;
    let overruled = held_in_doubt(&turn, message("b"))?;
    change(&turn, overruled, Status::Pending)?;
    request(&turn, overruled, Status::Failed)?;

    let unproven = Objection::Unproven(Status::Failed);
    assert_eq!(
        objection(&turn, overruled, Grounds::FinalFailure)?,
        Some(unproven)
    );
    assert_eq!(objection(&turn, certain, Grounds::FinalFailure)?, None);
    Ok(())
}
