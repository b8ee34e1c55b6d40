//! The result of rendering, which the inbox stores beside the producer's input.

use crate::base::named::named_enum;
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

named_enum! {
    /// The product that the vendor is asked for first. A fallback does not change it. The
    /// spelling is that of `inbox.message_type` and of JSON.
    MessageType {
        Sms = "SMS",
        Lms = "LMS",
        Mms = "MMS",
        Alimtalk = "ALIMTALK",
        Brand = "BRAND",
        Rcs = "RCS",
        Talktalk = "TALKTALK",
        /// A payload in a format that Onceward does not know.
        Other = "OTHER",
        /// A neutral payload that could not be rendered.
        Invalid = "INVALID",
    }
}

impl MessageType {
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
