//! Finds messages by what the page shows of a customer: a name from a list, or the two digits that
//! the mask leaves.

use rusqlite::{Connection, OptionalExtension, Result, params};
use unicode_normalization::UnicodeNormalization;

use crate::store::db::Lossy;
use crate::store::inbox::record::lookup::SOURCES;

const MATCHES_MAX: usize = 1_000;
/// Maximum number of rows that a search by name reads. No index finds a part of a name.
const ROWS_READ_MAX: u32 = 200_000;
/// Maximum number of rows that a search for a kind reads.
const KIND_ROWS_MAX: u32 = 50_000;

#[derive(Default)]
pub(crate) struct Candidates {
    /// Values of `inbox.id`.
    pub(crate) ids: Vec<i64>,
    /// There may be more: the search has reached a limit, or a row's message is not in this inbox.
    pub(crate) is_partial: bool,
}

/// Normalises a name, so that a comparison ignores case, spaces, and the form in which Hangul is
/// encoded.
fn fold(text: &str) -> String {
    text.nfkc()
        .filter(|letter| !letter.is_whitespace())
        .flat_map(char::to_lowercase)
        .collect()
}

/// The messages of the rows whose name contains `part`, with their copies. `key_prefix` limits the
/// search to one batch.
pub(crate) fn by_name(
    inbox: &Connection,
    part: &str,
    key_prefix: Option<&str>,
) -> Result<Candidates> {
    let mut rows = inbox.prepare_cached(match key_prefix {
        Some(_) => {
            "SELECT dedup_key, name FROM sheet_row WHERE dedup_key >= ?1 AND dedup_key < ?1 || '~' LIMIT ?2"
        }
        None => "SELECT dedup_key, name FROM sheet_row WHERE ?1 IS NULL ORDER BY due_ms DESC LIMIT ?2",
    })?;
    let mut messages = inbox.prepare_cached(&format!(
        "SELECT id FROM inbox WHERE source IN ({SOURCES}) AND dedup_key >= ?1 AND dedup_key < ?1 || '$'"
    ))?;

    let part = fold(part);
    let mut found = Candidates::default();
    let mut rows = rows.query(params![key_prefix, ROWS_READ_MAX])?;
    let mut read = 0;
    let mut matched = 0;
    while let Some(row) = rows.next()? {
        read += 1;
        let name: Option<String> = row.lossy(1)?;
        if name.is_some_and(|name| fold(&name).contains(&part)) {
            let ids = messages.query_map([row.lossy::<String>(0)?], |row| row.get(0))?;
            let ids: Vec<i64> = ids.collect::<Result<_>>()?;
            found.is_partial |= ids.is_empty();
            found.ids.extend(ids);
            matched += 1;
        }
        if read == ROWS_READ_MAX || matched == MATCHES_MAX {
            found.is_partial = true;
            break;
        }
    }
    Ok(found)
}

/// The newest messages whose recipient ends with these two characters. Reads only those that still
/// have a recipient.
pub(crate) fn by_last_two(
    inbox: &Connection,
    digits: &str,
    key_prefix: Option<&str>,
) -> Result<Candidates> {
    let sql = match key_prefix {
        Some(_) => format!(
            "SELECT id FROM inbox WHERE source IN ({SOURCES}) AND dedup_key >= ?2 AND dedup_key < ?2 || '~'
                AND substr(recipient, -2) = ?1 LIMIT {MATCHES_MAX}"
        ),
        None => format!(
            "SELECT id FROM inbox INDEXED BY inbox_to WHERE recipient <> '' AND substr(substr(recipient, -4), -2) = ?1 AND ?2 IS NULL
              ORDER BY id / 2000 DESC LIMIT {MATCHES_MAX}"
        ),
    };

    let ids: Vec<i64> = inbox
        .prepare_cached(&sql)?
        .query_map(params![digits, key_prefix], |row| row.get(0))?
        .collect::<Result<_>>()?;
    Ok(Candidates {
        is_partial: ids.len() == MATCHES_MAX,
        ids,
    })
}

/// The kind that `name` spells, in any case. No index has kinds, so this looks among the newest
/// messages, and among those whose key begins with the name.
pub(crate) fn kind_named(inbox: &Connection, name: &str) -> Result<Option<String>> {
    inbox
        .prepare_cached(&format!(
            "SELECT kind FROM (SELECT kind FROM inbox WHERE source IN ({SOURCES}) AND dedup_key >= upper(?1) || ':' AND dedup_key < upper(?1) || ';' LIMIT 100)
              WHERE kind = ?1 COLLATE NOCASE
             UNION ALL
             SELECT kind FROM (SELECT kind FROM inbox ORDER BY id DESC LIMIT {KIND_ROWS_MAX}) WHERE kind = ?1 COLLATE NOCASE
             LIMIT 1"
        ))?
        .query_row([name], |row| row.lossy(0))
        .optional()
}
