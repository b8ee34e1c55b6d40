//! What a command on a terminal finds out about its arguments before it acts on them.

use serde::{Deserialize, Serialize};

use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::rules::seen::Seen;

/// Changes nothing, and asks no vendor.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LookAtNames {
    /// IDs or keys.
    pub(crate) messages: Vec<String>,
    pub(crate) source: Option<String>,
}

/// The answer to [`LookAtNames`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Look {
    /// The inbox before the look.
    pub(crate) seen: Seen,
    /// The arguments that name no message.
    pub(crate) unknown: Vec<String>,
}

impl Request for LookAtNames {
    const NAME: &'static str = "look_at_names";
    // While the agent is down, this must ingest the outboxes, as the action will.
    const ACTS: bool = true;
    type Answer = Look;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Look, Refusal> {
        let seen = operator.seen()?;
        let reader = operator.read()?;

        // The action explains why it refuses any of the others.
        let mut unknown = self.messages.clone();
        unknown.retain(|name| {
            let found = operator.find_taken(&reader, name, self.source.as_deref());
            found.is_err_and(|refusal| refusal.kind == Kind::NotFound)
        });
        Ok(Look { seen, unknown })
    }
}
