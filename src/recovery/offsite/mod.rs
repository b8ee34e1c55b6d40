//! Off-site copies: snapshots of a whole branch in a restic repository. No other program touches
//! the live files.
//!
//! The repository says which snapshots exist and what they contain. [`crate::service::offsite`]
//! records only what this server has done.

mod environment;
pub(crate) mod fetch;
mod restic;
mod restic_output;
mod setup;
mod snapshots;
mod state;
pub(crate) mod store;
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

/// Downloads a snapshot and checks it. A proof and a restore do the same.
fn read_back(
    restic: &Restic,
    snapshot: &Snapshot,
    locking: Locking,
) -> Result<(Workspace, Setup), Refusal> {
    let workspace = Workspace::with_room_for(snapshot.label.bytes)?;
    let read = || {
        restic.fetch(snapshot, &workspace, locking)?;
        let turn = state::verify(&workspace.databases())?;
        let expected = snapshot.label.turn;
        if turn != expected {
            return Err(Refusal::new(
                Kind::BadData,
                format!("its inbox.db ends at commit {turn} instead of {expected}"),
            ));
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
