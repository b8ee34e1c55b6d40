//! Messages from shared outboxes. A bit in `inbox.behind` blocks each one until its outbox confirms
//! that this agent owns it.

use rusqlite::{Connection, params};

use crate::model::condition::{DestinationCondition, Scope, SourceCondition};
use crate::model::content::Rendered;
use crate::model::fingerprint::original_key;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::{ReasonCode, markers};
use crate::store::inbox::queue::claim::URGENCIES;
use crate::store::inbox::queue::repeats::{LaterRow, Repeat};
use crate::store::inbox::record::behind::Behind::{Confirmation, EarlierMessage};
use crate::store::inbox::record::event_group::may_have_derived;
use crate::store::inbox::sources::IS_SHARED;
use crate::store::inbox::{Arrival, InitialStatus, Turn, has_key, known_key};

/// The prefix of the reason of a message that is HELD because another agent may have sent it.
pub(crate) const MAY_BE_SENT: &str = "MAY_BE_SENT:";

/// The destinations for which the relay should not claim more outbox rows yet: those that are
/// paused, or whose due messages fill at least half of their prefetch size in `sizes`. Waiting
/// until fewer than half remain lets the relay claim many rows at a time.
pub(crate) fn busy(
    inbox: &Connection,
    sizes: &[(String, u32)],
    now_ms: i64,
) -> rusqlite::Result<Vec<String>> {
    let mut count = inbox.prepare_cached(&format!(
        "SELECT (SELECT count(*) FROM (
                   SELECT 1 FROM inbox WHERE status = 'PENDING' AND destination = ?1 AND behind = 0 AND due_ms <= ?2
                      AND urgency IN ({URGENCIES}) LIMIT ?3)) AS waiting,
                EXISTS (SELECT 1 FROM destination WHERE name IN (?1, '{all}') AND paused_at_ms IS NOT NULL) AS is_paused,
                EXISTS (SELECT 1 FROM destination WHERE name = ?1 AND state <> '{open}') AS is_closed",
        all = Scope::All.as_str(),
        open = DestinationCondition::Open.as_str(),
    ))?;

    let mut busy = Vec::new();
    for (name, size) in sizes {
        let (waiting, is_paused, is_closed): (u32, bool, bool) =
            count.query_row(params![name, now_ms, size], |row| {
                Ok((
                    row.get("waiting")?,
                    row.get("is_paused")?,
                    row.get("is_closed")?,
                ))
            })?;

        // A destination that is not OPEN needs only one message, as a probe.
        let enough = if is_closed { 1 } else { size.div_ceil(2) };
        if is_paused || waiting >= enough {
            busy.push(name.clone());
        }
    }
    Ok(busy)
}

/// Whether a message of this source is in flight.
pub(crate) fn is_sending_from(inbox: &Connection, source: &str) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached(
            "SELECT EXISTS (SELECT 1 FROM inbox WHERE status = 'SENDING' AND source = ?1)",
        )?
        .query_row([source], |row| row.get(0))
}

/// The `inbox.id` and change number of a source's changes after `change`, oldest first.
pub(crate) fn changed_after(
    inbox: &Connection,
    source: &str,
    change: i64,
    limit: u32,
) -> rusqlite::Result<Vec<(i64, i64)>> {
    inbox
        .prepare_cached(
            "SELECT id, change FROM inbox WHERE source = ?1 AND change > ?2 AND change <= (SELECT change FROM turn) ORDER BY change LIMIT ?3",
        )?
        .query_map(params![source, change, limit], |row| Ok((row.get("id")?, row.get("change")?)))?
        .collect()
}

/// A source's messages that could still be sent: PENDING, HELD, PARKED or ERROR.
pub(crate) fn could_be_sent(inbox: &Connection, source: &str) -> rusqlite::Result<Vec<i64>> {
    inbox
        .prepare_cached(
            "SELECT id FROM inbox WHERE source = ?1 AND id IN (
               SELECT id FROM inbox WHERE status = 'PENDING'
               UNION ALL SELECT id FROM inbox WHERE status = 'HELD'
               UNION ALL SELECT id FROM inbox WHERE status = 'PARKED'
               UNION ALL SELECT id FROM inbox WHERE status = 'ERROR') ORDER BY id",
        )?
        .query_map([source], |row| row.get(0))?
        .collect()
}

