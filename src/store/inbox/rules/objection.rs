//! Decides whether a message may be sent when the customer may already have it, a copy of it, or a
//! correction of it. Only the dispatcher's automatic retries do not come here: see
//! `src/engine/dispatcher/outcome.rs`.
//!
//! The caller states its `Grounds` for believing that the customer does not have the message.
//! `objection` checks them against the message's attempts, reports, facts and doubt, and against
//! the other messages of its event. It reads only what is stored: a caller that can ask the vendor
//! does so first, and stores the answer as a report.

use std::fmt;

use rusqlite::Connection;

use super::lost_fallback;
use crate::model::lifecycle::Status;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::history::facts::was_cancelled;
use crate::store::inbox::identity::{forgotten, unadopted};
use crate::store::inbox::record::doubt::{CANCELLED_IN_DOUBT, Cause};
use crate::store::inbox::record::event_group::{Lineage, is_superseded};
use crate::store::inbox::{Fact, Meta, Record, predates_adoption, records};

/// Why the caller believes that the customer does not have the message.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Grounds {
    /// No request for it has reached a vendor. Failover and hand-back need this.
    NeverRequested,
    /// A lookup found that the vendor never received the message. This proves nothing about a
    /// fallback vendor.
    Lookup { can_fail_over: bool },
    /// An operator says so, with `release` or `settle --not-sent`.
    Person,
    /// The vendor has confirmed a final failure, so `resend` may make a copy.
    FinalFailure,
}

/// Why a message must not be sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Objection {
    Deleted,
    Delivered,
    /// A report shows that the vendor received the message. The field is its current status.
    Reported(Status),
    /// A copy of it exists, here or at the vendor.
    Copied,
    /// A later key conflict was released. This message may then have been cancelled, and the inbox
    /// may have lost the record of that.
    Superseded,
    Cancelled,
    CancelledInDoubt,
    /// The request history does not prove the caller's [`Grounds`].
    Unproven(Status),
    /// Only the report of its fallback is missing, and [`lost_fallback`] explains that. It is reported
    /// only if no other objection applies, because a person may waive it.
    FallbackUnreported,
    /// The message may have been sent without a record in this inbox: before a restore, or by
    /// another agent.
    IncompleteHistory,
    /// `adopt` has not read its outbox, which may have a result or a cancellation.
    Unadopted,
}

/// What the attempts, reports and facts of one message show.
struct History {
    has_report: bool,
    has_final_failure: bool,
    /// The outcomes of the requests that may have reached a vendor, separated by commas.
    outcomes: Option<String>,
    has_request: bool,
    was_overruled: bool,
    /// A lookup has already requeued the message once, or an operator has stopped its retries.
    needs_a_person: bool,
    has_other_account: bool,
}

/// The first reason not to send the message on these grounds, or `None` if it may be sent.
pub(crate) fn objection(
    inbox: &Connection,
    id: i64,
    grounds: Grounds,
) -> rusqlite::Result<Option<Objection>> {
    let Some(record) = records(inbox, &[id])?.pop() else {
        return Ok(Some(Objection::Deleted));
    };
    let history = History::read(inbox, id)?;
    let lineage = Lineage::of(inbox, &record)?;

    let lacks_only_fallback = grounds == Grounds::FinalFailure
        && !history.has_final_failure
        && !history.was_overruled
        && lost_fallback::applies_to(inbox, record.message.message_id.as_str())?;
    let is_proven = match grounds {
        Grounds::NeverRequested => !history.has_request,
        Grounds::Lookup { can_fail_over } => {
            let may_be_elsewhere = can_fail_over && may_have_moved_unrecorded(inbox, id)?;
            !(history.needs_a_person || history.has_other_account || may_be_elsewhere)
        }
        Grounds::Person => true,
        Grounds::FinalFailure => lacks_only_fallback || history.proves_failure(&record),
    };

    // If several objections apply, the first is reported.
    let objection = match record.doubt {
        _ if lineage.has_copy(inbox)? => Objection::Copied,
        _ if history.has_report && grounds != Grounds::FinalFailure => {
            Objection::Reported(record.status)
        }
        _ if lineage.is_delivered() => Objection::Delivered,
        Some(_) if record.status == Status::Cancelled => Objection::CancelledInDoubt,
        _ if !is_proven => Objection::Unproven(record.status),
        _ if was_cancelled(inbox, id)? => Objection::Cancelled,
        _ if record.wiped => Objection::Deleted,
        _ if awaits_its_outbox(inbox, &record)? => Objection::Unadopted,
        Some(Cause::Restore | Cause::Unrecorded) if is_superseded(inbox, &record)? => {
            Objection::Superseded
        }
        // Only an operator can overrule a doubt.
        Some(_) if grounds == Grounds::Person => return Ok(None),
        Some(Cause::Retry) => Objection::Unproven(record.status),
        Some(Cause::Restore | Cause::Unrecorded) => Objection::IncompleteHistory,
        None if lacks_only_fallback => Objection::FallbackUnreported,
        None => return Ok(None),
    };
    Ok(Some(objection))
}

/// Whether `adopt` has yet to read the message's outbox, or its source must be added again.
pub(crate) fn awaits_its_outbox(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    Ok(unadopted::contains(inbox, &record.source)? || forgotten::contains(inbox, &record.source)?)
}

