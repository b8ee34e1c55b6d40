//! The agent's database, `inbox.db`. Only the dispatcher writes to it, in one transaction per
//! [`Turn`].
//!
//! A message is one row of the table `inbox`, from its ingest until retention deletes it. This file
//! opens the database and has the transaction. The folders add the statements, on four floors:
//!
//! 1. **A record and its facts.**
//!    - `meta_keys`, `history`: single values; the audit log, and the facts that actions establish.
//!    - `inspection`: the settings and problems for SQL readers.
//!    - `sources`, `identity`: where messages come from; whose inbox this is, and what a restore lost.
//!    - `record`: one message, and how the messages of one event are linked.
//! 2. **`rules`, which only read.** A write, its dry run and the page ask the same rule.
//! 3. **The writes,** as methods of `Turn`.
//!    - `problems`: alerts, outages and unused input.
//!    - `doubt`: messages that may have been sent.
//!    - `queue`: ingest, scheduling, claims and outcomes.
//!    - `holds`: puts messages on hold.
//!    - `results`: delivery reports, lookups and the state of vendor accounts.
//!    - `actions`: cancel, reschedule, replace and resend.
//!    - `shared`, `destinations`: outboxes that several agents share; where messages go.
//!    - `opt_outs`, `privacy`: the opt-out index; retention and `erase`.
//!    - `lists`, `jobs`, `events`, `logins`: the records of those features.
//! 4. **What is built on those:** `recovery` from restores and copies, and operators' `queries`.
//!
//! Each folder imports only from those before it, and calls no method of a higher floor.
//! `tests/repository/layers.rs` checks that.

pub(crate) mod actions;
pub(crate) mod destinations;
pub(crate) mod doubt;
pub(crate) mod events;
pub(crate) mod history;
pub(crate) mod holds;
pub(crate) mod identity;
pub(crate) mod inspection;
pub(crate) mod jobs;
pub(crate) mod lists;
pub(crate) mod logins;
pub(crate) mod meta_keys;
pub(crate) mod opt_outs;
pub(crate) mod privacy;
pub(crate) mod problems;
pub(crate) mod queries;
pub(crate) mod queue;
pub(crate) mod record;
pub(crate) mod recovery;
pub(crate) mod results;
pub(crate) mod rules;
pub(crate) mod shared;
pub(crate) mod sources;

use std::cell::{Cell, RefCell};
use std::ops::Deref;
use std::path::{Path, PathBuf};

use rusqlite::{Connection, TransactionBehavior, params};

pub use self::destinations::DestinationState;
pub(crate) use self::events::EventWebhookStatus;
pub(crate) use self::history::By;
pub(crate) use self::history::{Did, Fact};
pub(crate) use self::holds::{has_restore_holds, held_for, on_hold};
pub(crate) use self::identity::last_adoption_ms;
pub(crate) use self::identity::witness::machine;
pub(crate) use self::identity::witness::witness_dir;
pub(crate) use self::identity::witness::{Revocation, Witness};
pub(crate) use self::identity::{
    RESTORE_TOKEN, Witnessed, adopted_up_to, predates_adoption, restore_token, restored_backup_ms,
    set_restore_token,
};
pub use self::identity::{agent_id, path, set_agent_id};
pub(crate) use self::identity::{needs_adopt, new_agent_id};
pub(crate) use self::logins::StoredLogin;
pub(crate) use self::meta_keys::Meta;
use self::meta_keys::{meta, remove_meta, set_meta};
pub(crate) use self::privacy::remnants::Erasure;
pub(crate) use self::privacy::retention::forgotten_before_ms;
pub(crate) use self::problems::alerts::{Explained, explained_trouble, trouble_between};
pub(crate) use self::problems::alerts::{NewTrouble, heard};
pub use self::queries::filter::Filter;
pub(crate) use self::queries::line::{ahead, first_in_line};
pub(crate) use self::queries::overview::Load;
pub(crate) use self::queries::overview::{
    DestinationRow, ages, count, deadlines, delivered_on, destinations, ended_on, loads,
    wait_for_clock,
};
pub use self::queue::changes::{StatusChange, changes_after};
pub(crate) use self::queue::changes::{last_changes_of, reason_in_outbox};
pub use self::queue::claim::NextStatus;
pub(crate) use self::queue::counters::taken_over;
pub(crate) use self::queue::due::Waiting;
pub(crate) use self::queue::due::next_due_ms;
pub(crate) use self::queue::due::queue_heads;
pub(crate) use self::queue::ingest::new_message_id;
pub use self::queue::ingest::{Arrival, InitialStatus};
pub(crate) use self::queue::keys::{BINARY_KEY_PREFIX, by_key_after};
pub(crate) use self::queue::lost_keys::has_lost_keys;
pub(crate) use self::queue::moves::Move;
pub(crate) use self::queue::signal::Signal;
pub(crate) use self::record::event_group::other_content;
pub(crate) use self::record::lookup::is_retained;
pub(crate) use self::record::lookup::known_key;
pub(crate) use self::record::lookup::last_change;
pub(crate) use self::record::lookup::last_row;
pub(crate) use self::record::lookup::{has_key, named};
pub(crate) use self::record::{Attempt, AuditEntry, KeptReport};
pub use self::record::{Record, records};
pub(crate) use self::record::{actions, attempts, reports};
pub(crate) use self::recovery::adopt::unfinished;
pub(crate) use self::recovery::copies::mark_as_copy;
pub(crate) use self::results::account::AccountBalance;
pub(crate) use self::results::account::{AccountFacts, AccountState};
pub(crate) use self::results::lookups::LookupFindings;
pub(crate) use self::results::reports::ReportsTaken;
pub(crate) use self::shared::ownership::{
    MAY_BE_SENT, busy, changed_after, could_be_sent, is_sending_from,
};
pub(crate) use self::sources::SourceState;
pub(crate) use self::sources::sources;
pub(crate) use self::sources::{OWN, SourceKind};
use crate::base::kill;
use crate::model::message::{Class, DestinationName, Message};
use crate::model::recipient::Region;
use crate::store::db::boot::{self, LastWrite};
use crate::store::db::migrate::INBOX;
use crate::store::db::wal::{self, RewriteError};
use crate::store::db::{self, DbError, FilePlace, Transaction, Use, from_row};
use crate::store::inbox::rules::holds::other_sources::SourcesWithMessages;

