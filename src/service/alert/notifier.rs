//! The thread of one alert hook.
//!
//! In each round, a thread counts the messages whose status has changed since its last round, and
//! surveys the problems. `ongoing.rs` decides which of those become alerts, and `memory.rs` which
//! alerts are due. The thread delivers them together, and then stores its history in `inbox.db`. An
//! alert can therefore be repeated after a crash.
//!
//! Retries back off from 5 seconds to 2 minutes, and `Retry-After` is honoured up to an hour. If an
//! alert had to wait, its messages are counted again, and it is dropped if none is left.
//!
//! The alert of a correction does not wait for `[alert] interval` if its original would go first.

use std::sync::Arc;
use std::time::{Duration, Instant};

use crossbeam_channel::Receiver;
use rusqlite::Connection;

use super::advice::Adviser;
use super::hook::{DeliveryError, Hook};
use super::memory::{FirstSeen, Lasting, Memory, News, PendingGroup};
use super::words::{self, Alert};
use super::{POLL_EVERY, failed_start, korean, ongoing};
use crate::base::health::Thread;
use crate::base::{channel, clock};
use crate::config::Settings;
use crate::engine::dispatcher::ToDispatcher;
use crate::model::lifecycle::Status;
use crate::model::problem::{Problem, ProblemKind};
use crate::service::last_start::Failure;
use crate::service::problems::{OutageTracker, Recorder, Survey};
use crate::store::db::DbError;
use crate::store::db::pool::Pool;
use crate::store::inbox::problems::outages::Summary;
use crate::store::inbox::problems::unused;
use crate::store::inbox::{self, Explained};

const UNREADABLE: &str = "inbox.db cannot be read";
const BACKOFF_MAX: Duration = Duration::from_secs(120);
/// How often the waiting alerts are searched for urgent corrections while no message gets into
/// trouble. An original can be rescheduled meanwhile.
const SEARCH_EVERY: Duration = Duration::from_secs(30);

/// The state of one hook's thread.
pub(super) struct Notifier {
    settings: Arc<Settings>,
    dispatcher: ToDispatcher,
    stop: Receiver<()>,
    pub(super) hook: Hook,
    inbox: Arc<Pool>,
    memory: Memory,
    /// `memory` as stored in `inbox.db`. `None` until it is loaded.
    stored: Option<String>,
    problems: Vec<Lasting>,
    /// Stores the list of problems for SQL. Only the log's thread, which every agent has, has this
    /// and `outages`.
    recorder: Option<Recorder>,
    outages: Option<OutageTracker>,
    backoff: Duration,
    next_try: Instant,
    /// Whether the last request of this run failed permanently. Only a new alert then causes
    /// another.
    was_rejected: bool,
    follows_failed_start: bool,
    empty_search: Option<EmptySearch>,
}

/// A search for urgent corrections that has found none.
struct EmptySearch {
    /// The last change number that it has covered.
    seen: i64,
    at: Instant,
}

impl Notifier {
    pub(super) fn new(
        hook: Hook,
        first_seen: FirstSeen,
        settings: &Arc<Settings>,
        dispatcher: &ToDispatcher,
        inbox: &Arc<Pool>,
        stop: &Receiver<()>,
    ) -> Self {
        let mut memory = Memory::default();
        memory.differs = first_seen;

        Self {
            settings: settings.clone(),
            dispatcher: dispatcher.clone(),
            stop: stop.clone(),
            inbox: inbox.clone(),
            memory,
            stored: None,
            problems: Vec::new(),
            recorder: matches!(hook, Hook::Log).then(Recorder::new),
            outages: matches!(hook, Hook::Log).then(OutageTracker::new),
            backoff: Duration::ZERO,
            next_try: clock::mono(),
            was_rejected: false,
            empty_search: None,
            follows_failed_start: Failure::read_all(settings).next().is_some(),
            hook,
        }
    }

    pub(super) fn run(mut self) -> FirstSeen {
        loop {
            let health = self.dispatcher.health.clone();
            health.guard(Thread::Alert, || self.round());

            if channel::stops_within(&self.stop, POLL_EVERY) {
                return self.memory.differs;
            }
        }
    }

