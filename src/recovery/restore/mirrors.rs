//! Restores the mirrors of a backup. A mirror that the backup lacks stays as it is, and `adopt`
//! takes it over.

use std::path::{Path, PathBuf};

use super::merge::{self, Replaced};
use super::{Restored, copy_file, rules};
use crate::operations::Refusal;
use crate::operations::maintenance::init::make_folder;
use crate::operations::sources::unreadable;
use crate::recovery::backup::Database;
use crate::store::db;
use crate::store::inbox::identity::forgotten::{self, Forgotten};
use crate::store::outbox::follow::files;

/// Copies each mirror of the backup beside its place, in the current format.
pub(super) fn copy_backup(
    state_dir: &Path,
    backup: &Path,
    mirrors: Vec<Database>,
    damage: &mut Vec<String>,
) -> Result<Vec<(Database, PathBuf)>, Refusal> {
    let mut copies = Vec::new();
    for mirror in mirrors {
        let new = db::beside(&mirror.path, ".new");
        make_folder(&files::folder(state_dir), files::FOLDER_MODE)?;
        copy_file(backup, &mirror, &new, damage)?;
        copies.push((mirror, new));
    }
    Ok(copies)
}

/// Merges the existing mirror, if any, into its restored copy `new`.
pub(super) fn merge(mirror: &Database, new: &Path, report: &mut Restored) -> Result<(), Refusal> {
    if !db::exists(&mirror.path)? {
        return Ok(());
    }
    let Some(old) = Replaced::read(mirror, new, report)? else {
        return Ok(());
    };

    let mut tables = Vec::from_iter(rules::OUTBOX.iter());
    if old.is_intact {
        tables.extend(rules::MIRROR.iter());
    }
    Ok(merge::outbox(new, &old, &tables, report)?)
}

/// Clears the records of forgotten sources that the restored inbox explains. Returns a line for
/// each surviving mirror that it does not.
pub(super) fn account_for_survivors(
    state_dir: &Path,
    inbox: &Path,
) -> Result<Vec<String>, Refusal> {
    let inbox = db::open(inbox, db::Use::Application)?;
    forgotten::clear_explained(&inbox)?;

    let mut lines = unreadable::unknown_mirrors(&inbox, state_dir)?;
    lines.extend(forgotten::unregistered(&inbox)?.iter().map(Forgotten::step));
    Ok(lines)
}
