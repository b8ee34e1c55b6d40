//! A pass over the inbox and every outbox.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::path::Path;

use super::shared::RemoteCancel;
use super::{Erased, Leftover, Remainder};
use crate::base::kill;
use crate::ingest::route;
use crate::lists::erase_sheet_rows;
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::recipient::RecipientSearch;
use crate::operations::maintenance::purge::retry_truncation;
use crate::operations::sources::store::Timeout;
use crate::operations::{Operator, Refusal};
use crate::service::offsite;
use crate::store::db::{self, DbError};
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{self, By, Record, SourceKind};
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite::erase::{CustomerRow, Eraser};
use crate::store::outbox::{OWN, Place, Source};

const MESSAGES_PER_TURN: usize = 256;

/// What erasing does to a message's outcome.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Effect {
    None,
    Cancels,
    StaysUnknown,
}

impl Effect {
    pub(super) fn on(status: Status) -> Self {
        match status {
            Status::Pending | Status::Held | Status::Parked => Self::Cancels,
            Status::Error => Self::StaysUnknown,
            _ => Self::None,
        }
    }
}

pub(super) struct Sweep<'a> {
    pub operator: &'a Operator,
    pub customer: RecipientSearch,
    /// False for a preview, which only counts.
    pub writes: bool,
    by: By,
    /// The messages found, by source and key, so that a message in two stores counts once.
    pub seen: HashMap<(String, String), Effect>,
    /// The source and key of each message in the inbox whose key has the number.
    naming_keys: HashSet<(String, String)>,
    pub remote_cancels: Vec<RemoteCancel>,
    leftovers: Vec<Leftover>,
}

impl<'a> Sweep<'a> {
    pub(super) fn new(
        operator: &'a Operator,
        customer: RecipientSearch,
        by: By,
        writes: bool,
    ) -> Self {
        Self {
            operator,
            customer,
            writes,
            by,
            seen: HashMap::new(),
            naming_keys: HashSet::new(),
            remote_cancels: Vec::new(),
            leftovers: Vec::new(),
        }
    }

    /// Runs one pass, and returns the number of rows found.
    pub(super) fn pass(&mut self) -> Result<usize, Refusal> {
        let operator = self.operator;
        self.leftovers.clear();
        let mut found = self.inbox()?;
        let _ = kill::point("erase-after-inbox");

        let sources = operator.served_sources(&*operator.read()?, None, Timeout::Full)?;
        for source in sources.iter().map(|source| source.state()) {
            let erased = match source.kind() {
                SourceKind::File => {
                    let source = Source {
                        name: source.name.clone(),
                        path: source.path.clone().into(),
                    };
                    if let Some(file) = followed_file(&*operator.read()?, &source.name)? {
                        let unread = self.log(&source.name, Path::new(&file), &source.path);
                        found += unread
                            .unwrap_or_else(|refusal| self.unreachable(&source.name, &refusal));
                    }
                    self.file(&source)
                }
                // Other agents own some of its messages, and must be asked to cancel them.
                SourceKind::Shared => self.shared(&source.name),
            };
            found += erased.unwrap_or_else(|refusal| self.unreachable(&source.name, &refusal));
        }

        let removed = files::of_removed(
            &operator.settings.agent.state_dir,
            &inbox::sources(&*operator.read()?)?,
        );
        for mirror in removed {
            found += self
                .file(&mirror)
                .unwrap_or_else(|refusal| self.unreachable(&mirror.name, &refusal));
        }
        Ok(found)
    }

    /// Notes that a source cannot be reached, and counts it as having no rows.
    fn unreachable(&mut self, source: &str, refusal: &Refusal) -> usize {
        self.leave(Remainder::Unreachable, &format!("{source}: {refusal}"));
        0
    }

    /// Notes a leftover, once.
    pub(super) fn leave(&mut self, remainder: Remainder, detail: &str) {
        let leftover = remainder.with(detail);
        if !self.leftovers.contains(&leftover) {
            self.leftovers.push(leftover);
        }
    }

