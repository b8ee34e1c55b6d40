//! Adds the keys of another source to a shared outbox, as if their rows had been sent and deleted
//! there.

use super::insert::commit_durably;
use super::{BEGIN, Server, typed};
use crate::store::db::DbError;
use crate::store::inbox::{MAY_BE_SENT, Record};
use crate::store::outbox::shared::ImportCounts;

/// Inserts the keys with their content hashes. A wiped message gets 'unknown', which matches no
/// content, so a repeat of its event is HELD.
const INSERT_KEYS: &str = "
    INSERT INTO onceward.outbox_key (dedup_key, content, deleted_ms)
    SELECT dedup_key, CASE WHEN payload IS NULL THEN 'unknown' ELSE onceward.content(kind, recipient, payload) END, onceward.now_ms()
      FROM unnest($1, $2, $3, $4) AS old (dedup_key, kind, recipient, payload)
        ON CONFLICT DO NOTHING";

/// Gives the unclaimed rows with these keys a reason, which makes agents ingest them as HELD.
const HOLD_REPEATS: &str = "UPDATE onceward.outbox SET reason = coalesce(reason, $2) WHERE dedup_key = ANY ($1) AND status = 'PENDING'";

/// Counts the rows with these keys that an agent has sent, or is about to send, as other messages.
const COUNT_CLAIMED: &str = "
    SELECT count(*) FROM onceward.outbox AS row JOIN unnest($1, $2) AS old (dedup_key, message_id) USING (dedup_key)
     WHERE (status IN ('SENT', 'ERROR') OR status IN ('PUBLISHING', 'PUBLISHED') AND reason IS NULL)
       AND row.message_id <> old.message_id";

impl Server {
    /// Imports one batch in one transaction, and adds to `counts`. Repeating it changes nothing.
    pub(crate) fn import_keys(
        &mut self,
        records: &[Record],
        counts: &mut ImportCounts,
    ) -> Result<(), DbError> {
        // PostgreSQL's text cannot hold NUL.
        let column = |value: fn(&Record) -> Option<&str>| -> Vec<Option<String>> {
            records
                .iter()
                .map(|record| value(record).map(|text| text.replace('\0', "\u{fffd}")))
                .collect()
        };
        let keys = column(|record| Some(&record.message.dedup_key));
        let ids = column(|record| Some(record.message.message_id.as_str()));
        let kinds = column(|record| Some(&record.message.kind));
        let recipients = column(|record| Some(&record.message.recipient));
        let payloads = column(|record| (!record.wiped).then_some(&record.message.payload));

        let reason =
            format!("{MAY_BE_SENT} its dedup_key was used in the source whose keys were imported");

        self.run(async |client| {
            client.batch_execute(BEGIN).await?;
            counts.total += records.len() as u64;
            let added = typed::execute(
                client,
                INSERT_KEYS,
                &[&keys, &kinds, &recipients, &payloads],
            )
            .await?;
            counts.added += added;

            counts.held += typed::execute(client, HOLD_REPEATS, &[&keys, &reason]).await?;

            let claimed = typed::query_one(client, COUNT_CLAIMED, &[&keys, &ids]).await?;
            counts.claimed += claimed.try_get::<_, i64>(0)?.unsigned_abs();

            commit_durably(client, added).await
        })
    }
}
