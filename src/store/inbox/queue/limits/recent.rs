//! For a preview: tells whether the `same_text` limit would hold a message as a repeat. Records nothing against the limit.

use std::time::Duration;

use ring::hmac;
use rusqlite::Connection;

use super::{HASH_KEY, Hashes, SCHEDULED_WINDOW_MAX, repeats, wall_offset_ms};
use crate::base::clock;
use crate::config::Settings;
use crate::model::message::Message;
use crate::store::inbox::meta;

/// The admissions within the `same_text` window of a send time.
pub(crate) struct RecentTexts<'a> {
    inbox: &'a Connection,
    key: hmac::Key,
    settings: &'a Settings,
    due_ms: i64,
    window: Duration,
}

impl<'a> RecentTexts<'a> {
    /// `None` if the limit is off, or nothing was ever counted.
    pub(crate) fn around(
        inbox: &'a Connection,
        settings: &'a Settings,
        scheduled_ms: Option<i64>,
    ) -> rusqlite::Result<Option<Self>> {
        let Some(window) = settings.limits.same_text else { return Ok(None) };
        let Some(secret) = meta(inbox, HASH_KEY)? else { return Ok(None) };
        Ok(Some(Self {
            inbox,
            key: hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()),
            settings,
            due_ms: scheduled_ms.unwrap_or_else(clock::wall_ms).saturating_add(wall_offset_ms(inbox)?),
            window: if scheduled_ms.is_some() { window.min(SCHEDULED_WINDOW_MAX) } else { window },
        }))
    }

    pub(crate) fn contains(&self, rendered: &Message) -> rusqlite::Result<bool> {
        let content = Hashes::of(&self.key, rendered, self.settings).content;
        Ok(repeats::find(self.inbox, content, self.due_ms, self.window)?.is_repeat)
    }
}
