//! Which agent of a shared outbox takes new lists, and which lists have lost their agent.
//!
//! A list is in one agent's `outbox.db`, and no other agent can read its rows. Two agents with lists
//! could therefore send one text to a customer twice. So the first new list makes its agent the
//! *owner*, and the others refuse new lists until `source reassign` frees that role.
//!
//! The lists do not move with the role. They are *given up*, which has two consequences:
//!
//! - The successor can use their names and texts, and holds the rows that were due before the move
//!   (`src/lists/plan/succession.rs`).
//! - If their agent returns, it holds them (`src/engine/relay/shared/lists.rs`), and refuses their
//!   uploads.
//!
//! An agent that was restored from the lost one's backup has those lists. If that *heir* runs
//! `source reassign`, it keeps them, or takes them back while no other agent is the owner.

use std::collections::BTreeMap;

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::batches::Definition;
use crate::store::inbox::{Fact, agent_id};

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ListOwner {
    /// The id of the agent that takes new lists. `None` while the role is free.
    pub(crate) agent: Option<String>,
    pub(crate) given_up: Vec<GivenUp>,
    /// The agent that has each inherited list now, by the list's secret.
    pub(crate) heirs: BTreeMap<String, String>,
    /// Rows that were planned up to this time may have gone early, because a person has brought one forward.
    pub(crate) sent_ahead_ms: i64,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct GivenUp {
    pub(crate) list: Definition,
    /// The time of the move, or a later `sent_ahead_ms`. Its agent may have sent whatever was due earlier.
    pub(crate) at_ms: i64,
}

impl ListOwner {
    pub(crate) fn has_given_up(&self, list: &Definition) -> bool {
        let mut given_up = self.given_up.iter();
        given_up.any(|one| one.list.secret == list.secret)
    }

    /// The agent that has a list of `outbox.db`. Releases before 0.18.0 do not record it.
    pub(crate) fn agent_of<'a>(&'a self, list: &'a Definition) -> Option<&'a str> {
        let heir = self.heirs.get(&list.secret);
        heir.or(list.agent.as_ref()).map(String::as_str)
    }

    /// Whether a reassignment has taken one of this inbox's lists from it.
    pub(crate) fn has_taken(&self, inbox: &Connection, list: &Definition) -> Result<bool> {
        let has_other_heir = match self.heirs.get(&list.secret) {
            Some(heir) => !is_this_agent(inbox, heir)?,
            None => false,
        };
        Ok(has_other_heir || self.has_given_up(list))
    }
}

/// Whether this inbox has that id, or had it before an `adopt`.
pub(crate) fn is_this_agent(inbox: &Connection, agent: &str) -> Result<bool> {
    Ok(agent == agent_id(inbox)? || Fact::FormerAgent.is_true_of(inbox, agent)?)
}

/// The host name with which an agent's id begins.
pub(crate) fn host_of(agent: &str) -> &str {
    agent.split(':').next().unwrap_or(agent)
}
