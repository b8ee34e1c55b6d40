//! Checks before each group that the kept connection still reaches `outbox.db`.

use std::os::unix::fs::MetadataExt;

use super::{OutboxFile, Writer};
use crate::store::db::{self, DbError, FilePlace, Use};

impl Writer {
    /// Returns the `kept` connection if it is still usable, or else a new one.
    pub(super) fn connect(&self, kept: Option<OutboxFile>) -> Result<OutboxFile, DbError> {
        db::check_file(&self.path)?;
        self.check_place()?;

        // A new connection notices a file that was overwritten in place. A checkpoint looks the
        // same, but is rare.
        let metadata = self.path.metadata().ok();
        let changed_at = metadata.map(|file| (file.ctime(), file.ctime_nsec()));
        let before = std::mem::replace(&mut self.state().file_changed_at, changed_at);
        let kept = kept.filter(|_| before == changed_at);

        let is_usable =
            |file: &OutboxFile| !file.has_lost_side_files() && db::is_writable(&self.path);
        match kept.filter(is_usable) {
            Some(file) => Ok(file),
            None => OutboxFile::open(&self.path, Use::Own),
        }
    }

    /// Fails if the agent's file, or one of its side files, was moved or replaced. Opening the new
    /// file would apply the old WAL to it.
    pub(super) fn check_place(&self) -> Result<(), DbError> {
        self.place.as_ref().map_or(Ok(()), FilePlace::require)
    }
}