    /// Notes the leftovers of a database file. If a program has blocked the truncation of its WAL,
    /// the note names that program, which may be replicating the file.
    pub(super) fn leave_file(&mut self, path: &Path, is_blocked: bool) {
        if is_blocked {
            let locked = DbError::Locked {
                path: path.to_owned(),
                holder: db::holder::in_words(path),
            };
            self.leave(Remainder::FileBytes, &locked.to_string());
        }

        // Litestream keeps copies of pages in this folder, also after it has stopped.
        let cache = path.with_file_name(format!(
            ".{}-litestream",
            path.file_name().unwrap_or_default().display()
        ));
        if is_blocked || cache.exists() {
            self.leave(Remainder::Replica, "");
        }
    }

    fn inbox(&mut self) -> Result<usize, Refusal> {
        let ids = inbox::privacy::erase::find(&*self.operator.read()?, &self.customer)?;
        for batch in ids.chunks(MESSAGES_PER_TURN) {
            for record in inbox::records(&*self.operator.read()?, batch)? {
                self.note(record);
            }

            if self.writes {
                let batch = batch.to_vec();
                let by = self.by.clone();
                let erased: Vec<_> = self
                    .operator
                    .write(move |turn| batch.iter().map(|id| turn.erase(*id, &by)).collect())?;
                self.correct(erased);
            }
        }

        if self.writes {
            erase_sheet_rows(self.operator, &self.customer)?;
        }
        Ok(ids.len())
    }

    /// Finds the keys that have the number, also those of other recipients' messages, and has the page
    /// mask them.
    pub(super) fn note_naming_keys(&mut self) -> Result<(), Refusal> {
        let keys = inbox::privacy::erase::naming_keys(&*self.operator.read()?, &self.customer)?;
        if self.writes {
            for batch in keys.chunks(MESSAGES_PER_TURN) {
                let ids = Vec::from_iter(batch.iter().map(|key| key.message_id.clone()));
                self.operator
                    .write(move |turn| ids.iter().try_for_each(|id| turn.note_naming_key(id)))?;
            }
        }

        self.naming_keys = keys
            .into_iter()
            .map(|key| (key.source, key.dedup_key))
            .collect();
        Ok(())
    }

    /// Corrects the expected effects from the erased records. A message that seemed to wait may
    /// have been sent meanwhile, or may have been in doubt.
    fn correct(&mut self, erased: Vec<Option<Record>>) {
        for record in erased.into_iter().flatten() {
            if record.status != Status::Cancelled {
                self.note(record);
            }
        }
    }

    fn note(&mut self, record: Record) {
        let key = (record.source, record.message.dedup_key);
        self.seen.insert(key, Effect::on(record.status));
    }

    fn file(&mut self, source: &Source) -> Result<usize, Refusal> {
        let in_file = |error| DbError::new(&source.path, error);
        let eraser = Eraser::open(source, &inbox::agent_id(&*self.operator.read()?)?)?;
        let rows = eraser.find(&self.customer).map_err(in_file)?;
        for row in &rows {
            let effect = if row.is_open {
                Effect::Cancels
            } else {
                Effect::None
            };
            self.seen
                .entry((source.name.clone(), key_in_inbox(row.place, &row.message)))
                .or_insert(effect);
        }

        if self.writes {
            for batch in rows.chunks(MESSAGES_PER_TURN) {
                let erased = self.erase_open(&source.name, batch.to_vec())?;
                let _ = kill::point("erase-before-outbox");
                eraser.wipe(batch, &erased).map_err(in_file)?;
                self.correct(erased);
            }
            eraser.delete_corrections(&self.customer).map_err(in_file)?;
        }

        // An application's file is not vacuumed, because VACUUM can renumber the rows of its own
        // tables.
        if source.name != OWN {
            self.leave(Remainder::ApplicationFile, &source.name);
        }
        if source.name != OWN && !files::is_mirror(&source.path) {
            let is_blocked =
                |result: &rusqlite::Result<()>| result.as_ref().is_err_and(db::is_busy);
            let truncated = if self.writes {
                retry_truncation(|| eraser.truncate_wal(), is_blocked)
            } else {
                Ok(())
            };
            self.leave_file(&source.path, is_blocked(&truncated));
            if let Err(error) = truncated
                && !db::is_busy(&error)
            {
                self.leave(Remainder::FileBytes, &in_file(error).to_string());
            }
        }
        Ok(rows.len())
    }

