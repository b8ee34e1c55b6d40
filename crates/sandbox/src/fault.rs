//! Faults: which requests they match, and what they do. `faults.txt` describes their syntax.
//!
//! Each fault counts the requests that match it. The first fault that matches a request and whose
//! schedule (`after`, `first`, `every`, `chance`) selects that count acts on it. Later faults do
//! not count that request.

use std::str::FromStr;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use crate::message::Message;

/// One fault, parsed from text such as `status=500,every=10`. The syntax is in
/// [`FAULTS_HELP`](crate::FAULTS_HELP).
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Fault {
    id: Option<String>,
    recipient: Option<String>,
    path: Option<String>,
    once: bool,
    after: u64,
    first: Option<u64>,
    every: Option<u64>,
    chance: Option<f64>,
    pub(crate) action: Action,
    /// Replaces the code of [`Action::Code`] at vendors other than BizPpurio.
    pub(crate) vendor_code: Option<i32>,
    pub(crate) delay: Duration,
    pub(crate) retry_after: Option<String>,
    accepted: Option<bool>,
    pub(crate) report: ReportPlan,
}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum Action {
    /// Answers as if there were no fault.
    #[default]
    Usual,
    Status(u16),
    Code(u16),
    Hang(Option<Duration>),
    Close(When),
    Reset(When),
    CutHead,
    CutBody,
    Garbage,
}

/// When a connection ends.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum When {
    /// After the request was read, without an answer.
    Read,
    /// Right after the answer.
    Answer,
    /// A moment after the answer.
    Idle,
}

/// The delivery report of an accepted message.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) enum ReportPlan {
    #[default]
    Delivered,
    None,
    Twice,
    Fallback,
    Result(u16),
}

/// The error for a fault that cannot be parsed.
#[derive(Clone, Debug, thiserror::Error, PartialEq)]
#[error("`{word}`: {problem}")]
pub struct FaultError {
    word: String,
    problem: &'static str,
}

impl FromStr for Fault {
    type Err = FaultError;

    fn from_str(text: &str) -> Result<Self, FaultError> {
        let mut fault = Self::default();
        for word in text.split(',').map(str::trim) {
            let (name, value) = word.split_once('=').unwrap_or((word, ""));
            fault.read(name, value).map_err(|problem| FaultError {
                word: word.to_owned(),
                problem,
            })?;
        }
        Ok(fault)
    }
}

impl Fault {
    fn read(&mut self, name: &str, value: &str) -> Result<(), &'static str> {
        let text = || Some(value.to_owned());
        match (name, value) {
            ("id", _) => self.id = text(),
            ("recipient", _) => self.recipient = text(),
            ("path", _) => self.path = text(),
            ("once", "") => self.once = true,
            ("after", _) => self.after = number(value)?,
            ("first", _) => self.first = Some(number(value)?),
            ("every", _) => self.every = Some(number(value)?),
            ("chance", _) => self.chance = Some(number(value)?),

            ("status", _) => self.act(Action::Status(number(value)?))?,
            ("code", _) => self.act(Action::Code(number(value)?))?,
            ("vendor_code", _) => {
                self.vendor_code = Some(number(value)?);
                self.act(Action::Code(value.parse().unwrap_or(9000)))?;
            }
            ("hang", "") => self.act(Action::Hang(None))?,
            ("hang", _) => self.act(Action::Hang(Some(duration(value)?)))?,
            ("close", _) => self.act(Action::Close(when(value)?))?,
            ("reset", _) => self.act(Action::Reset(when(value)?))?,
            ("cut", "head") => self.act(Action::CutHead)?,
            ("cut", "body") => self.act(Action::CutBody)?,
            ("garbage", "") => self.act(Action::Garbage)?,

            ("delay", _) => self.delay = duration(value)?,
            ("retry_after", _) => self.retry_after = text(),
            ("accepted", "yes" | "no") => self.accepted = Some(value == "yes"),
            ("report", "no") => self.report = ReportPlan::None,
            ("report", "twice") => self.report = ReportPlan::Twice,
            ("report", "fallback") => self.report = ReportPlan::Fallback,
            ("report", _) => self.report = ReportPlan::Result(number(value)?),
            _ => return Err("unknown fault"),
        }
        Ok(())
    }

    fn act(&mut self, action: Action) -> Result<(), &'static str> {
        if self.action != Action::Usual {
            return Err("a fault can have only one action; add a second fault");
        }
        self.action = action;
        Ok(())
    }

    /// Whether this fault's filters match a request. `message` is `None` for a request without a
    /// message, such as a login.
    fn matches(&self, path: &str, message: Option<&Message>) -> bool {
        let path_fits = match &self.path {
            Some(prefix) => path.starts_with(prefix),
            None => message.is_some(),
        };

        let nothing = Message::default();
        let message = message.unwrap_or(&nothing);
        let id_fits = self
            .id
            .as_deref()
            .is_none_or(|id| match id.strip_suffix('*') {
                Some(prefix) => message.id.starts_with(prefix),
                None => message.id == id,
            });
        let recipient_fits = self
            .recipient
            .as_ref()
            .is_none_or(|suffix| message.recipient.ends_with(suffix));

        path_fits && id_fits && recipient_fits && (!self.once || message.arrived == 1)
    }

    /// Whether this fault acts on the `count`th request that matches it.
    fn acts_on(&self, count: u64, rng: &mut fastrand::Rng) -> bool {
        count > self.after
            && self.first.is_none_or(|first| count - self.after <= first)
            && self
                .every
                .is_none_or(|every| (count - self.after).is_multiple_of(every))
            && self.chance.is_none_or(|chance| rng.f64() < chance)
    }

    /// Whether the vendor carries out the request, whatever it then responds.
    pub(crate) fn accepts(&self) -> bool {
        self.accepted.unwrap_or(match self.action {
            Action::Status(status) => (200..300).contains(&status),
            Action::Code(code) => code == 1000,
            _ => true,
        })
    }

    /// Whether the client gets the complete response.
    pub(crate) fn answers(&self) -> bool {
        use Action::{Close, Code, Reset, Status, Usual};
        matches!(
            self.action,
            Usual | Status(_) | Code(_) | Close(When::Answer | When::Idle) | Reset(When::Idle)
        )
    }
}

