//! The opt-outs that jobs add. Their notes name the job.

use std::collections::HashSet;

use super::{Covers, find, scope};
use crate::model::recipient;
use crate::operations::{Operator, Refusal};
use crate::store::outbox::suppress::rows::JOB_NOTE;

/// The number of recipients that are looked up at a time.
const BATCH: usize = 10_000;

/// Such as `job:withdrawals`, followed by a space and the job's own note.
pub(crate) fn note_of_job(job: &str, note: Option<&str>) -> String {
    match note {
        Some(note) => format!("{JOB_NOTE}{job} {note}"),
        None => format!("{JOB_NOTE}{job}"),
    }
}

/// The numbers that have no opt-out with this scope, each once. That of an erased customer counts,
/// so that her number is not stored again.
pub(crate) fn without_known(
    operator: &Operator,
    numbers: Vec<String>,
    covers: &Covers,
) -> Result<Vec<String>, Refusal> {
    let scope = scope::normalize(covers, operator)?;
    let region = operator.settings.agent.region;

    let mut new = Vec::new();
    let mut new_keys = HashSet::new();
    for batch in numbers.chunks(BATCH) {
        let known = find(operator, batch)?;
        for text in batch {
            let mut keys = recipient::keys(text, region);
            keys.truncate(1);
            let is_known = known.scopes(&keys).iter().any(|one| one.is_same(&scope));
            if !is_known && new_keys.insert(keys.concat()) {
                new.push(text.clone());
            }
        }
    }
    Ok(new)
}
