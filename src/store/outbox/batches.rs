//! How batches are stored. A batch's messages are ordinary rows with the keys `batch:NAME:DIGEST`.
//! The keys derive from the batch's definition, so every database that has them also stores the
//! definition, under `batch:NAME`. Backups and replicas then have both.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use jiff::tz::TimeZone;
use ring::hmac;
use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::{OWN, sqlite};
use crate::base::text::time::DateOrder;
use crate::model::mark::{self, Digest};
use crate::store::db::{self, Use};
use crate::store::inbox::lists::ties::{self, TieKind};
use crate::store::inbox::problems::uncovered::Cause;
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::record::relation::list_row_key;
use crate::store::inbox::{self, Turn};

/// The settings of a batch, from its first upload or its last update. A definition has no personal
/// data, and is never deleted.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Definition {
    pub(crate) name: String,
    /// The secret from which the digests in the keys are computed. Nobody can derive a phone number
    /// from a key without it.
    pub(crate) secret: String,
    /// [`OWN`], or the shared outbox in which a release before 0.19.0 has put its messages.
    pub(crate) source: String,
    /// The name of the host on which the first upload ran.
    pub(crate) host: String,
    /// The id of its agent. Releases before 0.18.0 do not record it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) agent: Option<String>,
    pub(crate) region: String,
    pub(crate) key_column: Option<String>,
    #[serde(default)]
    pub(crate) further_key_columns: Vec<String>,
    pub(crate) template: Option<String>,
    pub(crate) kind: Option<String>,
    pub(crate) destination: Option<String>,
    #[serde(default)]
    pub(crate) is_advertising: bool,
    /// The send time as it was written.
    pub(crate) at: Option<String>,
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) created_at_ms: i64,
    /// A counter that increases before and after each upload, to detect a restore.
    pub(crate) revision: u64,
    #[serde(default)]
    pub(crate) expires_at_ms: Option<i64>,
    #[serde(default)]
    pub(crate) written: Written,
    /// The confirmation of the last update, which may be repeated although that update has changed
    /// the batch.
    #[serde(default)]
    pub(crate) last_update: Option<String>,
    /// Whether a restore has merged two batches with this name, so that some rows have keys that do
    /// not derive from `secret`.
    #[serde(default)]
    pub(crate) has_lost_secret: bool,
    /// The latest send time, as of the last upload. Releases before 0.4.0 do not record it.
    #[serde(default)]
    pub(crate) last_time_ms: Option<i64>,
    /// The lead times of all saved uploads of reminders. The next two fields cover the same
    /// uploads. Releases before 0.4.0 record none of the three.
    #[serde(default)]
    pub(crate) leads: BTreeSet<Lead>,
    #[serde(default)]
    pub(crate) deadlines_ms: BTreeSet<i64>,
    #[serde(default)]
    pub(crate) has_had_sending_day: bool,
    /// Whether a job has made the last saved upload. Releases before 0.11.0 do not record it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_from_job: bool,
    /// A digest of the text of the last saved upload, if a person has said that it is a notice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) notice: Option<Digest>,
}

/// When reminders are due: `--before` and `--at`, as they were written.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Lead {
    pub(crate) before: String,
    pub(crate) at: Option<String>,
}

/// Further options as they were written, for the next upload.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Written {
    pub(crate) at_columns: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) date_order: Option<DateOrder>,
    pub(crate) before: Option<String>,
    pub(crate) expires: Option<String>,
    /// The message text, if it has variables or goes to several numbers. Any other text
    /// may be about a person, and is not stored.
    pub(crate) text: Option<String>,
    pub(crate) subject: Option<String>,
    pub(crate) column: Option<String>,
    pub(crate) sheet: Option<String>,
    /// The conditions that select rows, except those on a name, number or key.
    pub(crate) conditions: Vec<String>,
    /// The columns of all conditions.
    pub(crate) filtered: Vec<String>,
    pub(crate) ignored: Vec<String>,
    /// The column that a person has chosen as that of the consent to advertising.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) consent: Option<String>,
    /// Whether invalid rows were skipped. Only the page proposes this option again.
    pub(crate) skip_invalid: bool,
    /// How many rows the conditions of the last saved upload left out.
    pub(crate) excluded_rows: u32,
    /// How many of its rows were too late to be sent.
    pub(crate) late_rows: u32,
    /// Whether its uploads have had different conditions. Releases before 0.4.0 do not record it.
    pub(crate) has_varied: Option<bool>,
}

impl Definition {
    pub(crate) fn key(&self) -> String {
        format!("{PREFIX}{}", self.name)
    }

    pub(crate) fn digest_key(&self) -> hmac::Key {
        hmac::Key::new(hmac::HMAC_SHA256, self.secret.as_bytes())
    }

    /// Stands for the batch in a tie.
    pub(crate) fn id(&self) -> Digest {
        mark::name_digest(&self.digest_key(), &self.name)
    }

    pub(crate) fn key_columns(&self) -> Vec<String> {
        self.key_column
            .iter()
            .chain(&self.further_key_columns)
            .cloned()
            .collect()
    }

