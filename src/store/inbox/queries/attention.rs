//! The messages that need attention: their reasons, and the rows of the view `troubled_message`
//! that a person can mark as handled.

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::model::problem::ProblemKind;
use crate::model::reason::Reason;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::rules::causes::{ACCOUNT_IS_BLAMED, AccountFailures, REPORTED_CAUSE};
use crate::store::inbox::rules::views::troubled_messages;

/// One problem of one message.
#[derive(Clone, Copy)]
pub(crate) struct OpenProblem {
    /// `inbox.id`.
    pub(crate) id: i64,
    pub(crate) kind: ProblemKind,
    pub(crate) since_ms: i64,
}

/// Up to `limit` messages for each of the problems, newest first.
pub(crate) fn open(
    inbox: &Connection,
    kinds: &[ProblemKind],
    now_ms: i64,
    limit: u32,
) -> Result<Vec<OpenProblem>> {
    let view = troubled_messages(now_ms);
    let mut found = Vec::new();
    for &kind in kinds {
        let sql = format!(
            "SELECT id, updated_at_ms FROM ({view}) WHERE problem = '{}' LIMIT ?1",
            kind.as_str()
        );
        let read = |row: &rusqlite::Row<'_>| {
            Ok(OpenProblem {
                id: row.get(0)?,
                kind,
                since_ms: row.lossy(1)?,
            })
        };
        for problem in inbox.prepare_cached(&sql)?.query_map([limit], read)? {
            found.push(problem?);
        }
    }

    found.sort_by_key(|problem| std::cmp::Reverse(problem.id));
    Ok(found)
}

/// Each pair of a kind and a stored reason among the messages that wait for a decision.
pub(crate) fn reasons(inbox: &Connection) -> Result<Vec<(String, String)>> {
    inbox
        .prepare_cached(
            "SELECT kind, ifnull(reason, '') FROM inbox WHERE status = 'ERROR'
             UNION SELECT kind, ifnull(reason, '') FROM inbox WHERE status = 'HELD'
             UNION SELECT kind, ifnull(reason, '') FROM inbox WHERE status = 'PARKED'",
        )?
        .query_map([], |row| Ok((row.lossy(0)?, row.lossy(1)?)))?
        .collect()
}

/// What the home page needs to count a message that waits for a decision.
pub(crate) struct Undecided {
    /// `inbox.id`.
    pub(crate) id: i64,
    pub(crate) message_id: String,
    pub(crate) kind: String,
    pub(crate) reason: String,
    /// Whether it is a correction, and another version may be waiting to be sent.
    pub(crate) corrects_pending: bool,
    /// Whether it is held for its text, and a version of its key awaits review.
    pub(crate) has_held_correction: bool,
}

/// The newest `limit` messages with this status, which must be ERROR, HELD or PARKED.
pub(crate) fn undecided(inbox: &Connection, status: Status, limit: u32) -> Result<Vec<Undecided>> {
    let sql = format!(
        "SELECT id, message_id, kind, ifnull(reason, '') AS reason,
                role IS 'SHARED_CONFLICT' OR role IS 'CONFLICT' AND (
                  EXISTS (SELECT 1 FROM inbox AS parent WHERE parent.source = inbox.source AND parent.dedup_key = inbox.parent
                             AND (+parent.status = 'PENDING' OR parent.role IS NOT NULL))
                  OR EXISTS (SELECT 1 FROM inbox AS version INDEXED BY inbox_derived
                              WHERE version.source = inbox.source AND version.role IN ('CONFLICT', 'COPY') AND version.role IS NOT NULL
                                AND version.status = 'PENDING' AND version.dedup_key >= inbox.parent AND version.dedup_key < inbox.parent || '$')
                ) AS corrects_pending,
                (reason GLOB 'TEXT_CORRECTED:*' AND EXISTS (
                  SELECT 1 FROM inbox AS version INDEXED BY inbox_derived
                   WHERE version.source = inbox.source AND version.role IN ('CONFLICT', 'SHARED_CONFLICT') AND version.role IS NOT NULL
                     AND version.status = 'HELD' AND version.reason GLOB '*OTHER_CONTENT:*'
                     AND version.dedup_key > ifnull(inbox.parent, inbox.dedup_key) || '#'
                     AND version.dedup_key < ifnull(inbox.parent, inbox.dedup_key) || '$')) IS TRUE AS has_held_correction
           FROM inbox INDEXED BY inbox_not_sent WHERE status = '{status}' ORDER BY id DESC LIMIT ?1"
    );
    inbox
        .prepare_cached(&sql)?
        .query_map(
            [limit],
            |row| from_row!(row => Undecided { id, message_id, kind, reason, corrects_pending, has_held_correction }),
        )?
        .collect()
}

