//! `status --check`: whether anything stops all sending. It counts no messages, so it costs the
//! same with any backlog.

use serde::{Deserialize, Serialize};

use crate::model::condition::DestinationCondition;
use crate::operations::destinations::obstacle::Obstacles;
use crate::operations::{Operator, Refusal, Request};

/// Asks why all sending is stopped. A vendor's outage does not count, because the agent is then
/// right to queue.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct WhyStopped {}

impl Request for WhyStopped {
    const NAME: &'static str = "why_stopped";
    /// A sentence. `None` if the agent may send.
    type Answer = Option<String>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Option<String>, Refusal> {
        let obstacles = Obstacles::now(operator)?;
        if let Some(why) = obstacles.stopped() {
            return Ok(Some(why));
        }

        let destinations = &operator.settings.destinations;
        let is_paused =
            |name: &str| obstacles.of(name).state == DestinationCondition::Paused.as_str();
        let are_all_paused =
            !destinations.is_empty() && destinations.iter().all(|one| is_paused(&one.name));
        Ok(are_all_paused.then(|| "Every destination is paused.".to_owned()))
    }
}
