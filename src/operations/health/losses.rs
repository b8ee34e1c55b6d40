//! The verdicts of `check` on lost data.

use rusqlite::Connection;

use crate::config::Settings;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::service::loss::{self, Loss, own_files};
use crate::store::db::damage;
use crate::store::inbox::identity::forgotten;

/// Looks for damage in pages that the agent has not needed yet, and for forgotten sources.
pub(super) fn check(
    verdicts: &mut Verdicts,
    settings: &Settings,
    inbox: &Connection,
) -> rusqlite::Result<()> {
    for path in own_files::all(&settings.agent.state_dir) {
        if let Some(error) = damage::scan(&path) {
            verdicts.add(Grade::Bad, "integrity", error.to_string());
        }
    }

    for source in forgotten::unregistered(inbox)? {
        let text = format!("{}. {}", source.cause(), source.advice());
        verdicts.add(Grade::Bad, &format!("source {}", source.name), text);
    }
    Ok(())
}

/// Ends the verdicts with the way back, if one of them reports a lost database.
pub(crate) fn add_recovery(verdicts: &mut Verdicts, settings: &Settings) {
    let mut texts = verdicts.verdicts.iter().map(|one| one.text.as_str());
    if texts.clone().any(loss::is_explained) {
        return;
    }

    if let Some(loss) = texts.find_map(|text| Loss::shown_by(text, settings)) {
        verdicts.add(Grade::Warning, "recovery", loss.steps().join(". "));
    }
}
