//! Refuses an upload that belongs on another server. `src/store/outbox/list_owner.rs` explains why one
//! agent takes all new lists.

use rusqlite::Connection;

use crate::base::text::remark::{Remark, remark};
use crate::base::text::shell;
use crate::lists::options::error::ListError;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::agent_id;
use crate::store::outbox::batches::Definition;
use crate::store::outbox::list_owner::{GivenUp, ListOwner, host_of, is_this_agent};

/// The record of each shared outbox, with the name of its source.
pub(crate) struct Owners(Vec<(String, ListOwner)>);

impl Owners {
    pub(crate) fn read(operator: &Operator) -> Result<Self, Refusal> {
        let mut owners = Vec::new();
        for source in &operator.settings.sources {
            let (mut store, _) = operator.connect(&source.name)?;
            owners.push((source.name.clone(), store.list_owner()?));
        }

        // Two agents that take the roles in the same order cannot end up with one each.
        owners.sort_by(|(one, _), (other, _)| one.cmp(other));
        Ok(Self(owners))
    }

    pub(crate) fn given_up(&self) -> impl Iterator<Item = &GivenUp> {
        self.0.iter().flat_map(|(_, owner)| &owner.given_up)
    }

    pub(super) fn have_given_up(&self, list: &Definition) -> bool {
        self.0.iter().any(|(_, owner)| owner.has_given_up(list))
    }

    /// Whether the list was started or inherited by this agent, which a restore may have forgotten.
    pub(super) fn is_own(&self, inbox: &Connection, list: &Definition) -> rusqlite::Result<bool> {
        for (_, owner) in &self.0 {
            if let Some(agent) = owner.agent_of(list)
                && is_this_agent(inbox, agent)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Fails if another agent takes the new lists. A rebuilt inbox has forgotten its former id, but the
    /// `local` lists still have it.
    pub(super) fn allow_new(
        &self,
        inbox: &Connection,
        local: &[Definition],
    ) -> Result<(), ListError> {
        for (source, owner) in &self.0 {
            if let Some(agent) = &owner.agent
                && !is_this_agent(inbox, agent)?
                && local.iter().all(|list| list.agent != owner.agent)
            {
                return Err(ListError::Conflict(other_owner(source, agent)));
            }
        }
        Ok(())
    }

    /// Fails if a reassignment has taken this list from this agent.
    pub(super) fn allow(&self, inbox: &Connection, list: &Definition) -> Result<(), ListError> {
        for (_, owner) in &self.0 {
            if owner.has_taken(inbox, list)? {
                return Err(ListError::Conflict(remark!(
                    "REASSIGNED",
                    "this server was unregistered with `source reassign`, so another one may send this list now. Upload the file, or run \
                     the job, there. If no other server has taken it over, cancel the list here, and use a new name. A restored server \
                     takes its lists back if you repeat that command on it",
                    "이 서버가 등록 해제된 적이 있어 이 명단은 다른 서버가 보내고 있을 수 있습니다. 그 서버에서 파일을 올려 주세요. \
                     이어받은 서버가 없다면 이 명단을 취소하고 새 이름으로 올려 주세요"
                )));
            }
        }
        Ok(())
    }

    /// Takes the role for a new list. Fails if another agent has taken it since the record was read.
    pub(crate) fn take(&self, operator: &Operator) -> Result<(), ListError> {
        let this = agent_id(&*operator.read()?)?;
        for (source, seen) in &self.0 {
            let (mut store, _) = operator.connect(source)?;
            let owner = store.change_list_owner(&mut |owner| {
                // `allow_new` has found that the agent seen there is this one, perhaps by a former id.
                if owner.agent.is_none() || owner.agent == seen.agent {
                    owner.agent = Some(this.clone());
                }
            });

            let owner = owner.map_err(Refusal::from)?;
            if let Some(other) = owner.agent.filter(|agent| *agent != this) {
                return Err(ListError::Conflict(other_owner(source, &other)));
            }
        }
        Ok(())
    }
}

fn other_owner(source: &str, agent: &str) -> Remark {
    let (host, id) = (host_of(agent), shell::quoted(agent));
    remark!(
        "OTHER_SERVER",
        "the server {host} takes all new lists, so that none is sent twice. Upload the file, or run the job, there instead. If that server is lost or removed, \
         first run `onceward source reassign {source} --from {id}`",
        "같은 명단이 두 번 발송되지 않도록 새 명단은 모두 {host} 서버에서 받습니다. 그 서버에서 파일을 올려 주세요. \
         그 서버를 쓸 수 없다면 서버 담당자에게 알려 주세요"
    )
}
