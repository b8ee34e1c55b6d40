//! What this server knows of itself, as plain values for the comparison with a repository.

use std::os::unix::net::UnixStream;
use std::path::Path;

use super::snapshots::Snapshots;
use super::state;
use crate::config::Settings;
use crate::operations::Refusal;
use crate::service::last_crash::Run;
use crate::service::offsite::Record;
use crate::store::db::Use;
use crate::store::db::migrate::INBOX;
use crate::store::inbox::recovery::progress;
use crate::store::inbox::{self, Fact, Revocation, Witness};

#[derive(Default)]
pub(super) struct Local {
    pub(super) host: String,
    /// A digest of the agent's id.
    pub(super) agent: String,
    /// A digest of each id from which the inbox was adopted.
    pub(super) former_agents: Vec<String>,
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
        let inbox = INBOX.open(&inbox::path(state_dir), Use::Reading)?;

        // This reads every fact, and matters only beside another agent's snapshot.
        let mut former_agents = Vec::new();
        if snapshots.all().any(|one| one.label.agent != agent) {
            let ids = Fact::FormerAgent.subjects(&inbox)?;
            former_agents.extend(ids.into_iter().map(|id| state::digest(&[id.into()])));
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

    /// Whether this is the digest of the agent's id, or of a former one.
    pub(super) fn is_or_was(&self, agent: &str) -> bool {
        self.agent == agent || self.former_agents.iter().any(|former| former == agent)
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
