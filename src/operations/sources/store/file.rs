//! A SQLite file as a [`SourceStore`]. Each call reopens the file, so that no open connection
//! obstructs the application.

use std::path::{Path, PathBuf};

use rusqlite::Connection;

use super::{SourceStore, Unreadable};
use crate::base::clock;
use crate::base::text::shell;
use crate::model::reason::ReasonCode;
use crate::operations::sources::follow::NO_AUTOINCREMENT;
use crate::operations::text::words;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Filter, Operator, Refusal};
use crate::store::db::migrate::{Migrations, OUTBOX};
use crate::store::db::{DbError, Use, location, side_files};
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::queue::drift;
use crate::store::inbox::sources::followed_path::{FollowedPath, followed_file};
use crate::store::inbox::{self, Load, Record, SourceState};
use crate::store::outbox::batches::Definition;
use crate::store::outbox::drift::Drift;
use crate::store::outbox::follow::{Mirror, SqliteLog};
use crate::store::outbox::shared::SharedRow;
use crate::store::outbox::sqlite::migrate::Migration;
use crate::store::outbox::sqlite::waiting::{self, OutboxPage};
use crate::store::outbox::sqlite::{self, batches};
use crate::store::outbox::{OWN, Row, Source, foreign_key_warning};

pub(super) struct FileSource<'a> {
    operator: &'a Operator,
    state: SourceState,
    /// Stays open between the calls for a batch.
    own: Option<OwnOutbox>,
}

impl<'a> FileSource<'a> {
    pub(super) fn new(operator: &'a Operator, state: SourceState) -> Self {
        Self {
            operator,
            state,
            own: None,
        }
    }

    fn path(&self) -> &Path {
        self.state.path.as_ref()
    }

    /// The application's table, if this source is followed.
    fn log(&self, inbox: &Connection) -> Option<SqliteLog> {
        followed_file(inbox, &self.state.name)
            .ok()?
            .map(|file| SqliteLog::new(Path::new(&file)))
    }

    /// Tests the file that the application writes.
    fn check_shared_file(&self, log: Option<&SqliteLog>, what: &str, verdicts: &mut Verdicts) {
        let path = log.map_or(self.path(), SqliteLog::path);
        let mut warnings = location::warnings(path);
        match log.map(SqliteLog::describe) {
            Some(Ok(table)) => {
                if !table.has_autoincrement {
                    warnings.push(NO_AUTOINCREMENT.to_owned());
                }
                warnings.extend(table.warnings);
            }
            None if self.state.name != OWN => warnings.extend(location::group_warning(path)),
            _ => {}
        }

        for warning in &warnings {
            let text = format!("{} {warning}", path.display());
            verdicts.add(Grade::Warning, what, text);
        }
        if side_files::has_stray_user(path) {
            let text = format!("{}: {}", path.display(), side_files::NOT_SHARED);
            verdicts.add(Grade::Bad, what, text);
        }
    }

    /// What is followed, and since when it has been quiet. A file that the application has left
    /// behind looks like a quiet day, so that is for the reader to judge.
    fn describe_followed(&self, log: &mut SqliteLog) -> String {
        let last_row = match Mirror::last_row_ms(self.path(), log) {
            Ok(Some(at_ms)) => {
                format!("last new row {} ago", words::span(clock::wall_ms() - at_ms))
            }
            Ok(None) => "no new row yet".to_owned(),
            Err(error) => format!("last new row unknown: {error}"),
        };
        format!(
            "follows {} into {}; {last_row}",
            log.path().display(),
            self.state.path
        )
    }

