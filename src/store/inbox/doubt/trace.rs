//! Tracks whether a lookup can find a message in doubt, which is then *traceable*. A lookup can
//! miss the message if its event was inserted again under a new id, if a lost update may have given
//! its appointment to another message, or if an account or route has changed.

use rusqlite::Connection;

use crate::base::clock;
use crate::config::{Route, Settings};
use crate::model::message::MessageId;
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::meta_keys::meta_number;
use crate::store::inbox::record::doubt::{former_ids, generated_at_ms};
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{
    By, Did, Meta, Turn, is_retained, meta, needs_adopt, remove_meta, set_meta,
};

/// Whether a lookup's "not found" is reliable. False if the message may have been sent anyway.
pub(crate) fn is_traceable(inbox: &Connection, id: i64) -> rusqlite::Result<bool> {
    let is_untraceable = inbox
        .prepare_cached("SELECT 1 FROM doubt WHERE message = ?1 AND NOT is_traceable")?
        .exists([id])?;
    Ok(!is_untraceable)
}

pub(crate) fn note_backup_rows(inbox: &Connection, last_row: i64) -> rusqlite::Result<()> {
    set_meta(inbox, Meta::BackupRows, &last_row.to_string())
}

pub(crate) fn backup_rows(inbox: &Connection) -> rusqlite::Result<i64> {
    Ok(meta_number(inbox, Meta::BackupRows)?.unwrap_or(0))
}

/// Whether the same event can have had another id in a history that is lost.
pub(crate) fn may_differ_from_lost_id(id: &MessageId) -> bool {
    generated_at_ms(id).is_some() || list_keys::is_row_id(id)
}

impl Turn<'_> {
    pub(crate) fn lose_trace(&self, id: i64) -> rusqlite::Result<()> {
        self.prepare_cached("UPDATE doubt SET is_traceable = 0 WHERE message = ?1")?
            .execute([id])
            .map(drop)
    }

    /// Marks messages in doubt as untraceable after an account or route has changed, including
    /// those that `adopt` finds later. Messages that only wait for a retry with an idempotency key
    /// are exempt.
    pub(crate) fn lose_all_traces(&self) -> rusqlite::Result<()> {
        self.execute(
            "UPDATE doubt SET is_traceable = 0 WHERE cause <> 'RETRY' AND is_traceable",
            [],
        )?;

        if needs_adopt(self)?.is_some() {
            set_meta(self, Meta::SettingsChanged, "")?;
        }
        Ok(())
    }

    /// Stores the routes at startup. If they have changed, lookups may ask the wrong vendor, so
    /// messages in doubt become untraceable, except those that only wait for a retry with an
    /// idempotency key.
    pub(crate) fn note_routes(&self, settings: &Settings) -> rusqlite::Result<()> {
        let describe = |route: &Route| {
            let fallback = settings
                .fallbacks
                .iter()
                .find(|fallback| fallback.route == *route);
            serde_json::json!([
                route.kind,
                route.destination,
                fallback.map(|fallback| &fallback.destination)
            ])
        };
        let routes = serde_json::Value::from_iter(settings.routes.iter().map(describe)).to_string();

        match meta(self, Meta::Routes)? {
            Some(known) if known == routes => return Ok(()),
            Some(_) => self.lose_all_traces()?,
            None => {}
        }
        set_meta(self, Meta::Routes, &routes)
    }

    /// The last step of `adopt`, after the suspension is lifted: marks messages in doubt as
    /// untraceable if the settings have changed or their ids may have, and deletes this module's
    /// temporary keys from `meta`.
    pub(crate) fn finish_tracing(&self) -> rusqlite::Result<()> {
        if meta(self, Meta::SettingsChanged)?.is_some() {
            self.lose_all_traces()?;
        }
        if MissingPeriod::read(self)?.is_some() {
            self.lose_traces_of_reminders()?;
        }

        remove_meta(self, Meta::BackupRows)
            .and(remove_meta(self, Meta::SettingsChanged))
            .map(drop)
    }

    /// Marks reminders in doubt that were due as untraceable. A lost update of their list may have
    /// given the appointment to another message, which was then sent.
    /// A reminder does not always have a stored appointment, so every row with a deadline
    /// counts, unless its list is known to have no lead time.
    fn lose_traces_of_reminders(&self) -> rusqlite::Result<()> {
        let due_by_ms = if clock::now().trusted {
            self.now_ms
        } else {
            i64::MAX
        };

        self.execute(
            "UPDATE doubt SET is_traceable = 0 WHERE cause <> 'RETRY' AND EXISTS (
               SELECT 1 FROM inbox
                WHERE id = message AND dedup_key GLOB ?2 || '*' AND expires_at_ms IS NOT NULL AND ifnull(not_before_ms, 0) <= ?1
                  AND NOT EXISTS (SELECT 1 FROM meta
                                   WHERE key = substr(dedup_key, 1, length(?2) + instr(substr(dedup_key, length(?2) + 1), ':') - 1)
                                     AND iif(json_valid(value), value ->> '$.written.before' IS NULL, FALSE)))",
            (due_by_ms, list_keys::PREFIX),
        )
        .map(drop)
    }

    /// Records that a vendor may know the message `kept` as `former`.
    pub(crate) fn link_ids(&self, kept: &MessageId, former: &MessageId) -> rusqlite::Result<()> {
        if kept == former || former_ids(self, kept)?.contains(former) {
            return Ok(());
        }

        let by = By::new("restore", Did::Merge, None);
        self.audit(&by, kept.as_str(), Some(former.as_str()), None)?;
        set_meta(self, Meta::CurrentId.of(former), kept.as_str())
    }

    /// The id under which the inbox has the message that a vendor calls `id`.
    pub(crate) fn current_id(&self, id: &MessageId) -> rusqlite::Result<MessageId> {
        Ok(match meta(self, Meta::CurrentId.of(id))? {
            Some(kept) if !is_retained(self, id.as_str())? => MessageId::new(kept),
            _ => id.clone(),
        })
    }

    /// Deletes the links from a message's former ids to `kept`. Retention calls this when it
    /// deletes the message.
    pub(crate) fn unlink_ids(&self, kept: &MessageId) -> rusqlite::Result<()> {
        for former in former_ids(self, kept)? {
            remove_meta(self, Meta::CurrentId.of(&former))?;
        }
        Ok(())
    }
}
