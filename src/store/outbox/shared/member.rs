//! What a relay needs of a shared outbox beyond [`Outbox`](crate::store::outbox::Outbox).

use std::time::Duration;

use super::{OptOutReplica, SharedStore};
use crate::config::Settings;
use crate::store::db::DbError;

/// A relay's connection, the name of its agent in the outbox, and its copy of the shared opt-outs.
pub struct Session<'a> {
    pub(crate) store: &'a mut dyn SharedStore,
    pub(crate) this: &'a str,
    pub(crate) opt_outs: &'a mut OptOutReplica,
}

/// One agent's view of a shared outbox.
pub trait SharedOutbox {
    /// Borrows the database connection, for work outside an exchange, such as sharing opt-outs,
    /// reports and pauses.
    fn session(&mut self) -> Session<'_>;
    /// Shortens the timeout, and makes the next look return the cursor that the database has
    /// committed.
    fn prepare_to_stop(&mut self, timeout: Duration);
    /// Passes on the rows that this agent has claimed but not ingested, and ends its lease. Call it
    /// after the last reconciliation.
    fn leave(&mut self) -> Result<(), DbError>;
    /// Applies reloaded settings, such as a new password for the next connection.
    fn reconfigure(&mut self, _settings: &Settings) {}
}
