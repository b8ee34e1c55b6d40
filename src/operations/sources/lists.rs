//! What commands do about the lists of other agents. See `src/store/outbox/list_owner.rs`.

use std::collections::BTreeSet;

use crate::base::clock::{self, DAY_MS};
use crate::base::text::format;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::agent_id;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;
use crate::store::outbox::list_owner::{GivenUp, host_of, is_this_agent};
use crate::store::outbox::shared::{SharedStore, SharingAgent};

/// Frees the role of a reassigned agent, and gives up its lists, unless this agent has their data.
/// Returns the sentences that say so.
pub(super) fn reassign(
    operator: &Operator,
    store: &mut dyn SharedStore,
    lost: &SharingAgent,
) -> Result<String, Refusal> {
    // An id in a shared outbox ends with the source's name.
    let (from, _) = lost.id.rsplit_once(':').unwrap_or_default();
    let this = agent_id(&*operator.read()?)?;
    let is_heir = is_this_agent(&*operator.read()?, from)?;
    let local = operator.batch_source(OWN).batches()?;
    let local = BTreeSet::from_iter(local.into_iter().map(|list| list.secret));
    let lists = Definition::parse_all(&store.batch_definitions()?);
    let at_ms = clock::wall_ms();

    let mut given_up = Vec::new();
    store.change_list_owner(&mut |owner| {
        if owner.agent.as_deref() == Some(from) {
            owner.agent = is_heir.then(|| this.clone());
        }

        let is_only_owner = owner.agent.as_ref().is_none_or(|agent| *agent == this);
        for list in lists.iter().filter(|list| list.source == OWN) {
            let is_lost = match owner.agent_of(list) {
                Some(agent) => agent == from,
                None => list.host == host_of(from),
            };
            // An earlier reassignment may have given it up. Its name is then still unused, because a
            // successor's definition would have replaced this one.
            let is_kept = is_heir || local.contains(&list.secret);
            if !is_lost || owner.has_given_up(list) && !(is_kept && is_only_owner) {
                continue;
            }

            if is_kept {
                owner.given_up.retain(|one| one.list.secret != list.secret);
                owner.heirs.insert(list.secret.clone(), this.clone());
            } else {
                given_up.push(list);
                // An erasure would not find a condition here.
                let mut list = list.clone();
                list.written.conditions.clear();
                let at_ms = at_ms.max(owner.sent_ahead_ms + 1);
                owner.given_up.push(GivenUp { list, at_ms });
            }
        }
    })?;

    // A message can wait for the next day's sending hours, and a job adds rows at any time.
    let since_ms = lost.seen_at_ms.unwrap_or(at_ms) - DAY_MS;
    given_up.retain(|list| list.is_from_job || list.last_due_ms() > since_ms);
    if given_up.is_empty() {
        return Ok(String::new());
    }

    let zone = &operator.settings.agent.timezone;
    let names = Vec::from_iter(given_up.iter().map(|list| {
        let time = format::date_and_time(list.last_due_ms(), zone);
        format!("{} (last message due {time})", list.name)
    }));
    Ok(format!(
        " Its lists do not move, and these may not have finished: {}. Upload those that are still wanted, or run their jobs, on the \
         server that is to take lists from now on. No hold or cancellation moves, not even that of a whole list. Rows that were due until now are held there, because they may have been sent.",
        names.join(", ")
    ))
}

impl Operator {
    /// Fails unless this server has the list, in `outbox.db` or in a shared outbox.
    pub(crate) fn require_list(&self, name: &str) -> Result<(), Refusal> {
        let is_meant = |list: &Definition| list.name == name;
        if self.batch_source(OWN).batches()?.iter().any(is_meant) {
            return Ok(());
        }

        for source in &self.settings.sources {
            let lists = self.batch_source(&source.name).batches()?;
            match lists.into_iter().find(is_meant) {
                Some(Definition { source, host, .. }) if source == OWN => {
                    return Err(Refusal::not_found(format!(
                        "this server does not have the list {name}, which was started on the server {host}. Repeat this there, \
                         unless that server is gone"
                    )));
                }
                Some(_) => return Ok(()),
                None => {}
            }
        }
        Err(unknown_list(name))
    }
}

pub(crate) fn unknown_list(name: &str) -> Refusal {
    Refusal::not_found(format!("unknown list {name:?}. See `onceward batch`"))
}
