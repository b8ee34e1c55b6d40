//! Messages from outboxes that several agents share. Such a message may be sent only after its outbox has confirmed that it is this
//! agent's; until then it is `behind`, like one whose turn has not come.

use rusqlite::{Connection, params};

use crate::model::condition::{DestinationCondition, Scope};
use crate::model::content::Rendered;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::inbox::admin::sources::IS_SHARED;
use crate::store::inbox::queue::behind::Behind::{Confirmation, EarlierMessage};
use crate::store::inbox::queue::claim::URGENCIES;
use crate::store::inbox::{Arrival, InitialStatus, Turn};

/// Begins the reason of a message that is HELD because another agent may have sent it.
pub const MAY_BE_SENT: &str = "MAY_BE_SENT:";

/// Of these destinations, each with so many messages as it can send soon, those that have enough to do for now: half of that, so
/// that not each message is fetched by itself.
pub fn busy(inbox: &Connection, enough: &[(String, u32)], now_ms: i64) -> rusqlite::Result<Vec<String>> {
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
    for (name, enough) in enough {
        let (waiting, is_paused, is_closed): (u32, bool, bool) = count
            .query_row(params![name, now_ms, enough], |row| {
                Ok((row.get("waiting")?, row.get("is_paused")?, row.get("is_closed")?))
            })?;
        // A closed destination is tried with a message now and then.
        if is_paused || waiting >= if is_closed { 1 } else { enough.div_ceil(2) } {
            busy.push(name.clone());
        }
    }
    Ok(busy)
}

/// Whether a request for a message from there may be under way.
pub fn is_sending_from(inbox: &Connection, source: &str) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached("SELECT EXISTS (SELECT 1 FROM inbox WHERE status = 'SENDING' AND source = ?1)")?
        .query_row([source], |row| row.get(0))
}

/// The next messages from there whose status has changed after that number: each with the number of its change.
pub fn changed_after(
    inbox: &Connection,
    source: &str,
    change: i64,
    most: u32,
) -> rusqlite::Result<Vec<(i64, i64)>> {
    inbox
        .prepare_cached(
            "SELECT id, change FROM inbox WHERE source = ?1 AND change > ?2 AND change <= (SELECT change FROM turn) ORDER BY change LIMIT ?3",
        )?
        .query_map(params![source, change, most], |row| Ok((row.get("id")?, row.get("change")?)))?
        .collect()
}

/// All messages from there that could still be sent, also those that only a person can release.
pub fn could_be_sent(inbox: &Connection, source: &str) -> rusqlite::Result<Vec<i64>> {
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
    pub(crate) fn take_over_shared_rendered(
        &self,
        source: &str,
        arrival: &Arrival,
        rendered: Option<&Rendered>,
    ) -> rusqlite::Result<MessageId> {
        let id = self.take_over_rendered(source, arrival, rendered)?;
        let is_first = !matches!(arrival.initial, InitialStatus::Hold(_));
        // After a hand-back, a release still overrides the limit that held it, and it is no repeat of its own earlier attempt.
        self.prepare_cached(
            &format!("UPDATE inbox SET behind = iif(?2, {Confirmation}, behind | {Confirmation}),
                    limit_state = coalesce(limit_state,
                      CASE WHEN reason GLOB 'LIMIT_SAME_TEXT:*' THEN 'HELD' WHEN reason GLOB 'LIMIT_*' THEN 'HELD_BY_QUOTA' END,
                      (SELECT min(limit_state) FROM inbox WHERE message_id > ?1 || '#' AND message_id < ?1 || '$'))
              WHERE message_id = ?1"))?
            .execute(params![id, is_first])?;
        Ok(id)
    }

    /// Its outbox has confirmed that this agent may send them.
    pub fn confirm(&self, ids: &[MessageId]) -> rusqlite::Result<()> {
        let mut confirm = self
            .prepare_cached(&format!("UPDATE inbox SET behind = behind & {EarlierMessage} WHERE message_id = ?1 AND behind >= {Confirmation}"))?;
        ids.iter().try_for_each(|id| confirm.execute([id]).map(drop))
    }

    /// Another agent has these messages now, and this one never sends them. If they come back one day, they are new here: so they
    /// leave their names.
    pub fn give_away(&self, ids: &[i64]) -> rusqlite::Result<()> {
        let reason = ReasonCode::GivenAway.with("another agent owns it now");
        for id in ids {
            for from in [Status::Pending, Status::Held, Status::Parked, Status::Error] {
                if self.move_on(*id, from, Status::Cancelled, Some(&reason))? {
                    self.remove_doubt(*id)?;
                    self.prepare_cached(
                        "UPDATE inbox SET dedup_key = dedup_key || '#' || id, message_id = message_id || '#' || id WHERE id = ?1",
                    )?
                    .execute([id])?;
                    break;
                }
            }
        }
        Ok(())
    }

    /// The outbox answers again: what has waited only for that goes on.
    pub fn outbox_answers(&self, source: &str) -> rusqlite::Result<usize> {
        self.prepare_cached(
            "UPDATE inbox SET due_ms = ?2 WHERE status = 'PENDING' AND source = ?1 AND due_ms > ?2 AND reason GLOB 'OUTBOX:*'",
        )?
        .execute(params![source, self.now_ms])
    }

    /// At the start: lists the shared outboxes of the settings, each with its name and address. One that is not there any more
    /// stays listed as long as messages from it are not finished. Returns the names of all.
    pub fn list_shared(&self, settings: &[(&str, &str)]) -> rusqlite::Result<Vec<String>> {
        for (name, url) in settings {
            self.add_source(name, url)?;
        }
        let listed = self
            .prepare(&format!("SELECT name FROM source WHERE {IS_SHARED}"))?
            .query_map([], |row| row.get(0))?
            .collect::<rusqlite::Result<Vec<String>>>()?;
        for name in listed.iter().filter(|name| settings.iter().all(|(known, _)| known != name)) {
            if could_be_sent(self, name)?.is_empty() {
                self.remove_source(name)?;
            } else {
                let reason = "this [[source]] is no longer in the settings. Its messages stay queued until it is added again";
                self.show_source(name, "TROUBLE", Some(&ReasonCode::SourceRemoved.with(reason)))?;
            }
        }
        Ok(listed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::message::Message;
    use crate::store::db;
    use crate::store::inbox::Inbox;

    #[test]
    fn an_outbox_that_answers_again_ends_no_other_waits() {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("inbox.db");
        drop(db::create(&path, db::schema("inbox")).expect("made"));
        let mut inbox = Inbox::open(&path).expect("opens");
        let turn = inbox.begin(1_000, "2026-12-17").expect("begins");
        for (id, source, reason, goes_on) in [
            ("ow-1", "shop", "OUTBOX: the outbox of shop does not answer", true),
            ("ow-2", "shop", "REFUSED: the vendor has refused it", false),
            ("ow-3", "other", "OUTBOX: the outbox of other does not answer", false),
        ] {
            let arrival = Arrival { message: Message::for_tests(id), initial: InitialStatus::Wait };
            turn.take_over(source, &arrival).expect("taken");
            let row = turn.query_row("SELECT id FROM inbox WHERE message_id = ?1", [id], |row| row.get(0));
            turn.postpone(row.expect("its row"), 9_000, reason).expect("written");
            turn.outbox_answers("shop").expect("written");
            let due =
                turn.query_row("SELECT due_ms FROM inbox WHERE message_id = ?1", [id], |row| row.get(0));
            assert_eq!(due, Ok(if goes_on { 1_000 } else { 9_000 }), "{id}");
        }
    }
}
