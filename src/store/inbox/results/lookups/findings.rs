//! What an adapter needs for a lookup, and the findings that do not settle the message.

use std::time::Duration;

use rusqlite::{Connection, OptionalExtension, params};

use crate::model::message::DestinationName;
use crate::model::reports::{LookupQuery, Resemblance};
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::{Signal, Turn, records};

/// The longest that a request can take, which is the upper limit of the setting `timeout`.
const REQUEST_MAX_MS: i64 = 300_000;
/// How far ahead the clock may have been when a message was created, for example by a wrong time
/// zone. The message may have been sent after the clock was corrected.
const CLOCK_AHEAD_MAX_MS: i64 = 24 * 3_600_000;
const RESEMBLANCES_MAX: usize = 10;

/// What the inconclusive lookups of one message have found.
#[derive(Default)]
pub(crate) struct LookupFindings {
    pub resemblances: Vec<Resemblance>,
    pub error: Option<String>,
}

impl LookupFindings {
    pub(crate) fn read(inbox: &Connection, id: i64) -> rusqlite::Result<Self> {
        let found = inbox.query_row(
            "SELECT resemblances, error FROM lookup WHERE message = ?1",
            [id],
            |row| {
                let json: Option<String> = row.get("resemblances")?;
                let resemblances = json
                    .and_then(|json| serde_json::from_str(&json).ok())
                    .unwrap_or_default();
                Ok(Self {
                    resemblances,
                    error: row.get("error")?,
                })
            },
        );
        Ok(found.optional()?.unwrap_or_default())
    }
}

impl Turn<'_> {
    /// At startup: saves the claim times of the requests that were in flight, for lookups.
    pub(in crate::store::inbox) fn keep_claim_times(&self) -> rusqlite::Result<()> {
        let sql = "INSERT OR REPLACE INTO lookup (message, claimed_at_ms) SELECT id, updated_at_ms FROM inbox WHERE status = 'SENDING'";
        self.execute(sql, []).map(drop)
    }

    /// What to ask the vendor: the message, its other ids, and the period in which it may have been
    /// sent.
    pub(crate) fn lookup_query(&self, id: i64) -> rusqlite::Result<LookupQuery> {
        let message = self.outgoing(id)?;

        if self.has_incomplete_history(id)?
            && let Some(record) = records(self, &[id])?.pop()
        {
            let lineage = Lineage::of(self, &record)?;
            let earliest_ms = lineage
                .created_at_ms(self)?
                .min(self.now_ms)
                .saturating_sub(CLOCK_AHEAD_MAX_MS);
            return Ok(LookupQuery {
                message,
                related_ids: lineage.related_ids(self)?,
                earliest_ms,
                latest_ms: self.now_ms,
            });
        }

        let started_ms: Option<i64> = self
            .prepare_cached(
                "SELECT max(ms) FROM (SELECT started_at_ms AS ms FROM attempt WHERE message = ?1 AND outcome = 'UNKNOWN'
                                      UNION ALL SELECT claimed_at_ms FROM lookup WHERE message = ?1)
                  WHERE (SELECT status FROM inbox WHERE id = ?1) = 'ERROR'",
            )?
            .query_row([id], |row| row.get(0))?;

        // If no request is recorded, it was made before a restore or by another agent.
        let (earliest_ms, latest_ms) = match started_ms {
            Some(ms) => (ms, self.now_ms.clamp(ms, ms + REQUEST_MAX_MS)),
            None => {
                let created_ms = message.created_at_ms.min(self.now_ms);
                (created_ms.saturating_sub(CLOCK_AHEAD_MAX_MS), self.now_ms)
            }
        };

        Ok(LookupQuery {
            message,
            related_ids: Vec::new(),
            earliest_ms,
            latest_ms,
        })
    }

    /// Adds vendor records that resemble the message to those found earlier. Omits records that
    /// belong to a known message.
    pub(crate) fn store_resemblances(
        &self,
        id: i64,
        found: &[Resemblance],
    ) -> rusqlite::Result<()> {
        let known = LookupFindings::read(self, id)?.resemblances;
        let mut is_ours = self.prepare_cached("SELECT 1 FROM inbox WHERE vendor_ref = ?1")?;

        let mut kept: Vec<&Resemblance> = Vec::new();
        for one in found.iter().chain(&known) {
            let is_new = kept.iter().all(|other| other.vendor_ref != one.vendor_ref);
            if kept.len() < RESEMBLANCES_MAX && is_new && !is_ours.exists([&one.vendor_ref])? {
                kept.push(one);
            }
        }

        self.prepare_cached(
            "INSERT INTO lookup (message, resemblances) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET resemblances = ?2, error = NULL",
        )?
        .execute(params![id, serde_json::json!(kept).to_string()])
        .map(drop)
    }

    pub(crate) fn store_lookup_error(
        &self,
        destination: &DestinationName,
        id: i64,
        error: &str,
        wait: Option<Duration>,
    ) -> rusqlite::Result<()> {
        self.signal(destination, Signal::LookupFailed { wait });
        self.note_lookup_error(id, error)
    }

    /// Keeps the error for `show`, without pausing the destination's lookups.
    pub(crate) fn note_lookup_error(&self, id: i64, error: &str) -> rusqlite::Result<()> {
        let sql = "INSERT INTO lookup (message, error) VALUES (?1, ?2) ON CONFLICT DO UPDATE SET error = ?2";
        self.execute(sql, params![id, error]).map(drop)
    }
}
