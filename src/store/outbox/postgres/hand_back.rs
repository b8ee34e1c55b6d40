//! The PostgreSQL side of a hand-back: passes the rows of messages that an agent has given up to
//! the other agents.
//!
//! The agent first leaves a tombstone for each such message
//! (`src/store/inbox/shared/hand_back.rs`). A reconciliation applies the tombstones, and `leave`
//! then passes on the rows that the agent has claimed but not ingested.
//!
//! A clean stop backdates the agent's `seen_at` (SEEN in `source list`) by 25 seconds.
//!
//! # Invariants
//!
//! - **A tombstone is applied once,** because it commits together with the agent's cursor.
//! - **After a failover, a handed-back row is held instead of freed,** because the lost commits may
//!   include its sending by another agent.

use std::time::Duration;

use tokio_postgres::{Client, Error};

use super::compare::{Comparing, Found};
use super::encoding::{storable, with_keys};
use super::typed::{self, Values};
use super::{BEGIN, IS_KNOWN, PostgresOutbox};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::db::DbError;
use crate::store::inbox::Record;
use crate::store::inbox::shared::hand_back;
use crate::store::outbox::shared::{Session, SharedOutbox};

/// Joins the rows with the messages that are passed to [`Comparing::update`].
const MINE: &str = "FROM unnest($2, $3, $4, $5) AS my (dedup_key, message_id, hold, not_before_ms) WHERE row.dedup_key = my.dedup_key";
/// An SQL condition: agent `$1` owns the unfinished row, and it is not doubtful.
const IS_OWN: &str = "row.message_id = my.message_id AND claimed_by = $1 AND status IN ('PUBLISHING', 'PUBLISHED') AND NOT onceward.is_doubtful(row)";
/// An SQL condition: the send time in the inbox differs from the row's.
const HAS_OTHER_TIME: &str = "my.not_before_ms <> coalesce(row.not_before_ms, created_at_ms)";

/// Passes on a leaving agent's PUBLISHING rows. Those without a reason become unclaimed. The others
/// go straight to a running agent, where an operator sees them even if they are not due.
const PASS_ON: [&str; 2] = [
    "UPDATE onceward.outbox SET status = 'PENDING', claimed_by = NULL, claimed_at_ms = NULL
      WHERE claimed_by = $1 AND status = 'PUBLISHING' AND reason IS NULL",
    "UPDATE onceward.outbox SET claimed_by = heir.id, claimed_at_ms = onceward.now_ms()
       FROM (SELECT id FROM onceward.agent WHERE id <> $1 AND seen_at > clock_timestamp() - interval '10 s'
              ORDER BY seen_at DESC LIMIT 1) AS heir
      WHERE claimed_by = $1 AND status = 'PUBLISHING'",
];

impl SharedOutbox for PostgresOutbox {
    fn reconfigure(&mut self, settings: &Settings) {
        self.key_retention = settings.retention.keys;
        self.lines.patience = settings.alert.backlog_age;

        // The registration shows the environment, and a reconciliation renews it.
        let is_production = settings.agent.is_production();
        self.needs_reconcile |= is_production != self.is_production;
        self.is_production = is_production;

        let name = &self.server.settings.name;
        if let Some(source) = settings.sources.iter().find(|source| source.name == *name) {
            self.server.settings.password.clone_from(&source.password);
        }
    }

    fn session(&mut self) -> Session<'_> {
        Session {
            store: &mut self.server,
            this: &self.agent,
            opt_outs: &mut self.opt_outs,
        }
    }

    fn prepare_to_stop(&mut self, timeout: Duration) {
        self.server.timeout = timeout;
        self.cursor = 0;
        self.deferred = Vec::new();
    }

    fn leave(&mut self) -> Result<(), DbError> {
        // Backdate the heartbeat, so that the other agents get this one's share of the rate limits
        // at once. The agent stays registered, because its records are needed after a failover.
        let expire = format!(
            "UPDATE onceward.agent SET seen_at = clock_timestamp() - interval '25 s' WHERE id = $1 AND {IS_KNOWN} AND onceward.all_known()"
        );
        let agent = &self.agent;
        let run = &self.run;

        self.server.run(async |client| {
            client
                .batch_execute(&format!("{BEGIN}; SELECT FROM onceward.server FOR UPDATE"))
                .await?;
            let expired = typed::execute(client, &expire, &[agent, run]).await?;
            if expired == 1 {
                for sql in PASS_ON {
                    typed::execute(client, sql, &[agent]).await?;
                }
            }
            client.batch_execute("COMMIT").await
        })
    }
}

