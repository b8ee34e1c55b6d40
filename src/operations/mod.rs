//! Operator queries and actions. Each is a typed [`Request`] that returns a typed response or a
//! [`Refusal`]. The command line, the API and the page are thin layers over them.
//!
//! # Invariants
//!
//! - **Queries only read.** They use read-only connections to `inbox.db` ([`Operator::read`]).
//! - **Only the dispatcher writes `inbox.db`.** An action submits a closure, which runs in one of
//!   the dispatcher's turns ([`Operator::write`]). While the agent is stopped, a command that
//!   changes data locks the state directory and runs the relays and the dispatcher in its own
//!   process, without workers ([`Request::ACTS`]).
//! - **A request keeps the settings that it began with.** A reload does not change an [`Operator`],
//!   so a write fails if the destinations have changed since. The next request gets a successor.

pub(crate) mod access;
pub(crate) mod destinations;
pub(crate) mod health;
pub(crate) mod lost_period;
pub(crate) mod maintenance;
pub(crate) mod messages;
pub(crate) mod opt_outs;
pub(crate) mod refusal;
pub(crate) mod sources;
pub(crate) mod text;
pub(crate) mod upload_lock;
mod vendors;
pub(crate) mod verdicts;

use std::collections::HashMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use rusqlite::Connection;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(crate) use self::access::logins::{ListLogins, RevokeLogins};
pub(crate) use self::access::page::CreateLogin;
pub(crate) use self::destinations::all_servers::SwitchAllServers;
pub(crate) use self::destinations::flow::Probe;
pub use self::destinations::flow::{Pause, Resume};
pub(crate) use self::health::alerts::TryAlerts;
pub(crate) use self::health::check::Check;
use self::health::count::{Backlog, Cached, ResultsByKind};
pub use self::health::ledger::Ledger;
pub(crate) use self::health::may_send::WhyStopped;
pub(crate) use self::health::metrics::Metrics;
pub use self::health::status::GetStatus;
pub(crate) use self::maintenance::migrate::{Migrate, MigrationScript};
pub(crate) use self::maintenance::purge::Purge;
pub(crate) use self::maintenance::reload::Reload;
pub use self::messages::actions::change::{Action, Change};
use self::messages::actions::confirmation::Confirmation;
pub(crate) use self::messages::actions::handled::MarkHandled;
pub(crate) use self::messages::actions::held::{Held, Limit};
pub(crate) use self::messages::actions::replace::Replace;
pub(crate) use self::messages::actions::reschedule::Reschedule;
pub(crate) use self::messages::actions::resend::Resend;
pub use self::messages::actions::settle::{Fate, Settle};
use self::messages::actions::stops::Stops;
pub(crate) use self::messages::actions::vendor_list::SettleFromList;
pub use self::messages::intake::enqueue::Enqueue;
pub(crate) use self::messages::intake::unused::{AcceptUnused, NoteUnused};
pub(crate) use self::messages::queries::events::ReadEvents;
pub(crate) use self::messages::queries::export::{ExportMessages, ExportNumbers};
pub use self::messages::queries::queue::Queue;
pub use self::messages::queries::show::Show;
pub(crate) use self::opt_outs::ImportOptOuts;
pub use self::opt_outs::{AddOptOuts, ListOptOuts, RemoveOptOuts};
pub use self::refusal::{Kind, Refusal};
pub(crate) use self::sources::follow::FollowSource;
pub(crate) use self::sources::import_keys::ImportKeys;
pub(crate) use self::sources::sharing::Reassign;
pub(crate) use self::sources::{AddSource, ListSources, RemoveSource};
use crate::base::health::Health;
use crate::config::Settings;
use crate::engine::dispatcher::{NamesVersion, Suspension, ToDispatcher, WriteError};
use crate::service::agent::{Agent, Reloader};
use crate::service::loss::own_files;
use crate::service::problems::Survey;
use crate::store::db::DbError;
use crate::store::db::migrate::INBOX;
use crate::store::db::pool::{Pool, Reader};
pub use crate::store::inbox::Filter;
use crate::store::inbox::rules::seen::Seen;
use crate::store::inbox::{self, By, SourceKind, SourceState, Turn};
use crate::store::outbox::shared::ReportExchange;
use crate::store::outbox::sqlite::own_path;
use crate::store::outbox::sqlite::writer::Writer;

/// A query or an action.
pub trait Request: Serialize + DeserializeOwned + Send {
    /// Its name in the local API, like `status`.
    const NAME: &'static str;
    /// Whether the request needs the dispatcher. While the agent is down, such a request starts the
    /// relays and the dispatcher, and waits for the outboxes to be ingested. Other requests open
    /// the databases directly.
    const ACTS: bool = false;
    /// The response.
    type Answer: Serialize + DeserializeOwned;
    /// Runs the request. `who` is the user for the audit log.
    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal>;
}

