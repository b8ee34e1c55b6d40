//! Finds messages that a later one with the same `ordering_key` has overtaken. Sending such a message
//! again can overwrite a newer record at its receiver.
//!
//! No index has the ordering keys of finished messages, so this reads every row after the oldest
//! message in question. Call it once for each command, and outside a turn.

use std::collections::{BTreeSet, HashMap};

use rusqlite::{Connection, OptionalExtension, Result};

use crate::store::db::Lossy;

/// A message's source and ordering key. That of a resent copy has its original's first 199
/// characters, and then a `#`.
const LINE: &str =
    "source || ' ' || substr(ordering_key, 1, iif(role IS 'COPY', length(ordering_key) - 1, 199))";

/// How many of these rows have a later message that was sent, or may have been.
pub(crate) fn count(inbox: &Connection, rows: &[i64]) -> Result<u32> {
    let mut selected: HashMap<String, BTreeSet<i64>> = HashMap::new();
    let mut select_line = inbox.prepare(&format!(
        "SELECT {LINE} FROM inbox WHERE id = ?1 AND ordering_key IS NOT NULL"
    ))?;
    for id in rows {
        if let Some(line) = select_line.query_row([id], |row| row.lossy(0)).optional()? {
            selected.entry(line).or_default().insert(place(inbox, *id)?);
        }
    }
    let Some(oldest) = selected.values().flatten().min().copied() else {
        return Ok(0);
    };

    let mut select_gone = inbox.prepare(&format!(
        "SELECT id, {LINE} AS line FROM inbox NOT INDEXED
          WHERE id > ?1 AND ordering_key IS NOT NULL AND status IN ('SENT', 'SENDING', 'ERROR') AND delivery IS NOT 'UNDELIVERED'"
    ))?;
    let mut gone = select_gone.query([oldest])?;

    let mut overtaken = 0;
    while overtaken < rows.len()
        && let Some(row) = gone.next()?
    {
        let Some(places) = selected.get_mut(&row.lossy::<String>("line")?) else {
            continue;
        };

        // The selected messages keep their order among themselves.
        let later = place(inbox, row.get("id")?)?;
        if !places.contains(&later) {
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
