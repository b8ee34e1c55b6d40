//! Finds the destinations whose lookups cannot rule out a send at present, because a proxy may be
//! answering for them.
//!
//! The settings do not show that, and `release` must know it before it asks its question. So a dry
//! run makes a few lookups too, but stores nothing of them. After one inconclusive response, a
//! command relies on no further "not found" of that destination.
//!
//! The samples can miss such a response. The release then refuses the messages of which a person
//! was not warned (`apply.rs`), and marks them, so that the next dry run is sure to warn.

use std::collections::{HashMap, HashSet};

use super::VendorCheck;
use crate::adapters::contract::Found;
use crate::base::clock;
use crate::model::reason::{self, ReasonCode};
use crate::model::reports::LookupQuery;
use crate::operations::{Operator, Refusal};
use crate::policy::route;
use crate::store::inbox::{LookupFindings, Record};

/// The maximum number of a dry run's lookups at one destination.
const SAMPLES_MAX: u32 = 10;
/// The lookup error that marks a refused message.
const UNWARNED: &str = "during a release, a proxy may have answered for the vendor";

/// Makes the next dry run warn of this message, whatever its samples find.
pub(in crate::operations::messages) fn note_unwarned(
    operator: &Operator,
    id: i64,
) -> Result<(), Refusal> {
    let error = ReasonCode::UnclearResponse.with(UNWARNED);
    operator.write(move |turn| turn.note_lookup_error(id, &error))
}

#[derive(Default)]
pub(super) struct Inconclusive {
    destinations: HashSet<String>,
    /// By destination: how many lookups the dry run has made.
    samples: HashMap<String, u32>,
}

impl Inconclusive {
    pub(super) fn add(&mut self, name: &str) {
        self.destinations.insert(name.to_owned());
    }

    /// Counts a further lookup. False if the destination has had enough.
    fn take_sample(&mut self, name: &str) -> bool {
        let samples = self.samples.entry(name.to_owned()).or_default();
        *samples += 1;
        *samples <= SAMPLES_MAX && !self.destinations.contains(name)
    }
}

impl VendorCheck<'_> {
    /// Whether a destination that may have the message has given this command an inconclusive
    /// response.
    pub(in crate::operations::messages) fn is_inconclusive(&self, record: &Record) -> bool {
        let known = &self.inconclusive.borrow().destinations;
        route::possible_destinations(&self.operator.settings, &record.message)
            .into_iter()
            .any(|name| known.contains(name))
    }

    /// For a dry run: tries the lookups that may turn out to be inconclusive.
    pub(in crate::operations::messages) fn sample(&self, record: &Record) {
        let settings = &self.operator.settings;
        let is_marked = self.is_marked(record);

        for name in route::possible_destinations(settings, &record.message) {
            let capabilities = settings.destination(name).map(|one| one.capabilities());
            let is_relied_on =
                capabilities.is_some_and(|can| can.lookup_by_rules && !can.lookup_may_miss);
            if is_relied_on && is_marked {
                self.inconclusive.borrow_mut().add(name);
            } else if is_relied_on && self.inconclusive.borrow_mut().take_sample(name) {
                self.sample_at(name, record);
            }
        }
    }

    /// Whether [`note_unwarned`] has marked the message.
    fn is_marked(&self, record: &Record) -> bool {
        let Ok(reader) = self.operator.read() else {
            return false;
        };

        let findings = LookupFindings::read(&reader, record.id).unwrap_or_default();
        findings
            .error
            .is_some_and(|error| reason::detail(&error) == UNWARNED)
    }

    /// A failure only ends the sampling. The release itself reports it, and refuses the message.
    fn sample_at(&self, name: &str, record: &Record) {
        let mut lookups = self.lookups.borrow_mut();
        let entry = lookups
            .entry(name.to_owned())
            .or_insert_with(|| self.connect(name).map_err(|refusal| refusal.text));
        let Ok(client) = entry.as_ref() else { return };

        let query = LookupQuery {
            message: record.outgoing(),
            related_ids: Vec::new(),
            earliest_ms: record.message.created_at_ms,
            latest_ms: clock::wall_ms(),
        };
        match client.queries.find(&query) {
            Ok(Found::Inconclusive(_)) => self.inconclusive.borrow_mut().add(name),
            Ok(_) => {}
            Err(failure) => *entry = Err(failure.reason),
        }
    }
}
