//! The message filter for listings and actions. Most searches use an index and take milliseconds
//! among millions of messages. Others, such as by kind among SENT messages, return partial pages.
//!
//! A search runs from the newest id down, and `Filter::build_query` chooses the first method
//! that applies:
//!
//! 1. the index of keys, if the source and key match few rows;
//! 2. the index of the recipients' last four digits;
//! 3. the messages that may count in the period (`period.rs`), if it has a start;
//! 4. the partial indexes of the wanted statuses, if each has one;
//! 5. a scan in steps of `SCAN_ROWS` ids.
//!
//! A scan ends its page after `SCAN_TIMEOUT`, unless it looks for a recipient or a key.

use std::ops::Range;
use std::time::Duration;

use rusqlite::functions::FunctionFlags;
use rusqlite::types::Value;
use rusqlite::{Connection, OptionalExtension, params_from_iter};
use serde::{Deserialize, Serialize};

use super::overview::{NOT_ARRIVED, undelivered_since};
use super::period;
use crate::base::clock::{self, wall_ms};
use crate::model::lifecycle::Status;
use crate::model::recipient::{RecipientSearch, Region};
use crate::store::db::Lossy;
use crate::store::inbox::record::MEANT_MS;
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::record::lookup::SOURCES;
use crate::store::inbox::record::relation::IS_CHILD;
use crate::store::inbox::rules::causes::ACCOUNT_IS_BLAMED;
use crate::store::inbox::rules::{lost_fallback, views};

/// Selects messages. Omitted fields match all. Unknown fields are refused, so that a typo cannot
/// widen an action.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Filter {
    /// Only from this source.
    pub source: Option<String>,
    /// Only in one of these states.
    pub states: Vec<Status>,
    /// Only to this recipient: a number in any format, or its last four digits.
    pub to: Option<String>,
    /// Only with this `dedup_key`, including its copies and key conflicts. `*` is a wildcard.
    pub key: Option<String>,
    /// Only of this kind. `*` is a wildcard.
    pub kind: Option<String>,
    /// Only to this destination.
    pub destination: Option<String>,
    /// Only messages whose last change number is at most this one, so that an action covers just
    /// what the operator confirmed. New PENDING messages have no change number, and always match.
    pub as_of: Option<i64>,
    /// Only messages ingested at or after this time, UTC milliseconds.
    pub since_ms: Option<i64>,
    /// Only messages reported as undelivered.
    pub undelivered: bool,
    /// Only ERROR, HELD and PARKED messages. If `states` is empty, also those of customers to call,
    /// and the last week's undelivered ones and failed copies, unless they were handled. A listing
    /// has every message that needs attention.
    pub trouble: bool,
    /// Only messages that were meant to go before this time, UTC milliseconds.
    pub meant_before_ms: Option<i64>,
    /// Only messages that count at or after this time, UTC milliseconds. See `period.rs`.
    pub from_ms: Option<i64>,
    /// Only messages that count before this time.
    pub until_ms: Option<i64>,
    /// Only messages reported as delivered.
    pub delivered: bool,
    /// Only messages that are not from a list.
    pub no_lists: bool,
    /// Only messages with a report that blames the account.
    pub account_trouble: bool,
    /// Whether `trouble` selects what a listing shows, which includes rejected and expired
    /// messages, and those without a result. No request can set it, because it widens an action.
    #[serde(skip)]
    pub is_listing: bool,
    /// Only messages with one of these pairs of a kind and a stored reason. This field and the
    /// following ones select what a figure on the page has counted.
    #[serde(skip)]
    pub reasons: Option<Vec<(String, String)>>,
    /// Only ingested messages that are due by this time, UTC milliseconds.
    #[serde(skip)]
    pub due_by_ms: Option<i64>,
    /// Of a message and its resent copies, only the last one that has not ended unsent.
    #[serde(skip)]
    pub latest_only: bool,
}

