//! The table `onceward.suppress`: a log of opt-outs and their removals, which every agent applies
//! before it sends from the outbox.

use tokio_postgres::error::SqlState;
use tokio_postgres::{Client, Error, Row};

use super::encoding::{Bytes, Lacking, as_bytes, storable};
use super::typed::{self, Parameter};
use super::{BEGIN, Server, setup};
use crate::model::recipient::{self, Region};
use crate::policy::consent::OptOut;
use crate::store::db::DbError;
use crate::store::inbox::opt_outs::OptOutRow;
use crate::store::outbox::shared::{OptOutChange, stay_local};

impl Server {
    /// Publishes opt-outs to all agents, or with `opt_in` their removal. Returns the server's time.
    /// It leaves out those that the database's encoding cannot hold in any spelling.
    pub fn tell_opt_outs(
        &mut self,
        recipients: &[&str],
        covers: &OptOut,
        note: Option<&str>,
        opt_in: bool,
    ) -> Result<i64, DbError> {
        let region = self.region;
        self.transaction(async |client| {
            let recipients = spellings(client, recipients, region).await?;
            let note = storable(client, [note]).await?.remove(0);

            typed::execute(
                client,
                "INSERT INTO onceward.suppress (recipient, destination, channel, class, note, opt_in)
                 SELECT recipient, $2, $3, $4, $5, $6 FROM unnest($1) AS recipient WHERE recipient IS NOT NULL",
                &[
                    &recipients,
                    &covers.destination,
                    &covers.channel,
                    &covers.class,
                    &note,
                    &opt_in,
                ],
            )
            .await?;
            Ok(client.query_typed_one("SELECT onceward.now_ms()", &[]).await?.get(0))
        })
    }
}

/// How many of these recipients the database's encoding cannot hold in any spelling.
pub(super) fn count_unpublishable(
    server: &mut Server,
    recipients: &[&str],
) -> Result<usize, DbError> {
    let region = server.region;
    server.transaction(async |client| {
        let found = spellings(client, recipients, region).await?;
        Ok(found.iter().filter(|one| one.is_none()).count())
    })
}

/// Each recipient as it is written, or else in a normal form, if the database can store that.
async fn spellings(
    client: &Client,
    recipients: &[&str],
    region: Region,
) -> Result<Vec<Option<String>>, Error> {
    let lacking = Lacking::among(client, recipients.iter().copied()).await?;
    let spell = |text: &&str| {
        let text = text.replace('\0', " ");
        if lacking.spares(&text) {
            return Some(text);
        }

        let normal =
            Some(recipient::stored_form(&text, region)).filter(|form| lacking.spares(form));
        normal.or_else(|| recipient::for_matching(&text, region))
    };
    Ok(recipients.iter().map(spell).collect())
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
    let texts = as_bytes(&["recipient", "destination", "channel"]);
    let mut select = |note: &str| {
        let sql = format!(
            "SELECT id, class, opt_in, at_ms, {texts}, {note} FROM onceward.suppress WHERE id > $1 ORDER BY id LIMIT 10000"
        );
        server.ask(&sql, &[&position])
    };
    let rows = match select(&as_bytes(&["note"])) {
        // A note has a character without Unicode. Only the names of the encodings are not translated.
        Err(error) if error.to_string().contains("UTF8") => {
            select("convert_to(note, 'SQL_ASCII') AS note")?
        }
        rows => rows?,
    };
    // The cursor must not pass a hidden row.
    setup::require_all_rows(server)?;

    let read_whole = |row: &Row| {
        let change = read(row).map_err(|error| server.error(error.to_string()))?;
        let is_utf8 = |column: &str| row.get::<_, Bytes<'_>>(column).is_utf8();
        if ["recipient", "destination", "channel"]
            .into_iter()
            .all(is_utf8)
        {
            return Ok(change);
        }

        // To go on without it could reach that customer. An unreadable byte can be one of the digits.
        Err(server.error(format!(
            "row {} of onceward.suppress is not UTF-8, so it is unclear who has opted out. Correct that row",
            change.position
        )))
    };
    rows.iter().map(read_whole).collect()
}

