//! The locks that serialise uploads, and let other commands wait for that of a list.

use std::sync::{Condvar, Mutex, PoisonError};

/// Held while an uploaded file is processed. One file at a time bounds the agent's memory, and lets
/// a double click see the result of the first.
pub(crate) static UPLOAD: Mutex<()> = Mutex::new(());

/// Held by a confirmed upload and by a bulk resend, so that each sees the other's messages when it
/// compares texts. An upload takes it before [`UPLOAD`], so that no opt-out waits for a resend.
pub(crate) static SENDING_IN_BULK: Mutex<()> = Mutex::new(());

/// The agent's answer to a large request that it has not read, because of other uploads.
pub(crate) const BUSY: &str = "Other uploads are in progress, so nothing was done. Try again.";

/// The key of the batch whose confirmed upload is in progress.
static WRITING: Mutex<Option<String>> = Mutex::new(None);
/// Notified when that upload ends.
static FINISHED: Condvar = Condvar::new();

/// A guard that announces a confirmed upload, which keeps it while it holds [`UPLOAD`].
pub(crate) struct Writing;

impl Writing {
    pub(crate) fn begin(batch_key: String) -> Self {
        *WRITING.lock().unwrap_or_else(PoisonError::into_inner) = Some(batch_key + ":");
        Self
    }
}

impl Drop for Writing {
    fn drop(&mut self) {
        *WRITING.lock().unwrap_or_else(PoisonError::into_inner) = None;
        FINISHED.notify_all();
    }
}

/// Waits while a confirmed upload may add messages whose keys match `pattern`. It never waits for a
/// preview.
pub(crate) fn wait_for_upload(pattern: &str) {
    let prefix = pattern.split(['*', '?', '[']).next().unwrap_or_default();
    let may_match = |key: &mut Option<String>| {
        key.as_ref()
            .is_some_and(|key| key.starts_with(prefix) || prefix.starts_with(key))
    };

    let writing = WRITING.lock().unwrap_or_else(PoisonError::into_inner);
    drop(FINISHED.wait_while(writing, may_match));
}
