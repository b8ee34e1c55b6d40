//! Chooses between SMS and LMS, and enforces their limits. Some vendors silently truncate a text
//! that is too long.

use super::{ContentError, Number, check_size};
use crate::base::text::{euckr, normalize};
use crate::model::reason::ReasonCode;

/// The limits of Korean networks, in bytes of EUC-KR.
const SMS_BYTES_MAX: usize = 90;
const LMS_BYTES_MAX: usize = 2_000;

/// The limits that differ between Korean vendors, in bytes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Limits {
    pub subject: usize,
    pub sms_abroad: usize,
    /// The size of an LMS abroad. `None` if the vendor sends none, in which case the subject is
    /// left out.
    pub lms_abroad: Option<usize>,
}

impl Limits {
    /// What every Korean vendor accepts.
    pub(crate) const COMMON: Self = Self {
        subject: 40,
        sms_abroad: 140,
        lms_abroad: None,
    };
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SmsType {
    Sms,
    Lms,
}

/// A text message that is normalized for its network and fits its type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Sms {
    pub kind: SmsType,
    pub text: String,
    /// The subject, which only an LMS has.
    pub subject: Option<String>,
}

impl Sms {
    pub(super) fn new(
        text: &str,
        subject: Option<&str>,
        to: &Number,
        limits: &Limits,
    ) -> Result<Self, ContentError> {
        let (sms_max, lms_max) = if to.is_korean() {
            (SMS_BYTES_MAX, Some(LMS_BYTES_MAX))
        } else {
            (limits.sms_abroad, limits.lms_abroad)
        };
        let normalize = if to.is_korean() {
            normalize::for_korean_sms
        } else {
            normalize::for_unicode
        };
        let text = normalize(text);

        // Only an LMS can have a subject.
        let subject = if lms_max.is_some() {
            subject.map(normalize)
        } else {
            None
        };
        if let Some(subject) = &subject {
            let bytes = measure("the subject", subject, to)?;
            check_size("the subject", bytes, "bytes", limits.subject)?;
        }

        let bytes = measure("the text", &text, to)?;
        let (kind, bytes_max) = match lms_max {
            Some(lms_max) if bytes > sms_max || subject.is_some() => (SmsType::Lms, lms_max),
            _ => (SmsType::Sms, sms_max),
        };
        check_size("the text", bytes, "bytes", bytes_max)?;

        Ok(Self {
            kind,
            text,
            subject,
        })
    }

    /// The subject for a vendor that requires one: the message's own, or else as much of the first
    /// line as fits.
    pub(crate) fn required_subject(&self, limits: &Limits) -> String {
        if let Some(subject) = &self.subject {
            return subject.clone();
        }

        let mut bytes = 0;
        let fits = |character: &char| {
            bytes += if character.is_ascii() { 1 } else { 2 };
            bytes <= limits.subject && !character.is_control()
        };
        self.text.trim_start().chars().take_while(fits).collect()
    }
}

/// The size of a text on the recipient's network. Fails for a character that the network cannot
/// carry.
fn measure(what: &str, text: &str, to: &Number) -> Result<usize, ContentError> {
    if !to.is_korean() {
        return Ok(euckr::measure_abroad(text));
    }

    let measured = euckr::measure(text);
    let character = match measured.unencodable {
        Some(character) => character,
        // A NUL would end the text early in a gateway that is written in C.
        None if text.contains('\0') => '\0',
        None => return Ok(measured.bytes),
    };

    let detail = format!(
        "{what} has U+{:04X}, which a Korean text message cannot carry",
        u32::from(character)
    );
    Err(ContentError::new(ReasonCode::InvalidCharacter, detail))
}
