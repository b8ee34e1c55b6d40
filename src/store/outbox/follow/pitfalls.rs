//! Finds likely mistakes in a table that can be followed. These are guesses, so they only warn.

use rusqlite::Result;
use rusqlite::types::Value;

use super::TABLE;
use super::cursor::application_time_ms;
use super::row::integer;
use super::sqlite::Table;
use super::values::{COLUMNS, creation_time, milliseconds};
use crate::base::clock;
use crate::store::db::Lossy;
use crate::store::inbox::actions::requests::VALID_TIMES;

const SAMPLE_ROWS: u32 = 20;
/// The tolerance for creation times. It is less than the offset of any time zone but UTC.
const CLOCK_SLACK_MS: i64 = 20 * 60_000;

/// Other names for our columns, in the form of [`stem`].
const SYNONYMS: [(&str, &[&str]); 4] = [
    ("action", &["actiontype", "actionname", "operation"]),
    (
        "not_before_ms",
        &[
            "send",
            "sendafter",
            "sendtime",
            "scheduled",
            "scheduledfor",
            "due",
        ],
    ),
    ("expires_at_ms", &["expiry", "expiration", "deadline"]),
    (
        "class",
        &["cls", "clazz", "messageclass", "msgclass", "classname"],
    ),
];

pub(super) fn of(table: &Table<'_>) -> Result<Vec<String>> {
    let mut warnings = near_names(table);
    for name in &table.uncomputable {
        warnings.push(format!("has the generated column {name}, which is ignored, because only the application can compute it. Make it STORED"));
    }
    warnings.extend(unique_keys(table)?);
    warnings.extend(creation_times(table)?);
    Ok(warnings)
}

/// Warns of ignored columns whose names resemble one of ours that the table lacks.
fn near_names(table: &Table<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    for theirs in &table.columns {
        if COLUMNS.contains(&theirs.as_str()) {
            continue;
        }
        if let Some(ours) = COLUMNS
            .iter()
            .find(|ours| !table.has(ours) && resembles(theirs, ours))
        {
            warnings.push(format!("has the column {theirs:?}, which is ignored. If it means {ours}, give it that name in the database"));
        }
    }
    warnings
}

fn resembles(theirs: &str, ours: &str) -> bool {
    let their_stem = stem(theirs);
    let our_stem = stem(ours);
    let is_synonym = SYNONYMS
        .iter()
        .any(|(name, others)| *name == ours && others.contains(&their_stem.as_str()));
    let distance_max = if our_stem.len() > 9 { 2 } else { 1 };
    is_synonym || strsim::osa_distance(&their_stem, &our_stem) <= distance_max
}

/// A column's name without punctuation and common suffixes: `expiresat` and `expires_at_ms` are
/// both `expires`.
fn stem(name: &str) -> String {
    let letters = name.replace(|character: char| !character.is_alphanumeric(), "");
    letters
        .trim_end_matches("field")
        .trim_end_matches("ms")
        .trim_end_matches("at")
        .to_owned()
}

/// Warns of unique indexes on `dedup_key`. An index that includes the id or the creation time, or
/// that is limited by `action`, is harmless, because it lets a key have several rows.
pub(super) fn unique_keys(table: &Table<'_>) -> Result<Vec<String>> {
    let mut select = table.file.prepare(
        "SELECT list.name FROM pragma_index_list(?1) AS list
          WHERE \"unique\" AND EXISTS (SELECT 1 FROM pragma_index_info(list.name) WHERE lower(name) = 'dedup_key'
              OR name IS NULL AND EXISTS (SELECT 1 FROM sqlite_schema AS stored WHERE stored.name = list.name AND sql LIKE '%(%(%dedup_key%'))
            AND NOT EXISTS (SELECT 1 FROM pragma_index_info(list.name) WHERE lower(name) IN ('id', 'created_at_ms'))
            AND NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = list.name AND sql LIKE '%WHERE%action%')",
    )?;

    let warning = |name: String| {
        format!(
            "has the unique index {name:?} on dedup_key. It can swallow the rows that cancel or reschedule a message, and an ignored \
             insert is reported as a deleted row. Drop it, or rebuild the table without UNIQUE: the agent deduplicates"
        )
    };
    select
        .query_map([TABLE], |row| row.lossy(0).map(warning))?
        .collect()
}

/// Warns of a faulty `created_at_ms` in the latest rows, or in the column's default if there are no
/// rows.
fn creation_times(table: &Table<'_>) -> Result<Option<String>> {
    let now_ms = application_time_ms(table.file)?;
    let rows = table.select("TRUE ORDER BY id DESC LIMIT ?1", [SAMPLE_ROWS])?;

    let fault = if rows.is_empty() {
        fault_of_default(table, now_ms)?
            .map(|fault| format!("has a default for created_at_ms that {fault}"))
    } else {
        rows.iter().find_map(|row| {
            let fault = fault_of(&row.written.created_at_ms, now_ms)?;
            Some(format!(
                "has a created_at_ms in row {} that {}",
                row.id, fault
            ))
        })
    };
    Ok(fault
        .map(|fault| format!("{fault}. Store the time of each insert, in milliseconds since 1970")))
}

fn fault_of_default(table: &Table<'_>, now_ms: i64) -> Result<Option<&'static str>> {
    let sql = "SELECT dflt_value FROM pragma_table_xinfo(?1) WHERE lower(name) = 'created_at_ms'";
    let default: Option<String> = table.file.query_row(sql, [TABLE], |row| row.lossy(0))?;
    let value = default.and_then(|default| {
        table
            .file
            .query_row(&format!("SELECT {default}"), [], |row| row.get(0))
            .ok()
    });
    let Some(value) = value.filter(|value| *value != Value::Null) else {
        return Ok(None);
    };

    if let Some(fault) = fault_of(&value, now_ms) {
        return Ok(Some(fault));
    }

    let is_past = milliseconds(&value).is_some_and(|ms| ms < now_ms - CLOCK_SLACK_MS);
    Ok(is_past.then_some("is not the current time, so max_age expires messages early"))
}

/// Whether our own clock may be what puts a time in the future.
fn may_be_behind() -> bool {
    clock::Fault::current() == Some(clock::Fault::BeforeBuild)
        || clock::witnesses().differences().any(|one| one.ahead_ms < 0)
}

fn fault_of(value: &Value, now_ms: i64) -> Option<&'static str> {
    let read_ms = integer(&creation_time(value.clone()));
    match read_ms.filter(|ms| VALID_TIMES.contains(ms)) {
        None if read_ms.is_none() && *value != Value::Null => {
            Some("is not a time with a UTC offset, so messages are PARKED")
        }
        None => Some("is missing or impossible, so max_age and restores cannot tell a row's age"),
        Some(ms) if ms > now_ms + CLOCK_SLACK_MS && !may_be_behind() => {
            Some("is in the future, and may be a local time")
        }
        Some(_) if read_ms != milliseconds(value) => {
            Some("is in seconds or another unit, so pruning by milliseconds deletes the wrong rows")
        }
        Some(_) => None,
    }
}
