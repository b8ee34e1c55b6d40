//! Builds, starts and stops the agent's components.

mod relays;
mod shared;

use std::path::Path;
use std::sync::Arc;
use std::thread::JoinHandle;

use crossbeam_channel::{Sender, bounded, unbounded};

use self::relays::Relays;
use crate::adapters;
use crate::config::Settings;
use crate::engine::dispatcher::{Dispatcher, Event, Rules, ToDispatcher, Workers};
use crate::engine::relay::{self, Intake};
use crate::engine::worker::{Fetcher, Worker};
use crate::policy::Policy;
use crate::service::alert::Alerts;
use crate::service::event_webhook::{Endpoint, EventWebhook};
use crate::service::maintenance::{Maintenance, OwnFiles};
use crate::service::problems::Recorder;
use crate::store::db::migrate::OUTBOX;
use crate::store::db::pool::Pool;
use crate::store::db::{self, DbError, Use};
use crate::store::inbox::recovery::moving::Retirement;
use crate::store::inbox::{self, Inbox, SourceKind, Witness};
use crate::store::lock::{Lock, LockError};
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::shared::ReportExchange;
use crate::store::outbox::sqlite;
use crate::store::outbox::waker::Wakers;

/// A running agent.
pub struct Agent {
    to_dispatcher: ToDispatcher,
    dispatcher: JoinHandle<()>,
    workers: Vec<JoinHandle<()>>,
    relays: JoinHandle<()>,
    maintenance: JoinHandle<()>,
    /// Dropping it stops the relays and the maintenance thread.
    relays_run: Sender<()>,
    /// None in a command that sends nothing.
    alerts: Option<Alerts>,
    event_webhook: Option<EventWebhook>,
    settings: Settings,
    readers: Pool,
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

impl Agent {
    /// Starts all threads. Without `sends` there are no workers: messages are ingested but not sent.
    pub fn start(settings: &Settings, sends: bool) -> Result<Self, StartError> {
        if sends && !settings.with_secrets {
            return Err(StartError::Settings("the settings were loaded without their secrets".into()));
        }
        let exchange = Arc::new(
            ReportExchange::new(settings)
                .map_err(|error| StartError::Settings(format!("[[source]] {error}")))?,
        );
        let state_dir = &settings.agent.state_dir;
        let lock = Lock::take(state_dir)?;
        let mut inbox = open_and_migrate(state_dir)?;
        if inbox.is_retired()? {
            return Err(StartError::Settings(Retirement::EXPLANATION.into()));
        }
        inbox.compare_with(Witness::open(state_dir)?)?;
        if sends {
            suspend_drifted_sources(&inbox, state_dir)?;
            shared::prepare(&mut inbox, settings)?;
        }
        let readers = Pool::new(&inbox::path(state_dir));
        readers.get()?; // from now on it notices a replaced file
        let files = OwnFiles::new(state_dir);
        if let Err(error) = files.erase_inherited(&mut inbox) {
            log::warn!(
                "text that release 0.1.0 deleted is not erased yet: {error}. Run `onceward purge` once that is fixed"
            );
        }
        let policy = Arc::new(Policy::new(settings));
        let opt_outs = Arc::new(OptOutList::new(&sqlite::own_path(state_dir)));
        opt_outs.head()?;
        let mut to_workers = Vec::new();
        let mut jobs = Vec::new();
        let mut fetchers = Vec::new();
        let mut vendors = Vec::new();
        for destination in &settings.destinations {
            let queries = adapters::build(destination).map_err(|why| {
                StartError::Settings(format!("[[destination]] {}: {why}", destination.name))
            })?;
            fetchers.push(Arc::new(Fetcher::with_queries(destination, queries.clone(), exchange.clone())));
            let vendor: Arc<dyn adapters::Vendor> = queries;
            let (sender, receiver) = unbounded();
            to_workers.push(Workers { vendor: vendor.clone(), jobs: Some(sender) });
            vendors.push((destination.name.clone(), vendor));
            jobs.push(receiver);
        }
        let wakers = Wakers::default();
        let rules =
            Rules { policy: policy.clone(), opt_outs: opt_outs.clone(), retry: settings.retry.clone() };
        let (dispatcher, to_dispatcher) =
            Dispatcher::start(inbox, settings, rules, to_workers, sends, wakers.clone())?;
        let event_webhook = if sends { start_event_webhook(settings, &to_dispatcher)? } else { None };
        let mut workers = Vec::new();
        for (at, destination) in settings.destinations.iter().enumerate().filter(|_| sends) {
            for _ in 0..destination.threads {
                let worker = Worker {
                    destination: at,
                    vendor: vendors[at].1.clone(),
                    jobs: jobs[at].clone(),
                    dispatcher: to_dispatcher.clone(),
                    policy: policy.clone(),
                    opt_outs: opt_outs.clone(),
                    reports: fetchers[at].clone(),
                };
                workers.push(spawn(&destination.name, || worker.run())?);
            }
        }
        let context = relay::RelayContext {
            intake: Intake { routes: settings.routes.clone(), vendors, policy, opt_outs },
            dispatcher: to_dispatcher.clone(),
            state_dir: state_dir.clone(),
            wiped_after: settings.retention.bodies,
            poll: settings.relay.poll,
            enough: settings.destinations.iter().map(|one| (one.name.clone(), one.soon())).collect(),
        };
        let relays = Relays::new(settings, context, wakers)?;
        let (gate, outbox_files) = (to_dispatcher.requests.clone(), relays.files());
        let (relays_run, stop_relays) = bounded(0);
        let (maintenance, stop) = (Maintenance::new(files, to_dispatcher.clone())?, stop_relays.clone());
        let maintenance = spawn("maintenance", move || maintenance.run(&stop))?;
        let relays = spawn("relays", move || relays.run(&stop_relays))?;
        let dispatcher = spawn("dispatcher", move || {
            gate.wait_for_first_reports(&outbox_files);
            dispatcher.run();
        })?;
        let alerts = sends
            .then(|| Alerts::start(settings, &to_dispatcher))
            .transpose()
            .map_err(StartError::Settings)?;
        Ok(Self {
            to_dispatcher,
            dispatcher,
            workers,
            relays,
            maintenance,
            relays_run,
            alerts,
            event_webhook,
            settings: settings.clone(),
            readers,
            _lock: lock,
        })
    }

