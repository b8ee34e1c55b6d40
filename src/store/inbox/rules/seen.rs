//! Tells whether a message's key has changed since a person was asked about it.
//!
//! Rows of `inbox` and of `audit` are numbered in order, so two numbers say what a question can
//! have shown, however many messages it covers. A restore renumbers both, but it also ends every
//! login to the page.
//!
//! A form that sends or settles also asks about the message itself ([`Seen::strictly`]), because a
//! message can return to the status that the question showed, with a newer request or hold.

use std::collections::HashMap;
use std::collections::hash_map::Entry;

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::versions;
use crate::model::lifecycle::Status;
use crate::store::inbox::history::{Entries, last_entry};
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Record, last_change, last_row};

/// Releases, holds and cancellations. A settlement that queues a message again is a release too.
const SELECT_DECISIONS: &str = "
    SELECT id FROM audit WHERE target = ?1 AND id > ?2 AND before <> after AND after IN ('PENDING', 'HELD', 'CANCELLED')";
const SELECT_ROW_UPDATES: &str =
    "SELECT id FROM audit WHERE target = ?1 AND id > ?2 AND did = 'UPDATE_ROW'";
const SELECT_CORRECTIONS: &str =
    "SELECT id FROM audit WHERE target = ?1 AND id > ?2 AND did = 'CORRECT'";
/// Releases, settlements, holds and new times, also those that keep the status, and those of a lookup.
const SELECT_OWN_DECISIONS: &str = "
    SELECT id FROM audit WHERE target = ?1 AND id > ?2
       AND (did IN ('RELEASE', 'SETTLE', 'HOLD', 'RESCHEDULE') OR before <> after AND after IN ('PENDING', 'HELD'))";
/// The hold of a limit has no entry in the audit log.
const SELECT_NEW_HOLD: &str =
    "SELECT 1 FROM inbox WHERE id = ?1 AND status = 'HELD' AND change > ?2";
/// With `min`, SQLite takes `before` from each message's first entry.
const SELECT_DECIDED_ROWS: &str = "
    SELECT inbox.id, before, min(audit.id) FROM audit NOT INDEXED CROSS JOIN inbox ON message_id = target
     WHERE audit.id > ?1 AND inbox.id <= ?2 AND did IN ('RELEASE', 'SETTLE', 'HOLD') AND before IN ('PENDING', 'HELD', 'PARKED', 'ERROR')
     GROUP BY inbox.id";

/// How far the inbox had come when a question was asked.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Seen {
    last_row: i64,
    last_entry: i64,
    /// What the confirmed action has written so far, if it takes several turns.
    own: Vec<Entries>,
    /// The last status change. Commands do not send it.
    #[serde(skip)]
    last_change: Option<i64>,
    /// See `src/operations/messages/actions/stops.rs`.
    pub(crate) last_stop: Option<i64>,
    /// See [`Self::strictly`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_strict: bool,
}

/// What has happened to the messages of one event since the question.
#[derive(Default)]
struct News {
    /// Or the application has returned to an earlier one.
    has_new_member: bool,
    /// The rows that somebody has released, held or cancelled.
    decided: Vec<i64>,
}

impl Seen {
    /// Call this before reading anything that the question shows.
    pub(crate) fn now(inbox: &Connection) -> Result<Self> {
        Ok(Self {
            last_row: last_row(inbox)?,
            last_entry: last_entry(inbox)?,
            own: Vec::new(),
            last_change: Some(last_change(inbox)?),
            last_stop: None,
            is_strict: false,
        })
    }

    /// Makes a release, a settlement or a hold of the message itself count too. Actions that stop a
    /// message do without this, because stopping has to stay easy.
    pub(crate) fn strictly(self) -> Self {
        Self {
            is_strict: true,
            ..self
        }
    }

    /// The value for a form's field, such as `1842-97_2310`.
    pub(crate) fn encode(&self) -> String {
        let mut text = format!("{}-{}", self.last_row, self.last_entry);
        for Entries { first, last } in &self.own {
            text += &format!(".{first}-{last}");
        }
        if let Some(change) = self.last_change {
            text += &format!("_{change}");
        }
        if let Some(stop) = self.last_stop.filter(|stop| *stop > 0) {
            text += &format!("s{stop}");
        }
        text
    }

    pub(crate) fn decode(text: &str) -> Option<Self> {
        let (text, last_stop) = text.split_once('s').unwrap_or((text, "0"));
        let (text, last_change) = match text.split_once('_') {
            Some((text, change)) => (text, Some(change.parse().ok()?)),
            None => (text, None),
        };
        let mut pairs = text.split('.').map(|pair| {
            let (left, right) = pair.split_once('-')?;
            left.parse().ok().zip(right.parse().ok())
        });

        let (last_row, last_entry) = pairs.next()??;
        let own = pairs.map(|pair| pair.map(|(first, last)| Entries { first, last }));
        Some(Self {
            last_row,
            last_entry,
            own: own.collect::<Option<_>>()?,
            last_change,
            last_stop: Some(last_stop.parse().ok()?),
            is_strict: false,
        })
    }

