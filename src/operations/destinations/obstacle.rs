//! Explains what blocks sending, for the whole agent or for one destination.

use std::sync::atomic::Ordering;

use super::status::DestinationStatus;
use crate::base::{clock, disk};
use crate::config::DestinationSettings;
use crate::model::condition::{DestinationCondition, Scope};
use crate::model::reason::{self, ReasonCode};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::recovery::moving::FinalMark;
use crate::store::inbox::{self, DestinationRow};

/// Describes the sandbox vendor in warnings.
pub const PRACTICE: &str =
    "the mock vendor, which delivers no real messages. Remove `url` from the settings to use the real vendor";

/// A snapshot of the state of all destinations.
pub struct Obstacles<'a> {
    operator: &'a Operator,
    all: Vec<DestinationRow>,
    /// Why the inbox needs `adopt`, and the command to run.
    copy: Option<String>,
    now_ms: i64,
}

impl<'a> Obstacles<'a> {
    /// Reads the current state.
    pub fn now(operator: &'a Operator) -> Result<Self, Refusal> {
        let reader = operator.read()?;
        let command = match FinalMark::read(&reader)? {
            Some(_) => {
                "`onceward adopt --moved` if no server has run from this final backup, and otherwise `onceward adopt`"
            }
            None => "`onceward adopt`",
        };
        let copy =
            inbox::needs_adopt(&reader)?.map(|why| format!("{why}. To send from this data, run {command}"));
        let all = inbox::destinations(&reader)?;
        Ok(Self { operator, all, copy, now_ms: clock::wall_ms() })
    }

    /// The first reason why all sending is stopped.
    pub fn stopped(&self) -> Option<String> {
        self.stops().into_iter().next()
    }

    /// The faults that can stop all sending, each with its name and, if it is active, an explanation. Excludes pauses.
    pub fn causes(&self) -> [(&'static str, Option<String>); 4] {
        let Operator { dispatcher, settings, .. } = self.operator;
        let copy = self.copy.clone();
        let trouble = dispatcher.as_ref().and_then(|dispatcher| dispatcher.trouble());
        let dir = &settings.agent.state_dir;
        let full =
            disk::is_low(dir).then(|| format!("the disk of {} has less than 64 MiB free", dir.display()));
        [("adopt", copy), ("not_running", self.operator.not_running()), ("database", trouble), ("disk", full)]
    }

    /// Every reason why all sending is stopped.
    pub fn stops(&self) -> Vec<String> {
        let stopping = self.operator.is_stopping.load(Ordering::Relaxed);
        let stopping =
            stopping.then(|| "The agent is stopping, and is waiting for requests in flight.".to_owned());
        let causes = self.causes().into_iter().filter_map(|(_, why)| why);
        let told = causes.map(|why| format!("Sending is suspended: {why}."));
        stopping.into_iter().chain(told).chain(self.pause(Scope::All.as_str())).collect()
    }

    /// The status of a destination, without its message counts.
    pub fn of(&self, name: &str) -> DestinationStatus {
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
                text: Some(format!("The destination {name:?} is no longer in the settings.")),
                ..open
            };
        }
        let find = |name: &str| self.all.iter().find(|known| known.name == name);
        // A global pause is reported once, not for each destination.
        for (paused, text) in [(find(name), self.pause(name)), (find(Scope::All.as_str()), None)] {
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
        let reason = known.reason.as_deref().map(|why| words::reason(why).to_owned());
        let why = reason.as_deref().unwrap_or("no reason given");
        // A stopped agent does not retry.
        let is_running = self.operator.dispatcher.is_some();
        let until_ms = known.until_ms.filter(|ms| is_running && *ms > clock::wall_ms());
        let next = |begin: &str, now: &str| match until_ms.map(|ms| self.when(ms)) {
            _ if !is_running => String::new(),
            Some(next) => format!(" {begin} {next}."),
            None => format!(" {now}."),
        };
        let text = match known.condition() {
            Some(DestinationCondition::Closed) => Some(format!(
                "{name} is closed: {why}.{}",
                next("Next retry", "The next message will probe it")
            )),
            Some(DestinationCondition::Waiting) => {
                Some(format!("{name} is waiting: {why}.{}", next("Sending resumes", "Sending resumes soon")))
            }
            _ => reason.as_ref().map(|why| format!("{name}: {why}.")),
        };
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
    pub fn all_paused(&self) -> Option<(i64, Option<String>)> {
        let all = self.all.iter().find(|known| known.name == Scope::All.as_str())?;
        Some((all.paused_at_ms?, all.paused_note.clone()))
    }

    /// Describes the pause of a destination (or `ALL`), if it is paused.
    pub fn pause(&self, name: &str) -> Option<String> {
        let known = self.all.iter().find(|known| known.name == name)?;
        let since = self.time(known.paused_at_ms?);
        let note = known.paused_note.as_ref().map(|note| format!(" ({note})")).unwrap_or_default();
        let scope = Scope::parse(name);
        if self.operator.is_paused_everywhere(scope) {
            let (what, argument) = match scope {
                Scope::All => ("Sending", String::new()),
                Scope::One(name) => (name, format!(" {name}")),
            };
            return Some(format!(
                "{what} has been paused for all servers since {since}{note}. To resume, run `onceward resume{argument} --all-servers`."
            ));
        }
        let shared = self.operator.shared();
        let (what, command) = match scope {
            Scope::All if shared.is_empty() => ("Everything", "onceward resume".to_owned()),
            Scope::All => ("This server", "onceward resume".to_owned()),
            Scope::One(name) => (name, format!("onceward resume {name}")),
        };
        let mut text = format!("{what} has been paused since {since}{note}. To resume, run `{command}`.");
        if !shared.is_empty() {
            text += &format!(
                " Other servers that share {shared} keep sending until they are paused, too: add --all-servers."
            );
        }
        Some(text)
    }

    /// Whether a destination is the sandbox vendor.
    pub fn is_practice(&self, name: &str) -> bool {
        self.operator.settings.destination(name).is_some_and(DestinationSettings::is_practice)
    }

    /// A warning for each destination that is the sandbox vendor.
    pub fn practice(&self) -> impl Iterator<Item = String> {
        let practice = self.operator.settings.destinations.iter().filter(|one| one.is_practice());
        practice.map(|one| format!("{} is {PRACTICE}.", one.name))
    }

    /// A warning for each destination whose delivery reports cannot be fetched.
    pub fn without_reports(&self) -> impl Iterator<Item = String> {
        let told = |one: &DestinationRow| {
            Some((one.name.clone(), words::reason(one.reports.as_deref()?).to_owned()))
        };
        self.all
            .iter()
            .filter_map(told)
            .map(|(name, why)| format!("Delivery reports from {name} cannot be fetched: {why}."))
    }

    /// Whether the reports of this destination cannot be fetched.
    pub fn lacks_reports(&self, name: &str) -> bool {
        self.all.iter().any(|one| one.name == name && one.reports.is_some())
    }

    /// `in 20 s`, `at 15:04`.
    fn when(&self, ms: i64) -> String {
        match ms - self.now_ms {
            left @ ..60_000 => format!("in {}", words::span(left)),
            _ => format!("at {}", self.time(ms)),
        }
    }

    /// Formats a time in the agent's zone.
    pub fn time(&self, ms: i64) -> String {
        words::time(ms, self.now_ms, &self.operator.settings.agent.timezone)
    }
}
