//! The relay's transaction: it publishes ingested rows, writes statuses back and claims new rows.

use tokio_postgres::types::Type;

use super::{BEGIN, IS_KNOWN, MESSAGE, PostgresOutbox, patterns, read};
use crate::model::message::MessageId;
use crate::store::db::DbError;
use crate::store::inbox::StatusChange;
use crate::store::outbox::{Row, Taken, Wanted};

impl PostgresOutbox {
    pub(super) fn write_and_claim(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        wanted: &Wanted<'_>,
    ) -> Result<Vec<Row>, DbError> {
        let (agent, run, claims) = (&self.agent, &self.run, wanted.most > 0 && self.has_right_clock);
        // Of several changes of a message, only the last counts.
        let mut to_tell = std::mem::take(&mut self.untold);
        for change in changes {
            to_tell.retain(|known| known.message_id != change.message_id);
            to_tell.push(change.clone());
        }
        // If this fails, they are compared and told again.
        let told = std::mem::take(&mut self.told).max(changes.last().map_or(0, |last| last.change));
        let done = self.server.run(async |client| {
            client.batch_execute(BEGIN).await?;
            // Locks our own row, too: a person who gives our messages away has to wait.
            let known = client
                .execute_typed(
                    &format!(
                        "UPDATE onceward.agent SET seen_at = clock_timestamp(), beats = beats + 1 WHERE id = $1 AND {IS_KNOWN}"
                    ),
                    &[(agent, Type::TEXT), (run, Type::TEXT)],
                )
                .await?;
            if known == 0 || mark_published(client, agent, taken).await? != taken.len() as u64 {
                client.batch_execute("ROLLBACK").await?;
                return Ok(None);
            }
            let untold = tell(client, agent, &to_tell, told).await?;
            let rows = if claims { claim(client, agent, wanted).await? } else { Vec::new() };
            client.batch_execute("COMMIT").await?;
            Ok(Some((rows, untold)))
        })?;
        self.doubts = done.is_none();
        let Some((rows, untold)) = done else {
            return Err(self.server.error("this agent no longer owns some of its messages"));
        };
        to_tell.retain(|change| untold.contains(&change.message_id));
        (self.told, self.untold) = (told, to_tell);
        Ok(rows)
    }
}

/// From here on, and not before, this agent may send them. Returns how many are still its own.
async fn mark_published(
    client: &tokio_postgres::Client,
    agent: &String,
    taken: &[Taken],
) -> Result<u64, tokio_postgres::Error> {
    if taken.is_empty() {
        return Ok(0);
    }
    let rows: Vec<i64> = taken.iter().map(|taken| taken.place.id()).collect();
    let ids: Vec<&str> = taken.iter().map(|taken| taken.message_id.as_str()).collect();
    client
        .execute_typed(
            "UPDATE onceward.outbox AS row SET status = 'PUBLISHED', message_id = taken.message_id, updated_at_ms = onceward.now_ms()
               FROM unnest($2, $3) AS taken (id, message_id)
              WHERE row.id = taken.id AND row.status = 'PUBLISHING' AND row.claimed_by = $1",
            &[(agent, Type::TEXT), (&rows, Type::INT8_ARRAY), (&ids, Type::TEXT_ARRAY)],
        )
        .await
}