    fn round(&mut self) {
        let _ = crate::base::kill::point("alert-before-round");
        if let Err(error) = self.find_problems() {
            self.note_unreadable_inbox(&error);
        }

        self.deliver();
        self.store_memory();
    }

    /// Updates the problems that are known without `inbox.db`, and assumes that the others persist.
    fn note_unreadable_inbox(&mut self, error: &DbError) {
        let known = Survey::without_inbox(&self.dispatcher);
        let state_dir = &self.settings.agent.state_dir;
        let mut current = Vec::from_iter(
            known
                .iter()
                .filter_map(|one| ongoing::alert(one, state_dir)),
        );
        current.push(Lasting {
            name: UNREADABLE.into(),
            alert: Alert::for_administrator(
                format!("{UNREADABLE}: {error}."),
                korean::unreadable(),
                "onceward check",
            )
            .with_recovery(&self.settings),
            resolved: UNREADABLE.into(),
            korean_resolved: korean::resolved(korean::UNREADABLE),
            after: Duration::ZERO,
            newest: None,
        });

        self.problems
            .retain(|old| current.iter().all(|new| new.name != old.name));
        self.problems.extend(current);
    }

    /// Loads the hook's history. A new hook starts from the log's history, so that it skips old
    /// alerts.
    pub(super) fn load_memory(&mut self, inbox: &Connection) -> rusqlite::Result<()> {
        let of_log = inbox::heard(inbox, Hook::Log.name())?.unwrap_or_default();
        let own = inbox::heard(inbox, self.hook.name())?;
        let first_seen = std::mem::take(&mut self.memory.differs);
        self.memory = serde_json::from_str(own.as_ref().unwrap_or(&of_log)).unwrap_or_default();
        self.memory.differs = first_seen;

        // A new hook's history is stored at once, so that it is not new again after a restart.
        let is_new = own.is_none() && !matches!(self.hook, Hook::Log);
        self.stored = Some(if is_new {
            String::new()
        } else {
            serde_json::to_string(&self.memory).unwrap_or_default()
        });

        if self.follows_failed_start {
            self.memory
                .add_reported(failed_start::HEADLINE, korean::FAILED_START);
        }
        Ok(())
    }

    fn find_problems(&mut self) -> Result<(), DbError> {
        let path = inbox::path(&self.settings.agent.state_dir);
        let pool = self.inbox.clone();
        let inbox = pool.get()?;

        self.survey(&inbox)
            .map_err(|error| DbError::new(&path, error))
    }

    fn survey(&mut self, inbox: &Connection) -> rusqlite::Result<()> {
        if self.stored.is_none() {
            self.load_memory(inbox)?;
        }
        self.note_troubled_messages(inbox)?;
        if let Some(outages) = &mut self.outages {
            outages.follow(&self.settings, inbox, &self.dispatcher)?;
        }

        let problems = Survey::new(&self.settings, inbox, Some(&self.dispatcher))
            .all(&inbox::sources(inbox)?)?;
        if let Some(ended) = problems
            .iter()
            .find(|one| one.kind == ProblemKind::OutageEnded)
            && let Some(summary) = Summary::recent(inbox, clock::wall_ms())?
        {
            let alert = Alert {
                korean: korean::outage(&summary, &self.settings.agent.timezone),
                ..Alert::of_problem(ended)
            };
            self.memory.add_summary(ended.since_ms, alert);
        }

        // Read after the survey, so that no entry which an alert has counted raises another.
        let is_unused = |one: &Problem| one.kind == ProblemKind::InputUnused;
        let mut newest_unused = None;
        if problems.iter().any(is_unused) {
            newest_unused = Some(unused::newest(inbox, clock::wall_ms())?);
        }

        // A hook is not told of its own failure.
        let is_this_hook = |one: &&Problem| {
            one.kind == ProblemKind::AlertHookFailing && one.subject == self.hook.name()
        };
        let settings = &*self.settings;
        let adviser = Adviser { inbox, settings };
        let alert = |one| {
            let mut lasting = ongoing::alert(one, &settings.agent.state_dir)?;
            let advice = adviser.on_problem(one).unwrap_or_default();
            lasting.alert.text += &advice.english;
            lasting.alert.korean += &advice.korean;
            lasting.newest = newest_unused.filter(|_| is_unused(one)).or(one.newest);
            Some(lasting)
        };
        self.problems = problems
            .iter()
            .filter(|one| !is_this_hook(one))
            .filter_map(alert)
            .collect();

        if let Some(recorder) = &mut self.recorder {
            recorder.record(&problems, inbox, &self.dispatcher)?;
        }
        Ok(())
    }

