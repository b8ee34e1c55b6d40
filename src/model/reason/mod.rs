//! Why a message, a destination or a source is in its state. A reason is stored as `CODE: detail`.
//! The code is stable, and the detail is prose that may be reworded at any time.
//!
//! Write a reason with `ReasonCode::with`, and read one with `Reason::parse`. A waiting message's
//! reason is a list, which `Holds` reads and writes.
//!
//! A new code needs a translation in `src/wording/reasons.rs` and a row in
//! `docs/reference/reason-codes.md`. The compiler checks the first, and a test the second.
//!
//! # Invariants
//!
//! - **Decisions in Rust and SQL use only the code,** so that details can be reworded freely.
//!   These are the exceptions, whose details must keep their words:
//!   - `holds.rs` tells the agent's own `HOLD`s from an operator's by their text.
//!   - `versions.rs` and the view `replacement` read the id in a cancellation's `replaced by ID`.
//!   - The page's timeline and `src/wording/` recognise some details, to translate them.
//! - **Codes never change their spelling.**
//! - **`legacy.rs` is frozen.** It classifies the prose that 0.1.0 stored without a code.
//! - **`markers.rs` is frozen** too. It has the few whole values that are still written and compared.

mod code;
pub(crate) mod damage;
mod holds;
mod legacy;
pub(crate) mod markers;
#[cfg(test)]
mod tests;

pub(crate) use self::code::ReasonCode;
pub(crate) use self::holds::{Holds, InBulk, Occasion, Rule};

/// Maximum length of a detail in an alert, in characters.
const ALERT_DETAIL_MAX: usize = 80;
/// Part of each detail for which [`Reason::lacks_kakao_channel`] holds.
pub(crate) const NEEDS_KAKAO_CHANNEL: &str = "needs kakao_channel in the destination's settings";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Reason<'a> {
    pub(crate) code: ReasonCode,
    /// The text after the code. For [`ReasonCode::Report`], this is the report's own reason.
    pub(crate) detail: &'a str,
}

/// The outcome that an operator recorded with `settle`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Settlement {
    Sent,
    Failed,
    NotSent,
}

impl<'a> Reason<'a> {
    /// Parses the reason of a message, an attempt, a report or a destination, whichever release
    /// stored it.
    pub(crate) fn parse(stored: &'a str) -> Self {
        Self::parse_or(stored, legacy::classify)
    }

    /// Parses the reason of a source. Those of 0.1.0 can start with any path, so they are
    /// classified separately.
    pub(crate) fn parse_source(stored: &'a str) -> Self {
        Self::parse_or(stored, legacy::classify_source)
    }

    fn parse_or(stored: &'a str, classify: fn(&str) -> ReasonCode) -> Self {
        let (prefix, detail) = stored.split_once(':').unwrap_or((stored, stored));
        match ReasonCode::from_prefix(prefix) {
            Some(code) => Self {
                code,
                detail: detail.strip_prefix(' ').unwrap_or(detail),
            },
            None => Self {
                code: classify(stored),
                detail: stored,
            },
        }
    }

    /// Whether the destination's settings lack `kakao_channel`. Adapters store that under different
    /// codes, on which programs may rely.
    pub(crate) fn lacks_kakao_channel(self) -> bool {
        matches!(
            self.code,
            ReasonCode::MissingField | ReasonCode::Misconfigured
        ) && self.detail.contains(NEEDS_KAKAO_CHANNEL)
    }

    /// The code that decides what people are advised to do.
    pub(crate) fn cause(self) -> ReasonCode {
        if self.lacks_kakao_channel() {
            ReasonCode::Misconfigured
        } else {
            self.code
        }
    }

    pub(crate) fn into_parts(self) -> (ReasonCode, String) {
        (self.code, self.detail.to_owned())
    }

    /// The note that an operator wrote when holding or cancelling a message.
    pub(crate) fn note(self) -> Option<&'a str> {
        let can_have_note = matches!(self.code, ReasonCode::Hold | ReasonCode::Cancel);
        let is_generated = self.detail == markers::NO_NOTE || self == Self::parse(markers::FETCHED);
        (can_have_note && !is_generated).then_some(self.detail)
    }

    pub(crate) fn settlement(self) -> Option<Settlement> {
        let (marker, _note) = self.detail.split_once(" (").unwrap_or((self.detail, ""));
        match (self.code, marker) {
            (ReasonCode::Settle, markers::SETTLED_SENT) => Some(Settlement::Sent),
            (ReasonCode::Settle, markers::SETTLED_FAILED) => Some(Settlement::Failed),
            (ReasonCode::Settle, markers::SETTLED_NOT_SENT) => Some(Settlement::NotSent),
            _ => None,
        }
    }

    /// Names the cause in an alert. For a failed request, that is the detail up to its first colon,
    /// such as `status 500`. Other details can quote notes or values from the application, so only
    /// their code is used.
    pub(crate) fn alert_label(self) -> String {
        use ReasonCode::*;
        match self.code {
            Unreachable | TlsFailed | Misconfigured | Timeout | ConnectionLost
            | UnclearResponse | VendorBusy | AccessDenied | VendorRefused | VendorRejected
            | Other => self
                .detail
                .chars()
                .take_while(|c| *c != ':')
                .take(ALERT_DETAIL_MAX)
                .collect(),
            code => code.as_str().to_owned(),
        }
    }
}

pub(crate) fn code(stored: Option<&str>) -> Option<ReasonCode> {
    stored.map(|stored| Reason::parse(stored).code)
}

/// A stored reason without its code, for use in a sentence. Codes of later releases and of custom
/// adapters are removed, too.
pub(crate) fn detail(stored: &str) -> &str {
    let is_code = |prefix: &str| {
        prefix
            .bytes()
            .all(|byte| byte.is_ascii_uppercase() || byte == b'_')
    };

    let reason = Reason::parse(stored);
    match (reason.code, stored.split_once(": ")) {
        (ReasonCode::Report, _) => Reason::parse(reason.detail).detail,
        (ReasonCode::Other, Some((prefix, detail))) if is_code(prefix) => detail,
        _ => reason.detail,
    }
}
