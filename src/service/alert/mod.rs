//! Tells people what is wrong. Every few seconds each hook looks for what is news for it: messages in trouble, by cause, and
//! whatever else is wrong and lasts. It says no number and no text of a message.
//!
//! Each hook has a thread and a memory of its own, so one that hangs holds up no other, and what it could not be told comes
//! again. An alert that a webhook rejects permanently is logged instead, and the hook is reported as failing.

mod account;
mod health;
mod hook;
mod memory;
mod wrong;

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded};
use rusqlite::Connection;

pub(crate) use self::account::account_remarks;
pub(crate) use self::health::{HookHealth, hook_health};
use self::hook::{DeliveryError, Hook};
use self::memory::{Lasting, Memory, News};
use crate::base::clock;
use crate::base::health::Thread;
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::model::lifecycle::Status;
use crate::store::db::DbError;
use crate::store::inbox::{self, Inbox, NewTrouble};

/// Between two looks.
const LOOK_EVERY: Duration = Duration::from_secs(5);
const UNREADABLE: &str = "inbox.db cannot be read";
/// Longest pause after a hook has failed.
const PAUSE_MAX: Duration = Duration::from_secs(120);

/// The running alerts.
pub struct Alerts {
    stop: Option<Sender<()>>,
    threads: Vec<JoinHandle<()>>,
}

impl Alerts {
    /// Starts a thread for each hook.
    pub fn start(settings: &Settings, dispatcher: &ToDispatcher) -> Result<Self, String> {
        let settings = Arc::new(settings.clone());
        let (stop, stopped) = bounded(0);
        let mut tellers = Vec::new();
        for hook in Hook::all(&settings)? {
            tellers.push(Teller {
                settings: settings.clone(),
                dispatcher: dispatcher.clone(),
                stop: stopped.clone(),
                memory: Memory::default(),
                noted: None,
                wrong: Vec::new(),
                pause: Duration::ZERO,
                next_try: clock::mono(),
                was_rejected: false,
                hook,
            });
        }
        // Before the first of them tells anything: a new hook would take it for an old story. One that cannot read now does so
        // at its first look.
        if let Ok(inbox) = Inbox::open_reader(&inbox::path(&settings.agent.state_dir)) {
            tellers.iter_mut().for_each(|teller| drop(teller.remember(&inbox)));
        }
        let mut threads = Vec::new();
        for teller in tellers {
            let thread = std::thread::Builder::new().name("alert".into()).spawn(|| teller.run());
            threads.push(thread.map_err(|error| error.to_string())?);
        }
        Ok(Self { stop: Some(stop), threads })
    }

    /// Ends them soon. Dropping them waits for it.
    pub fn stop(&mut self) {
        self.stop = None;
    }
}

impl Drop for Alerts {
    fn drop(&mut self) {
        self.stop();
        self.threads.drain(..).for_each(|thread| drop(thread.join()));
    }
}

/// Tells one hook.
struct Teller {
    settings: Arc<Settings>,
    dispatcher: ToDispatcher,
    stop: Receiver<()>,
    hook: Hook,
    memory: Memory,
    /// The memory as it was written to `inbox.db`. None until it was read from there.
    noted: Option<String>,
    /// What was wrong at the last look.
    wrong: Vec<Lasting>,
    /// After a failure.
    pause: Duration,
    next_try: Instant,
    /// The last request of this run failed permanently, so only a new alert causes another.
    was_rejected: bool,
}

impl Teller {
    fn run(mut self) {
        loop {
            self.dispatcher.health.clone().guard(Thread::Alert, || self.round());
            if self.stop.recv_timeout(LOOK_EVERY) != Err(RecvTimeoutError::Timeout) {
                return;
            }
        }
    }

    fn round(&mut self) {
        let _ = crate::base::kill::point("alert-before-round");
        if let Err(error) = self.look() {
            // What was wrong before is taken to be so still.
            self.wrong.retain(|one| one.what != UNREADABLE);
            self.wrong.push(Lasting {
                what: UNREADABLE.into(),
                why: error.to_string(),
                after: Duration::ZERO,
            });
        }
        self.tell();
        self.note();
    }

    /// Reads what the hook has heard. A new one begins where the log is: it does not want to hear old stories.
    fn remember(&mut self, inbox: &Connection) -> rusqlite::Result<()> {
        let of_log = inbox::heard(inbox, Hook::Log.name())?.unwrap_or_default();
        let own = inbox::heard(inbox, self.hook.name())?;
        self.memory = serde_json::from_str(own.as_ref().unwrap_or(&of_log)).unwrap_or_default();
        // A new hook is noted at once, so that it is not new again after a restart.
        let is_new = own.is_none() && !matches!(self.hook, Hook::Log);
        self.noted = Some(if is_new {
            String::new()
        } else {
            serde_json::to_string(&self.memory).unwrap_or_default()
        });
        Ok(())
    }

