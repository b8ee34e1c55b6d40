//! Lookups: asking the vendor about messages with an unknown outcome.
//!
//! A message in ERROR is due for a lookup at its `due_ms`, with a growing backoff. If the vendor
//! has the message, the answer settles it and is stored as a report. If the vendor never received
//! it, it is requeued, unless `src/store/inbox/rules/objection.rs` objects.
//!
//! A search starts a day before the message was created, in case the clock was ahead. An unknown
//! outcome that a lookup settles no longer counts towards `close_after_unknown`.

mod findings;

use rusqlite::{OptionalExtension, params};

pub(crate) use self::findings::LookupFindings;
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, MessageId};
use crate::model::reason::ReasonCode;
use crate::model::reports::{LookedUp, Progress, VendorReport};
use crate::store::db::Lossy;
use crate::store::inbox::rules::objection::{Grounds, objection};
use crate::store::inbox::{By, Did, Meta, Move, Signal, Turn, meta, set_meta};

/// Minimum and maximum delay between lookups. Within these bounds, the delay is half the time since
/// the message became ERROR.
const BACKOFF_MS: (i64, i64) = (10_000, 6 * 3_600_000);

impl Turn<'_> {
    /// The destination's next message that is due for a lookup, apart from those `in_flight`.
    pub(crate) fn next_lookup_except(
        &self,
        destination: &DestinationName,
        in_flight: &[i64],
    ) -> rusqlite::Result<Option<(i64, MessageId)>> {
        let in_flight = serde_json::Value::from(in_flight).to_string();

        // A due time beyond the maximum backoff was set by a wrong clock, so such a lookup counts
        // as due now.
        self.prepare_cached(
            "SELECT id, message_id FROM inbox WHERE status = 'ERROR' AND destination = ?1 AND due_ms NOT BETWEEN ?2 + 1 AND ?2 + ?3
                AND id NOT IN (SELECT value FROM json_each(?4)) ORDER BY due_ms LIMIT 1",
        )?
        .query_row(params![destination, self.now_ms, BACKOFF_MS.1, in_flight], |row| Ok((row.lossy("id")?, row.lossy("message_id")?)))
        .optional()
    }

    /// Schedules another lookup after an inconclusive one. False if the message is no longer in
    /// ERROR.
    pub fn look_up_later(&self, id: i64) -> rusqlite::Result<bool> {
        let later = self.prepare_cached(
            "UPDATE inbox SET due_ms = ?2 + min(max((?2 - updated_at_ms) / 2, ?3), ?4) WHERE id = ?1 AND status = 'ERROR'",
        )?
        .execute([id, self.now_ms, BACKOFF_MS.0, BACKOFF_MS.1])?;
        Ok(later == 1)
    }

    /// Settles a message in ERROR from a lookup. Returns false if it has left ERROR meanwhile. A
    /// message that the vendor never received is requeued, but only once, and only if it has no
    /// report.
    pub fn settle_by_lookup(
        &self,
        id: i64,
        message_id: &MessageId,
        found: &LookedUp,
    ) -> rusqlite::Result<bool> {
        let LookedUp {
            status,
            code,
            vendor_ref,
        } = found;

        let grounds = Grounds::Lookup {
            can_fail_over: false,
        };
        if *status == Status::Pending && objection(self, id, grounds)?.is_some() {
            return self.look_up_later(id);
        }

        let reason = match status {
            Status::Pending => ReasonCode::NeverReceived.with(format_args!(
                "a lookup showed that the vendor never received it ({code}), so it will be retried"
            )),
            _ => ReasonCode::Lookup
                .with(format_args!("confirmed by a lookup at the vendor ({code})")),
        };
        let change = Move {
            id,
            message_id: message_id.clone(),
            from: Status::Error,
            to: *status,
            reason: Some(reason),
            at_once: true,
            destination: None,
        };
        let by = By::new("lookup", Did::Lookup, Some(format!("code {code}")));

        // Set the vendor's code and reference first, because the status change copies them into its
        // result event.
        self.prepare_cached(
            "UPDATE inbox SET vendor_code = ?2, vendor_ref = coalesce(?3, vendor_ref) WHERE id = ?1 AND status = 'ERROR'",
        )?
        .execute(params![id, code, vendor_ref])?;
        let is_changed = self.change(&change, &by)?;

        if is_changed && *status != Status::Pending {
            let message = self.input(id)?;
            let kind = message.kind;
            self.signal(&message.destination, Signal::Settled { id, kind });
        }

        self.keep_lookup_verdict(id, message_id, found)?;
        Ok(is_changed)
    }

    /// If the lookup found the message, stores the finding as a report, which counts even if an
    /// operator has requeued the message meanwhile. `asked_for` is the id that was looked up: the
    /// message's own, or that of another message of its event.
    pub(crate) fn keep_lookup_verdict(
        &self,
        id: i64,
        asked_for: &MessageId,
        found: &LookedUp,
    ) -> rusqlite::Result<()> {
        let (progress, text) = match found.status {
            Status::Sent => (
                Progress::Accepted,
                ReasonCode::Lookup.with("a lookup showed that the vendor accepted it"),
            ),
            Status::Failed => (
                Progress::Failed,
                ReasonCode::VendorRejected.with("a lookup showed that the vendor rejected it"),
            ),
            _ => return Ok(()),
        };

        let message = self.input(id)?;
        let report = VendorReport {
            item: format!("lookup/{asked_for}/{}", found.status),
            message_id: Some(asked_for.clone()),
            vendor_ref: found.vendor_ref.clone(),
            progress,
            code: Some(found.code.clone()),
            text,
            ..VendorReport::default()
        };
        self.take_vendor_reports(&message.destination, &[report])?;

        if let Some(vendor_ref) = &found.vendor_ref
            && *asked_for == message.message_id
        {
            self.match_early_reports(&message.destination, id, vendor_ref)?;
        }
        Ok(())
    }

    /// At startup: if the destination's account has changed, records the change number at which it
    /// did.
    pub(crate) fn note_account(
        &self,
        destination: &DestinationName,
        account: u32,
    ) -> rusqlite::Result<()> {
        let account = account.to_string();
        if meta(self, Meta::AccountOf.of(destination))?.as_ref() != Some(&account) {
            set_meta(self, Meta::AccountOf.of(destination), &account)?;
            let change = self.next.get().change.to_string();
            set_meta(self, Meta::AccountSince.of(destination), &change)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
