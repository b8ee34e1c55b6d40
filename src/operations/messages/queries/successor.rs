//! The message that answers "Was this customer notified?" in place of one that has not arrived: a
//! correction that was released, or a copy that `resend` made.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::summary::Summary;
use crate::base::text::shell;
use crate::model::lifecycle::Status;
use crate::model::recipient::Region;
use crate::model::reports::Delivery;
use crate::policy::consent;
use crate::store::inbox::Record;
use crate::store::inbox::record::event_group;
use crate::store::inbox::rules::{lost_fallback, versions};

/// A message that has taken the place of another.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Successor {
    /// True for a correction or its copy, and false for a copy of the same text.
    pub is_correction: bool,
    /// True if it is a correction to another recipient. Its result then says nothing about this
    /// message's recipient.
    pub has_other_recipient: bool,
    /// The successor, with its own status and delivery.
    pub message: Summary,
    /// Unlike `message`, this knows of a lost fallback.
    #[serde(skip)]
    has_failed: bool,
}

impl Successor {
    /// Of several successors, the one that has come closest to the customer, and then the newest.
    pub(crate) fn of(inbox: &Connection, record: &Record, region: Region) -> Result<Option<Self>> {
        if !versions::may_have_others(inbox, record)? || progress(inbox, record)? > Progress::Failed
        {
            return Ok(None);
        }

        let mut candidates = Vec::new();
        for copy in event_group::named_by(inbox, record, false)? {
            if copy.id != record.id {
                candidates.push((copy, false));
            }
        }
        if let Some(correction) = versions::replacement(inbox, record)? {
            for version in event_group::named_by(inbox, &correction, false)? {
                candidates.push((version, true));
            }
        }

        let is_dropped = |one: &Record| {
            matches!(one.status, Status::Cancelled | Status::Skipped) && one.doubt.is_none()
        };
        let mut ranked = Vec::new();
        for (one, is_correction) in candidates {
            if !is_dropped(&one) {
                ranked.push((progress(inbox, &one)?, one, is_correction));
            }
        }

        let best = ranked
            .into_iter()
            .max_by_key(|(progress, one, _)| (*progress, one.id));
        let own = consent::keys(&record.message, region);
        let is_elsewhere = |other: &Record| {
            let keys = consent::keys(&other.message, region);
            !record.wiped && !keys.iter().any(|key| own.contains(key))
        };

        Ok(best.map(|(progress, best, is_correction)| Self {
            has_failed: progress == Progress::Failed,
            is_correction,
            has_other_recipient: is_correction && is_elsewhere(&best),
            message: Summary::from(&best),
        }))
    }

    /// Whether the vendor has accepted it, and has not reported a failure.
    pub(crate) fn has_gone(&self) -> bool {
        self.message.status == Status::Sent && !self.has_failed
    }

    /// Its result, which comes before what `happened` to the earlier message.
    pub(super) fn lead(&self, happened: &str) -> String {
        let result = match (self.message.status, self.message.delivery()) {
            (Status::Sent, Some(Delivery::Delivered)) => "was delivered",
            (Status::Sent, Some(_)) => "was not delivered",
            (Status::Sent, None) if self.has_failed => "was probably not delivered",
            (Status::Sent, None) => "was accepted by the vendor",
            (Status::Failed, _) => "was rejected",
            (Status::Sending, _) => "is being sent",
            (Status::Error, _) => "has an unknown outcome",
            _ if self.message.in_doubt => "may have been sent",
            (Status::Pending, _) if self.message.opted_out => {
                "will be SKIPPED, because its recipient has opted out"
            }
            (Status::Pending, _) => "is waiting to be sent",
            (Status::Held | Status::Parked, _) => "needs attention",
            (Status::Cancelled | Status::Expired | Status::Skipped, _) => "was not sent",
        };

        let role = if self.has_other_recipient {
            "correction to another number"
        } else if self.is_correction {
            "correction"
        } else {
            "resent copy"
        };
        let id = shell::quoted(self.message.message_id.as_str());
        format!("A {role} {result}: see `onceward show {id}`. As for this message: {happened}")
    }
}

/// How close a message has come to its customer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Progress {
    Failed,
    Waiting,
    Unknown,
    Accepted,
    Delivered,
}

fn progress(inbox: &Connection, record: &Record) -> Result<Progress> {
    let id = record.message.message_id.as_str();

    Ok(match (record.status, record.delivery()) {
        (Status::Sent, Some(Delivery::Delivered)) => Progress::Delivered,
        (Status::Sent, None) if lost_fallback::applies_to(inbox, id)? => Progress::Failed,
        (Status::Sent, None) => Progress::Accepted,
        (Status::Sending | Status::Error, _) => Progress::Unknown,
        _ if record.doubt.is_some() => Progress::Unknown,
        (Status::Pending | Status::Held | Status::Parked, _) => Progress::Waiting,
        (
            Status::Sent | Status::Failed | Status::Cancelled | Status::Expired | Status::Skipped,
            _,
        ) => Progress::Failed,
    })
}
