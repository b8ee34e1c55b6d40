//! Reconciles the inbox with the shared outbox: at startup, after a failover or after
//! `source reassign`. `tests/model/shared.rs` checks these rules in every interleaving.
//!
//! A failover or restore can lose commits, so that a row that was sent looks new or is missing. The
//! inboxes still have those messages, so each agent writes its records back, in batches. A batch is
//! one transaction, which blocks all claims:
//!
//! 1. Refuse the agent if another one has its id.
//! 2. Register it. The final batch also records that it has reconciled with this server.
//! 3. Apply its hand-backs and holds (`hand_back.rs`), unless its messages were reassigned.
//! 4. Write its statuses, insert the rows that are missing, and report the messages that now belong
//!    to another agent or may have been sent.
//!
//! # Invariants
//!
//! - **After a failover, no agent sends until every registered agent has reconciled** with the new
//!   server (`onceward.all_known()`), because any of them may have sent a row that now looks new.
//! - **An unfinished message reclaims an unclaimed row only then.** A final status is written at
//!   once.

use std::collections::HashSet;

use tokio_postgres::{Client, Error, Row};

use super::encoding::{storable, with_key, with_keys};
use super::{BEGIN, typed};
use crate::model::reason::{self, ReasonCode};
use crate::store::inbox::Record;
use crate::store::outbox::{Compared, outbox_reason};

/// Restarts the 30 s during which no agent may claim rows. A new schema normally waits only 3 s.
/// But if an agent remembers an earlier database, the new schema replaces a lost one, and must wait
/// as long as after a failover.
const RESTART_FIRST_WAIT: &str = "UPDATE onceward.server SET since = clock_timestamp() WHERE since > clock_timestamp() - interval '57 s'";

/// What the outbox has under a message's key.
pub(super) enum Found {
    /// Another agent owns the row, or may have sent it.
    OwnedByOther,
    /// A row that is unclaimed, or newly claimed by this agent.
    Free,
    /// The row was deleted, but its key is retained.
    KeyOnly,
    Nothing,
}

/// What a reconciliation does about a message whose status it could not write to a row.
#[derive(PartialEq, Eq, Debug)]
enum Step {
    GiveUp,
    Hold,
    InsertAgain,
    Nothing,
}

/// See [`Comparing::put_back`] for `registered` and `all_known`.
fn decide(found: Found, record: &Record, registered: bool, all_known: bool) -> Step {
    let is_open = !record.status.is_finished();
    let is_doubted = record.holds().has(ReasonCode::MayBeSent);
    match found {
        Found::OwnedByOther => Step::GiveUp,
        // The message was reassigned. Only finished rows are deleted, so its new owner has
        // finished it.
        Found::KeyOnly if !registered => Step::GiveUp,
        // Do not restore a wiped message that is unfinished. Restore a finished one, because its
        // event may be inserted again.
        _ if record.wiped && is_open => Step::Nothing,
        // Another agent may have sent it before a failover, or an operator requeued it after its
        // row was deleted.
        Found::KeyOnly if is_open && !is_doubted => Step::Hold,
        Found::KeyOnly => Step::Nothing,
        // Another agent may have sent it so long ago that its key has expired, or a failover lost
        // the row.
        Found::Nothing if is_open && !is_doubted && !registered => Step::Hold,
        Found::Nothing | Found::Free if is_open && !all_known => Step::Nothing,
        Found::Nothing | Found::Free => Step::InsertAgain,
    }
}

/// The outcome of one batch.
pub(super) enum Joined {
    Compared(Compared),
    /// The database records a start of this agent that is not in `runs`. Two agents therefore have
    /// this id, and one is a copy.
    IsCopy,
    /// The agent was seen on another machine at this time (UTC milliseconds), recently enough to
    /// hold a lease.
    SeenElsewhere(i64),
}

