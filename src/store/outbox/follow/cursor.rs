//! The cursor: how far a log has been read, and how its next rows are to be treated. It is stored
//! in the mirror, in the commit that copies the rows.

use std::ops::Range;

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::columns::ColumnHistory;
use super::row::integer;
use super::{LogRow, TABLE};
use crate::base::text::format;
use crate::model::reason::ReasonCode;
use crate::store::db;
use crate::store::inbox::doubt::restore::MAY_BE_SENT;

/// An unknown row that is this much older than the last one read belongs to another history, or to
/// somebody else's file.
const OUT_OF_ORDER_MS: i64 = 3_600_000;
/// How long the warning about missed rows is shown.
const MISSED_SHOWN_MS: i64 = 7 * 86_400_000;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Cursor {
    pub(super) last_id: i64,
    pub(super) last_created_ms: i64,
    /// The number of the current reading. It increases at each break in the log's history.
    pub(super) reading: i64,
    pub(super) review: Option<Review>,
    /// The creation times of rows that may have been sent without our record, even if they appear
    /// after the review, as when the application is restored again from a newer copy.
    pub(super) missing_period: Range<i64>,
    pub(super) missed: Missed,
    #[serde(default)]
    pub(super) columns: ColumnHistory,
    /// The latest creation time of a message that was copied during a review.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) reviewed_until_ms: Option<i64>,
}

/// The rules of a read in which an unknown row need not be a new one. It ends when the log has been
/// read to its end.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct Review {
    /// The operator's choice for the rows up to this id.
    pub(super) existing: Option<(Existing, i64)>,
    /// The reason to hold every unknown message.
    pub(super) hold: Option<String>,
    /// Unknown messages that were created before this time are held.
    doubt_before_ms: i64,
    /// A missing id above this one is a row that was deleted unread. `None` if that cannot be
    /// known.
    pub(super) gaps_after: Option<i64>,
}

/// What to do with the rows that a table has when it is added.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Existing {
    /// Never send them, and remember their keys
    Skip,
    /// Put them on hold for review
    Hold,
    /// Send them, because nothing has sent them yet
    Send,
}

/// What to do with a message whose key the mirror does not have.
pub(super) enum Treatment {
    Send,
    Hold(String),
    Skip,
    /// Skip it, because it may have been sent, and its key forgotten since.
    TooOld,
}

/// Rows that were not copied, although no operator had chosen to skip them.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(super) struct Missed {
    deleted: u32,
    /// The first and the last id of the deleted rows.
    deleted_ids: Option<(i64, i64)>,
    too_old: u32,
    at_ms: i64,
}

impl Cursor {
    pub(super) fn new(review: Review) -> Self {
        Self {
            last_id: i64::MIN,
            last_created_ms: 0,
            reading: 0,
            review: Some(review),
            missing_period: 0..0,
            missed: Missed::default(),
            columns: ColumnHistory::default(),
            reviewed_until_ms: None,
        }
    }

    pub(super) fn read(mirror: &Connection) -> rusqlite::Result<Self> {
        let json: String = mirror
            .prepare_cached("SELECT value FROM outbox_meta WHERE key = 'log'")?
            .query_row([], |row| row.get(0))?;
        serde_json::from_str(&json)
            .map_err(|error| db::other(format!("its cursor is unreadable: {error}")))
    }

    pub(super) fn store(&self, mirror: &Connection) -> rusqlite::Result<()> {
        let mut store = mirror
            .prepare_cached("INSERT OR REPLACE INTO outbox_meta (key, value) VALUES ('log', ?1)")?;
        store
            .execute([serde_json::json!(self).to_string()])
            .map(drop)
    }

    /// The review in force, or a new one.
    pub(super) fn review(&mut self) -> &mut Review {
        let doubt_before_ms = self.last_created_ms - OUT_OF_ORDER_MS;
        let gaps_after = Some(self.last_id);
        self.review.get_or_insert(Review {
            doubt_before_ms,
            gaps_after,
            ..Review::default()
        })
    }

    /// Ends the operator's choice for existing rows. The review continues only if it has a hold.
    pub(super) fn pass_existing(&mut self) {
        match &mut self.review {
            Some(review) if review.hold.is_some() => review.existing = None,
            _ => self.review = None,
        }
    }

    /// Begins a review and a new reading, because the rows that follow may be known under other
    /// ids.
    pub(super) fn note_break(&mut self) {
        self.review();
        self.reading += 1;
    }