/// The open database.
#[derive(Debug)]
pub struct Inbox {
    path: PathBuf,
    connection: Connection,
    place: FilePlace,
    last: Sequences,
    /// `None` in tests, and until an agent starts.
    witness: Option<Witness>,
    /// A sync of the WAL may have failed, so later commits are not durable until the WAL is
    /// rewritten. See [`wal`].
    wal_in_doubt: bool,
    /// The region of numbers without a country code.
    pub(crate) region: Region,
    sources: SourcesWithMessages,
}

const FILE_REPLACED: &str =
    "the database was replaced while the agent was running. Restart the agent to use the new file";

/// The value of `tally.day` in the rows that hold all-time totals. These totals never decrease.
pub(crate) const EVER: &str = "";

const ADD_TO_TALLY: &str =
    "INSERT INTO tally (day, destination, status, count) VALUES (?1, ?2, ?3, ?4)
                         ON CONFLICT (day, destination, status) DO UPDATE SET count = count + ?4";

/// The sequence numbers of a turn and of its last status change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Sequences {
    turn: i64,
    change: i64,
}

impl Inbox {
    /// Opens an existing inbox for writing, and migrates it to the current format.
    pub fn open(path: &Path) -> Result<Self, DbError> {
        let mut connection = INBOX.open(path, Use::Own)?;
        let last_write =
            boot::record(path).inspect_err(|_| db::skip_checkpoint_on_close(&connection))?;

        let durable = match last_write {
            LastWrite::BeforeThisBoot => {
                let _ = db::try_truncate_wal(&connection); // only frees disk space
                Ok(())
            }
            // The previous process may have ended after a failed sync.
            LastWrite::PossiblyThisBoot => wal::try_make_durable(&mut connection),
        };
        let wal_in_doubt = match durable {
            Ok(()) => false,
            Err(damaged @ RewriteError::Damaged) => return Err(DbError::new(path, damaged.into())),
            Err(RewriteError::Sqlite(_)) => true, // the dispatcher retries before its first turn
        };

        let mut inbox = Self {
            wal_in_doubt,
            ..Self::new(path, connection)?
        };
        INBOX.migrate(&mut inbox.connection, path)?;
        Ok(inbox)
    }

    /// Reads the last turn from `connection`. Call this after the WAL is rewritten, because that
    /// can recover one more committed turn.
    fn new(path: &Path, connection: Connection) -> Result<Self, DbError> {
        let last = connection
            .query_row("SELECT number, change FROM turn", [], |row| {
                Ok(Sequences {
                    turn: row.get("number")?,
                    change: row.get("change")?,
                })
            })
            .map_err(|error| DbError::new(path, error))?;

        Ok(Self {
            path: path.to_owned(),
            connection,
            place: FilePlace::of(path),
            last,
            witness: None,
            wal_in_doubt: false,
            region: Region::default(),
            sources: SourcesWithMessages::default(),
        })
    }

    /// Makes the next reconnect verify and rewrite the WAL. Call this after a failed write that may
    /// have left a hole in it.
    pub(crate) fn distrust_wal(&mut self) {
        self.wal_in_doubt = true;
    }

