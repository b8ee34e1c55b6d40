//! Why a value cannot be used. Unlike the library's errors, these texts never quote a value.

use std::error::Error as _;

use minijinja::{Error, ErrorKind};

use crate::model::reason::ReasonCode;

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(super) enum BadInput {
    #[error("the value is already escaped by tojson or a set block; apply the filter earlier")]
    Escaped,
    #[error(
        "a value is null, which is not allowed in a text; add `| default(\"\", true)` if it is optional"
    )]
    Null,
    #[error("a field is missing or null")]
    Absent,
    #[error("the value is not an integer")]
    NotInteger,
    #[error(
        "a fraction or a very long number would not arrive as it is written; write it as a string"
    )]
    Inexact,
    #[error("the value is not a number")]
    NotNumber,
    #[error("the value is not a phone number")]
    NotPhoneNumber,
    #[error("the phone number belongs to another country")]
    Abroad,
    #[error("the region is not a two-letter code such as \"KR\"")]
    UnknownRegion,
    #[error("bytes cannot be inserted or joined; add `| hex` or `| base64`")]
    Bytes,
    #[error("the value is not a text")]
    NotText,
    #[error("the value is not base64")]
    NotBase64,
    #[error("the time zone is unknown; write a name such as \"Asia/Seoul\"")]
    UnknownZone,
    #[error("the format is not one like \"%Y-%m-%d %H:%M:%S\"")]
    DateFormat,
    #[error("the value is not a time in milliseconds")]
    NotTime,
    #[error(
        "the value looks like Unix seconds, but `date` takes milliseconds; write `(VALUE | int * 1000) | date(...)`"
    )]
    Seconds,
    #[error(
        "the value looks like a date in digits, but `date` takes milliseconds; give it those, or slice the digits, as in `(VALUE | string)[:4]` for the year"
    )]
    DateDigits,
}

impl BadInput {
    /// The refusal that caused a rendering error, if there is one.
    pub(super) fn behind(error: &Error) -> Option<Self> {
        error.source()?.downcast_ref().copied()
    }

    /// Whether a phone number caused `error`.
    pub(super) fn is_about_number(error: &Error) -> bool {
        Self::behind(error).map(Self::code) == Some(ReasonCode::InvalidRecipient)
    }

    pub(super) fn code(self) -> ReasonCode {
        match self {
            Self::NotPhoneNumber | Self::Abroad => ReasonCode::InvalidRecipient,
            _ => ReasonCode::InvalidPayload,
        }
    }
}

impl From<BadInput> for Error {
    fn from(input: BadInput) -> Self {
        Self::from(ErrorKind::InvalidOperation).with_source(input)
    }
}
