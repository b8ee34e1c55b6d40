//! Data for alerts: messages with new problems, and what each alert hook has been sent.

use std::collections::{BTreeMap, BTreeSet};

use rusqlite::Connection;

use crate::base::text::identifier;
use crate::model::examples::Examples;
use crate::model::lifecycle::Status;
use crate::model::reason::{Holds, Reason, ReasonCode};
use crate::store::db::Lossy;
use crate::store::inbox::rules::causes::{ACCOUNT_IS_BLAMED, REPORTED_CAUSE, ReportedCauses};
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::{Meta, Turn, meta, set_meta};

/// The condition of the index `inbox_alert`.
pub(in crate::store::inbox) const IN_TROUBLE: &str = "(status = 'ERROR' OR status = 'HELD' OR status = 'PARKED' OR status = 'FAILED' OR status = 'EXPIRED' OR delivery = 'UNDELIVERED')";

/// Whether an operator's hold is the only problem of the current row. A reschedule decides no other
/// problem, so it must not drop that alert.
const IS_HELD_BY_OPERATOR: &str = "reason GLOB 'HOLD:*' AND EXISTS (SELECT 1 FROM audit AS held WHERE held.target = message_id AND held.did = 'HOLD')";

const TEMPLATES_MAX: usize = 3;

/// A group of messages with the same problem.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NewTrouble {
    /// The status of these messages. SENT here means that the vendor accepted them, but reported
    /// them as undelivered.
    pub status: Status,
    /// Their destination.
    pub destination: String,
    /// The label that alerts show for these messages' reason, from `Reason::alert_label`. Empty if
    /// they have no reason.
    pub cause: String,
    /// The number of messages.
    pub count: u32,
}

/// A [`NewTrouble`], with what an alert needs to explain it.
pub(crate) struct Explained {
    pub trouble: NewTrouble,
    pub code: Option<ReasonCode>,
    pub lacks_kakao_channel: bool,
    pub reported: ReportedCauses,
    /// How many of them [`lost_fallback`] applies to.
    pub lost_fallbacks: u32,
    pub examples: Examples,
    /// The values of `inbox.id`.
    pub rows: Vec<i64>,
    /// The templates that these messages name but the settings lack, except names that could be
    /// personal.
    pub missing_templates: BTreeSet<String>,
}

/// Returns the problems after change number `after`, each with its reason code and a few of its
/// messages, and the number to continue from. Omits problems that an operator caused.
pub(crate) fn explained_trouble(
    inbox: &Connection,
    after: i64,
) -> rusqlite::Result<(Vec<Explained>, i64)> {
    let changed = changed_sql("(SELECT change FROM turn)");
    let last: Option<i64> = inbox
        .prepare_cached(&format!("SELECT max(change) FROM ({changed})"))?
        .query_row([after], |row| row.lossy(0))?;
    let Some(last) = last else {
        return Ok((Vec::new(), after));
    };

    Ok((trouble_between(inbox, after, last)?, last))
}

/// A query for the messages in trouble whose change number is above ?1, and at most the SQL `last`.
fn changed_sql(last: &str) -> String {
    format!(
        "SELECT id, change FROM inbox INDEXED BY inbox_alert WHERE {IN_TROUBLE} AND change > ?1 AND change <= {last}
         UNION ALL SELECT id, change FROM inbox NOT INDEXED WHERE {} AND change > ?1 AND change <= {last}",
        lost_fallback::without_result_sql()
    )
}

/// The SQL condition that the current row has one of the holds that always alert.
fn has_alerting_hold() -> String {
    let terms = Holds::always_alerting().into_iter().map(|start| {
        let start = start.replace('\'', "''");
        format!("instr('; ' || reason, '; {start}')")
    });
    format!(
        "status = 'HELD' AND ({})",
        Vec::from_iter(terms).join(" OR ")
    )
}