fn number<T: FromStr>(value: &str) -> Result<T, &'static str> {
    value.parse().map_err(|_| "expected a number")
}

fn duration(value: &str) -> Result<Duration, &'static str> {
    let duration = value
        .parse::<jiff::SignedDuration>()
        .ok()
        .and_then(|duration| duration.try_into().ok());
    duration.ok_or("expected a duration such as 200ms, 2s or 1m")
}

fn when(value: &str) -> Result<When, &'static str> {
    match value {
        "" | "read" => Ok(When::Read),
        "answer" => Ok(When::Answer),
        "idle" => Ok(When::Idle),
        _ => Err("expected read, answer or idle"),
    }
}

/// The faults in force.
#[derive(Default)]
pub(crate) struct Faults(Mutex<Vec<ActiveFault>>);

struct ActiveFault {
    fault: Fault,
    /// Number of requests that have matched.
    count: u64,
    /// Decides `chance`. Its seed is the same in every run.
    rng: fastrand::Rng,
}

impl Faults {
    pub fn set(&self, faults: Vec<Fault>) {
        let faults = faults
            .into_iter()
            .zip(1..)
            .map(|(fault, seed)| ActiveFault {
                fault,
                count: 0,
                rng: fastrand::Rng::with_seed(seed),
            })
            .collect();
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = faults;
    }

    /// The fault that acts on this request, or else one that does nothing.
    pub fn find(&self, path: &str, message: Option<&Message>) -> Fault {
        let mut faults = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        for active in faults.iter_mut() {
            if !active.fault.matches(path, message) {
                continue;
            }

            active.count += 1;
            if active.fault.acts_on(active.count, &mut active.rng) {
                return active.fault.clone();
            }
        }
        Fault::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_acts_on_the_requests_that_it_names() {
        let message = Message {
            id: "m1".into(),
            recipient: "0105000500".into(),
            arrived: 1,
            ..Message::default()
        };
        for (fault, expected) in [
            ("status=500", "xxxxxx"),
            ("status=500,after=2", "..xxxx"),
            ("status=500,first=2", "xx...."),
            ("status=500,after=1,first=2", ".xx..."),
            ("status=500,every=3", "..x..x"),
            ("status=500,id=m*,recipient=0500,once", "xxxxxx"),
            ("status=500,id=m", "......"),
            ("status=500,recipient=0501", "......"),
            ("status=500,path=/other", "......"),
        ] {
            let faults = Faults::default();
            faults.set(vec![fault.parse().unwrap()]);
            let acts = |_| {
                if faults.find("/send", Some(&message)) == Fault::default() {
                    '.'
                } else {
                    'x'
                }
            };
            assert_eq!((0..6).map(acts).collect::<String>(), expected, "{fault}");
        }
        let faults = Faults::default();
        faults.set(vec!["status=500".parse().unwrap()]);
        assert_eq!(
            faults.find("/v1/token", None),
            Fault::default(),
            "a login is no message"
        );
    }

    #[test]
    fn what_is_no_fault_is_refused() {
        for text in [
            "",
            "stauts=500",
            "status",
            "status=500,reset",
            "delay=5",
            "cut=tail",
            "once=2",
            "first=x",
        ] {
            assert!(text.parse::<Fault>().is_err(), "{text}");
        }
        assert_eq!(
            crate::magic_faults().len(),
            crate::MAGIC_HELP.lines().count()
        );
    }
}
