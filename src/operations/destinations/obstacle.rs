//! Explains what blocks sending, for the whole agent or for one destination.

use super::status::DestinationStatus;
use crate::base::clock;
use crate::base::text::format;
use crate::config::DestinationSettings;
use crate::model::condition::{DestinationCondition, Scope};
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason::{self, ReasonCode};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::{self, DestinationRow};

/// A snapshot of the state of all destinations.
pub(crate) struct Obstacles<'a> {
    pub(crate) operator: &'a Operator,
    pub(crate) all: Vec<DestinationRow>,
    problems: Vec<Problem>,
    now_ms: i64,
}

impl<'a> Obstacles<'a> {
    /// Reads the current state.
    pub(crate) fn now(operator: &'a Operator) -> Result<Self, Refusal> {
        let reader = operator.read()?;
        let problems = operator.survey(&reader).blocking()?;
        Ok(Self {
            operator,
            all: inbox::destinations(&reader)?,
            problems,
            now_ms: clock::wall_ms(),
        })
    }

    /// The first fault that stops all sending.
    pub(crate) fn suspension(&self) -> Option<ProblemKind> {
        self.problems
            .iter()
            .map(|problem| problem.kind)
            .find(|kind| kind.suspends())
    }

    fn find(&self, kinds: &[ProblemKind], subject: &str) -> Option<&Problem> {
        self.problems
            .iter()
            .find(|problem| kinds.contains(&problem.kind) && problem.subject == subject)
    }

    /// The first reason why all sending is stopped.
    pub(crate) fn stopped(&self) -> Option<String> {
        self.stops().into_iter().next()
    }

    /// The faults that can stop all sending, each with its name and, if it is active, an
    /// explanation. Excludes pauses.
    pub(crate) fn causes(&self) -> [(&'static str, Option<String>); 4] {
        use ProblemKind::*;
        let why = |kinds: &[ProblemKind]| self.find(kinds, "").map(Problem::explanation);
        [
            ("adopt", why(&[NeedsAdopt])),
            ("not_running", why(&[NotRunning])),
            ("database", why(&[InboxUnwritable, OutboxMoved])),
            ("disk", why(&[DiskFull])),
        ]
    }

    /// Every reason why all sending is stopped.
    pub(crate) fn stops(&self) -> Vec<String> {
        let mut stops = Vec::new();
        if self.operator.is_shutting_down() {
            stops.push("The agent is stopping, and is waiting for requests in flight.".to_owned());
        }
        for why in self.causes().into_iter().filter_map(|(_, why)| why) {
            stops.push(format!("Sending is suspended: {why}."));
        }
        stops.extend(self.pause(Scope::All.as_str()));
        stops
    }

    /// The status of a destination, without its message counts.
    pub(crate) fn of(&self, name: &str) -> DestinationStatus {
        let open = DestinationStatus {
            name: name.to_owned(),
            state: DestinationCondition::Open.as_str().into(),
            ..DestinationStatus::default()
        };

        if self.operator.settings.destination(name).is_none() {
            return DestinationStatus {
                state: DestinationCondition::Removed.as_str().into(),
                reason: Some("no longer in the settings".into()),
                reason_code: Some(ReasonCode::NoDestination),
                text: Some(format!(
                    "The destination {name:?} is no longer in the settings."
                )),
                ..open
            };
        }

        let find = |name: &str| self.all.iter().find(|known| known.name == name);
        // A global pause is reported once, not for each destination.
        for (paused, text) in [
            (find(name), self.pause(name)),
            (find(Scope::All.as_str()), None),
        ] {
            if let Some(paused) = paused.filter(|known| known.paused_at_ms.is_some()) {
                return DestinationStatus {
                    state: DestinationCondition::Paused.as_str().into(),
                    reason: paused.paused_note.clone(),
                    reason_code: paused.paused_note.as_ref().map(|_| ReasonCode::Paused),
                    text,
                    since_ms: paused.paused_at_ms,
                    ..open
                };
            }
        }

        let Some(known) = find(name) else {
            return open;
        };
        let reason = known
            .reason
            .as_deref()
            .map(|why| words::reason(why).to_owned());
        // A stopped agent does not retry.
        let is_running = self.operator.dispatcher.is_some();
        let until_ms = known
            .until_ms
            .filter(|ms| is_running && *ms > clock::wall_ms());
        let next_try = |begin: &str, now: &str| match until_ms {
            _ if !is_running => String::new(),
            Some(ms) => {
                let next = self.when(ms);
                format!(" {begin} {next}.")
            }
            None => format!(" {now}."),
        };

        let blocking = [
            ProblemKind::AccountTrouble,
            ProblemKind::DestinationDown,
            ProblemKind::Throttled,
            ProblemKind::KindsWait,
        ];
        let text = self.find(&blocking, name).map(|problem| {
            let next = match problem.kind {
                ProblemKind::KindsWait => reason
                    .as_ref()
                    .map(|kinds| format!(" There were {kinds}."))
                    .unwrap_or_default(),
                ProblemKind::Throttled => next_try("Sending resumes", "Sending resumes soon"),
                _ => next_try("Next retry", "The next message will probe it"),
            };
            format!("{}.{next} {}.", problem.what(), problem.action)
        });

        DestinationStatus {
            state: known.state.clone(),
            reason,
            reason_code: reason::code(known.reason.as_deref()),
            text,
            since_ms: known.since_ms,
            until_ms,
            ..open
        }
    }

    /// The start time and note of a global pause.
    pub(crate) fn all_paused(&self) -> Option<(i64, Option<String>)> {
        let all = self
            .all
            .iter()
            .find(|known| known.name == Scope::All.as_str())?;
        Some((all.paused_at_ms?, all.paused_note.clone()))
    }

    /// Describes the pause of a destination (or `ALL`), if it is paused.
    pub(crate) fn pause(&self, name: &str) -> Option<String> {
        self.find(&[ProblemKind::Paused], name).map(Problem::text)
    }

    /// Whether a destination is the sandbox vendor.
    pub(crate) fn is_practice(&self, name: &str) -> bool {
        self.operator
            .settings
            .destination(name)
            .is_some_and(DestinationSettings::is_practice)
    }

    /// Formats a future time: `in 20 s`, `at 15:04`.
    fn when(&self, ms: i64) -> String {
        match ms - self.now_ms {
            left @ ..60_000 => format!("in {}", words::span(left)),
            _ => self.at(ms),
        }
    }

    /// Formats a time for a sentence: `at 15:04`, `tomorrow 08:00`.
    pub(crate) fn at(&self, ms: i64) -> String {
        format::at(&self.time(ms))
    }

    /// Formats a time in the agent's zone.
    pub(crate) fn time(&self, ms: i64) -> String {
        words::time(ms, self.now_ms, &self.operator.settings.agent.timezone)
    }
}
