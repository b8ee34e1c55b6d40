//! Applies new settings to a running agent. The lock, the dispatcher, the relays and the listeners
//! stay; workers and alerts are replaced.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::Receiver;
use rusqlite::Connection;

use super::StartError;
use super::parts::Parts;
use crate::base::channel;
use crate::base::current::Current;
use crate::base::health::Thread;
use crate::config::{Settings, SettingsError};
use crate::engine::dispatcher::{Reload, ToDispatcher};
use crate::engine::relay::RelayContext;
use crate::model::condition::DestinationCondition;
use crate::service::alert::Alerts;
use crate::service::event_webhook::{Endpoint, EventWebhook};
use crate::service::last_start;
use crate::store::db::pool::Pool;
use crate::store::inbox::{self, Inbox};

const REREAD_SECRETS_EVERY: Duration = Duration::from_secs(5);

/// The threads that depend on the settings.
pub(super) struct Services {
    pub(super) settings: Arc<Settings>,
    pub(super) workers: Vec<JoinHandle<()>>,
    /// None in a command that sends nothing.
    pub(super) alerts: Option<Alerts>,
    pub(super) event_webhook: Option<EventWebhook>,
}

impl Services {
    /// Starts, redirects or stops the event webhook. One that stays keeps its thread, so that it
    /// repeats no event.
    pub(super) fn set_event_endpoint(
        &mut self,
        endpoint: Option<Endpoint>,
        dispatcher: &ToDispatcher,
    ) -> Result<(), StartError> {
        match (endpoint, &self.event_webhook) {
            (Some(endpoint), Some(webhook)) => webhook.endpoint.set(Arc::new(endpoint)),
            (Some(endpoint), None) => {
                let inbox = Inbox::open_reader(&inbox::path(&self.settings.agent.state_dir))?;
                self.event_webhook =
                    Some(EventWebhook::start(endpoint, inbox, dispatcher.clone())?);
            }
            (None, _) => self
                .event_webhook
                .take()
                .into_iter()
                .for_each(EventWebhook::stop),
        }
        Ok(())
    }
}

/// The handle through which a running agent is reloaded.
#[derive(Clone)]
pub(crate) struct Reloader {
    pub(super) dispatcher: ToDispatcher,
    pub(super) relay_context: Current<RelayContext>,
    /// Locked during a reload, so that only one runs at a time.
    pub(super) services: Arc<Mutex<Services>>,
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ReloadError {
    /// The old settings stay in force, as in the next two cases.
    #[error(transparent)]
    Invalid(#[from] SettingsError),
    #[error("{0}")]
    Unusable(String),
    #[error("{0}")]
    NotNow(String),
    /// The new settings are in force, but a background thread could not be started.
    #[error("{0}")]
    Incomplete(StartError),
}

impl Reloader {
    pub(super) fn services(&self) -> MutexGuard<'_, Services> {
        self.services.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads the settings file and all secrets, and applies them. Returns the changed keys that
    /// need a restart.
    pub(crate) fn reload(&self) -> Result<Vec<&'static str>, ReloadError> {
        let mut services = self.services();
        let running = services.settings.clone();
        let result = Settings::load_with_secrets(&running.file_as_named)
            .map_err(ReloadError::from)
            .and_then(|mut settings| {
                let need_restart = settings.keep_fixed_keys_of(&running);
                self.apply(&mut services, settings).map(|()| need_restart)
            });
        match &result {
            Err(ReloadError::Invalid(error)) => self
                .dispatcher
                .reloads
                .set_settings_error(Some(error.outline())),
            Err(ReloadError::Unusable(why)) => self
                .dispatcher
                .reloads
                .set_settings_error(Some(why.clone())),
            Err(ReloadError::NotNow(_)) => {}
            Ok(_) | Err(ReloadError::Incomplete(_)) => {
                self.dispatcher.reloads.set_settings_error(None);
                last_start::record_success(&services.settings);
            }
        }
        result
    }

    /// Applies the secrets of closed destinations if they have changed, as after a password was
    /// corrected.
    pub(crate) fn reread_secrets(&self, inbox: &Connection) {
        let rows = inbox::destinations(inbox).unwrap_or_default().into_iter();
        let closed: Vec<String> = rows
            .filter(|row| row.condition() == Some(DestinationCondition::Closed))
            .map(|row| row.name)
            .collect();
        if closed.is_empty() {
            return;
        }
        let mut services = self.services();
        if let Some(settings) = services.settings.with_current_secrets(&closed) {
            match self.apply(&mut services, settings) {
                Ok(()) => {
                    log::info!("a secret of a closed destination has changed, and is now in use")
                }
                Err(error) => log::debug!("a changed secret is not in use yet: {error}"),
            }
        }
    }

    /// Runs until the sender of `stop` is dropped.
    pub(super) fn watch_secrets(&self, readers: &Pool, stop: &Receiver<()>) {
        while !channel::stops_within(stop, REREAD_SECRETS_EVERY) {
            self.dispatcher.health.guard(Thread::Maintenance, || {
                readers.get().map(|inbox| self.reread_secrets(&inbox))
            });
        }
    }

    fn apply(&self, services: &mut Services, settings: Settings) -> Result<(), ReloadError> {
        let settings = Arc::new(settings);
        let dispatcher = &self.dispatcher;
        let parts = Parts::new(&settings, true).map_err(ReloadError::Unusable)?;
        let opt_outs = self.relay_context.get().intake.opt_outs.clone();
        let mut workers = Vec::new();
        parts
            .start_workers(dispatcher, &opt_outs, &mut workers)
            .map_err(|error| ReloadError::NotNow(error.to_string()))?;
        let current = self.relay_context.clone();
        let context = parts.relay_context(dispatcher, &opt_outs);
        let on_switch = Box::new(move || current.set(context));
        let reload = Reload {
            settings: settings.clone(),
            policy: parts.policy,
            workers: parts.queues,
            on_switch,
        };
        dispatcher
            .reload(reload)
            .map_err(|why| ReloadError::NotNow(why.to_string()))?;

        services.settings = settings;
        std::mem::replace(&mut services.workers, workers)
            .into_iter()
            .for_each(|worker| drop(worker.join()));
        // Waits for the turn that records the new settings, which the alerts and the event webhook
        // read.
        let _ = dispatcher.write(|_| Ok(()));
        services.alerts = None; // first, so that the new threads load the final history
        let alerts = Alerts::start(&services.settings, dispatcher).map_err(StartError::Settings);
        let webhook = services.set_event_endpoint(parts.endpoint, dispatcher);
        services.alerts = Some(alerts.map_err(ReloadError::Incomplete)?);
        webhook.map_err(ReloadError::Incomplete)
    }
}
