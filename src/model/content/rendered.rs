//! The result of rendering, which the inbox stores beside the producer's input.

use crate::model::message::{Class, Message};

#[derive(Clone, PartialEq, Eq)]
pub struct Rendered {
    /// The payload to send. `None` if the input is sent unchanged.
    pub payload: Option<String>,
    /// The strictest of the row's class, the template's class and what the content shows.
    pub class: Class,
    pub(crate) message_type: MessageType,
}

impl Rendered {
    pub(crate) fn apply(&self, input: Message) -> Message {
        Message {
            payload: self.payload.clone().unwrap_or(input.payload),
            class: self.class,
            ..input
        }
    }
}

/// Leaves out the payload, as [`Message`] does.
impl std::fmt::Debug for Rendered {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            formatter,
            "Rendered({:?}, {:?})",
            self.message_type, self.class
        )
    }
}

/// The product that the vendor is asked for first. A fallback does not change it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MessageType {
    Sms,
    Lms,
    Mms,
    Alimtalk,
    Brand,
    Rcs,
    Talktalk,
    /// A payload in a format that Onceward does not know.
    Other,
    /// A neutral payload that could not be rendered.
    Invalid,
}

impl MessageType {
    const ALL: [Self; 9] = [
        Self::Sms,
        Self::Lms,
        Self::Mms,
        Self::Alimtalk,
        Self::Brand,
        Self::Rcs,
        Self::Talktalk,
        Self::Other,
        Self::Invalid,
    ];

    /// The spelling in `inbox.message_type` and in JSON.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Sms => "SMS",
            Self::Lms => "LMS",
            Self::Mms => "MMS",
            Self::Alimtalk => "ALIMTALK",
            Self::Brand => "BRAND",
            Self::Rcs => "RCS",
            Self::Talktalk => "TALKTALK",
            Self::Other => "OTHER",
            Self::Invalid => "INVALID",
        }
    }

    pub(crate) fn parse(stored: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|known| known.as_str() == stored)
    }

    /// The type for a channel name in a vendor-specific payload.
    pub(super) fn of_channel(channel: &str) -> Self {
        match channel.to_ascii_lowercase().as_str() {
            "sms" => Self::Sms,
            "lms" => Self::Lms,
            "mms" => Self::Mms,
            "at" | "ai" => Self::Alimtalk,
            "ut" | "ui" | "uw" | "ul" | "uc" | "um" | "up" | "ua" => Self::Brand,
            "rcs" => Self::Rcs,
            "ntalk" => Self::Talktalk,
            _ => Self::Other,
        }
    }
}
