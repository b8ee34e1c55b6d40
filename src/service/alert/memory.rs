//! Deduplicates a hook's alerts. A problem is reported when it begins, daily while it lasts, and
//! when it is resolved, but at most once per interval. An alert stays pending until it is
//! delivered.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use crate::base::clock::ms;
use crate::model::examples::Examples;

/// Delay before "Resolved", because a problem can briefly disappear after a restart.
const RESOLVED_AFTER: Duration = Duration::from_secs(60);
pub const REPEAT_EVERY: Duration = Duration::from_secs(24 * 3_600);
/// The name under which summaries of outages are remembered.
const OUTAGE: &str = "outage";
const SUMMARIES_MAX: usize = 10;

/// An ongoing problem.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lasting {
    /// The headline, which also identifies the problem and so must be stable.
    pub what: String,
    /// The cause and its consequences.
    pub why: String,
    /// How long the problem must last to be reported.
    pub after: Duration,
}

/// A hook's alert history, stored in `inbox.db`.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Memory {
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
    /// When each unreported start or end of a problem was first seen.
    #[serde(skip)]
    differs: BTreeMap<String, Instant>,
}

#[derive(Debug, Default, Serialize, Deserialize)]
struct Known {
    /// When the last alert was delivered, in UTC milliseconds.
    told_ms: Option<i64>,
    /// The number of affected messages that are not reported yet.
    untold: u32,
    /// What has happened to them, in sentences.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    meaning: String,
    #[serde(default)]
    examples: Examples,
    /// Whether the problem was reported as ongoing, and not yet as resolved.
    lasts: bool,
}

/// A pending alert.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct News {
    what: String,
    /// The text to deliver.
    pub line: String,
    lasts: bool,
}

impl Memory {
    /// Counts messages affected by the problem `what`.
    pub fn add(&mut self, what: String, messages: u32, meaning: String, examples: &Examples) {
        let known = self.known.entry(what).or_default();
        known.untold += messages;
        known.meaning = meaning;
        known.examples.extend(examples);
    }

    /// Records a problem that was reported while no agent ran, so that its end is reported too.
    pub fn add_reported(&mut self, what: &str) {
        self.known.entry(what.to_owned()).or_default().lasts = true;
    }

    /// Adds the summary of an outage, unless that outage has been added before.
    pub fn add_summary(&mut self, began_ms: i64, line: String) {
        let is_new = self.last_outage_ms.replace(began_ms) != Some(began_ms);
        if is_new && self.summaries.len() < SUMMARIES_MAX {
            self.summaries.push(line);
        }
    }

    /// The alerts that are due. `lasting` must list every ongoing problem.
    pub fn news(
        &mut self,
        lasting: &[Lasting],
        interval: Duration,
        now: Instant,
        now_ms: i64,
    ) -> Vec<News> {
        let mut news = Vec::new();
        let is_quiet = |known: Option<&Known>| {
            let told_ms = known.and_then(|known| known.told_ms);
            told_ms.is_none_or(|told_ms| (now_ms - told_ms).abs() >= ms(interval))
        };

        // Messages in trouble, by cause.
        for (what, known) in &self.known {
            if known.untold == 0 || !is_quiet(Some(known)) {
                continue;
            }

            let messages = if known.untold == 1 {
                "message"
            } else {
                "messages"
            };
            let mut line = format!("{what}: {} {messages}", known.untold);
            if !known.meaning.is_empty() {
                line += &format!(". {}{}", known.meaning, known.examples);
            }
            news.push(News {
                what: what.clone(),
                line,
                lasts: false,
            });
        }

        // Summaries of outages.
        if is_quiet(self.known.get(OUTAGE)) {
            news.extend(self.summaries.iter().map(|line| News {
                what: OUTAGE.into(),
                line: line.clone(),
                lasts: false,
            }));
        }

        // Problems that have begun, still last or have ended.
        let known_to_last = self
            .known
            .iter()
            .filter(|(_, known)| known.lasts)
            .map(|(what, _)| what);
        let all: BTreeSet<String> = known_to_last
            .chain(lasting.iter().map(|one| &one.what))
            .cloned()
            .collect();
        self.differs.retain(|what, _| all.contains(what));

        for what in all {
            let known = self.known.get(&what);
            let lasts = lasting.iter().find(|one| one.what == what);

            let is_unchanged = known.is_some_and(|known| known.lasts) == lasts.is_some();
            if is_unchanged {
                self.differs.remove(&what);
                let silent_ms = known
                    .and_then(|known| known.told_ms)
                    .map_or(0, |told_ms| (now_ms - told_ms).abs());
                if let Some(one) = lasts
                    && silent_ms >= ms(REPEAT_EVERY.max(interval))
                {
                    news.push(News {
                        line: format!("Not resolved: {what}: {}", one.why),
                        what,
                        lasts: true,
                    });
                }
                continue;
            }

            let since = *self.differs.entry(what.clone()).or_insert(now);
            let elapsed = now.saturating_duration_since(since);
            match lasts {
                Some(one) if elapsed >= one.after && is_quiet(known) => {
                    news.push(News {
                        line: format!("{what}: {}", one.why),
                        what,
                        lasts: true,
                    });
                }
                None if elapsed >= RESOLVED_AFTER => {
                    news.push(News {
                        line: format!("Resolved: {what}"),
                        what,
                        lasts: false,
                    });
                }
                _ => {}
            }
        }
        news
    }

    /// Records that these alerts were delivered.
    pub fn heard(&mut self, news: &[News], interval: Duration, now_ms: i64) {
        if news.iter().any(|one| one.what == OUTAGE) {
            self.summaries.clear();
        }

        for one in news {
            let known = self.known.entry(one.what.clone()).or_default();
            let is_over = known.lasts && !one.lasts;
            *known = Known {
                told_ms: if is_over { known.told_ms } else { Some(now_ms) },
                lasts: one.lasts,
                ..Known::default()
            };
        }

        self.known.retain(|_, known| {
            let is_recent = known
                .told_ms
                .is_some_and(|told_ms| (now_ms - told_ms).abs() < ms(interval));
            known.untold > 0 || known.lasts || is_recent
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hook_hears_at_once_and_then_once_in_an_interval_also_after_a_restart() {
        let interval = Duration::from_secs(900);
        let begin = Instant::now();
        let mut memory = Memory::default();
        let closed = [Lasting {
            what: "gateway is closed".into(),
            why: "no connection".into(),
            after: Duration::from_secs(30),
        }];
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
            (1_050, 0, false, true, &["Resolved: gateway is closed"]),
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
                memory.add(
                    "ERROR".into(),
                    messages,
                    String::new(),
                    &Examples::default(),
                );
            }
            let now_ms = 1_000 * second;
            let now = begin + Duration::from_secs(second as u64);
            let news = memory.news(&closed[..usize::from(lasts)], interval, now, now_ms);
            let said: Vec<&str> = news.iter().map(|news| news.line.as_str()).collect();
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
}
