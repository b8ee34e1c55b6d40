//! Tells a list that a job keeps from one that staff upload. Staff have no file of a job's list, so
//! its rows are corrected in the program that the job reads.

use rusqlite::{Connection, Result};

use crate::store::inbox::jobs;
use crate::store::inbox::lists::batches;
use crate::store::outbox::batches::Definition;

pub(crate) fn is_kept_by_job(inbox: &Connection, batch: &str) -> Result<bool> {
    // `[reminders]` gives a list its job's name, which also identifies one from an earlier release.
    if jobs::named(inbox, batch)?.is_some_and(|job| job.command == jobs::SEND) {
        return Ok(true);
    }

    // Staff take a list over once its job is removed.
    if !jobs::all(inbox)?
        .iter()
        .any(|job| job.command == jobs::SEND)
    {
        return Ok(false);
    }

    let Some(json) = batches::definition(inbox, batch)? else {
        return Ok(false);
    };
    Ok(serde_json::from_str::<Definition>(&json).is_ok_and(|one| one.is_from_job))
}