/// One batch of a reconciliation. See [`Outbox::compare`](super::Outbox::compare).
pub(super) struct Comparing<'a> {
    pub(super) agent: &'a String,
    pub(super) version: &'a str,
    pub(super) runs: &'a [String],
    /// The database's `onceward.server_id()` at the last heartbeat. The relay has published its
    /// opt-outs only to that server, so the final batch is rolled back if the id has changed.
    pub(super) last_server_id: Option<&'a str>,
    pub(super) known_agents: &'a Vec<String>,
    pub(super) mine: &'a [Record],
    pub(super) cursor: i64,
    pub(super) is_last: bool,
}

impl Comparing<'_> {
    /// Restores the rows that the database has lost, and finds the messages that now belong to
    /// another agent.
    pub(super) async fn run(&self, client: &Client) -> Result<Joined, Error> {
        client.batch_execute(BEGIN).await?;
        if self.is_last
            && let Some(last_server_id) = self.last_server_id
            && has_server_changed(client, last_server_id).await?
        {
            client.batch_execute("ROLLBACK").await?;
            return Ok(Joined::Compared(Compared::default()));
        }

        // Locking `onceward.server` blocks all claims, so time out and retry rather than wait for a
        // row that an application has locked. If the server id has changed, the UPDATE blocks
        // claims for another 30 s.
        client
            .batch_execute(
                "SELECT FROM onceward.server FOR UPDATE; SET LOCAL lock_timeout = '200ms'",
            )
            .await?;
        client
            .batch_execute(
                "UPDATE onceward.server SET id = onceward.server_id(), since = clock_timestamp() WHERE id <> onceward.server_id()",
            )
            .await?;

        // A recent heartbeat from this same state directory does not indicate a copy. The process
        // that sent it has ended, because this process holds the directory's lock.
        let registration = typed::query_opt(
            client,
            "SELECT seen_at IS NULL AS was_given_up, compared IS NOT DISTINCT FROM onceward.server_id() AS is_same_server,
                    coalesce(run <> ALL ($2), false) AS is_copy,
                    CASE WHEN seen_at > clock_timestamp() - interval '25 s' AND split_part(run, '/', 1) <> split_part($3, '/', 1)
                         THEN (extract(epoch FROM seen_at) * 1000)::bigint END AS seen_elsewhere_ms
               FROM onceward.agent WHERE id = $1",
            &[self.agent, &self.runs, &self.runs.last()],
        )
        .await?;
        let mut was_reassigned = false;
        let mut is_same_server = false;
        if let Some(registration) = registration {
            if let Some(refused) = refusal(&registration) {
                client.batch_execute("ROLLBACK").await?;
                return Ok(refused);
            }
            was_reassigned = registration.get("was_given_up");
            is_same_server = registration.get("is_same_server");
        } else if !self.mine.is_empty() || !self.known_agents.is_empty() {
            client.batch_execute(RESTART_FIRST_WAIT).await?;
        }

        if !was_reassigned && !is_same_server {
            // Register the agents whose registration the failover lost, so that every agent waits
            // for them to reconcile. They may have sent rows that now look new.
            for sql in [
                "INSERT INTO onceward.agent (id, version, seen_at, told) SELECT id, '', clock_timestamp(), 0 FROM unnest($1) AS id
                 ON CONFLICT (id) DO NOTHING",
                "UPDATE onceward.agent SET seen_at = clock_timestamp()
                  WHERE id = ANY ($1) AND seen_at IS NULL AND compared IS DISTINCT FROM onceward.server_id()",
            ] {
                typed::execute(client, sql, &[self.known_agents]).await?;
            }
        }
        self.join(client).await?;

        let all_known = self.is_last
            && client
                .query_typed_one("SELECT onceward.all_known()", &[])
                .await?
                .get(0);
        if all_known {
            super::requests::reopen(client, self.mine).await?;
        }
        if !was_reassigned {
            self.hand_back(client, is_same_server).await?;
            self.restore_holds(client).await?;
        }

        let outdated = self.outdated(client).await?;
        let current: Vec<Record> = self
            .mine
            .iter()
            .filter(|record| !outdated.contains(&record.id))
            .cloned()
            .collect();
        let current = Comparing {
            mine: &current,
            ..*self
        };
        let mut compared = current.put_back(client, !was_reassigned, all_known).await?;
        compared.lost.extend(outdated);

        client.batch_execute("COMMIT").await?;
        Ok(Joined::Compared(compared))
    }

    /// Registers this start of the agent, and its cursor. The final batch also stores a heartbeat,
    /// and marks the agent as reconciled with this server.
    async fn join(&self, client: &Client) -> Result<(), Error> {
        let join = if self.is_last {
            "INSERT INTO onceward.agent (id, version, told, run, seen_at, compared)
             VALUES ($1, $2, $3, $4, clock_timestamp(), onceward.server_id())
             ON CONFLICT (id) DO UPDATE SET version = $2, told = greatest(onceward.agent.told, $3), run = $4,
                                            seen_at = clock_timestamp(), compared = onceward.server_id()"
        } else {
            "INSERT INTO onceward.agent (id, version, told, run, seen_at) VALUES ($1, $2, $3, $4, clock_timestamp())
             ON CONFLICT (id) DO UPDATE SET version = $2, told = greatest(onceward.agent.told, $3), run = $4"
        };

        typed::execute(
            client,
            join,
            &[self.agent, &self.version, &self.cursor, &self.runs.last()],
        )
        .await
        .map(drop)
    }

    /// Writes this agent's inbox records to the outbox. If the agent is `registered` (not
    /// reassigned), it writes a final status even to an unfinished row that another agent has
    /// claimed. It claims an unclaimed row for an unfinished message only after every agent has
    /// reconciled (`all_known`), because another agent may have sent the message.
    async fn put_back(
        &self,
        client: &Client,
        registered: bool,
        all_known: bool,
    ) -> Result<Compared, Error> {
        let records = || self.mine.iter();
        let keys: Vec<&str> = records()
            .map(|record| record.message.dedup_key.as_str())
            .collect();
        let ids: Vec<&str> = records()
            .map(|record| record.message.message_id.as_str())
            .collect();
        let statuses: Vec<&str> = records().map(|record| record.status.in_outbox()).collect();
        let reasons = storable(client, records().map(outbox_reason)).await?;
        let times: Vec<i64> = records().map(|record| record.updated_at_ms).collect();

        // A row that is up to date is not written, so that no trigger fires twice.
        let write = "WITH matched AS MATERIALIZED (
                       SELECT row.id, my.*,
                              (row.status, row.reason, row.updated_at_ms, row.claimed_by) IS DISTINCT FROM (my.status, my.reason, my.at_ms, $1)
                                OR row.claimed_at_ms IS NULL OR row.is_aside AS is_outdated
                         FROM onceward.outbox AS row
                         JOIN unnest($2, $3, $4, $5, $6) AS my (dedup_key, message_id, status, reason, at_ms) USING (dedup_key, message_id)
                        WHERE CASE WHEN row.claimed_by = $1 THEN my.status <> 'PUBLISHED' OR NOT onceward.is_doubtful(row)
                                   WHEN row.claimed_by IS NULL THEN my.status <> 'PUBLISHED' OR $8
                                   ELSE my.status <> 'PUBLISHED' AND row.status IN ('PUBLISHING', 'PUBLISHED') AND $7 END
                          FOR NO KEY UPDATE OF row),
                     written AS (
                       UPDATE onceward.outbox AS row SET status = matched.status, reason = matched.reason, updated_at_ms = matched.at_ms,
                              claimed_by = $1, claimed_at_ms = coalesce(claimed_at_ms, onceward.now_ms()), is_aside = false
                         FROM matched WHERE row.id = matched.id AND matched.is_outdated)
                     SELECT message_id FROM matched";
        let matched = typed::query(
            client,
            &with_keys(write, 2, &keys),
            &[
                self.agent,
                &keys,
                &ids,
                &statuses,
                &reasons,
                &times,
                &registered,
                &all_known,
            ],
        )
        .await?;

        if self.is_last {
            // The outbox says that this agent owns these rows, but the inbox has no record of them.
            // The agent gave them away in commits that the database has lost, so it ingests them as
            // ERROR.
            let reason = ReasonCode::Reassigned.with("the agent that owned it has no record of it");
            typed::execute(
                client,
                "UPDATE onceward.outbox SET status = 'PUBLISHING', reason = $3
                  WHERE claimed_by = $1 AND status = 'PUBLISHED' AND message_id <> ALL ($2)",
                &[self.agent, &ids, &reason],
            )
            .await?;
        }

        // Decide about each record whose row the first statement did not match.
        let matched: HashSet<&str> = matched.iter().map(|row| row.get(0)).collect();
        let mut compared = Compared {
            may_send: all_known,
            ..Compared::default()
        };
        for record in self.mine {
            if matched.contains(record.message.message_id.as_str())
                || reason::code(record.reason.as_deref()) == Some(ReasonCode::GivenAway)
            {
                continue;
            }

            let found = self.find(client, record).await?;
            match decide(found, record, registered, all_known) {
                Step::GiveUp => compared.lost.push(record.id),
                Step::Hold => compared.doubtful.push(record.id),
                Step::InsertAgain => self.insert_again(client, record).await?,
                Step::Nothing => {}
            }
        }

        // The doubtful messages are compared again once they are HELD.
        compared.may_send &= compared.doubtful.is_empty();
        Ok(compared)
    }

    pub(super) async fn find(&self, client: &Client, mine: &Record) -> Result<Found, Error> {
        let key = &mine.message.dedup_key;
        let is_taken = "SELECT coalesce(claimed_by <> $2, false) OR onceward.is_doubtful(row) FROM onceward.outbox AS row WHERE dedup_key = $1";
        let row = typed::query_opt(client, &with_key(is_taken, key), &[key, self.agent]).await?;
        if let Some(row) = row {
            return Ok(if row.get(0) {
                Found::OwnedByOther
            } else {
                Found::Free
            });
        }

        let is_kept = "SELECT FROM onceward.outbox_key WHERE dedup_key = $1";
        let kept = typed::query_opt(client, &with_key(is_kept, key), &[key]).await?;
        Ok(if kept.is_some() {
            Found::KeyOnly
        } else {
            Found::Nothing
        })
    }

    /// Inserts the row of a message that the outbox has lost, owned by this agent.
    pub(super) async fn insert_again(&self, client: &Client, mine: &Record) -> Result<(), Error> {
        let message = &mine.message;
        let status = mine.status.in_outbox();
        let key = &message.dedup_key;
        let id = message.message_id.as_str();
        let class = message.class.as_str();
        let reason = storable(client, [outbox_reason(mine)]).await?.remove(0);

        // Blocks while the application is inserting the same key again.
        let insert_key =
            "INSERT INTO onceward.outbox_key (dedup_key) VALUES ($1) ON CONFLICT DO NOTHING";
        typed::execute(client, &with_key(insert_key, key), &[key]).await?;

        // The application may have inserted the key again. Delete that row if it has the same
        // content. If its content differs, the next statement renames it to KEY#FINGERPRINT and
        // holds it, unless that key exists already, in which case it is deleted here too.
        let delete = "DELETE FROM onceward.outbox WHERE dedup_key = $1 AND status = 'PENDING'
                         AND (onceward.content(kind, recipient, payload) = onceward.content($2, $3, $4)
                              OR $1 || '#0:' || substr(onceward.content(kind, recipient, payload), 9) IN (SELECT dedup_key FROM onceward.outbox_key))";
        typed::execute(
            client,
            &with_key(delete, key),
            &[key, &message.kind, &message.recipient, &message.payload],
        )
        .await?;
        let rename = "WITH another AS (
                        UPDATE onceward.outbox SET dedup_key = dedup_key || '#0:' || substr(onceward.content(kind, recipient, payload), 9),
                                                   reason = 'OTHER_CONTENT: its dedup_key stands for other content'
                         WHERE dedup_key = $1 AND status = 'PENDING' RETURNING dedup_key)
                      INSERT INTO onceward.outbox_key (dedup_key) SELECT dedup_key FROM another UNION ALL SELECT $1 ON CONFLICT DO NOTHING";
        typed::execute(client, &with_key(rename, key), &[key]).await?;

        // Inserts nothing if this agent has already claimed the row that the application inserted
        // again.
        let insert = "INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, message_id, class, destination, priority,
                                                  not_before_ms, expires_at_ms, traceparent, created_at_ms, status, reason, updated_at_ms,
                                                  claimed_by, claimed_at_ms, ordering_key)
                      VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, onceward.now_ms(), $17)
                      ON CONFLICT (dedup_key) DO NOTHING";
        typed::execute(
            client,
            &with_key(insert, key),
            &[
                key,
                &message.kind,
                &message.recipient,
                &message.payload,
                &id,
                &class,
                &message.destination.as_str(),
                &i32::from(message.priority),
                &message.not_before_ms,
                &message.expires_at_ms,
                &message.traceparent,
                &message.created_at_ms,
                &status,
                &reason,
                &mine.updated_at_ms,
                self.agent,
                &message.ordering_key,
            ],
        )
        .await?;
        Ok(())
    }
}

