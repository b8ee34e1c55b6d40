//! Why an upload is refused, and the options of the command that get past it.

use crate::base::text::remark::{Remark, Remedy};
use crate::model::remark_code;
use crate::operations::{Kind, Refusal};

/// The start of every error that a person ends by saying whether the text is a notice.
const NEEDS_CLASS: &str = "--notice or --advertising is needed";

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

impl From<rusqlite::Error> for ListError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Other(error.into())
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

pub(crate) fn rows_need_class() -> String {
    format!(
        "{NEEDS_CLASS}, because some rows refuse advertising. A notice also goes to them. Advertising needs a condition that leaves them out"
    )
}

/// A remark's text, followed by the command-line options that resolve it.
pub(crate) fn explain(remark: &Remark) -> String {
    // A remark does not offer to ignore a column that plainly refuses an advertisement.
    let offers_to_ignore = match &remark.remedy {
        Some(Remedy::Values(found)) => found.may_ignore,
        other => *other == Some(Remedy::IgnoreColumn),
    };
    let options = match remark.code.as_str() {
        remark_code::CONSENT_COLUMN | remark_code::LOSES_CONDITION if offers_to_ignore => {
            " (--where 'COLUMN=VALUE' or --ignore-column COLUMN)"
        }
        remark_code::CONSENT_COLUMN | remark_code::LOSES_CONDITION => " (--where 'COLUMN=VALUE')",
        "SEVERAL_PHONE_COLUMNS" | "UNCERTAIN_PHONE_COLUMN" => " with --column",
        "NOT_IN_FILE" | "OTHER_TIME" => ". To update the list to match the file, add --update",
        "COLLISION" if remark.remedy == Some(Remedy::KeyColumn) => " (--key-column COLUMN)",
        _ if remark.remedy == Some(Remedy::DateOrder) => " (--date-order day-first or month-first)",
        remark_code::REFUSES => {
            let ways = match remark.remedy {
                Some(Remedy::IgnoreColumn) => " or --ignore-column COLUMN",
                Some(Remedy::Notice) => " or --notice",
                _ => "",
            };
            return format!(
                "{} (--where 'COLUMN!=VALUE'{ways}). If the customer does refuse texts, also add an opt-out with `onceward suppress add NUMBER`, and --class ADVERTISING if it is only for advertising",
                remark.text
            );
        }
        remark_code::NEEDS_CLASS => return format!("{NEEDS_CLASS}, because {}", remark.text),
        remark_code::CONSENT_DIFFERS => {
            ". Otherwise add an opt-out with `onceward suppress add NUMBER`"
        }
        remark_code::MARKED_VOID => {
            " (--where 'COLUMN!=VALUE', --where 'COLUMN=VALUE' or --ignore-column COLUMN)"
        }
        remark_code::OTHER_ZONE => " (--ignore-column COLUMN)",
        remark_code::NEEDS_TIME => " (--at 10:00)",
        remark_code::NOT_ADVERTISING => " with --advertising",
        remark_code::CONTRADICTED => " with --update",
        remark_code::WRONG_DAY => " (--expires none)",
        remark_code::EXPIRES_UNSENT => ". To send without a deadline, add --expires none",
        "STATUS_CHANGED" => ". To cancel one, delete its row and update",
        "CANCELS_MOST" => " with --cancel-most",
        _ => "",
    };

    format!("{}{options}", remark.text)
}
