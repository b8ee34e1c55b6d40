//! The texts of a message as the customer reads them, for `enqueue --dry-run`, `show` and the page.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Alimtalk, Brand, Button, Limits, MessageType, Native, Neutral, Number, SmsType};
use crate::base::text::{euckr, normalize};
use crate::model::recipient::frozen;

/// The text on one channel.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct FinalText {
    /// Such as `SMS`, `LMS` or `ALIMTALK`.
    pub message_type: String,
    /// The vendor sends it only if the channel before it fails.
    pub fallback: bool,
    /// The subject of an LMS or MMS.
    pub subject: Option<String>,
    /// With its variables and advertising marks.
    pub text: String,
    /// The size of `text`: in EUC-KR at Korean vendors, and otherwise in GSM or UCS-2.
    pub bytes: usize,
    /// The buttons of a neutral Kakao message, each as `name: URL`.
    pub buttons: Vec<String>,
    /// The title, header and items of a neutral Alimtalk.
    #[serde(default)]
    pub parts: Vec<String>,
    /// How many messages the vendor bills for it. More than one if it splits a long SMS.
    #[serde(default = "one")]
    pub segments: u32,
}

fn one() -> u32 {
    1
}

impl FinalText {
    fn new(message_type: MessageType, text: &str, is_euc_kr: bool) -> Self {
        let text = normalize::for_unicode(text);
        let bytes = if is_euc_kr {
            euckr::measure(&text).bytes
        } else {
            euckr::measure_abroad(&text)
        };
        Self {
            segments: if message_type == MessageType::Sms && !is_euc_kr {
                euckr::segments_abroad(&text)
            } else {
                1
            },
            message_type: message_type.as_str().into(),
            fallback: false,
            subject: None,
            text,
            bytes,
            buttons: Vec::new(),
            parts: Vec::new(),
        }
    }

    fn of_brand(brand: &Brand) -> Self {
        let buttons = brand.buttons.iter().map(Button::describe).collect();
        Self {
            buttons,
            ..Self::new(MessageType::Brand, &brand.text, true)
        }
    }

    fn of_alimtalk(alimtalk: &Alimtalk) -> Self {
        let buttons = alimtalk
            .buttons
            .iter()
            .chain(&alimtalk.quick_replies)
            .map(Button::describe)
            .collect();
        Self {
            buttons,
            parts: alimtalk.other_parts(),
            ..Self::new(MessageType::Alimtalk, &alimtalk.text, true)
        }
    }
}

impl fmt::Display for FinalText {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = if self.fallback { "Fallback " } else { "" };
        write!(
            formatter,
            "{role}{}, {} bytes",
            self.message_type, self.bytes
        )?;
        if self.segments > 1 {
            write!(formatter, ", billed as {} parts", self.segments)?;
        }
        self.subject
            .iter()
            .try_for_each(|subject| write!(formatter, ", subject {subject:?}"))?;
        // Indented, so that no text can pass for the program's own output.
        self.text
            .lines()
            .try_for_each(|line| write!(formatter, "\n  {line}"))?;
        self.parts
            .iter()
            .try_for_each(|part| write!(formatter, "\nPart {part:?}"))?;
        self.buttons
            .iter()
            .try_for_each(|button| write!(formatter, "\nButton {button:?}"))
    }
}

impl Neutral {
    /// The type of `text`. Without `limits`, the vendor has no LMS and splits a long SMS into
    /// segments.
    pub(crate) fn text_type(&self, to: Option<&Number>, limits: Option<&Limits>) -> MessageType {
        let kind = to
            .zip(limits)
            .and_then(|(to, limits)| self.sms_type(to, limits));
        if kind == Some(SmsType::Lms) {
            MessageType::Lms
        } else {
            MessageType::Sms
        }
    }

    /// Includes a text that breaks a limit, so that an operator can see why it is parked.
    pub(crate) fn final_texts(
        &self,
        to: Option<&Number>,
        limits: Option<&Limits>,
    ) -> Vec<FinalText> {
        let sms = to
            .zip(limits)
            .and_then(|(to, limits)| self.sms(to, limits).ok()?);
        let (text, subject) = match sms {
            Some(sms) => (Some(sms.text), sms.subject),
            None => (self.text.clone(), limits.and(self.subject.clone())),
        };
        let is_euc_kr = limits.is_some() && to.is_none_or(Number::is_korean);
        let text = text.map(|text| FinalText {
            subject,
            fallback: self.kakao_type().is_some(),
            ..FinalText::new(self.text_type(to, limits), &text, is_euc_kr)
        });
        self.alimtalk
            .iter()
            .map(FinalText::of_alimtalk)
            .chain(self.brand.iter().map(FinalText::of_brand))
            .chain(text)
            .collect()
    }
}

impl Native {
    pub(crate) fn final_texts(&self) -> Vec<FinalText> {
        let is_euc_kr = frozen::abroad(self.0["country"].as_str()).is_none();
        let text_of = |(position, channel): (usize, &str)| {
            let part = self.part(channel);
            Some(FinalText {
                fallback: position > 0,
                subject: part["subject"].as_str().map(str::to_owned),
                ..FinalText::new(
                    MessageType::of_channel(channel),
                    part["message"].as_str()?,
                    is_euc_kr,
                )
            })
        };
        self.channels().enumerate().filter_map(text_of).collect()
    }
}
