//! The table `sheet_row`: where each message of a list stood in its sheet, and whose it is. This is
//! personal data, and is deleted together with the message's text.

use jiff::civil::DateTime;
use rusqlite::{Connection, OptionalExtension, params};
use serde::{Deserialize, Serialize};

use crate::model::mark::Identity;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::record::lookup::SOURCES;
use crate::store::inbox::record::relation::list_row_key;
use crate::store::inbox::{OWN, Turn};

/// The row of a list from which a message was made.
#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SheetRow {
    /// As the spreadsheet numbers it. Null if the latest update no longer had the row.
    pub number: Option<u32>,
    /// The cell in the key column.
    pub key_cell: Option<String>,
    /// The customer's name, if the sheet has a column for it.
    pub name: Option<String>,
    /// The local time that the message reminds of, such as `2027-01-05T14:30:00`. Midnight if the
    /// sheet has only a date.
    #[serde(default)]
    pub appointment: Option<String>,
}

impl SheetRow {
    pub(crate) fn appointment(&self) -> Option<DateTime> {
        self.appointment.as_deref()?.parse().ok()
    }
}

/// Why a message is held as soon as it is ingested. These are the two bits of `starts_held`.
#[derive(Clone, Copy)]
pub(crate) struct FirstHolds {
    /// A person has stopped its customer's earlier message.
    pub(crate) follows_stop: bool,
    /// A lost server may have sent its row.
    pub(crate) may_be_sent: bool,
}

pub(super) fn read(row: &rusqlite::Row<'_>) -> rusqlite::Result<SheetRow> {
    from_row!(row => SheetRow { number, key_cell, name, appointment })
}

/// The row's digests. `None` if they are unreadable.
fn read_identity(row: &rusqlite::Row<'_>) -> Option<Identity> {
    Some(Identity {
        name: row.get("name_digest").ok()?,
        key_cell: row.get("key_digest").ok()?,
    })
}

/// The prefix that all keys of one phone number have in a batch.
pub(crate) fn number_of(key: &str) -> &str {
    let digests = key.splitn(3, ':').nth(2).unwrap_or_default();
    let rest = digests.trim_start_matches(|digit: char| digit.is_ascii_hexdigit());
    &key[..key.len() - rest.len()]
}

pub(super) fn with_identity(
    inbox: &Connection,
    key: &str,
) -> rusqlite::Result<Option<(SheetRow, Identity)>> {
    inbox
        .prepare_cached("SELECT * FROM sheet_row WHERE dedup_key = ?1")?
        .query_row([key], |row| {
            Ok((read(row)?, read_identity(row).unwrap_or_default()))
        })
        .optional()
}

/// The row of the message with this key, which may be a copy's.
pub(crate) fn of_key(inbox: &Connection, key: &str) -> rusqlite::Result<Option<SheetRow>> {
    if !key.starts_with(PREFIX) {
        return Ok(None);
    }

    Ok(with_identity(inbox, list_row_key(key))?.map(|(row, _)| row))
}

/// A page of a batch's rows with their keys, in the order of the sheet. Those that it no longer has
/// come last, by appointment and name.
pub(crate) fn in_order(
    inbox: &Connection,
    batch_key: &str,
    skip: u32,
    limit: u32,
) -> rusqlite::Result<Vec<(String, SheetRow)>> {
    inbox
        .prepare_cached(
            "SELECT * FROM sheet_row WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';' AND NOT instr(dedup_key, '!')
              ORDER BY number NULLS LAST, appointment, name, dedup_key LIMIT ?3 OFFSET ?2",
        )?
        .query_map((batch_key, skip, limit), |row| Ok((row.lossy("dedup_key")?, read(row)?)))?
        .collect()
}

/// Visits a batch's rows with their keys.
pub(crate) fn visit(
    inbox: &Connection,
    batch_key: &str,
    mut visit: impl FnMut(&str, &SheetRow, Option<Identity>),
) -> rusqlite::Result<()> {
    let mut select = inbox.prepare_cached(
        "SELECT * FROM sheet_row WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';'",
    )?;
    let mut rows = select.query([batch_key])?;
    while let Some(row) = rows.next()? {
        let key: String = row.lossy("dedup_key")?;
        visit(&key, &read(row)?, read_identity(row));
    }
    Ok(())
}

/// Visits the keys of a batch's current rows with `sheet_row.statuses`.
pub(crate) fn visit_statuses(
    inbox: &Connection,
    batch_key: &str,
    mut visit: impl FnMut(&str, &[u8]),
) -> rusqlite::Result<()> {
    let mut select = inbox.prepare_cached(
        "SELECT dedup_key, statuses FROM sheet_row
          WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';' AND number IS NOT NULL AND statuses IS NOT NULL",
    )?;
    let mut rows = select.query([batch_key])?;
    while let Some(row) = rows.next()? {
        let key: String = row.lossy("dedup_key")?;
        visit(&key, row.get_ref("statuses")?.as_blob()?);
    }
    Ok(())
}

/// The rows that the latest upload had for the number of `key`, except those left out. The earliest
/// appointment is first.
pub(crate) fn of_number(inbox: &Connection, key: &str) -> rusqlite::Result<Vec<SheetRow>> {
    inbox
        .prepare_cached(
            "SELECT * FROM sheet_row WHERE dedup_key > ?1 || '-' AND dedup_key < ?1 || '.'
             AND number IS NOT NULL ORDER BY appointment",
        )?
        .query_map([number_of(key)], read)?
        .collect()
}

