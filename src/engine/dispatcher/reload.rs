//! Switches the dispatcher to new settings.
//!
//! While a reload is pending, no job starts. Once all workers are idle and their outcomes are
//! committed, the dispatcher replaces its settings in memory. The next turn that commits brings
//! `inbox.db` into line before it does anything else, so a reload cannot half fail.
//!
//! # Invariant
//!
//! **Settings change only between turns, with every worker idle.** An operator's request or an
//! ingest keeps the settings that it began with, and its write fails if the destinations have
//! changed since.

use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Sender, bounded};

use super::{Dispatcher, Suspension, ToDispatcher, Workers, WriteError};
use crate::base::clock;
use crate::base::current::SharedCell;
use crate::config::Settings;
use crate::engine::destination::Destination;
use crate::policy::Policy;
use crate::store::inbox::{DestinationState, Turn};

const RECHECK_EVERY: Duration = Duration::from_millis(200);

/// New settings, with everything that could fail already built.
pub(crate) struct Reload {
    pub(crate) settings: Arc<Settings>,
    pub(crate) policy: Arc<Policy>,
    pub(crate) workers: Vec<Workers>,
    /// Runs between two turns, at the moment of the switch.
    pub(crate) on_switch: Box<dyn FnOnce() + Send>,
}

/// The work that the first turn after a reload has to do.
#[derive(Clone, Copy)]
pub(super) struct Reloaded {
    pub(super) have_hours_changed: bool,
}

/// What other threads need to know about reloads.
#[derive(Clone, Default)]
pub(crate) struct Reloads(SharedCell<State>);

#[derive(Default)]
struct State {
    /// The settings to switch to, and the channel on which to confirm the switch.
    pending: Option<(Reload, Sender<()>)>,
    settings: Option<Arc<Settings>>,
    names_version: NamesVersion,
    settings_error: Option<String>,
}

/// Changes when a reload adds, removes or renames a destination, or gives one another account.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct NamesVersion(u64);

impl Reloads {
    pub(super) fn is_pending(&self) -> bool {
        self.0.lock().pending.is_some()
    }

    /// The settings of the last reload, or `None` before the first.
    pub(crate) fn settings(&self) -> Option<Arc<Settings>> {
        self.0.lock().settings.clone()
    }

    /// Read this before the settings that it is meant to describe.
    pub(crate) fn names_version(&self) -> NamesVersion {
        self.0.lock().names_version
    }

    /// Why the last reload found the settings invalid.
    pub(crate) fn settings_error(&self) -> Option<String> {
        self.0.lock().settings_error.clone()
    }

    pub(crate) fn set_settings_error(&self, why: Option<String>) {
        self.0.lock().settings_error = why;
    }
}

/// Why the dispatcher keeps its old settings.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NotSwitched {
    #[error("inbox.db cannot be written, so outcomes may be unrecorded: {0}")]
    Unwritable(WriteError),
    #[error("the agent is stopping")]
    Stopping,
}

impl ToDispatcher {
    /// Waits for the requests in flight, and switches to the new settings. After an error, the old
    /// ones stay in force.
    pub(crate) fn reload(&self, reload: Reload) -> Result<(), NotSwitched> {
        let (switch, switched) = bounded(1);
        self.reloads.0.lock().pending = Some((reload, switch));

        loop {
            // If the reload is no longer pending, the dispatcher has switched despite the obstacle.
            if let Some(why) = self.obstacle_to_reload()
                && self.reloads.0.lock().pending.take().is_some()
            {
                return Err(why);
            }

            match switched.recv_timeout(RECHECK_EVERY) {
                Err(error) if error.is_timeout() => {}
                _ => return Ok(()),
            }
        }
    }

    /// Waits for a turn, to see whether the dispatcher can still commit and is not stopping.
    fn obstacle_to_reload(&self) -> Option<NotSwitched> {
        if let Err(error) = self.write(|_| Ok(())) {
            return Some(NotSwitched::Unwritable(error));
        }
        if self.suspension() == Some(Suspension::Stopping) {
            return Some(NotSwitched::Stopping);
        }
        None
    }

    /// Like [`ToDispatcher::write`], for work that has chosen destinations by the settings. Fails
    /// if a reload has changed the destinations since `version`, because a message for a name that
    /// is gone would wait forever.
    pub(crate) fn write_for<T: Send + 'static>(
        &self,
        version: NamesVersion,
        mut work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, WriteError> {
        let reloads = self.reloads.clone();
        let done = self.write(move |turn| {
            if reloads.names_version() != version {
                return Ok(None);
            }
            work(turn).map(Some)
        })?;

        done.ok_or_else(|| WriteError::NotNow("a reload has just changed the destinations".into()))
    }
}

impl Dispatcher {
    /// Switches to a pending reload if no job is running, and returns whether it did. Call this
    /// after a commit.
    pub(super) fn switch_if_idle(&mut self) -> bool {
        if self.stopping || !self.destinations.iter().all(Destination::is_idle) {
            return false;
        }
        let Some((reload, switch)) = self.handle.reloads.0.lock().pending.take() else {
            return false;
        };
        let settings = reload.settings;

        let old = self.rules.policy.settings();
        let have_names_changed = names_and_accounts(old) != names_and_accounts(&settings);
        self.reloaded = Some(Reloaded {
            have_hours_changed: !have_same_hours(old, &settings),
        });

        self.destinations = Destination::reloaded(&self.destinations, &settings, clock::mono());
        self.stored_states = vec![DestinationState::default(); reload.workers.len()];
        self.workers = reload.workers; // the old workers exit, because their queues close
        self.rules.policy = reload.policy;
        self.failover.reconfigure(&settings);

        (reload.on_switch)();

        let mut shared = self.handle.reloads.0.lock();
        shared.settings = Some(settings);
        if have_names_changed {
            shared.names_version.0 += 1;
        }
        let _ = switch.send(());
        true
    }
}

fn names_and_accounts(settings: &Settings) -> Vec<(&str, impl PartialEq)> {
    let destinations = settings.destinations.iter();
    destinations
        .map(|one| (one.name.as_str(), one.account()))
        .collect()
}

fn have_same_hours(old: &Settings, new: &Settings) -> bool {
    old.agent.timezone == new.agent.timezone
        && old.agent.quiet_hours == new.agent.quiet_hours
        && old.advertising == new.advertising
}
