//! The alert about a start that has failed. It uses the last settings that worked, because the
//! current ones may be the cause.

use std::path::Path;
use std::time::Duration;

use crossbeam_channel::bounded;

use super::POLL_EVERY;
use super::hook::Hook;
use super::korean;
use super::memory::REPEAT_EVERY;
use super::words::Alert;
use crate::base::{clock, systemd, user};
use crate::config::{AlertSettings, Settings};
use crate::service::last_start::{self, Failure};
use crate::service::loss::own_files;
use crate::store::lock::{Lock, LockError};

/// The headline, which identifies the alert in a hook's history.
pub(super) const HEADLINE: &str = "The agent cannot start";
/// How long delivery is retried under systemd. At boot, the network may come up after the agent.
const RETRY_FOR: Duration = Duration::from_secs(30);

/// Raises the alert, unless the same cause was reported within the last day. `why` must quote no
/// value from the settings. `is_retried` means that systemd will start the agent again within
/// seconds.
pub(crate) fn report_failed_start(path: &Path, why: &str, is_retried: bool) {
    let current = Settings::salvage(path);
    let state_dir = &current.agent.state_dir;
    // The service's user can write the copy of the settings, so root must not run its command or
    // read its secrets.
    if user::become_owner_of(state_dir).is_err()
        || matches!(Lock::take(state_dir), Err(LockError::InUse { .. }))
    {
        return;
    }

    let databases = own_files::identity(state_dir);
    let now_ms = clock::wall_ms();
    let is_recent = |told_ms: i64| (now_ms - told_ms).abs() < clock::ms(REPEAT_EVERY);
    if Failure::read_all(&current).any(|known| {
        known.why == why
            && !own_files::is_outdated(why, &known.databases, state_dir)
            && known.told_ms.is_some_and(is_recent)
    }) {
        return;
    }

    let record = |told_ms| {
        let failure = Failure {
            why: why.to_owned(),
            told_ms,
            databases: databases.clone(),
        };
        failure.write(&current)
    };
    if !record(None) && is_retried {
        return; // without a record, every attempt would raise an alert
    }

    let text = last_start::working_settings(state_dir, &current.file);
    let alert = AlertSettings::from_text(path, text.as_deref().unwrap_or(current.text.as_str()));
    let english = format!(
        "{HEADLINE}, so nothing is sent: {}.",
        why.trim_end_matches('.')
    );
    let news = Alert::for_administrator(english, korean::failed_start(), "onceward check")
        .with_recovery(&current);
    if systemd::extending_timeout("reporting a failed start", || tell(&alert, &news)) {
        record(Some(now_ms));
    }
}

/// Delivers the alert to every hook but the log, and returns whether any has accepted it.
fn tell(alert: &AlertSettings, news: &Alert) -> bool {
    // A webhook with an unreadable CA file must not silence the command.
    let mut hooks = Hook::all(alert)
        .or_else(|_| {
            let without_webhook = AlertSettings {
                webhook: None,
                ..alert.clone()
            };
            Hook::all(&without_webhook)
        })
        .unwrap_or_default();
    hooks.retain(|hook| !matches!(hook, Hook::Log));

    let is_under_systemd = std::env::var_os("NOTIFY_SOCKET").is_some();
    let retry_for = if is_under_systemd {
        RETRY_FOR
    } else {
        Duration::ZERO
    };
    let end = clock::mono() + retry_for;

    let (_running, stop) = bounded(0);
    let mut is_told = false;
    loop {
        // Without an agent there is no page to link to.
        hooks.retain(
            |hook| match hook.tell(&[news], None, alert.language, &stop) {
                Ok(_) => {
                    is_told = true;
                    false
                }
                Err(error) => {
                    log::warn!("[alert] {}: {}", hook.name(), error.reason);
                    !error.is_permanent
                }
            },
        );
        if hooks.is_empty() || clock::mono() >= end {
            return is_told;
        }
        std::thread::sleep(POLL_EVERY);
    }
}