    /// Moves to `id`. The ids in between belong to rows that were deleted.
    pub(super) fn pass_gap_to(&mut self, id: i64, now_ms: i64) {
        let gaps_after = match &self.review {
            Some(review) => review.gaps_after,
            None => Some(self.last_id),
        };

        if let Some(after) = gaps_after.map(|after| after.max(self.last_id))
            && after < id
        {
            let missed = self.missed.renew(now_ms);
            let count = id.abs_diff(after).try_into().unwrap_or(u32::MAX);
            let first_id = missed.deleted_ids.map_or(after + 1, |(first, _)| first);
            missed.deleted = missed.deleted.saturating_add(count);
            missed.deleted_ids = Some((first_id, id));
        }
        self.last_id = id;
    }
}

/// The current time by SQLite's clock, which also dates the application's rows. It may be wrong.
pub(super) fn application_time_ms(mirror: &Connection) -> rusqlite::Result<i64> {
    mirror
        .prepare_cached("SELECT unixepoch() * 1000")?
        .query_row([], |row| row.get(0))
}

impl Review {
    pub(crate) fn of_existing(choice: Existing, last_id: i64) -> Self {
        Self {
            existing: Some((choice, last_id)),
            ..Self::default()
        }
    }

    /// The review after a mirror was lost. The inbox knows what was sent, but not which rows were
    /// skipped or in doubt before `known_since_ms`.
    pub(crate) fn of_lost_mirror(known_since_ms: i64) -> Self {
        Self {
            doubt_before_ms: known_since_ms,
            gaps_after: Some(0),
            ..Self::default()
        }
    }

    /// Why messages are held after a restore of the agent's state.
    pub(crate) fn restored() -> String {
        MAY_BE_SENT.to_owned()
    }

    /// Decides about a message whose key the mirror does not have.
    pub(super) fn treatment(&self, row: &LogRow, too_old_before_ms: i64) -> Treatment {
        let doubt = |why: &str| Treatment::Hold(ReasonCode::MayBeSent.with(why));
        let created_ms = row.plausible_created_ms();
        let is_too_old = created_ms.is_some_and(|ms| ms < too_old_before_ms);
        // A row without a time counts as new only if the operator has made a choice for it.
        let is_out_of_order =
            created_ms.map_or(self.existing.is_none(), |ms| ms < self.doubt_before_ms);

        match (self.existing.map(|(choice, _)| choice), &self.hold) {
            (Some(Existing::Skip), _) => Treatment::Skip,
            _ if is_too_old
                && integer(&row.not_before_ms).is_none_or(|ms| ms < too_old_before_ms) =>
            {
                Treatment::TooOld
            }
            _ if is_too_old => doubt("its row is older than the retained keys"),
            (_, Some(reason)) => Treatment::Hold(reason.clone()),
            (Some(Existing::Hold), _) => {
                doubt("its row was in the table before the source was added")
            }
            _ if is_out_of_order => {
                doubt("its row is old, and was found when the table was reread")
            }
            (Some(Existing::Send) | None, None) => Treatment::Send,
        }
    }
}

impl Missed {
    pub(super) fn add_too_old(&mut self, now_ms: i64) {
        self.renew(now_ms).too_old += 1;
    }

    fn is_recent(&self, now_ms: i64) -> bool {
        now_ms - self.at_ms < MISSED_SHOWN_MS
    }

    /// Prepares for counting another missed row. Counts that are no longer shown start again.
    fn renew(&mut self, now_ms: i64) -> &mut Self {
        if !self.is_recent(now_ms) {
            *self = Self::default();
        }
        self.at_ms = now_ms;
        self
    }

    pub(super) fn reason(&self, now_ms: i64) -> Option<String> {
        let rows = |count| {
            format::count(
                count,
                &format!("row of {TABLE} was"),
                &format!("rows of {TABLE} were"),
            )
        };

        let mut parts = Vec::new();
        if let Some((first, last)) = self.deleted_ids {
            let ids = if first == last {
                format!("id {first}")
            } else {
                format!("ids from {first} to {last}")
            };
            parts.push(format!(
                "{} deleted before the mirror had a copy ({ids})",
                rows(self.deleted)
            ));
        }
        if self.too_old > 0 {
            parts.push(format!(
                "{} older than the retained keys, and not sent",
                rows(self.too_old)
            ));
        }

        if !self.is_recent(now_ms) || parts.is_empty() {
            return None;
        }
        Some(ReasonCode::RowsMissed.with(parts.join(", and ")))
    }
}
