//! A shared outbox as a [`SourceStore`].

use rusqlite::Connection;

use super::{SourceStore, Timeout, Unreadable};
use crate::base::clock;
use crate::config::SourceSettings;
use crate::model::reason::ReasonCode;
use crate::operations::sources::sharing::BULK_TIMEOUT;
use crate::operations::sources::status::{COUNT_LIMIT, may_be_stale};
use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Filter, Kind, Operator, Refusal};
use crate::store::db::DbError;
use crate::store::db::migrate::Migrations;
use crate::store::inbox::lists::batches::{Member, MemberQuery};
use crate::store::inbox::{self, Load, SourceState};
use crate::store::outbox::batches::Definition;
use crate::store::outbox::drift::Drift;
use crate::store::outbox::shared::{self, Among, SearchPage, SharedRow, SharedStore};
use crate::store::outbox::sqlite::waiting::OutboxPage;

pub(crate) struct SharedSource<'a> {
    operator: &'a Operator,
    state: SourceState,
    /// `None` if it was removed from the settings.
    settings: Option<&'a SourceSettings>,
    timeout: Timeout,
    /// The connection for [`Timeout::Full`], and this agent's name in the outbox.
    connection: Option<(Box<dyn SharedStore>, String)>,
}

impl<'a> SharedSource<'a> {
    pub(super) fn new(operator: &'a Operator, state: SourceState, timeout: Timeout) -> Self {
        let settings = operator.shared_named(Some(&state.name)).next();
        Self {
            operator,
            state,
            settings,
            timeout,
            connection: None,
        }
    }

    /// For [`SourceStore::check`] with settings that the agent has not loaded yet.
    pub(crate) fn to_check(operator: &'a Operator, source: &'a SourceSettings) -> Self {
        let state = SourceState::new(&source.name, &source.url);
        Self {
            settings: Some(source),
            ..Self::new(operator, state, Timeout::Full)
        }
    }

    /// Runs `work` on a connection. It also receives this agent's name in the outbox.
    fn run<T>(
        &mut self,
        work: impl FnOnce(&mut dyn SharedStore, &str) -> Result<T, DbError>,
    ) -> Result<T, Refusal> {
        if let (Timeout::Short, Some(source)) = (self.timeout, self.settings) {
            return self
                .operator
                .ask_shared(source, work)
                .map_err(|why| Refusal::new(Kind::Io, why));
        }

        let connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.operator.connect(&self.state.name)?,
        };
        let (store, this) = self.connection.insert(connection);
        Ok(work(store.as_mut(), this)?)
    }
}

