//! Alerts operators to failed or stuck messages, grouped by cause, and to ongoing problems. Alerts
//! contain no recipient or message text.
//!
//! Each hook has its own thread (`notifier.rs`) and history, so one that hangs blocks no other, and
//! undelivered alerts are retried. An alert that a webhook rejects permanently is logged instead, and
//! the hook is reported as failing.

mod advice;
mod failed_start;
mod heartbeat;
mod hook;
mod korean;
mod memory;
mod notifier;
mod ongoing;
mod refusal;
mod words;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::Duration;

use crossbeam_channel::{Sender, bounded};

pub(crate) use self::failed_start::report_failed_start;
use self::heartbeat::{Heartbeat, Monitor};
use self::hook::Hook;
pub(crate) use self::hook::Receipt;
use self::memory::FirstSeen;
use self::notifier::Notifier;
use self::words::Alert;
use crate::config::{AlertSettings, Settings};
use crate::engine::dispatcher::ToDispatcher;
use crate::store::db::pool::Pool;
use crate::store::inbox;

const POLL_EVERY: Duration = Duration::from_secs(5);

/// The alert threads.
pub(crate) struct Alerts {
    stop: Option<Sender<()>>,
    /// By the name of the hook.
    notifiers: BTreeMap<&'static str, JoinHandle<FirstSeen>>,
    heartbeat: Option<JoinHandle<()>>,
}

/// The delays that had begun when the threads ended, by the name of the hook.
#[derive(Default)]
pub(crate) struct Delays(BTreeMap<&'static str, FirstSeen>);

impl Alerts {
    /// Starts a thread for each hook. A problem in `delays` does not wait anew for its alert.
    pub(crate) fn start(
        settings: Arc<Settings>,
        dispatcher: &ToDispatcher,
        mut delays: Delays,
    ) -> Result<Self, String> {
        let (stop, stopped) = bounded(0);
        let inbox = Arc::new(Pool::new(&inbox::path(&settings.agent.state_dir)));

        let mut notifiers = Vec::new();
        for hook in Hook::all(&settings.alert)? {
            let first_seen = delays.0.remove(hook.name()).unwrap_or_default();
            notifiers.push(Notifier::new(
                hook, first_seen, &settings, dispatcher, &inbox, &stopped,
            ));
        }

        // Load all histories before any thread starts, or a new hook would skip what the log has
        // just reported. After a failure, the thread loads its own.
        if let Ok(inbox) = inbox.get() {
            for notifier in &mut notifiers {
                let _ = notifier.load_memory(&inbox);
            }
        }

        let mut threads = BTreeMap::new();
        for notifier in notifiers {
            let name = notifier.hook.name();
            threads.insert(name, spawn(|| notifier.run())?);
        }

        let mut heartbeat_thread = None;
        if let Some(monitor) = Monitor::new(&settings.alert)? {
            let heartbeat = Heartbeat {
                monitor: Arc::new(monitor),
                settings,
                dispatcher: dispatcher.clone(),
                inbox,
                stop: stopped,
            };
            heartbeat_thread = Some(spawn(|| heartbeat.run())?);
        }

        Ok(Self {
            stop: Some(stop),
            notifiers: threads,
            heartbeat: heartbeat_thread,
        })
    }

    /// Fails if these settings would make [`Alerts::start`] fail, for example because of an
    /// unreadable CA file.
    pub(crate) fn validate(alert: &AlertSettings) -> Result<(), String> {
        match Hook::all(alert).and_then(|_| Monitor::new(alert)) {
            Ok(_) => Ok(()),
            Err(why) => Err(format!("[alert]: {why}")),
        }
    }

    /// Asks the threads to stop. Dropping `self` waits for them.
    pub(crate) fn stop(&mut self) {
        self.stop = None;
    }

    /// Stops the threads, and waits for them.
    pub(crate) fn finish(&mut self) -> Delays {
        self.stop();

        let mut delays = Delays::default();
        for (name, thread) in std::mem::take(&mut self.notifiers) {
            delays.0.insert(name, thread.join().unwrap_or_default());
        }
        if let Some(thread) = self.heartbeat.take() {
            let _ = thread.join();
        }
        delays
    }
}

impl Drop for Alerts {
    fn drop(&mut self) {
        self.finish();
    }
}

fn spawn<T: Send + 'static>(
    run: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>, String> {
    let thread = std::thread::Builder::new().name("alert".into()).spawn(run);
    thread.map_err(|error| error.to_string())
}

/// Sends a test alert to every hook and calls the heartbeat, and passes each result to `found`. A
/// restored or copied state leaves the heartbeat alone, because a call would hide the death of the
/// original.
pub(crate) fn try_hooks(
    settings: &Settings,
    mut found: impl FnMut(&str, Result<Receipt, String>),
) -> Result<(), String> {
    let (_stop, stopped) = bounded(0);
    let alert = Alert::remark("This is a test alert. No action is needed.", korean::TEST);
    for hook in Hook::all(&settings.alert)? {
        let result = hook.tell(&[&alert], None, settings.alert.language, &stopped);
        found(hook.name(), result.map_err(|error| error.reason));
    }

    if let Some(monitor) = Monitor::new(&settings.alert)? {
        let inbox = inbox::Inbox::open_reader(&inbox::path(&settings.agent.state_dir));
        let is_copy =
            inbox.is_ok_and(|inbox| inbox::needs_adopt(&inbox).is_ok_and(|why| why.is_some()));
        let result = if is_copy {
            Err("not called until `onceward adopt`".into())
        } else {
            monitor.call()
        };
        found(heartbeat::NAME, result.map(|()| Receipt::Delivered));
    }
    Ok(())
}
