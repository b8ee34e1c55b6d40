//! The addresses that the mock vendor could have.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::config::Settings;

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
