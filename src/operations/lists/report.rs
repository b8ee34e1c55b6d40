//! The response to an upload.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::members::Known;
use crate::base::text::remark::Remark;
use crate::model::content::FinalText;
use crate::model::lifecycle::Status;
use crate::model::reason::Reason;

const LISTED_MAX: usize = 200;

/// Every row counts in exactly one of `new`, `opted_out`, `known`, `changed`, `repeated` and `invalid`.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ListReport {
    pub(crate) batch: String,
    pub(crate) source: String,
    pub(crate) destination: String,
    pub(crate) phone_column: String,
    pub(crate) key_column: Option<String>,
    /// The send time of the new rows. `None`: immediately.
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) rows: u32,
    pub(crate) new: u32,
    /// The new rows by message type.
    pub(crate) types: BTreeMap<String, u32>,
    /// Recorded in the batch as SKIPPED.
    pub(crate) opted_out: u32,
    pub(crate) known: Counts,
    pub(crate) changed: u32,
    pub(crate) repeated: u32,
    pub(crate) invalid: u32,
    /// Why rows are invalid. One problem stops the whole file.
    pub(crate) problems: Vec<RowRemark>,
    /// Changed and repeated rows, and totals.
    pub(crate) left_out: Vec<RowRemark>,
    pub(crate) warnings: Vec<Remark>,
    /// The first new message and the longest one.
    pub(crate) samples: Vec<Sample>,
    /// Confirms this preview. `None` if there are problems.
    pub(crate) confirmation: Option<String>,
    /// Rows that this request added, including opted-out ones. `None` in a preview.
    pub(crate) queued: Option<u32>,
}

impl ListReport {
    pub(super) fn reject(&mut self, problems: Vec<RowRemark>) {
        self.invalid += 1;
        self.problems.extend(problems);
        self.problems.truncate(LISTED_MAX);
    }

    pub(super) fn leave_out(&mut self, row: u32, remark: Remark) {
        self.left_out.push(RowRemark::new(row, remark));
        self.left_out.truncate(LISTED_MAX);
    }
}

/// Messages of a batch, counted by progress.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Counts {
    pub(crate) sent: u32,
    pub(crate) waiting: u32,
    /// HELD or PARKED.
    pub(crate) held: u32,
    /// FAILED, SKIPPED, EXPIRED or CANCELLED.
    pub(crate) not_sent: u32,
    /// ERROR, cancelled with an unknown outcome, or deleted from a shared outbox.
    pub(crate) unknown: u32,
}

impl Counts {
    pub(super) fn add(&mut self, known: &Known) {
        *match known.status {
            _ if known.is_in_doubt => &mut self.unknown,
            Some(Status::Sent) => &mut self.sent,
            Some(Status::Pending | Status::Sending) => &mut self.waiting,
            Some(Status::Held | Status::Parked) => &mut self.held,
            Some(Status::Failed | Status::Skipped | Status::Expired | Status::Cancelled) => {
                &mut self.not_sent
            }
            Some(Status::Error) | None => &mut self.unknown,
        } += 1;
    }
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct RowRemark {
    /// As the spreadsheet numbers it.
    pub(crate) row: u32,
    pub(crate) column: Option<String>,
    #[serde(flatten)]
    pub(crate) remark: Remark,
}

impl RowRemark {
    pub(super) fn new(row: u32, remark: Remark) -> Self {
        Self { row, column: None, remark }
    }

    pub(super) fn from_reason(row: u32, reason: &str) -> Self {
        let Reason { code, detail } = Reason::parse(reason);
        Self::new(
            row,
            Remark { code: code.as_str().to_owned(), text: detail.to_owned(), korean: String::new() },
        )
    }
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Sample {
    pub(crate) row: u32,
    /// Masked.
    pub(crate) recipient: String,
    pub(crate) texts: Vec<FinalText>,
}
