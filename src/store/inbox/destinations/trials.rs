//! The inbox's part of the trials that staff ask for. `src/engine/dispatcher/trials.rs` decides
//! whether one starts.

use crate::model::message::DestinationName;
use crate::store::inbox::queue::signal::TrialRequest;
use crate::store::inbox::rules::causes::ACCOUNT_IS_BLAMED;
use crate::store::inbox::{Signal, Turn};

impl Turn<'_> {
    pub(crate) fn request_trial(&self, destination: &DestinationName, request: TrialRequest) {
        self.signal(destination, Signal::TrialRequested(request));
    }

    /// Whether the vendor may have this message, and has not said what became of it.
    pub(crate) fn awaits_result(&self, id: i64) -> rusqlite::Result<bool> {
        self.prepare_cached(&format!(
            "SELECT 1 FROM inbox WHERE id = ?1 AND status IN ('SENDING', 'SENT', 'ERROR') AND delivery IS NULL AND NOT {ACCOUNT_IS_BLAMED}"
        ))?
        .exists([id])
    }
}
