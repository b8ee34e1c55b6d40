//! Facts that the agent stores only so that plain SQL can read them: its heartbeat, its problems,
//! local days, normalised numbers and the kinds whose text is hidden.

use std::time::Duration;

use jiff::ToSpan;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use rusqlite::{Connection, params};

use crate::base::clock::{self, DAY_MS};
use crate::config::Route;
use crate::model::problem::Problem;
use crate::model::recipient::{self, Region};
use crate::store::db::Lossy;
use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::{Meta, meta, remove_meta, set_meta};

/// The interval of the heartbeat. `v_agent` calls an agent SILENT after 150 seconds without one.
pub(crate) const HEARTBEAT_EVERY: Duration = Duration::from_secs(60);
/// The calendar is extended to 400 days ahead when fewer than 366 are left, and begins at most
/// about ten years ago.
const DAYS_AHEAD_MIN: i64 = 366;
const DAYS_AHEAD: i64 = 400;
const DAYS_BACK_MAX: i64 = 3_700;

/// A row of the table `problem`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoredProblem {
    pub kind: String,
    pub subject: String,
    pub severity: String,
    pub since_ms: i64,
    pub count: Option<u32>,
    pub what: String,
    pub to_do: String,
    suspends: bool,
}

impl From<&Problem> for StoredProblem {
    fn from(problem: &Problem) -> Self {
        Self {
            kind: problem.kind.as_str().into(),
            subject: problem.subject.clone(),
            severity: problem.severity.as_str().into(),
            since_ms: problem.since_ms,
            count: problem.count,
            what: problem.what(),
            to_do: problem.action.clone(),
            suspends: problem.kind.suspends(),
        }
    }
}

/// The stored problems, ordered by kind and subject.
pub(crate) fn stored_problems(inbox: &Connection) -> rusqlite::Result<Vec<StoredProblem>> {
    inbox
        .prepare_cached("SELECT * FROM problem ORDER BY kind, subject")?
        .query_map([], |row| crate::store::db::from_row!(row => StoredProblem { kind, subject, severity, since_ms, count, what, to_do, suspends }))?
        .collect()
}

/// The time of the last heartbeat, UTC milliseconds.
pub(crate) fn last_seen_ms(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    meta_number(inbox, Meta::Seen)
}

/// Records that the agent is not running. A copy of a running agent's file needs this too.
pub(crate) fn mark_stopped(inbox: &Connection) -> rusqlite::Result<()> {
    remove_meta(inbox, Meta::Running).map(drop)
}

/// The value of `inbox.phone`: the number in E.164, or the normalised id. `None` for a wiped
/// message.
pub(in crate::store::inbox) fn phone(
    recipient: &str,
    payload: &str,
    region: Region,
) -> Option<String> {
    if recipient.is_empty() {
        return None;
    }
    let keys = recipient::keys_with_payload(recipient, payload, region);
    keys.into_iter().next()
}

pub(crate) fn store_problems(
    inbox: &Connection,
    problems: &[StoredProblem],
) -> rusqlite::Result<()> {
    inbox.execute("DELETE FROM problem", [])?;
    let mut insert = inbox
        .prepare_cached("INSERT OR IGNORE INTO problem VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)")?;
    for StoredProblem {
        kind,
        subject,
        severity,
        since_ms,
        count,
        what,
        to_do,
        suspends,
    } in problems
    {
        insert.execute(params![
            kind, subject, severity, since_ms, count, what, to_do, suspends
        ])?;
    }
    Ok(())
}

/// Records that the agent is running now.
pub(crate) fn store_heartbeat(inbox: &Connection, now_ms: i64) -> rusqlite::Result<()> {
    set_meta(inbox, Meta::Running, "")?;
    set_meta(inbox, Meta::Seen, &now_ms.to_string())
}

pub(crate) fn store_hidden_kinds(inbox: &Connection, routes: &[Route]) -> rusqlite::Result<()> {
    // In a route, only `*` is special.
    let as_glob = |route: &Route| route.kind.replace('[', "[[]").replace('?', "[?]");
    let hiding = routes.iter().filter(|route| route.hides_text);
    let patterns = serde_json::Value::from_iter(hiding.map(as_glob)).to_string();

    if meta(inbox, Meta::HiddenKinds)?.as_ref() == Some(&patterns) {
        return Ok(());
    }
    set_meta(inbox, Meta::HiddenKinds, &patterns)
}

/// Makes `calendar` cover the first message, today, and the next year. Rebuilds it after a change
/// of zone.
pub(crate) fn extend_calendar(
    inbox: &Connection,
    zone: &TimeZone,
    now_ms: i64,
) -> rusqlite::Result<()> {
    let name = match zone.iana_name() {
        Some(name) => name.to_owned(),
        None => clock::local(now_ms, zone).strftime("%:z").to_string(),
    };
    if meta(inbox, Meta::TimeZone)?.as_ref() != Some(&name) {
        inbox.execute("DELETE FROM calendar", [])?;
        set_meta(inbox, Meta::TimeZone, &name)?;
    }

    let first_ms: Option<i64> = inbox.query_row(
        "SELECT (SELECT taken_at_ms FROM inbox ORDER BY id)",
        [],
        |row| row.lossy(0),
    )?;
    let from_ms = first_ms
        .unwrap_or(now_ms)
        .clamp(now_ms - DAYS_BACK_MAX * DAY_MS, now_ms - DAY_MS);

    let mut covers = inbox.prepare_cached(
        "SELECT 1 FROM calendar WHERE starts_ms BETWEEN ?1 - 2 * ?2 AND ?1 AND ?1 < ends_ms",
    )?;
    let mut is_complete = true;
    for ms in [from_ms, now_ms, now_ms + DAYS_AHEAD_MIN * DAY_MS] {
        is_complete &= covers.exists([ms, DAY_MS])?;
    }
    if is_complete {
        return Ok(());
    }

    let days = clock::local(from_ms, zone).date().series(1.day());
    let starts = days.map_while(|day| {
        let start = DateTime::from(day).to_zoned_datetime(zone.clone()).ok()?;
        Some((day, start.timestamp().as_millisecond()))
    });
    let starts: Vec<_> = starts
        .take_while(|(_, ms)| *ms < now_ms + DAYS_AHEAD * DAY_MS)
        .collect();

    let mut insert = inbox.prepare_cached("INSERT OR IGNORE INTO calendar VALUES (?1, ?2, ?3)")?;
    for ((day, starts_ms), (_, ends_ms)) in starts.iter().zip(starts.iter().skip(1)) {
        insert.execute(params![starts_ms, ends_ms, day.to_string()])?;
    }
    Ok(())
}

/// Once after the migration that added `inbox.phone`: fills it for the messages that still have
/// their recipient.
pub(crate) fn fill_missing_phones(inbox: &Connection, region: Region) -> rusqlite::Result<()> {
    if !remove_meta(inbox, Meta::PhonesMissing)? {
        return Ok(());
    }

    let mut select = inbox.prepare(
        "SELECT id, recipient, payload FROM inbox NOT INDEXED WHERE recipient <> '' AND +phone IS NULL",
    )?;
    let mut update = inbox.prepare("UPDATE inbox SET phone = ?2 WHERE id = ?1")?;
    let mut rows = select.query([])?;
    while let Some(row) = rows.next()? {
        let recipient: String = row.lossy("recipient")?;
        let payload: String = row.lossy("payload")?;
        let id: i64 = row.get("id")?;
        update.execute(params![id, phone(&recipient, &payload, region)])?;
    }
    Ok(())
}
