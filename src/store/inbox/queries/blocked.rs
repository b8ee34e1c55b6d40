//! The due messages that the head of a destination's queue does not show, because something blocks them.

use rusqlite::{Connection, OptionalExtension, Result, params};

use crate::base::clock::{self, DAY_MS};
use crate::model::reason::markers::WAITS_FOR_FLAG;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::jobs::first_run::WAIT_MAX;
use crate::store::inbox::queue::claim::URGENCIES;
use crate::store::inbox::rules::views::COUNT_MAX;

/// The search for one destination.
pub(crate) struct Blocked<'a> {
    pub(crate) inbox: &'a Connection,
    pub(crate) destination: &'a str,
    pub(crate) now_ms: i64,
    /// A message that was due before this has waited too long.
    pub(crate) late_ms: i64,
}

/// The newest wait of a due message for an earlier one with its ordering key that is not due.
pub(crate) struct InLine {
    /// The inbox row of the first message that waits in that line.
    pub(crate) row: i64,
    /// When the oldest of all such waits began.
    pub(crate) due_ms: i64,
    pub(crate) first_id: String,
    pub(crate) first_key: String,
    pub(crate) first_due_ms: i64,
}

/// The PENDING messages of the destination `?1` with one of these values of `behind`, and a due time
/// in this range. Naming each urgency lets the index serve the range.
fn pending(behind: &str, due: &str) -> String {
    format!(
        "FROM inbox INDEXED BY inbox_due
          WHERE status = 'PENDING' AND destination = ?1 AND behind IN ({behind}) AND urgency IN ({URGENCIES}) AND due_ms {due}"
    )
}

impl Blocked<'_> {
    /// Searches for messages that have waited too long for an earlier one, or will wait over a day.
    ///
    /// An earlier one that is due, HELD, PARKED or held back for its kind has its own alert. One that
    /// waits for the morning blocks only messages that are about as late, and so would wait too. So
    /// would an advertisement behind one that waits for the advertising hours.
    pub(crate) fn by_earlier_message(&self) -> Result<Option<InLine>> {
        let sql = format!(
            "SELECT min(later.id) AS row, min(min(later.due_ms)) OVER () AS due_ms,
                    first.message_id AS first_id, first.dedup_key AS first_key, first.due_ms AS first_due_ms
               FROM (SELECT id, source, ordering_key, class, due_ms {} LIMIT {COUNT_MAX}) AS later CROSS JOIN inbox AS first ON first.id = (
                 SELECT min(id) FROM inbox WHERE source = later.source AND ordering_key = later.ordering_key
                    AND (status = 'PENDING' OR status = 'SENDING' OR status = 'HELD' OR status = 'PARKED'))
              WHERE +first.status = 'PENDING' AND first.due_ms > ?2 AND (later.due_ms < ?3 OR first.due_ms > later.due_ms + {DAY_MS})
                AND ifnull(first.reason, '') NOT GLOB 'QUIET_HOURS:*' AND ifnull(first.reason, '') NOT GLOB 'KIND_WAITS:*'
                AND NOT (ifnull(first.reason, '') GLOB 'WINDOW:*' AND later.class = 'ADVERTISING')
              GROUP BY first.id ORDER BY row DESC LIMIT 1",
            pending("1, 3", "<= ?2")
        );
        self.inbox
            .prepare_cached(&sql)?
            .query_row(
                params![self.destination, self.now_ms, self.late_ms],
                |found| from_row!(found => InLine { row, due_ms, first_id, first_key, first_due_ms }),
            )
            .optional()
    }

    /// Each source that has kept a message waiting too long, with the oldest due time.
    pub(crate) fn by_source(&self) -> Result<Vec<(String, i64)>> {
        let sql = format!(
            "SELECT source, min(due_ms) FROM (SELECT source, due_ms {} LIMIT {COUNT_MAX}) GROUP BY source",
            pending("2, 4", "< ?2")
        );
        self.inbox
            .prepare_cached(&sql)?
            .query_map(params![self.destination, self.late_ms], |row| {
                Ok((row.lossy(0)?, row.lossy(1)?))
            })?
            .collect()
    }

    /// The reason of the oldest message that has waited too long for a job, and when it was due. That
    /// wait moves `due_ms`.
    pub(crate) fn by_job(&self) -> Result<Option<(String, i64)>> {
        let sql = format!(
            "SELECT reason, max(created_at_ms, not_before_ms) AS meant_ms {} AND reason GLOB 'JOB_WAIT:*' AND meant_ms < ?4
                AND reason NOT GLOB '{WAITS_FOR_FLAG}'
              ORDER BY meant_ms LIMIT 1",
            pending("0", "BETWEEN ?2 - 60000 AND ?2 + ?3")
        );
        let values = params![
            self.destination,
            self.now_ms,
            clock::ms(WAIT_MAX),
            self.late_ms
        ];
        self.inbox
            .prepare_cached(&sql)?
            .query_row(values, |row| Ok((row.lossy(0)?, row.lossy(1)?)))
            .optional()
    }
}
