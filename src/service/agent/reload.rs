//! Applies new settings to a running agent. The lock, the dispatcher, the relays and the listeners
//! stay; workers and alerts are replaced.
//!
//! A reload first builds the new parts and starts their workers, which get no job yet. Up to here,
//! a failure changes nothing. The dispatcher then switches between two turns, with every old worker
//! idle (`src/engine/dispatcher/reload.rs`). Last, the alerts and the event webhook follow.

use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::Receiver;
use rusqlite::Connection;

use super::parts::Parts;
use super::services::Services;
use super::{Mode, StartError, forget_former_servers, join_all, wait_for_commit};
use crate::adapters::running::Running;
use crate::base::channel;
use crate::base::current::{Current, SharedCell};
use crate::base::health::Thread;
use crate::config::{Settings, SettingsError};
use crate::engine::dispatcher::{Reload, ToDispatcher};
use crate::engine::relay::RelayContext;
use crate::model::condition::DestinationCondition;
use crate::service::last_start;
use crate::store::db::pool::Pool;
use crate::store::inbox;

const REREAD_SECRETS_EVERY: Duration = Duration::from_secs(5);

/// The handle through which a running agent is reloaded.
#[derive(Clone)]
pub(crate) struct Reloader {
    pub(super) dispatcher: ToDispatcher,
    pub(super) relay_context: Current<RelayContext>,
    /// Locked during a reload, so that only one runs at a time.
    pub(super) services: SharedCell<Services>,
}

/// Why a reload has failed. Except after [`Self::Incomplete`], the old settings stay in force.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReloadError {
    /// The settings file or a secret is invalid.
    #[error(transparent)]
    Invalid(#[from] SettingsError),
    /// A component cannot be built from the settings.
    #[error("{0}")]
    Unusable(String),
    /// The agent cannot switch now, for example because it is stopping.
    #[error("{0}")]
    NotNow(String),
    /// The new settings are in force, but a background thread could not be started.
    #[error("{0}")]
    Incomplete(StartError),
}

impl Reloader {
    /// Runs `work` on the agent's adapters. No reload replaces them meanwhile.
    pub(crate) fn with_adapters<T>(&self, work: impl FnOnce(&Running) -> T) -> T {
        work(&self.services.lock().adapters)
    }

    /// Reads the settings file and all secrets, and applies them. Returns the changed keys that
    /// need a restart.
    pub(crate) fn reload(&self) -> Result<Vec<&'static str>, ReloadError> {
        let mut services = self.services.lock();
        let result = self.load_and_apply(&mut services);

        let reloads = &self.dispatcher.reloads;
        match &result {
            Err(ReloadError::Invalid(error)) => reloads.set_settings_error(Some(error.outline())),
            Err(ReloadError::Unusable(why)) => reloads.set_settings_error(Some(why.clone())),
            Err(ReloadError::NotNow(_)) => {}
            Ok(_) | Err(ReloadError::Incomplete(_)) => {
                reloads.set_settings_error(None);
                last_start::record_success(&services.settings);
            }
        }
        result
    }

    fn load_and_apply(&self, services: &mut Services) -> Result<Vec<&'static str>, ReloadError> {
        let running = services.settings.clone();
        let mut settings = Settings::load_with_secrets(&running.file_as_named)?;
        let need_restart = settings.keep_fixed_keys_of(&running);
        if !settings.has_plausible_place() {
            return Err(ReloadError::Unusable(
                "the new settings need their [agent] region, which only a restart applies. Restart the agent".into(),
            ));
        }

        self.apply(services, settings)?;
        Ok(need_restart)
    }

    /// Applies the secrets of closed destinations if they have changed, as after a password was
    /// corrected.
    pub(crate) fn reread_secrets(&self, inbox: &Connection) {
        let closed: Vec<String> = inbox::destinations(inbox)
            .unwrap_or_default()
            .into_iter()
            .filter(|row| row.condition() == Some(DestinationCondition::Closed))
            .map(|row| row.name)
            .collect();
        if closed.is_empty() {
            return;
        }

        let mut services = self.services.lock();
        let Some(settings) = services.settings.with_current_secrets(&closed) else {
            return;
        };
        match self.apply(&mut services, settings) {
            Ok(()) => log::info!("the secret for a failing destination changed and is now in use"),
            Err(error) => log::debug!("a changed secret is not in use yet: {error}"),
        }
    }

    /// Rereads the secrets regularly, until the sender of `stop` is dropped.
    pub(super) fn watch_secrets(&self, readers: &Pool, stop: &Receiver<()>) {
        while !channel::stops_within(stop, REREAD_SECRETS_EVERY) {
            self.dispatcher.health.guard(Thread::Maintenance, || {
                readers.get().map(|inbox| self.reread_secrets(&inbox))
            });
        }
    }

    /// Switches the agent to these settings.
    fn apply(&self, services: &mut Services, settings: Settings) -> Result<(), ReloadError> {
        let settings = Arc::new(settings);
        let dispatcher = &self.dispatcher;
        let parts = Parts::new(&settings, Mode::Send).map_err(ReloadError::Unusable)?;

        let mut workers = Vec::new();
        parts
            .start_workers(dispatcher, &mut workers)
            .map_err(|error| ReloadError::NotNow(error.to_string()))?;

        let current = self.relay_context.clone();
        let context = parts.relay_context(dispatcher);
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

        // The new settings are in force, and the old workers have lost their queues.
        forget_former_servers(&settings);
        services.settings = settings;
        services.adapters = parts.adapters;
        join_all(std::mem::replace(&mut services.workers, workers));

        // The next turn records the new settings, which the alerts and the event webhook read.
        wait_for_commit(dispatcher);

        // Both are tried even if one fails.
        let alerts = services.start_alerts(dispatcher);
        let webhook = services.set_event_endpoint(parts.endpoint, dispatcher);
        alerts.and(webhook).map_err(ReloadError::Incomplete)
    }
}
