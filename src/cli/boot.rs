//! Whether the running service will start again at the next boot.

use std::path::Path;
use std::process::Command;

use crate::config::{DEFAULT_PATH, Settings};

/// The unit's `RuntimeDirectory=`.
const SERVICE_SOCKETS: &str = "/run/onceward";

/// A warning if these are the service's settings, and it runs without being enabled.
pub(super) fn warning(settings: &Settings) -> Option<String> {
    let is_service = settings.file == Path::new(DEFAULT_PATH)
        || settings.listen.socket.starts_with(SERVICE_SOCKETS);
    if !is_service || ask_systemd("is-active")? != "active" {
        return None;
    }

    let first = match ask_systemd("is-enabled")?.as_str() {
        "disabled" | "enabled-runtime" | "linked" | "linked-runtime" => "",
        "masked" => "sudo systemctl unmask onceward && ",
        _ => return None,
    };
    Some(format!(
        "running, but not enabled, so nothing is sent after the next boot. Run `{first}sudo systemctl enable onceward`"
    ))
}

/// `None` on a system without `systemctl`.
fn ask_systemd(question: &str) -> Option<String> {
    let output = Command::new("systemctl")
        .args([question, "onceward.service"])
        .output()
        .ok()?;
    Some(String::from_utf8_lossy(&output.stdout).trim().to_owned())
}