/// One page of matches.
#[derive(Debug, Default)]
pub(crate) struct Matches {
    /// Values of `inbox.id`, newest first.
    pub ids: Vec<i64>,
    /// The value to pass as `before` to get the next page. It is also set when a scan times out,
    /// even if `ids` is empty.
    pub next: Option<i64>,
}

/// The number of ids that one query of a scan covers.
const SCAN_ROWS: i64 = 10_000;
/// How long a scan runs before it returns a partial page.
const SCAN_TIMEOUT: Duration = Duration::from_millis(20);

// SQLite has no statistics on statuses, so each query names its index.
const BY_ID: &str = "NOT INDEXED";
const BY_KEY: &str = "INDEXED BY sqlite_autoindex_inbox_2"; // of UNIQUE (source, dedup_key)
const BY_NUMBER: &str = "INDEXED BY inbox_to";
const UNDELIVERED: &str = "INDEXED BY inbox_undelivered";

/// Matches the key `?` in the inbox, and the conflicts and copies that derive from it.
const OF_EVENT: &str = "dedup_key >= ? AND dedup_key < ? || '$' AND (dedup_key = ? OR inbox.role IS NOT NULL AND ? IN (
    WITH RECURSIVE above (key) AS (
      SELECT inbox.parent
      UNION SELECT copy.parent FROM above CROSS JOIN inbox AS copy ON copy.source = inbox.source AND copy.dedup_key = key AND copy.role IS NOT NULL)
    SELECT key FROM above))";
/// SQL that limits a search of the index `inbox_to` to the ids from ?1 to ?2. That index groups
/// rows into blocks of 2,000 ids.
const BLOCKS: &str = "recipient <> '' AND id / 2000 IN (WITH RECURSIVE block (number) AS (
    SELECT ?1 / 2000 UNION ALL SELECT number + 1 FROM block WHERE number < (?2 - 1) / 2000) SELECT number FROM block)";

const ENDED_UNSENT: &str = "('CANCELLED', 'SKIPPED', 'EXPIRED')";

impl Filter {
    /// The statuses that the filter allows. `None` means all.
    pub fn states(&self) -> Option<Vec<Status>> {
        if !self.trouble && self.states.is_empty() {
            return None;
        }

        let wanted = |status: &Status| {
            (self.states.is_empty() || self.states.contains(status))
                && (!self.trouble || status.needs_a_person())
        };
        Some(Status::ALL.into_iter().filter(wanted).collect())
    }

    pub(crate) fn recipient(&self, region: Region) -> Option<RecipientSearch> {
        self.to.as_ref().map(|to| RecipientSearch::new(to, region))
    }

    /// Defines the SQL function that [`Filter::conditions`] uses for the recipient.
    pub(crate) fn prepare(&self, connection: &Connection, region: Region) -> rusqlite::Result<()> {
        let Some(search) = self.recipient(region) else {
            return Ok(());
        };
        connection.create_scalar_function(
            "is_wanted_recipient",
            2,
            FunctionFlags::SQLITE_UTF8,
            move |call| {
                let text = |index| {
                    String::from_utf8_lossy(call.get_raw(index).as_bytes().unwrap_or_default())
                };
                Ok(search.matches(&text(0), &text(1)))
            },
        )
    }

    /// `None` if it has neither a start nor an end.
    pub(crate) fn period(&self) -> Option<Range<i64>> {
        let is_dated = self.from_ms.is_some() || self.until_ms.is_some();
        is_dated.then(|| self.from_ms.unwrap_or(0)..self.until_ms.unwrap_or(i64::MAX))
    }

    /// Whether only messages with a delivery report can match.
    fn needs_report(&self) -> bool {
        self.delivered || self.account_trouble
    }

    /// The same filter, for showing its matches instead of changing them.
    pub(crate) fn for_listing(&self) -> Self {
        Self {
            is_listing: true,
            ..self.clone()
        }
    }

