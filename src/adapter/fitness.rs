//! Whether a message could ever be sent, and how long its texts are. For commands that insert or show messages: needs no
//! secret and no network.

use serde_json::Value;

use super::bizppurio::{self, Sized};
use super::{Unfit, http};
use crate::config::{Settings, VendorSettings};
use crate::message::Message;
use crate::policy::number;
use crate::recipient;

/// What was found out about a message that can be sent.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Fit {
    /// The recipient as it should be stored, where that differs from what was given.
    pub recipient: Option<String>,
    /// Texts with a limit, as the vendor counts them.
    pub sizes: Vec<Sized>,
}

/// Whether the message's destination could ever send it. One that the settings do not have says nothing here: the relay parks
/// such a message.
pub fn check(settings: &Settings, message: &Message) -> Result<Fit, Unfit> {
    let destination = settings.destination(message.destination.as_str());
    match destination.map(|destination| &destination.vendor) {
        None => Ok(Fit::default()),
        Some(VendorSettings::Http(settings)) => http::prepare(settings, message).map(|_| Fit::default()),
        Some(VendorSettings::BizPpurio(settings)) => {
            bizppurio::check(settings, message)?;
            let payload: Value = serde_json::from_str(&message.payload).unwrap_or(Value::Null);
            let country = payload.get("country").and_then(Value::as_str);
            let stored = number::stored(&recipient::for_korean_vendor(&message.recipient, country), country)
                .map_err(Unfit::recipient)?;
            Ok(Fit {
                recipient: Some(stored).filter(|stored| *stored != message.recipient),
                sizes: bizppurio::sizes(&payload),
            })
        }
    }
}
