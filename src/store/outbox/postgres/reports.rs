//! The table `onceward.report`: a log of delivery reports that every agent reads.
//!
//! An opt-out in a report for another agent applies at once if the outbox row still has the
//! recipient, and otherwise when the sending agent next runs. For this purpose, an HTTP destination
//! with `reports.opted_out` and `reports.vendor_ref` also stores the vendor's ids in the database.
//!
//! While the database is unreachable, reports for other agents stay unconfirmed at the vendor, and
//! `settle --not-sent` and `resend` refuse messages that may have one.

use std::collections::HashSet;

use ring::digest::{SHA256, digest};
use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error, Row};

use super::encoding::Lacking;
use super::insert::commit_durably;
use super::opt_outs::opt_out_recipient;
use super::{BEGIN, Server, typed};
use crate::store::db::DbError;
use crate::store::inbox::shared::report_exchange::{RETENTION_MS, ReportPage, SharedReport};
use crate::store::outbox::shared::ReportLog;
use crate::store::outbox::shared::report_log::{LogEntry, new_opt_outs};

/// Makes ids commit in order, so that an agent reading by id misses no row.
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

/// Appends the entries that the log lacks, and publishes the opt-outs that follow from them.
pub(super) fn append_to_report_log(
    server: &mut Server,
    entries: &[LogEntry],
) -> Result<(), DbError> {
    let column = |value: fn(&LogEntry) -> String| entries.iter().map(value).collect::<Vec<_>>();
    let digests = column(|entry| hash(&entry.identity()));
    let subjects = column(|entry| hash(entry.subject()));
    let bodies = column(|entry| serde_json::json!(entry).to_string());

    let insert =
        "INSERT INTO onceward.report (digest, subject, body) SELECT * FROM unnest($1, $2, $3)
                  ON CONFLICT DO NOTHING RETURNING digest";
    let region = server.region;

    server.run(async |client| {
        // Limit the wait for locks, so that an application's uncommitted opt-out does not block the
        // other agents' reports.
        client
            .batch_execute(&format!(
                "{BEGIN}; {LOCK}; SET LOCAL lock_timeout = '200ms'"
            ))
            .await?;

        let lacking = Lacking::among(client, bodies.iter().map(String::as_str)).await?;
        let bodies = Vec::from_iter(bodies.iter().map(|body| lacking.escape_in(body)));

        let inserted = typed::query(client, insert, &[&digests, &subjects, &bodies]).await?;
        let inserted: HashSet<&str> = inserted.iter().map(|row| row.get("digest")).collect();
        let added: Vec<&LogEntry> = entries
            .iter()
            .zip(&digests)
            .filter(|(_, digest)| inserted.contains(digest.as_str()))
            .map(|(entry, _)| entry)
            .collect();

        for opt_out in new_opt_outs(&added, &related(client, &added).await?) {
            client.batch_execute("SAVEPOINT opt_out").await?;
            match opt_out_recipient(client, opt_out.message_id, &opt_out.scope, region).await {
                // The sending agent also reads the report, and publishes the opt-out later.
                Err(error)
                    if opt_out.is_own && error.code() == Some(&SqlState::LOCK_NOT_AVAILABLE) =>
                {
                    client.batch_execute("ROLLBACK TO opt_out").await?;
                }
                result => result?,
            }
        }

        let added = inserted.len() as u64;
        // Delete expired rows here too, so that retention keeps pace even if no relay is ever idle.
        typed::execute(
            client,
            DELETE_EXPIRED,
            &[&(2 * added as i64), &RETENTION_MS],
        )
        .await?;
        commit_durably(client, added).await
    })
}

/// Loads the log entries that have the same [`LogEntry::subject`] as any `added` entry that can
/// cause an opt-out. Skips damaged rows.
async fn related(client: &Client, added: &[&LogEntry]) -> Result<Vec<LogEntry>, Error> {
    let subjects: Vec<String> = added
        .iter()
        .filter(|entry| entry.can_cause_opt_out())
        .map(|entry| hash(entry.subject()))
        .collect();
    if subjects.is_empty() {
        return Ok(Vec::new());
    }

    // The limit matters only if a vendor gives the same id to every message.
    let sql = "SELECT body FROM (SELECT DISTINCT unnest($1) AS subject) AS wanted,
                                LATERAL (SELECT body FROM onceward.report WHERE subject = wanted.subject LIMIT 100) AS found";
    let rows = typed::query(client, sql, &[&subjects]).await?;
    Ok(rows
        .iter()
        .filter_map(|row| serde_json::from_str(row.get("body")).ok())
        .collect())
}

pub(super) fn reports_after(server: &mut Server, position: i64) -> Result<ReportPage, DbError> {
    let sql = "SELECT id, body FROM onceward.report WHERE id > $1 ORDER BY id LIMIT 200";
    let rows = server.ask(sql, &[&position])?;
    Ok(ReportPage {
        reports: parse(server, &rows)?,
        last: rows.last().map(|row| row.get("id")),
    })
}

pub(super) fn reports_about(
    server: &mut Server,
    ids: &[&str],
) -> Result<Vec<SharedReport>, DbError> {
    let subjects: Vec<String> = ids.iter().copied().map(hash).collect();
    let sql = "SELECT id, body FROM onceward.report WHERE subject = ANY ($1) ORDER BY id";
    let rows = server.ask(sql, &[&subjects])?;
    parse(server, &rows)
}

/// Deletes some expired entries. True if there may be more.
pub(super) fn delete_expired(server: &mut Server) -> Result<bool, DbError> {
    if !server.has_table("report")? {
        return Ok(false);
    }

    server.run(async |client| {
        client.batch_execute(&format!("{BEGIN}; {LOCK}")).await?;
        let deleted = typed::execute(client, DELETE_EXPIRED, &[&1_000_i64, &RETENTION_MS]).await?;
        client.batch_execute("COMMIT").await.map(|()| deleted > 0)
    })
}

fn parse(server: &Server, rows: &[Row]) -> Result<Vec<SharedReport>, DbError> {
    let damaged =
        |id: i64| server.error(format!("row {id} of onceward.report is damaged. Delete it"));
    let entry =
        |row: &Row| serde_json::from_str(row.get("body")).map_err(|_| damaged(row.get("id")));
    rows.iter()
        .filter_map(|row| entry(row).map(LogEntry::into_report).transpose())
        .collect()
}

/// Hashes an id for storage, because a vendor's id may be too long for an index, or contain NUL.
fn hash(text: &str) -> String {
    hex::encode(&digest(&SHA256, text.as_bytes()).as_ref()[..16])
}
