//! The rows of a list that got no message, and that a person should know of. They are in
//! `sheet_row`, and are erased and aged as any row is.
//!
//! Their key is `batch:NAME:RECIPIENT!DIGEST`. The recipient's part is empty if the number is
//! invalid.

use rusqlite::{Connection, Result, params};
use serde::{Deserialize, Serialize};

use super::sheet_rows::{self, SheetRow};
use crate::base::text::remark::Remark;
use crate::model::mark::Digest;
use crate::store::db::Lossy;
use crate::store::inbox::Turn;

#[derive(Clone, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct LeftOutRow {
    #[serde(skip)]
    pub(crate) key: String,
    pub(crate) row: SheetRow,
    pub(crate) remark: Remark,
    /// Only if a person may send it by hand.
    #[serde(skip)]
    pub(crate) text: Option<String>,
    #[serde(skip)]
    pub(crate) name_digest: Option<Digest>,
}

/// The left-out rows whose keys begin with `prefix`, in the order of the sheet.
pub(crate) fn with_prefix(inbox: &Connection, prefix: &str) -> Result<Vec<LeftOutRow>> {
    let read = |row: &rusqlite::Row<'_>| {
        let (code, text, korean) =
            serde_json::from_str(&row.lossy::<String>("remark")?).unwrap_or_default();
        Ok(LeftOutRow {
            key: row.lossy("dedup_key")?,
            row: sheet_rows::read(row)?,
            remark: Remark {
                code,
                text,
                korean,
                remedy: None,
            },
            text: row.lossy("text")?,
            name_digest: row.get("name_digest")?,
        })
    };
    inbox
        .prepare_cached(
            "SELECT * FROM sheet_row WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~' AND remark IS NOT NULL ORDER BY number",
        )?
        .query_map([prefix], read)?
        .collect()
}

impl Turn<'_> {
    pub(crate) fn store_left_out(&self, one: &LeftOutRow) -> Result<()> {
        let SheetRow {
            number,
            key_cell,
            name,
            appointment,
        } = &one.row;
        let remark =
            serde_json::json!([one.remark.code, one.remark.text, one.remark.korean]).to_string();
        self.prepare_cached(
            "INSERT OR REPLACE INTO sheet_row (dedup_key, number, key_cell, name, appointment, due_ms, remark, text, name_digest)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9)",
        )?
        .execute(params![one.key, number, key_cell, name, appointment, self.now_ms, remark, one.text, one.name_digest])
        .map(drop)
    }

    /// Marks a left-out row as reminded, before a person sends its text. Does nothing for any other
    /// key.
    pub(crate) fn mark_sent_by_hand(&self, key: &str) -> Result<()> {
        self.prepare_cached(
            "INSERT OR IGNORE INTO mark
             SELECT ?2, 'REMINDED', unixepoch(appointment), 0, ifnull(name_digest, 0), 0
             FROM sheet_row WHERE dedup_key = ?1 AND text IS NOT NULL",
        )?
        .execute([key, sheet_rows::number_of(key)])
        .map(drop)
    }

    /// Deletes a left-out row, after its text has been queued.
    pub(crate) fn end_left_out(&self, key: &str) -> Result<()> {
        self.execute(
            "DELETE FROM sheet_row WHERE dedup_key = ?1 AND text IS NOT NULL",
            [key],
        )
        .map(drop)
    }

    /// Erases the names of all rows without a valid number. Every erasure does this, because such a
    /// row may be any customer's.
    pub(crate) fn erase_left_out(&self) -> Result<()> {
        self.execute(
            "UPDATE main.sheet_row SET name = NULL, key_cell = NULL WHERE dedup_key GLOB 'batch:*:!*'",
            [],
        )
        .map(drop)
    }
}
