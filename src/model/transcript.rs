//! What `check --reveal` shows of its own message's request. It exists only in memory.

use serde::{Deserialize, Serialize};

use crate::base::current::SharedCell;

/// One request and its response, with the secrets and the number masked.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Transcript {
    pub request: String,
    /// `None` without a complete response.
    pub response: Option<String>,
    /// The rule that has decided about the response.
    pub rule: Option<String>,
}

/// Where an adapter leaves the transcript of a message's latest request. Clones share it.
#[derive(Clone, Default)]
pub(crate) struct TranscriptSlot(SharedCell<Option<Transcript>>);

impl TranscriptSlot {
    pub(crate) fn put(&self, transcript: Transcript) {
        self.0.set(Some(transcript));
    }

    pub(crate) fn take(&self) -> Option<Transcript> {
        self.0.lock().take()
    }
}