    /// Notes the groups of messages that have got into trouble since the last round.
    fn note_troubled_messages(&mut self, inbox: &Connection) -> rusqlite::Result<()> {
        let after = self.memory.seen;
        let (groups, seen) = inbox::explained_trouble(inbox, after)?;
        self.memory.seen = seen;

        for group in groups {
            if group.trouble.status != Status::Failed || self.settings.alert.failed {
                let name = words::group_name(&self.settings, &group.trouble);
                self.memory.add(name, group.trouble.count, after);
            }
        }
        Ok(())
    }

    /// The groups whose alerts wait for their interval, although an original would go first. `None`
    /// if it is too soon to search, or `inbox.db` cannot be read.
    fn urgent_groups(&mut self, now: Instant, now_ms: i64) -> Option<Vec<PendingGroup>> {
        let seen = self.memory.seen;
        let is_current =
            |search: &EmptySearch| search.seen == seen && now < search.at + SEARCH_EVERY;
        if !self.memory.allows_early_alert(now_ms)
            || self.empty_search.as_ref().is_some_and(is_current)
        {
            return None;
        }

        let inbox = self.inbox.get().ok()?;
        let adviser = Adviser {
            inbox: &inbox,
            settings: &self.settings,
        };

        let mut urgent = Vec::new();
        let interval = self.settings.alert.interval;
        for waiting in self.memory.pending_groups(interval, now_ms) {
            let after = waiting
                .after
                .filter(|_| words::may_have_corrections(&waiting.name));
            let Some((after, due_ms)) = after.zip(waiting.waits_until_ms) else {
                continue;
            };

            // An alert that is due still waits for the next round.
            let alerted_ms = due_ms + clock::ms(POLL_EVERY);
            let groups = inbox::trouble_between(&inbox, after, seen).ok()?;
            for group in self.groups_named(&waiting.name, &groups) {
                if adviser.has_original_due_by(group, alerted_ms).ok()? {
                    urgent.push(waiting);
                    break;
                }
            }
        }

        self.empty_search = urgent.is_empty().then_some(EmptySearch { seen, at: now });
        Some(urgent)
    }

    /// The due alerts about messages, counted now. An alert that has waited for its interval or for
    /// the hook is dropped if its messages have been dealt with since. If `inbox.db` cannot be
    /// read, the alerts stay pending.
    fn news_of_messages(&mut self, due_groups: Vec<PendingGroup>) -> Vec<News> {
        let mut news = Vec::new();
        for due in due_groups {
            let Some(after) = due.after else {
                let alert = Alert::of_old_group(&due.name, due.count);
                news.push(News::event(due.name, alert));
                continue;
            };

            let Ok(inbox) = self.inbox.get() else { break };
            let Ok(groups) = inbox::trouble_between(&inbox, after, self.memory.seen) else {
                break;
            };

            let matches = self.groups_named(&due.name, &groups);
            if matches.is_empty() {
                self.memory.withdraw(&due.name);
            }

            let adviser = Adviser {
                inbox: &inbox,
                settings: &self.settings,
            };
            for group in matches {
                let advice = adviser.on_group(group).unwrap_or_default();
                let alert = Alert::of_messages(&self.settings, group, &advice);
                news.push(News::of_group(&due, alert));
            }
        }
        news
    }

