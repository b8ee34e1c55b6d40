//! `adopt` looks at the off-site copy before it lets a replacement send, because a snapshot that is
//! newer than the restored backup may have the only copy of some opt-outs.
//!
//! The first off-site run finds the same, but messages can go until then. The agent cannot look for
//! itself, because `restic.env` belongs to root.

use std::path::Path;
use std::time::Instant;

use super::compare;
use super::environment::Environment;
use super::evidence::{Listing, note_namesakes};
use super::local::Local;
use crate::base::user;
use crate::config::Settings;
use crate::operations::maintenance::init::cannot;
use crate::operations::{Kind, Refusal};
use crate::service::loss::Backups;
use crate::service::offsite::Record;
use crate::store::inbox::{self, Inbox};

/// Fails once if a snapshot is newer than the backup. Returns a warning if it could not look.
pub(crate) fn compare(settings: &Settings) -> Result<Option<String>, Refusal> {
    let state_dir = &settings.agent.state_dir;
    if !Environment::is_set_up(&settings.file) {
        return Ok(None);
    }
    // `adopt` itself says what is wrong with a state that cannot be read.
    let Ok(Some(backup_ms)) = user::as_owner_of(state_dir, || uncompared_backup_ms(state_dir))
    else {
        return Ok(None);
    };

    let record = super::read_record(state_dir)?;
    match compare::list(&settings.file, record, Instant::now() + compare::LIMIT) {
        Ok(listing) => {
            user::as_owner_of(state_dir, || refuse_if_older(settings, &listing, backup_ms))?;
            Ok(None)
        }
        Err(refusal) => Ok(Some(format!(
            "The off-site copy may be newer than the backup, and have later opt-outs, but it cannot be read: {}. Run `{}` before you start an application or release a message.",
            refusal.text.trim_end_matches('.'),
            Backups::of(settings).command("backup --offsite")
        ))),
    }
}

/// Whether the off-site copy is known to have a snapshot that is later than these databases.
pub(crate) fn has_found_later(settings: &Settings) -> bool {
    let record = Record::read_or_begin(&settings.agent.state_dir);
    !record.namesakes.is_empty() && record.namesakes_settled_in.is_some()
}

/// When the restored backup was made, unless the server has a branch, or has been warned.
fn uncompared_backup_ms(state_dir: &Path) -> Result<Option<i64>, Refusal> {
    let record = Record::read_or_begin(state_dir);
    if record.continues(state_dir).is_some() || record.namesakes_settled_in.is_some() {
        return Ok(None);
    }

    let inbox = Inbox::open_reader(&inbox::path(state_dir))?;
    Ok(inbox::restored_backup_ms(&inbox)?)
}

fn refuse_if_older(settings: &Settings, listing: &Listing, backup_ms: i64) -> Result<(), Refusal> {
    let state_dir = &settings.agent.state_dir;
    let mut record = Record::read_or_begin(state_dir);
    let local = Local::read(state_dir, &record, &listing.snapshots)?.once_adopted(backup_ms);
    let newer = listing.evidence(&local, &record).newer_than_backup();
    if newer.is_empty() {
        return Ok(());
    }

    let text = note_namesakes(newer, &mut record, &listing.location, settings);
    record
        .write(state_dir)
        .map_err(|error| cannot(state_dir, &error))?;
    Err(Refusal::new(Kind::Conflict, text))
}
