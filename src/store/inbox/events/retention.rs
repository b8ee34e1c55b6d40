//! Deletes old events, always from the start of the feed, so that a cursor either misses nothing or
//! is known to have expired.

use std::time::Duration;

use super::Progress;
use crate::base::clock::HOUR_MS;
use crate::base::clock::ms;
use crate::config::Settings;
use crate::store::db::Lossy;
use crate::store::inbox::Turn;

const DELETE_BATCH: u32 = 2_000;

#[derive(Clone, Copy, Debug)]
pub(crate) struct EventRetention {
    keep: Duration,
    has_webhook: bool,
}

impl EventRetention {
    pub(crate) fn new(settings: &Settings) -> Self {
        Self {
            // Events contain deduplication keys, so they must not outlive the keys' retention.
            keep: settings.events.keep.min(settings.retention.keys),
            has_webhook: settings.events.webhook.is_some(),
        }
    }
}

impl Turn<'_> {
    /// Deletes up to [`DELETE_BATCH`] expired events. Returns false if there were none.
    pub(crate) fn expire_events(&self, retention: EventRetention) -> rusqlite::Result<bool> {
        let Some(seq) = self.last_expired_event(retention)? else {
            return Ok(false);
        };

        self.execute("DELETE FROM event WHERE seq < ?1", [seq])?;
        // The last expired row stays without its data, so that its cursor remains valid and its
        // number is not reused.
        self.execute(
            "REPLACE INTO event (seq, token, at_ms) SELECT seq, token, at_ms FROM event WHERE seq = ?1",
            [seq],
        )?;
        Ok(true)
    }

    fn last_expired_event(&self, retention: EventRetention) -> rusqlite::Result<Option<i64>> {
        // The cutoff is rounded to hours, to avoid a commit for each event. An event dated far in
        // the future expires too, because it would otherwise block the deletion of all later
        // events.
        let cutoff_ms = self.now_ms / HOUR_MS * HOUR_MS - ms(retention.keep);
        let retained = cutoff_ms..self.now_ms + ms(retention.keep);

        let progress = if retention.has_webhook {
            Progress::read(self)?
        } else {
            None
        };
        let acknowledged = progress.map_or(i64::MAX, |progress| progress.acknowledged);

        let mut statement =
            self.prepare_cached("SELECT seq, at_ms FROM event ORDER BY seq LIMIT ?1 OFFSET 1")?;
        let mut rows = statement.query([DELETE_BATCH])?;
        let mut last = None;
        while let Some(row) = rows.next()? {
            let seq: i64 = row.get("seq")?;
            let at_ms: i64 = row.lossy("at_ms")?;
            // An event that the webhook still needs is kept as long as its message.
            if retained.contains(&at_ms) || (seq > acknowledged && self.has_message_of(seq)?) {
                break;
            }
            last = Some(seq);
        }
        Ok(last)
    }

    /// Whether the event's message is still in the inbox. Unlike the event's age, this does not
    /// depend on the clock.
    fn has_message_of(&self, seq: i64) -> rusqlite::Result<bool> {
        self.prepare_cached("SELECT 1 FROM event JOIN inbox USING (message_id) WHERE seq = ?1")?
            .exists([seq])
    }
}
