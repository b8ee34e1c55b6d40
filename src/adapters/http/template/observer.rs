//! Watches a rendering whose result is not sent, for a dry run or for `check --reveal`.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use minijinja::State;
use minijinja::value::Object;

#[derive(Debug, Default)]
pub(crate) struct Observer {
    /// Whether the result is shown to a person, so that it must have no real digest.
    pub(super) is_shown: bool,
    digests: Mutex<Vec<Vec<u8>>>,
    has_missing_field: AtomicBool,
}

impl Object for Observer {}

impl Observer {
    pub(crate) fn of_shown_text() -> Arc<Self> {
        Arc::new(Self {
            is_shown: true,
            ..Self::default()
        })
    }

    /// The observer of the current rendering.
    pub(super) fn of(state: &State) -> Option<Arc<Self>> {
        state.lookup("_observer")?.downcast_object()
    }

    /// The digests that were computed.
    pub(crate) fn digests(&self) -> Vec<Vec<u8>> {
        let digests = self.digests.lock();
        digests.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether a missing field was written as JSON's `null`.
    pub(crate) fn has_missing_field(&self) -> bool {
        self.has_missing_field.load(Ordering::Relaxed)
    }

    pub(super) fn note_digest(&self, digest: &[u8]) {
        let mut digests = self.digests.lock().unwrap_or_else(PoisonError::into_inner);
        digests.push(digest.to_vec());
    }

    pub(super) fn note_missing_field(state: &State) {
        if let Some(observer) = Self::of(state) {
            observer.has_missing_field.store(true, Ordering::Relaxed);
        }
    }
}
