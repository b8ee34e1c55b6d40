//! Merges the messages of a replaced inbox (`theirs`, attached as `replaced`) into a restored one
//! (`ours`). Either can be stale.
//!
//! Each replaced message is looked up by its source and key. If the restored inbox lacks it, it is
//! added. If the key has other content there, it becomes a key conflict. Otherwise the two copies
//! are compared, and the winner's state is kept under the id that the restored outbox knows.
//!
//! The merge creates the table `replaced.merged`, which maps old row and message ids to new ones,
//! for merging the other tables.
//!
//! # Invariants
//!
//! - **A possible send, a cancellation and an erasure beat waiting.** Between two copies that wait,
//!   or that a list has removed, the `Revision` decides.
//! - **The order of several merges makes no difference to what may be sent.**

mod erasures;
#[cfg(test)]
mod rule_tests;
#[cfg(test)]
mod tests;

use std::cmp::Ordering;
use std::path::Path;

use rusqlite::{OptionalExtension, params};

use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{self, Holds, ReasonCode};
use crate::model::reports::Delivery;
use crate::model::revision::Revision;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::record::lookup::fingerprint_of;
use crate::store::inbox::record::relation::{Role, conflict_key};
use crate::store::inbox::shared::hand_back::IS_NO_TOMBSTONE;
use crate::store::inbox::sources::IS_SHARED;
use crate::store::inbox::{Inbox, Meta, Turn, known_key, new_message_id, set_meta};

/// How far the merge can rely on the replaced inbox.
#[derive(Clone, Copy)]
pub(crate) struct Trust {
    /// The replaced inbox is intact, and the witness confirms that it is the last one written on
    /// this machine.
    pub(crate) is_confirmed: bool,
    /// Both files belong to one agent, so one is an earlier state of the other.
    pub(crate) is_same_agent: bool,
    /// The replaced inbox is confirmed, and is a later state of the backup.
    pub(crate) continues_backup: bool,
    /// The replaced inbox was restored from the same final backup, and still waits for `adopt`.
    pub(crate) is_same_move: bool,
}

/// One file's copy of a message.
struct Stored {
    id: i64,
    message_id: MessageId,
    source: String,
    dedup_key: String,
    status: Status,
    reason: Option<String>,
    delivery: Option<String>,
    destination: Option<String>,
    vendor_ref: Option<String>,
    updated_at_ms: i64,
    is_wiped: bool,
    has_ordering_key: bool,
    revision: Revision,
    /// What a real change alters, apart from holds.
    substance: String,
    role: Option<String>,
    parent: Option<String>,
    /// The other mutable columns, concatenated for comparison.
    rest: String,
    doubt: Option<String>,
}

impl Stored {
    fn select(schema: &str, condition: &str) -> String {
        format!(
            "SELECT id, message_id, source, dedup_key, status, reason, delivery, updated_at_ms, fingerprint IS NOT NULL AS is_wiped,
                    ordering_key IS NOT NULL AS has_ordering_key, revision, role, parent, destination, vendor_ref,
                    concat_ws(' ', status = 'CANCELLED', iif(not_before_ms > created_at_ms, not_before_ms, 0), class, payload) AS substance,
                    concat_ws(' ', destination, not_before_ms, due_ms, attempts, vendor_ref, limit_state) AS rest,
                    (SELECT cause FROM {schema}.doubt WHERE message = inbox.id) AS doubt
               FROM {schema}.inbox WHERE {condition}"
        )
    }

    fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        from_row!(row => Stored {
            id, message_id, source, dedup_key, status, reason, delivery, updated_at_ms, is_wiped, has_ordering_key, rest, doubt,
            revision: row.get("revision")?, substance, role, parent, destination, vendor_ref
        })
    }

    fn is_removed(&self) -> bool {
        self.status == Status::Cancelled
            && reason::code(self.reason.as_deref()) == Some(ReasonCode::RowRemoved)
            && !self.is_wiped
    }

    /// How far the message has come. A greater value wins a merge.
    fn progress(&self) -> impl Ord + use<> {
        let status = match self.status {
            Status::Pending | Status::Held | Status::Parked => 0,
            Status::Cancelled if self.is_removed() => 0,
            Status::Skipped | Status::Expired | Status::Cancelled => 1,
            Status::Sending => 2,
            Status::Error => 3,
            Status::Failed => 4,
            Status::Sent => 5,
        };
        (
            status,
            self.delivery.as_deref().and_then(Delivery::parse) == Some(Delivery::Delivered),
            self.delivery.is_some(),
        )
    }

    /// Orders two copies, of which the newer is greater. `None` for a fork.
    fn compare(&self, other: &Self) -> Option<Ordering> {
        let may_go = |copy: &Self| copy.status.is_waiting() || copy.is_removed();
        if !may_go(self) || !may_go(other) {
            return Some(self.progress().cmp(&other.progress()));
        }

        // An event that was inserted twice has two ids, and may have two times.
        let is_one_row = self.message_id == other.message_id
            || list_keys::is_same_row(&self.dedup_key, &self.message_id, &other.message_id);
        self.revision
            .partial_cmp(&other.revision)
            .filter(|order| order.is_ne() || !is_one_row || self.substance == other.substance)
    }

    fn has_state_of(&self, other: &Self) -> bool {
        (self.progress(), self.updated_at_ms) == (other.progress(), other.updated_at_ms)
            && self.status == other.status
            && self.reason == other.reason
            && self.is_wiped == other.is_wiped
            && self.has_ordering_key == other.has_ordering_key
            && self.rest == other.rest
            && self.revision == other.revision
            && self.substance == other.substance
    }

    fn holds(&self) -> Holds<'_> {
        Holds::of(self.status, self.reason.as_deref())
    }
}

impl Inbox {
    pub(crate) fn attach_for_merge(&self, replaced: &Path, outbox: &Path) -> rusqlite::Result<()> {
        self.connection
            .execute("ATTACH ?1 AS replaced", [replaced.to_string_lossy()])?;
        self.connection
            .execute("ATTACH ?1 AS backup", [outbox.to_string_lossy()])
            .map(drop)
    }

    /// Whether the backup has history that the replaced inbox lacks. The witness cannot show this
    /// if both it and that inbox were rolled back.
    pub(crate) fn has_forked(&self) -> rusqlite::Result<bool> {
        self.connection.query_row(
            "SELECT EXISTS (SELECT 1 FROM main.inbox AS ours JOIN replaced.inbox AS theirs USING (id)
                             WHERE ours.message_id <> theirs.message_id OR ours.change > ifnull(theirs.change, 0)
                                OR ours.fingerprint IS NOT NULL AND theirs.fingerprint IS NULL
                                OR ours.status IN ('SENT', 'FAILED', 'CANCELLED', 'SKIPPED', 'EXPIRED')
                                   AND ifnull(ours.reason, '') NOT GLOB 'ROW_REMOVED:*' AND theirs.status IN ('PENDING', 'SENDING', 'HELD', 'PARKED'))
                 OR EXISTS (SELECT 1 FROM main.audit AS ours JOIN replaced.audit AS theirs USING (id)
                             WHERE (ours.at_ms, ours.did) <> (theirs.at_ms, theirs.did))",
            [],
            |row| row.get(0),
        )
    }
}

impl Turn<'_> {
    /// Merges all messages of the replaced inbox. Returns how many were added or changed.
    pub(crate) fn merge_messages(&self, trust: Trust, own_source: &str) -> rusqlite::Result<usize> {
        self.execute_batch(
            "CREATE TABLE replaced.merged (old_id INTEGER PRIMARY KEY, old_message_id TEXT UNIQUE, new_id INTEGER, new_message_id TEXT);
             CREATE INDEX replaced.merged_new_id ON merged (new_id)",
        )?;
        let merger = Merger {
            turn: self,
            trust,
            own_source,
            copy_row: self.copy_statement()?,
        };
        let erasures = self.one_sided_erasures()?;

        let mut changed = 0;
        let mut after = i64::MIN;
        let next = Stored::select(
            "replaced",
            &format!("id > ?1 AND {IS_NO_TOMBSTONE} ORDER BY id LIMIT 1"),
        );
        while let Some(theirs) = self
            .prepare_cached(&next)?
            .query_row([after], Stored::read)
            .optional()?
        {
            after = theirs.id;
            changed += usize::from(merger.merge(&theirs)?);
        }

        for erasure in &erasures {
            self.extend_erasure(erasure)?;
        }

        // Recompute which message of each ordering key goes first, because the files may disagree.
        // A shared outbox does its own ordering.
        self.execute_batch(&format!(
            "UPDATE main.inbox SET behind = id > (
                 SELECT min(id) FROM main.inbox AS first WHERE first.source = inbox.source AND first.ordering_key = inbox.ordering_key
                    AND (first.status = 'PENDING' OR first.status = 'SENDING' OR first.status = 'HELD' OR first.status = 'PARKED'))
              WHERE ordering_key IS NOT NULL AND (status = 'PENDING' OR status = 'SENDING' OR status = 'HELD' OR status = 'PARKED')
                AND source NOT IN (SELECT name FROM main.source WHERE {IS_SHARED})"
        ))?;
        Ok(changed)
    }

    /// SQL that copies row ?1 to row ?2, with message id ?3, key ?4, change number ?5, role ?6 and
    /// parent ?7. SENDING is inserted as PENDING, because a claim must not produce an event.
    fn copy_statement(&self) -> rusqlite::Result<String> {
        let columns: String = self.query_row(
            "SELECT group_concat(name) FROM pragma_table_info('inbox', 'main')
              WHERE name NOT IN ('id', 'message_id', 'dedup_key', 'change', 'status', 'role', 'parent')",
            [],
            |row| row.get(0),
        )?;
        Ok(format!(
            "INSERT OR REPLACE INTO main.inbox (id, message_id, dedup_key, change, role, parent, status, {columns})
             SELECT ?2, ?3, ?4, ?5, ?6, ?7, replace(status, 'SENDING', 'PENDING'), {columns} FROM replaced.inbox WHERE id = ?1"
        ))
    }
}