/// SQL: whether the history of the current `inbox` row has a request that may have reached a
/// vendor.
pub(in crate::store::inbox) fn has_request_sql() -> String {
    format!(
        "(EXISTS (SELECT 1 FROM attempt WHERE message = inbox.id AND outcome <> 'NOT_SENT')
          OR EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id)
          OR {} OR {})",
        Fact::WasUnknown.sql(),
        Fact::Overruled.sql()
    )
}

/// Whether it is certain that no vendor has this message.
pub(crate) fn was_never_requested(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    let is_certain = records(inbox, &[id])?
        .iter()
        .any(|record| record.doubt.is_none());
    Ok(is_certain && !History::read(inbox, id)?.has_request)
}

/// Whether the vendor has confirmed that this message failed on every channel. Its copies are
/// messages of their own.
pub(crate) fn has_provably_failed(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    let is_doubtful =
        record.doubt.is_some() || record.is_delivered() || record.may_have_fallen_back();
    Ok(!is_doubtful && History::read(inbox, record.id)?.proves_failure(record))
}

/// SQL: whether a report's final failure is certain. Releases before 0.13.0 stored Twilio's 30410, a
/// provider's timeout, as one. They also rounded a long `vendor_ref`, which another message's report
/// can then match.
const IS_PROOF: &str =
    "code IS NOT '30410' AND ifnull(inbox.vendor_ref, '') NOT GLOB '[1-9]*e+[1-9][0-9]'";

impl History {
    fn read(inbox: &Connection, id: i64) -> rusqlite::Result<Self> {
        let has_request = has_request_sql();
        let was_overruled = Fact::Overruled.sql();
        let needs_person = Fact::NeedsPerson.sql();

        inbox.prepare_cached(&format!(
                "SELECT EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id) AS has_report,
                        EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id AND final_failure AND {IS_PROOF}) AS has_final_failure,
                        (SELECT group_concat(outcome) FROM attempt WHERE message = ?1 AND outcome <> 'NOT_SENT') AS outcomes,
                        {has_request} AS has_request,
                        {was_overruled} AS was_overruled,
                        {needs_person} AS needs_a_person,
                        EXISTS (SELECT 1 FROM meta WHERE key = ?2 || inbox.destination
                                   AND inbox.change <= CAST(value AS INTEGER)) AS has_other_account
                   FROM inbox WHERE id = ?1"
            ))?
            .query_row((id, Meta::AccountSince), |row| {
                from_row!(row => History {
                    has_report, has_final_failure, outcomes, has_request, was_overruled, needs_a_person, has_other_account
                })
            })
    }

    /// Whether at most one request reached the vendor, and the vendor refused it or reported its
    /// failure on every channel.
    fn proves_failure(&self, record: &Record) -> bool {
        let was_refused = record.status == Status::Failed
            && !self.has_report
            && self.outcomes.as_deref() == Some("REJECTED");

        matches!(record.status, Status::Failed | Status::Sent)
            && !self.was_overruled
            && (self.has_final_failure || was_refused)
    }
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Deleted => "its number and text have been deleted",
            Self::Delivered => "the vendor has reported it, or its original, as delivered",
            Self::Reported(status) => {
                return write!(f, "a report shows that the vendor did receive it, and it is {status}. See `onceward show`");
            }
            Self::Copied => "it was resent, and the customer may have the resent copy. See `onceward show`",
            Self::Superseded => "a correction with its key has been released. Use `onceward cancel` with this ID",
            Self::Cancelled => "it was cancelled, so it cannot be sent again. See `onceward show`",
            Self::Unadopted => "its outbox has not been adopted, and may have cancelled it. Make that file available, or add it again, as `onceward status` says. Then run `onceward adopt` if `status` still asks for it",
            Self::CancelledInDoubt => CANCELLED_IN_DOUBT,
            Self::FallbackUnreported => {
                "the customer may have it: the account had no credit, but the vendor has not reported on the fallback text. To send it again anyway, \
                 use the page, or run `onceward resend` with its ID or --undelivered on a terminal, without --yes, and confirm"
            }
            Self::Unproven(Status::Pending | Status::Sending) => "it has not finished yet",
            Self::Unproven(Status::Held | Status::Parked) => "it has not finished yet. Use `onceward release`",
            Self::Unproven(Status::Error) => "its outcome is unknown. Ask the vendor, then use `onceward settle`",
            Self::Unproven(Status::Skipped | Status::Expired | Status::Cancelled) => {
                "the vendor did not reject it. To send it, insert it with a new dedup_key"
            }
            Self::Unproven(Status::Sent | Status::Failed) | Self::IncompleteHistory => {
                "the customer may have it: the vendor has not confirmed a final failure of every request and channel"
            }
        })
    }
}

/// Whether a message may have failed over without a record here: before a restore, or at another
/// agent.
pub(crate) fn may_have_moved_unrecorded(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    if predates_adoption(inbox, id)? {
        return Ok(true);
    }
    inbox
        .prepare_cached("SELECT 1 FROM inbox WHERE id = ?1 AND attempts = 0")?
        .exists([id])
}

#[cfg(test)]
mod tests;
