//! What a job's repeated lines say about a key that has several versions.
//!
//! A job prints the same lines in every run, so a line is news only if the job has stopped printing the
//! key's latest version. A correction that somebody else has made never counts as such, because the job
//! has never printed it.

use std::collections::BTreeMap;

use rusqlite::{Connection, Result};

use super::latest::{content_of, is_taken_back, newest_standing};
use crate::store::inbox::record::event_group;
use crate::store::inbox::{Fact, OWN, Record};

/// The fingerprints that a run has printed for one key, each with its line if that can be queued.
pub(crate) type Contents = BTreeMap<String, Option<u64>>;

/// A correction whose facts are out of date.
#[derive(Clone)]
pub(crate) enum Update {
    Printed { message_id: String },
    TakenBack { message_id: String },
}

fn has_printed(inbox: &Connection, job: &str, version: &Record) -> Result<bool> {
    Fact::Printed.has_value(inbox, version.message.message_id.as_str(), job)
}

/// The line with which `job` returns to an earlier version of `key`, if it does.
pub(crate) fn returning_line(
    inbox: &Connection,
    job: &str,
    key: &str,
    printed: &Contents,
) -> Result<Option<u64>> {
    let Some(latest) = newest_standing(inbox, OWN, key)? else {
        return Ok(None);
    };
    let is_own = !latest.is_conflict() || has_printed(inbox, job, &latest)?;
    if !is_own || printed.contains_key(&content_of(inbox, &latest)?) {
        return Ok(None);
    }

    for version in event_group::versions(inbox, OWN, key)?.iter().rev() {
        if let Some(line) = printed.get(&content_of(inbox, version)?) {
            return Ok(*line);
        }
    }
    Ok(None)
}

/// What changes for the held corrections of `key`, if `job` has printed exactly these contents.
pub(crate) fn updates(
    inbox: &Connection,
    job: &str,
    key: &str,
    printed: &Contents,
) -> Result<Vec<Update>> {
    let mut updates = Vec::new();
    for version in event_group::versions(inbox, OWN, key)? {
        if !version.is_held_conflict() {
            continue;
        }
        let is_printed = printed.contains_key(&content_of(inbox, &version)?);
        let was_printed = has_printed(inbox, job, &version)?;
        let is_taken_back = is_taken_back(inbox, &version)?;

        let message_id = version.message.message_id.to_string();
        if is_printed && (!was_printed || is_taken_back) {
            updates.push(Update::Printed { message_id });
        } else if !is_printed && was_printed && !is_taken_back {
            updates.push(Update::TakenBack { message_id });
        }
    }
    Ok(updates)
}
