//! Assigns a message to its destination.

use crate::config::Route;
use crate::model::message::{DestinationName, Message};
use crate::policy::route;

/// Applies the first matching route, unless the message names a destination. Without a match the
/// destination stays empty.
pub(crate) fn assign(message: &mut Message, routes: &[Route]) {
    if message.destination.as_str().is_empty() {
        reassign(message, routes);
    }
}

/// Applies the routes even if the message names a destination.
pub(crate) fn reassign(message: &mut Message, routes: &[Route]) {
    message.destination =
        DestinationName::new(route::destination(routes, &message.kind).unwrap_or_default());
}
