//! Reads and writes single rows and pages of `suppress`.

use rusqlite::{Connection, Transaction, TransactionBehavior, params};

use super::BATCH;
use crate::model::recipient::Region;
use crate::store::db::{Lossy, dropped_sync};
use crate::store::inbox::opt_outs as index;
use crate::store::inbox::opt_outs::{Identity, OptOutRow};

/// How the note begins of an opt-out that a job has added before 0.19.0. The job's name follows.
pub(crate) const JOB_NOTE: &str = "job:";

/// Inserts an opt-out. Returns false if it already exists.
pub(crate) fn insert(outbox: &Connection, row: &OptOutRow) -> rusqlite::Result<bool> {
    let mut insert = outbox.prepare_cached(
        "INSERT INTO suppress (recipient, destination, channel, class, note, at_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
         ON CONFLICT DO NOTHING",
    )?;
    Ok(insert.execute(row.identity.params(params![row.note, row.at_ms]))? > 0)
}

pub(crate) fn exists(outbox: &Connection, identity: &Identity) -> rusqlite::Result<bool> {
    let sql =
        "SELECT 1 FROM suppress WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)";
    outbox.prepare_cached(sql)?.exists(identity.params(&[]))
}

/// Deletes a row unless it is newer than `until_ms`, and returns whether it did. Either time may be
/// in whole seconds. If that is too coarse to tell which time is later, the row is kept.
pub(crate) fn delete(
    outbox: &Connection,
    identity: &Identity,
    until_ms: i64,
) -> rusqlite::Result<bool> {
    // A time below this limit is in seconds.
    const SECONDS_BELOW: i64 = 100_000_000_000;
    let (until_seconds, until_ms) = match until_ms {
        ..SECONDS_BELOW => (until_ms, until_ms.saturating_mul(1000)),
        _ => ((until_ms - 999) / 1000, until_ms),
    };

    let mut delete = outbox.prepare_cached(
        "DELETE FROM suppress WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)
            AND (at_ms <= iif(at_ms < ?5, ?6, ?7) OR ?8)",
    )?;
    let times = params![SECONDS_BELOW, until_seconds, until_ms, until_ms == i64::MAX];
    Ok(delete.execute(identity.params(times))? > 0)
}

/// Sets the time of an opt-out. A removal that arrives from a shared outbox does not lift an
/// opt-out whose time is later than its own.
pub(crate) fn set_time(
    outbox: &Connection,
    identity: &Identity,
    at_ms: i64,
) -> rusqlite::Result<()> {
    let sql = "UPDATE suppress SET at_ms = ?5 WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)";
    outbox
        .prepare_cached(sql)?
        .execute(identity.params(&[&at_ms]))
        .map(drop)
}

/// Gives a row that a job has added the note of a later request for it. A person then sees that it
/// is no longer the job's alone.
pub(crate) fn take_over_from_job(outbox: &Connection, row: &OptOutRow) -> rusqlite::Result<()> {
    let sql = "UPDATE suppress SET note = ?5 WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)
                  AND note GLOB ?6 || '*' AND ifnull(?5, '') NOT GLOB ?6 || '*'";
    outbox
        .prepare_cached(sql)?
        .execute(row.identity.params(params![row.note, JOB_NOTE]))
        .map(drop)
}

/// Makes the triggers log a row again, so that the inbox's index gets it.
pub(crate) fn log_again(outbox: &Connection, identity: &Identity) -> rusqlite::Result<()> {
    let sql = "UPDATE suppress SET at_ms = at_ms WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)";
    outbox
        .prepare_cached(sql)?
        .execute(identity.params(&[]))
        .map(drop)
}

/// All rows, page by page. No read transaction stays open between pages.
pub(crate) fn pages(outbox: &Connection) -> impl Iterator<Item = rusqlite::Result<Vec<OptOutRow>>> {
    let read = |first: i64| -> rusqlite::Result<Vec<OptOutRow>> {
        let mut select =
            outbox.prepare_cached("SELECT * FROM suppress WHERE id >= ?1 ORDER BY id LIMIT ?2")?;
        select
            .query_map([first, BATCH.into()], OptOutRow::read)?
            .collect()
    };

    let mut next = Some(i64::MIN);
    std::iter::from_fn(move || {
        let page = read(next.take()?);
        if let Ok(rows) = &page {
            next = rows.last()?.id.checked_add(1);
        }
        Some(page)
    })
}