impl Comparing<'_> {
    /// Frees the rows of the messages that this agent has handed back, or holds them after a
    /// failover.
    pub(super) async fn hand_back(
        &self,
        client: &Client,
        is_same_server: bool,
    ) -> Result<(), Error> {
        let given_up: Vec<Record> = self.mine.iter().filter_map(hand_back::original).collect();
        if !is_same_server {
            return self.hold_after_failover(client, &given_up).await;
        }

        // A trigger refuses to change a claimed row's send time, so make the row PENDING within
        // this transaction.
        let unlock = format!("status = 'PENDING' {MINE} AND {IS_OWN}");
        self.update(client, &given_up, &unlock).await?;

        let release = format!(
            "status = CASE WHEN hold IS NULL THEN 'PENDING' ELSE 'PUBLISHING' END, reason = hold, updated_at_ms = onceward.now_ms(),
             claimed_by = CASE WHEN hold IS NOT NULL THEN $1 END, claimed_at_ms = CASE WHEN hold IS NOT NULL THEN claimed_at_ms END,
             not_before_ms = CASE WHEN {HAS_OTHER_TIME} THEN my.not_before_ms ELSE row.not_before_ms END
             {MINE} AND claimed_by = $1 AND status = 'PENDING'"
        );
        self.update(client, &given_up, &release).await
    }

    /// Holds handed-back rows as possibly sent, because the failover may have lost both the
    /// hand-back and what the next owner did. An agent that has finished the message overwrites the
    /// hold.
    async fn hold_after_failover(&self, client: &Client, given_up: &[Record]) -> Result<(), Error> {
        for record in given_up {
            if matches!(self.find(client, record).await?, Found::Nothing) {
                self.insert_again(client, record).await?;
            }
        }

        let reason = ReasonCode::MayBeSent.with(
            "it was handed back during a database failover, and another agent may have sent it",
        );
        let hold = format!(
            "status = 'PUBLISHING', reason = '{reason}', claimed_by = coalesce(claimed_by, $1), claimed_at_ms = onceward.now_ms(), is_aside = false
             {MINE} AND ({IS_OWN} OR row.message_id = my.message_id AND status IN ('PENDING', 'PUBLISHING') AND reason IS NULL
                                     AND (hold IS NOT NULL OR {HAS_OTHER_TIME}))"
        );
        self.update(client, given_up, &hold).await
    }

    /// Copies the reasons of HELD messages to their rows. After a failover, another agent may claim
    /// such a row first, and must hold it too.
    pub(super) async fn restore_holds(&self, client: &Client) -> Result<(), Error> {
        let held: Vec<Record> = self
            .mine
            .iter()
            .filter(|record| record.status == Status::Held)
            .cloned()
            .collect();
        let restore = format!(
            "reason = hold {MINE} AND reason IS NULL AND (status = 'PENDING' OR status = 'PUBLISHING' AND claimed_by <> $1)"
        );
        self.update(client, &held, &restore).await
    }

    /// The inbox ids of messages that are still PENDING here, although another agent has handed
    /// them back with a hold or a later send time. The caller gives up these inbox rows, so the
    /// outbox's version applies.
    pub(super) async fn outdated(&self, client: &Client) -> Result<Vec<i64>, Error> {
        let queued = || {
            self.mine
                .iter()
                .filter(|record| record.status == Status::Pending)
        };
        let rows: Vec<_> = queued().map(|record| record.id).collect();
        let ids: Vec<_> = queued()
            .map(|record| record.message.message_id.as_str())
            .collect();
        let times: Vec<_> = queued()
            .map(|record| record.message.not_before_ms)
            .collect();

        let sql = "SELECT my.id FROM unnest($1, $2, $3) AS my (id, message_id, not_before_ms) JOIN onceward.outbox AS row USING (message_id)
                    WHERE status IN ('PENDING', 'PUBLISHING') AND (reason IS NOT NULL OR updated_at_ms IS NOT NULL AND row.not_before_ms > my.not_before_ms)";
        let found = typed::query(client, sql, &[&rows, &ids, &times]).await?;
        found.iter().map(|row| row.try_get("id")).collect()
    }

    /// Updates the outbox rows of `records`. `change` is the part of the UPDATE statement that
    /// follows SET.
    async fn update(&self, client: &Client, records: &[Record], change: &str) -> Result<(), Error> {
        if records.is_empty() {
            return Ok(());
        }

        let messages = || records.iter().map(|record| &record.message);
        let keys: Vec<_> = messages().map(|message| &message.dedup_key).collect();
        let ids: Vec<_> = messages()
            .map(|message| message.message_id.as_str())
            .collect();
        let holds = storable(
            client,
            records.iter().map(|record| record.reason.as_deref()),
        )
        .await?;
        let times: Vec<_> = messages().map(|message| message.not_before_ms).collect();
        let values: Values<'_> = &[self.agent, &keys, &ids, &holds, &times];

        let sql = format!("UPDATE onceward.outbox AS row SET {change}");
        typed::execute(client, &with_keys(&sql, 2, &keys), values)
            .await
            .map(drop)
    }
}
