//! Messages whose first channel has failed for lack of credit, and whose fallback has no report.
//!
//! The account cannot have paid for the fallback either, so its report will probably never come.
//! That holds for BizPpurio's 9070 and 9071, and for Solapi's 2230. Kakao's own 7436 says nothing
//! about the credit for a text.
//!
//! # Invariant
//!
//! **The loss is an inference, and is never stored as a result.** The message needs attention, and a
//! person who is told so may resend it. Its `delivery`, its events and its outbox row stay as they are.

use std::sync::LazyLock;

use rusqlite::{Connection, Result};

use crate::store::db;
use crate::store::inbox::Fact;

/// SQL: whether the report `unpaid` shows such a loss. The view `troubled_message` owns the condition.
static IS_UNPAID: LazyLock<&str> = LazyLock::new(|| {
    let (_, rest) = db::schema("inbox")
        .split_once("-- begin unpaid\n")
        .expect("schema.sql has this mark");
    rest.split_once("-- end").map_or(rest, |(lines, _)| lines)
});

/// SQL that selects the rows of `inbox` with such a loss, until they become UNDELIVERED after three days.
pub(in crate::store::inbox) fn without_result_sql() -> String {
    format!(
        "id IN (SELECT (SELECT id FROM inbox AS lost WHERE lost.message_id = unpaid.message_id AND lost.delivery IS NULL AND lost.status = 'SENT')
                  FROM report AS unpaid INDEXED BY report_fallback WHERE fallback_open AND {})",
        *IS_UNPAID
    )
}

/// How many of those rows have a key like this GLOB pattern, and no copy.
pub(crate) fn count(inbox: &Connection, keys: &str) -> Result<u32> {
    let sql = format!(
        "SELECT count(*) FROM inbox WHERE {} AND +dedup_key GLOB ?1
            AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.parent = inbox.dedup_key AND copy.role = 'COPY')",
        without_result_sql()
    );
    inbox.query_row(&sql, [keys], |row| row.get(0))
}

/// Whether the message has such a loss, however long ago. A report from a vendor from which it has
/// failed over says nothing about its last request.
pub(crate) fn applies_to(inbox: &Connection, message_id: &str) -> Result<bool> {
    let sql = format!(
        "SELECT 1 FROM inbox WHERE message_id = ?1 AND status = 'SENT' AND delivery IS NOT 'DELIVERED' AND EXISTS (
           SELECT 1 FROM report AS unpaid WHERE unpaid.message_id = ?1 AND {}
              AND (unpaid.destination = inbox.destination
                   OR NOT EXISTS (SELECT 1 FROM fact WHERE subject = ?1 AND fact.kind = ?2 AND value = unpaid.destination)))",
        *IS_UNPAID
    );
    inbox
        .prepare_cached(&sql)?
        .exists([message_id, Fact::FailedOver.as_str()])
}

/// Whether a later report has put such a loss in doubt, without proving the failure. A person has
/// waived only a missing report, so the copy must not go.
pub(in crate::store::inbox) fn is_contradicted(
    inbox: &Connection,
    message_id: &str,
) -> Result<bool> {
    let sql = "SELECT 1 FROM report JOIN inbox USING (message_id) WHERE message_id = ?1 AND status = 'SENT'
                GROUP BY message_id HAVING max(account_trouble) AND max(final_failure) IS NOT TRUE";
    let was_inferred = inbox.prepare_cached(sql)?.exists([message_id])?;
    Ok(was_inferred && !applies_to(inbox, message_id)?)
}
