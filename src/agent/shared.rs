//! What an agent with shared outboxes does before its dispatcher starts.

use std::time::Duration;

use crate::clock;
use crate::config::Settings;
use crate::db::DbError;
use crate::inbox::Inbox;
use crate::outbox::shared;

/// An unreachable database must not keep the local outboxes waiting for longer.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Applies the pauses of all servers. Messages from local outboxes need no lease, and would be sent before a relay has read them.
pub(super) fn apply_pauses(inbox: &mut Inbox, settings: &Settings) -> Result<(), DbError> {
    for source in &settings.sources {
        // The relay reports a failure, and tries again.
        let Ok(Some(found)) = shared::connect(source)?.with_patience(TIMEOUT).pause_orders("") else {
            continue;
        };
        if found.orders.iter().any(|order| order.is_paused) {
            let applied = inbox.begin(clock::wall_ms(), "").and_then(|turn| {
                turn.apply_pause_orders(&source.name, &found.orders, found.clock_offset_ms)?;
                turn.commit()
            });
            applied
                .inspect_err(|_| inbox.distrust_wal())
                .map_err(|error| DbError::new(inbox.path(), error))?;
        }
    }
    Ok(())
}