impl SourceStore for SharedSource<'_> {
    fn state(&self) -> &SourceState {
        &self.state
    }

    fn backlog(&mut self, inbox: &Connection) -> Result<Load, Unreadable> {
        if self.settings.is_none() {
            let detail = self.state.reason.as_deref();
            let reason =
                ReasonCode::SourceRemoved.with(detail.unwrap_or("it is not in the settings"));
            return Err(Unreadable {
                reason,
                may_be_drift: false,
            });
        }

        let name = self.state.name.clone();
        let is_in_transit = |key: &&String| !inbox::has_key(inbox, &name, key).unwrap_or(false);
        self.run(|store, this| {
            let mut load = store.waiting(COUNT_LIMIT)?;
            let claimed = store.claimed_keys(this, COUNT_LIMIT)?;
            load.waiting += claimed.iter().filter(is_in_transit).count() as u32;
            Ok(load)
        })
        .map_err(|refusal| Unreadable {
            reason: ReasonCode::SourceUnusable.with(refusal.text),
            may_be_drift: may_be_stale(self.operator, &self.state),
        })
    }

    fn find(&mut self, name: &str) -> Result<Option<SharedRow>, Refusal> {
        let row = self.run(|store, this| store.find(name, this))?;
        Ok(row.map(|row| self.operator.routed(row)))
    }

    fn search(
        &mut self,
        filter: &Filter,
        before: i64,
        limit: u32,
    ) -> Result<Vec<(i64, SharedRow)>, Refusal> {
        let operator = self.operator;
        let among = if filter.is_specific() {
            Among::All
        } else {
            Among::Waiting
        };
        let page = SearchPage {
            among,
            before,
            limit,
        };

        let rows = self
            .run(|store, this| store.search_page(filter, &operator.settings.routes, this, page))?;
        Ok(rows
            .into_iter()
            .map(|(id, row)| (id, operator.routed(row)))
            .collect())
    }

    fn page(&mut self, after: i64, limit: u32) -> Result<OutboxPage, Refusal> {
        self.run(|store, this| store.page(this, after, limit))
    }

    fn check(&mut self, verdicts: &mut Verdicts) {
        let what = format!("source {}", self.state.name);
        if let Some(source) = self.settings
            && let Err(error) = check(self.operator, source, &what, verdicts)
        {
            verdicts.add(Grade::Bad, &what, error.to_string());
        }
    }

    fn migrations(&mut self) -> Result<&'static Migrations, Refusal> {
        self.run(|store, _| Ok(store.migrations()))
    }

    fn drift(&mut self) -> Result<Drift, Refusal> {
        self.run(|store, _| store.drift())
    }

    fn migration_script(&mut self, refuses_old_agents: bool) -> Result<String, Refusal> {
        self.run(|store, _| store.migration_script(refuses_old_agents))
    }

    fn migrate(&mut self) -> Result<Drift, Refusal> {
        let name = self.state.name.clone();
        let mut store = self.operator.connect(&name)?.0.with_patience(BULK_TIMEOUT);
        let drift = store.drift()?;
        if drift.stops_sending() {
            // A stopped agent has not seen the drift.
            self.operator
                .write(move |turn| turn.suspend_source(&name))?;
        }

        store.migrate(&drift)?;
        Ok(drift)
    }

    fn advice_after_repair(&mut self) -> Result<Option<&'static str>, Refusal> {
        Ok(Some(
            "If tables were recreated, grant the application its privileges again.",
        ))
    }

    fn has_all_keys(&mut self) -> Result<bool, Refusal> {
        self.run(|store, _| store.has_all_keys())
    }

    fn batches(&mut self) -> Result<Vec<Definition>, Refusal> {
        let stored = self.run(|store, _| store.batch_definitions())?;
        Ok(Definition::parse_all(&stored))
    }

    fn define_batch(&mut self, batch: &Definition) -> Result<(), Refusal> {
        self.run(|store, _| {
            let given_up = store.list_owner()?.given_up;
            let replaceable = Vec::from_iter(given_up.into_iter().map(|one| one.list.secret));
            store.define_batches(&[(batch.key(), batch.to_json())], &replaceable)
        })?;

        let defined = self.batches()?;
        if defined.iter().any(|stored| stored.secret == batch.secret) {
            return Ok(());
        }
        Err(Refusal::try_again(
            "another server has just started a list with this name. Upload the file again",
        ))
    }

    fn batch_members(
        &mut self,
        query: MemberQuery<'_>,
        visit: &mut dyn FnMut(Member),
    ) -> Result<(), Refusal> {
        self.run(|store, _| store.batch_members(query, visit))
    }
}

fn check(
    operator: &Operator,
    source: &SourceSettings,
    what: &str,
    verdicts: &mut Verdicts,
) -> Result<(), DbError> {
    let begun = clock::mono();
    let mut store = shared::connect(source)?;
    let drift = store.drift()?;

    if drift.stops_sending() {
        verdicts.add_schema(&source.name, &drift, store.migrations());
        return Ok(());
    }

    // Without an inbox, no registration is this agent's.
    let agent = operator
        .read()
        .ok()
        .and_then(|inbox| inbox::agent_id(&inbox).ok());
    let this = shared::name_there(&agent.unwrap_or_default(), &source.name);
    operator.keep_tests_out(store.as_mut(), &this)?;
    store.require_all_rows()?;
    let warnings = store.check()?;
    let ms = clock::mono().saturating_duration_since(begun).as_millis();
    let text = format!("{}: connected and ran a transaction in {ms} ms", source.url);
    verdicts.add(Grade::Ok, what, text);
    verdicts.add_schema(&source.name, &drift, store.migrations());

    match store.never_due().map(|ids| ids.join(", ")) {
        Ok(ids) if ids.is_empty() => {}
        Ok(ids) => {
            let text = format!(
                "not_before_ms is not in epoch milliseconds in these rows of onceward.outbox: {ids}. Correct or delete them"
            );
            verdicts.add(Grade::Bad, what, text);
        }
        Err(error) => verdicts.add(Grade::Bad, what, error.to_string()),
    }

    for text in warnings {
        verdicts.add(Grade::Warning, what, text);
    }

    // A role may lack the right to read some catalogs.
    let unchecked = |error| {
        vec![format!(
            "the database's setup could not be checked: {error}"
        )]
    };
    for text in store.setup_warnings().unwrap_or_else(unchecked) {
        verdicts.add(Grade::Warning, what, text);
    }
    Ok(())
}
