//! The state and backlog of each source, for `status` and `source list`.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use crate::model::condition::SourceCondition;
use crate::model::reason::{Reason, ReasonCode};
use crate::operations::{Operator, Refusal};
use crate::store::db::DbError;
use crate::store::inbox::{Load, SourceState};
use crate::store::outbox::drift::Drift;
use crate::store::outbox::shared::SharingAgent;
use crate::store::outbox::sqlite;
use crate::store::outbox::sqlite::waiting;
use crate::store::{inbox, outbox};

/// In PostgreSQL so many messages of each kind are counted.
pub(in crate::operations) const COUNTED: u32 = 10_000;

/// One outbox.
#[derive(Clone, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct SourceStatus {
    /// `outbox`, or the application's name.
    pub name: String,
    /// Its file.
    pub path: String,
    /// OK, or what is wrong.
    pub state: String,
    /// Why, in words.
    pub reason: Option<String>,
    /// The code of the reason, for programs.
    pub reason_code: Option<ReasonCode>,
    /// Since when, UTC milliseconds.
    pub since_ms: Option<i64>,
    /// Messages that the agent has not taken over yet; none if nobody can tell. In PostgreSQL they wait for any agent, and are
    /// counted up to 10,000 of each kind.
    pub waiting: Option<u32>,
    /// Since when the oldest of them waits, UTC milliseconds.
    pub oldest_ms: Option<i64>,
    /// Messages that stay there until they are due.
    pub later: u32,
    /// When the first of them is due, UTC milliseconds.
    pub next_ms: Option<i64>,
    /// The agents that share it. Only `source list` asks for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub agents: Vec<SharingAgent>,
}

impl SourceStatus {
    pub(crate) fn is_ok(&self) -> bool {
        SourceCondition::parse(&self.state) == SourceCondition::Ok
    }

    /// As its relay sees it, and what waits there or why nobody can tell.
    fn new(source: SourceState, waiting: Result<Load, String>) -> Self {
        let (load, failed) = match waiting {
            Ok(load) => (Some(load), None),
            Err(_) if !source.is_ok() && source.reason_code == Some(ReasonCode::SourceDrift) => (None, None),
            Err(why) => (None, Some(why)),
        };
        let (failure_code, failed) = failed.as_deref().map(Reason::parse).map(Reason::into_parts).unzip();
        let waiting = load.as_ref().map(|load| load.waiting);
        let Load { oldest_ms, later, next_ms, .. } = load.unwrap_or_default();
        let is_newly_failed = source.is_ok() && failed.is_some();
        Self {
            name: source.name,
            path: source.path,
            state: if is_newly_failed { SourceCondition::Trouble.as_str().into() } else { source.state },
            reason: failed.or(source.reason),
            reason_code: failure_code.or(source.reason_code),
            since_ms: source.since_ms,
            waiting,
            oldest_ms,
            later,
            next_ms,
            agents: Vec::new(),
        }
    }
}

/// Each outbox, with what still waits there. One that is locked, gone or does not answer says so.
pub(in crate::operations) fn sources(
    operator: &Operator,
    reader: &Connection,
) -> Result<Vec<SourceStatus>, Refusal> {
    let mut all = files(operator, reader)?;
    let mut listed = inbox::sources(reader)?;
    // The agent lists a new [[source]] only once it has started.
    for shared in &operator.settings.sources {
        if listed.iter().all(|source| source.name != shared.name) {
            let (name, path) = (shared.name.clone(), shared.url.clone());
            listed.push(SourceState {
                name,
                path,
                state: SourceCondition::Ok.as_str().into(),
                reason: None,
                reason_code: None,
                since_ms: None,
            });
        }
    }
    for mut source in listed.into_iter().filter(|source| outbox::is_shared(&source.path)) {
        let waiting = match operator.settings.sources.iter().find(|shared| shared.name == source.name) {
            Some(shared) => operator
                .ask_shared(shared, |server, this| {
                    let mut load = server.waiting(COUNTED)?;
                    let is_in_transit =
                        |key: &&String| !inbox::has_key(reader, &source.name, key).unwrap_or(false);
                    load.waiting +=
                        server.claimed_keys(this, COUNTED)?.iter().filter(is_in_transit).count() as u32;
                    Ok(load)
                })
                .map_err(|why| ReasonCode::SourceUnusable.with(why)),
            None => Err(ReasonCode::SourceRemoved
                .with(source.reason.as_deref().unwrap_or("it is not in the settings"))),
        };
        if may_be_stale(operator, &source)
            && let Some(shared) = operator.settings.sources.iter().find(|shared| shared.name == source.name)
            && let Ok(drift) = operator.ask_shared(shared, |server, _| server.drift())
        {
            show_drift(&mut source, &drift);
        }
        all.push(SourceStatus::new(source, waiting));
    }
    Ok(all)
}

/// A running relay reports drift at once, but a repair only after a moment.
fn may_be_stale(operator: &Operator, source: &SourceState) -> bool {
    operator.dispatcher.is_none() || source.reason_code == Some(ReasonCode::SourceDrift)
}

/// Replaces what the relay last reported about the schema.
fn show_drift(source: &mut SourceState, drift: &Drift) {
    if drift.stops_sending() || source.reason_code.is_none_or(|code| code == ReasonCode::SourceDrift) {
        (source.reason_code, source.reason) =
            drift.reason(&source.name).as_deref().map(Reason::parse).map(Reason::into_parts).unzip();
        let condition = if drift.stops_sending() { SourceCondition::Trouble } else { SourceCondition::Ok };
        source.state = condition.as_str().into();
    }
}

/// Those that are files.
pub fn files(operator: &Operator, reader: &Connection) -> Result<Vec<SourceStatus>, Refusal> {
    let look = |mut source: SourceState| {
        let count = waiting::count(source.path.as_ref(), |key| inbox::has_key(reader, &source.name, key));
        let is_unreadable = matches!(count, Err(DbError::Sqlite { .. }));
        if (is_unreadable || count.is_ok() && may_be_stale(operator, &source))
            && let Ok(drift) = sqlite::drift::inspect(source.path.as_ref())
        {
            show_drift(&mut source, &drift);
        }
        let load = |(waiting, oldest_ms)| Load { waiting, oldest_ms, ..Load::default() };
        SourceStatus::new(source, count.map(load).map_err(|error| error.source_reason()))
    };
    Ok(operator.sources(reader)?.into_iter().map(look).collect())
}
