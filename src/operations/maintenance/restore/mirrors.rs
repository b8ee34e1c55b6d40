//! Restores the mirrors of a backup. A mirror that the backup lacks stays as it is, and `adopt` takes it over.

use std::os::unix::fs::{MetadataExt, chown};
use std::path::{Path, PathBuf};

use super::merge::{self, Replaced};
use super::{Restored, rules};
use crate::base::user;
use crate::operations::Refusal;
use crate::operations::maintenance::backup::{self, Database, copy_database};
use crate::operations::maintenance::init::{cannot, make_folder, remove};
use crate::store::db::{self, Use};
use crate::store::outbox::follow::files;

/// Copies each mirror of the backup beside its place, in the current format.
pub(super) fn copy_backup(state_dir: &Path, backup: &Path) -> Result<Vec<(Database, PathBuf)>, Refusal> {
    let mut copies = Vec::new();
    for mirror in backup::mirrors(state_dir, backup)? {
        let (from, new) = (backup.join(&mirror.name), db::beside(&mirror.path, ".new"));
        mirror.store.open(&from, Use::Reading)?;
        make_mirror_folder(state_dir)?;
        remove(&new)?;
        copy_database(&from, &new)?;
        mirror.store.migrate(&mut db::open(&new, Use::Application)?, &new)?;
        copies.push((mirror, new));
    }
    Ok(copies)
}

fn make_mirror_folder(state_dir: &Path) -> Result<(), Refusal> {
    let folder = files::folder(state_dir);
    make_folder(&folder, files::FOLDER_MODE)?;
    if !user::is_root() {
        return Ok(());
    }
    std::fs::metadata(state_dir)
        .and_then(|owner| chown(&folder, Some(owner.uid()), Some(owner.gid())))
        .map_err(|error| cannot(&folder, &error))
}

pub(super) fn merge(mirror: &Database, new: &Path, report: &mut Restored) -> Result<(), Refusal> {
    if !mirror.path.exists() {
        return Ok(());
    }
    let Some(old) = Replaced::read(mirror, new, report)? else { return Ok(()) };
    let tables = Vec::from_iter(rules::OUTBOX.iter().chain(rules::MIRROR.iter().filter(|_| old.is_intact)));
    Ok(merge::outbox(new, &old, &tables, report)?)
}