pub(super) fn publish_opt_outs(server: &mut Server, rows: &[OptOutRow]) -> Result<bool, DbError> {
    let region = server.region;
    server.run(async |client| {
        // Wait only briefly: an application's uncommitted opt-out may hold the lock that orders the
        // log.
        client
            .batch_execute(&format!("{BEGIN}; SET LOCAL lock_timeout = '200ms'"))
            .await?;

        match insert(client, rows, region).await {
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
    region: Region,
) -> Result<(), Error> {
    let sql =
        "SELECT recipient, payload FROM onceward.outbox WHERE message_id = $1 AND recipient <> ''";
    let opt_out = |row: &Row| {
        let recipient = recipient::with_origin(row.get("recipient"), row.get("payload"), region);
        OptOutRow::new(&recipient, scope, Some("reported by the vendor"), i64::MAX)
    };

    let found = typed::query(client, sql, &[&message_id]).await?;
    insert(
        client,
        &found.iter().map(opt_out).collect::<Vec<_>>(),
        region,
    )
    .await
}

/// Appends opt-outs to the log, except those with a blank or unstorable recipient or an unknown class. A time
/// that is in the future or not in milliseconds becomes the current time, because removals are
/// compared by time.
async fn insert(client: &Client, rows: &[OptOutRow], region: Region) -> Result<(), Error> {
    let sql = "INSERT INTO onceward.suppress (recipient, destination, channel, class, note, at_ms)
               SELECT kept, destination, channel, class, note,
                      least(CASE WHEN at_ms >= 1e11 THEN at_ms END, onceward.now_ms())
                 FROM unnest($1, $2, $3, $4, $5, $6) AS new (recipient, destination, channel, class, note, at_ms),
                      LATERAL (SELECT CASE WHEN length(recipient) > 200 AND getdatabaseencoding() = 'SQL_ASCII' -- which counts bytes
                                           THEN regexp_replace(left(recipient, 200), '[^ -~]+$', '') ELSE left(recipient, 200) END) AS cut (kept)
                WHERE btrim(kept) <> '' AND class IN ('', 'TRANSACTIONAL', 'ADVERTISING')";

    let column = |value: fn(&OptOutRow) -> String| Vec::from_iter(rows.iter().map(value));
    let [recipients, destinations, channels, classes] = [
        column(|row| row.identity.recipient.lossy().into()),
        column(|row| row.identity.destination.lossy().into()),
        column(|row| row.identity.channel.lossy().into()),
        column(|row| row.identity.class.lossy().into()),
    ];

    let recipients = spellings(
        client,
        &Vec::from_iter(recipients.iter().map(String::as_str)),
        region,
    )
    .await?;
    let unpublished = recipients.iter().filter(|one| one.is_none()).count();
    if unpublished > 0 {
        log::warn!("{}", stay_local(unpublished));
    }

    // A valid destination, channel or class is ASCII, so a replacement in one changes no match.
    let mut texts = vec![recipients];
    for scope in [&destinations, &channels, &classes] {
        texts.push(storable(client, scope.iter().map(|text| Some(text.as_str()))).await?);
    }
    texts.push(storable(client, rows.iter().map(|row| row.note.as_deref())).await?);
    let times: Vec<i64> = rows.iter().map(|row| row.at_ms).collect();

    let mut values = Vec::from_iter(texts.iter().map(|column| column as &dyn Parameter));
    values.push(&times);
    typed::execute(client, sql, &values).await.map(drop)
}

fn read(row: &Row) -> Result<OptOutChange, Error> {
    let text = |column: &str| row.try_get(column).map(|bytes: Bytes<'_>| bytes.lossy());
    Ok(OptOutChange {
        position: row.try_get("id")?,
        recipient: text("recipient")?,
        scope: OptOut {
            destination: text("destination")?,
            channel: text("channel")?,
            class: row.try_get("class")?,
            job: None,
        },
        note: super::row::text(row, "note")?,
        is_removal: row.try_get("opt_in")?,
        at_ms: row.try_get("at_ms")?,
    })
}
