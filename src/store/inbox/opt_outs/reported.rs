//! Opt-outs that a vendor reports. They enter the index in the commit that stores the report or
//! refusal, so they apply at once and survive a crash. `src/service/maintenance/opt_outs.rs` then
//! copies them to `suppress`.
//!
//! An import does not restore an opt-out that a person has removed, because a hash of each imported
//! entry is kept until the vendor has not listed it for about `[retention] keys`.

use rusqlite::{Connection, params};
use serde::{Deserialize, Serialize};

use super::{Entry, OptOutRow};
use crate::model::fingerprint;
use crate::model::message::{Class, DestinationName};
use crate::model::recipient::{self, Region};
use crate::model::reports::{OptOutScope, VendorOptOut};
use crate::policy::consent::OptOut;
use crate::store::db;
use crate::store::inbox::Turn;

/// How the note of a vendor's opt-out begins. The destination's name follows.
pub(crate) const VENDOR_NOTE: &str = "reported by ";

/// Minimum interval between updates of `seen_at_ms`, so that polling a vendor's unchanged opt-out
/// list rarely causes a write.
const SEEN_EVERY_MS: i64 = 86_400_000;

/// An opt-out that is not yet copied to `suppress`.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ReportedOptOut {
    digest: String,
    recipient: String,
    scope: OptOut,
    note: String,
    at_ms: i64,
}

impl ReportedOptOut {
    pub(crate) fn pending(inbox: &Connection, limit: u32) -> rusqlite::Result<Vec<Self>> {
        inbox
            .prepare_cached(
                "SELECT pending FROM vendor_opt_out WHERE pending IS NOT NULL LIMIT ?1",
            )?
            .query_map([limit], |row| {
                serde_json::from_str(&row.get::<_, String>(0)?)
                    .map_err(|_| db::other("a row of vendor_opt_out is damaged"))
            })?
            .collect()
    }

    pub(crate) fn row(&self) -> OptOutRow {
        OptOutRow::new(&self.recipient, &self.scope, Some(&self.note), self.at_ms)
    }
}

impl From<OptOutScope> for OptOut {
    fn from(scope: OptOutScope) -> Self {
        let class = scope.class.map_or("", Class::as_str).to_owned();
        Self {
            channel: scope.channel.to_owned(),
            class,
            ..Self::default()
        }
    }
}

impl Turn<'_> {
    pub(crate) fn take_vendor_opt_outs(
        &self,
        from: &DestinationName,
        entries: &[VendorOptOut],
        region: Region,
    ) -> rusqlite::Result<()> {
        for opt_out in entries {
            let scope = opt_out.scope.into();
            self.add_reported(from, &opt_out.recipient, scope, &opt_out.entry, region)?;
        }
        Ok(())
    }

    /// Adds an opt-out for the recipient of a message that the vendor has blocked.
    pub(crate) fn opt_out_recipient(
        &self,
        id: i64,
        scope: OptOut,
        region: Region,
    ) -> rusqlite::Result<()> {
        let message = self.outgoing(id)?;
        if message.recipient.is_empty() && self.add_wiped_opt_out(&message, &scope, region)? {
            return Ok(());
        }

        let recipient = recipient::with_origin(&message.recipient, &message.payload, region);
        self.add_reported(
            &message.destination,
            &recipient,
            scope,
            message.message_id.as_str(),
            region,
        )
    }

    /// Stores a reported opt-out, and adds it to the index. One that was reported before is not
    /// added again, so that it does not undo a removal. `entry` identifies it at the vendor.
    pub(super) fn add_reported(
        &self,
        from: &DestinationName,
        recipient: &str,
        scope: OptOut,
        entry: &str,
        region: Region,
    ) -> rusqlite::Result<()> {
        let scope_text = format!("{}/{}", scope.channel, scope.class);
        let digest = fingerprint::of_parts(entry, recipient, &scope_text);
        let recipient = recipient::stored_form(recipient, region);
        if !(1..=200).contains(&recipient.chars().count()) {
            log::warn!(
                "{from}: ignored a reported opt-out, because its recipient is invalid or already redacted"
            );
            return Ok(());
        }

        let opt_out = ReportedOptOut {
            digest,
            recipient,
            scope,
            note: format!("{VENDOR_NOTE}{from}"),
            at_ms: self.now_ms,
        };
        let inserted = self
            .prepare_cached(
                "INSERT OR IGNORE INTO vendor_opt_out (digest, seen_at_ms, pending) VALUES (?1, ?2, ?3)",
            )?
            .execute(params![opt_out.digest, self.now_ms, serde_json::json!(opt_out).to_string()])?;
        if inserted == 0 {
            let sql = "UPDATE vendor_opt_out SET seen_at_ms = ?2 WHERE digest = ?1 AND seen_at_ms < ?2 - ?3";
            return self
                .prepare_cached(sql)?
                .execute(params![opt_out.digest, self.now_ms, SEEN_EVERY_MS])
                .map(drop);
        }

        let row = opt_out.row();
        let is_indexed = self
            .prepare_cached(
                "SELECT 1 FROM opt_out WHERE (recipient, destination, channel, class) = (?1, ?2, ?3, ?4)",
            )?
            .exists(row.identity.params(&[]))?;
        if is_indexed {
            return Ok(());
        }
        self.add_opt_out(&Entry::new(row, &[region]))
    }

    /// Records that these opt-outs are now in `suppress`. Only their hashes stay in
    /// `vendor_opt_out`.
    pub(crate) fn mark_opt_outs_copied(&self, done: &[ReportedOptOut]) -> rusqlite::Result<()> {
        let mut update = self
            .prepare("UPDATE vendor_opt_out SET is_copied = 1, pending = NULL WHERE digest = ?1")?;
        for opt_out in done {
            update.execute([&opt_out.digest])?;
        }
        Ok(())
    }

    /// Deletes the hashes of opt-outs that no vendor has reported again for as long as
    /// deduplication keys are retained.
    pub(in crate::store::inbox) fn forget_reported_opt_outs(
        &self,
        limit: u32,
    ) -> rusqlite::Result<()> {
        self.prepare_cached(
            "DELETE FROM vendor_opt_out WHERE digest IN (
               SELECT digest FROM vendor_opt_out WHERE seen_at_ms < (SELECT min(began_ms) - 2 * ?1 FROM day) AND pending IS NULL LIMIT ?2)",
        )?
        .execute(params![SEEN_EVERY_MS, limit])
        .map(drop)
    }
}
