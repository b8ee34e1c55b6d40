//! `status --check`: whether anything stops all sending. It counts no messages, so it costs the same with any backlog.

use serde::{Deserialize, Serialize};

use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::{Operator, Refusal, Request};

/// A vendor's outage does not count, because the agent is then right to queue.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WhyStopped {}

impl Request for WhyStopped {
    const NAME: &'static str = "why_stopped";
    /// A sentence. `None` if the agent may send.
    type Answer = Option<String>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Option<String>, Refusal> {
        Ok(Obstacles::now(operator)?.stopped())
    }
}
