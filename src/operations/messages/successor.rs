//! The message that answers "Was this customer notified?" in place of one that has not arrived: a
//! correction that was released, or a copy that `resend` made.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::summary::Summary;
use crate::model::lifecycle::Status;
use crate::store::inbox::actions::{event_group, versions};
use crate::store::inbox::{self, Fact, Record};

/// A message that has taken the place of another.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct Successor {
    /// True for a correction or its copy, and false for a copy of the same text.
    pub is_correction: bool,
    /// The successor, with its own status and delivery.
    pub message: Summary,
}

impl Successor {
    /// Of several successors, the one that has come closest to the customer, and then the newest.
    pub(crate) fn of(inbox: &Connection, record: &Record) -> Result<Option<Self>> {
        if progress(record) > Progress::Failed || !versions::may_have_others(inbox, record)? {
            return Ok(None);
        }

        let mut candidates = Vec::new();
        for copy in event_group::named_by(inbox, record, false)? {
            if copy.id != record.id {
                candidates.push((copy, false));
            }
        }
        for correction in corrections(inbox, record)? {
            for version in event_group::named_by(inbox, &correction, false)? {
                candidates.push((version, true));
            }
        }

        let best = candidates
            .into_iter()
            .max_by_key(|(one, _)| (progress(one), one.id));
        Ok(best.map(|(best, is_correction)| Self {
            is_correction,
            message: Summary::from(&best),
        }))
    }

    /// Its result, which comes before what `happened` to the earlier message.
    pub(super) fn lead(&self, happened: &str) -> String {
        let result = match (self.message.status, self.message.delivery.as_deref()) {
            (Status::Sent, Some("DELIVERED")) => "was delivered",
            (Status::Sent, Some(_)) => "was not delivered",
            (Status::Sent, None) => "was accepted by the vendor",
            (Status::Failed, _) => "was rejected",
            (Status::Sending, _) => "is being sent",
            (Status::Error, _) => "has an unknown outcome",
            _ if self.message.in_doubt => "may have been sent",
            (Status::Pending, _) => "is waiting to be sent",
            (Status::Held | Status::Parked, _) => "needs attention",
            (Status::Cancelled | Status::Expired | Status::Skipped, _) => "was not sent",
        };

        let role = if self.is_correction {
            "correction"
        } else {
            "copy"
        };
        let id = &self.message.message_id;
        format!("A {role} {result}: see `onceward show {id}`. As for this message: {happened}")
    }
}

/// The versions that were released in place of this one.
fn corrections(inbox: &Connection, record: &Record) -> Result<Vec<Record>> {
    let mut found = Vec::new();
    for later in event_group::later_versions(inbox, record)? {
        // The status counts too, because a restore can lose the record of a release.
        let has_gone = matches!(later.status, Status::Sent | Status::Failed | Status::Error);
        if has_gone || Fact::Released.is_true_of(inbox, later.message.message_id.as_str())? {
            found.push(later);
        }
    }

    // An operator can also choose an earlier version.
    if let Some(id) = versions::replacement_id(record) {
        let event = event_group::Lineage::of(inbox, record)?;
        for named in inbox::records(inbox, &inbox::named(inbox, id, Some(&record.source))?)? {
            let is_of_event =
                event_group::Lineage::of(inbox, &named)?.event_key() == event.event_key();
            if is_of_event && named.id != record.id {
                found.push(named);
            }
        }
    }
    Ok(found)
}

/// How close a message has come to its customer.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    Failed,
    Waiting,
    Unknown,
    Accepted,
    Delivered,
}

fn progress(record: &Record) -> Progress {
    match (record.status, record.delivery.as_deref()) {
        (Status::Sent, Some("DELIVERED")) => Progress::Delivered,
        (Status::Sent, None) => Progress::Accepted,
        (Status::Sending | Status::Error, _) => Progress::Unknown,
        (Status::Pending | Status::Held | Status::Parked, _) => Progress::Waiting,
        (
            Status::Sent | Status::Failed | Status::Cancelled | Status::Expired | Status::Skipped,
            _,
        ) => Progress::Failed,
    }
}
