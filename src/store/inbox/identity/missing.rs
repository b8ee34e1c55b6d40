//! The period whose history a restore has lost. Until an operator has accounted for it, any row of
//! a list may have been sent in it.

use jiff::tz::TimeZone;
use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use crate::base::text::format;
use crate::store::inbox::meta_keys::{meta_number, set_meta_json};
use crate::store::inbox::{Fact, Meta, Turn, Witnessed, meta, remove_meta};

/// The advice for a period without `from_ms`.
pub(crate) const UNKNOWN_START: &str = "The start of the missing period is not known. After a revert or a copy, it is the time when the machine's snapshot or the copy was made.";

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(crate) struct MissingPeriod {
    /// The start of the period, or `None` if it is unknown.
    pub(crate) from_ms: Option<i64>,
    pub(crate) until_ms: i64,
}

impl MissingPeriod {
    pub(crate) fn read(inbox: &Connection) -> Result<Option<Self>> {
        Ok(meta(inbox, Meta::MissingPeriod)?
            .map(|json| serde_json::from_str(&json).unwrap_or_default()))
    }

    /// What is missing once a restored or copied inbox is adopted.
    pub(crate) fn after_adopt(inbox: &Connection, now_ms: i64) -> Result<Option<Self>> {
        let earlier = Self::read(inbox)?;
        if Witnessed::read(inbox)?.is_some_and(|witnessed| witnessed.covers_backup) {
            return Ok(earlier);
        }

        let from_ms = meta_number(inbox, Meta::CopiedAt)?;
        let latest = Self {
            from_ms,
            until_ms: now_ms,
        };
        Ok(Self::union(earlier, Some(latest)))
    }

    pub(crate) fn union(one: Option<Self>, other: Option<Self>) -> Option<Self> {
        one.into_iter().chain(other).reduce(|one, other| Self {
            from_ms: one.from_ms.min(other.from_ms),
            until_ms: one.until_ms.max(other.until_ms),
        })
    }

    /// The period as text, such as `from 2026-12-26 03:30 until 2026-12-27 09:12`.
    pub(crate) fn in_words(&self, zone: &TimeZone) -> String {
        let time = |ms| format::date_and_time(ms, zone);
        match self.from_ms {
            Some(from_ms) => format!("from {} until {}", time(from_ms), time(self.until_ms)),
            None => format!("before {}", time(self.until_ms)),
        }
    }
}

pub(crate) fn last_accounted_ms(inbox: &Connection) -> Result<Option<i64>> {
    super::last_time_ms(inbox, Fact::Accounted)
}

/// Stores the time up to which a copied inbox has the history, unless one is stored already.
/// Without `at_ms`, it uses the last heartbeat or ingest.
pub(crate) fn note_copy(inbox: &Connection, at_ms: Option<i64>) -> Result<()> {
    inbox
        .execute(
            "INSERT OR IGNORE INTO meta (key, value)
             SELECT ?1, ifnull(?2, ifnull(max(ms), '')) FROM (SELECT CAST(value AS INTEGER) AS ms FROM meta WHERE key = ?3
                                                              UNION ALL SELECT (SELECT taken_at_ms FROM inbox ORDER BY id DESC))",
            (Meta::CopiedAt, at_ms, Meta::Seen),
        )
        .map(drop)
}

/// Like [`note_copy`], for an inbox that may have run since it was copied, so that its last
/// heartbeat says nothing.
pub(in crate::store::inbox) fn note_copy_of_unknown_age(inbox: &Connection) -> Result<()> {
    inbox
        .execute(
            "INSERT OR IGNORE INTO meta (key, value) VALUES (?1, '')",
            [Meta::CopiedAt],
        )
        .map(drop)
}

impl Turn<'_> {
    pub(crate) fn set_missing_period(&self, period: Option<MissingPeriod>) -> Result<()> {
        match period {
            Some(period) => set_meta_json(self, Meta::MissingPeriod, &period),
            None => remove_meta(self, Meta::MissingPeriod).map(drop),
        }
    }

    /// Records a loss of history whose beginning is unknown. A period that is missing already stays
    /// as it is.
    pub(crate) fn note_missing_history(&self) -> Result<()> {
        let until_now = MissingPeriod {
            from_ms: None,
            until_ms: self.now_ms,
        };
        self.set_missing_period(MissingPeriod::read(self)?.or(Some(until_now)))
    }
}
