//! Finds and wipes one customer's rows in a shared outbox.

use super::encoding::{as_bytes, key_of, storable, with_keys};
use super::insert::commit_durably;
use super::people::SharedRow;
use super::requests::has_table;
use super::{BEGIN, Server, typed};
use crate::model::reason::ReasonCode;
use crate::model::recipient::RecipientSearch;
use crate::store::db::DbError;
use crate::store::inbox::Record;
use crate::store::inbox::privacy::erase::cancel_reason;
use crate::store::outbox::outbox_reason;

/// An SQL condition that is true if `text` may match a recipient search for `needle`. It is also
/// true for non-ASCII text with few ASCII digits, because that may have digits in another script.
pub(super) fn may_match(text: &str, needle: &str) -> String {
    format!(
        "(strpos(lower(regexp_replace({text}, '[^0-9A-Za-z]', '', 'g')), {needle}) > 0
          OR {text} ~ '[^ -~]' AND {text} !~ '([0-9][^0-9]*){{11}}')"
    )
}

impl Server {
    /// Finds a customer's rows. It scans the whole table, because no index covers every spelling of
    /// a recipient.
    pub(crate) fn rows_of_customer(
        &mut self,
        customer: &RecipientSearch,
        this: &str,
    ) -> Result<Vec<SharedRow>, DbError> {
        let text = "CASE WHEN recipient = '' AND payload LIKE 'content:%' THEN ordering_key ELSE recipient END";
        let mut rows = self.rows(&may_match(text, "$1"), &[&customer.needle()], this)?;

        rows.retain(|row| {
            let Record { message, wiped, .. } = &row.record;
            match &message.ordering_key {
                Some(key) if *wiped => customer.occurs_in(key),
                _ => customer.matches(&message.recipient, &message.payload),
            }
        });
        Ok(rows)
    }

    pub(crate) fn request_cancels(&mut self, keys: &[&str]) -> Result<Vec<(String, i64)>, DbError> {
        const HAS_OLD_AGENT: &str = "SELECT FROM onceward.agent WHERE seen_at IS NOT NULL AND onceward.release_order(version) < '{0,2,0}'";
        // The trigger adds a request for each conflict of a key, but a conflict can be another
        // customer's message.
        const REFUSE_OTHERS: &str = "
            UPDATE onceward.outbox_request SET result = 'REFUSED', reason = $2, answered_at_ms = onceward.now_ms()
             WHERE result IS NULL AND xmin = pg_current_xact_id()::xid AND dedup_key <> ALL ($1)";

        let insert = format!(
            "INSERT INTO onceward.outbox_request (dedup_key, action) SELECT unnest($1), 'cancel' RETURNING id, {}",
            as_bytes(&["dedup_key"])
        );
        let reason = ReasonCode::OtherContent.with("it is not a message of the erased customer");
        self.run(async |client| {
            if !has_table(client).await?
                || !client.query_typed(HAS_OLD_AGENT, &[]).await?.is_empty()
            {
                return Ok(Vec::new());
            }

            client.batch_execute(BEGIN).await?;
            let rows = typed::query(client, &with_keys(&insert, 1, keys), &[&keys]).await?;
            typed::execute(
                client,
                &with_keys(REFUSE_OTHERS, 1, keys),
                &[&keys, &reason],
            )
            .await?;
            client.batch_execute("COMMIT").await?;

            Ok(rows
                .iter()
                .map(|row| (key_of(row), row.get("id")))
                .collect())
        })
    }

    /// Writes the final status of one of `this` agent's rows. It is needed while the agent is
    /// stopped, because no relay runs then.
    pub(crate) fn finish_own(&mut self, record: &Record, this: &str) -> Result<(), DbError> {
        self.transaction(async |client| {
            let sql = "UPDATE onceward.outbox SET status = $3, reason = $4, updated_at_ms = $5
                        WHERE message_id = $1 AND claimed_by = $2 AND status = 'PUBLISHED'";
            let id = record.message.message_id.as_str();
            let status = record.status.as_str();
            let reason = storable(client, [outbox_reason(record)]).await?.remove(0);
            typed::execute(
                client,
                sql,
                &[&id, &this, &status, &reason, &record.updated_at_ms],
            )
            .await?;
            Ok(())
        })
    }

    pub(crate) fn wipe(&mut self, rows: &[SharedRow]) -> Result<(), DbError> {
        const FOUND: &str = "(dedup_key, recipient) IN (SELECT * FROM unnest($1, $2))";
        let (keys, recipients): (Vec<&str>, Vec<&str>) = rows
            .iter()
            .map(|row| &row.record.message)
            .map(|message| (&*message.dedup_key, &*message.recipient))
            .unzip();

        let cancel = format!(
            "UPDATE onceward.outbox SET status = 'CANCELLED', reason = $3, updated_at_ms = onceward.now_ms(), is_aside = false
              WHERE {FOUND} AND status = 'PENDING'"
        );
        let wipe = format!(
            "UPDATE onceward.outbox SET recipient = '', payload = onceward.content(kind, recipient, payload), ordering_key = NULL
              WHERE {FOUND} AND status NOT IN ('PENDING', 'PUBLISHING', 'PUBLISHED')"
        );

        self.run(async |client| {
            client.batch_execute(BEGIN).await?;
            typed::execute(
                client,
                &with_keys(&cancel, 1, &keys),
                &[&keys, &recipients, &cancel_reason()],
            )
            .await?;
            let wiped =
                typed::execute(client, &with_keys(&wipe, 1, &keys), &[&keys, &recipients]).await?;
            commit_durably(client, wiped).await
        })
    }
}
