//! The rows of a list that got no message, and that a person should know of. They are in `sheet_row`, and are erased and aged as any row is.
//!
//! Their key is `batch:NAME:RECIPIENT!DIGEST`. The recipient's part is empty if the number is invalid.

use rusqlite::{Connection, Result, params};
use serde::{Deserialize, Serialize};

use super::sheet_rows::{self, SheetRow};
use crate::base::text::remark::Remark;
use crate::store::db::Lossy;
use crate::store::db::migrate::INBOX;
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
}

/// Those whose keys begin with `prefix`, in the order of the sheet.
pub(crate) fn with_prefix(inbox: &Connection, prefix: &str) -> Result<Vec<LeftOutRow>> {
    if INBOX.version(inbox)? < 23 {
        return Ok(Vec::new());
    }

    let read = |row: &rusqlite::Row<'_>| {
        let (code, text, korean) = serde_json::from_str(&row.lossy::<String>("remark")?).unwrap_or_default();
        Ok(LeftOutRow {
            key: row.lossy("dedup_key")?,
            row: sheet_rows::read(row)?,
            remark: Remark { code, text, korean },
            text: row.lossy("text")?,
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
        let SheetRow { number, key_cell, name, appointment } = &one.row;
        let remark = serde_json::json!([one.remark.code, one.remark.text, one.remark.korean]).to_string();
        self.prepare_cached(
            "INSERT OR REPLACE INTO sheet_row (dedup_key, number, key_cell, name, appointment, due_ms, remark, text)
             VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)",
        )?
        .execute(params![one.key, number, key_cell, name, appointment, self.now_ms, remark, one.text])
        .map(drop)
    }

    /// A row without a valid number can be found only by the name that a message of its list has.
    pub(in crate::store::inbox) fn erase_left_out(&self, id: i64) -> Result<()> {
        self.prepare_cached(
            "WITH own AS (SELECT name, rtrim(dedup_key, '0123456789abcdef-') AS batch FROM main.inbox JOIN main.sheet_row USING (dedup_key) WHERE id = ?1)
             DELETE FROM main.sheet_row
              WHERE dedup_key > (SELECT batch || '!' FROM own) AND dedup_key < (SELECT batch || '!~' FROM own) AND name = (SELECT name FROM own)",
        )?
        .execute([id])
        .map(drop)
    }
}