    /// The groups that a pending alert is about. A reload may have added, removed or renamed their
    /// destination, so without an exact match, it takes those with its cause that no other alert
    /// has.
    fn groups_named<'a>(&self, name: &str, groups: &'a [Explained]) -> Vec<&'a Explained> {
        let name_of = |group: &Explained| words::group_name(&self.settings, &group.trouble);
        let exact = Vec::from_iter(groups.iter().filter(|group| name_of(group) == name));
        if !exact.is_empty() {
            return exact;
        }

        groups
            .iter()
            .filter(|group| words::has_same_cause(name, &group.trouble))
            .filter(|group| !self.memory.knows(&name_of(group)))
            .collect()
    }

    fn deliver(&mut self) {
        let now = clock::mono();
        let now_ms = clock::wall_ms();
        let interval = self.settings.alert.interval;

        let mut news = self.memory.news(&self.problems, interval, now, now_ms);
        let mut due_groups = self.memory.pending_groups(interval, now_ms);
        due_groups.retain(|group| group.waits_until_ms.is_none());
        due_groups.extend(self.urgent_groups(now, now_ms).unwrap_or_default());

        let is_backing_off = now < self.next_try;
        if is_backing_off && !due_groups.is_empty() {
            return; // the messages are counted just before the next attempt
        }
        news.extend(self.news_of_messages(due_groups));

        let rejected = self.memory.rejected;
        if news.is_empty() && rejected == 0 {
            self.memory.failure = None; // nothing is left to deliver
            return;
        }
        if is_backing_off || (news.is_empty() && self.was_rejected) {
            return;
        }

        // The rest stays pending for the next round.
        let language = self.settings.alert.language;
        let fitting = self
            .hook
            .how_many_fit(news.iter().map(|one| &one.alert), language);
        news.truncate(fitting);

        let missed = Alert::for_administrator(
            format!("Earlier alerts that this webhook rejected: {rejected}. They are in the log."),
            korean::missed(rejected),
            "journalctl -u onceward",
        );
        let mut alerts = Vec::from_iter(news.iter().map(|one| &one.alert));
        if rejected > 0 {
            alerts.push(&missed);
        }

        let page = self
            .settings
            .listen
            .public_url
            .as_ref()
            .map(ToString::to_string);
        match self
            .hook
            .tell(&alerts, page.as_deref(), language, &self.stop)
        {
            Ok(_) => {
                self.memory.heard(&news, interval, now_ms);
                self.memory.failure = None;
                self.memory.rejected = 0;
                self.was_rejected = false;
                self.backoff = Duration::ZERO;
            }
            Err(error) => self.record_failure(&error, &news, now_ms),
        }
    }

    /// Backs off, and gives up on `news` if the error is permanent.
    fn record_failure(&mut self, error: &DeliveryError, news: &[News], now_ms: i64) {
        let name = self.hook.name();
        let reason = &error.reason;
        let next_step = if error.is_permanent {
            for one in news {
                log::error!(
                    "[alert] {name}: {reason}. Not delivered, and not retried: {}",
                    one.alert.line()
                );
            }
            self.memory
                .heard(news, self.settings.alert.interval, now_ms);
            self.memory.rejected += news.len();
            "Rejected alerts are in the log. Fix the webhook, then run `onceward reload`"
        } else {
            if self.backoff.is_zero() || self.was_rejected {
                log::warn!("[alert] {name}: {reason}. Delivery will be retried");
            }
            "Delivery will be retried"
        };

        self.memory.failure = Some(format!("{reason}. {next_step}"));
        self.was_rejected = error.is_permanent;
        self.backoff = (self.backoff * 2).clamp(POLL_EVERY, BACKOFF_MAX);
        // Retry-After counts from the response, not from the request.
        self.next_try = clock::mono() + self.backoff.max(error.retry_after.unwrap_or_default());
    }

    /// Stores the history if it has changed. After a failure, the next round retries.
    fn store_memory(&mut self) {
        let Some(stored) = &mut self.stored else {
            return;
        };
        let memory = serde_json::to_string(&self.memory).unwrap_or_default();
        if memory == *stored {
            return;
        }

        let name = self.hook.name();
        let text = memory.clone();
        let written = self
            .dispatcher
            .write(move |turn| turn.note_heard(name, &text));
        if written.is_ok() {
            *stored = memory;
        }
    }
}
