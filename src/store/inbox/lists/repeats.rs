//! Remembers the rows that a list has left out because another list had their message.
//!
//! They are in the table `mark`, because a mark has no personal data, survives a restore and an
//! erasure, and is kept as long as keys are. `key_digest` is the digest of the other list's name,
//! `name_digest` that of the row's text, and `time` the row's send time in UTC milliseconds.

use rusqlite::{Connection, Result, params};

use crate::model::mark::Digest;
use crate::store::db::Lossy;
use crate::store::inbox::Turn;

/// The `kind` of such a mark.
pub(super) const KIND: &str = "ELSEWHERE";

/// Visits the key of each such row of a batch, with the digests of the other list's name and of the
/// row's text. An erasure removes the latter.
pub(crate) fn visit(
    inbox: &Connection,
    batch_key: &str,
    mut visit: impl FnMut(&str, Digest, Option<Digest>),
) -> Result<()> {
    let mut select = inbox.prepare_cached(
        "SELECT dedup_key, key_digest, name_digest FROM mark WHERE dedup_key > ?1 || ':' AND dedup_key < ?1 || ';' AND kind = ?2",
    )?;
    let mut rows = select.query([batch_key, KIND])?;
    while let Some(row) = rows.next()? {
        let text = Digest::new(row.get("name_digest")?);
        visit(
            &row.lossy::<String>("dedup_key")?,
            row.get("key_digest")?,
            text,
        );
    }
    Ok(())
}

impl Turn<'_> {
    pub(crate) fn store_repeat(
        &self,
        key: &str,
        list: Digest,
        text: Digest,
        due_ms: i64,
    ) -> Result<()> {
        // Only the latest text counts.
        self.prepare_cached(
            "DELETE FROM main.mark WHERE dedup_key = ?1 AND kind = ?2 AND key_digest = ?3",
        )?
        .execute(params![key, KIND, list])?;
        self.prepare_cached("INSERT OR IGNORE INTO main.mark VALUES (?1, ?2, ?3, 1, ?5, ?4)")?
            .execute(params![key, KIND, due_ms, list, text])
            .map(drop)
    }
}
