//! Sending to a list. `compose.rs` turns a row into a message, `plan` compares the file with its
//! batch, `send.rs` queues the new rows and `update` changes the earlier ones. `identity.rs` makes
//! sure that every upload of a batch derives the same keys.
//! In a list of appointments, `appointments` decides which earlier message a row has.

mod appointments;
mod compose;
mod confirmation;
mod definition;
mod doubts;
pub(crate) mod erased_conditions;
mod fallback;
mod forecast;
mod identity;
mod key;
mod left_out;
mod lines;
mod members;
mod memory;
mod night;
mod options;
mod overlaps;
mod plan;
mod progress;
mod reading;
mod report;
mod row_times;
mod schedule;
mod send;
mod sheet_rows;
mod single;
mod statuses;
mod summary;
mod survey;
mod unreadable;
mod update;
mod warnings;
pub(crate) mod witness;

pub(crate) use self::compose::DEFAULT_KIND;
pub(crate) use self::identity::with_two_secrets;
pub(crate) use self::key::BatchName;
pub(crate) use self::lines::Line;
pub(crate) use self::options::ListOptions;
pub(crate) use self::progress::{BatchRow, Batches, ListBatches, Progress, ShowBatch};
pub(crate) use self::report::{ListReport, RelatedReminder, RowAction, RowChange, RowRemark};
pub(crate) use self::schedule::SENDING_DAY;
pub(crate) use self::send::{PreviewList, SendList};
pub(crate) use self::sheet_rows::erase_sheet_rows;
pub(crate) use self::single::SingleMessage;
pub(crate) use self::statuses::SeenValues;
pub(crate) use self::survey::{Column, Survey};
use crate::base::text::remark::Remark;
use crate::operations::{Kind, Refusal};

/// Why a whole list was refused.
pub(crate) enum ListError {
    /// The file or an option has to be corrected.
    Input(Remark),
    /// The batch's history does not allow this upload.
    Conflict(Remark),
    /// The server cannot take it now.
    TryAgain(Remark),
    Other(Refusal),
}

impl From<Remark> for ListError {
    fn from(remark: Remark) -> Self {
        Self::Input(remark)
    }
}

impl From<Refusal> for ListError {
    fn from(refusal: Refusal) -> Self {
        Self::Other(refusal)
    }
}

impl From<ListError> for Refusal {
    fn from(error: ListError) -> Self {
        match error {
            ListError::Input(remark) => Self::new(Kind::BadData, explain(&remark)),
            ListError::Conflict(remark) => Self::new(Kind::Conflict, explain(&remark)),
            ListError::TryAgain(remark) => Self::try_again(remark.text),
            ListError::Other(refusal) => refusal,
        }
    }
}

/// A remark with the options that answer it. The page has fields instead.
pub(crate) fn explain(remark: &Remark) -> String {
    let options = match remark.code.as_str() {
        "CONSENT_COLUMN" => " (--where 'COLUMN=VALUE' or --ignore-column COLUMN)",
        "SEVERAL_PHONE_COLUMNS" | "UNCERTAIN_PHONE_COLUMN" => " with --column",
        "NOT_IN_FILE" | "OTHER_TIME" => ". To make the list follow the file, add --update",
        "RELATED_REMINDERS" => ". To cancel them too, add --cancel-related",
        "RELATIVE_DAY" => " (--expires sending-day)",
        "STATUS_CHANGED" => ". To cancel one, delete its row and update",
        "CANCELS_MOST" => " with --cancel-most",
        _ => "",
    };
    format!("{}{options}", remark.text)
}
