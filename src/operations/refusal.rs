//! The error type of requests, and its mapping to exit codes and HTTP statuses.

use std::fmt;
use std::io::ErrorKind;
use std::path::Path;

use serde::{Deserialize, Serialize};

use crate::base::user::NotPossible;
use crate::config::SettingsError;
use crate::ingest::validate::FieldError;
use crate::service::agent::StartError;
use crate::store::db::DbError;
use crate::store::lock::LockError;
use crate::store::outbox::sqlite::writer::WriteError;

/// The category of an error.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "RefusalKind")]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A check failed, or an action was refused.
    No,
    /// The arguments are invalid.
    Usage,
    /// The data is invalid.
    BadData,
    /// There is no such file, message or destination.
    NotFound,
    /// The current state does not allow the request.
    Conflict,
    /// The agent is not running, or the vendor cannot be reached.
    Unavailable,
    /// A file cannot be created.
    CannotCreate,
    /// Reading or writing failed.
    Io,
    /// A temporary failure.
    TryAgain,
    /// Permission denied.
    NotPermitted,
    /// The settings are invalid.
    Settings,
}

impl Kind {
    /// Exit code of a command, HTTP status of the API.
    pub fn codes(self) -> (u8, u16) {
        match self {
            Self::No => (1, 409),
            Self::Usage => (64, 400),
            Self::BadData => (65, 422),
            Self::NotFound => (66, 404),
            Self::Conflict => (1, 409),
            Self::Unavailable => (69, 503),
            Self::CannotCreate => (73, 500),
            Self::Io => (74, 500),
            Self::TryAgain => (75, 503),
            Self::NotPermitted => (77, 403),
            Self::Settings => (78, 500),
        }
    }
}

/// A refusal. Its text says what is wrong, where, and what to do.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Refusal {
    /// The category of the error.
    pub kind: Kind,
    /// A description for display. It contains no phone number, message text or secret.
    pub text: String,
    /// The invalid field, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub field: Option<String>,
    /// The line of the input, counted from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u64>,
}

impl Refusal {
    /// An error without a field.
    pub fn new(kind: Kind, text: impl Into<String>) -> Self {
        Self {
            kind,
            text: text.into(),
            field: None,
            line: None,
        }
    }

    /// An error in one field.
    pub fn in_field(kind: Kind, field: &str, text: impl Into<String>) -> Self {
        Self {
            field: Some(field.to_owned()),
            ..Self::new(kind, text)
        }
    }

    /// A file cannot be read.
    pub fn unreadable(path: &Path, error: &std::io::Error) -> Self {
        let kind = if error.kind() == ErrorKind::NotFound {
            Kind::NotFound
        } else {
            Kind::Io
        };
        Self::new(kind, format!("{}: {error}", path.display()))
    }

    /// A [`Kind::NotFound`] error.
    pub fn not_found(text: impl Into<String>) -> Self {
        Self::new(Kind::NotFound, text)
    }

    /// A [`Kind::Unavailable`] error.
    pub fn unavailable(text: impl Into<String>) -> Self {
        Self::new(Kind::Unavailable, text)
    }

    /// A [`Kind::TryAgain`] error.
    pub fn try_again(text: impl Into<String>) -> Self {
        Self::new(Kind::TryAgain, text)
    }

    pub(crate) fn with_advice(mut self, advice: &str) -> Self {
        self.text += advice;
        self
    }

    fn of_database(error: &DbError) -> Self {
        let kind = match error {
            DbError::Missing(_) => Kind::NotFound,
            DbError::NotPermitted(_) => Kind::NotPermitted,
            DbError::Locked { .. } => Kind::TryAgain,
            DbError::Unusable { .. } | DbError::Sqlite { .. } => Kind::Io,
        };
        Self::new(kind, error.to_string())
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(line) = self.line {
            write!(f, "line {line}: ")?;
        }
        if let Some(field) = &self.field {
            write!(f, "{field}: ")?;
        }
        f.write_str(&self.text)
    }
}

impl std::error::Error for Refusal {}

impl From<FieldError> for Refusal {
    fn from(FieldError { field, problem }: FieldError) -> Self {
        Self {
            field: Some(field).filter(|field| !field.is_empty()),
            ..Self::new(Kind::BadData, problem)
        }
    }
}

impl From<DbError> for Refusal {
    fn from(error: DbError) -> Self {
        Self::of_database(&error)
    }
}

impl From<WriteError> for Refusal {
    fn from(error: WriteError) -> Self {
        match error {
            WriteError::Stalled => {
                Self::try_again("outbox.db: the disk has not finished an earlier write. Try again")
            }
            WriteError::Db(error) => Self::of_database(&error),
        }
    }
}

impl From<LockError> for Refusal {
    fn from(error: LockError) -> Self {
        let kind = match &error {
            LockError::InUse { .. } => Kind::TryAgain,
            LockError::Io { error, .. } if error.kind() == std::io::ErrorKind::NotFound => {
                Kind::NotFound
            }
            LockError::Io { .. } => Kind::NotPermitted,
        };
        Self::new(kind, error.to_string())
    }
}

impl From<NotPossible> for Refusal {
    fn from(error: NotPossible) -> Self {
        Self::new(Kind::NotPermitted, error.to_string())
    }
}

impl From<std::io::Error> for Refusal {
    fn from(error: std::io::Error) -> Self {
        Self::new(Kind::Io, error.to_string())
    }
}

impl From<rusqlite::Error> for Refusal {
    fn from(error: rusqlite::Error) -> Self {
        let kind = if crate::store::db::is_about_the_file(&error) {
            Kind::TryAgain
        } else {
            Kind::Io
        };
        Self::new(kind, format!("inbox.db: {error}"))
    }
}

impl From<SettingsError> for Refusal {
    fn from(error: SettingsError) -> Self {
        let kind = match &error {
            SettingsError::Missing(_) => Kind::NotFound,
            SettingsError::Unreadable(_, error) if error.kind() == ErrorKind::PermissionDenied => {
                Kind::NotPermitted
            }
            SettingsError::Unreadable(..) => Kind::Io,
            SettingsError::Wrong(..) if error.may_pass() => Kind::Io,
            SettingsError::Wrong(..) => Kind::Settings,
        };
        Self::new(kind, error.to_string())
    }
}

impl From<StartError> for Refusal {
    fn from(error: StartError) -> Self {
        match error {
            StartError::Lock(error) => error.into(),
            StartError::Db(error) => error.into(),
            StartError::Settings(text) => Self::new(Kind::Settings, text),
            StartError::Io(error) => error.into(),
        }
    }
}