/// The messages that got into trouble with a change number above `after` and up to `last`, and that
/// are still in it.
pub(crate) fn trouble_between(
    inbox: &Connection,
    after: i64,
    last: i64,
) -> rusqlite::Result<Vec<Explained>> {
    let has_alerting_hold = has_alerting_hold();
    let changed = changed_sql("?2");
    let mut statement = inbox
        .prepare_cached(&format!(
            "SELECT id, status, destination, reason, kind, message_id, dedup_key,
                    iif(status IN ('SENT', 'FAILED'), {REPORTED_CAUSE}, NULL) AS reported,
                    iif(status = 'SENT', {ACCOUNT_IS_BLAMED}, FALSE) AS blames_account
               FROM inbox NOT INDEXED
              WHERE id IN (SELECT id FROM ({changed})) AND fingerprint IS NULL
                AND ({has_alerting_hold}
                     OR NOT EXISTS (SELECT 1 FROM audit WHERE target = message_id AND at_ms = updated_at_ms AND did NOT IN ('LOOKUP', 'CORRECT')
                                       AND (did <> 'RESCHEDULE' OR {IS_HELD_BY_OPERATOR})))
                AND (status IN ('ERROR', 'HELD', 'PARKED')
                     OR NOT EXISTS (SELECT 1 FROM fact WHERE subject = inbox.message_id AND fact.kind = 'HANDLED'
                                       AND value IN ('REJECTED', 'UNDELIVERED', 'EXPIRED'))
                    AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE copy.source = inbox.source AND copy.parent = inbox.dedup_key AND copy.role = 'COPY'
                                       AND copy.dedup_key > inbox.dedup_key || '#' AND copy.dedup_key < inbox.dedup_key || '$' -- for the index
                                       AND copy.status NOT IN ('CANCELLED', 'SKIPPED')))
              ORDER BY change"
        ))?;
    let mut rows = statement.query([after, last])?;

    let mut found = BTreeMap::new();
    while let Some(row) = rows.next()? {
        let status: Status = row.lossy("status")?;
        let destination: String = row.lossy("destination")?;
        let stored: Option<String> = row.lossy("reason")?;
        let reason = stored.as_deref().map(Reason::parse);
        let cause = reason.map(Reason::alert_label).unwrap_or_default();
        let code = reason.map(Reason::cause);
        let lacks_kakao_channel = reason.is_some_and(Reason::lacks_kakao_channel);

        let group = found.entry((
            status.as_str(),
            destination.clone(),
            cause.clone(),
            lacks_kakao_channel,
        ));
        let trouble = NewTrouble {
            status,
            destination,
            cause,
            count: 0,
        };
        let group = group.or_insert(Explained {
            trouble,
            code,
            lacks_kakao_channel,
            reported: ReportedCauses::default(),
            lost_fallbacks: 0,
            examples: Examples::default(),
            rows: Vec::new(),
            missing_templates: BTreeSet::new(),
        });
        group.trouble.count += 1;
        group.rows.push(row.get("id")?);

        let reported: Option<String> = row.lossy("reported")?;
        if let Some(reported) = reported {
            group.reported.add(&reported, row.get("blames_account")?);
        }

        let kind: String = row.lossy("kind")?;
        let id: String = row.lossy("message_id")?;
        let key: String = row.lossy("dedup_key")?;
        group.examples.add(&kind, &id, &key);

        if row.get("blames_account")? && lost_fallback::applies_to(inbox, &id)? {
            group.lost_fallbacks += 1;
        }

        if let Some(name) = reason.and_then(missing_template)
            && group.missing_templates.len() < TEMPLATES_MAX
        {
            group.missing_templates.insert(name.to_owned());
        }
    }
    Ok(found.into_values().collect())
}

/// The name that a NO_TEMPLATE reason quotes, unless it could be personal.
fn missing_template(reason: Reason<'_>) -> Option<&str> {
    if reason.code != ReasonCode::NoTemplate {
        return None;
    }
    reason
        .detail
        .split('"')
        .nth(1)
        .filter(|name| identifier::is_plain(name))
}

/// The state that [`Turn::note_heard`] stored for a hook.
pub(crate) fn heard(inbox: &Connection, hook: &str) -> rusqlite::Result<Option<String>> {
    meta(inbox, Meta::Alerts.of(hook))
}

impl Turn<'_> {
    /// Stores which alerts a hook has received, so that a restart does not repeat them.
    pub fn note_heard(&self, hook: &str, heard: &str) -> rusqlite::Result<()> {
        set_meta(self, Meta::Alerts.of(hook), heard)
    }
}