/// The context in which requests run.
pub struct Operator {
    /// The settings.
    pub settings: Arc<Settings>,
    /// `None` while the agent is down, unless the request is an action.
    pub dispatcher: Option<ToDispatcher>,
    /// The agent is shutting down, and finishing requests in flight.
    pub is_stopping: AtomicBool,
    /// Set in an agent that sends.
    reloader: Option<Reloader>,
    /// The version of the destinations in `settings`.
    names_version: NamesVersion,
    /// Read-only connections to `inbox.db`.
    inbox: Arc<Pool>,
    /// Writes messages and opt-outs to `outbox.db`.
    pub(crate) outbox: Arc<Writer>,
    last_count: Cached<Backlog>,
    last_day: Cached<ResultsByKind>,
    /// Passes reports that arrive by webhook on to the other agents of a shared outbox.
    report_exchange: ReportExchange,
    /// Shared outboxes that timed out, each with the time until which it is skipped, and its error.
    backoffs: Mutex<HashMap<String, (Instant, String)>>,
    stops: Arc<Stops>,
    /// See [`Self::since`].
    seen_stop: Option<i64>,
    /// Set for one action that a person has confirmed.
    confirmation: Option<Mutex<Confirmation>>,
}

impl Operator {
    /// Creates a context. `dispatcher` is `None` while the agent is down.
    pub fn new(settings: Arc<Settings>, dispatcher: Option<ToDispatcher>) -> Self {
        let inbox = Arc::new(Pool::new(&inbox::path(&settings.agent.state_dir)));
        let names_version = dispatcher
            .as_ref()
            .map(|dispatcher| dispatcher.reloads.names_version())
            .unwrap_or_default();
        // An agent does not start if this fails, so no webhook arrives.
        let report_exchange = ReportExchange::new(&settings).unwrap_or_default();

        let outbox_path = own_path(&settings.agent.state_dir);
        let outbox = match dispatcher {
            Some(_) => Writer::of_agent(&outbox_path),
            None => Writer::without_agent(&outbox_path),
        };

        Self {
            settings,
            dispatcher,
            is_stopping: false.into(),
            reloader: None,
            names_version,
            inbox,
            outbox: Arc::new(outbox),
            last_count: Cached::default(),
            last_day: Cached::default(),
            report_exchange,
            backoffs: Mutex::default(),
            stops: Arc::default(),
            seen_stop: None,
            confirmation: None,
        }
    }

    /// The context of a running agent, which can reload its settings.
    pub(crate) fn of_agent(settings: Arc<Settings>, agent: &Agent) -> Self {
        Self {
            reloader: Some(agent.reloader().clone()),
            ..Self::new(settings, Some(agent.dispatcher().clone()))
        }
    }

    /// The context for the next request, if a reload has replaced the settings of this one.
    pub(crate) fn successor(&self) -> Option<Self> {
        let reloads = &self.dispatcher.as_ref()?.reloads;
        let names_version = reloads.names_version();
        let settings = reloads
            .settings()
            .filter(|settings| !Arc::ptr_eq(settings, &self.settings))?;

        Some(self.with_settings(settings, names_version))
    }

    /// Another context of the same agent.
    fn with_settings(&self, settings: Arc<Settings>, names_version: NamesVersion) -> Self {
        Self {
            reloader: self.reloader.clone(),
            names_version,
            inbox: self.inbox.clone(),
            outbox: self.outbox.clone(),
            stops: self.stops.clone(),
            ..Self::new(settings, self.dispatcher.clone())
        }
    }

    /// The context for one action that a person has confirmed, having `seen` the inbox so far.
    pub(crate) fn confirming(&self, seen: Seen, unverified_max: Option<u32>) -> Self {
        let since = self.since(&seen);
        let confirmation = Confirmation {
            seen,
            unverified_max,
            is_outdated: false,
        };
        Self {
            confirmation: Some(Mutex::new(confirmation)),
            ..since
        }
    }

    /// The context for one action that yields to the holds and cancellations after `seen`.
    pub(crate) fn since(&self, seen: &Seen) -> Self {
        Self {
            seen_stop: seen.last_stop,
            ..self.with_settings(self.settings.clone(), self.names_version)
        }
    }

    /// The settings of the last reload, or `None` before the first.
    pub(crate) fn reloaded_settings(&self) -> Option<Arc<Settings>> {
        self.dispatcher.as_ref()?.reloads.settings()
    }

