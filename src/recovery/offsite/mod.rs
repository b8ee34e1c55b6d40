//! Off-site copies: snapshots of a whole branch in a restic repository. No other program touches
//! the live files.
//!
//! Each run of `backup --offsite` (`store.rs`) uploads a snapshot if the state has changed. When
//! they are due, it also reads the newest snapshot back, which is called a *proof*, and expires old
//! ones. `restore --offsite` (`fetch.rs`) reads a snapshot back in the same way, and restores it.
//! `backup --offsite --compare` (`compare.rs`) looks for a revert or a replacement before the agent
//! starts.
//!
//! The repository says which snapshots exist and what they contain. `offsite.json`
//! (`src/service/offsite/`) records only what this server has done. Only these commands write
//! that file, and the agent reads it for its problems.
//!
//! A missing repository is not created if this server has used one at that place before, or if its
//! folder is on the file system of the state directory, `/` or `/run`. Both cases look like an
//! unmounted disk. An administrator can still create it with `restic init`.
//!
//! Both the comparison and a run can suspend sending. `evidence.rs` decides that from plain values,
//! and `Standing` (`src/service/offsite/standing.rs`) has the four states that result.
//!
//! # Invariants
//!
//! - **An off-site copy counts only once it was read back.** The proven snapshot never expires.
//! - **A server expires a branch's snapshots only if no other server has continued that branch.**
//!   Otherwise it begins a branch of its own (`Snapshots::branch_for`).
//! - **Nothing is stored or expired once a snapshot was ahead of its inbox** (`ahead.rs` and
//!   `continued.rs`).
//! - **A change that `progress::summary` does not see is not uploaded** (`state.rs`), so extend the
//!   inbox's and the outbox's summary for new kinds of data.

mod ahead;
pub(crate) mod before_adopt;
pub(crate) mod compare;
mod continued;
mod drop_ins;
mod environment;
mod evidence;
pub(crate) mod fetch;
mod local;
mod restic;
mod restic_output;
mod samples;
mod setup;
mod snapshots;
mod state;
pub(crate) mod store;
#[cfg(test)]
mod tests;
mod watch;
mod workspace;

use std::path::Path;

use self::restic::{Locking, Restic};
use self::setup::Setup;
use self::snapshots::Snapshot;
use self::workspace::Workspace;
use crate::base::user;
use crate::operations::maintenance::init::cannot;
use crate::operations::{Kind, Refusal};
use crate::service::offsite::Record;

fn read_record(state_dir: &Path) -> Result<Record, Refusal> {
    user::as_owner_of(state_dir, || Ok(Record::read_or_begin(state_dir)))
}

fn write_record(record: &Record, state_dir: &Path) -> Result<(), Refusal> {
    user::as_owner_of(state_dir, || {
        record
            .write(state_dir)
            .map_err(|error| cannot(state_dir, &error))
    })
}

/// Downloads a snapshot and checks it, for a proof or a restore.
fn read_back(
    restic: &Restic,
    snapshot: &Snapshot,
    locking: Locking,
) -> Result<(Workspace, Setup), Refusal> {
    let workspace = Workspace::with_room_for(snapshot.label.bytes)?;
    let read = || {
        restic.fetch(snapshot, &workspace, locking)?;
        let turn = state::verify(&workspace.databases(), Path::new("databases"))?;
        let expected = snapshot.label.turn;
        if turn != expected {
            let text = format!("its inbox.db ends at commit {turn} instead of {expected}");
            return Err(Refusal::new(Kind::BadData, text));
        }
        Setup::read(&workspace.contents())
    };

    let setup = read().map_err(|refusal| Refusal {
        text: format!(
            "snapshot {} cannot be read back: {}",
            snapshot.short_id(),
            refusal.text
        ),
        ..refusal
    })?;
    Ok((workspace, setup))
}
