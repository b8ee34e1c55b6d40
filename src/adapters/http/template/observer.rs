//! Watches a rendering whose result is not sent, for a dry run or for `check --reveal`.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use minijinja::State;
use minijinja::value::Object;

use crate::adapters::http::masking;
use crate::model::recipient::Region;

#[derive(Debug, Default)]
pub(crate) struct Observer {
    /// The message's recipient, if the result is shown to a person.
    hidden_recipient: Option<(String, Region)>,
    encoded: Mutex<Vec<String>>,
    pub(super) has_digest: AtomicBool,
    has_missing_field: AtomicBool,
}

impl Object for Observer {}

impl Observer {
    pub(crate) fn of_shown_text(recipient: &str, region: Region) -> Arc<Self> {
        Arc::new(Self {
            hidden_recipient: Some((recipient.to_owned(), region)),
            ..Self::default()
        })
    }

    /// The observer of the current rendering.
    pub(super) fn of(state: &State) -> Option<Arc<Self>> {
        state.lookup("_observer")?.downcast_object()
    }

    /// Whether the result is shown to a person, so that it must have no credential or digest.
    pub(crate) fn is_shown(&self) -> bool {
        self.hidden_recipient.is_some()
    }

    pub(super) fn without_recipient(&self, text: &str) -> String {
        match &self.hidden_recipient {
            Some((recipient, region)) => masking::recipient(text, recipient, *region),
            None => text.to_owned(),
        }
    }

    /// The results of `hex` and `base64`. A digest reaches a request only through those filters.
    pub(crate) fn encoded(&self) -> Vec<String> {
        let encoded = self.encoded.lock();
        encoded.unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether a missing field was written as JSON's `null`.
    pub(crate) fn has_missing_field(&self) -> bool {
        self.has_missing_field.load(Ordering::Relaxed)
    }

    pub(super) fn note_encoded(&self, text: &str) {
        let mut encoded = self.encoded.lock().unwrap_or_else(PoisonError::into_inner);
        encoded.push(text.to_owned());
    }

    pub(super) fn note_missing_field(state: &State) {
        if let Some(observer) = Self::of(state) {
            observer.has_missing_field.store(true, Ordering::Relaxed);
        }
    }
}