    /// The same filter for `resend` and `handled`. With a state or `undelivered`, as `status`
    /// prints it, `trouble` selects what a listing shows.
    pub(crate) fn for_failures(&self) -> Self {
        Self {
            is_listing: self.trouble && (!self.states.is_empty() || self.undelivered),
            ..self.clone()
        }
    }

    /// Whether a message with this status can match.
    pub(crate) fn can_match(&self, status: Status) -> bool {
        if self.is_listing {
            return self.states.is_empty() || self.states.contains(&status);
        }
        self.states().is_none_or(|states| states.contains(&status))
    }

    /// Whether the filter can match a message that has not been ingested yet.
    pub(crate) fn can_match_waiting(&self) -> bool {
        self.states()
            .is_none_or(|states| states.contains(&Status::Pending))
            && !self.undelivered
            && !self.needs_report()
            && self.due_by_ms.is_none()
    }

    /// Whether it selects everything that needs attention.
    pub(crate) fn is_only_trouble(&self) -> bool {
        *self
            == Self {
                trouble: true,
                ..Self::default()
            }
    }

    /// Whether a search includes other agents' messages, which needs a recipient or a key. The
    /// report does not count those, so its links to a list's messages omit them.
    pub(crate) fn is_specific(&self) -> bool {
        let is_list = |key: &String| key.starts_with(PREFIX) && key.ends_with('*');
        let is_from_report = self.to.is_none()
            && self.key.as_ref().is_some_and(is_list)
            && (self.period().is_some() || self.needs_report() || self.no_lists);

        (self.to.is_some() || self.key.is_some()) && !is_from_report
    }

    /// SQL conditions on an outbox, each beginning with AND. Appends their parameters to `values`.
    pub(crate) fn conditions(&self, values: &mut Vec<Value>) -> String {
        let mut sql = self.conditions_with("dedup_key = ?", values);
        if let Some(Range { start, end }) = self.period() {
            sql.push_str(&format!(" AND {MEANT_MS} BETWEEN {start} AND {end} - 1"));
        }
        if self.needs_report() {
            sql.push_str(" AND FALSE");
        }
        sql
    }

    fn conditions_with(&self, has_key: &str, values: &mut Vec<Value>) -> String {
        let mut sql = String::new();
        let mut and = |condition: &str, value: String| {
            values.push(value.into());
            let parameter = format!("?{}", values.len());
            sql.push_str(&format!(" AND {}", condition.replace('?', &parameter)));
        };

        if let Some(destination) = &self.destination {
            and("destination = ?", destination.clone());
        }
        for (column, pattern) in [("dedup_key", &self.key), ("kind", &self.kind)] {
            let Some(pattern) = pattern else { continue };
            match pattern.split_once('*') {
                None if column == "dedup_key" => and(has_key, pattern.clone()),
                None => and(&format!("{column} = ?"), pattern.clone()),
                Some((begin, _)) => {
                    and(&format!("{column} >= ?"), begin.to_owned());
                    and(&format!("{column} < ? || char(1114111)"), begin.to_owned());
                    let glob = pattern.replace('[', "[[]").replace('?', "[?]");
                    and(&format!("{column} GLOB ?"), glob);
                }
            }
        }

        if let Some(before_ms) = self.meant_before_ms {
            sql.push_str(&format!(" AND {MEANT_MS} < {before_ms}"));
        }
        if self.no_lists {
            sql.push_str(&format!(" AND dedup_key NOT GLOB '{PREFIX}*:*'"));
        }
        if self.to.is_some() {
            sql.push_str(" AND is_wanted_recipient(recipient, payload)");
        }
        sql
    }

