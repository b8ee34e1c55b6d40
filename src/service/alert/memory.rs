//! Deduplicates a hook's alerts. A problem is reported when it begins, when it gains a new case,
//! daily while it lasts, and when it is resolved, but at most once per interval. An alert stays
//! pending until it is delivered.
//!
//! # Invariant
//!
//! **An alert is true when it is sent.** The history keeps no text of a pending alert about
//! messages, only the change number from which to count them. They are counted when the alert is
//! due.
//!
//! **The history does not depend on `[alert] language`.** Its names are English, and each text that
//! it keeps has both languages. Changing the language therefore neither repeats nor loses an alert.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::korean;
use super::words::{Alert, Next};
use crate::base::clock::ms;

/// Delay before "Resolved", because a problem can briefly disappear after a restart.
const RESOLVED_AFTER: Duration = Duration::from_secs(60);
pub(super) const REPEAT_EVERY: Duration = Duration::from_secs(24 * 3_600);
/// The name under which summaries of outages are remembered.
const OUTAGE: &str = "outage";
const SUMMARIES_MAX: usize = 10;
/// The shortest time between two alerts that do not wait for their interval.
const EARLY_INTERVAL: Duration = Duration::from_secs(60);

/// When each unreported start or end of a problem was first seen.
pub(super) type FirstSeen = BTreeMap<String, Instant>;

/// An ongoing problem.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Lasting {
    /// Identifies the problem in the history, and so must be stable.
    pub name: String,
    pub alert: Alert,
    /// What follows "Resolved:" when it has ended.
    pub resolved: String,
    /// The whole Korean alert about its end.
    pub korean_resolved: String,
    /// How long the problem must last to be reported.
    pub after: Duration,
    /// The number of its newest case, if each new one is to be reported.
    pub newest: Option<i64>,
}

/// A hook's alert history, stored in `inbox.db`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Memory {
    /// The number of the last status change examined.
    pub seen: i64,
    /// Why the last delivery failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Number of alerts that were rejected permanently since the last successful delivery.
    #[serde(default)]
    pub rejected: usize,
    known: BTreeMap<String, Known>,
    /// When the last outage that was added began, in UTC milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    last_outage_ms: Option<i64>,
    /// Summaries of outages that are not delivered yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    summaries: Vec<String>,
    /// Their Korean texts, by position. Those that a release before 0.7.0 added have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    korean_summaries: Vec<String>,
    /// The command for the last of them.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    summary_command: String,
    /// The starts and ends of problems that have waited long enough, but are not delivered yet. A
    /// reload does not make them wait again.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    due: BTreeSet<String>,
    /// When the last alert was delivered ahead of its interval, in UTC milliseconds.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    early_ms: Option<i64>,
    /// Not stored, so a reload hands it to the hook's new thread.
    #[serde(skip)]
    pub differs: FirstSeen,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Known {
    /// When the last alert was delivered, in UTC milliseconds.
    told_ms: Option<i64>,
    /// The number of messages that have got into trouble, and are not reported yet.
    untold: u32,
    /// The change number after which those messages got into trouble. A history from before 0.6.0
    /// lacks it, and has their number in `untold` instead.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    after: Option<i64>,
    /// What follows "Resolved:". Empty in a history from before 0.6.0, whose problems had other
    /// names.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    resolved: String,
    /// The whole Korean alert about its end. Empty in a history from before 0.7.0.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    korean_resolved: String,
    /// Whether the problem was reported as ongoing, and not yet as resolved.
    lasts: bool,
    /// The newest case that the last alert has covered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    newest: Option<i64>,
}

/// An alert that is due.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct News {
    name: String,
    pub alert: Alert,
    /// Set for a problem that lasts: what to say when it ends.
    resolved: Option<String>,
    korean_resolved: String,
    is_early: bool,
    newest: Option<i64>,
}

/// A group of messages whose alert is sent if any of them is still in trouble.
pub(super) struct PendingGroup {
    pub name: String,
    /// The change number from which to count.
    pub after: Option<i64>,
    /// The number of messages, if `after` is unknown.
    pub count: u32,
    /// The end of its interval. `None` if the alert is due.
    pub waits_until_ms: Option<i64>,
}

impl News {
    /// An alert about something that has happened, and will not be reported as resolved.
    pub(super) fn event(name: String, alert: Alert) -> Self {
        Self {
            name,
            alert,
            resolved: None,
            is_early: false,
            korean_resolved: String::new(),
            newest: None,
        }
    }

