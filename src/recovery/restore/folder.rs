//! `restore FOLDER`: helps to choose the backup, and prepares a state directory that is gone.

use std::path::Path;

use super::Restored;
use crate::base::text::shell;
use crate::base::user;
use crate::config::Settings;
use crate::operations::Refusal;
use crate::operations::maintenance::init;
use crate::recovery::rotation;
use crate::service::loss::{self, Backups};
use crate::store::db::DbError;

/// The maximum number of dated backups that an error lists.
const SHOWN: usize = 10;

pub(crate) fn from_folder(settings: &Settings, folder: &Path) -> Result<Restored, Refusal> {
    let state_dir = &settings.agent.state_dir;
    require_backup(folder, &settings.file)?;
    init::make_folders_for_restore(settings)?;

    let mut restored = super::run(state_dir, folder)?;
    restored.offsite_step =
        user::as_owner_of(state_dir, || Ok::<_, Refusal>(offsite_step(settings)))?;
    Ok(restored)
}

/// Fails unless the folder is one backup. It never chooses among several, because the timer also
/// backs up a state that was reverted or begun anew.
fn require_backup(folder: &Path, settings_file: &Path) -> Result<(), Refusal> {
    let inbox = folder.join("inbox.db");
    if !matches!(inbox.try_exists(), Ok(false)) {
        return Ok(());
    }

    let mut dated = rotation::with_manifest(folder).unwrap_or_default();
    if dated.is_empty() {
        return Err(Refusal::not_found(format!(
            "{}. Name the folder of one backup. If the daily backups are elsewhere, `systemctl cat onceward-backup` shows where",
            DbError::Missing(inbox)
        )));
    }

    dated.sort();
    let mut text = format!(
        "{} contains dated backups. Name one of them, the newest from before the loss:",
        folder.display()
    );
    for backup in dated.iter().rev().take(SHOWN) {
        let arguments = format!("restore {}", shell::path(backup));
        text += &format!("\n  {}", loss::command(settings_file, &arguments));
    }
    Err(Refusal::not_found(text))
}

fn offsite_step(settings: &Settings) -> Option<String> {
    let backups = Backups::of(settings);
    let mut step = format!(
        "Next, run `{}`, because the off-site copy may have newer opt-outs and cancellations. Skip that if you have just restored it, or if it cannot be reached.",
        backups.offsite_command()?
    );
    if backups.may_have_a_clone() {
        step += " Also skip it if a clone of this machine has run.";
    }
    Some(step)
}
