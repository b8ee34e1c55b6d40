//! Applies an event's effect once, however often the event is delivered.
//!
//! The table `once` has a row for each consumer and event, with the event's fingerprint and the
//! effect's result. A redelivery finds that row and returns the stored result.
//!
//! # Invariants
//!
//! - The effect and its row commit in one transaction.
//! - The commit is synced, whatever the connection's own `synchronous` setting is.

use rusqlite::{Connection, OptionalExtension, Transaction, TransactionBehavior};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Why an event has no result. Its effect was rolled back, unless a commit reported a failure but
/// reached the disk. In that case, the next delivery returns the stored result.
#[derive(Debug, thiserror::Error)]
pub enum OnceError<E> {
    /// The effect's own error.
    #[error("the effect failed: {0}")]
    Effect(E),
    /// The event id was already used with another fingerprint. A redelivery will fail again, so
    /// the event needs a person's attention.
    #[error("the event ID was already used with different content")]
    OtherContent,
    /// The database is locked, full or damaged. Have the event delivered again.
    #[error(transparent)]
    Database(#[from] rusqlite::Error),
    /// The result cannot be stored as JSON, or the stored one is of another type.
    #[error("cannot serialize or deserialize the effect's result: {0}")]
    Result(#[from] serde_json::Error),
}

/// Runs the effect of an event, or returns its stored result if it has run before.
/// Acknowledge the event when this returns `Ok`: the effect and its result are then durable.
///
/// - `consumer` names the handler. Two consumers of one event each have their own effect.
/// - `event_id` identifies the event, not the delivery, and not the order that it is about.
/// - `fingerprint` represents the event's content: a few fields as text, or a hash of
///   them. The same id with another fingerprint is refused.
///
/// The effect runs in a transaction that holds the write lock, so it can read what it changes.
/// Calls to other systems do not belong in it: put a message into the [`Outbox`](crate::Outbox)
/// instead.
///
/// The table `once` grows by a row for each event. Delete old rows when their events can no longer
/// be redelivered: `DELETE FROM once WHERE done_at_ms < ...`.
pub fn once<R, E>(
    connection: &mut Connection,
    consumer: &str,
    event_id: &str,
    fingerprint: &str,
    effect: impl FnOnce(&Transaction<'_>) -> Result<R, E>,
) -> Result<R, OnceError<E>>
where
    R: Serialize + DeserializeOwned,
{
    // An acknowledged event is never redelivered, so its effect must survive a power cut.
    let synchronous: i64 = connection.pragma_query_value(None, "synchronous", |row| row.get(0))?;
    connection.pragma_update(None, "synchronous", "EXTRA")?;

    let result = run(connection, consumer, event_id, fingerprint, effect);

    let _ = connection.pragma_update(None, "synchronous", synchronous);
    result
}

fn run<R, E>(
    connection: &mut Connection,
    consumer: &str,
    event_id: &str,
    fingerprint: &str,
    effect: impl FnOnce(&Transaction<'_>) -> Result<R, E>,
) -> Result<R, OnceError<E>>
where
    R: Serialize + DeserializeOwned,
{
    let tx = connection.transaction_with_behavior(TransactionBehavior::Immediate)?;
    tx.prepare_cached(include_str!("once.sql"))?.execute([])?;

    let known: Option<(String, String)> = tx
        .prepare_cached(
            "SELECT fingerprint, result FROM once WHERE consumer = ?1 AND event_id = ?2",
        )?
        .query_row([consumer, event_id], |row| Ok((row.get(0)?, row.get(1)?)))
        .optional()?;
    match known {
        Some((first, result)) if first == fingerprint => return Ok(serde_json::from_str(&result)?),
        Some(_) => return Err(OnceError::OtherContent),
        None => {}
    }

    tx.execute_batch("SAVEPOINT effect")?;
    let result = effect(&tx).map_err(OnceError::Effect)?;
    // Fails if the transaction has ended meanwhile. SQLite rolls back by itself when the disk is
    // full, for example.
    tx.execute_batch("RELEASE effect")?;

    tx.prepare_cached(
        "INSERT INTO once (consumer, event_id, fingerprint, result) VALUES (?1, ?2, ?3, ?4)",
    )?
    .execute([
        consumer,
        event_id,
        fingerprint,
        &serde_json::to_string(&result)?,
    ])?;
    tx.commit()?;
    Ok(result)
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    fn open() -> Connection {
        let connection = Connection::open_in_memory().expect("opened");
        connection
            .execute_batch("CREATE TABLE account (points INTEGER); INSERT INTO account VALUES (10)")
            .expect("made");
        connection
    }

    fn add_five(tx: &Transaction<'_>) -> rusqlite::Result<i64> {
        tx.query_row(
            "UPDATE account SET points = points + 5 RETURNING points",
            [],
            |row| row.get(0),
        )
    }

    #[test]
    fn a_delivery_has_an_effect_or_gets_the_result_of_the_first() {
        let mut connection = open();
        for (consumer, event_id, fingerprint, points) in [
            ("points", "E-1", "+5", Some(15)),
            ("points", "E-2", "+5", Some(20)),
            ("points", "E-1", "+5", Some(15)),
            ("points", "E-1", "+500", None),
            ("report", "E-1", "+5", Some(25)),
        ] {
            let result = once(&mut connection, consumer, event_id, fingerprint, add_five);
            assert_eq!(result.ok(), points, "{consumer} {event_id} {fingerprint}");
        }
    }

    #[test]
    fn an_effect_that_does_not_end_well_leaves_nothing_and_may_run_again() {
        let fail: [fn(&Transaction<'_>) -> rusqlite::Result<i64>; 4] = [
            |tx| add_five(tx).and(Err(rusqlite::Error::QueryReturnedNoRows)),
            |tx| panic!("{:?}", add_five(tx)),
            |tx| add_five(tx).and_then(|points| tx.execute_batch("ROLLBACK").map(|()| points)),
            |tx| {
                add_five(tx).and_then(|points| tx.execute_batch("ROLLBACK; BEGIN").map(|()| points))
            },
        ];
        for (number, fail) in fail.into_iter().enumerate() {
            let mut connection = open();
            let result = catch_unwind(AssertUnwindSafe(|| {
                once(&mut connection, "points", "E-1", "+5", fail)
            }));
            assert!(!matches!(result, Ok(Ok(_))), "{number}");
            let again = once(&mut connection, "points", "E-1", "+5", add_five);
            assert_eq!(again.expect("runs"), 15, "{number}");
        }
    }

    #[test]
    fn its_commit_is_synced_even_if_the_application_s_are_not() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut connection = Connection::open(dir.path().join("app.db")).expect("opened");
        connection
            .pragma_update(None, "synchronous", "OFF")
            .expect("set");
        let level = |connection: &Connection| {
            connection.pragma_query_value(None, "synchronous", |row| row.get::<_, i64>(0))
        };
        assert_eq!(
            once(&mut connection, "c", "E-1", "", |tx| level(tx)).expect("runs"),
            3
        );
        assert_eq!(level(&connection), Ok(0));
    }
}
