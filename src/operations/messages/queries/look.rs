//! What a command on a terminal finds out about its arguments before it acts on them.

use serde::{Deserialize, Serialize};

use crate::operations::messages::actions::settle;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::policy::Policy;
use crate::store::inbox::rules::overtaken;
use crate::store::inbox::rules::seen::Seen;

/// Changes nothing, and asks no vendor.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct LookAtNames {
    /// IDs or keys.
    pub(crate) messages: Vec<String>,
    pub(crate) source: Option<String>,
    /// The command is `settle --not-sent`.
    pub(crate) requeues: bool,
}

/// The answer to [`LookAtNames`].
#[derive(Serialize, Deserialize)]
pub(crate) struct Look {
    /// The inbox before the look.
    pub(crate) seen: Seen,
    /// The arguments that name no message.
    pub(crate) unknown: Vec<String>,
    /// With `requeues`: how many messages would follow a later one with their ordering key.
    pub(crate) overtaken: u32,
}

impl Request for LookAtNames {
    const NAME: &'static str = "look_at_names";
    // While the agent is down, this must ingest the outboxes, as the action will.
    const ACTS: bool = true;
    type Answer = Look;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Look, Refusal> {
        let reader = operator.read()?;
        let seen = Seen::now(&reader)?;
        let policy = Policy::new(&operator.settings);

        let mut unknown = Vec::new();
        let mut requeued = Vec::new();
        for name in &self.messages {
            match operator.find_taken(&reader, name, self.source.as_deref()) {
                Err(refusal) if refusal.kind == Kind::NotFound => unknown.push(name.clone()),
                Ok(record) if self.requeues && settle::may_go_again(&record, &policy) => {
                    requeued.push(record.id);
                }
                // The action explains why it refuses any of the others.
                _ => {}
            }
        }

        Ok(Look {
            seen,
            unknown,
            overtaken: overtaken::count(&reader, &requeued)?,
        })
    }
}
