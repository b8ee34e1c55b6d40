//! The tables `onceward.pause` and `onceward.pause_confirmation`.

use tokio_postgres::{Client, Error, Row};

use super::encoding::storable;
use super::{BEGIN, Server, typed};
use crate::base::clock;
use crate::store::db::DbError;
use crate::store::inbox::shared::pauses::PauseOrder;
use crate::store::outbox::shared::PauseOrders;

/// Makes pause and resume orders commit in the order of their revision numbers, so that confirming
/// one confirms all earlier ones.
const LOCK: &str = "SELECT pg_advisory_xact_lock('onceward.pause'::regclass::oid::bigint)";

pub(super) fn order_pause(server: &mut Server, order: &PauseOrder) -> Result<Option<i64>, DbError> {
    if !server.has_table("pause")? {
        return Ok(None);
    }

    server.run(async |client| {
        client.batch_execute(&format!("{BEGIN}; {LOCK}")).await?;
        let next = "SELECT greatest(max(revision) + 1, onceward.now_ms()) FROM onceward.pause";
        let revision = client.query_typed_one(next, &[]).await?.try_get(0)?;

        let order = PauseOrder {
            revision,
            ..order.clone()
        };
        store(client, &order).await?;
        client.batch_execute("COMMIT").await?;
        Ok(Some(revision))
    })
}

pub(super) fn pause_orders(
    server: &mut Server,
    this: &str,
) -> Result<Option<PauseOrders>, DbError> {
    if !server.has_table("pause")? {
        return Ok(None);
    }

    let sql = "SELECT pause.*, onceward.now_ms() AS now_ms,
                      NOT EXISTS (SELECT FROM onceward.pause_confirmation WHERE agent = $1 AND revision >= pause.revision) AS is_unconfirmed
                 FROM onceward.pause ORDER BY revision";
    let before_ms = clock::wall_ms();
    let rows = server.query(sql, &[&this])?;
    let after_ms = clock::wall_ms();

    // The database read its clock between `before_ms` and `after_ms`. Use the smallest clock offset
    // that is consistent with that, so that a slow query does not look like a wrong clock.
    let offset =
        |database_ms: i64| (before_ms - database_ms).max(0) + (after_ms - database_ms).min(0);
    let clock_offset_ms = rows.first().map_or(0, |row| offset(row.get("now_ms")));

    let orders = rows
        .iter()
        .map(read)
        .collect::<Result<_, _>>()
        .map_err(|error| server.error(error.to_string()))?;
    let need_confirmation = rows.iter().any(|row| row.get("is_unconfirmed"));

    Ok(Some(PauseOrders {
        orders,
        need_confirmation,
        clock_offset_ms,
    }))
}

pub(super) fn confirm_pauses(
    server: &mut Server,
    this: &str,
    orders: &[PauseOrder],
) -> Result<(), DbError> {
    let revision = orders.iter().map(|order| order.revision).max().unwrap_or(0);
    server.run(async |client| {
        client.batch_execute(&format!("{BEGIN}; {LOCK}")).await?;
        for order in orders {
            store(client, order).await?;
        }

        let confirm = "INSERT INTO onceward.pause_confirmation VALUES ($1, $2) ON CONFLICT (agent) DO UPDATE SET revision = $2";
        typed::execute(client, confirm, &[&this, &revision]).await?;
        client.batch_execute("COMMIT").await
    })
}

pub(super) fn unconfirmed_agents(
    server: &mut Server,
    revision: i64,
) -> Result<Vec<String>, DbError> {
    let sql =
        "SELECT id FROM onceward.agent AS registered LEFT JOIN onceward.pause_confirmation ON agent = id
                WHERE seen_at IS NOT NULL AND coalesce(revision, 0) < $1 ORDER BY id";
    let rows = server.ask(sql, &[&revision])?;
    Ok(rows.iter().map(|row| row.get("id")).collect())
}

/// Stores an order, unless its destination has one with the same or a later revision.
async fn store(client: &Client, order: &PauseOrder) -> Result<u64, Error> {
    let sql = "INSERT INTO onceward.pause AS old (destination, revision, is_paused, who, note) VALUES ($1, $2, $3, $4, $5)
               ON CONFLICT (destination) DO UPDATE SET revision = $2, is_paused = $3, who = $4, note = $5 WHERE old.revision < $2";
    let texts = storable(client, [Some(order.who.as_str()), order.note.as_deref()]).await?;
    typed::execute(
        client,
        sql,
        &[
            &order.destination,
            &order.revision,
            &order.is_paused,
            &texts[0],
            &texts[1],
        ],
    )
    .await
}

fn read(row: &Row) -> Result<PauseOrder, Error> {
    Ok(PauseOrder {
        destination: row.try_get("destination")?,
        revision: row.try_get("revision")?,
        is_paused: row.try_get("is_paused")?,
        who: row.try_get("who")?,
        note: row.try_get("note")?,
    })
}