    /// Warns if the link through which a source was added is gone. The application may since use
    /// another file, which nothing leads to.
    fn check_link(&self, what: &str, verdicts: &mut Verdicts) {
        let name = &self.state.name;
        let path = self
            .operator
            .read()
            .ok()
            .and_then(|inbox| FollowedPath::read(&inbox, name).ok()?);
        if let Some(FollowedPath { named, target }) = path.filter(FollowedPath::has_lost_its_link) {
            let target = shell::quoted(&target);
            let text = format!(
                "{named} is gone, so the agent reads the file that it pointed to. If that is right, run `onceward source add {name} {target} --follow`"
            );
            verdicts.add(Grade::Warning, what, text);
        }
    }

    fn unowned(&self, row: Row) -> SharedRow {
        SharedRow {
            record: Record::not_ingested(row.message, &self.state.name),
            agent: None,
        }
    }

    fn with_migration<T>(
        &self,
        work: impl FnOnce(&Migration<'_>) -> Result<T, DbError>,
    ) -> Result<T, Refusal> {
        let reader = self.operator.read()?;
        let path = self.path();
        let source = &self.state.name;
        let table = drift::table_of(&reader, source)?
            .and_then(|name| name.parse().ok())
            .unwrap_or_default();
        let is_known = |key: &str| inbox::has_key(&reader, source, key);

        let migration = Migration {
            path,
            source,
            agent: &inbox::agent_id(&reader)?,
            table,
            is_known: &is_known,
        };
        Ok(work(&migration)?)
    }

    fn with_batches<T>(
        &mut self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T>,
    ) -> Result<T, Refusal> {
        assert_eq!(self.state.name, OWN, "an application's file has no batches");

        let own = match self.own.take() {
            Some(own) => own,
            None => OwnOutbox::open(self.operator)?,
        };
        self.own.insert(own).run(work)
    }
}

impl SourceStore for FileSource<'_> {
    fn state(&self) -> &SourceState {
        &self.state
    }

    fn backlog(&mut self, inbox: &Connection) -> Result<Load, Unreadable> {
        let count = || -> Result<Load, DbError> {
            // The log is counted before its mirror, in the order in which rows move, so that none
            // is missed.
            let (uncopied, first_ms) = match self.log(inbox) {
                Some(mut log) => Mirror::backlog(self.path(), &mut log)?,
                None => (0, None),
            };
            let (waiting, oldest_ms) = waiting::count(self.path(), |key| {
                inbox::has_key(inbox, &self.state.name, key)
            })?;

            Ok(Load {
                waiting: waiting.saturating_add(uncopied),
                oldest_ms: oldest_ms.or(first_ms),
                ..Load::default()
            })
        };

        count().map_err(|error| Unreadable {
            reason: error.source_reason(),
            may_be_drift: matches!(error, DbError::Sqlite { .. }),
        })
    }

    fn find(&mut self, name: &str) -> Result<Option<SharedRow>, Refusal> {
        Ok(waiting::named(self.path(), name)?.map(|row| self.unowned(row)))
    }

    fn search(
        &mut self,
        filter: &Filter,
        before: i64,
        limit: u32,
    ) -> Result<Vec<(i64, SharedRow)>, Refusal> {
        if !filter.can_match_waiting() {
            return Ok(Vec::new());
        }

        let region = self.operator.settings.agent.region;
        let rows = waiting::list_before(region, self.path(), filter, before, limit)?;
        Ok(rows
            .into_iter()
            .map(|row| (row.place.id(), self.unowned(row)))
            .collect())
    }

    fn page(&mut self, after: i64, limit: u32) -> Result<OutboxPage, Refusal> {
        Ok(waiting::page(self.path(), after, limit)?)
    }

