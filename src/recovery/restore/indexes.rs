//! Rebuilds the indexes of a damaged backup.
//!
//! A copy takes each index as it is, and a message that an index lacks is never sent. The restore
//! goes on even if the damage remains, because this backup may be the only one.

use std::path::Path;

use crate::store::db::{self, DbError, Use, damage};

/// Tests the copy of the backup's file `name`, and repairs what it can. Returns a warning if the
/// copy was damaged.
pub(super) fn rebuild_if_damaged(copy: &Path, name: &str) -> Result<Option<String>, DbError> {
    if damage::find(copy, db::open_copy)?.is_none() {
        return Ok(None);
    }

    db::whole_file::rebuild_indexes(&db::open(copy, Use::Application)?)
        .map_err(|error| DbError::new(copy, error))?;

    let outcome = match damage::find(copy, db::open_copy)? {
        None => "Its indexes were rebuilt, but some of its rows may be missing or out of date",
        Some(_) => {
            "Rebuilding its indexes has not repaired it, so some messages may never be sent. If you have a sound backup, restore that too"
        }
    };
    Ok(Some(format!(
        "Warning: the backup's {name} is damaged. {outcome}."
    )))
}
