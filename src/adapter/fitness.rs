//! Whether a message could ever be sent, and how long its texts are. For commands that insert or show messages: needs no
//! secret and no network.

use super::Unfit;
use super::bizppurio::Sized;
use crate::config::Settings;
use crate::message::Message;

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
    destination
        .map_or_else(|| Ok(Fit::default()), |destination| destination.adapter().check(destination, message))
}
