//! The event webhook's progress. It is stored in the same file as the events, so a restore rewinds
//! both together.

use rusqlite::{Connection, OptionalExtension};
use serde::{Deserialize, Serialize};

use super::Feed;
use crate::base::clock;
use crate::config::Settings;
use crate::store::db::Lossy;
use crate::store::inbox::{Meta, Turn, meta, set_meta};

/// A receiver counts as too slow when an event has waited this long.
const LAG_MAX_MS: i64 = 5 * 60_000;
const GAP_SHOWN_MS: u64 = 86_400_000;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    /// The sequence number of the last event that the receiver acknowledged.
    pub(crate) acknowledged: i64,
    pub(crate) failure: Option<String>,
    pub(crate) gap: Option<Gap>,
}

/// Events that retention deleted before they were delivered.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Gap {
    pub(crate) events: i64,
    pub(crate) noticed_at_ms: i64,
}

impl Gap {
    pub(crate) fn describe(self) -> String {
        format!(
            "events expired before they were delivered ({} in all). Read the current statuses from the outbox",
            self.events
        )
    }
}

impl Progress {
    /// The stored progress, or `None` until an agent has started with a webhook. A damaged record
    /// reads as no progress, so that no event is skipped.
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Option<Self>> {
        Ok(meta(inbox, Meta::EventWebhook)?
            .map(|json| serde_json::from_str(&json).unwrap_or_default()))
    }
}

impl Turn<'_> {
    /// Makes a newly configured webhook begin with the next event. A webhook with stored progress
    /// keeps it.
    pub(crate) fn subscribe_webhook(&self) -> rusqlite::Result<()> {
        if Progress::read(self)?.is_some() {
            return Ok(());
        }

        self.store_webhook_progress(&Progress {
            acknowledged: Feed::read(self)?.end.seq,
            ..Progress::default()
        })
    }

    pub(crate) fn store_webhook_progress(&self, progress: &Progress) -> rusqlite::Result<()> {
        let json = serde_json::to_string(progress).unwrap_or_default();
        set_meta(self, Meta::EventWebhook, &json)
    }
}

/// The state of the event webhook, as the agent last recorded it.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct EventWebhookStatus {
    /// Events that the receiver has not acknowledged.
    pub pending: i64,
    /// The time of the oldest of them, UTC milliseconds.
    pub oldest_ms: Option<i64>,
    /// Why events do not reach the receiver in time.
    pub problem: Option<String>,
}

impl EventWebhookStatus {
    pub(crate) fn read(inbox: &Connection, settings: &Settings) -> rusqlite::Result<Option<Self>> {
        if settings.events.webhook.is_none() {
            return Ok(None);
        }
        let Some(progress) = Progress::read(inbox)? else {
            return Ok(Some(Self::default()));
        };

        let feed = Feed::read(inbox)?;
        let done = progress.acknowledged.max(feed.start.seq);
        let oldest_ms = inbox
            .prepare_cached("SELECT at_ms FROM event WHERE seq > ?1 ORDER BY seq LIMIT 1")?
            .query_row([done], |row| row.lossy(0))
            .optional()?;
        let pending = feed.end.seq - done;

        Ok(Some(Self {
            pending,
            oldest_ms,
            problem: problem(&progress, pending, oldest_ms),
        }))
    }
}

fn problem(progress: &Progress, pending: i64, oldest_ms: Option<i64>) -> Option<String> {
    let now_ms = clock::wall_ms();
    let lag_ms = oldest_ms.map_or(0, |oldest_ms| now_ms.saturating_sub(oldest_ms));

    if let Some(failure) = &progress.failure {
        return Some(format!(
            "{failure}. Delivery will be retried ({pending} pending)"
        ));
    }
    if lag_ms > LAG_MAX_MS {
        return Some(format!(
            "delivery is {} min behind ({pending} pending)",
            lag_ms / 60_000
        ));
    }
    progress
        .gap
        .filter(|gap| gap.noticed_at_ms.abs_diff(now_ms) < GAP_SHOWN_MS)
        .map(Gap::describe)
}
