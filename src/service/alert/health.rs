//! Whether alerts reach their hooks. A failing hook cannot report itself, so `status`, `check`, the metrics and the other
//! hooks do.

use std::time::Duration;

use rusqlite::Connection;

use super::hook::Hook;
use super::memory::{Lasting, Memory};
use crate::config::Settings;
use crate::store::inbox;

/// Shorter failures of one hook are not reported to the others.
const GRACE_PERIOD: Duration = Duration::from_secs(30);

pub(crate) struct HookHealth {
    /// `webhook` or `command`.
    pub name: &'static str,
    /// Why delivery fails, and what happens next.
    pub failure: Option<String>,
}

impl HookHealth {
    pub(crate) fn remark(&self) -> Option<String> {
        self.alert().map(|alert| format!("{}: {}.", alert.what, alert.why))
    }

    pub(super) fn alert(&self) -> Option<Lasting> {
        let why = self.failure.clone()?;
        Some(Lasting { what: format!("The alert {} is failing", self.name), why, after: GRACE_PERIOD })
    }
}

/// The state of each configured hook, as the agent last recorded it.
pub(crate) fn hook_health(settings: &Settings, inbox: &Connection) -> rusqlite::Result<Vec<HookHealth>> {
    Hook::configured(settings)
        .map(|name| {
            let memory =
                inbox::heard(inbox, name)?.and_then(|json| serde_json::from_str::<Memory>(&json).ok());
            Ok(HookHealth { name, failure: memory.and_then(|memory| memory.failure) })
        })
        .collect()
}
