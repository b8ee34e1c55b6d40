//! Whether `resend` may copy a message. `actions/resend.rs` makes the copy.

use rusqlite::Connection;

use super::objection::{Grounds, Objection};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::{self, ReasonCode};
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

/// What the copy of a message starts with. The write stores this, and a dry run prints it.
#[derive(Default)]
pub(crate) struct NewCopy {
    /// A restore may have lost an earlier copy, so an operator must release this one.
    pub(crate) may_repeat: bool,
    /// Its other holds, once the caller has asked `holds::due`.
    pub(crate) holds: Vec<String>,
}

/// Whether `resend` may copy a message.
pub(crate) type Eligibility = Result<NewCopy, Objection>;

pub(crate) fn eligibility(
    inbox: &Connection,
    record: &Record,
    proof: Proof,
) -> rusqlite::Result<Eligibility> {
    match objection(inbox, record.id, Grounds::FinalFailure)? {
        None => {}
        Some(Objection::FallbackUnreported) if proof == Proof::WithoutFallback => {}
        Some(objection) => return Ok(Err(objection)),
    }

    let may_repeat = predates_adoption(inbox, record.id)? || needs_adopt(inbox)?.is_some();
    Ok(Ok(NewCopy {
        may_repeat,
        holds: Vec::new(),
    }))
}

/// Whether to suggest a resend. It would be of no use to an invalid number, and would send the old
/// text beside a correction.
pub(crate) fn is_advisable(
    inbox: &Connection,
    record: &Record,
    proof: Proof,
) -> rusqlite::Result<bool> {
    if eligibility(inbox, record, proof)?.is_err() || has_invalid_number(inbox, record)? {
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
