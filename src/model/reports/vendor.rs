//! What adapters learn from a vendor after the request, in vendor-neutral terms.

use serde::{Deserialize, Serialize};

use super::Delivery;
use crate::model::message::{Class, Message, MessageId};

/// A report from a poll, a webhook or a lookup. Whatever it says, it proves that the vendor had the
/// message.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct VendorReport {
    /// The deduplication key: the vendor's id and everything in the result that can change.
    pub item: String,
    pub message_id: Option<MessageId>,
    /// The id that the vendor returned on acceptance. Identifies the message if `message_id` is
    /// missing.
    pub vendor_ref: Option<String>,
    pub progress: Progress,
    pub code: Option<String>,
    /// The meaning of the code, as a reason. Never the vendor's free text.
    pub text: String,
    /// The cause is the account, such as an empty balance. Stops the destination with `text` as the
    /// reason.
    pub account_trouble: bool,
    /// The cause is an opt-out of the message's recipient.
    pub opt_out: Option<OptOutScope>,
}

/// The delivery state that a report describes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Progress {
    /// Delivery is still open: the message is queued or under way, or its fallback is.
    Accepted,
    /// The customer may or may not have it: a timeout, or an unknown code.
    #[default]
    Uncertain,
    Delivered,
    /// One channel has failed for good (`sms`, `kakao`, `rcs`, `ntalk`, or empty if unknown), and
    /// there may be another. The failure is final once every channel of the message has such a
    /// report.
    FailedOn(&'static str),
    /// Every channel has failed for good. This permits `resend`.
    Failed,
}

impl Progress {
    /// What the report says about its own channel.
    pub(crate) fn delivery(self) -> Option<Delivery> {
        match self {
            Self::Delivered => Some(Delivery::Delivered),
            Self::Failed | Self::FailedOn(_) => Some(Delivery::Undelivered),
            Self::Accepted | Self::Uncertain => None,
        }
    }
}

/// What a vendor's opt-out covers. It applies to all destinations, because the customer refuses the
/// sender, not the vendor.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct OptOutScope {
    /// The channel, spelled as in `suppress`. Empty covers all channels.
    pub channel: &'static str,
    /// The message class. `None` covers all classes.
    pub class: Option<Class>,
}

impl OptOutScope {
    /// A call to the 080 number in a Korean advertisement.
    pub(crate) const ADVERTISING: Self = Self {
        channel: "",
        class: Some(Class::Advertising),
    };
    /// A STOP reply.
    pub(crate) const TEXTS: Self = Self {
        channel: "sms",
        class: None,
    };
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct VendorOptOut {
    /// The number with `+` and the country code, so that it does not depend on `[agent] region`.
    pub recipient: String,
    pub scope: OptOutScope,
    /// The vendor's id or time for this entry; may be empty. An opt-out that a person removed
    /// returns only if this changes.
    pub entry: String,
}

/// An accepted message without a final report.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct AwaitedReport {
    pub message_id: MessageId,
    pub vendor_ref: String,
}

/// A message that the vendor may have.
#[derive(Clone, Debug)]
pub(crate) struct LookupQuery {
    /// The message. Its recipient and payload are redacted after `[retention] bodies`.
    pub message: Message,
    /// The ids of its originals and of the copies that a restore may have lost. They have the same
    /// recipient.
    pub related_ids: Vec<MessageId>,
    /// The request was made between these times, by our clock. After a restore they can be days
    /// apart.
    pub earliest_ms: i64,
    pub latest_ms: i64,
}

/// A message at the vendor that has the same recipient at about the same time, but does not carry
/// our id.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Resemblance {
    /// The vendor's id.
    pub vendor_ref: String,
    /// When the vendor received it, in UTC milliseconds.
    pub at_ms: Option<i64>,
    /// The vendor's status or code.
    pub status: String,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Balance {
    pub amount: f64,
    /// A currency such as `KRW`.
    pub unit: String,
}
