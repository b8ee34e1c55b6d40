//! Warns if the state or the witness does not outlast a container or a reboot.
//!
//! An agent that loses its state starts empty, and sends the same keys again. One that loses only
//! its witness is suspended.

use std::net::IpAddr;
use std::path::Path;

use ureq::http::Uri;

use crate::base::storage::{self, Mount, Storage};
use crate::config::{DestinationSettings, Settings};
use crate::store::inbox;

/// A sentence for each of the two folders that will be lost.
pub(crate) fn warnings(settings: &Settings) -> Vec<String> {
    if is_trial(settings) {
        return Vec::new();
    }

    let state_dir = &settings.agent.state_dir;
    let state = storage::loss_of(state_dir)
        .map(|loss| format!("{loss}, or messages can be lost and sent twice"));
    let witness = storage::loss_of(&inbox::witness_dir(state_dir)).map(|loss| {
        format!("{loss}, and keep it out of backups. Without it, sending is suspended")
    });
    state.into_iter().chain(witness).collect()
}

/// Whether the state is meant to be thrown away. The demo and the tutorial use a mock vendor, in a
/// temporary folder or in a developer's container.
fn is_trial(settings: &Settings) -> bool {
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
        one.is_practice() || state_dir.starts_with(&temporary) && is_loopback(one.origin())
    };
    is_scratch && !is_installed && settings.destinations.iter().all(is_mock)
}

pub(super) fn is_loopback(url: &str) -> bool {
    let Ok(uri) = url.parse::<Uri>() else {
        return false;
    };
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    host == "localhost"
        || host
            .parse::<IpAddr>()
            .is_ok_and(|address| address.is_loopback())
}
