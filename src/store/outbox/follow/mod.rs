//! Followed sources. The application appends to its own table `onceward_log`, the *log*. New rows
//! are copied into a *mirror*, an ordinary SQLite outbox in the state directory, and the rest of
//! the agent works with the mirror. `src/engine/relay/follow.rs` runs the copy before each look.
//!
//! A [`Log`] reads one kind of database, and knows nothing of the mirror. `copy.rs` decides what is
//! new, from the mirror's record of every row that it has seen. A *review* is a read in which an
//! unknown row need not be new, as after a restore (`cursor.rs`).
//!
//! # Invariants
//!
//! - **Only the application writes a followed file.** The agent reads it through
//!   `src/store/db/read_only.rs`. Only the agent writes a mirror.
//! - **A followed row is synced before it is copied,** so no power cut takes back a sent row.
//! - **The whole log is copied before a claim,** so no cancellation is overtaken. The relay waits
//!   for `Copied::is_complete`.
//! - **The cursor, the record of each row and its message commit together.**

mod columns;
mod copy;
mod cursor;
mod edits;
pub(crate) mod files;
mod ignored;
mod mirror;
mod pitfalls;
mod row;
mod spellings;
mod sqlite;
mod values;

pub(crate) use self::copy::{Copied, CopyRules, Position};
pub(crate) use self::cursor::{Existing, Review};
pub(crate) use self::edits::Edit;
pub(crate) use self::ignored::disputed_reason;
pub(crate) use self::mirror::{Kinship, Mirror};
pub(crate) use self::row::LogRow;
pub(crate) use self::sqlite::{Description, SqliteLog, TABLE};
use crate::store::db::DbError;

/// The number of rows at or before the cursor that show whether the log is still the one that was
/// read.
const ANCHORS: u32 = 8;

/// Selects some of a table's columns.
pub(crate) type ColumnChoice<'a> = dyn Fn(&[String]) -> Vec<String> + 'a;

/// An application's table of messages and requests. Ids increase in commit order.
pub(crate) trait Log {
    /// Reads up to `limit` rows with ids above `after`, in one snapshot of committed data.
    fn page(&mut self, after: i64, limit: u32) -> Result<Page, DbError> {
        self.page_with(after, limit, &|_| Vec::new())
    }
    /// Like [`Self::page`]. It also reads those of the table's columns that `successors` selects.
    fn page_with(
        &mut self,
        after: i64,
        limit: u32,
        successors: &ColumnChoice<'_>,
    ) -> Result<Page, DbError>;
    /// Reads the rows with these ids that still exist.
    fn rows(&mut self, ids: &[i64]) -> Result<Vec<LogRow>, DbError>;
    /// Returns once no power cut can take back a row that was read.
    fn sync(&mut self) -> Result<(), DbError>;
}

/// One read of the log, with the state of its table.
pub(crate) struct Page {
    /// The last [`ANCHORS`] rows with ids up to `after`.
    pub(crate) anchors: Vec<LogRow>,
    pub(crate) rows: Vec<LogRow>,
    columns: Vec<String>,
    /// The columns that are generated, or have a default.
    filled_columns: Vec<String>,
    /// Whether no row follows.
    pub(crate) is_last: bool,
    /// The highest id that the table has assigned, even if that row is deleted.
    pub(crate) last_assigned_id: i64,
    /// The name of an outbox table in the same database, if it has rows that no agent will read.
    pub(crate) abandoned_outbox: Option<String>,
}
