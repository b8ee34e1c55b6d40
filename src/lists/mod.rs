//! Sends one message to each row of a spreadsheet. The same file, or a corrected one, can be
//! uploaded any number of times under the same name, and no row is sent twice.
//!
//! # The path of an upload
//!
//! `ListOptions::upload` in `send.rs` runs these steps, for a preview and for its confirmation:
//!
//! 1. `src/spreadsheet/` reads the file and finds the recipients.
//! 2. `identity.rs` finds or starts the batch, and `members.rs` loads its earlier messages.
//! 3. `compose.rs` turns a row into a message, with a deduplication key from `key.rs`.
//! 4. `plan/` compares each row with the batch, and decides what to queue or change. For
//!    appointments, `appointments/` first decides which earlier message belongs to which row.
//! 5. `forecast.rs` and `warnings.rs` complete the report. A preview ends here.
//! 6. `update/` changes the earlier messages, and `send.rs` inserts the new ones into the outbox.
//!
//! # Terms
//!
//! | Term | Meaning |
//! |---|---|
//! | batch | A list: all uploads under one name. Public names use this word. |
//! | member | A message that the batch has from an earlier upload (`Known`). |
//! | update | An upload with `--update`, which also changes and cancels members. |
//! | number | A phone number, except in `Row` and `SheetRow`, where it is the row number. |
//! | key cell | A row's value in a `--key-column`, such as a booking number. |
//! | sheet row | The row number, name, key cell and appointment that are stored for a message. |
//! | objection | A cell that refuses the row's message, or says that the row is cancelled. |
//! | plain list | A list without `--before`. With it, the rows are appointments. |
//! | call | A request that a person phone a customer, whose message may be out of date. |
//! | missing period | A period whose records a restore has lost. |
//!
//! `appointments/mod.rs` defines the terms of reminders: slot, name, mark, stop and listed row.

mod appointments;
mod compose;
mod confirmation;
mod corrections;
mod date_order;
mod definition;
mod doubts;
pub(crate) mod erased_conditions;
mod expiry;
mod fallback;
mod forecast;
mod identity;
mod key;
mod left_out;
mod lines;
mod members;
mod memory;
mod night;
mod objections;
mod options;
mod outlook;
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
mod text;
mod unreadable;
mod update;
mod warnings;
pub(crate) mod witness;
mod wording;
mod zones;

pub(crate) use self::compose::DEFAULT_KIND;
pub(crate) use self::identity::with_two_secrets;
pub(crate) use self::key::BatchName;
pub(crate) use self::lines::Line;
pub(crate) use self::options::ListOptions;
pub(crate) use self::outlook::Waiting;
pub(crate) use self::progress::{BatchRow, Batches, ListBatches, Progress, ShowBatch};
pub(crate) use self::report::{ListReport, RelatedReminder, RowAction, RowChange, RowRemark};
pub(crate) use self::schedule::SENDING_DAY;
pub(crate) use self::send::{PreviewList, SendList};
pub(crate) use self::sheet_rows::erase_sheet_rows;
pub(crate) use self::single::SingleMessage;
pub(crate) use self::statuses::SeenValues;
pub(crate) use self::survey::{Column, Survey};
use crate::base::text::remark::Remark;
use crate::model::remark_code;
use crate::operations::{Kind, Refusal};

/// Why a whole list was refused.
pub(crate) enum ListError {
    /// The file or an option has to be corrected.
    Input(Remark),
    /// The batch's history does not allow this upload.
    Conflict(Remark),
    /// A temporary failure. The same upload can be retried.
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

/// A remark's text, followed by the command-line options that resolve it.
pub(crate) fn explain(remark: &Remark) -> String {
    let options = match remark.code.as_str() {
        "CONSENT_COLUMN" => " (--where 'COLUMN=VALUE' or --ignore-column COLUMN)",
        "SEVERAL_PHONE_COLUMNS" | "UNCERTAIN_PHONE_COLUMN" => " with --column",
        "NOT_IN_FILE" | "OTHER_TIME" => ". To update the list to match the file, add --update",
        remark_code::REFUSES => " (--where 'COLUMN!=VALUE' or --ignore-column COLUMN)",
        remark_code::MARKED_VOID => {
            " (--where 'COLUMN!=VALUE', --where 'COLUMN=VALUE' or --ignore-column COLUMN)"
        }
        remark_code::OTHER_ZONE => " (--ignore-column COLUMN)",
        remark_code::NEEDS_TIME => " (--at 10:00)",
        remark_code::NOT_ADVERTISING => " with --advertising",
        remark_code::CONTRADICTED => " with --update",
        remark_code::CONTRADICTED_SHARED => " with `onceward cancel --batch NAME --to NUMBER`",
        remark_code::WRONG_DAY => " (--expires none)",
        remark_code::EXPIRES_UNSENT => ". To send without a deadline, add --expires none",
        "STATUS_CHANGED" => ". To cancel one, delete its row and update",
        "CANCELS_MOST" => " with --cancel-most",
        _ => "",
    };

    format!("{}{options}", remark.text)
}
