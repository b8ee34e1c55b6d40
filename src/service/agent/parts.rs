//! Builds all that depends on the settings and can fail, before a start or a reload changes
//! anything.

use std::sync::Arc;
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, unbounded};

use super::{Mode, StartError, spawn};
use crate::adapters::running::Running;
use crate::adapters::{self, Vendor};
use crate::config::Settings;
use crate::engine::dispatcher::{Job, ToDispatcher, Workers};
use crate::engine::relay::{Intake, RelayContext};
use crate::engine::worker::{Fetcher, Worker};
use crate::policy::Policy;
use crate::service::alert::Alerts;
use crate::service::event_webhook::Endpoint;
use crate::store::outbox::shared::ReportExchange;

/// The components that one version of the settings defines. No thread runs yet.
pub(super) struct Parts {
    pub(super) policy: Arc<Policy>,
    /// For the dispatcher: each destination's adapter and job queue.
    pub(super) queues: Vec<Workers>,
    /// For commands: the same adapters.
    pub(super) adapters: Running,
    /// `None` without an event webhook, or in a command that sends nothing.
    pub(super) endpoint: Option<Endpoint>,
    /// For the workers, in the order of the settings.
    destinations: Vec<DestinationParts>,
}

/// What the workers of one destination share.
struct DestinationParts {
    vendor: Arc<dyn Vendor>,
    fetcher: Arc<Fetcher>,
    jobs: Receiver<Job>,
}

impl Parts {
    /// Builds the components without opening a connection. An error means that the settings cannot
    /// be used.
    pub(super) fn new(settings: &Settings, mode: Mode) -> Result<Self, String> {
        let exchange =
            ReportExchange::new(settings).map_err(|error| format!("[[source]] {error}"))?;
        let exchange = Arc::new(exchange);

        let mut queues = Vec::new();
        let mut running = Running::default();
        let mut destinations = Vec::new();
        for destination in &settings.destinations {
            let vendor = adapters::build(destination)
                .map_err(|why| format!("[[destination]] {}: {why}", destination.name))?;
            let fetcher = Fetcher::with_queries(destination, vendor.clone(), exchange.clone());
            let (sender, jobs) = unbounded();

            running.add(destination, vendor.clone());
            queues.push(Workers {
                vendor: vendor.clone(),
                jobs: Some(sender),
            });
            destinations.push(DestinationParts {
                vendor,
                fetcher: Arc::new(fetcher),
                jobs,
            });
        }

        let mut endpoint = None;
        if mode == Mode::Send {
            Alerts::validate(&settings.alert)?;
            if let Some(webhook) = &settings.events.webhook {
                endpoint = Some(Endpoint::new(webhook).map_err(|why| format!("[events]: {why}"))?);
            }
        }

        Ok(Self {
            policy: Arc::new(Policy::new(settings)),
            queues,
            adapters: running,
            endpoint,
            destinations,
        })
    }

    /// Starts the workers, which run until their queue is dropped. Those that have started are in
    /// `threads` even after an error.
    pub(super) fn start_workers(
        &self,
        dispatcher: &ToDispatcher,
        threads: &mut Vec<JoinHandle<()>>,
    ) -> Result<(), StartError> {
        let destinations = &self.policy.settings().destinations;

        for (index, (settings, parts)) in destinations.iter().zip(&self.destinations).enumerate() {
            for _ in 0..settings.threads {
                let worker = Worker {
                    destination: index,
                    vendor: parts.vendor.clone(),
                    jobs: parts.jobs.clone(),
                    dispatcher: dispatcher.clone(),
                    policy: self.policy.clone(),
                    reports: parts.fetcher.clone(),
                };
                threads.push(spawn(&settings.name, || worker.run())?);
            }
        }
        Ok(())
    }

    /// What the relays need to ingest rows under these settings.
    pub(super) fn relay_context(&self, dispatcher: &ToDispatcher) -> Arc<RelayContext> {
        let settings = self.policy.settings();
        let vendors = settings
            .destinations
            .iter()
            .zip(&self.destinations)
            .map(|(destination, parts)| (destination.name.clone(), parts.vendor.clone()))
            .collect();
        let enough = settings
            .destinations
            .iter()
            .map(|destination| (destination.name.clone(), destination.soon()))
            .collect();

        Arc::new(RelayContext {
            intake: Intake {
                vendors,
                policy: self.policy.clone(),
            },
            dispatcher: dispatcher.clone(),
            state_dir: settings.agent.state_dir.clone(),
            poll: settings.relay.poll,
            enough,
        })
    }
}
