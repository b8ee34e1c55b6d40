//! What a message says, independent of any vendor: the neutral payload, templates and the marks of
//! advertising.
//!
//! Everything here is a pure function. Errors name fields and sizes, never a text or a phone
//! number.

pub(crate) mod advertising;
mod alimtalk;
mod brand;
mod button;
mod fields;
mod native;
mod neutral;
mod number;
mod preview;
mod rendered;
mod sms;
mod template;
pub(crate) mod typed_break;
pub(crate) mod variables;

use std::fmt::Display;

pub(crate) use self::alimtalk::{Alimtalk, Item};
pub(crate) use self::brand::{Audience, Brand};
pub(crate) use self::button::{Button, Link};
pub(crate) use self::native::Native;
pub(crate) use self::neutral::{Neutral, channels, is_brand, is_neutral, region};
pub(crate) use self::number::Number;
pub(crate) use self::preview::FinalText;
pub(crate) use self::rendered::{MessageType, Rendered};
pub(crate) use self::sms::{Limits, Sms, SmsType};
pub(crate) use self::template::{Expanded, Template, expand, names_template};
use crate::base::json;
use crate::base::text::identifier;
use crate::model::reason::ReasonCode;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct ContentError {
    pub code: ReasonCode,
    /// In the stored form, `CODE: detail`.
    pub reason: String,
}

impl ContentError {
    fn new(code: ReasonCode, detail: impl Display) -> Self {
        Self {
            code,
            reason: code.with(detail),
        }
    }

    fn invalid(detail: impl Display) -> Self {
        Self::new(ReasonCode::InvalidPayload, detail)
    }

    fn half_character(what: impl Display) -> Self {
        let detail = format!("{what} has {}", json::HALF_CHARACTER);
        Self::new(ReasonCode::InvalidCharacter, detail)
    }

    fn missing(detail: impl Display) -> Self {
        Self::new(ReasonCode::MissingField, detail)
    }
}

fn check_chars(what: &str, text: &str, limit: usize) -> Result<(), ContentError> {
    check_size(what, text.chars().count(), "characters", limit)
}

fn check_size(what: &str, size: usize, unit: &str, limit: usize) -> Result<(), ContentError> {
    if size <= limit {
        return Ok(());
    }
    Err(ContentError::new(
        ReasonCode::TooLong,
        format_args!("{what} has {size} {unit}; the limit is {limit}"),
    ))
}

/// Quotes a name from a payload for an error. A payload can have any text there by mistake, so only
/// an identifier is repeated.
fn quoted_name(name: &str) -> String {
    if identifier::is_plain(name) {
        format!("{name:?}")
    } else {
        "(name not shown)".to_owned()
    }
}
