//! At a clean stop, returns the messages that this agent has not started, so that the other agents
//! send them.
//!
//! The agent gives up the right to send first, in its own inbox. A reconciliation then tells the
//! shared outbox.

use std::time::Duration;

use super::{Lease, Membership};
use crate::base::kill;
use crate::engine::relay::{Link, RelayError};
use crate::model::reason;
use crate::store::inbox;

/// The timeout of each database call while the agent stops. The first failure ends the hand-back.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);

impl Membership {
    /// Hands back unsent messages after the last round. If that fails, the agent deals with them
    /// when it next starts.
    pub(in crate::engine::relay) fn leave(&mut self, link: &mut Link) {
        if let Err(error) = self.hand_back(link) {
            let source = &link.source.name;
            let reason = error.to_string();
            let error = reason::detail(&reason);
            log::warn!(
                "source {source}: cannot hand back unsent messages, so they wait for the next start of this agent: {error}"
            );
        }
    }

    fn hand_back(&mut self, link: &mut Link) -> Result<(), RelayError> {
        let Some(agents) = self.agents else {
            let unsent = inbox::could_be_sent(&link.inbox, &link.source.name)?;
            if unsent.is_empty() {
                return Ok(());
            }
            return Err(RelayError::NotReconciled);
        };

        // With no other agent running, held messages stay here, so that an operator can still find
        // and release them.
        let source = link.source.name.clone();
        let has_other_agents = agents > 1;
        let count = link.write(move |turn| turn.give_up_unstarted(&source, has_other_agents))?;
        let _ = kill::point("hand-back-after-inbox");

        prepare_to_stop(link);
        link.check_schema()?;
        let look = link.outbox.look()?;
        self.reconcile(link, look.last_change, agents)?;
        let _ = kill::point("hand-back-after-outbox");
        if self.lease == Lease::Unreconciled {
            return Err(RelayError::NotReconciled);
        }

        if let Some(outbox) = link.outbox.shared() {
            outbox.leave()?;
        }
        if count > 0 {
            log::info!(
                "source {}: handed back {count} unsent messages",
                link.source.name
            );
        }
        Ok(())
    }
}

pub(super) fn prepare_to_stop(link: &mut Link) {
    if let Some(outbox) = link.outbox.shared() {
        outbox.prepare_to_stop(STOP_TIMEOUT);
    }
}
