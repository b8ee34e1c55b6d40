//! Deletes old rows and keys in small steps.

use super::{PostgresOutbox, typed};
use crate::base::clock;
use crate::store::db::DbError;

impl PostgresOutbox {
    /// Deletes the old rows in the next page of the outbox, and some expired keys and reports. True
    /// if there may be more.
    pub(super) fn delete_page(
        &mut self,
        before_ms: i64,
        is_retained: &dyn Fn(&str) -> bool,
    ) -> Result<bool, DbError> {
        let after = self.retention_cursor;
        let keys_ms = clock::ms(self.key_retention);
        let (next, deleted_keys) = self.server.transaction(async |client| {
            // A row's age also depends on `claimed_at_ms`, which the database's clock sets. An
            // agent with a wrong clock therefore cannot make a recently claimed row look old.
            let page = typed::query_one(
                client,
                "WITH page AS MATERIALIZED (SELECT id, message_id, status, updated_at_ms, claimed_at_ms FROM onceward.outbox
                                             WHERE id > $2 ORDER BY id LIMIT 10000),
                 old AS (SELECT id, message_id FROM page WHERE greatest(updated_at_ms, claimed_at_ms) < $1
                            AND status IN ('SENT', 'FAILED', 'SKIPPED', 'EXPIRED', 'CANCELLED') ORDER BY id LIMIT 500)
                 SELECT coalesce(array_agg(id), '{}') AS ids, coalesce(array_agg(message_id), '{}') AS message_ids,
                        CASE WHEN count(*) = 500 THEN max(id) ELSE (SELECT max(id) FROM page HAVING count(*) = 10000) END AS next
                   FROM old",
                &[&before_ms, &after],
            )
            .await?;
            let old_ids: Vec<i64> = page.try_get("ids")?;
            let message_ids: Vec<&str> = page.try_get("message_ids")?;
            let ids: Vec<i64> = old_ids
                .into_iter()
                .zip(message_ids)
                .filter(|(_, message_id)| !is_retained(message_id))
                .map(|(id, _)| id)
                .collect();

            // Their keys stay in `outbox_key`. Rows that an application has locked are left for the
            // next pass.
            let delete = "DELETE FROM onceward.outbox WHERE id IN (SELECT id FROM onceward.outbox WHERE id = ANY ($1) FOR UPDATE SKIP LOCKED)";
            typed::execute(client, delete, &[&ids]).await?;

            let deleted_keys = typed::execute(
                client,
                "DELETE FROM onceward.outbox_key WHERE dedup_key IN (
                   SELECT dedup_key FROM onceward.outbox_key WHERE deleted_ms < onceward.now_ms() - $1 LIMIT 500
                      FOR UPDATE SKIP LOCKED)",
                &[&keys_ms],
            )
            .await?;
            Ok((page.try_get::<_, Option<i64>>("next")?, deleted_keys))
        })?;

        self.retention_cursor = next.unwrap_or(0);
        let has_more_reports = super::reports::delete_expired(&mut self.server)?;
        Ok(has_more_reports || next.is_some() || deleted_keys > 0)
    }
}
