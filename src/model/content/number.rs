//! The recipient of a neutral message, in the forms that vendors ask for.

use super::ContentError;
use crate::model::reason::ReasonCode;
use crate::model::recipient::{self, Region};

/// A phone number that is certain enough to send to.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Number {
    e164: String,
    /// Where the national number begins in `e164`.
    national_at: usize,
}

impl Number {
    /// Parses a recipient. A number without a country code belongs to `region`.
    pub(crate) fn parse(text: &str, region: Region) -> Result<Self, ContentError> {
        let number = recipient::for_sending(text, region).and_then(|e164| {
            Some(Self {
                national_at: 1 + recipient::calling_code(&e164)?.len(),
                e164,
            })
        });
        number.ok_or_else(|| {
            let detail = if text.starts_with('+') || recipient::has_country_code(text) {
                "recipient: is not a valid phone number; check its country code and its digits".to_owned()
            } else {
                format!("recipient: is not a valid phone number for region {region}; write foreign numbers with + and the country code")
            };
            ContentError::new(ReasonCode::InvalidRecipient, detail)
        })
    }

    /// The number in E.164 form, such as `+821000000001`.
    pub(crate) fn e164(&self) -> &str {
        &self.e164
    }

    /// The calling code, such as `82`.
    pub(crate) fn country(&self) -> &str {
        &self.e164[1..self.national_at]
    }

    /// The national number, as Korean vendors take it beside the country: `01000000001` in Korea,
    /// and without a trunk prefix elsewhere.
    pub(crate) fn national(&self) -> String {
        let trunk_prefix = if self.is_korean() { "0" } else { "" };
        format!("{}{}", trunk_prefix, &self.e164[self.national_at..])
    }

    /// The spelling for a sender in `region`: within Korea the national form, which people and
    /// Korean gateways expect, and otherwise E.164.
    pub(crate) fn for_region(&self, region: Region) -> String {
        if self.is_korean() && region == Region::KOREA {
            self.national()
        } else {
            self.e164.clone()
        }
    }

    /// Whether this is a Korean landline. The 050 numbers are not, because they forward to mobile
    /// phones.
    pub(crate) fn is_landline(&self) -> bool {
        self.is_korean()
            && !["+821", "+8250"]
                .iter()
                .any(|prefix| self.e164.starts_with(prefix))
    }

    pub(crate) fn is_korean(&self) -> bool {
        self.country() == "82"
    }
}
