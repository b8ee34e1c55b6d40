//! The inbox's copy of batch definitions, and the messages of a batch.

use rusqlite::Connection;

use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::store::db::Lossy;
use crate::store::inbox::record::doubt::CAUSE;
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::record::lookup::SOURCES;
use crate::store::inbox::rules::holds::whole_list::INHERITED;
use crate::store::inbox::rules::objection;
use crate::store::inbox::{By, Did, Fact, Meta, OWN, Turn, meta, set_meta};

/// A message of a batch, from the inbox or an outbox.
#[derive(Default)]
pub(crate) struct Member {
    pub(crate) key: String,
    /// `None` if only the message's deduplication key is still known.
    pub(crate) status: Option<Status>,
    /// `None` if the message was wiped, or if the query did not ask for payloads.
    pub(crate) payload: Option<String>,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) expires_at_ms: Option<i64>,
    /// The reason, as `CODE: detail`. For an undelivered message, that of its report.
    pub(crate) reason: Option<String>,
    pub(crate) is_undelivered: bool,
    /// Whether its delivery was reported. Always false in a member read from an outbox.
    pub(crate) is_delivered: bool,
    /// Whether the message was cancelled after a restore or failover, and may have been sent
    /// before.
    pub(crate) is_in_doubt: bool,
    /// Whether the message may have been sent, whatever its status.
    pub(crate) has_doubt: bool,
    /// Whether it waits to repeat a request with an idempotency key, which must stay the same.
    pub(crate) is_retrying: bool,
    /// When it got its status. Like `facts`, only in a member read from the inbox.
    pub(crate) changed_at_ms: Option<i64>,
    /// The facts about the message. They are read only if the query asked for payloads.
    pub(crate) facts: RowFacts,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct RowFacts {
    /// In time or too late.
    pub(crate) is_cancelled: bool,
    pub(crate) is_cancelled_in_bulk: bool,
    pub(crate) was_removed_on_hold: bool,
    pub(crate) is_to_call: bool,
    pub(crate) was_called: bool,
    pub(crate) is_superseded: bool,
}

impl RowFacts {
    /// Reads the comma-separated kinds of fact that [`members`] selects.
    fn parse(kinds: Option<&str>) -> Self {
        let has = |fact: Fact| {
            kinds.is_some_and(|kinds| kinds.split(',').any(|kind| kind == fact.as_str()))
        };
        Self {
            is_cancelled: has(Fact::Cancelled),
            is_cancelled_in_bulk: has(Fact::CancelledInBulk),
            was_removed_on_hold: has(Fact::RemovedOnHold),
            is_to_call: has(Fact::ToCall),
            was_called: kinds.is_some_and(|kinds| kinds.contains("HANDLED:TO_CALL")),
            is_superseded: has(Fact::Superseded),
        }
    }
}

impl Member {
    pub(crate) fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<Self> {
        Ok(Self {
            key: row.lossy("dedup_key")?,
            status: Some(Status::parse(&row.lossy::<String>("status")?).unwrap_or(Status::Pending)),
            payload: row.lossy("payload")?,
            not_before_ms: row.lossy("not_before_ms")?,
            expires_at_ms: row.lossy("expires_at_ms")?,
            reason: row.lossy("reason")?,
            is_undelivered: row.lossy("is_undelivered")?,
            ..Self::default()
        })
    }
}

#[derive(Clone, Copy)]
pub(crate) struct MemberQuery<'a> {
    pub(crate) batch_key: &'a str,
    pub(crate) with_payloads: bool,
}

pub(crate) fn definitions(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    let entries = Meta::Batch.all(inbox)?;
    Ok(entries.into_iter().map(|(_, json)| json).collect())
}

pub(crate) fn definition(inbox: &Connection, name: &str) -> rusqlite::Result<Option<String>> {
    meta(inbox, Meta::Batch.of(name))
}

/// Whether the inbox has the batch's definition, or any of its messages.
pub(crate) fn is_known(inbox: &Connection, batch_key: &str) -> rusqlite::Result<bool> {
    let sql = format!(
        "SELECT 1 FROM meta WHERE key = ?1
         UNION ALL SELECT 1 FROM inbox WHERE source IN ({SOURCES}) AND dedup_key > ?1 || ':' AND dedup_key < ?1 || ';'"
    );
    inbox.prepare_cached(&sql)?.exists([batch_key])
}

pub(crate) fn was_reassigned(inbox: &Connection, batch_key: &str) -> rusqlite::Result<bool> {
    Ok(meta(inbox, Meta::ReassignedList.of(batch_key))?.is_some())
}

