//! Detects schema drift in a shared outbox, from catalogs that every role can read.

use std::time::{Duration, Instant};

use super::encoding::with_keys;
use super::{MESSAGE, Server, read, setup, shape};
use crate::base::clock;
use crate::store::db::DbError;
use crate::store::db::migrate::POSTGRES;
use crate::store::outbox::Row;
use crate::store::outbox::drift::{Drift, Kind, Object, Shape};

/// How often the whole schema is compared, as long as the triggers do not change.
const COMPARE_EVERY: Duration = Duration::from_secs(10);

/// Selects a value that changes whenever an outbox trigger or its function changes. The agent reads
/// it before every claim, because deduplication depends on the triggers.
const TRIGGER_STAMP: &str = "
    SELECT string_agg(xmin || '/' || (SELECT p.xmin FROM pg_catalog.pg_proc AS p WHERE p.oid = tgfoid), ',' ORDER BY tgname)
      FROM pg_catalog.pg_trigger WHERE tgrelid = pg_catalog.to_regclass('onceward.outbox')";

/// Selects one row for each table, column, index, trigger, view and function of the schema.
const CATALOG: &str = "
    WITH ours AS (SELECT oid, relname::text, relkind FROM pg_class WHERE relnamespace = 'onceward'::regnamespace AND relkind IN ('r', 'p', 'v'))
    SELECT 'column' AS kind, relname AS owner, attname::text AS name, format_type(atttypid, NULL) AS data_type, attnotnull AS flag,
           CASE attidentity WHEN '' THEN coalesce(pg_get_expr(adbin, adrelid), 'NULL') ELSE 'nextval()' END AS sql
      FROM ours JOIN pg_attribute ON attrelid = ours.oid AND attnum > 0 AND NOT attisdropped
      LEFT JOIN pg_attrdef ON (adrelid, adnum) = (attrelid, attnum)
    UNION ALL SELECT 'table', relname, relname, '', false, '' FROM ours WHERE relkind <> 'v'
    UNION ALL SELECT 'view', '', relname, '', false, '' FROM ours WHERE relkind = 'v'
    UNION ALL SELECT 'unique', relname, attname, '', false, ''
      FROM ours JOIN pg_index ON indrelid = ours.oid JOIN pg_attribute ON (attrelid, attnum) = (indrelid, indkey[0])
     WHERE indisunique AND indisvalid AND indimmediate AND indnkeyatts = 1 AND indpred IS NULL
    UNION ALL SELECT 'index', ours.relname, i.relname, '', false, CASE WHEN indpred IS NULL THEN '' ELSE 'WHERE' END
      FROM ours JOIN pg_index ON indrelid = ours.oid JOIN pg_class AS i ON i.oid = indexrelid WHERE indisvalid
    UNION ALL SELECT 'trigger', relname, tgname, '', false, CASE WHEN tgenabled IN ('O', 'A') THEN pg_get_triggerdef(t.oid) END
      FROM ours JOIN pg_trigger AS t ON tgrelid = ours.oid
    UNION ALL SELECT 'function', '', proname, '', prosecdef, prosrc FROM pg_proc WHERE pronamespace = 'onceward'::regnamespace";

/// The last comparison that found no reason to stop sending.
pub(super) struct LastComparison {
    stamp: Option<String>,
    valid_until: Instant,
    drift: Drift,
}

impl Server {
    /// Like [`Self::drift`], but usually costs one index lookup.
    pub(super) fn recent_drift(&mut self) -> Result<Drift, DbError> {
        let stamp =
            self.run(async |client| client.query_typed_one(TRIGGER_STAMP, &[]).await?.try_get(0))?;
        self.drift_at(stamp)
    }