/// Adds missing rows, and gives existing ones the later of both times. Returns the number of added
/// rows.
pub(crate) fn merge(outbox: &Connection, rows: &[OptOutRow]) -> rusqlite::Result<usize> {
    let mut is_current = outbox.prepare_cached(
        "SELECT 1 FROM suppress WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4) AND at_ms >= ?5",
    )?;

    let mut tx = None;
    let mut added = 0;
    for row in rows {
        if is_current.exists(row.identity.params(&[&row.at_ms]))? {
            continue;
        }

        // Take the write lock only once there is something to write.
        if tx.is_none() {
            tx = Some(Transaction::new_unchecked(
                outbox,
                TransactionBehavior::Immediate,
            )?);
        }

        match insert(outbox, row) {
            Ok(true) => added += 1,
            Ok(false) => set_time(outbox, &row.identity, row.at_ms)?,
            // Skip a row that violates the constraints, so that the other rows are still merged.
            Err(error)
                if error.sqlite_error_code() == Some(rusqlite::ErrorCode::ConstraintViolation) => {}
            Err(error) => return Err(error),
        }
    }

    if let Some(tx) = tx {
        tx.commit()?;
        dropped_sync::check(outbox)?;
    }
    Ok(added)
}

/// Merges the index of an inbox into `suppress`. Returns the number of added rows.
pub(crate) fn merge_index(outbox: &Connection, inbox: &Connection) -> rusqlite::Result<usize> {
    remember_regions(outbox, &index::regions(inbox)?)?;

    let mut after = 0;
    let mut added = 0;
    loop {
        match &index::page(inbox, &mut after, BATCH)?[..] {
            [] => return Ok(added),
            rows => added += merge(outbox, rows)?,
        }
    }
}

/// The values that the `region` setting has had, apart from the default.
pub(crate) fn regions(outbox: &Connection) -> rusqlite::Result<Vec<Region>> {
    let mut select =
        outbox.prepare_cached("SELECT value FROM outbox_meta WHERE key GLOB 'region *'")?;
    select
        .query_map([], |row| {
            Ok(row.lossy::<String>(0)?.parse().unwrap_or_default())
        })?
        .collect()
}

/// Adds regions to those that [`regions`] returns.
pub(crate) fn remember_regions(outbox: &Connection, all: &[Region]) -> rusqlite::Result<()> {
    let known = regions(outbox)?;
    for region in all {
        if *region == Region::KOREA || known.contains(region) {
            continue;
        }
        outbox.execute(
            "INSERT OR IGNORE INTO outbox_meta VALUES ('region ' || ?1, ?1)",
            [region.as_str()],
        )?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::consent::OptOut;

    #[test]
    fn a_removal_lifts_only_what_is_not_newer_in_either_unit() {
        const SECOND: i64 = 1_800_000_000;
        const MS: i64 = SECOND * 1000;
        const TABLE: &str =
            "CREATE TABLE suppress (recipient, destination, channel, class, note, at_ms INTEGER)";
        for (opt_out, removal, is_lifted) in [
            (MS, MS, true),
            (MS + 1, MS, false),
            (SECOND, SECOND, true),
            (SECOND, MS + 500, false),
            (SECOND, MS + 1000, true),
            (MS + 500, SECOND, false),
            (MS + 500, SECOND + 1, true),
            (MS * 1000, i64::MAX, true),
        ] {
            let outbox = Connection::open_in_memory().expect("opens");
            outbox.execute_batch(TABLE).expect("created");
            let row = OptOutRow::new("01000000001", &OptOut::default(), None, opt_out);
            insert(&outbox, &row).expect("inserted");
            assert_eq!(
                delete(&outbox, &row.identity, removal),
                Ok(is_lifted),
                "{opt_out} {removal}"
            );
        }
    }
}
