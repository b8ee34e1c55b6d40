//! Holds the messages that were meant for the mock vendor, once their destination is a real one. They
//! are probably tests, with invented numbers. One that has failed there, or has an unknown outcome, is held
//! when it would be sent again.
//!
//! Away from its default address, the mock is recognised only while it runs. So an address stays a
//! mock's once it was seen to be, and a former address is examined again, in case the mock has
//! started since.

use std::collections::BTreeMap;
use std::ops::Range;

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::{Context, Subject};
use crate::base::clock::DAY_MS;
use crate::config::Settings;
use crate::model::reason::{Occasion, ReasonCode};
use crate::store::inbox::Meta;
use crate::store::inbox::meta_keys::{meta_json, meta_number};

/// For how long after going live a message that is ingested can be such a test. Later, an old time
/// more likely comes from a wrong clock or an import. A scheduled message has no such limit, because
/// a shared outbox keeps it until it is due.
const INGEST_MAX_MS: i64 = DAY_MS;

/// By destination.
pub(in crate::store::inbox) type Candidates = BTreeMap<String, Candidate>;

/// An address that the mock vendor could have.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(in crate::store::inbox) struct Candidate {
    pub(in crate::store::inbox) origin: String,
    pub(in crate::store::inbox) is_mock: bool,
    /// When a destination got this address. Zero if that is unknown.
    #[serde(default)]
    pub(in crate::store::inbox) since_ms: i64,
}

pub(in crate::store::inbox) fn candidates(
    settings: &Settings,
    before: &Candidates,
    now_ms: i64,
) -> Candidates {
    let mut found = Candidates::new();
    for destination in &settings.destinations {
        let origin = destination.origin();
        // The mock has neither TLS nor a password in its URL.
        if !origin.starts_with("http://") || origin.contains('@') {
            continue;
        }

        let was_mock = before
            .values()
            .any(|one| one.is_mock && one.origin == origin);
        let known = before.values().find(|one| one.origin == origin);
        let candidate = Candidate {
            since_ms: known.map_or(now_ms, |one| one.since_ms),
            origin: origin.to_owned(),
            is_mock: was_mock || destination.is_practice(),
        };
        found.insert(destination.name.clone(), candidate);
    }
    found
}

pub(super) fn due(
    context: Context<'_>,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Option<String>> {
    let message = &*subject.message;
    let destination = message.destination.as_str();
    let Some(until_ms) = until_ms(context.inbox, destination)? else {
        return Ok(None);
    };

    let is_older = message.created_at_ms < until_ms;
    if occasion == Occasion::Ingest {
        let is_scheduled = message.not_before_ms > message.created_at_ms;
        let limit_ms = if is_scheduled {
            i64::MAX
        } else {
            INGEST_MAX_MS
        };
        let is_test = is_older && (0..limit_ms).contains(&(context.now_ms - until_ms));
        return Ok(is_test.then(reason));
    }

    // A request that a crash has cut off has no record.
    let Some(ms) = subject.record(context.inbox)?.asked_at_ms else {
        return Ok(is_older.then(reason));
    };
    // A message that was released and then tried at the real vendor is no test.
    let real = real_periods(context.inbox, destination)?;
    let was_at_mock = ms < until_ms && !real.iter().any(|period| period.contains(&ms));
    Ok(was_at_mock.then(reason))
}

/// When the destination last stopped being the mock, if it ever was.
pub(in crate::store::inbox) fn until_ms(
    inbox: &Connection,
    destination: &str,
) -> Result<Option<i64>> {
    meta_number(inbox, Meta::MockUntil.of(destination))
}

pub(in crate::store::inbox) fn real_periods(
    inbox: &Connection,
    destination: &str,
) -> Result<Vec<Range<i64>>> {
    Ok(meta_json(inbox, Meta::RealPeriods.of(destination))?.unwrap_or_default())
}

pub(in crate::store::inbox) fn reason() -> String {
    ReasonCode::MockVendor.with("it, or its original, was meant for the mock vendor")
}
