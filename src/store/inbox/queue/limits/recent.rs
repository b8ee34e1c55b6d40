//! For a preview: tells whether the `same_text` limit would hold a message as a repeat. Records
//! nothing against the limit.
//!
//! It passes over messages with `hide_text`, or a preview could test guesses at a login code.

use std::time::Duration;

use ring::hmac;
use rusqlite::{Connection, OptionalExtension};

use super::{Hashes, repeats, same_text_window, wall_offset_ms};
use crate::base::clock;
use crate::config::Settings;
use crate::model::message::Message;
use crate::policy::route;
use crate::store::db::Lossy;
use crate::store::inbox::{Meta, meta};

/// The admissions that `same_text` compares with.
pub(crate) struct RecentTexts<'a> {
    inbox: &'a Connection,
    key: hmac::Key,
    settings: &'a Settings,
    offset_ms: i64,
    window: Duration,
}

impl<'a> RecentTexts<'a> {
    /// `None` if the limit is off, or nothing was ever counted.
    pub(crate) fn read(
        inbox: &'a Connection,
        settings: &'a Settings,
    ) -> rusqlite::Result<Option<Self>> {
        let Some(window) = settings.limits.same_text else {
            return Ok(None);
        };
        let Some(secret) = meta(inbox, Meta::LimitsKey)? else {
            return Ok(None);
        };

        Ok(Some(Self {
            inbox,
            key: hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()),
            settings,
            offset_ms: wall_offset_ms(inbox)?,
            window,
        }))
    }

    pub(crate) fn contains(&self, rendered: &Message) -> rusqlite::Result<bool> {
        let hashes = Hashes::of(&self.key, rendered, self.settings);
        let now_ms = clock::wall_ms();
        let due_ms = rendered.not_before_ms.max(now_ms);
        let window = same_text_window(self.window, rendered.not_before_ms > now_ms);

        let steady_due_ms = due_ms.saturating_add(self.offset_ms);
        let is_readable = |message_id: Option<&str>| self.is_readable(message_id);
        let sent_ms = hashes.is_to_phone.then_some(steady_due_ms);
        let found = repeats::find(
            self.inbox,
            hashes.content,
            steady_due_ms,
            sent_ms,
            window,
            is_readable,
        )?;
        Ok(found.is_repeat)
    }

    /// Whether a message's text is certainly not hidden. That of a message that is gone may be.
    fn is_readable(&self, message_id: Option<&str>) -> rusqlite::Result<bool> {
        if !self.settings.hides_some_texts() {
            return Ok(true);
        }

        let kind: Option<String> = self
            .inbox
            .prepare_cached("SELECT kind FROM inbox WHERE message_id = ?1")?
            .query_row([message_id], |row| row.lossy(0))
            .optional()?;
        Ok(kind.is_some_and(|kind| !route::hides_text(self.settings, &kind)))
    }
}
