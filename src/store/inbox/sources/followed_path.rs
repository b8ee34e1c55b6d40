//! Finds the file of a followed source.
//!
//! Its path is stored with its links, so that a deployment can move them. A deployment can also
//! delete them: a path that was given inside `app/current` leads through that release's folder. The
//! file is then found where the path led last.
//!
//! If a deployment deletes the links in the path, the agent keeps reading the same file, and
//! `check` says so.

use std::io::ErrorKind;
use std::path::Path;

use rusqlite::{Connection, OptionalExtension, Result};
use serde::{Deserialize, Serialize};

use crate::store::db::Lossy;
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::{Meta, Turn};

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct FollowedPath {
    /// The path as `source add` stored it.
    pub(crate) named: String,
    /// The same path without links, as of the last read.
    pub(crate) target: String,
}

impl FollowedPath {
    /// The source's path, or `None` unless it is followed.
    pub(crate) fn read(inbox: &Connection, source: &str) -> Result<Option<Self>> {
        let named: Option<Option<String>> = inbox
            .prepare_cached("SELECT follows FROM source WHERE name = ?1")?
            .query_row([source], |row| row.lossy(0))
            .optional()?;
        let Some(named) = named.flatten() else {
            return Ok(None);
        };

        let stored = meta_json::<Self>(inbox, Meta::LinkTarget.of(source))?;
        Ok(Some(match stored {
            Some(stored) if stored.named == named => stored,
            _ => Self {
                target: named.clone(),
                named,
            },
        }))
    }

    /// Whether the file is read at its last target.
    pub(crate) fn has_lost_its_link(&self) -> bool {
        self.named != self.target && was_deleted(Path::new(&self.named))
    }

    pub(crate) fn current(&self) -> &str {
        if self.has_lost_its_link() {
            &self.target
        } else {
            &self.named
        }
    }
}

/// The application's file, if this is a followed source.
pub(crate) fn followed_file(inbox: &Connection, source: &str) -> Result<Option<String>> {
    Ok(FollowedPath::read(inbox, source)?.map(|path| path.current().to_owned()))
}

/// Whether the path is gone with all its links. A link that remains leads to a missing file, and
/// the former one is no substitute.
fn was_deleted(path: &Path) -> bool {
    let is_missing = |part: &Path| {
        part.symlink_metadata()
            .is_err_and(|error| error.kind() == ErrorKind::NotFound)
    };
    if !is_missing(path) {
        return false;
    }

    let remainder = path.ancestors().find(|part| !is_missing(part));
    remainder.is_some_and(|folder| folder.canonicalize().is_ok_and(|real| real == folder))
}

impl Turn<'_> {
    pub(crate) fn remember_link_target(&self, source: &str, path: &FollowedPath) -> Result<()> {
        set_meta_json(self, Meta::LinkTarget.of(source), path)
    }
}
