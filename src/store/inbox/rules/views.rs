//! Runs the views of `schema.sql` that define a fact.
//!
//! A query uses the view's text, not the stored view. It can then supply the agent's own clock and
//! state in the place of `v_agent`.
//!
//! # Invariants
//!
//! - **Two views own a fact each:** `wait_reason` says why a message waits, and `troubled_message`
//!   which messages are a problem. Rust runs their text, so SQL and the agent cannot disagree.
//! - **A new gate of the dispatcher needs a case in `wait_reason`.**

use std::sync::LazyLock;

use rusqlite::{Connection, params};

use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::wait::WaitReason;
use crate::store::db::migrate::views::select_of;
use crate::store::db::{self, Lossy};

/// The limit of a problem's count. Larger counts would make the list of problems as slow as the
/// backlog is long.
pub(crate) const COUNT_MAX: u32 = 10_000;

static TROUBLED_MESSAGE: LazyLock<&str> = LazyLock::new(|| select_of("troubled_message"));

/// The columns that a message's reason to wait depends on. The message need not be in the inbox, or
/// have this status there.
pub(crate) struct WaitFacts<'a> {
    pub message_id: &'a str,
    pub source: &'a str,
    pub destination: &'a str,
    pub status: Status,
    pub reason: Option<&'a str>,
    /// `None`: as stored in the inbox, or `due_ms` for a message that is not there.
    pub not_before_ms: Option<i64>,
    pub due_ms: i64,
}

/// Why a message waits, or `None` if it is finished. `suspension` is the problem that stops all
/// sending now.
pub(crate) fn waits_for(
    inbox: &Connection,
    message: &WaitFacts<'_>,
    suspension: Option<ProblemKind>,
    now_ms: i64,
) -> rusqlite::Result<Option<WaitReason>> {
    static SQL: LazyLock<String> = LazyLock::new(|| {
        format!(
            "WITH v_agent (now_ms, suspension) AS (VALUES (?1, ?2)),
                  stored AS (SELECT behind, not_before_ms FROM main.inbox WHERE message_id = ?3),
                  inbox (id, source, destination, status, reason, not_before_ms, due_ms, behind) AS (
                    SELECT 0, ?4, ?5, ?6, ?7, coalesce(?8, (SELECT not_before_ms FROM stored), ?9), ?9, coalesce((SELECT behind FROM stored), 0))
             {}",
            select_of("wait_reason")
        )
    });

    let WaitFacts {
        message_id,
        source,
        destination,
        status,
        reason,
        not_before_ms,
        due_ms,
    } = message;
    let values = params![
        now_ms,
        suspension.map(ProblemKind::as_str),
        message_id,
        source,
        destination,
        status,
        reason,
        not_before_ms,
        due_ms
    ];

    let spelling: Option<String> = inbox
        .prepare_cached(&SQL)?
        .query_row(values, |row| row.get("waits_for"))?;
    let Some(text) = spelling else {
        return Ok(None);
    };
    match WaitReason::parse(&text) {
        Some(reason) => Ok(Some(reason)),
        None => Err(db::other(format!("unknown reason to wait {text}"))),
    }
}

/// How many messages have this problem, up to [`COUNT_MAX`], and when the first of those got it.
/// `None` if no message has it.
pub(crate) fn troubled(
    inbox: &Connection,
    kind: ProblemKind,
    now_ms: i64,
) -> rusqlite::Result<Option<(u32, i64)>> {
    // The kind is a parameter, so that all kinds share one statement, which is slow to prepare.
    // SQLite still skips the view's other branches without reading a row.
    let sql = format!(
        "SELECT count(*), min(updated_at_ms) FROM (SELECT updated_at_ms FROM ({}) WHERE problem = ?1 LIMIT {COUNT_MAX})",
        troubled_messages(now_ms)
    );
    inbox
        .prepare_cached(&sql)?
        .query_row([kind.as_str()], |row| {
            let count: u32 = row.get(0)?;
            let since_ms: Option<i64> = row.lossy(1)?;
            Ok(since_ms.map(|since_ms| (count, since_ms)))
        })
}

/// How many messages of a destination need attention.
pub(crate) fn troubled_at(
    inbox: &Connection,
    destination: &str,
    now_ms: i64,
) -> rusqlite::Result<u32> {
    let sql = format!(
        "SELECT count(*) FROM ({}) CROSS JOIN inbox USING (id) WHERE destination = ?1",
        troubled_messages(now_ms)
    );
    inbox
        .prepare_cached(&sql)?
        .query_row([destination], |row| row.get(0))
}

/// The condition of `troubled_message` for a send time that is too far ahead, with these expressions
/// for that time and for now. PostgreSQL understands it too.
pub(crate) fn far_ahead(send_ms: &str, now_ms: &str) -> String {
    let (_, rest) = TROUBLED_MESSAGE
        .split_once("-- begin far_ahead")
        .unwrap_or_default();
    let (condition, _) = rest.split_once("-- end").unwrap_or_default();
    format!(
        "({})",
        condition
            .replace("send_ms", send_ms)
            .replace("today_ms", now_ms)
    )
}

/// A query for the rows of the view `troubled_message`.
pub(in crate::store::inbox) fn troubled_messages(now_ms: i64) -> String {
    // Round to days as the view does, so that a cached statement lasts a day.
    let day_ms = now_ms / 86_400_000 * 86_400_000;
    format!(
        "WITH v_agent (now_ms) AS (VALUES ({day_ms})) {}",
        *TROUBLED_MESSAGE
    )
}
