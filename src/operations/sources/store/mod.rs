//! The one interface to SQLite and shared outboxes, for operator commands.
//! `tests/operator/sources.rs` runs one suite against each implementation.
//!
//! What only agents that share an outbox do, such as `source reassign`, is in
//! [`SharedStore`](crate::store::outbox::shared::SharedStore).

mod file;
mod shared;

use rusqlite::Connection;

use self::file::FileSource;
pub(crate) use self::file::OwnOutbox;
pub(crate) use self::shared::SharedSource;
use crate::operations::verdicts::Verdicts;
use crate::operations::{Filter, Operator, Refusal};
use crate::store::db::migrate::Migrations;
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::{self, Load, SourceKind, SourceState};
use crate::store::outbox::batches::Definition;
use crate::store::outbox::drift::Drift;
use crate::store::outbox::shared::SharedRow;
use crate::store::outbox::sqlite::waiting::OutboxPage;
use crate::store::outbox::{OWN, sqlite};

/// An outbox. It connects on first use.
pub(crate) trait SourceStore {
    /// Its name and location, and what its relay last reported.
    fn state(&self) -> &SourceState;

    /// Counts the messages that are not in `inbox` yet.
    fn backlog(&mut self, inbox: &Connection) -> Result<Load, Unreadable>;
    /// The message with this id or key. A file has only the waiting ones; a shared outbox also has
    /// other agents' messages.
    fn find(&mut self, name: &str) -> Result<Option<SharedRow>, Refusal>;
    /// The matching messages that this agent has not ingested, newest first, each with its row id.
    /// Returns only ids below `before`.
    fn search(
        &mut self,
        filter: &Filter,
        before: i64,
        limit: u32,
    ) -> Result<Vec<(i64, SharedRow)>, Refusal>;
    /// The next rows that this agent is responsible for, finished or not.
    fn page(&mut self, after: i64, limit: u32) -> Result<OutboxPage, Refusal>;
    /// Tests the source, for `check`.
    fn check(&mut self, verdicts: &mut Verdicts);

    /// The format versions of its kind of database.
    fn migrations(&mut self) -> Result<&'static Migrations, Refusal>;
    /// How its schema differs from the expected one.
    fn drift(&mut self) -> Result<Drift, Refusal>;
    /// The SQL that [`Self::migrate`] would run. Empty if there is nothing to do.
    fn migration_script(&mut self, refuses_old_agents: bool) -> Result<String, Refusal>;
    /// Repairs drift and migrates to the latest version. Returns the previous version and what was
    /// repaired.
    fn migrate(&mut self) -> Result<Drift, Refusal>;
    fn advice_after_repair(&mut self) -> Result<Option<&'static str>, Refusal>;

    /// False while keys that were lost in a failover may still come back.
    fn has_all_keys(&mut self) -> Result<bool, Refusal>;
    fn batches(&mut self) -> Result<Vec<Definition>, Refusal>;
    fn define_batch(&mut self, batch: &Definition) -> Result<(), Refusal>;
    fn batch_members(
        &mut self,
        query: MemberQuery<'_>,
        visit: &mut dyn FnMut(Member),
    ) -> Result<(), Refusal>;
}

pub(crate) type AnySource<'a> = Box<dyn SourceStore + 'a>;

/// Why a backlog cannot be counted.
pub(crate) struct Unreadable {
    /// `CODE: detail`
    pub(crate) reason: String,
    /// Whether comparing the schema is worth another query. Not after a locked file, or if the
    /// relay would have reported drift.
    pub(crate) may_be_drift: bool,
}

/// How long a request waits for a shared outbox.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Timeout {
    /// For answers that are useful without this source.
    Short,
    /// The source's own setting.
    Full,
}

impl Operator {
    /// Every source in the inbox or in the settings, files first. Includes shared outboxes that
    /// were removed from the settings.
    pub(crate) fn known_sources(
        &self,
        inbox: &Connection,
        timeout: Timeout,
    ) -> Result<Vec<AnySource<'_>>, Refusal> {
        let mut shared = inbox::sources(inbox)?;
        shared.retain(|source| source.kind() == SourceKind::Shared);
        // The agent lists a new [[source]] only once it has started.
        for source in &self.settings.sources {
            if shared.iter().all(|listed| listed.name != source.name) {
                shared.push(SourceState::new(&source.name, &source.url));
            }
        }

        let mut all: Vec<AnySource<'_>> = Vec::new();
        for state in self.sources(inbox)? {
            all.push(Box::new(FileSource::new(self, state)));
        }
        for state in shared {
            all.push(Box::new(SharedSource::new(self, state, timeout)));
        }
        Ok(all)
    }

    /// The sources that this agent serves, or only the one with this name. Shared ones follow the
    /// files, in the order of the settings.
    pub(crate) fn served_sources(
        &self,
        inbox: &Connection,
        name: Option<&str>,
        timeout: Timeout,
    ) -> Result<Vec<AnySource<'_>>, Refusal> {
        let position = |state: &SourceState| {
            self.settings
                .sources
                .iter()
                .position(|one| one.name == state.name)
        };

        let mut all = self.known_sources(inbox, timeout)?;
        all.retain(|one| one.state().kind() == SourceKind::File || position(one.state()).is_some());
        all.retain(|one| name.is_none_or(|name| name == one.state().name));
        all.sort_by_key(|one| position(one.state()));
        Ok(all)
    }

    /// The source that stores a list: `outbox.db` or a shared outbox. An application's file has no
    /// batches.
    pub(crate) fn batch_source(&self, name: &str) -> AnySource<'_> {
        if name == OWN {
            let path = sqlite::own_path(&self.settings.agent.state_dir);
            let state = SourceState::new(OWN, &path.to_string_lossy());
            return Box::new(FileSource::new(self, state));
        }

        let url = self
            .shared_named(Some(name))
            .next()
            .map_or("", |source| &source.url);
        let state = SourceState::new(name, url);
        Box::new(SharedSource::new(self, state, Timeout::Full))
    }

    pub(crate) fn is_shared(&self, source: &str) -> bool {
        self.shared_named(Some(source)).next().is_some()
    }
}
