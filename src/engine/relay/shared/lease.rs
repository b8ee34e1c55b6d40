//! The right to send messages from a shared outbox. It is granted after a reconciliation, and
//! expires unless it is renewed.

use std::time::{Duration, Instant};

use super::reconcile::suspend_as_copy;
use crate::base::clock;
use crate::engine::dispatcher::{Event, SourcePermission};
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox;
use crate::store::outbox::{Look, Permission};

const RENEW_EVERY: Duration = Duration::from_secs(5);

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Lease {
    /// This agent and the outbox may disagree on which messages it owns.
    #[default]
    Unreconciled,
    /// This agent and the outbox agree, but the dispatcher has no lease yet.
    Reconciled,
    Granted {
        at: Instant,
        agents: u32,
    },
}

/// What the round does after it has tried to renew the lease.
pub(super) enum Next {
    Exchange,
    Reconcile {
        agents: u32,
    },
    /// The relay must wait until other agents have reconciled, or an operator has acted.
    Wait,
}

impl Lease {
    pub(super) fn is_valid(self, look: &Look) -> bool {
        let is_permitted = |permission: &Permission| {
            permission.until.is_some() && permission.held.is_none() && !permission.is_new
        };
        self != Self::Unreconciled && look.permission.as_ref().is_none_or(is_permitted)
    }

    /// Extends the dispatcher's lease if the outbox allows it.
    pub(super) fn renew(&mut self, link: &mut Link, look: &Look) -> Result<Next, RelayError> {
        let Some(permission) = &look.permission else {
            return Ok(Next::Exchange);
        };
        if look.last_change > inbox::last_change(&link.inbox)? {
            suspend_as_copy(
                link,
                "inbox.db is an old copy: the shared outbox has newer records from this agent",
            )?;
            return Ok(Next::Wait);
        }

        let agents = permission.agents;
        let Some(until) = permission.until else {
            return Ok(Next::Reconcile { agents });
        };
        link.notice.clone_from(&permission.notice);

        if permission.held.is_some() || permission.is_new {
            match &permission.held {
                Some(why) => link.show_trouble(why),
                None => link.succeeded(),
            }
            if *self != Self::Unreconciled {
                self.revoke(link, agents)?;
            }

            // Write back pending changes even without a lease: the outbox must show a hold or
            // cancellation before other agents claim again.
            let changes =
                inbox::changed_after(&link.inbox, &link.source.name, look.last_change, 1)?;
            if changes.is_empty() {
                return Ok(Next::Wait);
            }
            return Ok(Next::Reconcile { agents });
        }

        let now = clock::mono();
        match *self {
            Self::Unreconciled => return Ok(Next::Reconcile { agents }),
            Self::Granted { at, agents: known } if known == agents && now < at + RENEW_EVERY => {}
            Self::Reconciled | Self::Granted { .. } => {
                grant(link, until, agents);
                *self = Self::Granted { at: now, agents };
            }
        }
        Ok(Next::Exchange)
    }

    /// Ends the lease. Once this returns, the dispatcher claims no further message from this
    /// outbox.
    pub(super) fn revoke(&mut self, link: &Link, agents: u32) -> Result<(), RelayError> {
        *self = Self::Unreconciled;
        grant(link, clock::mono(), agents);
        link.write(|_| Ok(()))
    }
}

fn grant(link: &Link, until: Instant, agents: u32) {
    let lease = SourcePermission {
        source: link.source.name.clone(),
        until,
        agents,
    };
    link.context.dispatcher.send(Event::Permission(lease));
}