pub(crate) fn has_prefix(inbox: &Connection, prefix: &str) -> rusqlite::Result<bool> {
    inbox
        .prepare_cached("SELECT 1 FROM sheet_row WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~'")?
        .exists([prefix])
}

impl Turn<'_> {
    /// Inserts or updates a row, unless its message is wiped, so that an upload cannot undo an
    /// erasure. If `row` has no appointment, the stored one stays.
    pub(crate) fn store_sheet_row(
        &self,
        key: &str,
        row: &SheetRow,
        identity: Identity,
        send_time_ms: i64,
    ) -> rusqlite::Result<()> {
        let is_renamed = "SELECT 1 FROM sheet_row WHERE dedup_key = ?1 AND name_digest <> ?2";
        if self
            .prepare_cached(is_renamed)?
            .exists(params![key, identity.name])?
        {
            self.keep_marks_of(key)?;
        }

        self.prepare_cached(&format!(
            "INSERT INTO sheet_row (dedup_key, number, key_cell, name, due_ms, appointment, name_digest, key_digest)
             SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8
              WHERE NOT EXISTS (SELECT 1 FROM inbox WHERE source IN ({SOURCES}) AND dedup_key = ?1 AND fingerprint IS NOT NULL)
                 ON CONFLICT DO UPDATE SET number = ?2, key_cell = ?3, name = ?4, due_ms = ?5, appointment = ifnull(?6, appointment),
                                           name_digest = ?7, key_digest = ?8"
        ))?
        .execute(params![key, row.number, row.key_cell, row.name, send_time_ms.max(self.now_ms), row.appointment, identity.name, identity.key_cell])
        .map(drop)
    }

    pub(crate) fn store_statuses(&self, key: &str, digests: &[u8]) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE sheet_row SET statuses = ?2 WHERE dedup_key = ?1 AND statuses IS NOT ?2",
        )?
        .execute((key, digests))
        .map(drop)
    }

    fn keep_marks_of(&self, key: &str) -> rusqlite::Result<()> {
        let id = self
            .prepare_cached("SELECT id FROM inbox WHERE source = ?1 AND dedup_key = ?2")?
            .query_row([OWN, key], |row| row.get(0))
            .optional()?;

        match id {
            Some(id) => self.keep_marks(id),
            None => Ok(()),
        }
    }

    /// Sets the holds with which a message that is about to be inserted starts. An outbox row cannot ask
    /// for a hold itself. A doubt stays, because the repetition of an interrupted upload may not see it.
    pub(crate) fn set_first_holds(&self, key: &str, holds: FirstHolds) -> rusqlite::Result<()> {
        let bits = u8::from(holds.follows_stop) | u8::from(holds.may_be_sent) << 1;
        self.prepare_cached(
            "UPDATE sheet_row SET starts_held = starts_held & 2 | ?2 WHERE dedup_key = ?1 AND starts_held <> ?2",
        )?
        .execute((key, bits))
        .map(drop)
    }

    pub(super) fn first_holds(&self, key: &str) -> rusqlite::Result<FirstHolds> {
        let bits: Option<u8> = self
            .prepare_cached("SELECT starts_held & 3 FROM sheet_row WHERE dedup_key = ?1")?
            .query_row([key], |row| row.get(0))
            .optional()?;
        let bits = bits.unwrap_or(0);
        Ok(FirstHolds {
            follows_stop: bits & 1 != 0,
            may_be_sent: bits & 2 != 0,
        })
    }

    /// Sets a row's number. `None` means that the list no longer has the row.
    pub(crate) fn renumber_sheet_row(
        &self,
        key: &str,
        number: Option<u32>,
    ) -> rusqlite::Result<()> {
        if number.is_none() {
            self.keep_marks_of(key)?;
        }

        self.prepare_cached("UPDATE sheet_row SET number = ?2 WHERE dedup_key = ?1")?
            .execute((key, number))
            .map(drop)
    }

    /// Deletes the rows whose keys begin with `prefix`.
    pub(crate) fn delete_sheet_rows(&self, prefix: &str) -> rusqlite::Result<()> {
        self.make_marks_nameless(prefix)?;
        self.prepare_cached(
            "DELETE FROM sheet_row WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~'",
        )?
        .execute([prefix])
        .map(drop)
    }

    /// Deletes old rows whose message another server has sent, or that an interrupted upload never
    /// inserted. Returns whether there may be more.
    pub(in crate::store::inbox) fn age_sheet_rows(
        &self,
        before_ms: i64,
        limit: u32,
    ) -> rusqlite::Result<bool> {
        const OLDEST: &str =
            "SELECT dedup_key FROM sheet_row WHERE due_ms < ?1 ORDER BY due_ms LIMIT ?2";
        let keys: Vec<String> = self
            .prepare_cached(OLDEST)?
            .query_map((before_ms, limit), |row| row.lossy(0))?
            .collect::<Result<_, _>>()?;

        for key in &keys {
            let is_kept = format!(
                "UPDATE sheet_row SET due_ms = ?2 WHERE dedup_key = ?1
                    AND EXISTS (SELECT 1 FROM inbox WHERE source IN ({SOURCES}) AND dedup_key = ?1 AND fingerprint IS NULL)"
            );
            if self.prepare_cached(&is_kept)?.execute((key, self.now_ms))? == 0 {
                self.prepare_cached("DELETE FROM sheet_row WHERE dedup_key = ?1")?
                    .execute([key])?;
            }
        }
        Ok(keys.len() == limit as usize)
    }
}
