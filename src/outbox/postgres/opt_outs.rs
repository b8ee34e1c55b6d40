//! Opt-outs for all agents. The table `onceward.suppress` tells, row by row, who gets nothing more, and who does again. Each agent
//! follows it in its own list, in `outbox.db`, and sends nothing from there before it has read it.

use rusqlite::{Connection, OptionalExtension};
use tokio_postgres::types::Type;

use super::{BEGIN, PostgresOutbox, Server};
use crate::db::migrate::OUTBOX;
use crate::db::{DbError, Use};
use crate::outbox::suppress;
use crate::policy::consent::OptOut;

/// Rows that are read at once.
const BATCH: i64 = 10_000;

/// A server, and the last row there.
pub(super) type LastRow = (String, i64);

impl Server {
    /// Tells all agents that these recipients get nothing more; with `opt_in`, that they do again. Returns the server's time.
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

impl PostgresOutbox {
    /// Writes what is new there into this agent's list. Doing it twice is safe.
    pub(super) fn follow_opt_outs(&mut self, (server, last): LastRow) -> Result<(), DbError> {
        let mut own = OUTBOX.open(&self.own, Use::Own)?;
        let key = format!("opt_outs of {}", self.server.settings.name);
        let wrong = |error| DbError::new(&self.own, error);
        let known: Option<String> = own
            .query_row("SELECT value FROM outbox_meta WHERE key = ?1", [&key], |row| row.get(0))
            .optional()
            .map_err(wrong)?;
        // Another server may have forgotten some, so all are read again.
        let known = known.and_then(|known| known.strip_prefix(&server)?.trim().parse().ok());
        let mut after: i64 = known.unwrap_or(0);
        while after < last {
            let rows = self.server.ask(
                "SELECT id, recipient, destination, channel, class, note, opt_in, at_ms FROM onceward.suppress WHERE id > $1 ORDER BY id LIMIT $2",
                &[(&after, Type::INT8), (&BATCH, Type::INT8)],
            )?;
            after = rows.last().map_or(last, |row| row.get("id"));
            let rows: Vec<(&str, Change<'_>)> = rows
                .iter()
                .map(|row| {
                    let covers = OptOut {
                        destination: row.get("destination"),
                        channel: row.get("channel"),
                        class: row.get("class"),
                    };
                    (
                        row.get("recipient"),
                        Change {
                            covers,
                            note: row.get("note"),
                            opt_in: row.get("opt_in"),
                            at_ms: row.get("at_ms"),
                        },
                    )
                })
                .collect();
            for alike in rows.chunk_by(|(_, one), (_, next)| one == next) {
                let recipients: Vec<&str> = alike.iter().map(|(recipient, _)| *recipient).collect();
                alike[0].1.apply(&mut own, &recipients).map_err(wrong)?;
            }
            own.execute(
                "INSERT OR REPLACE INTO outbox_meta VALUES (?1, ?2)",
                [&key, &format!("{server} {after}")],
            )
            .map_err(wrong)?;
        }
        self.opt_outs = Some((server, last));
        Ok(())
    }
}

/// What rows say of their recipients.
#[derive(PartialEq)]
struct Change<'a> {
    covers: OptOut,
    note: Option<&'a str>,
    opt_in: bool,
    /// What somebody has written into this agent's own list after that, stays.
    at_ms: i64,
}

impl Change<'_> {
    fn apply(&self, own: &mut Connection, recipients: &[&str]) -> rusqlite::Result<usize> {
        match self.opt_in {
            true => suppress::remove(own, recipients, &self.covers, self.at_ms),
            false => suppress::add(own, recipients, &self.covers, self.note, self.at_ms),
        }
    }
}