    /// A page of matches with ids below `before`. Numbers without a country code belong to
    /// `region`.
    pub(crate) fn find_in(
        &self,
        region: Region,
        inbox: &Connection,
        before: i64,
        limit: u32,
    ) -> rusqlite::Result<Matches> {
        self.prepare(inbox, region)?;

        let (mut first, last): (i64, i64) = inbox
            .prepare_cached(
                "SELECT (SELECT coalesce(min(id), 0) FROM inbox) AS first, (SELECT coalesce(max(id), 0) FROM inbox) AS last",
            )?
            .query_row([], |row| Ok((row.lossy("first")?, row.lossy("last")?)))?;
        if let Some(since_ms) = self.since_ms {
            first = first_since(inbox, since_ms, first, last)?;
        }
        if self.to.is_some() {
            first = first.max(first_unwiped(inbox)?.unwrap_or(last + 1));
        }
        let mut before = before.min(last + 1);
        if let Some(until_ms) = self.until_ms
            && self.possible_states() == [Status::Sent]
        {
            before = before.min(period::sent_id_bound(inbox, until_ms)?);
        }

        let mut values = vec![Value::Null; 3];
        let (sql, mut step) = self.build_query(inbox, region, &mut values)?;
        let mut statement = inbox.prepare(&sql)?;

        let mut found = Matches::default();
        let end = clock::mono() + SCAN_TIMEOUT;
        while before > first {
            let from = before.saturating_sub(step).max(first);
            let left = limit - found.ids.len() as u32;
            values[..3].clone_from_slice(&[from.into(), before.into(), left.into()]);
            for id in statement.query_map(params_from_iter(&values), |row| row.lossy(0))? {
                found.ids.push(id?);
            }

            before = from;
            if found.ids.len() == limit as usize {
                found.next = found.ids.last().copied();
                break;
            } else if self.to.is_some() || self.key.is_some() {
                // No timeout applies, because an empty result must prove that there is no message.
                step = step.saturating_mul(2);
            } else if clock::mono() > end && before > first {
                found.next = Some(before);
                break;
            }
        }
        Ok(found)
    }

    /// Those of `ids` that match, newest first.
    pub(crate) fn among(
        &self,
        region: Region,
        inbox: &Connection,
        ids: &[i64],
    ) -> rusqlite::Result<Vec<i64>> {
        self.prepare(inbox, region)?;

        let mut values = vec![
            serde_json::json!(ids).to_string().into(),
            self.since_ms.unwrap_or(i64::MIN).into(),
        ];
        let conditions = self.inbox_conditions(&mut values);
        let any = any_of(&self.groups());

        let sql = format!(
            "SELECT id FROM inbox {BY_ID} WHERE id IN (SELECT value FROM json_each(?1)) AND taken_at_ms >= ?2
                AND ({any}) {conditions} ORDER BY id DESC"
        );
        inbox
            .prepare(&sql)?
            .query_map(params_from_iter(&values), |row| row.get(0))?
            .collect()
    }

    /// Like [`Self::conditions`], for the inbox.
    fn inbox_conditions(&self, values: &mut Vec<Value>) -> String {
        let mut conditions = format!(
            "{} AND {}",
            self.conditions_with(OF_EVENT, values),
            crate::store::inbox::shared::hand_back::IS_NO_TOMBSTONE
        );
        if let Some(source) = &self.source {
            values.push(source.clone().into());
            conditions.push_str(&format!(" AND source = ?{}", values.len()));
        }
        if let Some(change) = self.as_of {
            values.push(change.into());
            conditions.push_str(&format!(" AND coalesce(change, 0) <= ?{}", values.len()));
        }
        if let Some(reasons) = &self.reasons {
            values.push(serde_json::json!(reasons).to_string().into());
            conditions.push_str(&format!(
                " AND (+kind, ifnull(reason, '')) IN (SELECT value ->> 0, value ->> 1 FROM json_each(?{}))",
                values.len()
            ));
        }
        if let Some(due_by_ms) = self.due_by_ms {
            conditions.push_str(&format!(" AND +due_ms <= {due_by_ms}"));
        }
        if self.latest_only {
            conditions.push_str(&format!(
                " AND NOT (role IS 'COPY' AND +status IN {ENDED_UNSENT})
                  AND NOT EXISTS (SELECT 1 FROM inbox AS copy WHERE {IS_CHILD} AND copy.role = 'COPY' AND copy.status NOT IN {ENDED_UNSENT})"
            ));
        }
        if self.delivered {
            conditions.push_str(" AND delivery = 'DELIVERED' AND +status = 'SENT'");
        }
        if self.account_trouble {
            conditions.push_str(&format!(" AND {ACCOUNT_IS_BLAMED}"));
        }
        if let Some(Range { start, end }) = self.period() {
            let counted_ms = period::counted_ms();
            conditions.push_str(&format!(" AND {counted_ms} BETWEEN {start} AND {end} - 1"));
        }
        conditions
    }

