//! Validates a message for its destination and measures its texts, without secrets or network
//! access.

use crate::adapters::{Fit, Unfit};
use crate::config::Settings;
use crate::model::message::Message;

/// Whether the message's destination could ever send it. An unknown destination passes, because the
/// relay parks such messages.
pub(crate) fn check(settings: &Settings, message: &Message) -> Result<Fit, Unfit> {
    match settings.destination(message.destination.as_str()) {
        Some(destination) => destination.adapter().check(destination, message),
        None => Ok(Fit::default()),
    }
}