    /// Reopens the file. Succeeds only if all of its commits are durable.
    pub(crate) fn reconnect(&mut self) -> Result<(), DbError> {
        let mut connection = INBOX.open(&self.path, Use::Own)?;
        if self.wal_in_doubt
            && let Err(error) = wal::make_durable(&mut connection)
        {
            // If the old connection closes last, it must not checkpoint this WAL.
            db::skip_checkpoint_on_close(&self.connection);
            return Err(DbError::new(&self.path, error.into()));
        }

        // The file may be one turn ahead, if a commit that reported an error took effect.
        let reopened = Self::new(&self.path, connection)?;
        let expected_turns = self.last.turn..=self.last.turn + 1;
        if !expected_turns.contains(&reopened.last.turn) {
            return Err(DbError::unusable(&self.path, FILE_REPLACED));
        }

        *self = Self {
            witness: self.witness.take(),
            region: self.region,
            ..reopened
        };
        Ok(())
    }

    /// Opens an existing inbox for reading.
    pub fn open_reader(path: &Path) -> Result<Connection, DbError> {
        INBOX.open(path, Use::Reading)
    }

    /// Opens a reader inside a running agent. Fails if the file has been replaced, because closing
    /// a connection to the new file would release the agent's locks on the `-shm` file, which the
    /// old and new files share.
    pub(crate) fn reopen_reader(path: &Path, place: &FilePlace) -> Result<Connection, DbError> {
        place.check().map_err(|why| DbError::unusable(path, why))?;
        Self::open_reader(path)
    }

    /// Begins a turn. `day` is the local date under which results are tallied.
    pub fn begin(&mut self, now_ms: i64, day: &str) -> rusqlite::Result<Turn<'_>> {
        let changes_before = self.connection.total_changes();
        let tx = Transaction::begin(&self.connection, TransactionBehavior::Immediate)?;
        let next = Sequences {
            turn: self.last.turn + 1,
            ..self.last
        };

        Ok(Turn {
            tx,
            now_ms,
            day: day.to_owned(),
            next: Cell::new(next),
            last: &mut self.last,
            witness: self.witness.as_ref(),
            tally_deltas: RefCell::default(),
            signals: RefCell::default(),
            changes_before,
            has_run_alone: Cell::new(false),
            region: self.region,
            sources: &self.sources,
        })
    }

    /// Fails if the file was moved, replaced or deleted since it was opened.
    pub fn check_place(&self) -> Result<(), String> {
        self.place.check()
    }

    /// The number of the last committed turn.
    pub fn last_turn(&self) -> i64 {
        self.last.turn
    }

    /// The path of `inbox.db`.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// One transaction of the dispatcher. It rolls back if dropped without a commit.
pub struct Turn<'a> {
    tx: Transaction<'a>,
    /// The time of this turn, UTC milliseconds.
    pub now_ms: i64,
    day: String,
    /// The sequence numbers that the commit will store.
    next: Cell<Sequences>,
    /// Those of the last commit.
    last: &'a mut Sequences,
    witness: Option<&'a Witness>,
    /// Added to `tally` at the commit. Negative when a message leaves a finished status.
    tally_deltas: RefCell<Vec<(DestinationName, &'static str, i64)>>,
    signals: RefCell<Vec<(DestinationName, Signal)>>,
    /// SQLite's count of changed rows when the turn began.
    changes_before: u64,
    /// Whether [`Turn::alone`] has run. Its work may have changed the schema, which that count omits.
    has_run_alone: Cell<bool>,
    region: Region,
    sources: &'a SourcesWithMessages,
}

impl Deref for Turn<'_> {
    type Target = Connection;
    fn deref(&self) -> &Connection {
        &self.tx
    }
}

