//! What an agent with shared outboxes does before its dispatcher starts.

use std::time::Duration;

use crate::base::clock;
use crate::config::Settings;
use crate::store::db::DbError;
use crate::store::inbox::Inbox;
use crate::store::outbox::shared;
use crate::store::outbox::sqlite::own_path;

/// How long the start waits for a shared outbox. An unreachable database must not keep the local
/// outboxes waiting for longer. A slow name lookup has its own timeout, so that a pause is not missed.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Prepares `outbox.db` for sharing its opt-outs, and applies the pauses that other agents ordered.
pub(super) fn prepare(inbox: &mut Inbox, settings: &Settings) -> Result<(), DbError> {
    // A locked file must not prevent the start. The relays try again when they apply an opt-out.
    if !settings.sources.is_empty()
        && let Err(error) = shared::open_for_sharing(&own_path(&settings.agent.state_dir))
    {
        log::warn!("cannot prepare for sharing opt-outs: {error}");
    }

    apply_pauses(inbox, settings)
}

/// Applies `pause --all-servers`. Messages from local outboxes need no lease, and would be sent
/// before a relay has read the pause.
fn apply_pauses(inbox: &mut Inbox, settings: &Settings) -> Result<(), DbError> {
    for source in &settings.sources {
        let read = shared::connect(source)?
            .with_patience(TIMEOUT)
            .pause_orders("");
        // The relay reports a failure, and tries again.
        let Ok(Some(found)) = read else { continue };
        if !found.orders.iter().any(|order| order.is_paused) {
            continue;
        }

        let applied = inbox.begin(clock::wall_ms(), "").and_then(|turn| {
            turn.apply_pause_orders(&source.name, &found.orders, found.clock_offset_ms)?;
            turn.commit()
        });
        if let Err(error) = applied {
            inbox.distrust_wal();
            return Err(DbError::new(inbox.path(), error));
        }
    }
    Ok(())
}
