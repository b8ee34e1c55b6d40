//! Notices a snapshot that is ahead of the inbox that it was made from.
//!
//! A revert of the whole machine takes the witness back too, so only the repository remembers the
//! later turns. Nothing else makes an agent's turn fall: a commit is synced before a snapshot can
//! see it, `adopt` gives a restored inbox a new id, and a move continues from the last turn.
//!
//! The finding is stored, because the reverted inbox soon overtakes the snapshot.

use std::path::Path;

use super::evidence::Evidence;
use super::snapshots::{Snapshot, Snapshots};
use super::state;
use crate::operations::Refusal;
use crate::service::offsite::{Ahead, Record};
use crate::store::inbox::{self, Inbox};

/// This agent's snapshots that have a later turn than the inbox.
pub(super) fn all<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = &'a Snapshot> + use<'a> {
    let local = evidence.local;
    let snapshots = evidence.snapshots.all();
    snapshots.filter(move |one| one.label.agent == local.agent && one.label.turn > local.turn)
}

pub(super) fn find(evidence: &Evidence) -> Option<Ahead> {
    let snapshots = evidence.snapshots;
    let snapshot = all(evidence).max_by_key(|one| (one.label.turn, one.label.number))?;

    // Its branch can go on under a later id of the agent, if a restore was reverted too.
    let newest = &snapshots.of(&snapshot.branch)[0];
    let best = if newest.label.agent == evidence.local.agent {
        snapshot
    } else {
        newest
    };
    let is_default = snapshots
        .newest_of_each()
        .all(|newest| newest.id == best.id);

    Some(Ahead {
        snapshot: snapshot.id.clone(),
        location: evidence.location.to_owned(),
        argument: (!is_default).then(|| best.short_id().to_owned()),
        continued_branch: None,
    })
}

/// Whether this is still the repository of the finding. Its address can be spelled differently, a
/// clone can expire the snapshot, and a new repository can be created in its place.
pub(super) fn is_same_repository(ahead: &Ahead, snapshots: &Snapshots, location: &str) -> bool {
    let is_empty = snapshots.all().next().is_none() && snapshots.unreadable.is_empty();
    snapshots.find(&ahead.snapshot).is_some() || ahead.location == location && !is_empty
}

/// Whether the inbox waits for `adopt` in its own home without a restore, as it does when somebody
/// has deleted the witness after a revert. Call it as the owner of the state.
pub(super) fn may_be_reverted_copy(record: &Record, state_dir: &Path) -> Result<bool, Refusal> {
    let inbox = Inbox::open_reader(&inbox::path(state_dir))?;
    Ok(record.continues(state_dir).is_some()
        && state::awaits_adopt(&inbox, state_dir)?
        && inbox::restore_token(&inbox)?.is_none())
}

/// Whether a restored snapshot lacks commits of the one that was ahead.
pub(super) fn is_still_ahead(ahead: &Ahead, restored: &Snapshot, snapshots: &Snapshots) -> bool {
    let Some(found) = snapshots.find(&ahead.snapshot) else {
        return false;
    };

    if restored.label.agent == found.label.agent {
        restored.label.turn < found.label.turn
    } else {
        restored.branch != found.branch || restored.label.number < found.label.number
    }
}
