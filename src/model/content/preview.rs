//! The texts of a message as the customer reads them, for `enqueue --dry-run`, `show` and the page.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::{Alimtalk, Brand, Button, Limits, MessageType, Native, Neutral, Number, SmsType};
use crate::base::text::{euckr, normalize};
use crate::model::reason::ReasonCode;
use crate::model::recipient::frozen;

/// The text on one channel.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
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

/// The character set in which a vendor measures a text.
#[derive(Clone, Copy, PartialEq)]
enum Charset {
    EucKr,
    GsmOrUcs2,
}

impl FinalText {
    fn new(message_type: MessageType, text: &str, charset: Charset) -> Self {
        let text = normalize::for_unicode(text);
        let bytes = match charset {
            Charset::EucKr => euckr::measure(&text).bytes,
            Charset::GsmOrUcs2 => euckr::measure_abroad(&text),
        };
        let segments = if message_type == MessageType::Sms && charset == Charset::GsmOrUcs2 {
            euckr::segments_abroad(&text)
        } else {
            1
        };

        Self {
            segments,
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
            ..Self::new(MessageType::Brand, &brand.text, Charset::EucKr)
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
            ..Self::new(MessageType::Alimtalk, &alimtalk.text, Charset::EucKr)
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
        if let Some(subject) = &self.subject {
            write!(formatter, ", subject {subject:?}")?;
        }

        // Indented, so that no text can pass for the program's own output.
        for line in self.text.lines() {
            write!(formatter, "\n  {line}")?;
        }
        for part in &self.parts {
            write!(formatter, "\nPart {part:?}")?;
        }
        for button in &self.buttons {
            write!(formatter, "\nButton {button:?}")?;
        }
        Ok(())
    }
}

impl Neutral {
    /// The type of `text`. Without `limits`, the vendor has no LMS and splits a long SMS into
    /// segments. A text that [`Neutral::sms`] refuses counts as an LMS only if it is too long.
    pub(crate) fn text_type(&self, to: Option<&Number>, limits: Option<&Limits>) -> MessageType {
        match to.zip(limits).map(|(to, limits)| self.sms(to, limits)) {
            Some(Ok(Some(sms))) if sms.kind == SmsType::Lms => MessageType::Lms,
            Some(Err(error)) if error.code == ReasonCode::TooLong => MessageType::Lms,
            _ => MessageType::Sms,
        }
    }

    /// The text on each channel. One that breaks a limit is included, so that an operator can see
    /// why the message is parked.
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

        let charset = if limits.is_some() && to.is_none_or(Number::is_korean) {
            Charset::EucKr
        } else {
            Charset::GsmOrUcs2
        };
        let text = text.map(|text| FinalText {
            subject,
            fallback: self.kakao_type().is_some(),
            ..FinalText::new(self.text_type(to, limits), &text, charset)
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
        let charset = match frozen::abroad(self.0["country"].as_str()) {
            None => Charset::EucKr,
            Some(_) => Charset::GsmOrUcs2,
        };

        let text_of = |(position, channel): (usize, &str)| {
            let part = self.part(channel);
            Some(FinalText {
                fallback: position > 0,
                subject: part["subject"].as_str().map(str::to_owned),
                ..FinalText::new(
                    MessageType::of_channel(channel),
                    part["message"].as_str()?,
                    charset,
                )
            })
        };

        self.channels().enumerate().filter_map(text_of).collect()
    }
}