    /// [`Self::recent_drift`] for the relay. It also fails while rows may be hidden.
    pub(super) fn drift_before_claim(&mut self) -> Result<Drift, DbError> {
        let sql = format!("SELECT ({TRIGGER_STAMP}), ({})", setup::SECURED_TABLES);
        let (stamp, secured) = self.run(async |client| {
            let row = client.query_typed_one(&sql, &[]).await?;
            let secured: Option<String> = row.try_get(1)?;
            if secured.is_some() {
                // A function's plan from the last round would go on hiding rows after BYPASSRLS.
                client.batch_execute("DISCARD PLANS").await?;
            }
            Ok((row.try_get(0)?, secured))
        })?;

        setup::refuse_secured(self, secured)?;
        self.drift_at(stamp)
    }

    fn drift_at(&mut self, stamp: Option<String>) -> Result<Drift, DbError> {
        let now = clock::mono();
        if let Some(last) = &self.last_comparison
            && last.stamp == stamp
            && now < last.valid_until
        {
            return Ok(last.drift.clone());
        }

        let drift = self.drift()?;
        self.last_comparison = if drift.stops_sending() {
            None
        } else {
            Some(LastComparison {
                stamp,
                valid_until: now + COMPARE_EVERY,
                drift: drift.clone(),
            })
        };
        Ok(drift)
    }

    pub(crate) fn drift(&mut self) -> Result<Drift, DbError> {
        let version = self.format_version()?;
        let actual: Shape = self.ask(CATALOG, &[])?.iter().map(describe).collect();

        let mut empty = Vec::new();
        for (table, row) in [("server", "id"), ("schema_version", "version")] {
            if actual.contains_key(&Object::table(table)) && self.is_empty(table)? {
                empty.push((table, row));
            }
        }

        let expected = |version| shape::of(shape::objects(version));
        // A migration must not run twice. So if the version number is lost, assume the latest
        // version whose migration added an object that the schema still has.
        let has_left_object = |next: &u32| {
            let before = expected(next - 1);
            expected(*next)
                .keys()
                .any(|object| actual.contains_key(object) && !before.contains_key(object))
        };
        let has_number = version > 1 && !empty.contains(&("schema_version", "version"));
        let version = (version + 1..=POSTGRES.latest())
            .rfind(|next| !has_number && has_left_object(next))
            .unwrap_or(version);

        let mut drift = Drift::between(version, &expected(version), &actual);
        for (table, row) in empty {
            drift.add_missing_row(table, row);
        }
        Ok(drift)
    }

    /// Whether the table is empty. False if this role may not read it, as with a bridge's role.
    fn is_empty(&mut self, table: &str) -> Result<bool, DbError> {
        let may_read = self.ask(
            &format!("SELECT WHERE has_table_privilege('onceward.{table}', 'SELECT')"),
            &[],
        )?;
        if may_read.is_empty() {
            return Ok(false);
        }

        let rows = self.ask(&format!("SELECT FROM onceward.{table}"), &[])?;
        Ok(rows.is_empty())
    }

    pub(super) fn rows_with_keys(&mut self, keys: &[&str]) -> Result<Vec<Row>, DbError> {
        let sql = format!(
            "SELECT {} FROM onceward.outbox WHERE dedup_key = ANY ($1)",
            *MESSAGE
        );
        let sql = with_keys(&sql, 1, keys);
        self.run(async |client| {
            let rows = super::server::statement(client, &sql, &[&keys]).await?;
            rows.iter().map(read).collect()
        })
    }
}

/// Converts a row of [`CATALOG`] into an object and its normalized definition.
fn describe(row: &tokio_postgres::Row) -> (Object, String) {
    let sql = row.get::<_, Option<&str>>("sql").unwrap_or_default();
    let (kind, definition) = match row.get("kind") {
        "column" => (
            Kind::Column,
            shape::column(row.get("data_type"), row.get("flag"), sql),
        ),
        "function" => (Kind::Function, shape::function(sql, row.get("flag"))),
        "trigger" => (Kind::Trigger, shape::trigger(sql)),
        "index" => (Kind::Index, shape::index(sql)),
        "unique" => (Kind::Unique, String::new()),
        "view" => (Kind::View, String::new()),
        _ => (Kind::Table, String::new()),
    };

    let object = Object::new(kind, row.get("owner"), row.get("name"));
    (object, definition)
}
