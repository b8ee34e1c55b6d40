//! Whether `resend` may copy a message. `actions/resend.rs` makes the copy.

use rusqlite::Connection;

use super::holds::{Context, Subject, due};
use super::objection::{Grounds, Objection};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::{self, Occasion, ReasonCode};
use crate::policy::route;
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::names::Names;
use crate::store::inbox::rules::objection::objection;
use crate::store::inbox::{Fact, Record, needs_adopt, predates_adoption, reports};

/// The proof of failure that a copy needs.
#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Proof {
    #[default]
    Complete,
    /// A person waives [`Objection::FallbackUnreported`].
    WithoutFallback,
}

/// Whether `resend` may copy a message.
pub(crate) enum Eligibility {
    Copy,
    /// A restore may have lost an earlier copy, so an operator must release this one.
    CopyOnHold,
    Refused(Objection),
}

impl Eligibility {
    pub(crate) fn allows_copy(&self) -> bool {
        matches!(self, Self::Copy | Self::CopyOnHold)
    }
}

/// What the copy of a message starts with. The write stores this, and a dry run prints it.
pub(crate) struct NewCopy {
    /// See [`Eligibility::CopyOnHold`].
    pub(crate) may_repeat: bool,
    /// Its other holds.
    pub(crate) holds: Vec<String>,
}

impl NewCopy {
    pub(crate) fn of(
        context: Context<'_>,
        parent: &Record,
        eligibility: Eligibility,
    ) -> rusqlite::Result<Result<Self, Objection>> {
        let may_repeat = match eligibility {
            Eligibility::Copy => false,
            Eligibility::CopyOnHold => true,
            Eligibility::Refused(objection) => return Ok(Err(objection)),
        };
        let holds = due(context, &Subject::of(parent), Occasion::Resend)?;
        Ok(Ok(Self { may_repeat, holds }))
    }
}

pub(crate) fn eligibility(
    inbox: &Connection,
    record: &Record,
    proof: Proof,
) -> rusqlite::Result<Eligibility> {
    match objection(inbox, record.id, Grounds::FinalFailure)? {
        None => {}
        Some(Objection::FallbackUnreported) if proof == Proof::WithoutFallback => {}
        Some(objection) => return Ok(Eligibility::Refused(objection)),
    }

    if predates_adoption(inbox, record.id)? || needs_adopt(inbox)?.is_some() {
        return Ok(Eligibility::CopyOnHold);
    }
    Ok(Eligibility::Copy)
}

/// Whether to suggest a resend. It would be of no use to an invalid number, and would send the old
/// text beside a correction.
pub(crate) fn is_advisable(
    inbox: &Connection,
    record: &Record,
    proof: Proof,
) -> rusqlite::Result<bool> {
    if !eligibility(inbox, record, proof)?.allows_copy() || has_invalid_number(inbox, record)? {
        return Ok(false);
    }

    let corrections = event_group::later_versions(inbox, record)?;
    Ok(corrections.iter().all(|later| {
        matches!(
            later.status,
            Status::Cancelled | Status::Expired | Status::Skipped
        )
    }))
}

/// Whether the vendor has called the number invalid, in its response or in a report.
pub(crate) fn has_invalid_number(inbox: &Connection, record: &Record) -> rusqlite::Result<bool> {
    let in_reports = reports(inbox, &record.message.message_id)?
        .into_iter()
        .map(|report| report.reason_code);
    let mut codes = in_reports.chain([reason::code(record.reason.as_deref())]);
    Ok(codes.any(|code| code == Some(ReasonCode::InvalidRecipient)))
}

/// The destination whose `bulk_resend = false` keeps a filter from resending the message: one that
/// the message has been at, or one that its copy could reach. The key outlives a destination that
/// is removed from the settings.
pub(crate) fn forbidding_bulk_resend(
    inbox: &Connection,
    record: &Record,
    settings: &Settings,
) -> rusqlite::Result<Option<String>> {
    let message = &record.message;
    let own = message.destination.as_str();
    let mut names = vec![own.to_owned()];
    names.extend(Fact::FailedOver.values(inbox, message.message_id.as_str())?);

    let of_copy = match settings.destination(own) {
        Some(_) => own,
        None => route::destination(&settings.routes, &message.kind).unwrap_or(own),
    };
    names.push(of_copy.to_owned());
    if let Some(fallback) = route::fallback(settings, &message.kind) {
        let pair = [fallback.route.destination.as_str(), &fallback.destination];
        if pair.contains(&of_copy) {
            names.extend(pair.map(str::to_owned));
        }
    }

    for name in names {
        let forbids = match settings.destination(&name) {
            Some(destination) => !destination.bulk_resend,
            None => Names::read(inbox)?.forbade_bulk_resend(&name),
        };
        if forbids {
            return Ok(Some(name));
        }
    }
    Ok(None)
}
