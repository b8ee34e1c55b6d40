//! Builds, starts, reloads and stops the agent's components.
//!
//! | Thread | How many | Started by |
//! |---|---|---|
//! | dispatcher, the only writer of `inbox.db` | one | [`Agent::start`] |
//! | relay | one per outbox | `relays.rs` |
//! | worker | `threads` per destination | `parts.rs` |
//! | maintenance, secrets, alerts, event webhook | in the background | [`Agent::start`] |
//!
//! While the agent is stopped, a command that changes data starts an agent of its own: it locks the
//! state directory, and runs the relays and the dispatcher without workers.
//!
//! # Invariants
//!
//! - **The state directory is locked before a database is opened, and until the last thread has
//!   ended.** So two dispatchers never claim from one inbox.
//! - **Whatever forbids sending is recorded before the first turn:** that the state is a copy or
//!   was restored, that an outbox has drifted, or that a reachable shared outbox pauses all
//!   servers.
//! - **A stop follows the path of a message.** The workers finish their requests, the dispatcher
//!   commits the outcomes, the relays write them back, and the dispatcher ends last.

mod parts;
mod relays;
mod reload;
mod services;
mod shared;
pub(crate) mod source_names;

use std::path::Path;
use std::sync::Arc;
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, Sender, bounded};

use self::parts::Parts;
use self::relays::Relays;
pub(crate) use self::reload::{ReloadError, Reloader};
use self::services::Services;
use crate::base::clock;
use crate::base::current::{Current, SharedCell};
use crate::config::{DestinationSettings, Settings};
use crate::engine::dispatcher::{Dispatcher, Event, Rules, ToDispatcher};
use crate::net::client::date::server_of;
use crate::policy::Policy;
use crate::service::maintenance::{Maintenance, OwnFiles};
use crate::service::problems::Recorder;
use crate::store::db::guard::{Guard, Writers};
use crate::store::db::migrate::OUTBOX;
use crate::store::db::pool::Pool;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::recovery::moving::Retirement;
use crate::store::inbox::{self, Inbox, SourceKind, Witness};
use crate::store::lock::{Lock, LockError};
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::sqlite;
use crate::store::outbox::waker::Wakers;

/// A running agent. Dropping it stops it, as [`Agent::stop`] does.
pub struct Agent {
    to_dispatcher: ToDispatcher,
    dispatcher: Option<JoinHandle<()>>,
    /// The threads for relays, maintenance and secrets.
    background: Vec<JoinHandle<()>>,
    /// Dropping it stops the `background` threads.
    background_runs: Option<Sender<()>>,
    reloader: Reloader,
    /// Read-only connections to `inbox.db`. `None` once the stop has closed them.
    readers: Option<Arc<Pool>>,
    guards: Vec<Arc<Guard>>,
    /// Declared last, so that it is released last.
    _lock: Lock,
}

