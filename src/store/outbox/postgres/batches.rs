//! Batches in a shared outbox. Each definition is a row of `outbox_key`, a table that applications
//! cannot read. The row has no `deleted_ms`, so it never expires. The [`ListOwner`] is such a row too.

use tokio_postgres::Row;

use super::encoding::Lacking;
use super::insert::commit_durably;
use super::people::inbox_status;
use super::{BEGIN, Server, typed};
use crate::model::lifecycle::Status;
use crate::store::db::DbError;
use crate::store::inbox::lists::batches::{Member, MemberQuery, RowFacts};
use crate::store::outbox::list_owner::ListOwner;

/// Selects the definition of each batch.
const DEFINITIONS: &str = "
    WITH RECURSIVE batch (key) AS (
      SELECT min(dedup_key) FROM onceward.outbox_key WHERE dedup_key > 'batch:'
      UNION ALL -- one index lookup skips all messages of a batch
      SELECT (SELECT min(dedup_key) FROM onceward.outbox_key
               WHERE dedup_key > CASE WHEN key LIKE 'batch:%:%' THEN 'batch:' || split_part(key, ':', 2) || ';' ELSE key END)
        FROM batch WHERE key < 'batch;')
    SELECT content FROM batch JOIN onceward.outbox_key ON dedup_key = key WHERE content LIKE '{%'";

/// The first definition of a name stays, unless its secret is among `$3`. That of a server's local batch
/// follows its revisions, so that the other servers know its text and its days. JSON functions would
/// fail in some encodings.
const DEFINE: &str = r#"
    INSERT INTO onceward.outbox_key AS old (dedup_key, content)
    SELECT DISTINCT ON (key) * FROM unnest($1, $2) AS new (key, content) ORDER BY key, substring(content FROM '"revision":([0-9]+)')::bigint DESC
    ON CONFLICT (dedup_key) DO UPDATE SET content = excluded.content
     WHERE old.content LIKE '%"source":"outbox"%'
       AND substring(old.content FROM '"secret":"([^"]*)') = substring(excluded.content FROM '"secret":"([^"]*)')
       AND substring(old.content FROM '"revision":([0-9]+)')::bigint < substring(excluded.content FROM '"revision":([0-9]+)')::bigint
        OR substring(old.content FROM '"secret":"([^"]*)') = ANY ($3)"#;

/// The owner's key is that of a batch without a name, which [`DEFINITIONS`] skips in every release.
const OWNER: &str = "SELECT content FROM onceward.outbox_key WHERE dedup_key = 'batch:'";

/// Like [`OWNER`], but locks the row, which it creates if necessary.
const LOCK_OWNER: &str = "
    INSERT INTO onceward.outbox_key (dedup_key) VALUES ('batch:') ON CONFLICT (dedup_key) DO UPDATE SET deleted_ms = NULL
    RETURNING content";

const STORE_OWNER: &str = "UPDATE onceward.outbox_key SET content = $1 WHERE dedup_key = 'batch:'";

fn read_owner(row: &Row) -> ListOwner {
    let json = row.get::<_, Option<&str>>("content").unwrap_or_default();
    serde_json::from_str(json).unwrap_or_default()
}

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
        replaceable: &[String],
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
            let added = typed::execute(client, DEFINE, &[&keys, &values, &replaceable]).await?;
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
            let rows = self.ask(&sql, &[&after, &end, &query.with_payloads])?;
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

    pub(crate) fn list_owner(&mut self) -> Result<ListOwner, DbError> {
        let rows = self.ask(OWNER, &[])?;
        Ok(rows.first().map(read_owner).unwrap_or_default())
    }

    pub(crate) fn change_list_owner(
        &mut self,
        change: &mut dyn FnMut(&mut ListOwner),
    ) -> Result<ListOwner, DbError> {
        self.transaction(async |client| {
            let mut owner = read_owner(&client.query_typed_one(LOCK_OWNER, &[]).await?);
            change(&mut owner);

            let json = serde_json::json!(owner).to_string();
            let json = Lacking::among(client, [json.as_str()])
                .await?
                .escape_in(&json);
            typed::execute(client, STORE_OWNER, &[&json]).await?;
            Ok(owner)
        })
    }
}