    pub(super) fn of_group(group: &PendingGroup, alert: Alert) -> Self {
        Self {
            is_early: group.waits_until_ms.is_some(),
            ..Self::event(group.name.clone(), alert)
        }
    }

    fn of(problem: &Lasting) -> Self {
        Self {
            resolved: Some(problem.resolved.clone()),
            korean_resolved: problem.korean_resolved.clone(),
            newest: problem.newest,
            ..Self::event(problem.name.clone(), problem.alert.clone())
        }
    }

    fn repeating(problem: &Lasting) -> Self {
        let mut news = Self::of(problem);
        news.alert.text.insert_str(0, "Not resolved: ");
        news.alert.korean.insert_str(0, korean::NOT_RESOLVED);
        news
    }
}

impl Known {
    fn resolution(&self) -> Alert {
        let korean = if self.korean_resolved.is_empty() {
            korean::resolved_before_upgrade(&self.resolved)
        } else {
            self.korean_resolved.clone()
        };
        Alert::remark(format!("Resolved: {}.", self.resolved), korean)
    }

    /// Whether the last alert of this name is at least `interval` ago.
    fn is_quiet(&self, interval: Duration, now_ms: i64) -> bool {
        self.told_ms
            .is_none_or(|told_ms| (now_ms - told_ms).abs() >= ms(interval))
    }
}

impl Memory {
    /// Notes that messages of a group got into trouble after the change number `after`.
    pub(super) fn add(&mut self, name: String, messages: u32, after: i64) {
        let known = self.known.entry(name).or_default();
        if known.untold == 0 {
            known.after = Some(after);
        }
        known.untold = known.untold.saturating_add(messages);
    }

    /// The groups of messages whose alerts are not delivered yet.
    pub(super) fn pending_groups(&self, interval: Duration, now_ms: i64) -> Vec<PendingGroup> {
        let mut pending = Vec::new();
        for (name, known) in self.known.iter().filter(|(_, known)| known.untold > 0) {
            let recent_ms = known.told_ms.filter(|_| !known.is_quiet(interval, now_ms));
            pending.push(PendingGroup {
                name: name.clone(),
                after: known.after,
                count: known.untold,
                waits_until_ms: recent_ms.map(|told_ms| told_ms + ms(interval)),
            });
        }
        pending
    }

    pub(super) fn allows_early_alert(&self, now_ms: i64) -> bool {
        self.early_ms
            .is_none_or(|early_ms| (now_ms - early_ms).abs() >= ms(EARLY_INTERVAL))
    }

    /// Whether an alert of this name is pending, or was delivered recently.
    pub(super) fn knows(&self, name: &str) -> bool {
        self.known.contains_key(name)
    }

    /// Drops the pending alert of a group whose messages have all been dealt with.
    pub(super) fn withdraw(&mut self, name: &str) {
        self.known.remove(name);
    }

    /// Records a problem that was reported while no agent ran, so that its end is reported too.
    pub(super) fn add_reported(&mut self, name: &str, korean_title: &str) {
        let known = self.known.entry(name.to_owned()).or_default();
        known.lasts = true;
        known.resolved = name.to_owned();
        known.korean_resolved = korean::resolved(korean_title);
    }

    /// Adds the summary of an outage. If that outage's summary is still pending, it is replaced.
    pub(super) fn add_summary(&mut self, began_ms: i64, alert: Alert) {
        let is_new = self.last_outage_ms.replace(began_ms) != Some(began_ms);
        if is_new && self.summaries.len() < SUMMARIES_MAX {
            self.summaries.push(String::new());
        }

        if let Some(last) = self.summaries.last_mut() {
            *last = alert.text;
            self.summary_command = alert.command;

            self.korean_summaries
                .resize(self.summaries.len() - 1, String::new());
            self.korean_summaries.push(alert.korean);
        }
    }

    fn summary(&self, index: usize) -> Alert {
        let text = self.summaries[index].clone();
        let korean = match self.korean_summaries.get(index) {
            Some(korean) if !korean.is_empty() => korean.clone(),
            _ => korean::outage_before_upgrade(&text),
        };

        let command = self.summary_command.clone();
        let next = if command.is_empty() {
            Next::Nothing
        } else {
            Next::Page
        };
        Alert {
            text,
            korean,
            command,
            next,
        }
    }