/// Visits the messages of a batch in all sources, including removed ones.
pub(crate) fn members(
    inbox: &Connection,
    query: MemberQuery<'_>,
    visit: &mut dyn FnMut(Member),
) -> rusqlite::Result<()> {
    let has_request = objection::has_request_sql();
    let sql = format!(
            "SELECT status = 'CANCELLED' AND {CAUSE} IS NOT NULL AS is_in_doubt,
                    {CAUSE} IS NOT NULL OR (status IN ('PENDING', 'HELD', 'PARKED') OR reason IS NOT NULL AND reason GLOB 'ROW_REMOVED:*') AND {has_request} AS has_doubt,
                    {CAUSE} IS 'RETRY' AS is_retrying, delivery IS 'DELIVERED' AS is_delivered, updated_at_ms,
                    iif(?2, (SELECT group_concat(fact.kind || iif(value = 'TO_CALL', ':' || value, '')) FROM fact WHERE subject = inbox.message_id), NULL) AS facts,
                    dedup_key, status, iif(?2 AND recipient <> '', payload, NULL) AS payload, not_before_ms,
                    expires_at_ms, delivery IS 'UNDELIVERED' AS is_undelivered,
                    iif(delivery = 'UNDELIVERED', (SELECT text FROM report WHERE report.message_id = inbox.message_id
                                                      AND report.delivery = 'UNDELIVERED' ORDER BY report.id DESC), reason) AS reason
               FROM inbox WHERE source IN ({SOURCES}) AND dedup_key > ?1 || ':' AND dedup_key < ?1 || ';'
                AND ifnull(inbox.reason, '') NOT GLOB 'GIVEN_AWAY:*'"
    );

    let read = |row: &rusqlite::Row<'_>| {
        Ok(Member {
            is_in_doubt: row.get("is_in_doubt")?,
            has_doubt: row.get("has_doubt")?,
            is_retrying: row.get("is_retrying")?,
            is_delivered: row.get("is_delivered")?,
            changed_at_ms: row.lossy("updated_at_ms")?,
            facts: RowFacts::parse(row.lossy::<Option<String>>("facts")?.as_deref()),
            ..Member::read(row)?
        })
    };

    let mut select = inbox.prepare_cached(&sql)?;
    for member in select.query_map((query.batch_key, query.with_payloads), read)? {
        visit(member?);
    }
    Ok(())
}

impl Turn<'_> {
    /// Holds the messages of a list that was started twice. `release --restored` does not lift this
    /// hold.
    pub(crate) fn hold_batch_with_two_secrets(&self, batch_key: &str) -> rusqlite::Result<()> {
        let reason = ReasonCode::RowChanged
            .with("its list was started twice, before and after a restore. The customer may have two rows");
        self.hold(&self.ids_in_batch(batch_key)?, &reason)
    }

    /// Holds a list that another server may send now, and records that, so that a person's release lasts.
    pub(crate) fn hold_reassigned_list(&self, batch_key: &str) -> rusqlite::Result<()> {
        // The list's own hold stops the rows that are not ingested yet.
        let note = "this server was reassigned, and another one may send this list. Cancel it here";
        let by = By::new("agent", Did::Hold, Some(note.to_owned()));
        self.begin_list_hold(batch_key, &by)?;
        for id in self.ids_in_batch(batch_key)? {
            if self.if_waiting(id)?.is_some() {
                self.hold(&[id], INHERITED)?;
                self.hold(&[id], &ReasonCode::MayBeSent.with(note))?;
                // That server has another id for it.
                self.lose_trace(id)?;
            }
        }
        set_meta(self, Meta::ReassignedList.of(batch_key), "")
    }

    fn ids_in_batch(&self, batch_key: &str) -> rusqlite::Result<Vec<i64>> {
        self.prepare(
            "SELECT id FROM inbox WHERE source = ?1 AND dedup_key > ?2 || ':' AND dedup_key < ?2 || ';'",
        )?
        .query_map([OWN, batch_key], |row| row.get(0))?
        .collect()
    }

    /// Records that a message was cancelled with the rest of its list, and not because its customer
    /// does not want it. Does nothing for a message of no list.
    pub(crate) fn note_bulk_cancel(&self, key: &str, id: &MessageId) -> rusqlite::Result<()> {
        if key.starts_with(PREFIX) {
            self.establish(Fact::CancelledInBulk, id.as_str(), "")
        } else {
            Ok(())
        }
    }

    pub(crate) fn define_batch(&self, name: &str, json: &str) -> rusqlite::Result<()> {
        set_meta(self, Meta::Batch.of(name), json)
    }
}