    /// The dispatcher's handle.
    pub fn dispatcher(&self) -> &ToDispatcher {
        &self.to_dispatcher
    }

    /// Whether the dispatcher has crashed, which leaves the agent unusable.
    pub fn has_died(&self) -> bool {
        self.dispatcher.is_finished()
    }

    /// Starts no new requests, waits for those in flight, and records their outcomes.
    pub fn stop(mut self) {
        self.alerts.iter_mut().for_each(Alerts::stop);
        self.to_dispatcher.send(Event::Stop);
        self.workers.into_iter().for_each(|worker| drop(worker.join()));
        // Commits the last outcomes before the relays' final write-back.
        let _ = self.to_dispatcher.write(|_| Ok(()));
        drop(self.relays_run);
        let _ = self.relays.join();
        let _ = self.maintenance.join();
        drop(self.alerts);
        if let Some(webhook) = self.event_webhook {
            webhook.stop();
        }
        if let Err(error) = Recorder::record_stop(&self.settings, &self.readers, &self.to_dispatcher) {
            log::debug!("v_problem is not up to date: {error}");
        }
        drop(self.readers); // the dispatcher's connection must close last, to checkpoint the WAL
        self.to_dispatcher.feed.close();
        self.to_dispatcher.send(Event::End);
        let _ = self.dispatcher.join();
    }
}

fn start_event_webhook(
    settings: &Settings,
    dispatcher: &ToDispatcher,
) -> Result<Option<EventWebhook>, StartError> {
    let Some(webhook) = &settings.events.webhook else { return Ok(None) };
    let endpoint = Endpoint::new(webhook).map_err(|why| StartError::Settings(format!("[events]: {why}")))?;
    let inbox = Inbox::open_reader(&inbox::path(&settings.agent.state_dir))?;
    Ok(Some(EventWebhook::start(endpoint, inbox, dispatcher.clone())?))
}

/// Migrates `inbox.db` and `outbox.db`, or neither if one is too new.
fn open_and_migrate(state_dir: &Path) -> Result<Inbox, StartError> {
    let outbox_path = sqlite::own_path(state_dir);
    let mut outbox = OUTBOX.open(&outbox_path, Use::Application)?;
    let inbox =
        Inbox::open(&inbox::path(state_dir)).inspect_err(|_| db::skip_checkpoint_on_close(&outbox))?;
    // The relay repeats this and reports errors. Litestream starts after us, and makes a full copy if it finds the WAL truncated.
    let _ = db::wal::try_make_durable(&mut outbox);
    match OUTBOX.migrate(&mut outbox, &outbox_path) {
        // The relay works with every version, so a producer's long transaction need not keep the agent down.
        Err(error @ DbError::Locked { .. }) => {
            log::warn!("{error}. It is migrated when the lock is released")
        }
        migrated => drop(migrated?),
    }
    Ok(inbox)
}

/// The dispatcher would otherwise send queued messages before a relay has seen the drift. Shared outboxes wait for their relay anyway.
fn suspend_drifted_sources(inbox: &Inbox, state_dir: &Path) -> Result<(), DbError> {
    let has_drifted = |path: &str| {
        SourceKind::of(path) == SourceKind::File
            && sqlite::drift::inspect(&state_dir.join(path))
                .is_ok_and(|drift| drift.stops_sending() || drift.was_repaired)
    };
    inbox.suspend_drifted(has_drifted).map_err(|error| DbError::new(inbox.path(), error))
}

fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> std::io::Result<JoinHandle<()>> {
    std::thread::Builder::new().name(name.chars().take(15).collect()).spawn(work)
}
