//! After a restore, a job selects the lost period's events again, also those that somebody has
//! cancelled or erased meanwhile.

use rusqlite::{Connection, Result};

use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::jobs;

/// What can still bring back lost messages, as the subject of a sentence. `None` if no period is
/// missing.
pub(crate) fn yet_to_run(inbox: &Connection) -> Result<Option<String>> {
    if MissingPeriod::read(inbox)?.is_none() {
        return Ok(None);
    }

    let names = jobs::not_run_since_restore(inbox)?;
    Ok(Some(if names.is_empty() {
        "A job or an upload that is newer than the backup".to_owned()
    } else {
        format!(
            "A job that has not run since the restore ({})",
            names.join(", ")
        )
    }))
}
