//! Finds messages that a later one with the same `ordering_key` has overtaken. Sending such a message
//! again can overwrite a newer record at its receiver.
//!
//! No index has the ordering keys of finished messages, so this reads every row after the oldest
//! message in question. Call it once for each command, and outside a turn.

use std::collections::{BTreeSet, HashMap, HashSet};

use rusqlite::{Connection, OptionalExtension, Result};

use crate::base::clock;
use crate::store::db::Lossy;

/// A message's source and ordering key. That of a resent copy has its original's first 199
/// characters, and then a `#`.
const LINE: &str =
    "source || ' ' || substr(ordering_key, 1, iif(role IS 'COPY', length(ordering_key) - 1, 199))";

/// How many of these rows, which go again in this order, follow a later message: one that was sent,
/// may have been, or is due.
pub(crate) fn count(inbox: &Connection, rows: &[i64]) -> Result<u32> {
    let mut overtaken = 0;
    let mut selected = HashSet::new();
    // For each line, the places that are not known to be overtaken.
    let mut ahead: HashMap<String, BTreeSet<i64>> = HashMap::new();

    let mut select_line = inbox.prepare(&format!(
        "SELECT {LINE} FROM inbox WHERE id = ?1 AND ordering_key IS NOT NULL"
    ))?;
    for id in rows {
        let Some(line) = select_line.query_row([id], |row| row.lossy(0)).optional()? else {
            continue;
        };

        let own = place(inbox, *id)?;
        selected.insert(own);
        let places = ahead.entry(line).or_default();
        if places.last() > Some(&own) {
            overtaken += 1;
        } else {
            places.insert(own);
        }
    }
    let Some(oldest) = selected.iter().min() else {
        return Ok(0);
    };

    let mut select_gone = inbox.prepare(&format!(
        "SELECT id, {LINE} AS line FROM inbox NOT INDEXED
          WHERE id > ?1 AND ordering_key IS NOT NULL AND delivery IS NOT 'UNDELIVERED'
            AND (status IN ('SENT', 'SENDING', 'ERROR') OR status = 'PENDING' AND due_ms <= ?2)"
    ))?;
    let mut gone = select_gone.query([*oldest, clock::wall_ms()])?;

    while overtaken < selected.len()
        && let Some(row) = gone.next()?
    {
        let Some(places) = ahead.get_mut(&row.lossy::<String>("line")?) else {
            continue;
        };

        let later = place(inbox, row.get("id")?)?;
        if !selected.contains(&later) {
            let still_ahead = places.split_off(&later);
            overtaken += places.len();
            *places = still_ahead;
        }
    }
    Ok(overtaken as u32)
}

/// A message's place in its order: its own row, or for a copy that of its original.
fn place(inbox: &Connection, id: i64) -> Result<i64> {
    inbox
        .prepare_cached(
            "WITH RECURSIVE ancestor (id) AS (
               SELECT ?1 UNION
               SELECT original.id FROM ancestor CROSS JOIN inbox AS copy USING (id)
                CROSS JOIN inbox AS original ON original.source = copy.source AND original.dedup_key = copy.parent
                WHERE copy.role = 'COPY')
             SELECT min(id) FROM ancestor",
        )?
        .query_row([id], |row| row.get(0))
}