/// The key and relation that a message gets in the restored inbox.
struct Place {
    key: String,
    role: Option<String>,
    parent: Option<String>,
}

struct Merger<'a> {
    turn: &'a Turn<'a>,
    trust: Trust,
    /// The source name of `outbox.db`.
    own_source: &'a str,
    copy_row: String,
}

impl Merger<'_> {
    /// Merges one message of the replaced inbox. Returns whether it was added or had another state.
    fn merge(&self, theirs: &Stored) -> rusqlite::Result<bool> {
        let mut place = self.place_of(theirs)?;
        let mut ours = self.find(&theirs.source, &place.key)?;
        let content = self.other_content(ours.as_ref(), theirs)?;
        if let Some(content) = &content {
            let role = Some(Role::Conflict.as_str().to_owned());
            place = Place {
                key: conflict_key(&place.key, content),
                role,
                parent: Some(place.key),
            };
            ours = self.find(&theirs.source, &place.key)?;
        }

        let (id, message_id, has_changed) = match ours {
            Some(ours) => {
                self.turn.link_ids(&ours.message_id, &theirs.message_id)?;
                let has_changed = self.combine(&ours, theirs)?;
                (ours.id, ours.message_id, has_changed)
            }
            None => {
                let row = self.row_in_backup(theirs)?;
                let is_taken =
                    crate::store::inbox::is_retained(self.turn, theirs.message_id.as_str())?;
                let message_id = if is_taken {
                    new_message_id()
                } else {
                    theirs.message_id.clone()
                };
                let id = self.add(theirs, &message_id, &place)?;

                if content.is_some() {
                    let reason = ReasonCode::OtherContent
                        .with("its dedup_key has different content in the backup");
                    self.turn.add_holds(id, &Holds::parse(Some(&reason)))?;
                }
                if let Some((former, has_same_content)) = row {
                    self.turn.add_doubt(id, Cause::Unrecorded)?;
                    if has_same_content {
                        self.turn.link_ids(&message_id, &former)?;
                    }
                }
                (id, message_id, true)
            }
        };

        self.turn
            .prepare_cached("INSERT OR IGNORE INTO replaced.merged VALUES (?1, ?2, ?3, ?4)")?
            .execute(params![theirs.id, theirs.message_id, id, message_id])?;
        if has_changed && theirs.is_wiped {
            self.keep_erasure(id, theirs)?;
        }
        Ok(has_changed)
    }

    /// The place of `theirs` in the restored inbox. A copy follows its parent, if the merge has
    /// made that a key conflict.
    fn place_of(&self, theirs: &Stored) -> rusqlite::Result<Place> {
        let key = theirs.dedup_key.clone();
        let role = theirs.role.clone();
        let parent = theirs.parent.clone();
        let is_copy = role.as_deref() == Some(Role::Copy.as_str());
        let former = match parent.as_deref() {
            Some(former) if is_copy => former,
            _ => return Ok(Place { key, role, parent }),
        };

        let present: Option<String> = self
            .turn
            .prepare_cached(
                "SELECT ours.dedup_key FROM replaced.inbox AS theirs JOIN replaced.merged ON old_id = theirs.id JOIN main.inbox AS ours ON ours.id = new_id
                  WHERE theirs.source = ?1 AND theirs.dedup_key = ?2",
            )?
            .query_row([&theirs.source, former], |row| row.lossy(0))
            .optional()?;

        let present = present.unwrap_or_else(|| former.to_owned());
        Ok(Place {
            key: key.replacen(former, &present, 1),
            role,
            parent: Some(present),
        })
    }

    fn find(&self, source: &str, key: &str) -> rusqlite::Result<Option<Stored>> {
        let sql = Stored::select("main", "source = ?1 AND dedup_key = ?2");
        self.turn
            .prepare_cached(&sql)?
            .query_row([source, key], Stored::read)
            .optional()
    }

    /// Finds a row with the key of `theirs` in the backup's outbox, and returns its message id and
    /// whether its content matches. The backup had not ingested that row, but it may have been sent
    /// in the lost history.
    fn row_in_backup(&self, theirs: &Stored) -> rusqlite::Result<Option<(MessageId, bool)>> {
        if self.trust.continues_backup || theirs.source != self.own_source {
            return Ok(None);
        }

        self.turn
            .prepare_cached(
                "SELECT row.message_id, (row.kind, row.recipient, row.payload) IS (theirs.kind, theirs.recipient, theirs.payload) AS is_same
                   FROM replaced.inbox AS theirs JOIN backup.outbox AS row USING (dedup_key) WHERE theirs.id = ?1",
            )?
            .query_row([theirs.id], |row| Ok((row.lossy("message_id")?, row.get("is_same")?)))
            .optional()
    }

    /// The fingerprint of `theirs`, if the two files have different content under its key.
    fn other_content(
        &self,
        ours: Option<&Stored>,
        theirs: &Stored,
    ) -> rusqlite::Result<Option<String>> {
        let is_same = |ours: &&Stored| {
            ours.message_id == theirs.message_id
                || list_keys::is_same_row(&ours.dedup_key, &ours.message_id, &theirs.message_id)
        };
        let Some(ours) = ours.filter(|ours| !is_same(ours)) else {
            return Ok(None);
        };

        let content = self
            .turn
            .prepare_cached("SELECT kind, recipient, coalesce(fingerprint, payload) AS payload FROM replaced.inbox WHERE id = ?1")?
            .query_row([theirs.id], fingerprint_of)?;

        let known = known_key(self.turn, &ours.source, &ours.dedup_key)?;
        Ok(known
            .is_some_and(|known| fingerprint::tells_apart(&known.fingerprint, &content))
            .then_some(content))
    }

    /// Adds a message that the restored inbox lacks, and returns its row id.
    fn add(&self, theirs: &Stored, message_id: &MessageId, place: &Place) -> rusqlite::Result<i64> {
        let id = self.turn.last_row()? + 1;
        self.copy(theirs, id, message_id, place)?;
        self.copy_doubt(theirs, id)?;
        if !self.trust.is_confirmed {
            self.turn.add_doubt(id, Cause::Unrecorded)?;
        }
        Ok(id)
    }

    /// Merges a message that both files have, keeping the id that the restored outbox knows.
    /// Returns whether their states differed.
    fn combine(&self, ours: &Stored, theirs: &Stored) -> rusqlite::Result<bool> {
        let is_current = self.trust.continues_backup && ours.message_id == theirs.message_id;
        let has_changed = !ours.has_state_of(theirs);
        let order = if is_current {
            Some(Ordering::Greater)
        } else {
            theirs.compare(ours)
        };
        let takes_theirs = match order {
            // They differ only in what the agent has noted, such as attempts or a failover.
            Some(Ordering::Equal) => theirs.updated_at_ms > ours.updated_at_ms,
            Some(order) => order.is_gt(),
            // The last file written here is the likelier to be newer. The message is held either
            // way.
            None if ours.is_removed() == theirs.is_removed() => self.trust.is_confirmed,
            None => theirs.is_removed() == ours.revision.merged(&theirs.revision).is_removal(),
        };
        let (winner, loser) = if takes_theirs {
            (theirs, ours)
        } else {
            (ours, theirs)
        };

        // Keep the winner's row.
        if has_changed && !is_current {
            self.turn.keep_marks(ours.id)?;
        }
        if has_changed && takes_theirs {
            let place = Place {
                key: ours.dedup_key.clone(),
                role: ours.role.clone(),
                parent: ours.parent.clone(),
            };
            self.copy(theirs, ours.id, &ours.message_id, &place)?;
        }

        // A copy that was recovered from an outbox, or settled by hand, lacks the id by which its
        // report is requested.
        if loser.status == Status::Sent
            && winner.status == Status::Sent
            && winner.vendor_ref.is_none()
            && winner.destination == loser.destination
        {
            self.turn
                .prepare_cached(
                    "UPDATE main.inbox SET vendor_ref = ?2 WHERE id = ?1 AND ?2 IS NOT NULL",
                )?
                .execute(params![ours.id, loser.vendor_ref])?;
        }
        if loser.is_removed()
            && matches!(winner.status, Status::Sending | Status::Error)
            && !winner.revision.ge(&loser.revision)
        {
            self.turn.keep_removal(&ours.message_id)?;
        }
        if order.is_none() {
            self.turn
                .settle_fork(ours.id, &ours.revision.merged(&theirs.revision))?;
        }

        // Merge the doubt and the holds.
        let has_result = matches!(winner.status, Status::Sent | Status::Failed);
        // A cancellation by another agent does not prove that this agent never sent the message.
        let ended_unsent = self.trust.is_same_agent
            && winner.status.is_finished()
            && winner.status != Status::Error;
        if (is_current || takes_theirs && (has_result || ended_unsent)) && ours.doubt.is_some() {
            self.turn.remove_doubt(ours.id)?;
        }
        if takes_theirs || winner.status.is_waiting() {
            self.copy_doubt(theirs, ours.id)?;
        }
        // A newer copy knows the older one's holds.
        if order.is_none_or(Ordering::is_eq) {
            self.turn.add_holds(ours.id, &loser.holds())?;
        }
        if !is_current && (has_changed || !winner.status.is_finished()) {
            self.turn.add_doubt(ours.id, Cause::Restore)?;
        }

        if has_changed && ours.is_wiped {
            self.wipe(ours.id)?;
        }
        Ok(has_changed)
    }

    /// Writes the replaced inbox's row into the restored one, as row `id`.
    fn copy(
        &self,
        theirs: &Stored,
        id: i64,
        message_id: &MessageId,
        place: &Place,
    ) -> rusqlite::Result<()> {
        let turn = self.turn;
        turn.prepare_cached(&self.copy_row)?.execute(params![
            theirs.id,
            id,
            message_id,
            place.key,
            turn.next_change(),
            place.role,
            place.parent
        ])?;
        if theirs.status == Status::Sending {
            turn.prepare_cached("UPDATE main.inbox SET status = 'SENDING' WHERE id = ?1")?
                .execute([id])?;
        }
        Ok(())
    }

    /// Copies doubt from the replaced inbox. The cause RESTORE refers only to the latest restore,
    /// so it becomes UNRECORDED, unless this restore repeats the same planned move.
    fn copy_doubt(&self, theirs: &Stored, id: i64) -> rusqlite::Result<()> {
        if theirs.doubt.is_none() {
            return Ok(());
        }

        self.turn
            .prepare_cached(
                "INSERT OR REPLACE INTO main.doubt (message, scope, until_uptime_ms, until_ms, cause, is_traceable)
                 SELECT ?2, scope, until_uptime_ms, until_ms, iif(cause = 'RESTORE' AND NOT ?3, 'UNRECORDED', cause),
                        is_traceable AND NOT EXISTS (SELECT 1 FROM main.doubt WHERE message = ?2 AND NOT is_traceable)
                   FROM replaced.doubt WHERE message = ?1",
            )?
            .execute(params![theirs.id, id, self.trust.is_same_move])
            .map(drop)
    }

    fn keep_erasure(&self, id: i64, theirs: &Stored) -> rusqlite::Result<()> {
        self.wipe(id)?;

        let was_erased_early = self
            .turn
            .prepare_cached("SELECT 1 FROM replaced.meta WHERE key = ?1")?
            .exists([Meta::ErasedEarly.of(theirs.id)])?;
        if was_erased_early {
            set_meta(self.turn, Meta::ErasedEarly.of(id), "")?;
        }
        Ok(())
    }

    fn wipe(&self, id: i64) -> rusqlite::Result<()> {
        self.turn.wipe(id)?;
        self.turn.request_rebuild()
    }
}
