//! When the last backup completed. The time is in a file of its own, because `backup` only reads
//! the databases.

use std::fs::{self, File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use jiff::Timestamp;

use crate::base::clock;
use crate::model::fingerprint::random;

const FILE: &str = "last-backup";
/// The age at which the last backup is too old. A daily backup has been missed by then.
pub(crate) const AGE_MAX_MS: i64 = 48 * 3_600_000;

/// Records that a backup has just completed. The backup is good even if this fails.
pub(crate) fn record(state_dir: &Path) {
    let time = Timestamp::from_millisecond(clock::wall_ms()).map_err(io::Error::other);
    if let Err(error) = time.and_then(|time| replace(&state_dir.join(FILE), &time.to_string())) {
        log::error!(
            "the backup is complete, but its time cannot be recorded in {}: {error}",
            state_dir.display()
        );
    }
}

/// Replaces a file with one that every user can read.
pub(super) fn replace(path: &Path, text: &str) -> io::Result<()> {
    let new = path.with_added_extension(random::<4>());
    let mut file = File::create_new(&new)?;

    let replaced = file
        .set_permissions(Permissions::from_mode(0o644))
        .and_then(|()| writeln!(file, "{text}"))
        .and_then(|()| file.sync_all())
        .and_then(|()| fs::rename(&new, path));
    if replaced.is_err() {
        let _ = fs::remove_file(&new);
    }
    replaced
}

/// The age of the last backup, or `None` if none is recorded. A time in the future counts by its
/// distance, so that a wrong clock cannot hide missing backups.
pub(crate) fn age_ms(state_dir: &Path) -> Option<i64> {
    let text = fs::read_to_string(state_dir.join(FILE)).ok()?;
    let time: Timestamp = text.trim().parse().ok()?;
    Some((clock::wall_ms() - time.as_millisecond()).abs())
}
