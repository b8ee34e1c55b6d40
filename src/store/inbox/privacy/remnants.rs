//! Remembers across restarts whether deleted text may still be in the bytes of our files. [`crate::service::maintenance`] erases it.

use rusqlite::Connection;

use crate::store::inbox::{Turn, note, set_note};

/// Keys in `meta`.
const INHERITED: &str = "erase at start";
const WIPING: &str = "erase after wiping";
const WIPED: &str = "erase wiped";
const REBUILT: &str = "erase rebuilt";

/// How far erasing has come, in change numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Erasure {
    /// The files come from release 0.1.0, which did not overwrite deleted text.
    pub(crate) is_inherited: bool,
    /// Where retention last finished wiping.
    pub(crate) wiped: i64,
    /// The value of `wiped` when the files were last rebuilt.
    rebuilt: i64,
}

impl Erasure {
    pub(crate) fn read(inbox: &Connection) -> rusqlite::Result<Self> {
        let number = |key| note(inbox, key).map(|text| text.and_then(|text| text.parse().ok()).unwrap_or(0));
        Ok(Self {
            is_inherited: note(inbox, INHERITED)?.is_some(),
            wiped: number(WIPED)?,
            rebuilt: number(REBUILT)?,
        })
    }

    pub(crate) fn needs_rebuild(self) -> bool {
        self.is_inherited || self.rebuilt < self.wiped
    }
}

impl Turn<'_> {
    /// After each step of retention. A rebuild becomes due only after the last step, so that it happens once a day.
    pub(super) fn track_wipes(&self, wiped: usize, has_more: bool) -> rusqlite::Result<()> {
        if wiped > 0 {
            set_note(self, WIPING, "1")?;
        }
        if !has_more && self.remove_note(WIPING)? {
            set_note(self, WIPED, &self.next.get().change.to_string())?;
        }
        Ok(())
    }

    /// Both files were rebuilt after this change had been written to them.
    pub(crate) fn mark_rebuilt(&self, change: i64) -> rusqlite::Result<()> {
        self.remove_note(INHERITED)?;
        set_note(self, REBUILT, &change.to_string())
    }

    pub(in crate::store::inbox) fn remove_note(&self, key: &str) -> rusqlite::Result<bool> {
        Ok(self.prepare_cached("DELETE FROM meta WHERE key = ?1")?.execute([key])? == 1)
    }
}