    /// Whether the agent is shutting down.
    pub(crate) fn is_shutting_down(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst)
            || self.dispatcher.as_ref().and_then(ToDispatcher::suspension)
                == Some(Suspension::Stopping)
    }

    /// The record of thread failures. Empty while the agent is down.
    pub(crate) fn health(&self) -> Health {
        self.dispatcher
            .as_ref()
            .map(|dispatcher| dispatcher.health.clone())
            .unwrap_or_default()
    }

    /// The finder of problems, for these settings and this dispatcher.
    pub(crate) fn survey<'a>(&'a self, inbox: &'a Connection) -> Survey<'a> {
        Survey::new(&self.settings, inbox, self.dispatcher.as_ref())
    }

    /// A reader of `inbox.db`, which has the current format. An earlier one is refused and not
    /// migrated, or a monitor's `status` would end the chance to downgrade.
    pub fn read(&self) -> Result<Reader<'_>, Refusal> {
        // A running agent keeps its replaced file open, and `status` must be able to report that.
        let reader = match self.inbox.get() {
            Err(error @ DbError::Unusable { .. }) if self.dispatcher.is_some() => {
                self.inbox.idle().ok_or(error)?
            }
            reader => reader?,
        };

        let state_dir = &self.settings.agent.state_dir;
        let version = INBOX.check(&reader, &inbox::path(state_dir))?;
        if version < INBOX.migrations.latest() {
            return Err(not_migrated(state_dir, version));
        }
        Ok(reader)
    }

    /// [`Self::read`], for many statements in a row.
    pub(crate) fn snapshot(&self) -> Result<Reader<'_>, Refusal> {
        Ok(self.read()?.snapshot()?)
    }

    /// Refuses while the data is restored or moved, and not yet adopted.
    pub(crate) fn require_adopted(&self) -> Result<(), Refusal> {
        let Some(why) = inbox::needs_adopt(&*self.read()?)? else {
            return Ok(());
        };
        let text = format!("{why}. Run `onceward adopt` first");
        Err(Refusal::new(Kind::Conflict, text))
    }

    /// The SQLite outboxes, with their full paths.
    pub fn sources(&self, reader: &Connection) -> Result<Vec<SourceState>, Refusal> {
        let mut sources = inbox::sources(reader)?;
        sources.retain(|source| source.kind() == SourceKind::File);

        for source in &mut sources {
            let full_path = self.settings.agent.state_dir.join(&source.path);
            source.path = full_path.display().to_string();
        }

        Ok(sources)
    }

    /// The error for an unknown destination.
    pub fn no_destination(&self, name: &str) -> Refusal {
        let known: Vec<&str> = self
            .settings
            .destinations
            .iter()
            .map(|one| one.name.as_str())
            .collect();
        Refusal::not_found(format!(
            "unknown destination {name:?}. Available destinations: {}",
            known.join(", ")
        ))
    }

    /// The names of the shared outboxes, such as `shop, school`. Empty if there are none.
    pub fn shared(&self) -> String {
        let names: Vec<&str> = self
            .settings
            .sources
            .iter()
            .map(|one| one.name.as_str())
            .collect();
        names.join(", ")
    }

    /// The settings with their secrets. While the agent is stopped, a command has to read them
    /// itself.
    fn settings_with_secrets(&self) -> Result<Arc<Settings>, Refusal> {
        if self.settings.with_secrets {
            return Ok(self.settings.clone());
        }

        Ok(Arc::new(Settings::load_with_secrets(&self.settings.file)?))
    }

    /// The dispatcher, or an error if there is none.
    pub(crate) fn running(&self) -> Result<&ToDispatcher, Refusal> {
        self.dispatcher
            .as_ref()
            .ok_or_else(|| Refusal::unavailable("the agent is not running"))
    }

    /// Runs `work` in a turn of the dispatcher, and waits until it is on disk.
    pub fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, Refusal> {
        self.running()?
            .write_for(self.names_version, work)
            .map_err(|error| match error {
                WriteError::NotNow(why) => {
                    Refusal::try_again(format!("cannot write to inbox.db: {why}"))
                }
                WriteError::Refused(error) => Refusal::new(Kind::Io, error.to_string()),
            })
    }

    /// Writes an entry to the audit log, in a turn of its own.
    pub(crate) fn audit(&self, by: By, target: String) -> Result<(), Refusal> {
        self.write(move |turn| turn.audit(&by, &target, None, None))
    }
}

/// The error for an inbox of an earlier format. A failed migration is the likely cause of a failed
/// start, and `status` has no other way to show it.
fn not_migrated(state_dir: &Path, version: u32) -> Refusal {
    let mut text = format!(
        "{} has format version {version}, and must be migrated to version {} before it can be read. Start the agent, or run \
         `sudo onceward check`",
        inbox::path(state_dir).display(),
        INBOX.migrations.latest()
    );
    if let Some(failure) = own_files::last_failure(state_dir) {
        text += &format!(".\nThe agent's last start failed: {}", failure.why);
    }
    Refusal::new(Kind::Conflict, text)
}