    /// Every lead time, including the current one, which is all that an earlier release has stored.
    pub(crate) fn all_leads(&self) -> BTreeSet<Lead> {
        let current = self.written.before.clone().map(|before| Lead {
            before,
            at: self.at.clone(),
        });

        self.leads.iter().cloned().chain(current).collect()
    }

    /// When its last message was or is due, as far as that is recorded.
    pub(crate) fn last_due_ms(&self) -> i64 {
        self.last_time_ms.unwrap_or(0).max(self.created_at_ms)
    }

    /// The earlier of this time and the deadline that all its rows have.
    pub(crate) fn limit_to_deadline(&self, time_ms: i64) -> i64 {
        self.expires_at_ms
            .map_or(time_ms, |deadline_ms| deadline_ms.min(time_ms))
    }

    pub(crate) fn has_had_expires(&self) -> bool {
        self.written.expires.is_some() || self.has_had_sending_day || !self.deadlines_ms.is_empty()
    }

    /// The conditions that every upload has had, if they are all stored. Otherwise empty.
    pub(crate) fn own_conditions(&self) -> &[String] {
        let Written {
            conditions,
            filtered,
            has_varied,
            ..
        } = &self.written;

        // An upload makes two revisions.
        let has_varied = has_varied.unwrap_or(self.revision > 2);

        if has_varied || conditions.len() != filtered.len() {
            &[]
        } else {
            conditions
        }
    }

    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("it consists of strings and numbers")
    }

    /// Parses the definitions, and skips damaged ones. A batch that has keys but no definition
    /// accepts no upload.
    pub(crate) fn parse_all(stored: &[String]) -> Vec<Self> {
        stored
            .iter()
            .filter_map(|json| serde_json::from_str(json).ok())
            .collect()
    }
}

/// The names of the batches that would send rows if they were uploaded again, once the messages
/// whose keys begin with `prefixes` are cancelled. A cancellation for one customer also keeps that
/// customer's reminder, and a job's row, from being sent.
pub(crate) fn relying_on<'a>(
    inbox: &Connection,
    prefixes: impl IntoIterator<Item = &'a str>,
    is_bulk: bool,
) -> rusqlite::Result<BTreeSet<String>> {
    let mut ids = BTreeSet::new();
    for prefix in prefixes.into_iter().filter(|key| key.starts_with(PREFIX)) {
        for tie in ties::with_prefix(inbox, prefix, TieKind::ReliedOn)? {
            if is_bulk || !tie.is_of_reminder {
                ids.insert(tie.list);
            }
        }
    }
    if ids.is_empty() {
        return Ok(BTreeSet::new());
    }

    let mut all = Definition::parse_all(&inbox::lists::batches::definitions(inbox)?);
    all.retain(|batch| ids.contains(&batch.id()) && (is_bulk || !batch.is_from_job));
    Ok(all.into_iter().map(|batch| batch.name).collect())
}

/// Notes that the batches which rely on these messages are uncovered. Call this in the turn that
/// cancels the messages with the rest of their list.
pub(crate) fn uncover<'a>(
    turn: &Turn<'_>,
    keys: impl IntoIterator<Item = &'a str>,
    zone: &TimeZone,
) -> rusqlite::Result<()> {
    let mut until_ms = BTreeMap::<Digest, i64>::new();
    for key in keys.into_iter().filter(|key| key.starts_with(PREFIX)) {
        for tie in ties::with_prefix(turn, list_row_key(key), TieKind::ReliedOn)? {
            let latest_ms = until_ms.entry(tie.list).or_default();
            *latest_ms = tie.matters_until_ms(turn.now_ms, zone).max(*latest_ms);
        }
    }
    if until_ms.is_empty() {
        return Ok(());
    }

    for batch in Definition::parse_all(&inbox::lists::batches::definitions(turn)?) {
        if let Some(until_ms) = until_ms.get(&batch.id()) {
            turn.note_uncovered(
                &batch.key(),
                Cause::Cancelled,
                batch.limit_to_deadline(*until_ms),
            )?;
        }
    }
    Ok(())
}

/// The batch definitions to store in the shared outbox `source`: those of its own batches, which it
/// may have lost, and those of the batches in this agent's `outbox.db`, so that no other agent
/// starts the same batch again.
pub(crate) fn to_share(
    inbox: &Connection,
    state_dir: &Path,
    source: &str,
) -> rusqlite::Result<Vec<(String, String)>> {
    let mut stored = inbox::lists::batches::definitions(inbox)?;
    // A damaged outbox.db must not stop the shared source.
    if let Ok(outbox) = db::open(&sqlite::own_path(state_dir), Use::Reading) {
        stored.extend(sqlite::batches::definitions(&outbox).unwrap_or_default());
    }

    let shared = Definition::parse_all(&stored)
        .into_iter()
        .filter(|batch| batch.source == OWN || batch.source == source);
    Ok(shared.map(|batch| (batch.key(), batch.to_json())).collect())
}
