//! Inspects payloads that are passed on unchanged. Channels are named as in BizPpurio's format,
//! which gateways often share.

use serde_json::Value;

use super::{MessageType, advertising};

/// A payload in a vendor's or an application's own format.
pub(crate) struct Native(pub(super) Value);

impl Native {
    /// Parses a payload, unless a cheap test shows that it has neither a channel nor a mark.
    pub(crate) fn parse(payload: &str) -> Self {
        let is_relevant = ["\"type\"", "\"resend\"", "\\u"]
            .iter()
            .any(|hint| payload.contains(hint))
            || advertising::may_be_marked(payload);
        if !is_relevant {
            return Self(Value::Null);
        }

        Self(serde_json::from_str(payload).unwrap_or_else(|_| payload.into()))
    }

    /// The main channel, then its fallbacks.
    pub(crate) fn channels(&self) -> impl Iterator<Item = &str> {
        let resend = &self.0["resend"];
        [&self.0["type"], &resend["first"], &resend["second"]]
            .into_iter()
            .filter_map(Value::as_str)
    }

    pub(crate) fn message_type(&self) -> MessageType {
        let channel = self.0["type"].as_str();
        match channel.map_or(MessageType::Other, MessageType::of_channel) {
            MessageType::Brand | MessageType::Alimtalk if !self.has_bizppurio_shape() => {
                MessageType::Other
            }
            known => known,
        }
    }

    pub(crate) fn has_brand_channel(&self) -> bool {
        self.has_bizppurio_shape()
            && self
                .channels()
                .any(|channel| MessageType::of_channel(channel) == MessageType::Brand)
    }

    /// Whether any channel is a brand message, an RCS message with the advertising header, or a
    /// marked text.
    pub(crate) fn is_advertising(&self) -> bool {
        let is_advertising_channel = |channel: &str| match MessageType::of_channel(channel) {
            MessageType::Brand => true,
            MessageType::Rcs => {
                self.part(channel)["header"] == "1" || self.part(channel)["header"] == 1
            }
            _ => false,
        };

        (self.has_bizppurio_shape() && self.channels().any(is_advertising_channel))
            || has_marked_text(&self.0)
    }

    /// Which marks of advertising the first text message lacks that does not have them all.
    pub(crate) fn missing_marks(&self) -> Option<String> {
        let main_text = self
            .channels()
            .next()
            .and_then(|channel| self.part(channel)["message"].as_str());

        for (position, channel) in self.channels().enumerate() {
            let message_type = MessageType::of_channel(channel);
            if !matches!(
                message_type,
                MessageType::Sms | MessageType::Lms | MessageType::Mms
            ) {
                continue;
            }

            // A fallback without its own text takes the main one.
            let text = self.part(channel)["message"].as_str().or(main_text);
            if let Some(marks) = text.and_then(advertising::missing_marks) {
                let role = if position > 0 { "fallback " } else { "" };
                return Some(format!(
                    "this is advertising, but its {role}{} lacks {marks}. Write the marks into a payload in the vendor's format",
                    message_type.as_str()
                ));
            }
        }
        None
    }

    /// The content for one channel, whether that is the main one or a fallback.
    pub(super) fn part(&self, channel: &str) -> &Value {
        self.0["content"]
            .get(channel)
            .unwrap_or(&self.0["recontent"][channel])
    }

    /// Whether the payload is in BizPpurio's format. In others, a `type` such as `up` or `ai` means
    /// something else.
    fn has_bizppurio_shape(&self) -> bool {
        self.0["type"]
            .as_str()
            .is_some_and(|channel| self.0["content"][channel].is_object())
    }
}

fn has_marked_text(value: &Value) -> bool {
    match value {
        Value::String(text) => advertising::is_marked(text),
        Value::Array(items) => items.iter().any(has_marked_text),
        Value::Object(fields) => fields.values().any(has_marked_text),
        _ => false,
    }
}
