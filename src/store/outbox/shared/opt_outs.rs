//! Applies a shared outbox's opt-out log to `suppress` in `outbox.db`.
//! `src/engine/relay/shared/opt_outs.rs` has the other direction.
//!
//! The log holds opt-outs and their removals, in commit order. Each agent applies it page by page,
//! and stores its cursor in `outbox_meta` in the same transaction. The cursor is valid for one
//! *epoch*, which ends whenever the database may have lost commits. In a new epoch, the agent reads
//! the log from its beginning.
//!
//! An agent reads the log at each poll of the outbox, and before it sends a newly claimed message.
//!
//! # Invariants
//!
//! - **A removal lifts no opt-out that is newer than itself.** Such an opt-out is *renewed*: this
//!   agent publishes it again, for the agents that have applied the removal.
//! - **The stored cursor does not advance while a renewed opt-out is unpublished,** so the agent
//!   finds that opt-out again after a restart.

use std::collections::{BTreeMap, HashSet};
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};

use rusqlite::{Connection, OptionalExtension, TransactionBehavior};

use super::{OptOutChange, SharedStore};
use crate::config::AgentSettings;
use crate::model::recipient::{self, Region};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::{DbError, Use, dropped_sync};
use crate::store::inbox::opt_outs::{Identity, OptOutRow};
use crate::store::inbox::{self, Inbox};
use crate::store::outbox::suppress::rows;
use crate::store::outbox::suppress::search::Matches;

/// A trigger that updates an opt-out's time when it is inserted again, so that an earlier removal
/// that arrives late does not lift it.
///
/// It also replaces a stored time that is too large to be in milliseconds, because no removal could
/// lift that opt-out. It does not use the local clock, which may be wrong. It accepts times in
/// seconds, which applications may write, and avoids `iif`, which their SQLite may lack.
const RENEW_ON_INSERT: &str = "
    CREATE TRIGGER IF NOT EXISTS suppress_renew BEFORE INSERT ON suppress
    BEGIN
      UPDATE suppress SET at_ms = NEW.at_ms
       WHERE (recipient, destination, channel, class) = (NEW.recipient, NEW.destination, NEW.channel, NEW.class)
         AND NEW.at_ms IS NOT NULL
         AND (at_ms >= 1e13 OR CASE WHEN at_ms < 1e11 THEN at_ms * 1000 ELSE at_ms END
                               < CASE WHEN NEW.at_ms < 1e11 THEN NEW.at_ms * 1000 ELSE NEW.at_ms END);
    END";

/// Opens this agent's `outbox.db`, and installs [`RENEW_ON_INSERT`], so that inserting an existing
/// opt-out again updates its time.
pub(crate) fn open_for_sharing(path: &Path) -> Result<Connection, DbError> {
    let outbox = OUTBOX.open(path, Use::Own)?;
    outbox
        .execute_batch(RENEW_ON_INSERT)
        .map_err(|error| DbError::new(path, error))?;
    Ok(outbox)
}

/// The warning for opt-outs that a shared outbox cannot store.
pub(crate) fn stay_local(count: usize) -> String {
    format!(
        "Opt-outs that apply only on this server, because the shared database's encoding cannot store their recipients: {count}. \
         Add them on each server."
    )
}

/// Keeps this agent's `suppress` table up to date with one shared outbox's opt-out log.
pub(crate) struct OptOutReplica {
    /// The key of the cursor in `outbox_meta`.
    cursor_key: String,
    outbox: PathBuf,
    /// The path of `inbox.db`. Its opt-out index is used to find the rows of `suppress` that a
    /// removal deletes.
    inbox: Option<PathBuf>,
    region: Region,
    /// The current epoch: a value that changes whenever the database may have lost commits.
    epoch: String,
    /// The position of the last log entry applied in the current `epoch`. `None` until it is known.
    position: Option<i64>,
    /// Hashes of the opt-outs that came from the log, so that they are not published again.
    received: HashSet<u64>,
    hasher: RandomState,
    /// Local opt-outs that are newer than a removal in the log, and must therefore be published
    /// again. Until then, the stored cursor stays before that removal.
    renewed: BTreeMap<Identity, OptOutRow>,
}

impl OptOutReplica {
    pub(crate) fn new(source: &str, outbox: PathBuf) -> Self {
        Self {
            cursor_key: format!("opt_outs of {source}"),
            outbox,
            inbox: None,
            region: Region::KOREA,
            epoch: String::new(),
            position: None,
            received: HashSet::new(),
            hasher: RandomState::new(),
            renewed: BTreeMap::new(),
        }
    }

    /// Makes removals find their rows through the agent's opt-out index, and in its region.
    pub(crate) fn use_index(&mut self, agent: &AgentSettings) {
        self.region = agent.region;
        self.inbox = Some(inbox::path(&agent.state_dir));
    }

    pub(crate) fn epoch(&self) -> &str {
        &self.epoch
    }

