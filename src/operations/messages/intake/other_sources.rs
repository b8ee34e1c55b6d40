//! Finds a key in the sources other than `outbox.db`, for the question of `enqueue --key`.
//!
//! A producer waits for the answer, so a file that its application has locked is left out. The
//! messages that the agent has already ingested from it are still found.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::lifecycle::Status;
use crate::operations::sources::store::Timeout;
use crate::operations::{Operator, Refusal, Request};
use crate::store::db::stays_locked;
use crate::store::inbox::{self, OWN, SourceKind};

/// Long enough for an ordinary commit to end.
const LOCK_TIMEOUT: Duration = Duration::from_millis(100);

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FindInOtherSources {
    pub(crate) key: String,
}

impl Request for FindInOtherSources {
    const NAME: &'static str = "find_in_other_sources";
    /// The status of the key's message, by source.
    type Answer = BTreeMap<String, Status>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Self::Answer, Refusal> {
        let reader = operator.read()?;
        let mut records = Vec::new();

        // Outboxes first, so that a message ingested meanwhile is found in the inbox.
        for mut source in operator.served_sources(&reader, None, Timeout::Short)? {
            let state = source.state();
            let is_file = state.kind() == SourceKind::File;
            if state.name == OWN || is_file && stays_locked(state.path.as_ref(), LOCK_TIMEOUT) {
                continue;
            }
            if let Ok(Some(row)) = source.find(&self.key) {
                records.push(row.record);
            }
        }
        let ingested = inbox::named(&reader, &self.key, None)?;
        records.extend(inbox::records(&reader, &ingested)?);

        let mut statuses = BTreeMap::new();
        for record in records {
            if record.source != OWN && record.message.dedup_key == self.key {
                statuses.insert(record.source, record.status);
            }
        }
        Ok(statuses)
    }
}
