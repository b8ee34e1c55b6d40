//! The lines with `"action": "cancel"`. A run applies them before it looks at any other line, so
//! their place in the output does not matter, and neither does a failure to queue.
//!
//! A key that has no message is not remembered. If the same run brings its message, `lines.rs`
//! cancels that in the turn that ingests it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::output::for_each_line;
use super::run::Run;
use crate::ingest::{job_line, route};
use crate::model::message::Message;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::actions::requests::{Cancellation, left_to_cancel};
use crate::store::inbox::{OWN, has_key};
use crate::store::outbox::sqlite::{own_path, waiting};

const KEYS_PER_TURN: usize = 256;
/// Maximum number of keys that a dry run names, of each sort.
const SHOWN_MAX: usize = 1_000;

#[derive(Default)]
pub(super) struct Cancellations {
    keys: BTreeSet<String>,
    line_numbers: BTreeSet<u64>,
}

/// What a run's cancellations have changed, or a dry run's would change.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct CancellationsReport {
    /// The keys that the output cancels, including those with nothing left to change.
    pub(crate) keys: u32,
    /// The messages that have become CANCELLED, including new ones.
    pub(crate) cancelled: u32,
    /// The messages that had gone, and are now marked so that they are never resent.
    pub(crate) too_late: u32,
    /// In a dry run: the keys of those messages.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) cancelled_keys: BTreeSet<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) too_late_keys: BTreeSet<String>,
}

/// A key whose cancellation changes something.
#[derive(Clone)]
struct Change {
    key: String,
    /// Its row from `enqueue`, the API or an application, if the relay has not ingested that yet.
    in_outbox: Option<Message>,
    effects: Vec<Cancellation>,
}

impl Cancellations {
    pub(super) fn in_output(output: &[u8]) -> Result<Self, Refusal> {
        let mut found = Self::default();
        for_each_line(output, |line| {
            if let Some(key) = job_line::cancelled_key(line) {
                found.keys.insert(key);
                found.line_numbers.insert(line.number);
            }
            Ok(())
        })?;
        Ok(found)
    }

    pub(super) fn has_key(&self, key: &str) -> bool {
        self.keys.contains(key)
    }

    pub(super) fn has_line(&self, number: u64) -> bool {
        self.line_numbers.contains(&number)
    }

    /// Cancels the stored messages. It needs no free disk space beyond the reserve for outcomes.
    pub(super) fn apply(&self, run: &Run<'_>) -> Result<CancellationsReport, Refusal> {
        let mut report = self.empty_report();

        for changes in self.changes(run.operator)?.chunks(KEYS_PER_TURN) {
            let changes = changes.to_vec();
            let job = run.job.name.clone();
            let effects = run.operator.write(move |turn| {
                let mut effects = Vec::new();
                for change in &changes {
                    if let Some(message) = &change.in_outbox {
                        turn.ingest_ahead(message)?;
                    }
                    effects.extend(turn.cancel_for_job(&job, &change.key)?);
                }
                Ok(effects)
            })?;

            for effect in effects {
                report.count(effect);
            }
        }
        Ok(report)
    }

    /// What a run would do to the stored messages, and to the new ones with these keys.
    pub(super) fn preview(
        &self,
        operator: &Operator,
        new_keys: &[String],
    ) -> Result<CancellationsReport, Refusal> {
        let mut report = self.empty_report();

        for change in self.changes(operator)? {
            for effect in change.effects {
                report.count_with_key(effect, &change.key);
            }
        }
        for key in new_keys {
            if !report.cancelled_keys.contains(key) {
                report.count_with_key(Cancellation::Stops, key);
            }
        }
        Ok(report)
    }

    fn empty_report(&self) -> CancellationsReport {
        CancellationsReport {
            keys: self.keys.len() as u32,
            ..CancellationsReport::default()
        }
    }

    /// Finds the keys that need a turn. Usually there is none.
    fn changes(&self, operator: &Operator) -> Result<Vec<Change>, Refusal> {
        if self.keys.is_empty() {
            return Ok(Vec::new());
        }

        // The outbox comes first, so that a row that is being ingested is found in one of the two.
        let settings = &operator.settings;
        let mut in_outbox = BTreeMap::new();
        for mut row in waiting::with_keys(&own_path(&settings.agent.state_dir), &self.keys)? {
            route::assign(&mut row.message, &settings.routes);
            in_outbox.insert(row.message.dedup_key.clone(), row.message);
        }

        let reader = operator.read()?;
        let snapshot = reader.unchecked_transaction()?;
        let mut changes = Vec::new();
        for key in &self.keys {
            let left = left_to_cancel(&snapshot, key)?;
            let mut effects = Vec::from_iter(left.iter().map(Cancellation::of));

            let mut message = in_outbox.remove(key);
            if message.is_some() && has_key(&snapshot, OWN, key)? {
                message = None;
            }
            if message.is_some() {
                effects.push(Cancellation::Stops);
            }

            if !effects.is_empty() {
                changes.push(Change {
                    key: key.clone(),
                    in_outbox: message,
                    effects,
                });
            }
        }
        Ok(changes)
    }
}

impl CancellationsReport {
    fn count(&mut self, effect: Cancellation) {
        if is_in_time(effect) {
            self.cancelled += 1;
        } else {
            self.too_late += 1;
        }
    }

    fn count_with_key(&mut self, effect: Cancellation, key: &str) {
        self.count(effect);

        let keys = if is_in_time(effect) {
            &mut self.cancelled_keys
        } else {
            &mut self.too_late_keys
        };
        if keys.len() < SHOWN_MAX {
            keys.insert(key.to_owned());
        }
    }
}

fn is_in_time(effect: Cancellation) -> bool {
    matches!(effect, Cancellation::Stops | Cancellation::StopsInDoubt)
}