    pub(crate) fn enter_epoch(&mut self, epoch: String) {
        if epoch != self.epoch {
            self.epoch = epoch;
            self.position = None;
            self.forget_received();
            self.renewed.clear();
        }
    }

    pub(crate) fn has_received(&self, opt_out: &Identity) -> bool {
        self.received.contains(&self.hasher.hash_one(opt_out))
    }

    pub(crate) fn forget_received(&mut self) {
        self.received = HashSet::new();
    }

    /// Publishes the opt-outs in `renewed`. Returns false if another transaction blocks the write.
    pub(crate) fn publish_renewed(&mut self, store: &mut dyn SharedStore) -> Result<bool, DbError> {
        let rows: Vec<OptOutRow> = self.renewed.values().cloned().collect();
        if !rows.is_empty() && !store.publish_opt_outs(&rows)? {
            return Ok(false);
        }

        self.renewed.clear();
        Ok(true)
    }

    /// Applies the log up to the position `end` at least. Idempotent.
    pub(crate) fn follow(&mut self, store: &mut dyn SharedStore, end: i64) -> Result<(), DbError> {
        if self.position.unwrap_or(0) >= end {
            return Ok(());
        }

        let path = self.outbox.clone();
        let failed = |error| DbError::new(&path, error);
        let mut outbox = open_for_sharing(&path)?;
        let inbox = self.inbox.as_deref().map(Inbox::open_reader).transpose()?;
        let mut position = match self.position {
            Some(position) => position,
            None => self.stored_position(&outbox).map_err(failed)?,
        };

        while position < end {
            let changes = store.opt_outs_after(position)?;
            let Some(last) = changes.last() else { break };
            position = last.position;
            self.apply(&mut outbox, inbox.as_ref(), &changes, position)
                .map_err(failed)?;
        }

        self.position = Some(position);
        Ok(())
    }

    /// The position in the stored cursor, or 0 if there is no cursor for the current epoch.
    fn stored_position(&self, outbox: &Connection) -> rusqlite::Result<i64> {
        let cursor: Option<String> = outbox
            .query_row(
                "SELECT value FROM outbox_meta WHERE key = ?1",
                [&self.cursor_key],
                |row| row.get(0),
            )
            .optional()?;

        let in_this_epoch = |cursor: String| {
            cursor
                .strip_prefix(&self.epoch)?
                .strip_prefix(' ')?
                .parse()
                .ok()
        };
        Ok(cursor.and_then(in_this_epoch).unwrap_or(0))
    }

    /// Applies `changes` in one transaction, so that no message is sent between a removal and the
    /// opt-out that follows it.
    fn apply(
        &mut self,
        outbox: &mut Connection,
        inbox: Option<&Connection>,
        changes: &[OptOutChange],
        position: i64,
    ) -> rusqlite::Result<()> {
        let removed: Vec<&str> = changes
            .iter()
            .filter(|change| change.is_removal)
            .map(|change| &*change.recipient)
            .collect();
        let mut matches = Matches::of_recipients(outbox, inbox, self.region, &removed)?;

        let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
        for change in changes {
            if change.is_removal {
                for lifted in matches.delete(&tx, &change.recipient, &change.scope, change.at_ms)? {
                    self.received.remove(&self.hasher.hash_one(&lifted));
                    self.renewed.remove(&lifted);
                }

                let newer = matches.exact(&change.recipient, &change.scope);
                self.renewed
                    .extend(newer.into_iter().map(|row| (row.identity.clone(), row)));
            } else {
                let row = self.local_row(&tx, change)?;
                rows::insert(&tx, &row)?;
                self.received.insert(self.hasher.hash_one(&row.identity));
                self.renewed.remove(&row.identity);
                matches.add(row);
            }
        }

        if self.renewed.is_empty() {
            let cursor = format!("{} {position}", self.epoch);
            tx.execute(
                "INSERT OR REPLACE INTO outbox_meta VALUES (?1, ?2)",
                [&self.cursor_key, &cursor],
            )?;
        }
        tx.commit()?;
        dropped_sync::check(outbox)
    }

    /// The row of `suppress` for an opt-out from the log, normally with a normalized recipient.
    fn local_row(&self, outbox: &Connection, change: &OptOutChange) -> rusqlite::Result<OptOutRow> {
        let row = |text| OptOutRow::new(text, &change.scope, change.note.as_deref(), change.at_ms);
        let verbatim = row(&change.recipient);
        let stored = recipient::stored_form(&change.recipient, self.region);

        // If an application wrote the row, keep its spelling: the application's DELETE would miss a
        // normalized copy. Also keep a blank recipient as it is, because the table refuses an empty
        // one. `onceward check` reports such rows.
        let keeps_spelling = stored.is_empty() || rows::exists(outbox, &verbatim.identity)?;
        Ok(if keeps_spelling {
            verbatim
        } else {
            row(&stored)
        })
    }
}