/// The problems of one message.
pub(crate) fn of_message(
    inbox: &Connection,
    message_id: &str,
    now_ms: i64,
) -> Result<Vec<ProblemKind>> {
    let sql = format!(
        "SELECT problem FROM ({}) WHERE id = (SELECT id FROM inbox WHERE message_id = ?1)",
        troubled_messages(now_ms)
    );
    let names: Vec<String> = inbox
        .prepare_cached(&sql)?
        .query_map([message_id], |row| row.get(0))?
        .collect::<Result<_>>()?;

    Ok(ProblemKind::TO_HANDLE
        .into_iter()
        .filter(|kind| names.iter().any(|name| name == kind.as_str()))
        .collect())
}

/// Up to `limit` messages with this problem that still have their text, and whose deadline has not
/// passed.
pub(crate) fn still_current(
    inbox: &Connection,
    kind: ProblemKind,
    now_ms: i64,
    limit: u32,
) -> Result<Vec<i64>> {
    let sql = format!(
        "SELECT id FROM (SELECT id FROM ({}) WHERE problem = '{}' LIMIT {}) CROSS JOIN inbox USING (id)
          WHERE fingerprint IS NULL AND (expires_at_ms IS NULL OR expires_at_ms > ?1) LIMIT ?2",
        troubled_messages(now_ms),
        kind.as_str(),
        crate::store::inbox::rules::views::COUNT_MAX
    );
    inbox
        .prepare_cached(&sql)?
        .query_map((now_ms, limit), |row| row.get(0))?
        .collect()
}

/// The undelivered messages whose reports blame the account, at one destination or at all.
pub(crate) fn account_failures(
    inbox: &Connection,
    destination: Option<&str>,
    now_ms: i64,
) -> Result<AccountFailures> {
    let sql = format!(
        "SELECT coalesce({REPORTED_CAUSE}, '') FROM (SELECT id FROM ({}) WHERE problem = 'UNDELIVERED' LIMIT {}) CROSS JOIN inbox USING (id)
          WHERE destination = coalesce(?1, destination) AND {ACCOUNT_IS_BLAMED}",
        troubled_messages(now_ms),
        crate::store::inbox::rules::views::COUNT_MAX
    );
    let mut statement = inbox.prepare_cached(&sql)?;
    let mut rows = statement.query([destination])?;

    let mut failures = AccountFailures::default();
    while let Some(row) = rows.next()? {
        let stored: String = row.lossy(0)?;
        failures.add(Reason::parse(&stored).code);
    }
    Ok(failures)
}

/// The newest `limit` of the messages that [`account_failures`] counts at a destination.
pub(crate) fn lost_to_account(
    inbox: &Connection,
    destination: &str,
    now_ms: i64,
    limit: u32,
) -> Result<Vec<i64>> {
    let sql = format!(
        "SELECT id FROM (SELECT id FROM ({}) WHERE problem = 'UNDELIVERED' LIMIT {}) CROSS JOIN inbox USING (id)
          WHERE destination = ?1 AND {ACCOUNT_IS_BLAMED} ORDER BY id DESC LIMIT ?2",
        troubled_messages(now_ms),
        crate::store::inbox::rules::views::COUNT_MAX
    );
    inbox
        .prepare_cached(&sql)?
        .query_map((destination, limit), |row| row.get(0))?
        .collect()
}