    /// Returns SQL that selects at most ?3 matching ids in the range ?1..?2, and the number of ids
    /// to scan per query.
    fn build_query(
        &self,
        inbox: &Connection,
        region: Region,
        values: &mut Vec<Value>,
    ) -> rusqlite::Result<(String, i64)> {
        let conditions = self.inbox_conditions(values);
        let walk = |index: &str, condition: &str| {
            format!(
                "SELECT id FROM (SELECT id FROM inbox {index} WHERE id >= ?1 AND id < ?2 AND ({condition}) {conditions}
                                  ORDER BY id DESC LIMIT ?3)"
            )
        };
        let groups = self.groups();
        let any = any_of(&groups);

        if self.has_few_keys(inbox)? {
            let sql = walk(BY_KEY, &format!("source IN ({SOURCES}) AND ({any})"));
            return Ok((sql, i64::MAX));
        }

        if let Some(search) = self.recipient(region) {
            values.push(serde_json::json!(search.tail_ranges()).to_string().into());
            let candidates = format!(
                "SELECT id FROM (SELECT value ->> 0 AS low, value ->> 1 AS high FROM json_each(?{})) CROSS JOIN inbox {BY_NUMBER}
                  WHERE {BLOCKS} AND substr(recipient, -4) >= low AND substr(recipient, -4) < high",
                values.len()
            );
            let sql = walk(BY_ID, &format!("id IN ({candidates}) AND ({any})"));
            return Ok((sql, SCAN_ROWS));
        }

        if let Some(start) = self.from_ms {
            let period = start..self.until_ms.unwrap_or(i64::MAX);
            let candidates = period::candidates(inbox, &self.possible_states(), &period)?;
            let sql = walk(BY_ID, &format!("id IN ({candidates}) AND ({any})"));
            return Ok((sql, i64::MAX));
        }

        if groups.is_empty() || groups.iter().any(|(index, _)| *index == BY_ID) {
            return Ok((walk(BY_ID, &any), SCAN_ROWS));
        }

