//! Batches in a shared outbox. Each definition is a row of `outbox_key`, a table that applications
//! cannot read. The row has no `deleted_ms`, so it never expires.

use serde_json::{Value, json};
use tokio_postgres::types::Type;

use super::encoding::Lacking;
use super::insert::commit_durably;
use super::people::inbox_status;
use super::{BEGIN, Server};
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::store::db::DbError;
use crate::store::inbox::lists::batches::{Member, MemberQuery, RowFacts};

/// Selects the definition of each batch.
const DEFINITIONS: &str = "
    WITH RECURSIVE batch (key) AS (
      SELECT min(dedup_key) FROM onceward.outbox_key WHERE dedup_key > 'batch:'
      UNION ALL -- one index lookup skips all messages of a batch
      SELECT (SELECT min(dedup_key) FROM onceward.outbox_key
               WHERE dedup_key > CASE WHEN key LIKE 'batch:%:%' THEN 'batch:' || split_part(key, ':', 2) || ';' ELSE key END)
        FROM batch WHERE key < 'batch;')
    SELECT content FROM batch JOIN onceward.outbox_key ON dedup_key = key WHERE content LIKE '{%'";

/// The first definition of a name stays. That of a server's local batch follows its revisions, so that
/// the other servers know its text and its days. JSON functions would fail in some encodings.
const DEFINE: &str = r#"
    INSERT INTO onceward.outbox_key AS old (dedup_key, content)
    SELECT DISTINCT ON (key) * FROM unnest($1, $2) AS new (key, content) ORDER BY key, substring(content FROM '"revision":([0-9]+)')::bigint DESC
    ON CONFLICT (dedup_key) DO UPDATE SET content = excluded.content
     WHERE old.content LIKE '%"source":"outbox"%'
       AND substring(old.content FROM '"secret":"([^"]*)') = substring(excluded.content FROM '"secret":"([^"]*)')
       AND substring(old.content FROM '"revision":([0-9]+)')::bigint < substring(excluded.content FROM '"revision":([0-9]+)')::bigint"#;

/// Serializes uploads. Otherwise two could both find a key unused, and the trigger would store the
/// second row as a conflict.
const LOCK_UPLOADS: &str =
    "SELECT pg_advisory_xact_lock('onceward.outbox_key'::regclass::oid::bigint)";

const INSERT: &str = "
    INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, class, destination, priority, not_before_ms, expires_at_ms)
    SELECT dedup_key, kind, recipient, payload, class, destination, priority, nullif(not_before_ms, 0), expires_at_ms
      FROM json_populate_recordset(NULL::onceward.outbox, $1::text::json) AS new
     WHERE (SELECT true FROM onceward.outbox_key AS used WHERE used.dedup_key = new.dedup_key) IS NULL";

impl Server {
    pub(crate) fn has_all_keys(&mut self) -> Result<bool, DbError> {
        let rows = self.ask("SELECT onceward.all_known()", &[])?;
        Ok(rows.iter().any(|row| row.get(0)))
    }

    pub(crate) fn batch_definitions(&mut self) -> Result<Vec<String>, DbError> {
        let rows = self.ask(DEFINITIONS, &[])?;
        Ok(rows.iter().map(|row| row.get("content")).collect())
    }

    pub(crate) fn define_batches(
        &mut self,
        definitions: &[(String, String)],
    ) -> Result<(), DbError> {
        self.run(async |client| {
            client.batch_execute(BEGIN).await?;
            let texts = definitions
                .iter()
                .flat_map(|(key, json)| [key.as_str(), json]);
            let lacking = Lacking::among(client, texts).await?;

            // A batch whose name the database cannot store can have no messages in it either.
            let (keys, values): (Vec<&String>, Vec<String>) = definitions
                .iter()
                .filter(|(key, _)| lacking.spares(key))
                .map(|(key, json)| (key, lacking.escape_in(json)))
                .unzip();
            let added = client
                .execute_typed(
                    DEFINE,
                    &[(&keys, Type::TEXT_ARRAY), (&values, Type::TEXT_ARRAY)],
                )
                .await?;
            commit_durably(client, added).await
        })
    }

    pub(crate) fn batch_members(
        &mut self,
        query: MemberQuery<'_>,
        visit: &mut dyn FnMut(Member),
    ) -> Result<(), DbError> {
        let status = inbox_status();
        let sql = format!(
            "SELECT dedup_key, message.*
               FROM (SELECT dedup_key FROM onceward.outbox_key WHERE dedup_key > $1 AND dedup_key < $2 ORDER BY 1 LIMIT 2000) AS used
               LEFT JOIN LATERAL (
                 SELECT {status} AS status, CASE WHEN $3 AND recipient <> '' THEN payload END AS payload, not_before_ms,
                        expires_at_ms, reason, reason LIKE 'UNDELIVERED:%' AS is_undelivered
                   FROM onceward.outbox WHERE dedup_key = used.dedup_key LIMIT 1) AS message ON true
              ORDER BY dedup_key"
        );

        let mut after = format!("{}:", query.batch_key);
        let end = format!("{};", query.batch_key);

        loop {
            let rows = self.ask(
                &sql,
                &[
                    (&after, Type::TEXT),
                    (&end, Type::TEXT),
                    (&query.with_payloads, Type::BOOL),
                ],
            )?;
            let Some(last) = rows.last() else {
                return Ok(());
            };
            after = last.get("dedup_key");

            for row in rows {
                visit(Member {
                    key: row.get("dedup_key"),
                    status: row.get::<_, Option<&str>>("status").and_then(Status::parse),
                    payload: row.get("payload"),
                    not_before_ms: row.get("not_before_ms"),
                    is_undelivered: row.get::<_, Option<bool>>("is_undelivered") == Some(true),
                    expires_at_ms: row.get("expires_at_ms"),
                    reason: row.get("reason"),
                    is_in_doubt: false,
                    has_doubt: false,
                    is_retrying: false,
                    is_delivered: false,
                    changed_at_ms: None,
                    facts: RowFacts::default(),
                });
            }
        }
    }

    pub(crate) fn insert_into_batch(&mut self, messages: &[Message]) -> Result<u32, DbError> {
        let rows = messages.iter().map(|message| {
            json!({
                "dedup_key": message.dedup_key, "kind": message.kind, "recipient": message.recipient, "payload": message.payload,
                "class": message.class.as_str(), "destination": message.destination.as_str(), "priority": message.priority,
                "not_before_ms": message.not_before_ms, "expires_at_ms": message.expires_at_ms,
            })
        });
        let rows = rows.collect::<Value>().to_string();

        self.run(async |client| {
            client
                .batch_execute(&format!("{BEGIN}; {LOCK_UPLOADS}"))
                .await?;
            let inserted = client.execute_typed(INSERT, &[(&rows, Type::TEXT)]).await?;
            commit_durably(client, inserted).await?;
            Ok(inserted as u32)
        })
    }
}