    pub(crate) fn add_own(&mut self, entries: Entries) {
        match self.own.last_mut() {
            _ if entries.last < entries.first => {}
            Some(previous) if previous.last == entries.first - 1 => previous.last = entries.last,
            _ => self.own.push(entries),
        }
    }

    /// Whether anybody has acted since, on anything.
    pub(crate) fn has_missed_any_action(&self, inbox: &Connection) -> Result<bool> {
        Ok(last_entry(inbox)? != self.last_entry)
    }

    pub(crate) fn has_missed_pause(&self, inbox: &Connection) -> Result<bool> {
        inbox
            .prepare_cached("SELECT 1 FROM audit WHERE id > ?1 AND did = 'PAUSE'")?
            .exists([self.last_entry])
    }

    /// Whether the confirmed action has changed any message yet.
    pub(crate) fn has_acted(&self) -> bool {
        !self.own.is_empty()
    }

    /// Whether, for any of these messages, its key has gained a version or a copy, somebody has
    /// decided on another version, or an update of its list has rewritten it. A strict question
    /// also tests [`Self::has_missed_decision_on`].
    pub(crate) fn is_outdated_for(&self, inbox: &Connection, records: &[Record]) -> Result<bool> {
        // A job can insert thousands of versions, so each event is read once.
        let mut events = HashMap::new();

        for record in records {
            if self.has_missed_decision_on(inbox, record)? {
                return Ok(true);
            }

            let is_list_row = list_keys::is_row(&record.source, &record.message.dedup_key);
            if is_list_row && self.has_missed(inbox, SELECT_ROW_UPDATES, record)? {
                return Ok(true);
            }
            if !versions::may_have_others(inbox, record)? {
                continue;
            }

            let key = Lineage::of(inbox, record)?.event_key().to_owned();
            let news = match events.entry((&record.source, key.clone())) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(self.news(inbox, &record.source, &key)?),
            };
            if news.has_new_member || news.decided.iter().any(|id| *id != record.id) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Whether the message itself has been released, settled or held since a strict question.
    pub(crate) fn has_missed_decision_on(
        &self,
        inbox: &Connection,
        record: &Record,
    ) -> Result<bool> {
        if !self.is_strict {
            return Ok(false);
        }

        let has_new_hold = inbox
            .prepare_cached(SELECT_NEW_HOLD)?
            .exists((record.id, self.last_change))?;
        Ok(has_new_hold || self.has_missed(inbox, SELECT_OWN_DECISIONS, record)?)
    }

    /// The rows that had one of `states` at a strict question, and that somebody has released,
    /// settled or held since. A bulk action asks this before its first step.
    pub(crate) fn decided_rows(&self, inbox: &Connection, states: &[Status]) -> Result<Vec<i64>> {
        if !self.is_strict || self.has_acted() {
            return Ok(Vec::new());
        }

        let mut select = inbox.prepare_cached(SELECT_DECIDED_ROWS)?;
        let mut rows = select.query((self.last_entry, self.last_row))?;
        let mut decided = Vec::new();
        while let Some(row) = rows.next()? {
            if states.contains(&row.get("before")?) {
                decided.push(row.get("id")?);
            }
        }
        Ok(decided)
    }

    fn news(&self, inbox: &Connection, source: &str, key: &str) -> Result<News> {
        let mut news = News::default();
        for member in event_group::members(inbox, source, key)? {
            news.has_new_member |= member.relation.is_some() && member.id > self.last_row
                || self.has_missed(inbox, SELECT_CORRECTIONS, &member)?;

            // A replacement counts by its release alone, so that a double click is harmless.
            let is_decided = self.has_missed(inbox, SELECT_DECISIONS, &member)?;
            if is_decided && !versions::is_replaced(inbox, &member)? {
                news.decided.push(member.id);
            }
        }
        Ok(news)
    }

    /// Whether `select` finds a later entry about the message that somebody else has caused.
    fn has_missed(&self, inbox: &Connection, select: &str, record: &Record) -> Result<bool> {
        let entries: Vec<i64> = inbox
            .prepare_cached(select)?
            .query_map((&record.message.message_id, self.last_entry), |row| {
                row.get(0)
            })?
            .collect::<Result<_>>()?;

        let is_own = |id: &i64| {
            self.own
                .iter()
                .any(|own| (own.first..=own.last).contains(id))
        };
        Ok(!entries.iter().all(is_own))
    }
}
