//! The tables `job_refusal` and `refusing_job`: what the jobs of opt-outs have read.
//!
//! # Invariant
//!
//! **A job's refusals are its own.** They share no row with an opt-out or with another job, so
//! whoever ends one of these ends no other.

use std::sync::{Mutex, MutexGuard, PoisonError};

use rusqlite::{Connection, OptionalExtension, Result, Row, params};

use crate::policy::consent::OptOut;
use crate::store::inbox::Turn;

static CHANGING: Mutex<()> = Mutex::new(());

/// Held from a comparison with the stored refusals until its last write.
pub(crate) fn exclude_others() -> MutexGuard<'static, ()> {
    CHANGING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A row of `job_refusal`. Its `scope` names the job.
pub(crate) struct JobRefusal {
    pub(crate) id: i64,
    pub(crate) phone: String,
    /// The reading of that number which the row blocks.
    pub(crate) key: String,
    pub(crate) scope: OptOut,
    pub(crate) at_ms: i64,
}

impl JobRefusal {
    /// False in the further rows of an ambiguous number.
    pub(crate) fn is_main(&self) -> bool {
        self.key == self.phone
    }

    fn read(row: &Row<'_>) -> Result<Self> {
        Ok(Self {
            id: row.get("id")?,
            phone: row.get("phone")?,
            key: row.get("key")?,
            scope: super::read_scope(row)?,
            at_ms: row.get("at_ms")?,
        })
    }
}

/// A row of `refusing_job`, whose columns `schema.sql` describes.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct RefusingJob {
    pub(crate) note: Option<String>,
    pub(crate) unconfirmed: Option<u32>,
    pub(crate) doubled_at_ms: Option<i64>,
    pub(crate) awaited_scopes: Vec<OptOut>,
}

impl RefusingJob {
    pub(crate) fn named(inbox: &Connection, name: &str) -> Result<Option<Self>> {
        inbox
            .prepare_cached("SELECT * FROM refusing_job WHERE name = ?1")?
            .query_row([name], |row| {
                Ok(Self {
                    note: row.get("note")?,
                    unconfirmed: row.get("unconfirmed")?,
                    doubled_at_ms: row.get("doubled_at_ms")?,
                    awaited_scopes: awaited_scopes(row)?,
                })
            })
            .optional()
    }
}

/// A damaged value covers all messages.
fn awaited_scopes(row: &Row<'_>) -> Result<Vec<OptOut>> {
    let Some(json) = row.get::<_, Option<String>>("awaited_scopes")? else {
        return Ok(Vec::new());
    };
    Ok(serde_json::from_str(&json).unwrap_or_else(|_| vec![OptOut::default()]))
}

/// The jobs whose refusals are forgotten, each with the scopes that wait for it. Nothing waits for
/// a job that was removed.
pub(crate) fn awaited(inbox: &Connection) -> Result<Vec<(String, Vec<OptOut>)>> {
    inbox
        .prepare_cached(
            "SELECT name, awaited_scopes FROM refusing_job WHERE awaited_scopes IS NOT NULL AND name IN (SELECT name FROM job)",
        )?
        .query_map([], |row| Ok((row.get("name")?, awaited_scopes(row)?)))?
        .collect()
}

/// Visits every row of a job.
pub(crate) fn for_each(
    inbox: &Connection,
    job: &str,
    mut visit: impl FnMut(JobRefusal),
) -> Result<()> {
    let mut select = inbox.prepare_cached("SELECT * FROM job_refusal WHERE job = ?1")?;
    for refusal in select.query_map([job], JobRefusal::read)? {
        visit(refusal?);
    }
    Ok(())
}

/// The refusals that block one of these normalised recipients.
pub(crate) fn with_keys(inbox: &Connection, keys: &[String]) -> Result<Vec<JobRefusal>> {
    let mut select = inbox.prepare_cached("SELECT * FROM job_refusal WHERE key = ?1")?;

    let mut found = Vec::<JobRefusal>::new();
    for key in keys {
        for refusal in select.query_map([key], JobRefusal::read)? {
            let refusal = refusal?;
            let is_same =
                |other: &JobRefusal| other.phone == refusal.phone && other.scope == refusal.scope;
            if !found.iter().any(is_same) {
                found.push(refusal);
            }
        }
    }
    Ok(found)
}

/// Up to `limit` refusals with an id below `before`, newest first.
pub(crate) fn newest(inbox: &Connection, before: i64, limit: u32) -> Result<Vec<JobRefusal>> {
    inbox
        .prepare_cached(
            "SELECT * FROM job_refusal WHERE id < ?1 AND key = phone ORDER BY id DESC LIMIT ?2",
        )?
        .query_map([before, limit.into()], JobRefusal::read)?
        .collect()
}

/// Each scope that has a refusal, with its job. This reads all of them.
pub(crate) fn scopes(inbox: &Connection) -> Result<Vec<OptOut>> {
    inbox
        .prepare_cached(
            "SELECT DISTINCT job, destination, channel, class FROM job_refusal ORDER BY 1, 2, 3, 4",
        )?
        .query_map([], super::read_scope)?
        .collect()
}

/// The lowest and the highest id.
pub(crate) fn id_range(inbox: &Connection) -> Result<[Option<i64>; 2]> {
    inbox
        .prepare_cached(
            "SELECT (SELECT min(id) FROM job_refusal), (SELECT max(id) FROM job_refusal)",
        )?
        .query_row([], |row| Ok([row.get(0)?, row.get(1)?]))
}

/// Each job that has refusals, with their number.
pub(crate) fn counts(inbox: &Connection) -> Result<Vec<(String, u32)>> {
    inbox
        .prepare_cached("SELECT job, count(*) FROM job_refusal WHERE key = phone GROUP BY job")?
        .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))?
        .collect()
}

impl Turn<'_> {
    /// `keys` are the readings of one number, the most likely first.
    pub(crate) fn add_refusal(&self, job: &str, keys: &[String], scope: &OptOut) -> Result<()> {
        let mut insert = self.prepare_cached(
            "INSERT OR IGNORE INTO job_refusal (job, phone, key, destination, channel, class, at_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)",
        )?;
        for key in keys {
            insert.execute(params![
                job,
                keys[0],
                key,
                scope.destination,
                scope.channel,
                scope.class,
                self.now_ms
            ])?;
        }
        Ok(())
    }

    pub(crate) fn delete_refusal(&self, id: i64) -> Result<()> {
        self.prepare_cached("DELETE FROM job_refusal WHERE id = ?1")?
            .execute([id])
            .map(drop)
    }

    pub(crate) fn store_refusing_job(&self, name: &str, job: &RefusingJob) -> Result<()> {
        let scopes = serde_json::json!(job.awaited_scopes).to_string();
        self.prepare_cached(
            "INSERT OR REPLACE INTO refusing_job VALUES (?1, ?2, ?3, ?4, nullif(?5, '[]'))",
        )?
        .execute(params![
            name,
            job.note,
            job.unconfirmed,
            job.doubled_at_ms,
            scopes
        ])
        .map(drop)
    }
}
