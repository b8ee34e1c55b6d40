//! Tracks across restarts whether the database files may still contain deleted text.
//! `src/service/maintenance/` scrubs or rebuilds such files, and "rebuilt" stands for both
//! here.

use rusqlite::Connection;

use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::{Meta, Turn, meta, remove_meta, set_meta};

/// How far wiping and the rebuilding of the database files have progressed, in change numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Erasure {
    /// The files come from release 0.1.0, which did not overwrite deleted text.
    pub(crate) is_inherited: bool,
    /// The change number at which retention last finished wiping.
    pub(crate) wiped: i64,
    /// The value of `wiped` when the files were last rebuilt.
    rebuilt: i64,
}

impl Erasure {
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Self> {
        Ok(Self {
            is_inherited: meta(inbox, Meta::EraseAtStart)?.is_some(),
            wiped: meta_number(inbox, Meta::EraseWiped)?.unwrap_or(0),
            rebuilt: meta_number(inbox, Meta::EraseRebuilt)?.unwrap_or(0),
        })
    }

    pub(crate) fn needs_rebuild(self) -> bool {
        self.is_inherited || self.rebuilt < self.wiped
    }
}

impl Turn<'_> {
    /// Records a step of retention. A rebuild becomes due only after the last step, so that it
    /// happens once a day.
    pub(super) fn track_wipes(&self, wiped: usize, has_more: bool) -> rusqlite::Result<()> {
        if wiped > 0 {
            set_meta(self, Meta::EraseAfterWiping, "1")?;
        }
        if !has_more && remove_meta(self, Meta::EraseAfterWiping)? {
            set_meta(self, Meta::EraseWiped, &self.next.get().change.to_string())?;
        }
        Ok(())
    }

    /// Records that `inbox.db` and `outbox.db` were rebuilt after `change` was written to both.
    pub(crate) fn mark_rebuilt(&self, change: i64) -> rusqlite::Result<()> {
        remove_meta(self, Meta::EraseAtStart)?;
        set_meta(self, Meta::EraseRebuilt, &change.to_string())
    }
}
