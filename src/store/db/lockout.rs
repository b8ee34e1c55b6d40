//! Warns when side files can lock an application out of its own database.
//!
//! SQLite gives `-wal` and `-shm` the mode of the database, but the user and group of whoever
//! creates them, unless the folder has `g+s`. The last program deletes them when it closes the
//! database, but not if the agent is reading at that moment. So a second user's files can stay
//! behind, and every write of the application then fails.
//!
//! Each text is meant to follow the database's path.

use std::fs::{self, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::beside;
use crate::base::text::shell;
use crate::base::user;

const SET_GROUP_ID: u32 = 0o2000;
const OWNER_WRITES: u32 = 0o200;
const GROUP_WRITES: u32 = 0o020;
const OTHERS_WRITE: u32 = 0o002;

const RISK: &str = "The agent's read can leave another user's -wal and -shm behind, which lock the application out";

/// Warnings for a database that users share through its group, if one may not be able to write
/// another's side files.
pub(crate) fn sharing_warnings(path: &Path) -> Vec<String> {
    // SQLite puts the side files beside a link's target.
    let (Ok(path), Ok(file)) = (path.canonicalize(), fs::metadata(path)) else {
        return Vec::new();
    };
    if file.mode() & (GROUP_WRITES | OTHERS_WRITE) != GROUP_WRITES {
        return Vec::new();
    }

    let warnings = [folder_warning(&path, &file), owner_warning(&file)];
    warnings.into_iter().flatten().collect()
}

/// `None` if new side files get the database's group.
fn folder_warning(path: &Path, file: &Metadata) -> Option<String> {
    let parent = path.parent()?;
    let folder = fs::metadata(parent).ok()?;
    let name = shell::path(parent);
    let chmod = format!("sudo chmod g+s {name}");

    let remedy = if folder.gid() != file.gid() {
        format!(
            "If others use that folder, move the database to a folder of its own, because its present group would lose access. \
             Otherwise, run `sudo chgrp --reference={} {name} && {chmod}`",
            shell::path(path)
        )
    } else if folder.mode() & SET_GROUP_ID == 0 {
        format!("Run `{chmod}`")
    } else {
        return None;
    };
    Some(format!(
        "is writable by its group, but new files in its folder do not inherit that group. {RISK}. {remedy}"
    ))
}

/// `None` if the owner can write the files of the database's group, or is unknown.
fn owner_warning(file: &Metadata) -> Option<String> {
    let owner = user::name(file.uid()).filter(|_| file.uid() != 0)?;
    let groups = user::groups(file.uid());
    if groups.is_empty() || groups.contains(&file.gid()) {
        return None;
    }

    Some(format!(
        "is writable by its group, but its owner is not in that group. {RISK}. If that group is your application's own, \
         run `sudo usermod -aG {} {}`, and restart the application",
        file.gid(),
        shell::quoted(&owner)
    ))
}

/// A warning for each side file that the database's writers cannot write.
pub(crate) fn leftover_warnings(path: &Path) -> Vec<String> {
    ["-wal", "-shm"]
        .into_iter()
        .filter_map(|suffix| leftover_warning(path, suffix))
        .collect()
}

fn leftover_warning(path: &Path, suffix: &str) -> Option<String> {
    let path = path.canonicalize().ok()?;
    let file = fs::metadata(&path).ok()?;
    let side_path = beside(&path, suffix);
    let side = fs::symlink_metadata(&side_path)
        .ok()
        .filter(Metadata::is_file)?;

    let who = if !owner_can_write(&file, &side) {
        "owner"
    } else if file.mode() & GROUP_WRITES != 0 && !members_can_write(&[file.gid()], &side) {
        "group"
    } else {
        return None;
    };

    let name = shell::path(&side_path);
    let arguments = format!("--reference={} {name}", shell::path(&path));
    Some(format!(
        "has {name} beside it, which the database's {who} cannot write, so the application's writes can fail. \
         Never delete it, because that can lose commits. Run `sudo chown {arguments} && sudo chmod {arguments}`"
    ))
}

fn owner_can_write(file: &Metadata, side: &Metadata) -> bool {
    if file.uid() == 0 {
        return true;
    }
    if side.uid() == file.uid() {
        return side.mode() & OWNER_WRITES != 0;
    }

    // A container's user is unknown here, but is most likely in the group of its own file.
    let mut groups = user::groups(file.uid());
    if groups.is_empty() {
        groups.push(file.gid());
    }
    members_can_write(&groups, side)
}

fn members_can_write(groups: &[u32], side: &Metadata) -> bool {
    let permission = if groups.contains(&side.gid()) {
        GROUP_WRITES
    } else {
        OTHERS_WRITE
    };
    side.mode() & permission != 0
}
