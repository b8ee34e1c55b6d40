//! Whether a message could ever be sent, and how long its texts are. Needs no secret and no network.

use crate::adapters::{Fit, Unfit};
use crate::config::Settings;
use crate::model::message::Message;

/// Whether the message's destination could ever send it. One that the settings do not have says nothing here: the relay parks
/// such a message.
pub fn check(settings: &Settings, message: &Message) -> Result<Fit, Unfit> {
    let destination = settings.destination(message.destination.as_str());
    destination
        .map_or_else(|| Ok(Fit::default()), |destination| destination.adapter().check(destination, message))
}
