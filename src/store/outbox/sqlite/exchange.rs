//! The relay's write transaction, called an *exchange*. It marks the last batch of rows PUBLISHED,
//! writes statuses back, and claims the next batch, so that a backlog costs one commit per batch.

use std::time::Instant;

use super::file::OutboxTransaction;
use super::write_back::write_back;
use super::{Durability, OutboxFile, Role, SqliteOutbox, claim, look, owner, pace, requests};
use crate::base::clock;
use crate::model::message::LogPosition;
use crate::store::db::{DbError, dropped_sync};
use crate::store::inbox::StatusChange;
use crate::store::outbox::{Row, Taken};

/// The result of an exchange's transaction.
struct Committed {
    /// The claimed rows.
    rows: Vec<Row>,
    /// The result of [`pace::activity`].
    activity: i64,
    /// Whether an application has committed something that the relay has yet to handle.
    has_news: bool,
    work_began: Instant,
    commit_began: Instant,
}

impl SqliteOutbox {
    /// Runs one exchange, and returns up to `limit` claimed rows.
    pub(super) fn write_back_and_claim(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        limit: u32,
    ) -> Result<Vec<Row>, DbError> {
        let role = self.role;
        let agent = self.agent.clone();
        let known_opt_outs = self.opt_out_log;

        let claims = limit > 0;
        let durability = if claims {
            Durability::Synced
        } else {
            // The relay repeats a write-back that a power cut has undone.
            Durability::Unsynced
        };

        std::thread::sleep(self.pace.pause(clock::mono()));
        let committed = self.with(|file| {
            let tx = begin_write(file, role, durability)?;
            let work_began = clock::mono();
            owner::require(&tx, &agent)?;
            let version = tx.version()?;
            let activity = pace::activity(&tx, role)?;

            write_back(&tx, taken, changes)?;
            let rows = if claims {
                claim::claim(&tx, version, limit)?
            } else {
                Vec::new()
            };

            let has_unclaimed_rows = !claims && look::read(&tx)?.waiting > 0;
            let has_news = has_unclaimed_rows || has_other_news(&tx, role, known_opt_outs)?;

            let commit_began = clock::mono();
            tx.commit()?;
            if claims && role.is_ours() {
                dropped_sync::check(file.connection())?;
            }

            Ok(Committed {
                rows,
                activity,
                has_news,
                work_began,
                commit_began,
            })
        })?;

        self.schedule_next_look(&committed);
        self.record_pace(&committed, changes.len());
        Ok(committed.rows)
    }

    fn schedule_next_look(&mut self, committed: &Committed) {
        let found_rows = !committed.rows.is_empty();
        self.watch.after_commit(found_rows);

        // The watch has just discarded the hints of other commits along with those of this one.
        if committed.has_news {
            self.watch.look_soon();
        }
    }

    fn record_pace(&mut self, committed: &Committed, change_count: usize) {
        let now = clock::mono();
        let batch = committed.rows.len().max(change_count);
        let work = committed.commit_began - committed.work_began;
        let commit = now - committed.commit_began;

        self.pace
            .record(committed.activity, batch, work, commit, now);
    }
}

/// Takes the write lock. In an application's file, the agent leaves SQLite's default in place,
/// which syncs every commit.
pub(super) fn begin_write(
    file: &OutboxFile,
    role: Role,
    durability: Durability,
) -> rusqlite::Result<OutboxTransaction<'_>> {
    if role.is_ours() {
        file.set_durability(durability)?;
    }

    file.write_transaction()
}

/// Whether a request is unanswered, or an opt-out has changed since the last glance.
fn has_other_news(
    tx: &OutboxFile,
    role: Role,
    known_opt_outs: Option<LogPosition>,
) -> rusqlite::Result<bool> {
    Ok(requests::has_unanswered(tx)? || look::end_of_opt_out_log(tx, role) != known_opt_outs)
}

#[cfg(test)]
mod tests;
