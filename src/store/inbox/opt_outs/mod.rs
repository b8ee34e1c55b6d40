//! The opt-out index: the agent's own copy of `suppress`, searchable by normalised recipient.
//! `src/engine/dispatcher/opt_outs.rs` keeps it up to date, by applying `suppress_log`.
//!
//! Each row of `opt_out` has one row of `opt_out_key` for each way to read its recipient, and
//! `opt_out_cursor` has the last log entry that was applied.

pub(crate) mod alias;
mod defects;
pub(crate) mod published;
pub(crate) mod refusals;
pub(crate) mod reported;
mod row;
mod wiped;

use std::collections::HashSet;

use rusqlite::{Connection, OptionalExtension, params};

pub(crate) use self::defects::{defective_rows, limited_to};
pub(crate) use self::row::{Entry, Identity, OptOutRow};
use super::rules::names::Names;
use super::{By, Turn};
use crate::model::message::{LogPosition, Message};
use crate::model::recipient::Region;
use crate::policy::consent::{self, OptOut};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::{Did, Meta};

/// One change of the index.
pub(crate) enum Change {
    Add(Entry),
    Remove {
        row: OptOutRow,
        /// A command has already recorded the removal in the audit log.
        is_audited: bool,
    },
}

pub(crate) enum Update {
    /// Applies changes, and stores the position in the log. `cursor` is `None` until the index
    /// contains all of `suppress`.
    Apply {
        changes: Vec<Change>,
        cursor: Option<LogPosition>,
    },
    RememberRegions(Vec<Region>),
}

impl Turn<'_> {
    pub(crate) fn update_opt_outs(&self, update: &Update) -> rusqlite::Result<()> {
        match update {
            Update::Apply { changes, cursor } => self.apply_opt_outs(changes, *cursor),
            Update::RememberRegions(regions) => {
                for region in regions {
                    super::set_meta(self, Meta::Region.of(region), region.as_str())?;
                }
                Ok(())
            }
        }
    }

    fn apply_opt_outs(
        &self,
        changes: &[Change],
        cursor: Option<LogPosition>,
    ) -> rusqlite::Result<()> {
        let mut unaudited = Vec::new();
        for change in changes {
            match change {
                Change::Add(entry) => self.add_opt_out(entry)?,
                Change::Remove { row, is_audited } => {
                    self.remove_opt_out(&row.identity)?;
                    if !is_audited {
                        unaudited.push(row.id.to_string());
                    }
                }
            }
        }

        if !unaudited.is_empty() {
            let note = format!("row ids: {}", unaudited.join(", "));
            let by = By::new("SQL", Did::OptIn, Some(note));
            self.audit(&by, "suppress", None, None)?;
        }

        self.prepare_cached("DELETE FROM opt_out_cursor")?
            .execute([])?;
        if let Some(LogPosition { seq, token }) = cursor {
            self.prepare_cached("INSERT INTO opt_out_cursor VALUES (?1, ?2)")?
                .execute([seq, token])?;
        }
        Ok(())
    }

    /// Adds an opt-out to the index. One that is already there keeps its `keys`, so it still blocks
    /// the same recipients.
    fn add_opt_out(&self, Entry { row, keys, shape }: &Entry) -> rusqlite::Result<()> {
        let inserted = self
            .prepare_cached(
                "INSERT INTO opt_out (recipient, destination, channel, class, id, note, at_ms, keys, shape, entry)
                 VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9,
                         1 + max(coalesce((SELECT max(entry) FROM opt_out), 0),
                                 coalesce((SELECT CAST(value AS INTEGER) FROM meta WHERE key = ?10), 0)))
                 ON CONFLICT DO NOTHING",
            )?
            .execute(row.identity.params(params![
                row.id,
                row.note,
                row.at_ms,
                serde_json::json!(keys).to_string(),
                shape,
                Meta::LastDeletedOptOut
            ]))?;
        if inserted > 0 {
            return self.add_opt_out_keys(self.last_insert_rowid(), keys);
        }

        let (entry, stored_keys) = self
            .prepare_cached(
                "UPDATE opt_out SET id = ?5, note = ?6, at_ms = ?7 WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)
                 RETURNING entry, keys",
            )?
            .query_row(row.identity.params(params![row.id, row.note, row.at_ms]), entry_and_keys)?;
        // Somebody may have deleted them.
        self.add_opt_out_keys(entry, &stored_keys)
    }

    fn add_opt_out_keys(&self, entry: i64, keys: &[String]) -> rusqlite::Result<()> {
        let mut insert =
            self.prepare_cached("INSERT OR IGNORE INTO opt_out_key VALUES (?1, ?2)")?;
        for key in keys {
            insert.execute(params![key, entry])?;
        }
        Ok(())
    }

    fn remove_opt_out(&self, identity: &Identity) -> rusqlite::Result<()> {
        let deleted = self
            .prepare_cached(
                "DELETE FROM opt_out WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4) RETURNING entry, keys",
            )?
            .query_row(identity.params(&[]), entry_and_keys)
            .optional()?;
        let Some((entry, keys)) = deleted else {
            return Ok(());
        };

        self.prepare_cached(
            "INSERT INTO meta (key, value) VALUES (?1, ?2) ON CONFLICT (key) DO UPDATE SET value = max(CAST(value AS INTEGER), ?2)",
        )?
        .execute(params![Meta::LastDeletedOptOut, entry])?;

        let mut delete =
            self.prepare_cached("DELETE FROM opt_out_key WHERE key = ?1 AND entry = ?2")?;
        for key in &keys {
            delete.execute(params![key, entry])?;
        }
        Ok(())
    }
}

