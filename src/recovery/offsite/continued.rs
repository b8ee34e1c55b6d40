//! Notices that another agent has continued this server's branch.
//!
//! A replacement gets a new id from `adopt`, and stores its snapshots in the branch that it was
//! restored from. The old server may return after all of its own snapshots have expired, so only the
//! branch's newest snapshot counts. A machine that was reverted to before an `adopt` finds the same.
//!
//! A replacement from a daily backup may begin another branch instead. Its snapshots then name the
//! agent that it replaces.
//!
//! # Invariants
//!
//! - **An agent that came before this one is never taken for its replacement.** Its snapshot can be
//!   the newest because it has stored once more, because the repository has gone back, or because
//!   the later ones cannot be read. The inbox knows its former agents. A rebuilt inbox does not, so
//!   the record also knows those that it has seen in the branch.
//! - **A running server makes no such finding by itself.** It begins a branch of its own
//!   (`Snapshots::branch_for`), because a drill that went as far as `adopt` gives the same evidence.

use super::evidence::Evidence;
use super::local::Local;
use super::snapshots::{Snapshot, Snapshots};
use crate::service::offsite::{Ahead, Record};

/// Looks for the snapshot of a server that has taken this one's place.
pub(super) fn find(evidence: &Evidence) -> Option<Ahead> {
    let names_this_agent = |one: &&Snapshot| one.label.replaces.contains(&evidence.local.agent);
    let newest = in_own_branch(evidence)
        .or_else(|| evidence.snapshots.newest_of_each().find(names_this_agent))?;

    Some(Ahead {
        snapshot: newest.id.clone(),
        location: evidence.location.to_owned(),
        // A snapshot's id would be out of date, because the other server may go on storing.
        argument: Some(newest.branch.clone()),
        continued_branch: Some(newest.branch.clone()),
    })
}

/// The agents that the next snapshot of `branch` must name as replaced. They are decided once, when
/// an adopted inbox begins a branch: each is the last of a branch that has a former agent's snapshot.
pub(super) fn replaced_agents(evidence: &Evidence, branch: &str) -> Vec<String> {
    let Evidence {
        local, snapshots, ..
    } = *evidence;
    if let Some(newest) = snapshots.of(branch).first() {
        return newest.label.replaces.clone();
    }
    // A server that leaves its own branch to another may be the old one.
    if local.continues.is_some() || evidence.has_own_snapshot() {
        return Vec::new();
    }

    let mut agents = Vec::new();
    for newest in snapshots.newest_of_each() {
        let mut all = snapshots.of(&newest.branch).iter();
        if all.any(|one| local.is_or_was(&one.label.agent)) {
            agents.push(newest.label.agent.clone());
        }
    }
    agents
}

/// Compares the record with the newest snapshot of its branch.
fn in_own_branch<'a>(evidence: &Evidence<'a>) -> Option<&'a Snapshot> {
    let Evidence {
        local,
        record,
        snapshots,
        location,
    } = *evidence;
    let branch = record.branch.as_ref()?;
    let newest = snapshots.of(branch).first()?;

    let agent = &newest.label.agent;
    if !record.is_about(location)
        || newest.id == *local.continues.as_ref()?
        || record.known_agents.contains(agent)
        || local.is_or_was(agent)
    {
        return None;
    }
    Some(newest)
}

/// The newest snapshot of the continued branch, if this inbox has since taken that branch over, as by
/// a planned move.
pub(super) fn taken_back<'a>(
    found: &Ahead,
    snapshots: &'a Snapshots,
    local: &Local,
) -> Option<&'a Snapshot> {
    let newest = snapshots.of(found.continued_branch.as_ref()?).first()?;

    // The other server's snapshots may only be unreadable.
    if !snapshots.unreadable.is_empty() && local.revocation.is_some() {
        return None;
    }
    local.is_or_was(&newest.label.agent).then_some(newest)
}

/// Records the agents of a snapshot that this server continues, and of the earlier ones.
pub(super) fn note_agents(record: &mut Record, snapshots: &Snapshots, newest: &Snapshot) {
    for snapshot in snapshots.before(newest).chain([newest]) {
        record.known_agents.insert(snapshot.label.agent.clone());
    }
}