/// Tells rows what became of their messages, up to the change `told`. Returns those that a program has locked, perhaps to delete them,
/// and has not committed yet: they hear it later, and nobody waits for that.
async fn tell(
    client: &tokio_postgres::Client,
    agent: &String,
    changes: &[StatusChange],
    told: i64,
) -> Result<Vec<MessageId>, tokio_postgres::Error> {
    if changes.is_empty() {
        return Ok(Vec::new());
    }
    // Other content under a key that the agent knows has the key KEY#FINGERPRINT there.
    let rows: Vec<(&str, &StatusChange)> = changes
        .iter()
        .flat_map(|one| {
            let known_here = one.dedup_key.rsplit_once('#').map(|(key, _)| key);
            [Some(one.dedup_key.as_str()), known_here].into_iter().flatten().map(move |key| (key, one))
        })
        .collect();
    let keys: Vec<&str> = rows.iter().map(|(key, _)| *key).collect();
    let ids: Vec<&str> = rows.iter().map(|(_, one)| one.message_id.as_str()).collect();
    let statuses: Vec<&str> = rows.iter().map(|(_, one)| one.status.in_outbox()).collect();
    let reasons: Vec<Option<&str>> = rows.iter().map(|(_, one)| one.reason.as_deref()).collect();
    let times: Vec<i64> = rows.iter().map(|(_, one)| one.at_ms).collect();
    let locked = client
        .query_typed(
            "WITH mine AS MATERIALIZED (
               SELECT row.id, new.* FROM onceward.outbox AS row
                 JOIN unnest($2, $3, $4, $5, $6) AS new (dedup_key, message_id, status, reason, at_ms) USING (dedup_key, message_id)
                WHERE claimed_by = $1 AND row.status <> 'PUBLISHING'),
             free AS MATERIALIZED (SELECT id FROM onceward.outbox WHERE id IN (SELECT id FROM mine) FOR UPDATE SKIP LOCKED),
             told AS (
               UPDATE onceward.outbox AS row SET status = mine.status, reason = mine.reason, updated_at_ms = mine.at_ms
                 FROM mine WHERE row.id = mine.id AND row.id IN (TABLE free))
             SELECT message_id FROM mine WHERE id NOT IN (TABLE free)",
            &[
                (agent, Type::TEXT),
                (&keys, Type::TEXT_ARRAY),
                (&ids, Type::TEXT_ARRAY),
                (&statuses, Type::TEXT_ARRAY),
                (&reasons, Type::TEXT_ARRAY),
                (&times, Type::INT8_ARRAY),
            ],
        )
        .await?;
    let locked: Vec<MessageId> = locked.iter().map(|row| MessageId::new(row.get::<_, String>(0))).collect();
    // After a restart, all are told again from there on.
    let first_locked =
        changes.iter().filter(|one| locked.contains(&one.message_id)).map(|one| one.change).min();
    client
        .execute_typed(
            "UPDATE onceward.agent SET told = greatest(told, $2) WHERE id = $1",
            &[(agent, Type::TEXT), (&first_locked.map_or(told, |first| first - 1), Type::INT8)],
        )
        .await?;
    let wiped = rows.iter().filter(|(_, one)| one.fingerprint.is_some());
    let (keys, ids): (Vec<&str>, Vec<&str>) = wiped.map(|(key, one)| (key, one.message_id.as_str())).unzip();
    if !keys.is_empty() {
        client
            .execute_typed(
                "UPDATE onceward.outbox SET recipient = '', payload = onceward.content(kind, recipient, payload)
                  WHERE (dedup_key, message_id) IN (SELECT * FROM unnest($2, $3)) AND claimed_by = $1
                    AND status <> 'PUBLISHING' AND status <> 'PUBLISHED' AND message_id <> ALL ($4)",
                &[
                    (agent, Type::TEXT),
                    (&keys, Type::TEXT_ARRAY),
                    (&ids, Type::TEXT_ARRAY),
                    (&locked.iter().map(MessageId::as_str).collect::<Vec<_>>(), Type::TEXT_ARRAY),
                ],
            )
            .await?;
    }
    Ok(locked)
}

/// Claims new rows, and returns them with those that were claimed before and never marked.
async fn claim(
    client: &tokio_postgres::Client,
    agent: &String,
    wanted: &Wanted<'_>,
) -> Result<Vec<Row>, tokio_postgres::Error> {
    let (kinds, destinations) = patterns(wanted.routes);
    let rows = client
        .query_typed(
            &format!("SELECT {MESSAGE} FROM onceward.claim($1, $2, $3, $4, $5, $6)"),
            &[
                (agent, Type::TEXT),
                (&i64::from(wanted.most), Type::INT8),
                (&wanted.advertising, Type::BOOL),
                (&kinds, Type::TEXT_ARRAY),
                (&destinations, Type::TEXT_ARRAY),
                (&wanted.busy, Type::TEXT_ARRAY),
            ],
        )
        .await?;
    rows.iter().map(read).collect()
}