    /// Finds what is wrong.
    fn look(&mut self) -> Result<(), DbError> {
        let path = inbox::path(&self.settings.agent.state_dir);
        let inbox = Inbox::open_reader(&path)?;
        let mut look = || {
            if self.noted.is_none() {
                self.remember(&inbox)?;
            }
            let (troubles, seen) = inbox::new_trouble(&inbox, self.memory.seen)?;
            self.memory.seen = seen;
            let is_wanted =
                |trouble: &NewTrouble| trouble.status != Status::Failed || self.settings.alert.failed;
            for trouble in troubles.into_iter().filter(is_wanted) {
                self.memory.add(in_words(&self.settings, &trouble), trouble.count);
            }
            self.wrong = wrong::now(&self.settings, &inbox)?;
            let hooks = hook_health(&self.settings, &inbox)?;
            let others = hooks.iter().filter(|hook| hook.name != self.hook.name());
            self.wrong.extend(others.filter_map(HookHealth::alert));
            Ok(())
        };
        look().map_err(|error| DbError::new(&path, error))
    }

    /// Tells the hook what is news for it.
    fn tell(&mut self) {
        let (now, now_ms, interval) = (clock::mono(), clock::wall_ms(), self.settings.alert.interval);
        let mut wrong = self.wrong.clone();
        wrong.extend(self.dispatcher.trouble().map(|why| Lasting {
            what: "inbox.db cannot be written".into(),
            why: format!("{why}. Sending is suspended until writes succeed"),
            after: LOOK_EVERY,
        }));
        let failures = self.dispatcher.health.failures().into_iter();
        wrong.extend(failures.map(|failure| Lasting {
            what: failure.headline(),
            why: failure.cause,
            after: Duration::ZERO,
        }));
        let news = self.memory.news(&wrong, interval, now, now_ms);
        let rejected = self.memory.rejected;
        if news.is_empty() && rejected == 0 {
            self.memory.failure = None; // nothing is left to deliver
            return;
        }
        if now < self.next_try || (news.is_empty() && self.was_rejected) {
            return;
        }
        let missed = (rejected > 0)
            .then(|| format!("Earlier alerts that this webhook rejected: {rejected}. See the log"));
        let lines: Vec<&str> = news.iter().map(|news| news.line.as_str()).chain(missed.as_deref()).collect();
        match self.hook.tell(&lines, &self.stop) {
            Ok(()) => {
                self.memory.heard(&news, interval, now_ms);
                self.memory.failure = None;
                self.memory.rejected = 0;
                self.was_rejected = false;
                self.pause = Duration::ZERO;
            }
            Err(error) => self.record_failure(&error, &news, now_ms),
        }
    }

    /// Backs off, and gives up on `news` if the error is permanent.
    fn record_failure(&mut self, error: &DeliveryError, news: &[News], now_ms: i64) {
        let (name, reason) = (self.hook.name(), &error.reason);
        let next_step = if error.is_permanent {
            for one in news {
                log::error!("[alert] {name}: {reason}. Not delivered, and not retried: {}", one.line);
            }
            self.memory.heard(news, self.settings.alert.interval, now_ms);
            self.memory.rejected += news.len();
            "Rejected alerts are in the log. Fix the webhook, then restart the agent"
        } else {
            if self.pause.is_zero() || self.was_rejected {
                log::warn!("[alert] {name}: {reason}. Delivery will be retried");
            }
            "Delivery will be retried"
        };
        self.memory.failure = Some(format!("{reason}. {next_step}"));
        self.was_rejected = error.is_permanent;
        self.pause = (self.pause * 2).clamp(LOOK_EVERY, PAUSE_MAX);
        // Retry-After counts from the response, not from the request.
        self.next_try = clock::mono() + self.pause.max(error.retry_after.unwrap_or_default());
    }

    /// Writes the memory down. If that fails, the next look tries again.
    fn note(&mut self) {
        let Some(noted) = &mut self.noted else { return };
        let memory = serde_json::to_string(&self.memory).unwrap_or_default();
        if memory != *noted {
            let (name, text) = (self.hook.name(), memory.clone());
            if self.dispatcher.write(move |turn| turn.note_heard(name, &text)).is_ok() {
                *noted = memory;
            }
        }
    }
}

/// `ERROR at gateway, no answer within 15 s`. Names of destinations that the settings do not have come from programs, and could
/// be anything.
fn in_words(settings: &Settings, trouble: &NewTrouble) -> String {
    let NewTrouble { status, destination, cause, .. } = trouble;
    let is_known = settings.destination(destination).is_some();
    let place = if is_known { format!(" at {destination}") } else { String::new() };
    if *status == Status::Sent {
        return format!("Undelivered{place}");
    }
    if cause.is_empty() { format!("{status}{place}") } else { format!("{status}{place}, {cause}") }
}

/// Tells every hook that this is a test, and `found` what came of it.
pub fn try_hooks(settings: &Settings, mut found: impl FnMut(&str, Result<(), String>)) -> Result<(), String> {
    let (_stop, stopped) = bounded(0);
    for hook in Hook::all(settings)? {
        let result = hook.tell(&["This is a test alert. No action is needed"], &stopped);
        found(hook.name(), result.map_err(|error| error.reason));
    }
    Ok(())
}
