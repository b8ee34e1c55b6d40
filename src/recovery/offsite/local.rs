//! What this server knows of itself, as plain values for the comparison with a repository.

use std::collections::BTreeMap;
use std::os::unix::net::UnixStream;
use std::path::Path;

use super::snapshots::{Snapshot, Snapshots};
use super::state;
use crate::config::Settings;
use crate::operations::Refusal;
use crate::service::last_crash::Run;
use crate::service::offsite::Record;
use crate::store::inbox::recovery::progress;
use crate::store::inbox::{self, Fact, Inbox, Revocation, Witness};

#[derive(Default)]
pub(super) struct Local {
    pub(super) host: String,
    /// A digest of the agent's id.
    pub(super) agent: String,
    /// A digest of each id from which the inbox was adopted, and the time up to which the inbox has that
    /// agent's history, if that is known.
    pub(super) former_agents: BTreeMap<String, Option<i64>>,
    pub(super) turn: i64,
    /// When this agent last ran `adopt`.
    pub(super) adopted_ms: Option<i64>,
    /// See [`Record::continues`].
    pub(super) continues: Option<String>,
    pub(super) revocation: Option<Revocation>,
}

impl Local {
    /// Call it as the owner of the state. It takes the snapshots, because a turn that was read before
    /// they were listed could be behind one of them.
    pub(super) fn read(
        state_dir: &Path,
        record: &Record,
        snapshots: &Snapshots,
    ) -> Result<Self, Refusal> {
        let agent = state::agent(state_dir)?;
        let inbox = Inbox::open_reader(&inbox::path(state_dir))?;

        // This reads every fact, and matters only beside another agent's snapshot.
        let mut former_agents = BTreeMap::new();
        if snapshots.all().any(|one| one.label.agent != agent) {
            for id in Fact::FormerAgent.subjects(&inbox)? {
                let times = Fact::FormerAgent.values(&inbox, &id)?;
                let copied_ms = times.iter().filter_map(|ms| ms.parse().ok()).max();
                former_agents.insert(state::digest(&[id.into()]), copied_ms);
            }
        }

        let system = rustix::system::uname();
        Ok(Self {
            host: system.nodename().to_string_lossy().into_owned(),
            agent,
            former_agents,
            turn: progress::last_turn(&inbox)?,
            adopted_ms: inbox::last_adoption_ms(&inbox)?,
            continues: record.continues(state_dir).map(str::to_owned),
            revocation: Witness::revocation(state_dir),
        })
    }

    /// This server as it will be after `adopt`, whose new id no snapshot has.
    pub(super) fn once_adopted(mut self, backup_ms: i64) -> Self {
        let former = std::mem::take(&mut self.agent);
        self.former_agents.insert(former, Some(backup_ms));
        self
    }

    /// Whether this is the digest of the agent's id, or of a former one.
    pub(super) fn is_or_was(&self, agent: &str) -> bool {
        self.agent == agent || self.former_agents.contains_key(agent)
    }

    /// When the backup of this snapshot's agent was made, if the inbox was restored from one.
    pub(super) fn backup_ms(&self, snapshot: &Snapshot) -> Option<i64> {
        *self.former_agents.get(&snapshot.label.agent)?
    }
}

pub(super) fn is_running(settings: &Settings) -> bool {
    UnixStream::connect(&settings.listen.socket).is_ok()
}

/// When the agent started. A stopped one starts after every snapshot, and one that has not recorded
/// its start counts as older than all. Call it as the owner of the state.
pub(super) fn started_ms(settings: &Settings) -> i64 {
    if is_running(settings) {
        Run::began_ms(&settings.agent.state_dir).unwrap_or(i64::MIN)
    } else {
        i64::MAX
    }
}
