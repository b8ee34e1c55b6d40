//! The bits of `inbox.behind`, which the triggers in `schema.sql` also use. Any set bit blocks a
//! claim.

use std::fmt;

/// What a message waits for. Displays as its bit, for use in SQL.
#[derive(Clone, Copy)]
pub(in crate::store::inbox) enum Behind {
    /// An unfinished earlier message with the same `ordering_key`.
    EarlierMessage = 1,
    /// The shared outbox's confirmation that this agent owns the message.
    Confirmation = 2,
    /// The relay's next read of the requests to cancel or reschedule. Never combined with another
    /// bit.
    Requests = 4,
}

impl fmt::Display for Behind {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        (*self as u8).fmt(formatter)
    }
}
