//! Replicates opt-outs. `onceward.suppress` is a log of additions and removals. Each agent applies it to `suppress` in its own
//! `outbox.db` before it sends anything from the shared outbox.

use rusqlite::{Connection, OptionalExtension, TransactionBehavior};
use tokio_postgres::types::Type;

use super::{BEGIN, PostgresOutbox, Server};
use crate::config::AgentSettings;
use crate::db::migrate::OUTBOX;
use crate::db::{DbError, Use};
use crate::inbox::opt_outs::OptOutRow;
use crate::inbox::{self, Inbox};
use crate::outbox::suppress::rows;
use crate::outbox::suppress::search::Matches;
use crate::policy::consent::OptOut;
use crate::recipient::{self, Region};

/// Rows that are read at once.
const BATCH: i64 = 10_000;

/// A server, and the last row there.
pub(super) type LastRow = (String, i64);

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

impl PostgresOutbox {
    /// Sets the region, and the index through which replicated removals find their rows.
    pub(crate) fn with_opt_out_index(mut self, agent: &AgentSettings) -> Self {
        (self.region, self.inbox) = (agent.region, Some(inbox::path(&agent.state_dir)));
        self
    }

    /// Applies the new rows of the shared log to this agent's list. Idempotent.
    pub(super) fn follow_opt_outs(&mut self, (server, last): LastRow) -> Result<(), DbError> {
        let mut own = OUTBOX.open(&self.own, Use::Own)?;
        let inbox = self.inbox.as_deref().map(Inbox::open_reader).transpose()?;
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
            apply(&mut own, inbox.as_ref(), self.region, &rows).map_err(wrong)?;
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

/// Uses one transaction, so that no request falls between a removal and the opt-out that follows it.
fn apply(
    own: &mut Connection,
    inbox: Option<&Connection>,
    region: Region,
    changes: &[tokio_postgres::Row],
) -> rusqlite::Result<()> {
    let removed: Vec<&str> =
        changes.iter().filter(|change| change.get("opt_in")).map(|change| change.get("recipient")).collect();
    let mut matches = Matches::of_recipients(own, inbox, region, &removed)?;
    let tx = own.transaction_with_behavior(TransactionBehavior::Immediate)?;
    for change in changes {
        let scope = OptOut {
            destination: change.get("destination"),
            channel: change.get("channel"),
            class: change.get("class"),
        };
        let (text, at_ms) = (change.get("recipient"), change.get("at_ms"));
        if change.get("opt_in") {
            matches.delete(&tx, text, &scope, at_ms)?;
        } else {
            let stored = recipient::stored_form(text, region);
            // The table refuses an empty recipient. A blank one is stored, so that `check` reports it.
            let row = OptOutRow::new(
                if stored.is_empty() { text } else { &stored },
                &scope,
                change.get("note"),
                at_ms,
            );
            rows::insert(&tx, &row)?;
            matches.add(row);
        }
    }
    tx.commit()
}
