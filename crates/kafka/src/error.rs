//! Errors, sorted by whether a retry can help.

use std::fmt::Display;
use std::process::ExitCode;
use std::time::{Duration, Instant};

pub const RETRY_INTERVAL: Duration = Duration::from_secs(2);
const REMINDER_INTERVAL: Duration = Duration::from_secs(60);

pub type Result<T> = std::result::Result<T, Error>;

#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A server is unavailable, or refuses a request.
    #[error("{0}")]
    Transient(String),
    /// Only an operator can decide how to continue. The systemd unit does not restart the program.
    #[error("{0}")]
    Fatal(String),
}

impl Error {
    /// The exit code from sysexits.h, as the agent uses it.
    pub fn exit_code(&self) -> ExitCode {
        match self {
            Self::Transient(_) => 69.into(),
            Self::Fatal(_) => 78.into(),
        }
    }
}

/// Turns any error into a transient one that names the failed action.
pub fn cannot<E: Display>(action: impl Display) -> impl Fn(E) -> Error {
    move |cause| Error::Transient(format!("cannot {action}: {cause}"))
}

/// Logs a recurring failure once a minute, and its end.
pub struct OutageLog {
    topic: String,
    last_logged: Option<(String, Instant)>,
}

impl OutageLog {
    pub fn new(topic: &str) -> Self {
        Self {
            topic: topic.to_owned(),
            last_logged: None,
        }
    }

    pub fn failed(&mut self, cause: String) {
        let should_log = self
            .last_logged
            .as_ref()
            .is_none_or(|(last, at)| *last != cause || at.elapsed() > REMINDER_INTERVAL);
        if should_log {
            eprintln!(
                "{}: {cause}. Paused; retrying every {} s",
                self.topic,
                RETRY_INTERVAL.as_secs()
            );
            self.last_logged = Some((cause, Instant::now()));
        }
    }

    pub fn succeeded(&mut self) {
        if self.last_logged.take().is_some() {
            eprintln!("{}: resumed", self.topic);
        }
    }
}
