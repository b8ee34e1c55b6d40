//! Counts and reports the messages that a bulk action skips. The rule is in
//! `src/store/inbox/rules/skips.rs`.

use std::fmt::Display;

use rusqlite::{Connection, Result};

use super::apply::{Changed, REFUSED_MAX, Unchanged};
use crate::config::Settings;
use crate::operations::text::words;
use crate::store::inbox::Record;
pub(crate) use crate::store::inbox::rules::skips::{Bulk, Skip};
use crate::store::inbox::rules::versions;

impl Changed {
    pub(super) const NAME_ITS_ID: &str = " To send one anyway, name its ID.";

    /// Applies the rule to a message that the action could change, and counts the result. Returns
    /// why the action must skip the message, if it must.
    pub(super) fn skips(
        &mut self,
        bulk: Bulk,
        inbox: &Connection,
        record: &Record,
        settings: &Settings,
    ) -> Result<Option<Skip>> {
        let Some(skip) = bulk.skip(inbox, record, settings)? else {
            let original = versions::cancelled_original(inbox, record)?;
            self.cancelled_originals += u32::from(original.is_some());
            return Ok(None);
        };

        self.count_skip(record, &skip);
        Ok(Some(skip))
    }

    pub(super) fn count_skip(&mut self, record: &Record, why: &dyn Display) {
        self.skipped += 1;
        if self.skipped_messages.len() < REFUSED_MAX {
            self.skipped_messages.push(Unchanged {
                message: record.message.message_id.to_string(),
                unknown: false,
                why: why.to_string(),
            });
        }
    }

    /// Appends what the rule has found to the summary.
    pub(super) fn summarize_skips(&mut self, dry_run: bool) {
        self.summarize_skips_with(dry_run, Self::NAME_ITS_ID);
    }

    /// Like [`Self::summarize_skips`], with this advice on the skipped messages.
    pub(super) fn summarize_skips_with(&mut self, dry_run: bool, advice: &str) {
        if self.cancelled_originals > 0 {
            let many = words::count(self.cancelled_originals, "message has", "messages have");
            self.text += &format!(" Warning: {many} an original that was cancelled.");
        }
        if self.skipped > 0 {
            let many = if dry_run {
                words::count(self.skipped, "message would be", "messages would be")
            } else {
                words::count(self.skipped, "message was", "messages were")
            };
            self.text += &format!(" {many} skipped.{advice}");
        }
    }
}