/// Whether `onceward.server_id()` differs from `last_id`.
async fn has_server_changed(client: &Client, last_id: &str) -> Result<bool, Error> {
    let row = client
        .query_typed_one("SELECT onceward.server_id()", &[])
        .await?;
    Ok(row.get::<_, &str>(0) != last_id)
}

/// Why the agent may not join, if its earlier registration shows another agent with its id.
fn refusal(registration: &Row) -> Option<Joined> {
    let seen_elsewhere_ms: Option<i64> = registration.get("seen_elsewhere_ms");
    if registration.get("is_copy") {
        return Some(Joined::IsCopy);
    }
    seen_elsewhere_ms.map(Joined::SeenElsewhere)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::inbox::records;
    use crate::store::tests::{TestInbox, add_message};

    #[test]
    fn an_open_message_gets_a_row_again_only_if_no_other_agent_can_have_sent_it() {
        let mut inbox = TestInbox::new();
        let sent = "status = 'SENT'";
        let in_doubt = "status = 'HELD', reason = 'MAY_BE_SENT: by another agent'";
        for (found, message, registered, all_known, step) in [
            (Found::OwnedByOther, "", true, true, Step::GiveUp),
            (Found::KeyOnly, "", false, true, Step::GiveUp),
            (Found::KeyOnly, "", true, true, Step::Hold),
            (Found::KeyOnly, in_doubt, true, true, Step::Nothing),
            (Found::KeyOnly, sent, true, true, Step::Nothing),
            (Found::Nothing, "", false, true, Step::Hold),
            (Found::Nothing, in_doubt, false, true, Step::InsertAgain),
            (Found::Nothing, "", true, true, Step::InsertAgain),
            (Found::Nothing, "", true, false, Step::Nothing),
            (Found::Free, "", true, false, Step::Nothing),
            (
                Found::Nothing,
                "fingerprint = ''",
                true,
                true,
                Step::Nothing,
            ),
            (
                Found::Nothing,
                "status = 'SENT', fingerprint = ''",
                false,
                false,
                Step::InsertAgain,
            ),
        ] {
            let turn = inbox.turn();
            let id = add_message(&turn, "a", message);
            let record = &records(&turn, &[id]).unwrap()[0];
            assert_eq!(
                decide(found, record, registered, all_known),
                step,
                "{message}"
            );
        }
    }
}
