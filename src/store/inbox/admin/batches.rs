//! The inbox's copy of batch definitions, and the messages of a batch.

use rusqlite::Connection;

use crate::model::lifecycle::Status;
use crate::store::db::Lossy;
use crate::store::inbox::queries::filter::SOURCES;
use crate::store::inbox::{Turn, doubt, set_meta};

/// The key prefix of every batch and its messages. In SQL, `'batch;'` is the upper bound of that range.
pub(crate) const PREFIX: &str = "batch:";

/// A message of a batch, from the inbox or an outbox.
pub(crate) struct Member {
    pub(crate) key: String,
    /// `None` if only the message's deduplication key is still known.
    pub(crate) status: Option<Status>,
    /// `None` if the message was wiped, or if the query did not ask for payloads.
    pub(crate) payload: Option<String>,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) expires_at_ms: Option<i64>,
    /// `CODE: detail`. For an undelivered message, that of its report.
    pub(crate) reason: Option<String>,
    pub(crate) is_undelivered: bool,
    /// Always false in a member read from an outbox.
    pub(crate) is_delivered: bool,
    /// The message was cancelled after a restore or failover, and may have been sent before.
    pub(crate) is_in_doubt: bool,
    /// The message may have been sent, whatever its status.
    pub(crate) has_doubt: bool,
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
            is_in_doubt: false,
            has_doubt: false,
            is_delivered: false,
        })
    }
}

#[derive(Clone, Copy)]
pub(crate) struct MemberQuery<'a> {
    pub(crate) batch_key: &'a str,
    pub(crate) with_payloads: bool,
}

pub(crate) fn definitions(inbox: &Connection) -> rusqlite::Result<Vec<String>> {
    inbox
        .prepare("SELECT value FROM meta WHERE key > 'batch:' AND key < 'batch;'")?
        .query_map([], |row| row.lossy(0))?
        .collect()
}

/// Visits the messages of a batch in all sources, including removed ones.
pub(crate) fn members(
    inbox: &Connection,
    query: MemberQuery<'_>,
    visit: &mut dyn FnMut(Member),
) -> rusqlite::Result<()> {
    let (doubt, has_request) = (doubt::cause_sql(inbox)?, doubt::has_request_sql());
    inbox
        .prepare(&format!(
            "SELECT status = 'CANCELLED' AND {doubt} IS NOT NULL AS is_in_doubt,
                    {doubt} IS NOT NULL OR status IN ('PENDING', 'HELD', 'PARKED') AND {has_request} AS has_doubt, delivery IS 'DELIVERED' AS is_delivered,
                    dedup_key, status, iif(?2 AND recipient <> '', payload, NULL) AS payload, not_before_ms,
                    expires_at_ms, delivery IS 'UNDELIVERED' AS is_undelivered,
                    iif(delivery = 'UNDELIVERED', (SELECT text FROM report WHERE report.message_id = inbox.message_id
                                                      AND report.delivery = 'UNDELIVERED' ORDER BY report.id DESC), reason) AS reason
               FROM inbox WHERE source IN ({SOURCES}) AND dedup_key > ?1 || ':' AND dedup_key < ?1 || ';'
                AND ifnull(inbox.reason, '') NOT GLOB 'GIVEN_AWAY:*'"
        ))?
        .query_map((query.batch_key, query.with_payloads), |row| {
            Ok(Member { is_in_doubt: row.get("is_in_doubt")?, has_doubt: row.get("has_doubt")?, is_delivered: row.get("is_delivered")?, ..Member::read(row)? })
        })?
        .try_for_each(|member| member.map(&mut *visit))
}

impl Turn<'_> {
    pub(crate) fn define_batch(&self, key: &str, json: &str) -> rusqlite::Result<()> {
        set_meta(self, key, json)
    }
}
