//! Tells the next start that every commit in the WAL was synced, so that it need not wait for readers to truncate the WAL.
//!
//! The marker is a file, not a row: a row could be visible although its own sync had failed. Losing the marker is always safe.

use std::path::{Path, PathBuf};

use super::{Inbox, witness_dir};
use crate::db::DbError;

fn marker(state_dir: &Path) -> PathBuf {
    witness_dir(state_dir).join("clean-stop")
}

impl Inbox {
    /// Opens a state folder's inbox. The marker is removed before anything is written.
    pub(crate) fn open_at_start(state_dir: &Path) -> Result<Self, DbError> {
        let marker = marker(state_dir);
        let stopped_at =
            std::fs::read_to_string(&marker).and_then(|turn| std::fs::remove_file(&marker).map(|()| turn));
        let mut inbox = Self::open(&super::path(state_dir))?;
        if stopped_at.is_ok_and(|turn| turn == inbox.last.turn.to_string()) {
            inbox.wal_in_doubt = false;
        }
        Ok(inbox)
    }

    /// Ends writing.
    pub(crate) fn close(self, state_dir: &Path) {
        if !self.wal_in_doubt {
            let _ = std::fs::write(marker(state_dir), self.last.turn.to_string());
        }
    }
}
