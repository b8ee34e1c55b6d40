//! A request's connections to shared PostgreSQL outboxes.

use std::sync::PoisonError;
use std::time::Duration;

use crate::base::clock;
use crate::config::SourceSettings;
use crate::ingest::route;
use crate::operations::{Operator, Refusal};
use crate::store::db::DbError;
use crate::store::inbox;
use crate::store::outbox::shared::{self, SharedRow, SharedStore, name_there};

/// The timeout for queries that an operator waits for.
const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// How long an outbox is skipped after a timeout, because a page polls every few seconds.
const BACKOFF: Duration = Duration::from_secs(10);

impl Operator {
    /// Queries a shared outbox with a short timeout. `ask` receives this agent's name in that
    /// outbox.
    pub(in crate::operations) fn ask_shared<T>(
        &self,
        source: &SourceSettings,
        ask: impl FnOnce(&mut dyn SharedStore, &str) -> Result<T, DbError>,
    ) -> Result<T, String> {
        let name = &source.name;
        let begun = clock::mono();
        let backoffs = || self.backoffs.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, why)) = backoffs().get(name).filter(|(until, _)| begun < *until) {
            return Err(why.clone());
        }

        let ask = || {
            let (server, this) = self.connect_even_to_production(name)?;
            let mut server = server.with_patience(QUERY_TIMEOUT);
            self.keep_tests_out(server.as_mut(), &this)?;
            Ok(ask(server.as_mut(), &this)?)
        };
        ask().map_err(|refusal: Refusal| {
            let now = clock::mono();
            if now.saturating_duration_since(begun) >= QUERY_TIMEOUT {
                backoffs().insert(name.clone(), (now + BACKOFF, refusal.text.clone()));
            }
            refusal.text
        })
    }

    /// The settings of the shared outbox with this name, or of all.
    pub(in crate::operations) fn shared_named(
        &self,
        name: Option<&str>,
    ) -> impl Iterator<Item = &SourceSettings> {
        self.settings
            .sources
            .iter()
            .filter(move |one| name.is_none_or(|name| name == one.name))
    }

    /// Connects to a shared outbox. Also returns this agent's name in it.
    pub(crate) fn connect(&self, name: &str) -> Result<(Box<dyn SharedStore>, String), Refusal> {
        let (mut server, this) = self.connect_even_to_production(name)?;
        self.keep_tests_out(server.as_mut(), &this)?;
        Ok((server, this))
    }

    /// Fails if this is a test system, and the outbox may be production's.
    pub(super) fn keep_tests_out(
        &self,
        server: &mut dyn SharedStore,
        this: &str,
    ) -> Result<(), DbError> {
        if self.settings.agent.is_production() {
            return Ok(());
        }
        server.refuse_production(this)
    }

    /// Like [`Self::connect`], without [`Self::keep_tests_out`].
    pub(super) fn connect_even_to_production(
        &self,
        name: &str,
    ) -> Result<(Box<dyn SharedStore>, String), Refusal> {
        let settings = self.settings_with_secrets()?;
        let Some(source) = settings.sources.iter().find(|source| source.name == name) else {
            return Err(Refusal::not_found(format!(
                "the settings have no [[source]] {name:?}"
            )));
        };

        let store = shared::connect(source)?.in_region(settings.agent.region);
        let agent = inbox::agent_id(&*self.read()?)?;
        Ok((store, name_there(&agent, name)))
    }

    /// Assigns the destination of a row that this agent does not own. All agents have the same
    /// routes.
    pub(in crate::operations) fn routed(&self, mut row: SharedRow) -> SharedRow {
        route::assign(&mut row.record.message, &self.settings.routes);
        row
    }
}
