//! Records under which kernel boot `inbox.db` was last written.
//!
//! A failed sync leaves data that only the kernel's cache has (see [`super::wal`]), and a reboot
//! empties that cache. Rewriting the WAL after a reboot would only expose its durable frames to a
//! second power cut. The record is a file of its own, because it must be durable before anything is
//! written to the WAL.
//!
//! # Invariants
//!
//! - **Whatever writes `inbox.db` without `Inbox::open` must first call [`record`].** The first
//!   start after a reboot skips the rewrite of the WAL, which is safe only if nothing has been
//!   written since the reboot.

use std::fs::{self, File};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use super::DbError;
use crate::base::clock;

const KERNEL_FILE: &str = "/proc/sys/kernel/random/boot_id";

/// When a database was last written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum LastWrite {
    BeforeThisBoot,
    /// Since this boot, or at an unknown time because either boot id is unknown.
    PossiblyThisBoot,
}

/// Records this boot for a database. Every process must call this before its first write, with the
/// state directory's lock.
pub(crate) fn record(database: &Path) -> Result<LastWrite, DbError> {
    let path = database.with_file_name("boot-id");
    let former = fs::read_to_string(&path).ok().filter(|id| is_boot_id(id));
    let current = kernel_boot_id();
    if former.is_some() && former.as_deref() == current {
        return Ok(LastWrite::PossiblyThisBoot);
    }

    // Safety needs only the removal, which also works on a full disk: a missing or partial record
    // means an unknown boot.
    remove(&path).map_err(|error| match error.kind() {
        io::ErrorKind::PermissionDenied => DbError::NotPermitted(path.clone()),
        _ => DbError::unusable(&path, format!("cannot be replaced: {error}")),
    })?;

    let Some(current) = current else {
        return Ok(LastWrite::PossiblyThisBoot);
    };
    if let Err(error) = create(&path, current) {
        log::debug!("{}: {error}", path.display());
    }

    Ok(if former.is_some() {
        LastWrite::BeforeThisBoot
    } else {
        LastWrite::PossiblyThisBoot
    })
}

/// The id of this boot. `None` if a container manager has mounted an id of its own over the
/// kernel's, because that id changes without a reboot.
fn kernel_boot_id() -> Option<&'static str> {
    let is_kernels = rustix::fs::statfs(KERNEL_FILE)
        .is_ok_and(|mount| mount.f_type == rustix::fs::PROC_SUPER_MAGIC);
    let id = clock::boot_id();
    (is_kernels && is_boot_id(id)).then_some(id)
}

fn is_boot_id(text: &str) -> bool {
    text.len() == 36
        && text
            .bytes()
            .all(|byte| byte.is_ascii_hexdigit() || byte == b'-')
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Ok(()) => sync_folder(path),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

fn create(path: &Path, id: &str) -> io::Result<()> {
    let mut file = File::options()
        .write(true)
        .create_new(true)
        .mode(0o600)
        .open(path)?;
    file.write_all(id.as_bytes())?;

    file.sync_all()?;
    sync_folder(path)
}

/// Syncs the folder that contains `path`.
fn sync_folder(path: &Path) -> io::Result<()> {
    File::open(path.with_file_name("."))?.sync_all()
}
