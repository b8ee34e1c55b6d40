//! The table `onceward.report`: a log of delivery reports that every agent reads.

use ring::digest::{SHA256, digest};
use tokio_postgres::Row;
use tokio_postgres::types::Type;

use super::insert::commit_durably;
use super::opt_outs::opt_out_recipient;
use super::{BEGIN, Server};
use crate::db::DbError;
use crate::inbox::shared_reports::{RETENTION_MS, ReportPage, SharedReport};
use crate::outbox::shared::ReportLog;
use crate::policy::fingerprint;

/// Ids are committed in order, so that an agent reading by id misses no row.
const LOCK: &str = "SELECT pg_advisory_xact_lock('onceward.report'::regclass::oid::bigint)";

const DELETE_EXPIRED: &str = "
    DELETE FROM onceward.report WHERE id = ANY (ARRAY(SELECT id FROM onceward.report ORDER BY id LIMIT $1)) AND at_ms < onceward.now_ms() - $2";

pub(super) fn report_log(server: &mut Server) -> Result<Option<ReportLog>, DbError> {
    if !server.has_table("report")? {
        return Ok(None);
    }
    let sql = "SELECT concat_ws('/', id, extract(epoch FROM since), 'onceward.report'::regclass::oid) AS epoch,
                      (SELECT coalesce(max(id), 0) FROM onceward.report) AS last_id, onceward.all_known() FROM onceward.server LIMIT 1";
    let row = server
        .query(sql, &[])?
        .pop()
        .ok_or_else(|| server.error("onceward.server is empty. Run `onceward migrate`"))?;
    Ok(Some(ReportLog {
        epoch: row.get("epoch"),
        end: row.get("last_id"),
        is_complete: row.get("all_known"),
    }))
}

pub(super) fn publish_reports(server: &mut Server, reports: &[SharedReport]) -> Result<(), DbError> {
    let column = |value: fn(&SharedReport) -> String| reports.iter().map(value).collect::<Vec<_>>();
    let digests = column(|report| hash(&[&report.account, &report.item, report.subject()].join("\n")));
    let subjects = column(|report| hash(report.subject()));
    let bodies = column(|report| serde_json::json!(report).to_string());
    let insert = "INSERT INTO onceward.report (digest, subject, body) SELECT * FROM unnest($1, $2, $3)
                  ON CONFLICT DO NOTHING RETURNING digest";
    let region = server.region;
    server.run(async |client| {
        // An application's uncommitted opt-out must not keep the other agents' reports waiting.
        client.batch_execute(&format!("{BEGIN}; {LOCK}; SET LOCAL lock_timeout = '200ms'")).await?;
        let columns = [&digests, &subjects, &bodies].map(|column| (column as _, Type::TEXT_ARRAY));
        let added = client.query_typed(insert, &columns).await?;
        for (report, digest) in reports.iter().zip(&digests) {
            if let Some(scope) = report.opt_out()
                && added.iter().any(|row| row.get::<_, &str>("digest") == digest)
            {
                opt_out_recipient(client, report.subject(), &scope, region).await?;
            }
        }
        let added = added.len() as u64;
        // Retention keeps pace even if no relay is ever idle.
        client
            .execute_typed(DELETE_EXPIRED, &[(&(2 * added as i64), Type::INT8), (&RETENTION_MS, Type::INT8)])
            .await?;
        commit_durably(client, added).await
    })
}

pub(super) fn reports_after(server: &mut Server, position: i64) -> Result<ReportPage, DbError> {
    let sql = "SELECT id, body FROM onceward.report WHERE id > $1 ORDER BY id LIMIT 200";
    let rows = server.ask(sql, &[(&position, Type::INT8)])?;
    Ok(ReportPage { reports: parse(server, &rows)?, last: rows.last().map(|row| row.get("id")) })
}

pub(super) fn reports_about(server: &mut Server, ids: &[&str]) -> Result<Vec<SharedReport>, DbError> {
    let subjects: Vec<String> = ids.iter().copied().map(hash).collect();
    let sql = "SELECT id, body FROM onceward.report WHERE subject = ANY ($1) ORDER BY id";
    let rows = server.ask(sql, &[(&subjects, Type::TEXT_ARRAY)])?;
    parse(server, &rows)
}

/// True if there may be more.
pub(super) fn delete_expired(server: &mut Server) -> Result<bool, DbError> {
    if !server.has_table("report")? {
        return Ok(false);
    }
    server.run(async |client| {
        client.batch_execute(&format!("{BEGIN}; {LOCK}")).await?;
        let deleted = client
            .execute_typed(DELETE_EXPIRED, &[(&1_000_i64, Type::INT8), (&RETENTION_MS, Type::INT8)])
            .await?;
        client.batch_execute("COMMIT").await.map(|()| deleted > 0)
    })
}

fn parse(server: &Server, rows: &[Row]) -> Result<Vec<SharedReport>, DbError> {
    let damaged = |id: i64| server.error(format!("row {id} of onceward.report is damaged. Delete it"));
    rows.iter().map(|row| serde_json::from_str(row.get("body")).map_err(|_| damaged(row.get("id")))).collect()
}

/// A vendor's id may be too long for an index, or contain NUL.
fn hash(text: &str) -> String {
    fingerprint::hex(&digest(&SHA256, text.as_bytes()).as_ref()[..16])
}
