//! Edits the list of opt-outs. Programs may write numbers in any way; here one person has one form.

use std::collections::{HashMap, HashSet};

use rusqlite::{Connection, TransactionBehavior, params};
use serde::{Deserialize, Serialize};

use crate::policy::consent::OptOut;
use crate::policy::number::{canonical, forms};

/// A row of the list.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Listed {
    /// Its row.
    pub id: i64,
    /// Who, as it was written.
    pub recipient: String,
    /// Of what.
    pub covers: OptOut,
    /// Where it came from.
    pub note: Option<String>,
    /// Since when, UTC milliseconds.
    pub at_ms: i64,
}

/// Adds opt-outs in one transaction. Says how many are new.
pub fn add(
    outbox: &mut Connection,
    recipients: &[&str],
    opt_out: &OptOut,
    note: Option<&str>,
    at_ms: i64,
) -> rusqlite::Result<usize> {
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let mut added = 0;
    for recipient in recipients {
        added += tx
            .prepare_cached(
                "INSERT INTO suppress (recipient, destination, channel, class, note, at_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
                 ON CONFLICT DO NOTHING",
            )?
            .execute(params![canonical(recipient), opt_out.destination, opt_out.channel, opt_out.class, note, at_ms])?;
    }
    tx.commit()?;
    Ok(added)
}

/// Removes opt-outs that cover exactly this, however they are written, and are not newer. Says how many of the recipients had one.
pub fn remove(
    outbox: &mut Connection,
    recipients: &[&str],
    opt_out: &OptOut,
    until_ms: i64,
) -> rusqlite::Result<usize> {
    let mut wanted = HashMap::new();
    for recipient in recipients {
        wanted.extend(forms(recipient, None).into_iter().map(|form| (form, *recipient)));
    }
    let tx = outbox.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let rows: Vec<(i64, String)> = tx
        .prepare("SELECT id, recipient FROM suppress WHERE destination = ?1 AND channel = ?2 AND class = ?3 AND at_ms <= ?4")?
        .query_map(params![opt_out.destination, opt_out.channel, opt_out.class, until_ms], |row| {
            Ok((row.get("id")?, row.get("recipient")?))
        })?
        .collect::<rusqlite::Result<_>>()?;
    let mut removed = HashSet::new();
    for (id, written) in rows {
        if let Some(recipient) = wanted.get(&canonical(&written)) {
            tx.prepare_cached("DELETE FROM suppress WHERE id = ?1")?.execute([id])?;
            removed.insert(*recipient);
        }
    }
    tx.commit()?;
    Ok(removed.len())
}

/// The rows before `before`, newest first; all, or those of one recipient.
pub fn list(
    outbox: &Connection,
    recipient: Option<&str>,
    before: i64,
    most: u32,
) -> rusqlite::Result<Vec<Listed>> {
    let wanted = recipient.map(|recipient| forms(recipient, None));
    let mut statement = outbox.prepare_cached(
        "SELECT id, recipient, destination, channel, class, note, at_ms FROM suppress WHERE id < ?1 ORDER BY id DESC",
    )?;
    let mut rows = statement.query([before])?;
    let mut found = Vec::new();
    while let Some(row) = rows.next()?
        && found.len() < most as usize
    {
        let recipient: String = row.get("recipient")?;
        if wanted.as_ref().is_none_or(|wanted| wanted.contains(&canonical(&recipient))) {
            found.push(Listed {
                id: row.get("id")?,
                recipient,
                covers: OptOut {
                    destination: row.get("destination")?,
                    channel: row.get("channel")?,
                    class: row.get("class")?,
                },
                note: row.get("note")?,
                at_ms: row.get("at_ms")?,
            });
        }
    }
    Ok(found)
}

/// Adds to one list what only another one has. Says how many these are.
pub fn copy(from: &Connection, to: &mut Connection) -> rusqlite::Result<usize> {
    let tx = to.transaction_with_behavior(TransactionBehavior::Immediate)?;
    let mut copied = 0;
    for Listed { recipient, covers, note, at_ms, .. } in list(from, None, i64::MAX, u32::MAX)? {
        copied += tx
            .prepare_cached(
                "INSERT INTO suppress (recipient, destination, channel, class, note, at_ms) VALUES (?1, ?2, ?3, ?4, ?5, ?6)
                 ON CONFLICT DO NOTHING",
            )?
            .execute(params![recipient, covers.destination, covers.channel, covers.class, note, at_ms])?;
    }
    tx.commit()?;
    Ok(copied)
}

/// How many there are.
pub fn count(outbox: &Connection) -> rusqlite::Result<u32> {
    outbox.query_row("SELECT count(*) FROM suppress", [], |row| row.get(0))
}