impl Turn<'_> {
    /// The number of this turn.
    pub fn number(&self) -> i64 {
        self.next.get().turn
    }

    /// Whether this turn has a status change to write back.
    pub fn has_changes(&self) -> bool {
        self.next.get().change > self.last.change
    }

    /// Forces a real commit, to test that the file is writable.
    pub fn prove(&self) -> rusqlite::Result<()> {
        self.execute("UPDATE turn SET number = number", [])?;
        Ok(())
    }

    /// Runs `work` so that its failure does not roll back the rest of the turn.
    ///
    /// The turn's first write needs no savepoint for that. Inside one, SQLite keeps a copy of each
    /// changed page in a list, and walks that list after every statement.
    pub fn alone<T>(&self, work: impl FnOnce(&Self) -> rusqlite::Result<T>) -> rusqlite::Result<T> {
        let needs_savepoint = self.has_run_alone.replace(true) || self.has_written();
        if needs_savepoint {
            self.prepare_cached("SAVEPOINT one")?.execute([])?;
        }
        let signals_before = self.signals.borrow().len();
        let tallies_before = self.tally_deltas.borrow().clone();

        let done = work(self);
        if let Err(error) = &done {
            if db::is_about_the_file(error) {
                return done; // the whole turn fails
            }
            // `RAISE(ROLLBACK)` has undone the earlier writes too, and later ones would each commit alone.
            if needs_savepoint && self.is_autocommit() {
                let code = rusqlite::ffi::Error::new(rusqlite::ffi::SQLITE_ABORT_ROLLBACK);
                return Err(rusqlite::Error::SqliteFailure(
                    code,
                    Some(error.to_string()),
                ));
            }

            if needs_savepoint {
                self.prepare_cached("ROLLBACK TO one")?.execute([])?;
            } else {
                self.tx.restart()?;
            }
            self.signals.borrow_mut().truncate(signals_before);
            self.tally_deltas.replace(tallies_before);
        }

        if needs_savepoint {
            self.prepare_cached("RELEASE one")?.execute([])?;
        }
        done
    }

    fn has_written(&self) -> bool {
        self.tx.total_changes() != self.changes_before
    }

    /// Stores the tallies and sequence numbers, commits and syncs. An empty turn skips the disk.
    pub fn commit(self) -> rusqlite::Result<()> {
        if !self.has_written() {
            return self.tx.rollback();
        }
        self.store_tallies()?;

        // Updating the witness before `adopt` would make a copy look like the original.
        let witness = match self.witness {
            Some(witness) if matches!(needs_adopt(&self.tx), Ok(None)) => Some(witness),
            _ => None,
        };

        // The file must have the turn that this process committed last.
        let next = self.next.get();
        let updated = self
            .tx
            .prepare_cached(
                "UPDATE turn SET number = ?1, checked = ?1, change = ?2 WHERE number = ?3",
            )?
            .execute([next.turn, next.change, self.last.turn])?;
        if updated != 1 {
            return Err(db::other(FILE_REPLACED));
        }

        kill::point("turn-before-commit").map_err(|_| db::simulated_disk_full())?;
        self.tx.commit()?;
        kill::point("turn-commit-lies").map_err(|_| db::simulated_disk_full())?;
        db::dropped_sync::check(&self.tx)?;

        *self.last = next;
        if let Some(witness) = witness {
            witness.saw(next.turn);
        }
        Ok(())
    }

    /// Adds this turn's results to the *tally*, the table of daily counts by status.
    fn store_tallies(&self) -> rusqlite::Result<()> {
        for (destination, status, count) in self.tally_deltas.take() {
            let mut add = self.tx.prepare_cached(ADD_TO_TALLY)?;
            add.execute(params![self.day, destination, status, count])?;
            if count > 0 {
                add.execute(params![EVER, destination, status, count])?;
            }
        }
        Ok(())
    }

    /// Allocates a change number. The relay writes changes back in this order.
    pub(crate) fn next_change(&self) -> i64 {
        let mut next = self.next.get();
        next.change += 1;
        self.next.set(next);
        next.change
    }

    /// Notes a change of the tally. Gains and losses stay apart, because only gains enter the
    /// all-time totals.
    pub(in crate::store::inbox) fn count(
        &self,
        destination: &DestinationName,
        status: &'static str,
        delta: i64,
    ) {
        let mut tally_deltas = self.tally_deltas.borrow_mut();
        let is_same = |(name, known, count): &&mut (DestinationName, &str, i64)| {
            name == destination && *known == status && (*count > 0) == (delta > 0)
        };
        match tally_deltas.iter_mut().find(is_same) {
            Some((.., count)) => *count += delta,
            None => tally_deltas.push((destination.clone(), status, delta)),
        }
    }
}

/// Whether an administrator has granted the group read access to `inbox.db`. The file's mode is the
/// only record of that.
pub(crate) fn is_readable_by_group(state_dir: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt;
    std::fs::metadata(path(state_dir)).is_ok_and(|file| file.permissions().mode() & 0o040 != 0)
}

/// The columns that [`message`] reads.
const MESSAGE: &str =
    "message_id, dedup_key, kind, destination, recipient, payload, ordering_key, priority, not_before_ms,
                       expires_at_ms, created_at_ms, traceparent, class";

fn message(row: &db::NamedRow<'_>) -> rusqlite::Result<Message> {
    let class = Class::parse(&row.lossy::<String>("class")?).unwrap_or(Class::Transactional);
    from_row!(row => Message {
        message_id, dedup_key, kind, class: class, destination, recipient, payload, ordering_key, priority, not_before_ms,
        expires_at_ms, created_at_ms, traceparent
    })
}

#[cfg(test)]
pub(crate) mod tests;
