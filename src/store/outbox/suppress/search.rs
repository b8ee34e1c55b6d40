//! Finds the opt-outs of given recipients in the inbox's index, and in the log entries that the
//! index lacks. A search writes nothing, so it works while the agent is stopped. If a file is
//! unmigrated or restored, it scans `suppress` instead.

use std::collections::{BTreeMap, HashMap};

use rusqlite::Connection;

use super::{log, rows};
use crate::model::recipient::{self, Recipient, RecipientError, Region};
use crate::policy::consent::OptOut;
use crate::policy::number;
use crate::store::inbox::opt_outs as index;
use crate::store::inbox::opt_outs::alias::Salts;
use crate::store::inbox::opt_outs::{Change, Entry, Identity, OptOutRow};

/// The opt-outs that match the searched keys. A key is a normalized form of a recipient; see
/// [`recipient::keys`].
pub(crate) struct Matches {
    /// Nearly every key has one entry or none, so a map for each would mostly be empty space.
    by_key: HashMap<String, Vec<Entry>>,
    salts: Salts,
    region: Region,
    regions: Vec<Region>,
}

/// The regions in which to interpret stored phone numbers: `current` first, then all that either
/// file has been used with.
pub(crate) fn regions(
    outbox: &Connection,
    inbox: Option<&Connection>,
    current: Region,
) -> rusqlite::Result<Vec<Region>> {
    let in_inbox = inbox.map(index::regions).transpose()?.unwrap_or_default();
    let mut all = vec![current];
    for region in [rows::regions(outbox)?, in_inbox, vec![Region::KOREA]].concat() {
        if !all.contains(&region) {
            all.push(region);
        }
    }
    Ok(all)
}

impl Matches {
    pub(crate) fn of_recipients(
        outbox: &Connection,
        inbox: Option<&Connection>,
        region: Region,
        recipients: &[impl AsRef<str>],
    ) -> rusqlite::Result<Self> {
        let keys = recipients
            .iter()
            .flat_map(|text| recipient::keys(text.as_ref(), region));
        Self::of_keys(outbox, inbox, region, keys)
    }

    pub(crate) fn of_keys(
        outbox: &Connection,
        inbox: Option<&Connection>,
        region: Region,
        keys: impl IntoIterator<Item = String>,
    ) -> rusqlite::Result<Self> {
        let salts = Salts::in_suppress(outbox)?;
        let keys = salts.expand(keys.into_iter().collect());
        let by_key = keys.into_iter().map(|key| (key, Vec::new())).collect();
        let mut matches = Self {
            by_key,
            salts,
            region,
            regions: regions(outbox, inbox, region)?,
        };

        let is_complete = match inbox {
            _ if matches.by_key.is_empty() => true,
            Some(inbox) => matches.read_index(outbox, inbox)?,
            None => false,
        };
        if !is_complete {
            for page in rows::pages(outbox) {
                for row in page? {
                    matches.add(row);
                }
            }
        }

        Ok(matches)
    }

    /// Collects the matches from the index and from the later log entries. Returns false if the log
    /// does not continue from the index.
    fn read_index(&mut self, outbox: &Connection, inbox: &Connection) -> rusqlite::Result<bool> {
        // The inbox's snapshot is taken first, so that its cursor is never ahead of the log.
        let inbox = inbox.unchecked_transaction()?;
        let outbox = outbox.unchecked_transaction()?;
        let mut cursor = index::cursor(&inbox)?;
        let has_log = log::is_installed(&outbox)?;

        for (key, entries) in &mut self.by_key {
            *entries = index::with_key(&inbox, key)?;
            entries.shrink_to_fit();
        }

        while has_log && let Some(position) = cursor {
            let batch = log::read(&outbox, position, &self.regions)?;
            for change in batch.changes {
                match change {
                    Change::Add(entry) => self.insert(&entry),
                    Change::Remove { row, .. } => self.remove(row),
                }
            }

            cursor = batch.cursor;
            if !batch.has_more {
                return Ok(cursor.is_some());
            }
        }
        Ok(false)
    }

