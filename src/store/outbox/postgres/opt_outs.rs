//! The table `onceward.suppress`: a log of opt-outs and their removals, which every agent applies
//! before it sends from the outbox.

use tokio_postgres::error::SqlState;
use tokio_postgres::types::Type;
use tokio_postgres::{Client, Error, Row};

use super::{BEGIN, Server};
use crate::model::recipient;
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::outbox::shared::OptOutChange;

impl Server {
    /// Publishes opt-outs to all agents, or with `opt_in` their removal. Returns the server's time.
    pub fn tell_opt_outs(
        &mut self,
        recipients: &[&str],
        covers: &OptOut,
        note: Option<&str>,
        opt_in: bool,
    ) -> Result<i64, DbError> {
        self.run(async |client| {
            client.batch_execute(BEGIN).await?;
            client
                .execute_typed(
                    "INSERT INTO onceward.suppress (recipient, destination, channel, class, note, opt_in)
                     SELECT recipient, $2, $3, $4, $5, $6 FROM unnest($1) AS recipient",
                    &[
                        (&recipients, Type::TEXT_ARRAY),
                        (&covers.destination, Type::TEXT),
                        (&covers.channel, Type::TEXT),
                        (&covers.class, Type::TEXT),
                        (&note, Type::TEXT),
                        (&opt_in, Type::BOOL),
                    ],
                )
                .await?;
            let now_ms = client.query_typed_one("SELECT onceward.now_ms()", &[]).await?.get(0);
            client.batch_execute("COMMIT").await?;
            Ok(now_ms)
        })
    }
}

/// A value that changes whenever the database may have lost commits. It includes the row in
/// `onceward.server`, because restoring a disk snapshot does not change `onceward.server_id()`.
pub(super) fn epoch(server: &mut Server) -> Result<String, DbError> {
    let sql = "SELECT concat_ws('/', onceward.server_id(), (SELECT id || '/' || extract(epoch FROM since) FROM onceward.server))";
    Ok(server.query(sql, &[])?[0].get(0))
}

pub(super) fn opt_outs_after(
    server: &mut Server,
    position: i64,
) -> Result<Vec<OptOutChange>, DbError> {
    let sql = "SELECT id, recipient, destination, channel, class, note, opt_in, at_ms FROM onceward.suppress
                WHERE id > $1 ORDER BY id LIMIT 10000";
    let rows = server.ask(sql, &[(&position, Type::INT8)])?;
    rows.iter()
        .map(read)
        .collect::<Result<_, _>>()
        .map_err(|error| server.error(error.to_string()))
}

pub(super) fn publish_opt_outs(server: &mut Server, rows: &[OptOutRow]) -> Result<bool, DbError> {
    server.run(async |client| {
        // Wait only briefly: an application's uncommitted opt-out may hold the lock that orders the
        // log.
        client
            .batch_execute(&format!("{BEGIN}; SET LOCAL lock_timeout = '200ms'"))
            .await?;

        match insert(client, rows).await {
            Err(error) if error.code() == Some(&SqlState::LOCK_NOT_AVAILABLE) => {
                client.batch_execute("ROLLBACK").await.map(|()| false)
            }
            Err(error) => Err(error),
            Ok(()) => client.batch_execute("COMMIT").await.map(|()| true),
        }
    })
}

/// Adds an opt-out for the recipient of a message, unless the message's row was deleted or wiped.
pub(super) async fn opt_out_recipient(
    client: &Client,
    message_id: &str,
    scope: &OptOut,
    region: recipient::Region,
) -> Result<(), Error> {
    let sql =
        "SELECT recipient, payload FROM onceward.outbox WHERE message_id = $1 AND recipient <> ''";
    let opt_out = |row: &Row| {
        let recipient = recipient::with_origin(row.get("recipient"), row.get("payload"), region);
        OptOutRow::new(&recipient, scope, Some("reported by the vendor"), i64::MAX)
    };

    let found = client
        .query_typed(sql, &[(&message_id, Type::TEXT)])
        .await?;
    insert(client, &found.iter().map(opt_out).collect::<Vec<_>>()).await
}

/// Appends opt-outs to the log, except those with a blank recipient or an unknown class. A time
/// that is in the future or not in milliseconds becomes the current time, because removals are
/// compared by time.
async fn insert(client: &Client, rows: &[OptOutRow]) -> Result<(), Error> {
    let sql = "INSERT INTO onceward.suppress (recipient, destination, channel, class, note, at_ms)
               SELECT left(recipient, 200), destination, channel, class, note,
                      least(CASE WHEN at_ms >= 1e11 THEN at_ms END, onceward.now_ms())
                 FROM unnest($1, $2, $3, $4, $5, $6) AS new (recipient, destination, channel, class, note, at_ms)
                WHERE btrim(recipient) <> '' AND class IN ('', 'TRANSACTIONAL', 'ADVERTISING')";

    // PostgreSQL's text cannot hold NUL.
    let column = |value: fn(&OptOutRow) -> Option<String>| -> Vec<Option<String>> {
        rows.iter()
            .map(|row| value(row).map(|text| text.replace('\0', " ")))
            .collect()
    };
    let texts = [
        column(|row| Some(row.identity.recipient.lossy().into())),
        column(|row| Some(row.identity.destination.lossy().into())),
        column(|row| Some(row.identity.channel.lossy().into())),
        column(|row| Some(row.identity.class.lossy().into())),
        column(|row| row.note.clone()),
    ];
    let times: Vec<i64> = rows.iter().map(|row| row.at_ms).collect();

    let mut values: Vec<_> = texts
        .iter()
        .map(|column| (column as _, Type::TEXT_ARRAY))
        .collect();
    values.push((&times as _, Type::INT8_ARRAY));
    client.execute_typed(sql, &values).await.map(drop)
}

fn read(row: &Row) -> Result<OptOutChange, Error> {
    Ok(OptOutChange {
        position: row.try_get("id")?,
        recipient: row.try_get("recipient")?,
        scope: OptOut {
            destination: row.try_get("destination")?,
            channel: row.try_get("channel")?,
            class: row.try_get("class")?,
        },
        note: row.try_get("note")?,
        is_removal: row.try_get("opt_in")?,
        at_ms: row.try_get("at_ms")?,
    })
}