    /// Erases the messages of the open rows in the inbox. Returns one entry per row: its erased
    /// message, if it was open.
    fn erase_open(
        &self,
        source: &str,
        mut rows: Vec<CustomerRow>,
    ) -> Result<Vec<Option<Record>>, Refusal> {
        for row in &mut rows {
            route::assign(&mut row.message, &self.operator.settings.routes);
        }

        let source = source.to_owned();
        let by = self.by.clone();
        self.operator.write(move |turn| {
            let erase = |row: &CustomerRow| {
                if !row.is_open {
                    return Ok(None);
                }
                let is_conflict = matches!(row.place, Place::Conflict(_));
                turn.erase_arrival(&source, &row.message, is_conflict, &by)
            };
            rows.iter().map(erase).collect()
        })
    }

    pub(super) fn finish(mut self) -> Result<Erased, Refusal> {
        let operator = self.operator;
        let seen = std::mem::take(&mut self.seen);

        let sources = operator.served_sources(&*operator.read()?, None, Timeout::Full)?;
        let served: Vec<_> = sources.iter().map(|source| &source.state().name).collect();
        for (source, _) in seen.keys().filter(|(source, _)| !served.contains(&source)) {
            self.leave(Remainder::RemovedSource, source);
        }

        let versions = other_versions(&*operator.read()?, &seen)?;
        if !versions.is_empty() {
            self.leave(
                Remainder::WaitingVersions,
                &Vec::from_iter(versions).join(", "),
            );
        }

        let count = |effect| seen.values().filter(|other| **other == effect).count();
        // The inbox lacks those of the customer's messages that are only in an outbox.
        let own = seen
            .keys()
            .filter(|(_, key)| self.customer.is_named_in(key));
        self.naming_keys.extend(own.cloned());
        for (remainder, count) in [
            (Remainder::Keys, self.naming_keys.len()),
            (Remainder::UnknownOutcomes, count(Effect::StaysUnknown)),
        ] {
            if count > 0 {
                self.leave(remainder, &count.to_string());
            }
        }

        if offsite::Record::read(&operator.settings.agent.state_dir)
            .is_some_and(|record| record.has_snapshots())
        {
            // Snapshots are expired once a day.
            self.leave(Remainder::Offsite, &(offsite::KEPT_DAYS + 1).to_string());
        }
        self.leave(Remainder::Copies, "");

        Ok(Erased {
            erased: self.writes,
            messages: seen.len() as u32,
            cancelled: count(Effect::Cancels) as u32,
            complete: !self
                .leftovers
                .iter()
                .any(|leftover| leftover.code.needs_repeat()),
            leftovers: self.leftovers,
        })
    }
}

/// The ids of the messages that share an event with one that was `seen`, but have another recipient, and
/// still have their text.
fn other_versions(
    inbox: &rusqlite::Connection,
    seen: &HashMap<(String, String), Effect>,
) -> rusqlite::Result<BTreeSet<String>> {
    let mut events = BTreeSet::new();
    for (source, key) in seen.keys() {
        let event_key = match inbox::known_key(inbox, source, key)? {
            Some(known) => match inbox::records(inbox, &[known.id])?.pop() {
                Some(record) => Lineage::of(inbox, &record)?.event_key().to_owned(),
                None => continue,
            },
            // It is still in its outbox.
            None => fingerprint::original_key(key).unwrap_or(key).to_owned(),
        };
        events.insert((source, event_key));
    }

    let mut ids = BTreeSet::new();
    for (source, key) in events {
        for version in event_group::members(inbox, source, &key)? {
            let is_seen = seen.contains_key(&(version.source, version.message.dedup_key));
            if !version.wiped && !is_seen {
                ids.insert(version.message.message_id.to_string());
            }
        }
    }
    Ok(ids)
}

fn key_in_inbox(place: Place, message: &Message) -> String {
    match place {
        Place::Outbox(_) => message.dedup_key.clone(),
        Place::Conflict(_) => format!("{}#{}", message.dedup_key, fingerprint::of(message)),
    }
}