    /// The alerts about outages and problems that are due. `lasting` must list every ongoing
    /// problem.
    pub(super) fn news(
        &mut self,
        lasting: &[Lasting],
        interval: Duration,
        now: Instant,
        now_ms: i64,
    ) -> Vec<News> {
        let mut news = Vec::new();
        let is_quiet =
            |known: Option<&Known>| known.is_none_or(|known| known.is_quiet(interval, now_ms));

        // Summaries of outages.
        if is_quiet(self.known.get(OUTAGE)) {
            for index in 0..self.summaries.len() {
                news.push(News::event(OUTAGE.into(), self.summary(index)));
            }
        }

        // An earlier release had other names for problems, so it is not known that these have
        // ended.
        self.known
            .retain(|_, known| !known.lasts || !known.resolved.is_empty());

        // Problems that have begun or still last, the most urgent first.
        for problem in lasting {
            if let Some(known) = self.known.get_mut(&problem.name)
                && known.lasts
                && known.korean_resolved.is_empty()
            {
                known.korean_resolved = problem.korean_resolved.clone();
            }

            let known = self.known.get(&problem.name);
            if news.iter().any(|one| one.name == problem.name) {
                continue;
            }

            if let Some(known) = known.filter(|known| known.lasts) {
                self.differs.remove(&problem.name);
                self.due.remove(&problem.name);

                let has_new_case = problem.newest.unwrap_or(0) > known.newest.unwrap_or(0);
                if has_new_case && known.is_quiet(interval, now_ms) {
                    news.push(News::of(problem));
                } else if known.told_ms.is_some()
                    && known.is_quiet(REPEAT_EVERY.max(interval), now_ms)
                {
                    news.push(News::repeating(problem));
                }
                continue;
            }

            let since = *self.differs.entry(problem.name.clone()).or_insert(now);
            let has_waited = now.saturating_duration_since(since) >= problem.after;
            if (has_waited || self.due.contains(&problem.name)) && is_quiet(known) {
                self.due.insert(problem.name.clone());
                news.push(News::of(problem));
            }
        }

        // Problems that have ended.
        let is_ongoing = |name: &str| lasting.iter().any(|problem| problem.name == name);
        for (name, known) in &self.known {
            if !known.lasts || is_ongoing(name) {
                continue;
            }

            let since = *self.differs.entry(name.clone()).or_insert(now);
            if now.saturating_duration_since(since) >= RESOLVED_AFTER || self.due.contains(name) {
                self.due.insert(name.clone());
                news.push(News::event(name.clone(), known.resolution()));
            }
        }

        let is_reported = |name: &str| self.known.get(name).is_some_and(|known| known.lasts);
        self.differs
            .retain(|name, _| is_ongoing(name) || is_reported(name));
        self.due.retain(|name| self.differs.contains_key(name));
        news
    }

