//! The inbox's part of `adopt`: imports the state of outbox rows, and holds the waiting messages.

use std::cmp::Ordering;

use rusqlite::{Connection, params};

use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::reason::Holds;
use crate::model::revision::{Edit, Revision};
use crate::store::inbox::doubt::trace;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::record::doubt::{self, Cause};
use crate::store::inbox::record::{event_group, list_keys};
use crate::store::inbox::{
    Arrival, By, Fact, InitialStatus, Record, Turn, is_retained, known_key, named, records,
};

/// An outbox row, as `adopt` reads it.
pub(crate) struct AdoptedRow {
    pub(crate) message: Message,
    pub(crate) state: RowState,
    /// The row is from the backup, so any send after the backup was made used the same message id.
    pub(crate) is_from_backup: bool,
    /// `None` if the agent has never changed the row, or if a release before 0.4.0 has.
    pub(crate) revision: Option<Revision>,
    /// Its route has `on_conflict = "keep_first"`.
    pub(crate) keeps_first: bool,
}

/// The state that an outbox row shows.
pub(crate) enum RowState {
    /// The row has a result, with its reason.
    Ended(Status, Option<String>),
    /// An update of its list has cancelled it, and another may bring it back.
    Removed,
    /// The row has no result. `holds` lists its holds, and names its invalid column if it has one.
    Open { is_ingested: bool, holds: String },
}

/// How much `adopt` can rely on the inbox's record of the rows of one outbox.
#[derive(Clone, Copy)]
pub(crate) struct Knowledge {
    /// The inbox has the latest state of each message that it contains, except those in doubt.
    pub(crate) is_current: bool,
    /// A row created after this time was never sent if it is neither marked as ingested nor in the
    /// inbox.
    pub(crate) complete_after_ms: Option<i64>,
}

/// The next PENDING, HELD and PARKED rows after `after`, of one source or of all.
pub(crate) fn unfinished(
    inbox: &Connection,
    source: Option<&str>,
    after: i64,
    limit: u32,
) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE id > ?1 AND status IN ('PENDING', 'PARKED', 'HELD') AND source = coalesce(?2, source)
              ORDER BY id LIMIT ?3",
        )?
        .query_map(params![after, source, limit], |row| row.get(0))?
        .collect()
}

/// Whether both are one row of a list, which an update has changed.
fn has_other_content(ours: &Message, theirs: &Message) -> bool {
    list_keys::is_same_row(&ours.dedup_key, &ours.message_id, &theirs.message_id)
        && (&theirs.payload, theirs.class, theirs.expires_at_ms)
            != (&ours.payload, ours.class, ours.expires_at_ms)
}