impl Turn<'_> {
    /// Ingests a row of a shared outbox, and blocks it until [`Turn::confirm`]. For a repeat that needs no
    /// version of its own, it returns the id of another row.
    pub(crate) fn ingest_shared(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
        keeps_first: bool,
    ) -> rusqlite::Result<MessageId> {
        let key = &arrival.message.dedup_key;
        let is_repeat = arrival.initial.reason() == Some(markers::REPEAT);
        if let Some(first_key) = original_key(key).filter(|_| is_repeat) {
            if keeps_first && let Some(first) = known_key(self, source, first_key)? {
                return Ok(first.message_id);
            }
            let row = LaterRow::default();
            if let Repeat::Of(id) = self.take_repeat(source, first_key, &arrival.message, row)? {
                return Ok(id);
            }
        }

        let follows_corrections =
            may_have_derived(self, source, key)? && !has_key(self, source, key)?;
        let id = self.admit(source, arrival, rendered, keeps_first, None)?;
        if follows_corrections && !keeps_first {
            self.hold_for_earlier_corrections(source, key)?;
        }
        let is_first = !matches!(arrival.initial, InitialStatus::Hold(_));

        // Restores `limit_state` after a hand-back, so that a release still overrides the limit and
        // nothing is counted twice.
        self.prepare_cached(
            &format!("UPDATE inbox SET behind = iif(?2, {Confirmation}, behind | {Confirmation}),
                    limit_state = coalesce(limit_state,
                      CASE WHEN reason GLOB 'LIMIT_SAME_TEXT:*' THEN 'HELD' WHEN reason GLOB 'LIMIT_*' THEN 'HELD_BY_QUOTA' END,
                      (SELECT min(limit_state) FROM inbox WHERE message_id > ?1 || '#' AND message_id < ?1 || '$'))
              WHERE message_id = ?1"))?
            .execute(params![id, is_first])?;
        Ok(id)
    }

    /// Unblocks messages whose outbox has confirmed this agent as their owner.
    pub fn confirm(&self, ids: &[MessageId]) -> rusqlite::Result<()> {
        let mut confirm = self
            .prepare_cached(&format!("UPDATE inbox SET behind = behind & {EarlierMessage} WHERE message_id = ?1 AND behind >= {Confirmation}"))?;
        for id in ids {
            confirm.execute([id])?;
        }
        Ok(())
    }

    /// Cancels messages that another agent now owns. Their keys and ids get a suffix, so that they
    /// can be ingested again.
    pub fn give_away(&self, ids: &[i64]) -> rusqlite::Result<()> {
        let reason = ReasonCode::GivenAway.with("another agent owns it now");
        for id in ids {
            for from in [Status::Pending, Status::Held, Status::Parked, Status::Error] {
                if self.move_on(*id, from, Status::Cancelled, Some(&reason))? {
                    self.remove_doubt(*id)?;
                    self.prepare_cached(
                        "UPDATE inbox SET dedup_key = dedup_key || '#' || id, message_id = message_id || '#' || id, role = NULL, parent = NULL WHERE id = ?1",
                    )?
                    .execute([id])?;
                    break;
                }
            }
        }
        Ok(())
    }

    /// Ends the delay of messages that waited only because their outbox was unreachable.
    pub fn outbox_answers(&self, source: &str) -> rusqlite::Result<usize> {
        self.prepare_cached(
            "UPDATE inbox SET due_ms = ?2 WHERE status = 'PENDING' AND source = ?1 AND due_ms > ?2 AND reason GLOB 'OUTBOX:*'",
        )?
        .execute(params![source, self.now_ms])
    }

    /// At startup: registers the configured shared outboxes by name and URL. An outbox that is no
    /// longer configured stays registered while it has messages that could be sent. Returns the
    /// names of all shared outboxes, including those just unregistered.
    pub fn list_shared(&self, settings: &[(&str, &str)]) -> rusqlite::Result<Vec<String>> {
        for (name, url) in settings {
            self.add_source(name, url)?;
        }

        let listed = self
            .prepare(&format!("SELECT name FROM source WHERE {IS_SHARED}"))?
            .query_map([], |row| row.get(0))?
            .collect::<rusqlite::Result<Vec<String>>>()?;
        for name in &listed {
            if settings.iter().any(|(known, _)| known == name) {
                continue;
            }
            if could_be_sent(self, name)?.is_empty() {
                self.remove_source(name)?;
            } else {
                let reason = "this [[source]] is no longer in the settings. Its messages stay queued until it is added again";
                self.show_source(
                    name,
                    SourceCondition::Trouble.as_str(),
                    Some(&ReasonCode::SourceRemoved.with(reason)),
                )?;
            }
        }
        Ok(listed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::message::Message;
    use crate::store::inbox::tests::new_inbox;

    #[test]
    fn an_outbox_that_answers_again_ends_no_other_waits() {
        let mut inbox = new_inbox().expect("opens");
        let turn = inbox.begin(1_000, "2026-12-17").expect("begins");
        for (id, source, reason, goes_on) in [
            (
                "ow-1",
                "shop",
                "OUTBOX: the outbox of shop does not answer",
                true,
            ),
            ("ow-2", "shop", "REFUSED: the vendor has refused it", false),
            (
                "ow-3",
                "other",
                "OUTBOX: the outbox of other does not answer",
                false,
            ),
        ] {
            let arrival = Arrival {
                message: Message::for_tests(id),
                initial: InitialStatus::Wait,
            };
            turn.ingest(source, &arrival, None).expect("taken");
            let row = turn.query_row("SELECT id FROM inbox WHERE message_id = ?1", [id], |row| {
                row.get(0)
            });
            turn.postpone(row.expect("its row"), 9_000, reason)
                .expect("written");
            turn.outbox_answers("shop").expect("written");
            let due = turn.query_row(
                "SELECT due_ms FROM inbox WHERE message_id = ?1",
                [id],
                |row| row.get(0),
            );
            assert_eq!(due, Ok(if goes_on { 1_000 } else { 9_000 }), "{id}");
        }
    }
}
