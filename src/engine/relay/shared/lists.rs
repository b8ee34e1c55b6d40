//! Holds the lists that `source reassign` has taken from this agent, because another server may send
//! to their customers now. Also tells a successor of rows that have gone early. See
//! `src/store/outbox/list_owner.rs`.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use super::ask;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox;
use crate::store::inbox::queue::schedule::sent_ahead_ms;
use crate::store::outbox::batches::Definition;

/// A reassignment needs a longer silence than this, so an agent that returns from one looks at once.
const EVERY: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(super) struct Follower {
    next: Option<Instant>,
    /// The number of lists that were given up, and the heirs, when all lists were last compared.
    seen: (usize, BTreeMap<String, String>),
    published_ahead_ms: i64,
}

impl Follower {
    pub(super) fn follow(&mut self, link: &mut Link, now: Instant) -> Result<(), RelayError> {
        let ahead_ms = sent_ahead_ms(&link.inbox)?;
        if self.next.is_some_and(|next| now < next) && ahead_ms == self.published_ahead_ms {
            return Ok(());
        }

        let owner = ask(link, |store, _| store.list_owner())?;
        let current = (owner.given_up.len(), owner.heirs.clone());
        if current != self.seen {
            for list in Definition::parse_all(&inbox::lists::batches::definitions(&link.inbox)?) {
                let key = list.key();
                if owner.has_taken(&link.inbox, &list)?
                    && !inbox::lists::batches::was_reassigned(&link.inbox, &key)?
                {
                    link.write(move |turn| turn.hold_reassigned_list(&key))?;
                }
            }
        }

        if owner.sent_ahead_ms < ahead_ms {
            ask(link, |store, _| {
                store.change_list_owner(&mut |owner| {
                    owner.sent_ahead_ms = owner.sent_ahead_ms.max(ahead_ms)
                })
            })?;
        }

        self.seen = current;
        self.published_ahead_ms = ahead_ms;
        self.next = Some(now + EVERY);
        Ok(())
    }
}
