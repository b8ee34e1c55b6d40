//! Finds a state or a witness that does not outlast a container or a reboot.
//!
//! An agent that loses its state starts empty, and sends the same keys again, so it must not run
//! there. One that loses only its witness is suspended.

use std::path::Path;

use crate::base::storage::{self, Mount, Storage};
use crate::config::{DestinationSettings, Settings, SettingsError};
use crate::store::inbox;

/// In a build with debug assertions, this variable declares any state a trial. The tests need that
/// where their temporary folder is in memory or in a container's layer.
const TRIAL_VARIABLE: &str = "ONCEWARD_TRIAL_STATE";

/// The error for a state that will be lost.
pub(crate) fn state_error(settings: &Settings) -> Option<SettingsError> {
    let loss = storage::loss_of(&settings.agent.state_dir).filter(|_| !is_trial(settings))?;
    Some(settings.state_dir_error(format!(
        "must be on lasting storage, or messages would be lost and sent twice: {loss}, or write a folder on a disk here. \
         Move the existing files there"
    )))
}

/// The warning for a witness that will be lost.
pub(crate) fn witness_warning(settings: &Settings) -> Option<String> {
    let folder = inbox::witness_dir(&settings.agent.state_dir);
    let loss = storage::loss_of(&folder).filter(|_| !is_trial(settings))?;
    Some(format!(
        "{loss}, and keep it out of backups. Without it, sending is suspended"
    ))
}

/// Whether the state is meant to be thrown away. The demo and the tutorial use a mock vendor, in a
/// temporary folder or in a developer's container.
fn is_trial(settings: &Settings) -> bool {
    if cfg!(debug_assertions) && std::env::var_os(TRIAL_VARIABLE).is_some() {
        return true;
    }

    let state_dir = &settings.agent.state_dir;
    let Some(mount) = Mount::of(state_dir) else {
        return false;
    };

    let temporary = std::env::temp_dir();
    let is_scratch =
        mount.storage == Storage::ContainerLayer || Mount::of(&temporary) == Some(mount);
    let is_installed = state_dir.starts_with(Path::new("/var/lib"));

    // The demo's vendor is inside its own process, so only its address tells. A real gateway can be
    // on loopback too.
    let is_mock = |one: &DestinationSettings| {
        one.is_practice() || state_dir.starts_with(&temporary) && one.is_on_loopback()
    };
    is_scratch && !is_installed && settings.destinations.iter().all(is_mock)
}
