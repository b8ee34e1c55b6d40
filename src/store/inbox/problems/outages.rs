//! The current outage and the summary of the last one. An outage is a time in which a destination
//! is closed or the agent is not running.

use std::collections::BTreeSet;

use rusqlite::{Connection, Result, params};
use serde::{Deserialize, Serialize};

use crate::store::db::{Lossy, from_row};
use crate::store::inbox::inspection::last_seen_ms;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::rules::causes::ACCOUNT_IS_BLAMED;
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::rules::views::troubled_messages;
use crate::store::inbox::{Meta, Turn, needs_adopt, remove_meta};

/// How long after an outage its summary is shown, and its waiting messages are tracked.
const SUMMARY_LASTS_MS: i64 = 86_400_000;
/// The shortest gap between heartbeats that counts as downtime, as in `v_agent`.
const DOWNTIME_MIN_MS: i64 = 150_000;
/// A message counts as sent late if its request began this long after it was meant to go.
const LATE_MS: i64 = 60_000;
/// How long before an outage a failure still counts towards it. Requests that get no
/// response end before their destination closes, and this is the longest timeout.
const ONSET_MS: i64 = 300_000;

#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Outage {
    pub(crate) began_ms: i64,
    /// Set once every destination is open. The outage stays current until its backlog has been
    /// dealt with.
    pub(crate) ended_ms: Option<i64>,
    pub(crate) destinations: BTreeSet<String>,
    pub(crate) was_agent_down: bool,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Summary {
    pub(crate) outage: Outage,
    pub(crate) counts: Counts,
}

/// What has become of the messages that were meant to go before an outage ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) sent_late: u32,
    pub(crate) expired: u32,
    pub(crate) held: u32,
    pub(crate) unknown: u32,
    pub(crate) waiting: u32,
    /// Undelivered because of the account, or after being sent late.
    #[serde(default)]
    pub(crate) undelivered: u32,
    /// Those of `undelivered` that have been neither resent nor handled.
    #[serde(default)]
    pub(crate) undelivered_open: u32,
}

impl Counts {
    pub(crate) fn need_attention(&self) -> u32 {
        self.expired + self.held + self.unknown + self.undelivered_open
    }
}

impl Outage {
    pub(crate) fn current(inbox: &Connection) -> Result<Option<Self>> {
        meta_json(inbox, Meta::Outage)
    }

    /// Counts what has become of the outage's messages. This reads every message that has ended
    /// since the outage began, so keep it out of the dispatcher.
    pub(crate) fn count(&self, inbox: &Connection, now_ms: i64) -> Result<Counts> {
        let in_status = |table: &str, status: &str| {
            format!(
                "SELECT count(*) FROM {table} WHERE status = '{status}' AND max(created_at_ms, not_before_ms) <= ?2"
            )
        };
        let was_late = "EXISTS (SELECT 1 FROM attempt WHERE message = id AND started_at_ms >= max(?1, created_at_ms + ?3, not_before_ms + ?3))";
        let lost = format!(
            "SELECT id FROM inbox WHERE {}",
            lost_fallback::without_result_sql()
        );
        // The report that closes a destination precedes the outage.
        let undelivered = format!(
            "{} AND id IN (SELECT id FROM inbox INDEXED BY inbox_undelivered
                            WHERE delivery = 'UNDELIVERED' AND status = 'SENT' AND updated_at_ms >= ?1 - ?4
                           UNION ALL {lost} AND updated_at_ms >= ?1 - ?4)
                AND ({ACCOUNT_IS_BLAMED} OR {was_late})",
            in_status("inbox NOT INDEXED", "SENT")
        );
        let troubled = troubled_messages(now_ms);

        let sql = format!(
            "SELECT ({} AND updated_at_ms >= ?1 AND delivery IS NOT 'UNDELIVERED' AND id NOT IN ({lost}) AND {was_late}) AS sent_late,
                    ({undelivered}) AS undelivered,
                    ({undelivered} AND id IN (SELECT id FROM ({troubled}) WHERE problem = 'UNDELIVERED')) AS undelivered_open,
                    ({} AND updated_at_ms >= ?1) AS expired, ({} AND updated_at_ms >= ?1) AS held,
                    ({} AND updated_at_ms >= ?1 - ?4) AS unknown, ({}) AS waiting",
            in_status("ended_message", "SENT"),
            in_status("ended_message", "EXPIRED"),
            in_status("inbox", "HELD"),
            in_status("ended_message", "ERROR"),
            in_status("inbox", "PENDING"),
        );

        let values = params![self.began_ms, self.ended_ms, LATE_MS, ONSET_MS];
        inbox.query_row(
            &sql,
            values,
            |row| from_row!(row => Counts { sent_late, expired, held, unknown, waiting, undelivered, undelivered_open }),
        )
    }

    /// Whether a request is in flight for a message that was meant to go before the outage ended.
    pub(crate) fn has_requests_in_flight(&self, inbox: &Connection) -> Result<bool> {
        inbox
            .prepare_cached(
                "SELECT 1 FROM inbox WHERE status = 'SENDING' AND max(created_at_ms, not_before_ms) <= ?1",
            )?
            .exists([self.ended_ms])
    }
}

impl Summary {
    /// The summary of the last outage, or `None` if none has ended recently.
    pub(crate) fn recent(inbox: &Connection, now_ms: i64) -> Result<Option<Self>> {
        Ok(meta_json::<Self>(inbox, Meta::LastOutage)?
            .filter(|summary| (now_ms - summary.ended_ms()).abs() < SUMMARY_LASTS_MS))
    }

    pub(crate) fn ended_ms(&self) -> i64 {
        self.outage.ended_ms.unwrap_or(self.outage.began_ms)
    }
}

/// Whether an outage is under way, or has left messages that still wait. A destination that is
/// closed for over 30 days is no outage.
pub(crate) fn has_backlog(turn: &Turn<'_>) -> Result<bool> {
    let is_under_way = Outage::current(turn)?
        .is_some_and(|outage| turn.now_ms - outage.began_ms < 30 * 86_400_000);
    if is_under_way {
        return Ok(true);
    }

    let summary = Summary::recent(turn, turn.now_ms)?;
    Ok(summary.is_some_and(|summary| summary.counts.waiting > 0))
}

impl Turn<'_> {
    pub(crate) fn store_outage(&self, outage: Option<&Outage>) -> Result<()> {
        match outage {
            Some(outage) => set_meta_json(self, Meta::Outage, outage),
            None => remove_meta(self, Meta::Outage).map(drop),
        }
    }

    pub(crate) fn store_outage_summary(&self, summary: &Summary) -> Result<()> {
        set_meta_json(self, Meta::LastOutage, summary)
    }

    /// At startup, before the first heartbeat: counts the time since the last one as an outage. A
    /// restored inbox has an old heartbeat and perhaps an old outage, although the agent may have
    /// been sending since.
    pub(crate) fn note_downtime(&self) -> Result<()> {
        if needs_adopt(self)?.is_some() {
            return self.store_outage(None);
        }
        let Some(seen_ms) =
            last_seen_ms(self)?.filter(|seen_ms| self.now_ms - seen_ms > DOWNTIME_MIN_MS)
        else {
            return Ok(());
        };

        let outage = Outage::current(self)?.unwrap_or(Outage {
            began_ms: seen_ms,
            ..Outage::default()
        });
        self.store_outage(Some(&Outage {
            ended_ms: None,
            was_agent_down: true,
            ..outage
        }))
    }
}