        let walks: Vec<String> = groups
            .iter()
            .map(|(index, condition)| walk(index, condition))
            .collect();
        let sql = format!("{} ORDER BY id DESC LIMIT ?3", walks.join(" UNION ALL "));
        Ok((sql, i64::MAX))
    }

    /// The statuses that a match can have.
    fn possible_states(&self) -> Vec<Status> {
        if self.undelivered || self.delivered {
            vec![Status::Sent]
        } else if self.states.is_empty() {
            Status::ALL.to_vec()
        } else {
            self.states.clone()
        }
    }

    /// The wanted messages as alternatives, each an index and a condition that it can serve.
    fn groups(&self) -> Vec<(&'static str, String)> {
        if self.undelivered {
            if !self.states.is_empty() && !self.states.contains(&Status::Sent) {
                return Vec::new();
            }

            let mut groups = vec![
                (UNDELIVERED, NOT_ARRIVED.to_owned()),
                ("", lost_fallback::without_result_sql()),
            ];
            if self.trouble {
                for (_, condition) in &mut groups {
                    *condition = undelivered_since(condition, wall_ms());
                }
            }
            return groups;
        }

        if self.trouble && self.is_listing {
            let troubled = views::troubled_messages(wall_ms());
            let states = self.possible_states();
            let names =
                Vec::from_iter(states.iter().map(|status| format!("'{status}'"))).join(", ");
            let condition = format!("id IN (SELECT id FROM ({troubled})) AND +status IN ({names})");
            return vec![("", condition)];
        }

        let Some(states) = self.states() else {
            return vec![(BY_ID, "TRUE".to_owned())];
        };

        let group = |status| {
            let index = match status {
                Status::Sent => BY_ID,
                Status::Pending | Status::Sending => "INDEXED BY inbox_due",
                _ => "INDEXED BY inbox_not_sent",
            };
            (index, format!("status = '{status}'"))
        };
        let mut groups: Vec<_> = states.into_iter().map(group).collect();

        if self.trouble && self.states.is_empty() {
            // As in `v_attention`, a copy that has failed stands for its original.
            let ids = format!(
                "SELECT id FROM ({}) AS troubled WHERE problem IN ('UNDELIVERED', 'TO_CALL', 'REJECTED', 'EXPIRED')
                    AND (problem IN ('UNDELIVERED', 'TO_CALL') OR (SELECT copy.role FROM inbox AS copy WHERE copy.id = troubled.id) = 'COPY')",
                views::troubled_messages(wall_ms())
            );
            groups.push(("", format!("id IN ({ids})")));
        }
        groups
    }

    /// Whether the source and key match so few rows that the key index is fastest, despite the
    /// extra sort.
    fn has_few_keys(&self, inbox: &Connection) -> rusqlite::Result<bool> {
        let begin = match (&self.key, &self.source) {
            (Some(key), _) => match key.split_once('*') {
                None => return Ok(true),
                Some((begin, _)) => begin,
            },
            (None, Some(_)) => "",
            (None, None) => return Ok(false),
        };

        inbox
            .prepare_cached(&format!(
                "SELECT count(*) < 5000 FROM (
                   SELECT 1 FROM inbox {BY_KEY} WHERE source IN ({SOURCES}) AND source = coalesce(?1, source)
                      AND dedup_key >= ?2 AND dedup_key < ?2 || char(1114111) LIMIT 5000)"
            ))?
            .query_row((&self.source, begin), |row| row.lossy(0))
    }
}

/// SQL: whether a row is in any of these groups.
fn any_of(groups: &[(&str, String)]) -> String {
    let conditions = groups.iter().map(|(_, condition)| condition.as_str());
    Vec::from_iter(conditions.chain(["FALSE"])).join(" OR ")
}

/// A lower bound for the ids of messages that are not wiped.
fn first_unwiped(inbox: &Connection) -> rusqlite::Result<Option<i64>> {
    inbox
        .prepare_cached(&format!(
            "SELECT id / 2000 * 2000 FROM inbox {BY_NUMBER} WHERE recipient <> '' ORDER BY id / 2000 LIMIT 1"
        ))?
        .query_row([], |row| row.lossy(0))
        .optional()
}