    /// Adds `row` if it has one of the searched keys.
    pub(crate) fn add(&mut self, row: OptOutRow) {
        self.insert(&Entry::new(row, &self.regions));
    }

    fn insert(&mut self, entry: &Entry) {
        for key in &entry.keys {
            let Some(entries) = self.by_key.get_mut(key) else {
                continue;
            };

            let identity = &entry.row.identity;
            match entries.iter_mut().find(|one| one.row.identity == *identity) {
                Some(known) => {
                    known.row = OptOutRow {
                        at_ms: known.row.at_ms.max(entry.row.at_ms),
                        ..entry.row.clone()
                    }
                }
                None => {
                    entries.reserve_exact(1);
                    entries.push(entry.clone());
                }
            }
        }
    }

    fn remove(&mut self, row: OptOutRow) {
        let Entry { row, keys, .. } = Entry::new(row, &self.regions);
        for key in keys {
            if let Some(entries) = self.by_key.get_mut(&key) {
                entries.retain(|entry| entry.row.identity != row.identity);
            }
        }
    }

    /// The scopes of the opt-outs that have one of these keys.
    pub(crate) fn scopes(&self, keys: &[String]) -> Vec<OptOut> {
        self.salts
            .expand(keys.to_vec())
            .iter()
            .filter_map(|key| self.by_key.get(key))
            .flatten()
            .map(|entry| entry.row.identity.scope())
            .collect()
    }

    /// Every matching row, once.
    pub(crate) fn rows(&self) -> impl Iterator<Item = &OptOutRow> {
        self.by_key
            .values()
            .flatten()
            .map(|entry| (&entry.row.identity, &entry.row))
            .collect::<BTreeMap<_, _>>()
            .into_values()
    }

    /// The opt-outs of exactly this recipient and scope, in any spelling. Excludes rows that may
    /// belong to somebody else.
    pub(crate) fn exact(&self, text: &str, scope: &OptOut) -> Vec<OptOutRow> {
        let keys = recipient::keys(text, self.region);
        let is_same_recipient = |entry: &Entry| {
            let written = entry.row.identity.recipient.lossy();
            let is_shared =
                || Recipient::parse(&written, self.region) == Err(RecipientError::SeveralNumbers);
            written == text
                || (entry.keys.first() == keys.first() && !is_shared())
                || (self.region == Region::KOREA
                    && number::canonical(&written) == number::canonical(text))
        };

        let candidates: BTreeMap<_, _> = keys
            .iter()
            .filter_map(|key| self.by_key.get(key))
            .flatten()
            .map(|entry| (&entry.row.identity, entry))
            .collect();
        let is_exact =
            |entry: &&Entry| entry.row.identity.scope().is_same(scope) && is_same_recipient(entry);
        candidates
            .into_values()
            .filter(is_exact)
            .map(|entry| entry.row.clone())
            .collect()
    }

    /// Deletes the [`Self::exact`] matches of a recipient that are not newer than `until_ms`, and
    /// returns them. This includes opt-outs that are stored under an alias, the salted hash that
    /// replaces an erased recipient.
    pub(crate) fn delete(
        &mut self,
        outbox: &Connection,
        text: &str,
        scope: &OptOut,
        until_ms: i64,
    ) -> rusqlite::Result<Vec<Identity>> {
        let mut found = self.exact(text, scope);
        if let Some(key) = recipient::keys(text, self.region).first() {
            for alias in &self.salts.aliases(key) {
                found.extend(self.exact(alias, scope));
            }
        }

        let mut deleted = Vec::new();
        for row in found {
            if rows::delete(outbox, &row.identity, until_ms)? {
                deleted.push(row.identity.clone());
                self.remove(row);
            }
        }
        Ok(deleted)
    }
}