    /// Records that these alerts were delivered.
    pub(super) fn heard(&mut self, news: &[News], interval: Duration, now_ms: i64) {
        let summaries = news.iter().filter(|one| one.name == OUTAGE).count();
        self.summaries.drain(..summaries.min(self.summaries.len()));
        self.korean_summaries
            .drain(..summaries.min(self.korean_summaries.len()));

        if news.iter().any(|one| one.is_early) {
            self.early_ms = Some(now_ms);
        }

        for one in news {
            let known = self.known.entry(one.name.clone()).or_default();
            let is_over = known.lasts && one.resolved.is_none();
            *known = Known {
                told_ms: if is_over { known.told_ms } else { Some(now_ms) },
                lasts: one.resolved.is_some(),
                resolved: one.resolved.clone().unwrap_or_default(),
                korean_resolved: one.korean_resolved.clone(),
                newest: one.newest,
                ..Known::default()
            };
            self.differs.remove(&one.name);
            self.due.remove(&one.name);
        }

        self.known.retain(|_, known| {
            known.untold > 0 || known.lasts || !known.is_quiet(interval, now_ms)
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_alert_that_is_due_stays_due_after_a_reload() {
        let after = Duration::from_secs(30);
        let outage = [Lasting {
            name: "outage".into(),
            alert: Alert::remark("down", "중단"),
            resolved: "down".into(),
            korean_resolved: "해결".into(),
            after,
            newest: None,
        }];
        let start = crate::base::clock::mono();
        let mut memory = Memory::default();
        assert_eq!(memory.news(&outage, Duration::ZERO, start, 0), []);
        let due = memory.news(&outage, Duration::ZERO, start + after, 0);

        let stored = serde_json::to_string(&memory).expect("stored");
        let mut memory: Memory = serde_json::from_str(&stored).expect("loaded");
        assert_eq!(due.len(), 1);
        assert_eq!(memory.news(&outage, Duration::ZERO, start + after, 0), due);

        memory.heard(&due, Duration::ZERO, 0);
        assert_eq!(memory.news(&[], Duration::ZERO, start + after, 0), []);
    }

    #[test]
    fn a_hook_hears_at_once_and_then_once_in_an_interval_also_after_a_restart() {
        let interval = Duration::from_secs(900);
        let begin = Instant::now();
        let mut memory = Memory::default();
        let closed = [Lasting {
            name: "gateway is down".into(),
            alert: Alert::remark("gateway is closed: no connection", ""),
            resolved: "the outage is over".into(),
            korean_resolved: String::new(),
            after: Duration::from_secs(30),
            newest: None,
        }];
        let mut untold = 0;
        for (second, messages, lasts, works, lines) in [
            (0, 3, false, true, &["ERROR: 3 messages"][..]),
            (5, 1, false, true, &[]),
            (900, 1, true, false, &["ERROR: 2 messages"]), // the hook fails
            (910, 0, true, true, &["ERROR: 2 messages"]),
            (925, 0, true, true, &[]), // has not lasted 30 s yet
            (930, 0, true, false, &["gateway is closed: no connection"]),
            (940, 0, true, true, &["gateway is closed: no connection"]),
            (945, 0, true, true, &[]),
            (950, 0, false, true, &[]),
            (980, 0, true, true, &[]), // flapping
            (990, 0, false, true, &[]),
            (1_050, 0, false, true, &["Resolved: the outage is over."]),
            (1_060, 0, true, true, &[]),
            (1_100, 0, true, true, &[]), // reported only 160 s ago
            (
                1_840,
                1,
                true,
                true,
                &["ERROR: 1 message", "gateway is closed: no connection"],
            ),
            (88_239, 0, true, true, &[]),
            (
                88_240,
                0,
                true,
                true,
                &["Not resolved: gateway is closed: no connection"],
            ), // a day later
            (88_245, 0, true, true, &[]),
        ] {
            if messages > 0 {
                memory.add("ERROR".into(), messages, 0);
                untold += messages;
            }
            let now_ms = 1_000 * second;
            let now = begin + Duration::from_secs(second as u64);

            let count = crate::base::text::format::count(untold, "message", "messages");
            let pending = memory.pending_groups(interval, now_ms).into_iter();
            let groups = pending.filter(|group| group.waits_until_ms.is_none());
            let alert = Alert::remark(format!("ERROR: {count}"), "");
            let mut news =
                Vec::from_iter(groups.map(|group| News::event(group.name, alert.clone())));
            if works && !news.is_empty() {
                untold = 0;
            }
            news.extend(memory.news(&closed[..usize::from(lasts)], interval, now, now_ms));

            let said: Vec<&str> = news.iter().map(|news| news.alert.text.as_str()).collect();
            assert_eq!(said, lines, "after {second} s");
            if works {
                memory.heard(&news, interval, now_ms);
            }
            // Simulates a restart, but keeps the timers in `differs`.
            let differs = std::mem::take(&mut memory.differs);
            let text = serde_json::to_string(&memory).expect("JSON");
            memory = Memory {
                differs,
                ..serde_json::from_str(&text).expect("the same")
            };
        }
    }

    #[test]
    fn a_history_without_korean_loses_no_alert_and_repeats_none() {
        let stored = r#"{"seen": 0, "summaries": ["An outage has ended."], "last_outage_ms": 1, "known": {
            "ended": {"told_ms": 0, "untold": 0, "lasts": true, "resolved": "it is over"},
            "lasts": {"told_ms": 0, "untold": 0, "lasts": true, "resolved": "it has lasted"}}}"#;
        let mut memory: Memory = serde_json::from_str(stored).expect("a history");
        memory.add_summary(2, Alert::remark("Another has ended.", "두 번째 중단"));
        let lasting = [Lasting {
            name: "lasts".into(),
            alert: Alert::remark("It lasts.", "계속"),
            resolved: "it has lasted".into(),
            korean_resolved: "끝".into(),
            after: Duration::ZERO,
            newest: None,
        }];

        let begin = Instant::now();
        let mut said = Vec::new();
        for (minute, lasting) in [(0, &lasting[..]), (1, &[]), (2, &[]), (3, &[])] {
            let now = begin + Duration::from_secs(60 * minute);
            let news = memory.news(lasting, RESOLVED_AFTER, now, 0);
            memory.heard(&news, RESOLVED_AFTER, 0);
            said.extend(news.into_iter().map(|one| one.alert.korean));
        }

        let expected = [
            &korean::outage_before_upgrade("An outage has ended."),
            "두 번째 중단",
            &korean::resolved_before_upgrade("it is over"),
            "끝",
        ];
        assert_eq!(said, expected);
    }
}
