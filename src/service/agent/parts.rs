//! Builds all that depends on the settings and can fail, before a start or a reload changes
//! anything.

use std::sync::Arc;
use std::thread::JoinHandle;

use crossbeam_channel::{Receiver, unbounded};

use super::{StartError, spawn};
use crate::adapters::{self, Vendor};
use crate::config::Settings;
use crate::engine::dispatcher::{Job, ToDispatcher, Workers};
use crate::engine::relay::{Intake, RelayContext};
use crate::engine::worker::{Fetcher, Worker};
use crate::policy::Policy;
use crate::service::alert::Alerts;
use crate::service::event_webhook::Endpoint;
use crate::store::outbox::opt_outs::OptOutList;
use crate::store::outbox::shared::ReportExchange;

pub(super) struct Parts {
    pub(super) policy: Arc<Policy>,
    /// For the dispatcher: each destination's adapter and job queue.
    pub(super) queues: Vec<Workers>,
    /// `None` without an event webhook, or in a command that sends nothing.
    pub(super) endpoint: Option<Endpoint>,
    destinations: Vec<DestinationParts>,
}

struct DestinationParts {
    vendor: Arc<dyn Vendor>,
    fetcher: Arc<Fetcher>,
    jobs: Receiver<Job>,
}

impl Parts {
    /// Opens no connection. An error means that the settings cannot be used.
    pub(super) fn new(settings: &Settings, sends: bool) -> Result<Self, String> {
        let exchange =
            Arc::new(ReportExchange::new(settings).map_err(|error| format!("[[source]] {error}"))?);
        let mut queues = Vec::new();
        let mut destinations = Vec::new();
        for destination in &settings.destinations {
            let queries = adapters::build(destination)
                .map_err(|why| format!("[[destination]] {}: {why}", destination.name))?;
            let fetcher = Arc::new(Fetcher::with_queries(
                destination,
                queries.clone(),
                exchange.clone(),
            ));
            let (sender, jobs) = unbounded();
            queues.push(Workers {
                vendor: queries.clone(),
                jobs: Some(sender),
            });
            destinations.push(DestinationParts {
                vendor: queries,
                fetcher,
                jobs,
            });
        }
        if sends {
            Alerts::validate(&settings.alert)?;
        }
        let webhook = settings.events.webhook.as_ref().filter(|_| sends);
        let endpoint = webhook
            .map(Endpoint::new)
            .transpose()
            .map_err(|why| format!("[events]: {why}"))?;
        Ok(Self {
            policy: Arc::new(Policy::new(settings)),
            queues,
            endpoint,
            destinations,
        })
    }

    /// The workers run until their queue is dropped. Those that have started are in `threads` even
    /// after an error.
    pub(super) fn start_workers(
        &self,
        dispatcher: &ToDispatcher,
        opt_outs: &Arc<OptOutList>,
        threads: &mut Vec<JoinHandle<()>>,
    ) -> Result<(), StartError> {
        for (at, (settings, parts)) in self
            .policy
            .settings()
            .destinations
            .iter()
            .zip(&self.destinations)
            .enumerate()
        {
            for _ in 0..settings.threads {
                let worker = Worker {
                    destination: at,
                    vendor: parts.vendor.clone(),
                    jobs: parts.jobs.clone(),
                    dispatcher: dispatcher.clone(),
                    policy: self.policy.clone(),
                    opt_outs: opt_outs.clone(),
                    reports: parts.fetcher.clone(),
                };
                threads.push(spawn(&settings.name, || worker.run())?);
            }
        }
        Ok(())
    }

    pub(super) fn relay_context(
        &self,
        dispatcher: &ToDispatcher,
        opt_outs: &Arc<OptOutList>,
    ) -> Arc<RelayContext> {
        let settings = self.policy.settings();
        let named = settings.destinations.iter().zip(&self.destinations);
        let vendors = named
            .map(|(settings, parts)| (settings.name.clone(), parts.vendor.clone()))
            .collect();
        Arc::new(RelayContext {
            intake: Intake {
                routes: settings.routes.clone(),
                vendors,
                policy: self.policy.clone(),
                opt_outs: opt_outs.clone(),
            },
            dispatcher: dispatcher.clone(),
            state_dir: settings.agent.state_dir.clone(),
            wiped_after: settings.retention.bodies,
            poll: settings.relay.poll,
            enough: settings
                .destinations
                .iter()
                .map(|one| (one.name.clone(), one.soon()))
                .collect(),
        })
    }
}
