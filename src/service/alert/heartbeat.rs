//! Calls `[alert] heartbeat` as long as the agent can send messages and deliver alerts, so that a
//! monitor elsewhere notices a dead or cut-off server.

use std::sync::Arc;

use crossbeam_channel::{Receiver, bounded, select};

use super::{POLL_EVERY, hook};
use crate::base::health::Thread;
use crate::base::{channel, clock};
use crate::config::{AlertSettings, Secret, Settings};
use crate::engine::dispatcher::ToDispatcher;
use crate::model::condition::Scope;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::model::reason;
use crate::net::client::{Client, Exchange};
use crate::service::problems::{Survey, hook_names};
use crate::store::db::pool::Pool;
use crate::store::inbox;

/// The hook's name in `inbox.db` and in the list of problems.
pub(super) const NAME: &str = "heartbeat";

/// The external service that receives the heartbeat.
pub(super) struct Monitor {
    client: Client,
    url: Secret,
}

impl Monitor {
    /// The configured monitor, or `None` without a heartbeat in the settings.
    pub(super) fn new(alert: &AlertSettings) -> Result<Option<Self>, String> {
        let Some(url) = &alert.heartbeat else {
            return Ok(None);
        };

        Ok(Some(Self {
            client: hook::client(alert)?,
            url: url.clone(),
        }))
    }

    /// Makes one GET request, which is what both Healthchecks and Uptime Kuma accept. An error
    /// never quotes the URL.
    pub(super) fn call(&self) -> Result<(), String> {
        if self.url.reveal().is_empty() {
            return Err(
                "its URL is a secret that only a running agent can read. Start the agent".into(),
            );
        }

        let answer = match self.client.get_once(self.url.reveal(), &[]).0 {
            Exchange::Answered(answer) => answer,
            Exchange::NotSent { reason, .. } | Exchange::Unknown { reason, .. } => {
                return Err(reason::detail(&reason).to_owned());
            }
        };

        // Healthchecks ignores a call with status 200 and one of these bodies.
        match (answer.status, answer.body.trim_ascii()) {
            (200, b"OK (not found)") => Err("the monitor does not know this URL".into()),
            (200, b"OK (rate limited)") => {
                Err("the monitor limits the rate of calls; raise heartbeat_interval".into())
            }
            (200..300, _) if answer.is_html() => {
                Err("the response is a web page; check the URL and the network".into())
            }
            (200..300, _) => Ok(()),
            (status, _) => Err(format!("the monitor returned status {status}")),
        }
    }
}

pub(super) struct Heartbeat {
    pub(super) monitor: Arc<Monitor>,
    pub(super) settings: Arc<Settings>,
    pub(super) dispatcher: ToDispatcher,
    pub(super) inbox: Arc<Pool>,
    pub(super) stop: Receiver<()>,
}

impl Heartbeat {
    pub(super) fn run(self) {
        let interval = self.settings.alert.heartbeat_interval;
        let mut next = clock::mono();
        loop {
            let now = clock::mono();
            if next <= now {
                // While calls are withheld, look again soon, so that the monitor learns of the
                // recovery.
                let has_called = self.dispatcher.health.guard(Thread::Alert, || self.beat());
                let pause = if has_called == Some(true) {
                    interval
                } else {
                    interval.min(POLL_EVERY)
                };
                next = now + pause;
            }

            let wait = next
                .saturating_duration_since(clock::mono())
                .min(POLL_EVERY);
            if channel::stops_within(&self.stop, wait) {
                return;
            }
        }
    }

    /// Calls the monitor if the agent is well, and returns whether it did.
    fn beat(&self) -> bool {
        if !self.is_well() {
            return false;
        }

        // The call has its own thread, so that a monitor that hangs delays neither a stop nor a
        // reload.
        let (done, result) = bounded(1);
        let monitor = self.monitor.clone();
        let _ = std::thread::Builder::new()
            .name(NAME.into())
            .spawn(move || done.send(monitor.call()));

        select! {
            recv(result) -> result => self.record(result.unwrap_or_else(|_| Err("the call could not be made".into()))),
            recv(self.stop) -> _ => {}
        }
        true
    }

    /// Whether the agent can send messages and deliver alerts. This waits for a turn, so a stuck
    /// dispatcher stops the heartbeat.
    fn is_well(&self) -> bool {
        let problems = || {
            let inbox = self.inbox.get().ok()?;
            Survey::new(&self.settings, &inbox, Some(&self.dispatcher))
                .all(&inbox::sources(&inbox).ok()?)
                .ok()
        };

        self.dispatcher.write(|_| Ok(())).is_ok()
            && problems().is_some_and(|problems| {
                allow_sending(&problems, &self.settings) && !lose_alerts(&problems, &self.settings)
            })
    }

    /// Stores a failure, or its end, for the list of problems.
    fn record(&self, result: Result<(), String>) {
        let history = serde_json::json!({ "failure": result.as_ref().err() }).to_string();
        let stored = self
            .inbox
            .get()
            .ok()
            .and_then(|inbox| inbox::heard(&inbox, NAME).ok())
            .flatten();

        if stored.as_ref() != Some(&history) && (stored.is_some() || result.is_err()) {
            let _ = self
                .dispatcher
                .write(move |turn| turn.note_heard(NAME, &history));
        }
    }
}

/// Whether messages can be sent in spite of these problems.
fn allow_sending(problems: &[Problem], settings: &Settings) -> bool {
    use ProblemKind::{FailingOver, OffsiteFailing, OptOutsInvalid, Paused};
    let has = |kind, name: &str| {
        problems
            .iter()
            .any(|one| one.kind == kind && Scope::parse(&one.subject).covers(name))
    };
    let stops_messages = |problem: &Problem| {
        problem.severity == Severity::Critical
            && !matches!(problem.kind, OptOutsInvalid | OffsiteFailing)
            && !problem
                .destination()
                .is_some_and(|name| has(FailingOver, name) || has(Paused, name))
    };

    let is_all_paused = || {
        settings
            .destinations
            .iter()
            .all(|one| has(Paused, &one.name))
    };
    !problems.iter().any(stops_messages) && !is_all_paused()
}

/// Whether every hook for alerts is failing. As long as one works, it reports the other.
fn lose_alerts(problems: &[Problem], settings: &Settings) -> bool {
    let is_failing = |name| {
        problems
            .iter()
            .any(|one| one.kind == ProblemKind::AlertHookFailing && one.subject == name)
    };
    let mut hooks = hook_names(settings).filter(|name| *name != NAME).peekable();
    hooks.peek().is_some() && hooks.all(is_failing)
}
