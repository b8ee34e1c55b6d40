//! The threads that depend on the settings, and that a reload therefore replaces or redirects.

use std::sync::Arc;
use std::thread::JoinHandle;

use super::StartError;
use crate::adapters::running::Running;
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::service::alert::{Alerts, Delays};
use crate::service::event_webhook::{Endpoint, EventWebhook};
use crate::store::inbox::{self, Inbox};

/// The settings in force, and the threads that were started from them.
pub(super) struct Services {
    pub(super) settings: Arc<Settings>,
    pub(super) workers: Vec<JoinHandle<()>>,
    /// The adapters of those workers.
    pub(super) adapters: Running,
    /// `None` in a command that sends nothing.
    pub(super) alerts: Option<Alerts>,
    pub(super) event_webhook: Option<EventWebhook>,
}

impl Services {
    /// Creates the set without any thread.
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            settings: Arc::new(settings.clone()),
            workers: Vec::new(),
            adapters: Running::default(),
            alerts: None,
            event_webhook: None,
        }
    }

    /// Starts the alerts, in place of any that are running.
    pub(super) fn start_alerts(&mut self, dispatcher: &ToDispatcher) -> Result<(), StartError> {
        // The old threads end first, so that the new ones load the final history.
        let delays = match self.alerts.take() {
            Some(mut old) => old.finish(),
            None => Delays::default(),
        };

        let alerts = Alerts::start(self.settings.clone(), dispatcher, delays);
        self.alerts = Some(alerts.map_err(StartError::Settings)?);
        Ok(())
    }

    /// Starts, redirects or stops the event webhook. One that stays keeps its thread, so that it
    /// repeats no event.
    pub(super) fn set_event_endpoint(
        &mut self,
        endpoint: Option<Endpoint>,
        dispatcher: &ToDispatcher,
    ) -> Result<(), StartError> {
        let Some(endpoint) = endpoint else {
            if let Some(webhook) = self.event_webhook.take() {
                webhook.stop();
            }
            return Ok(());
        };

        if let Some(webhook) = &self.event_webhook {
            webhook.endpoint.set(Arc::new(endpoint));
            return Ok(());
        }

        let inbox = Inbox::open_reader(&inbox::path(&self.settings.agent.state_dir))?;
        self.event_webhook = Some(EventWebhook::start(endpoint, inbox, dispatcher.clone())?);
        Ok(())
    }
}