/// Why an agent cannot start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// Another agent or a command has locked the state directory.
    #[error(transparent)]
    Lock(#[from] LockError),
    /// A database cannot be used.
    #[error(transparent)]
    Db(#[from] crate::store::db::DbError),
    /// The settings or the state directory do not allow a start.
    #[error("{0}")]
    Settings(String),
    /// An operating system error.
    #[error("{0}")]
    Io(#[from] std::io::Error),
}

/// What an agent is started for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mode {
    Send,
    /// For a command: no workers, alerts or event webhook.
    IngestOnly,
}

impl Agent {
    /// Starts all threads. Without `sends` there are no workers: messages are ingested but not
    /// sent.
    pub fn start(settings: &Settings, sends: bool) -> Result<Self, StartError> {
        if sends && !settings.with_secrets {
            return Err(StartError::Settings(
                "the settings were loaded without their secrets".into(),
            ));
        }
        let mode = if sends { Mode::Send } else { Mode::IngestOnly };
        let mut parts = Parts::new(settings, mode).map_err(StartError::Settings)?;

        let state_dir = &settings.agent.state_dir;
        let lock = Lock::take(state_dir)?;
        let mut inbox = open_and_migrate(state_dir)?;
        let settings = &source_names::admit(settings, mode)?;
        parts.policy = Arc::new(Policy::new(settings));
        check_right_to_send(&mut inbox, settings, mode)?;

        let guards = vec![
            Guard::start(&inbox::path(state_dir), Writers::Agent)?,
            Guard::start(&sqlite::own_path(state_dir), Writers::Applications)?,
        ];
        let readers = Arc::new(Pool::new(&inbox::path(state_dir)));
        readers.get()?; // from now on it notices a replaced file

        let files = OwnFiles::new(state_dir);
        erase_inherited_text(&files, &mut inbox);

        let opt_outs = Arc::new(OptOutList::new(&sqlite::own_path(state_dir)));
        opt_outs.head()?; // likewise notices a replaced file from now on

        let wakers = Wakers::default();
        let rules = Rules {
            policy: parts.policy.clone(),
            opt_outs,
        };
        let queues = std::mem::take(&mut parts.queues);
        let (dispatcher, to_dispatcher) =
            Dispatcher::start(inbox, settings, rules, queues, sends, wakers.clone())?;
        forget_former_servers(settings);

        let relay_context = Current::new(parts.relay_context(&to_dispatcher));
        let relays = Relays::new(settings, relay_context.clone(), wakers)?;
        let maintenance = Maintenance::new(files, settings, to_dispatcher.clone())?;
        let reloader = Reloader {
            dispatcher: to_dispatcher.clone(),
            relay_context,
            services: SharedCell::new(Services::new(settings)),
        };

        // The agent owns each thread from its start, so an error below stops them all before the
        // lock is released.
        let (background_runs, stop) = bounded(0);
        let mut agent = Self {
            dispatcher: Some(spawn_dispatcher(dispatcher, &to_dispatcher, &relays)?),
            to_dispatcher,
            background: Vec::new(),
            background_runs: Some(background_runs),
            reloader,
            readers: Some(readers),
            guards,
            _lock: lock,
        };

        if sends {
            agent.start_services(parts, stop.clone())?;
        }
        let stop_relays = stop.clone();
        let thread = spawn("maintenance", move || maintenance.run(&stop))?;
        agent.background.push(thread);
        if !settings.forbids_sending {
            let thread = spawn("relays", move || relays.run(&stop_relays))?;
            agent.background.push(thread);
        }
        if sends {
            let mut services = agent.reloader.services.lock();
            services.start_alerts(&agent.to_dispatcher)?;
        }
        Ok(agent)
    }

    /// Starts the workers, the event webhook, and the thread that watches the secrets.
    fn start_services(&mut self, mut parts: Parts, stop: Receiver<()>) -> Result<(), StartError> {
        let mut services = self.reloader.services.lock();
        parts.start_workers(&self.to_dispatcher, &mut services.workers)?;
        services.set_event_endpoint(parts.endpoint.take(), &self.to_dispatcher)?;
        services.adapters = parts.adapters;

        if let Some(readers) = self.readers.clone() {
            let reloader = self.reloader.clone();
            let thread = spawn("secrets", move || reloader.watch_secrets(&readers, &stop))?;
            self.background.push(thread);
        }
        Ok(())
    }

    pub(crate) fn reloader(&self) -> &Reloader {
        &self.reloader
    }

    /// The dispatcher's handle.
    pub fn dispatcher(&self) -> &ToDispatcher {
        &self.to_dispatcher
    }

    /// Whether the dispatcher has crashed, which leaves the agent unusable.
    pub fn has_died(&self) -> bool {
        self.dispatcher.as_ref().is_none_or(JoinHandle::is_finished)
    }

    /// Starts no new requests, waits for those in flight, and records their outcomes.
    pub fn stop(self) {
        drop(self);
    }
}

impl Drop for Agent {
    fn drop(&mut self) {
        // From here on every reload is refused, so the lock below is soon free.
        self.to_dispatcher.send(Event::Stop);
        let mut services = self.reloader.services.lock();
        let settings = services.settings.clone();
        let workers = std::mem::take(&mut services.workers);
        let mut alerts = services.alerts.take();
        let event_webhook = services.event_webhook.take();
        drop(services);

        if let Some(alerts) = &mut alerts {
            alerts.stop();
        }

        // The last outcomes are committed before the relays' final write-back.
        join_all(workers);
        wait_for_commit(&self.to_dispatcher);
        self.background_runs = None;
        join_all(self.background.drain(..));

        drop(alerts);
        if let Some(webhook) = event_webhook {
            webhook.stop();
        }
        if let Some(readers) = &self.readers
            && let Err(error) = Recorder::record_stop(&settings, readers, &self.to_dispatcher)
        {
            log::debug!("v_problem is not up to date: {error}");
        }

        // The dispatcher's connection must close last, to checkpoint the WAL. Only a guard that
        // must prevent the checkpoint stays open.
        self.guards.retain(|guard| guard.must_close_last());
        self.readers = None;

        self.to_dispatcher.feed.close();
        self.to_dispatcher.send(Event::End);
        if let Some(dispatcher) = self.dispatcher.take() {
            let _ = dispatcher.join();
        }
    }
}

/// Migrates `inbox.db` and `outbox.db`, or neither if one is too new.
fn open_and_migrate(state_dir: &Path) -> Result<Inbox, StartError> {
    let outbox_path = sqlite::own_path(state_dir);
    let mut outbox = OUTBOX.open(&outbox_path, Use::Application)?;
    let inbox = Inbox::open(&inbox::path(state_dir))
        .inspect_err(|_| db::skip_checkpoint_on_close(&outbox))?;

    // The relay repeats this and reports errors. Litestream starts after us, and makes a full copy
    // if it finds the WAL truncated.
    let _ = db::wal::try_make_durable(&mut outbox);

    match OUTBOX.migrate(&mut outbox, &outbox_path) {
        Ok(_) => {}
        // The relay works with every version, so a producer's long transaction need not keep the
        // agent down.
        Err(error @ DbError::Locked { .. }) => {
            log::warn!("{error}. It is migrated when the lock is released")
        }
        Err(error) => return Err(error.into()),
    }

    sqlite::rescue::merge(&mut outbox, &outbox_path)?;
    Ok(inbox)
}

/// Refuses a retired state directory, and records in the inbox whatever else forbids sending.
fn check_right_to_send(
    inbox: &mut Inbox,
    settings: &Settings,
    mode: Mode,
) -> Result<(), StartError> {
    if inbox.is_retired()? {
        return Err(StartError::Settings(Retirement::EXPLANATION.into()));
    }

    // A copied or restored inbox may lack sends that have happened, so it waits for `adopt`.
    let state_dir = &settings.agent.state_dir;
    inbox.compare_with(Witness::open(state_dir)?)?;

    if mode == Mode::Send {
        suspend_drifted_sources(inbox, state_dir)?;
        shared::prepare(inbox, settings)?;
    }
    Ok(())
}

/// Suspends the sources whose files have drifted, or were just repaired. The dispatcher would
/// otherwise send queued messages before a relay has seen the drift. Shared outboxes wait for their
/// relay anyway.
fn suspend_drifted_sources(inbox: &Inbox, state_dir: &Path) -> Result<(), DbError> {
    let has_drifted = |path: &str| {
        SourceKind::of(path) == SourceKind::File
            && sqlite::drift::inspect(&state_dir.join(path))
                .is_ok_and(|drift| drift.stops_sending() || drift.was_repaired)
    };

    inbox
        .suspend_drifted(has_drifted)
        .map_err(|error| DbError::new(inbox.path(), error))
}

/// Drops what servers that are no longer in the settings have said about the clock. Without the
/// secrets, the receivers of alerts are unknown, so they warn again only after further responses.
fn forget_former_servers(settings: &Settings) {
    let destinations = settings.destinations.iter();
    let destinations = Vec::from_iter(destinations.flat_map(DestinationSettings::servers));

    let alerts = settings
        .alert
        .webhook
        .iter()
        .chain(&settings.alert.heartbeat);
    let mut hooks = Vec::from_iter(alerts.filter_map(|url| server_of(url.reveal())));
    if let Some(events) = &settings.events.webhook {
        hooks.extend(server_of(&events.url));
    }

    clock::keep_witnesses(&destinations, &hooks);
}

/// Erases the text that release 0.1.0 has left in free pages. A failure does not prevent the start.
fn erase_inherited_text(files: &OwnFiles, inbox: &mut Inbox) {
    if let Err(error) = files.erase_inherited(inbox) {
        log::warn!(
            "text that release 0.1.0 deleted is not erased yet: {error}. Run `onceward purge` once that is fixed"
        );
    }
}

/// Starts the dispatcher's thread. Before its first turn, it waits briefly for the relays to report
/// whether messages were cancelled or rescheduled while the agent was down.
fn spawn_dispatcher(
    dispatcher: Dispatcher,
    to_dispatcher: &ToDispatcher,
    relays: &Relays,
) -> std::io::Result<JoinHandle<()>> {
    let gate = to_dispatcher.requests.clone();
    let outbox_files = relays.files();

    spawn("dispatcher", move || {
        gate.wait_for_first_reports(&outbox_files);
        dispatcher.run();
    })
}

/// Waits for the dispatcher's next turn, which also commits every event that it has received.
fn wait_for_commit(dispatcher: &ToDispatcher) {
    let _ = dispatcher.write(|_| Ok(()));
}

/// Waits for the threads to end, and ignores their panics.
fn join_all(threads: impl IntoIterator<Item = JoinHandle<()>>) {
    for thread in threads {
        let _ = thread.join();
    }
}

/// Starts a thread, with its name cut to the length that Linux shows.
fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> std::io::Result<JoinHandle<()>> {
    std::thread::Builder::new()
        .name(name.chars().take(15).collect())
        .spawn(work)
}
