//! The state and backlog of each source, for `status` and `source list`.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::condition::SourceCondition;
use crate::model::reason::{Reason, ReasonCode};
use crate::operations::sources::store::{AnySource, Timeout};
use crate::operations::{Operator, Refusal};
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::inbox::{Load, SourceKind, SourceState};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::shared::SharingAgent;

/// The limit per message kind when counting a PostgreSQL backlog.
pub(in crate::operations) const COUNT_LIMIT: u32 = 10_000;

/// One outbox.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SourceStatus {
    /// `outbox`, or the application's name.
    pub name: String,
    /// The outbox's file path or URL.
    pub path: String,
    /// For a followed source, the application's file. `path` is then its mirror.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub follows: Option<String>,
    /// OK, or what is wrong.
    pub state: String,
    /// The reason for the state.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// When the state began, UTC milliseconds.
    pub since_ms: Option<i64>,
    /// Messages that are not ingested yet; null if the outbox cannot be read. In PostgreSQL, any
    /// agent may claim them, and at most 10,000 of each kind are counted.
    pub waiting: Option<u32>,
    /// When the oldest of them began to wait, UTC milliseconds.
    pub oldest_ms: Option<i64>,
    /// Messages that stay in the outbox until they are due.
    pub later: u32,
    /// When the first of them is due, UTC milliseconds.
    pub next_ms: Option<i64>,
    /// The agents that share it. Only `source list` asks for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agents: Vec<SharingAgent>,
}

impl SourceStatus {
    /// The state as just observed, which can be newer than the relay's report.
    pub(crate) fn observed(&self) -> SourceState {
        SourceState {
            name: self.name.clone(),
            path: self.path.clone(),
            state: self.state.clone(),
            reason: self.reason.clone(),
            reason_code: self.reason_code,
            since_ms: self.since_ms,
        }
    }

    pub(crate) fn kind(&self) -> SourceKind {
        SourceKind::of(&self.path)
    }

    pub(crate) fn is_ok(&self) -> bool {
        SourceCondition::parse(&self.state) == SourceCondition::Ok
    }

    /// Combines the relay's last report with the backlog, or with the error from counting it.
    fn new(source: SourceState, waiting: Result<Load, String>) -> Self {
        let (load, failed) = match waiting {
            Ok(load) => (Some(load), None),
            Err(_) if !source.is_ok() && source.reason_code == Some(ReasonCode::SourceDrift) => {
                (None, None)
            }
            Err(why) => (None, Some(why)),
        };
        let (failure_code, failed) = failed
            .as_deref()
            .map(Reason::parse)
            .map(Reason::into_parts)
            .unzip();

        let waiting = load.as_ref().map(|load| load.waiting);
        let load = load.unwrap_or_default();

        let is_newly_failed = source.is_ok() && failed.is_some();
        Self {
            name: source.name,
            path: source.path,
            follows: None,
            state: if is_newly_failed {
                SourceCondition::Trouble.as_str().into()
            } else {
                source.state
            },
            reason: failed.or(source.reason),
            reason_code: failure_code.or(source.reason_code),
            since_ms: source.since_ms,
            waiting,
            oldest_ms: load.oldest_ms,
            later: load.later,
            next_ms: load.next_ms,
            agents: Vec::new(),
        }
    }
}

/// The status and backlog of each outbox, including unreadable ones.
pub(in crate::operations) fn sources(
    operator: &Operator,
    reader: &Connection,
) -> Result<Vec<SourceStatus>, Refusal> {
    let sources = operator.known_sources(reader, Timeout::Short)?;
    Ok(sources
        .into_iter()
        .map(|source| status(operator, reader, source))
        .collect())
}

/// The status of the SQLite outboxes only, so that no database server is queried.
pub(crate) fn files(
    operator: &Operator,
    reader: &Connection,
) -> Result<Vec<SourceStatus>, Refusal> {
    let files = operator
        .known_sources(reader, Timeout::Short)?
        .into_iter()
        .filter(|one| one.state().kind() == SourceKind::File);
    Ok(files
        .map(|source| status(operator, reader, source))
        .collect())
}

fn status(operator: &Operator, reader: &Connection, mut source: AnySource<'_>) -> SourceStatus {
    let mut state = source.state().clone();
    let backlog = source.backlog(reader);
    let may_have_drifted = match &backlog {
        Ok(_) => may_be_stale(operator, &state),
        Err(error) => error.may_be_drift,
    };

    if may_have_drifted && let Ok(drift) = source.drift() {
        show_drift(&mut state, &drift);
    }

    let follows = followed_file(reader, &state.name).ok().flatten();
    SourceStatus {
        follows,
        ..SourceStatus::new(state, backlog.map_err(|error| error.reason))
    }
}

/// Whether the relay's last report on the schema may be out of date. A running relay reports drift
/// at once, but a repair only after a moment.
pub(super) fn may_be_stale(operator: &Operator, source: &SourceState) -> bool {
    operator.dispatcher.is_none() || source.reason_code == Some(ReasonCode::SourceDrift)
}

/// Replaces what the relay last reported about the schema.
fn show_drift(source: &mut SourceState, drift: &Drift) {
    let has_other_trouble = source
        .reason_code
        .is_some_and(|code| code != ReasonCode::SourceDrift);
    if has_other_trouble && !drift.stops_sending() {
        return;
    }

    (source.reason_code, source.reason) = drift
        .reason(&source.name)
        .as_deref()
        .map(Reason::parse)
        .map(Reason::into_parts)
        .unzip();
    let condition = if drift.stops_sending() {
        SourceCondition::Trouble
    } else {
        SourceCondition::Ok
    };
    source.state = condition.as_str().into();
}