    /// Opens the file, because its relay may not have looked at it yet.
    fn check(&mut self, verdicts: &mut Verdicts) {
        let source = &self.state;
        let what = format!("source {}", source.name);
        let mut log = self.operator.read().ok().and_then(|inbox| self.log(&inbox));
        let followed = match &log {
            Some(log) => log.describe().map(drop),
            None => Ok(()),
        };

        match followed.and_then(|()| sqlite::drift::inspect(self.path())) {
            Err(error) => verdicts.add(Grade::Bad, &what, error.to_string()),
            Ok(drift) if drift.stops_sending() => {
                verdicts.add_schema(&source.name, &drift, &OUTBOX.migrations)
            }
            Ok(_) if !source.is_ok() && source.reason_code != Some(ReasonCode::SourceDrift) => {
                let text = format!(
                    "{}: {}",
                    source.path,
                    source.reason.as_deref().unwrap_or_default()
                );
                verdicts.add(Grade::Bad, &what, text);
            }
            Ok(drift) => {
                if source.name != OWN {
                    let text = log.as_mut().map(|log| self.describe_followed(log));
                    verdicts.add(Grade::Ok, &what, text.as_ref().unwrap_or(&source.path));
                }
                verdicts.add_schema(&source.name, &drift, &OUTBOX.migrations);
            }
        }

        self.check_link(&what, verdicts);
        self.check_shared_file(log.as_ref(), &what, verdicts);

        // The agent enforces no foreign keys in its own files.
        if source.name != OWN && log.is_none() {
            for table in sqlite::drift::referring_tables(self.path()).unwrap_or_default() {
                verdicts.add(Grade::Warning, &what, foreign_key_warning(&table));
            }
        }
    }

    fn migrations(&mut self) -> Result<&'static Migrations, Refusal> {
        Ok(&OUTBOX.migrations)
    }

    fn drift(&mut self) -> Result<Drift, Refusal> {
        Ok(sqlite::drift::inspect(self.path())?)
    }

    fn migration_script(&mut self, _refuses_old_agents: bool) -> Result<String, Refusal> {
        self.with_migration(|migration| migration.script())
    }

    fn migrate(&mut self) -> Result<Drift, Refusal> {
        self.with_migration(|migration| migration.run())
    }

    fn advice_after_repair(&mut self) -> Result<Option<&'static str>, Refusal> {
        let owner = sqlite::adopt::served_by(&Source {
            name: self.state.name.clone(),
            path: self.path().into(),
        })?;
        Ok(owner.is_none().then_some(
            "Another agent may have sent from this file. Run `onceward adopt` to resume sending.",
        ))
    }

    fn has_all_keys(&mut self) -> Result<bool, Refusal> {
        Ok(true)
    }

    fn batches(&mut self) -> Result<Vec<Definition>, Refusal> {
        let stored = self.with_batches(|outbox| batches::definitions(outbox))?;
        Ok(Definition::parse_all(&stored))
    }

    fn define_batch(&mut self, batch: &Definition) -> Result<(), Refusal> {
        self.with_batches(|outbox| batches::define(outbox, batch))
    }

    fn batch_members(
        &mut self,
        query: MemberQuery<'_>,
        visit: &mut dyn FnMut(Member),
    ) -> Result<(), Refusal> {
        self.with_batches(|outbox| batches::members(outbox, query, visit))
    }
}

/// A connection to `outbox.db`, whose errors name that file.
pub(crate) struct OwnOutbox {
    path: PathBuf,
    connection: Connection,
}

impl OwnOutbox {
    /// Read-only unless the operator can write.
    pub(crate) fn open(operator: &Operator) -> Result<Self, Refusal> {
        let purpose = if operator.dispatcher.is_some() {
            Use::Own
        } else {
            Use::Reading
        };
        Self::open_for(purpose, operator)
    }

    pub(crate) fn open_for(purpose: Use, operator: &Operator) -> Result<Self, Refusal> {
        let path = sqlite::own_path(&operator.settings.agent.state_dir);
        Ok(Self {
            connection: OUTBOX.open(&path, purpose)?,
            path,
        })
    }

    pub(crate) fn run<T>(
        &mut self,
        work: impl FnOnce(&mut Connection) -> rusqlite::Result<T>,
    ) -> Result<T, Refusal> {
        work(&mut self.connection).map_err(|error| DbError::new(&self.path, error).into())
    }
}