impl Turn<'_> {
    /// Imports an outbox row's key, result, changes, holds and erasure. Returns the id that the row
    /// must get, so that the relay finds it.
    pub(crate) fn adopt_row(
        &self,
        source: &str,
        row: &AdoptedRow,
        knowledge: Knowledge,
        by: &By,
    ) -> rusqlite::Result<Option<MessageId>> {
        let key = &row.message.dedup_key;
        let row_id = &row.message.message_id;
        let known_id = known_key(self, source, key)?.map(|known| known.id);
        let known = records(self, known_id.as_slice())?.pop();

        // Prepare a known message for the row's result.
        let initial = match &row.state {
            RowState::Ended(status, reason) => {
                if let Some(removed) = known.as_ref().filter(|record| record.may_return()) {
                    // The row can be from before an operator settled it as not sent.
                    if Fact::WasUnknown.is_true_of(self, removed.message.message_id.as_str())? {
                        self.keep_removal(&removed.message.message_id)?;
                    }
                    self.undo_removal(removed)?;
                }
                // The result belongs to the row's text.
                if let Some(record) = known
                    .as_ref()
                    .filter(|record| record.status.is_waiting() || record.may_return())
                    && fingerprint::of_wiped(&row.message.recipient, &row.message.payload).is_none()
                    && has_other_content(&record.message, &row.message)
                {
                    self.take_content(record.id, &row.message)?;
                }
                InitialStatus::Ended(*status, reason.clone())
            }
            RowState::Removed | RowState::Open { .. } => InitialStatus::Wait,
        };

        // Ingest the row. For a known key, that finds the existing message.
        let last_known = self.last_row()?;
        let arrival = Arrival {
            message: row.message.clone(),
            initial,
        };
        let first = if row.keeps_first {
            self.keep_first(source, &arrival)?
        } else {
            None
        };
        let is_ingested = !matches!(
            row.state,
            RowState::Open {
                is_ingested: false,
                ..
            }
        );
        let message_id = match first {
            Some(message_id) => message_id,
            // Such a row has its holds in its reason.
            None if is_ingested => self.ingest(source, &arrival, None)?,
            None => self.admit(source, &arrival, None, row.keeps_first, None)?,
        };
        let Some(record) = records(self, &named(self, message_id.as_str(), None)?)?.pop() else {
            return Ok(None);
        };

        // Import the row's changes, and hold the message or put it in doubt.
        let id = record.id;
        let is_new = record.id > last_known;
        let has_news = is_ingested && self.adopt_changes(&record, row, is_new)?;
        let is_current = knowledge.is_current && !is_new && !has_news && record.doubt.is_none();
        match &row.state {
            RowState::Open { .. } | RowState::Removed if is_current => {}
            RowState::Open { holds, .. } => {
                let may_be_sent = is_ingested
                    || knowledge
                        .complete_after_ms
                        .is_none_or(|ms| row.message.created_at_ms <= ms)
                    || Holds::parse(Some(holds))
                        .iter()
                        .any(|hold| hold.code.implies_doubt())
                    || key.starts_with(list_keys::PREFIX) && MissingPeriod::read(self)?.is_some();

                // Add only new kinds of hold, because the inbox's own reasons are at least as
                // detailed.
                let new_holds = Holds::parse(Some(holds)).only(|code| !record.holds().has(code));
                self.add_holds(id, &new_holds)?;
                self.hold_for_restore(id, may_be_sent)?;

                // The row may repeat an insert that the restore lost, and that was sent under
                // another id.
                if is_new
                    && !is_ingested
                    && !row.is_from_backup
                    && trace::may_differ_from_lost_id(row_id)
                {
                    self.lose_trace(id)?;
                }
            }
            RowState::Removed => self.hold_for_restore(id, true)?,
            RowState::Ended(..) => {
                if !is_current {
                    self.add_doubt(id, Cause::Restore)?;
                }
                self.adopt_erasure(id, &row.message, by)?;
            }
        }

        if is_new && is_ingested {
            self.hold_twins_of(&record)?;
        }

        // Decide whether the row needs the message's id. A result that is not final can still turn
        // out to be wrong, so its row must follow the message.
        let is_final = match row.state {
            RowState::Ended(Status::Sent, _) => true,
            RowState::Ended(Status::Failed, _) => record.status != Status::Sent,
            _ => false,
        };
        let is_found =
            message_id == *row_id || known.is_some_and(|known| known.message.message_id == *row_id);
        if !is_ingested || is_final || is_found {
            return Ok(None);
        }
        if !is_retained(self, row_id.as_str())? {
            self.link_ids(&message_id, row_id)?;
        }
        Ok(Some(message_id))
    }

    /// Takes the time, the content or the removal of a row that is newer than its message. Returns
    /// whether the row had anything new.
    fn adopt_changes(
        &self,
        record: &Record,
        row: &AdoptedRow,
        is_new: bool,
    ) -> rusqlite::Result<bool> {
        // A row in ERROR can have the revision of a copy that was settled and removed.
        let is_removal = matches!(row.state, RowState::Removed)
            || row.revision.as_ref().is_some_and(Revision::is_removal);
        let is_removed = match row.state {
            _ if is_removal && matches!(record.status, Status::Sending | Status::Error) => {
                let is_known = row
                    .revision
                    .as_ref()
                    .is_some_and(|of_row| self.revision(record.id).is_ok_and(|own| own >= *of_row));
                if !is_known {
                    self.keep_removal(&record.message.message_id)?;
                }
                return Ok(false);
            }
            RowState::Ended(..) => return Ok(false),
            _ if !record.status.is_waiting() && !record.may_return() => return Ok(false),
            RowState::Removed => true,
            RowState::Open { .. } => false,
        };

        // Order the row against the message. `Greater` means that the row is newer, and `None` is a
        // fork.
        let id = record.id;
        let ours = &record.message;
        let theirs = &row.message;
        let revision = self.revision(record.id)?;
        let has_time = row.revision.is_some() || theirs.not_before_ms > theirs.created_at_ms;
        let has_other_time = has_time && theirs.not_before_ms != ours.not_before_ms;
        let has_other_content = has_other_content(ours, theirs);
        let order = match &row.revision {
            Some(_) if is_new => Some(Ordering::Greater),
            Some(of_row) => of_row.partial_cmp(&revision),
            None if !has_other_time && !has_other_content && is_removed == record.may_return() => {
                Some(Ordering::Equal)
            }
            None if !revision.has_changed_row() => Some(Ordering::Greater),
            None if is_removed || revision.has(Edit::Earlier) => None,
            // The change has not been written back.
            None => Some(Ordering::Less),
        };
        if order.is_some_and(Ordering::is_le) {
            return Ok(false);
        }

        // In a fork, a row that has survived is the likelier to be newer. The message is held
        // either way.
        if order.is_some() || !is_removed && (record.may_return() || !row.is_from_backup) {
            self.undo_removal(record)?;
            if has_other_content {
                self.take_content(id, theirs)?;
            } else if has_other_time {
                self.keep_marks(id)?;
            }
            if has_other_time {
                self.set_send_time(id, theirs.not_before_ms)?;
            }
        }

        if order.is_none() {
            let unknown = || Revision::default().after(Edit::Earlier);
            let of_row = row.revision.clone().unwrap_or_else(unknown);
            self.settle_fork(id, &revision.merged(&of_row))?;
            return Ok(true);
        }

        if is_removed {
            for record in &records(self, &[id])? {
                self.mark_removed(record)?;
            }
            self.remove_restore_doubt(Some(id))?;
        }
        if let Some(revision) = &row.revision {
            self.set_revision(id, revision)?;
        }
        Ok(true)
    }

    fn take_content(&self, id: i64, row: &Message) -> rusqlite::Result<()> {
        self.keep_marks(id)?;
        self.set_content(id, row.class.as_str(), &row.payload, row.expires_at_ms)
    }

    /// Runs `ingest` for a row that a mirror has put in doubt, and records what `adopt` would have
    /// recorded for it.
    pub(crate) fn adopt_late(
        &self,
        ingest: impl FnOnce() -> rusqlite::Result<MessageId>,
    ) -> rusqlite::Result<MessageId> {
        let last_known = self.last_row()?;
        let message_id = ingest()?;

        let id = self.last_row()?;
        if id > last_known {
            self.note_lost_history()?;
            // The application may have been restored too, and have inserted the event again.
            if doubt::generated_at_ms(&message_id).is_some() {
                self.lose_trace(id)?;
            }
            self.recover_copies_of(id)?;
        }
        Ok(message_id)
    }

    /// If an outbox row is wiped, erases the event's messages to that recipient, because the
    /// restore may have lost an `erase`.
    fn adopt_erasure(&self, id: i64, row: &Message, by: &By) -> rusqlite::Result<()> {
        if fingerprint::of_wiped(&row.recipient, &row.payload).is_none() {
            return Ok(());
        }
        let Some(record) = records(self, &[id])?.pop().filter(|record| !record.wiped) else {
            return Ok(());
        };

        for member in event_group::members(self, &record.source, &record.message.dedup_key)? {
            if member.message.recipient == record.message.recipient {
                self.erase(member.id, by)?;
            }
        }
        Ok(())
    }

    /// Applies the stored reports to every message in doubt, and rebuilds the copies that they
    /// name.
    pub(crate) fn settle_by_stored_reports(&self) -> rusqlite::Result<()> {
        let mut after = 0;
        while let Some(id) = self.next_in_doubt(after)? {
            self.apply_reports(id)?;
            self.recover_copies_of(id)?;
            after = id;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
