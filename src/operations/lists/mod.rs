//! Sending to a list. `compose.rs` turns a row into a message, `plan.rs` compares the file with its batch, and `send.rs` queues
//! the new rows. `identity.rs` makes sure that every upload of a batch derives the same keys.

mod compose;
mod identity;
mod key;
mod members;
mod plan;
mod progress;
mod report;
mod schedule;
mod send;
mod warnings;
pub(crate) mod witness;

pub(crate) use self::compose::DEFAULT_KIND;
pub(crate) use self::key::BatchName;
pub(crate) use self::progress::{Batches, ListBatches, Progress, ShowBatch};
pub(crate) use self::report::{ListReport, RowRemark};
pub(super) use self::send::UPLOAD;
pub(crate) use self::send::{ListOptions, PreviewList, SendList};
use super::{Kind, Refusal};
use crate::base::text::remark::Remark;

/// Why a whole list was refused.
pub(crate) enum ListError {
    /// The file or an option has to be corrected.
    Input(Remark),
    /// The batch's history does not allow this upload.
    Conflict(Remark),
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
            ListError::Input(remark) => Self::new(Kind::BadData, remark.text),
            ListError::Conflict(remark) => Self::new(Kind::Conflict, remark.text),
            ListError::Other(refusal) => refusal,
        }
    }
}