/// The first id ingested at or after `since_ms`. A binary search finds it, because ids are in order
/// of ingest.
fn first_since(inbox: &Connection, since_ms: i64, first: i64, last: i64) -> rusqlite::Result<i64> {
    let mut at = inbox
        .prepare_cached("SELECT id, taken_at_ms FROM inbox WHERE id >= ?1 ORDER BY id LIMIT 1")?;

    let mut low = first;
    let mut high = last + 1;
    while low < high {
        let middle = low + (high - low) / 2;
        let found: Option<(i64, i64)> = at
            .query_row([middle], |row| {
                Ok((row.lossy("id")?, row.lossy("taken_at_ms")?))
            })
            .optional()?;
        match found {
            Some((id, taken_at_ms)) if taken_at_ms < since_ms => low = id + 1,
            _ => high = middle,
        }
    }
    Ok(low)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::store::db;

    #[test]
    fn pages_bring_each_message_that_a_filter_leaves_once_however_it_is_found() {
        let folder = tempfile::tempdir().expect("a folder");
        let inbox = db::create(&folder.path().join("inbox.db"), db::schema("inbox")).expect("made");
        inbox
            .execute_batch(
                "WITH RECURSIVE n (i) AS (SELECT 5 UNION ALL SELECT i + 1 FROM n WHERE i < 70000)
                 INSERT INTO inbox (id, message_id, source, dedup_key, kind, class, destination, recipient, payload, priority, urgency,
                                    not_before_ms, due_ms, created_at_ms, taken_at_ms, status, delivery, updated_at_ms)
                 SELECT i, 'ow-' || i, iif(i % 9000 = 1, 'shop', 'outbox'), 'K:' || i, iif(i % 9000 = 2, 'RARE', 'K'), 'TRANSACTIONAL',
                        'gateway', printf('010%08d', i * 7919), '{}', 5, 10, i, i, i, i,
                        CASE i % 9000 WHEN 3 THEN 'PENDING' WHEN 4 THEN 'HELD' WHEN 5 THEN 'FAILED' ELSE 'SENT' END,
                        iif(i % 9000 = 6, 'UNDELIVERED', NULL), i FROM n",
            )
            .expect("filled");
        let other = "UPDATE inbox SET dedup_key = 'K:500#3:' || printf('%032x', 7), role = 'CONFLICT', parent = 'K:500' WHERE id = 7;
                     UPDATE inbox SET dedup_key = 'K:500#8' WHERE id = 8"; // an unrelated key
        inbox.execute_batch(other).expect("changed");
        for (filter, condition) in [
            (json!({}), "TRUE"),
            (json!({"kind": "RARE"}), "kind = 'RARE'"),
            (json!({"source": "shop"}), "source = 'shop'"),
            (json!({"source": "outbox", "kind": "RA*"}), "kind = 'RARE'"),
            (
                json!({"states": ["SENT", "PENDING"], "kind": "K"}),
                "status IN ('SENT', 'PENDING') AND kind = 'K'",
            ),
            (
                json!({"states": ["HELD", "PENDING"]}),
                "status IN ('HELD', 'PENDING')",
            ),
            (json!({"undelivered": true}), "delivery = 'UNDELIVERED'"),
            (json!({"trouble": true}), "status = 'HELD'"),
            (json!({"to": "7919"}), "recipient LIKE '%7919'"),
            (json!({"to": "010-0007-919", "states": ["SENT"]}), "FALSE"),
            (json!({"key": "K:6999*"}), "dedup_key GLOB 'K:6999*'"),
            (json!({"key": "K:500"}), "i IN (500, 7)"),
            (
                json!({"key": "*00", "since_ms": 40_000}),
                "i % 100 = 0 AND i >= 40000",
            ),
        ] {
            let wanted: Vec<i64> = inbox
                .prepare(&format!(
                    "SELECT id, id AS i FROM inbox WHERE {condition} ORDER BY id DESC"
                ))
                .and_then(|mut all| all.query_map([], |row| row.get(0))?.collect())
                .expect("found");
            let parsed: Filter = serde_json::from_value(filter.clone()).expect("a filter");
            let mut found = Vec::new();
            let mut before = Some(i64::MAX);
            while let Some(last) = before {
                let page = parsed
                    .find_in(Region::KOREA, &inbox, last, 5_000)
                    .expect("found");
                found.extend(page.ids);
                before = page.next;
            }
            assert!(
                found == wanted,
                "{filter}: {} instead of {}",
                found.len(),
                wanted.len()
            );
        }
    }
}