/// The last entry of `suppress_log` that the index contains.
pub(crate) fn cursor(inbox: &Connection) -> rusqlite::Result<Option<LogPosition>> {
    inbox
        .prepare_cached("SELECT seq, token FROM opt_out_cursor")?
        .query_row([], |row| from_row!(row => LogPosition { seq, token }))
        .optional()
}

/// The values that the `region` setting has had, apart from the default.
pub(crate) fn regions(inbox: &Connection) -> rusqlite::Result<Vec<Region>> {
    Ok(Meta::Region
        .all(inbox)?
        .into_iter()
        .map(|(_, region)| region.parse().unwrap_or_default())
        .collect())
}

/// The opt-outs that block a normalised recipient.
pub(crate) fn with_key(inbox: &Connection, key: &str) -> rusqlite::Result<Vec<Entry>> {
    inbox
        .prepare_cached(
            "SELECT opt_out.* FROM opt_out_key CROSS JOIN opt_out USING (entry) WHERE key = ?1",
        )?
        .query_map([key], |row| {
            Ok(Entry {
                row: OptOutRow::read(row)?,
                keys: keys(row)?,
                shape: row.lossy("shape")?,
            })
        })?
        .collect()
}

/// The entry, key and scope of each opt-out whose note begins with this, and that blocks one of `keys`.
pub(crate) fn noted_among(
    inbox: &Connection,
    note: &str,
    keys: &HashSet<String>,
) -> rusqlite::Result<Vec<(i64, String, OptOut)>> {
    let mut select = inbox.prepare_cached(
        "SELECT entry, keys ->> 0 AS key, destination, channel, class, NULL AS job FROM opt_out
          WHERE note GLOB ?1 || '*' AND json_valid(keys) ORDER BY entry",
    )?;

    let mut found = Vec::new();
    let mut rows = select.query([note])?;
    while let Some(row) = rows.next()? {
        if let Some(key) = row
            .get::<_, Option<String>>("key")?
            .filter(|key| keys.contains(key))
        {
            found.push((row.get("entry")?, key, read_scope(row)?));
        }
    }
    Ok(found)
}

/// A query for a person, which selects the recipients of these entries while their notes begin with this.
pub(crate) fn query_for_recipients(entries: impl Iterator<Item = i64>, note: &str) -> String {
    let entries = Vec::from_iter(entries.map(|entry| entry.to_string())).join(",");
    format!("SELECT recipient FROM opt_out WHERE entry IN ({entries}) AND note GLOB '{note}*'")
}

/// The opt-outs of a message's recipient, and the jobs' refusals. They may or may not cover the
/// message.
pub(crate) fn of_recipient(
    inbox: &Connection,
    message: &Message,
    region: Region,
) -> rusqlite::Result<Vec<OptOut>> {
    // Reading a number costs more than the search, and many agents have nothing to find.
    let any = "SELECT 1 FROM opt_out_key UNION ALL SELECT 1 FROM job_refusal";
    if !inbox.prepare_cached(any)?.exists([])? {
        return Ok(Vec::new());
    }

    let mut select = inbox.prepare_cached(
        "SELECT destination, channel, class, NULL AS job FROM opt_out_key CROSS JOIN opt_out USING (entry) WHERE key = ?1
         UNION ALL SELECT destination, channel, class, job FROM job_refusal WHERE key = ?1",
    )?;

    let mut scopes = Vec::new();
    for key in alias::Salts::in_index(inbox)?.expand(consent::keys(message, region)) {
        for scope in select.query_map([key], read_scope)? {
            scopes.push(scope?);
        }
    }
    follow_destinations(inbox, message, scopes)
}

/// Lets the scopes that name a destination follow its renames, and a failover of the message.
pub(super) fn follow_destinations(
    inbox: &Connection,
    message: &Message,
    mut scopes: Vec<OptOut>,
) -> rusqlite::Result<Vec<OptOut>> {
    if scopes.iter().all(|scope| scope.destination.is_empty()) {
        return Ok(scopes);
    }

    Names::read(inbox)?.extend_opt_outs(&mut scopes);
    // A message that has failed over is still covered by the opt-outs of its original destination.
    if let Some(origin) = super::destinations::failover::origin(inbox, &message.message_id)? {
        for scope in &mut scopes {
            if scope.covers_destination(origin.as_str()) {
                scope.destination.clear();
            }
        }
    }
    Ok(scopes)
}

/// The next page of all opt-outs. Advances `after`, which starts at 0.
pub(crate) fn page(
    inbox: &Connection,
    after: &mut i64,
    limit: u32,
) -> rusqlite::Result<Vec<OptOutRow>> {
    let first = [*after, limit.into()];
    inbox
        .prepare_cached("SELECT * FROM opt_out WHERE entry > ?1 ORDER BY entry LIMIT ?2")?
        .query_map(first, |row| {
            *after = row.get("entry")?;
            OptOutRow::read(row)
        })?
        .collect()
}

fn read_scope(row: &rusqlite::Row<'_>) -> rusqlite::Result<OptOut> {
    from_row!(row => OptOut { destination, channel, class, job })
}

fn entry_and_keys(row: &rusqlite::Row<'_>) -> rusqlite::Result<(i64, Vec<String>)> {
    Ok((row.get("entry")?, keys(row)?))
}

fn keys(row: &rusqlite::Row<'_>) -> rusqlite::Result<Vec<String>> {
    Ok(serde_json::from_str(&row.lossy::<String>("keys")?).unwrap_or_default())
}

#[cfg(test)]
mod tests;
