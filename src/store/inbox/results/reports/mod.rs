//! Stores delivery reports, and matches each with its message.
//!
//! A report names its message by the agent's id or by the vendor's (`vendor_ref`). One that arrives
//! before the agent knows that reference is stored without a message, and linked later.
//!
//! # Invariants
//!
//! - **Each report counts once,** however often and in whatever order it arrives.

mod apply;
mod awaited;

use rusqlite::{OptionalExtension, params};

use crate::base::json;
use crate::model::message::{DestinationName, MessageId};
use crate::model::reports::{Progress, VendorReport};
use crate::policy::consent::OptOut;
use crate::store::inbox::Turn;
use crate::store::inbox::record::relation::is_copy_id;

/// The value of `report.failed_channel` when the vendor says that every channel has failed.
const ALL_CHANNELS: &str = "all";

pub(in crate::store::inbox) const KEEP_REPORT: &str =
    "INSERT INTO report (at_ms, destination, item, message_id, delivery, code, text, vendor_ref, failed_channel,
                         account_trouble, opt_out)
     VALUES (?1, ?2, ?3, coalesce(?4, ''), ?5, ?6, ?7, ?8, ?9, ?10, ?11)
     ON CONFLICT (destination, item) DO UPDATE SET message_id = ?4 WHERE message_id = '' AND ?4 IS NOT NULL";

/// SQL: whether a row's destination uses the same account as destination ?1. A vendor's ids are
/// unique only within an account.
macro_rules! same_account {
    () => {
        "(+destination = ?1 OR +destination IN (
           SELECT other.destination FROM vendor_account AS own JOIN vendor_account AS other USING (account) WHERE own.destination = ?1))"
    };
}

/// Counts of what happened when a set of reports was stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct ReportsTaken {
    /// Reports that were not duplicates.
    pub new: usize,
    /// Reports that changed a message's status.
    pub settled: usize,
    /// Reports that match no message, as when another system uses the account. One that may have
    /// overtaken the response to its message does not count.
    pub strange: usize,
}

impl ReportsTaken {
    /// Logs the counts.
    pub(crate) fn log(&self, destination: &DestinationName) {
        let Self {
            new,
            settled,
            strange,
        } = self;
        log::debug!("{destination}: {new} new delivery reports");
        if *settled > 0 {
            log::info!("{destination}: delivery reports have settled {settled} messages");
        }
        if *strange > 0 {
            log::warn!(
                "{destination}: {strange} delivery reports match no message of this agent. Their messages may have got no response, a restore may have lost them, or another system may use this account"
            );
        }
    }
}

impl Turn<'_> {
    /// Stores reports, and applies the new ones to their messages.
    pub(crate) fn take_vendor_reports(
        &self,
        destination: &DestinationName,
        reports: &[VendorReport],
    ) -> rusqlite::Result<ReportsTaken> {
        let mut taken = ReportsTaken::default();
        let mut has_unknown_copy = false;
        for report in reports {
            let message_id = match (&report.message_id, &report.vendor_ref) {
                (Some(id), _) => Some(self.current_id(id)?),
                (None, Some(vendor_ref)) => self.message_with_ref(destination, vendor_ref)?,
                (None, None) => None,
            };
            if !self.keep_report(destination, message_id.as_ref(), report)? {
                continue;
            }

            taken.new += 1;
            let vendor_ref = report.vendor_ref.as_deref();
            match self.apply_to_message(destination, message_id.as_ref(), vendor_ref)? {
                Some(is_settled) => taken.settled += usize::from(is_settled),
                // The response that has this reference may still be on its way.
                None if message_id.is_none()
                    && vendor_ref.is_some()
                    && self.awaits_response(destination)? => {}
                None => {
                    taken.strange += 1;
                    has_unknown_copy |= message_id.as_ref().is_some_and(is_copy_id);
                }
            }
        }

        if has_unknown_copy {
            self.start_copy_search()?;
        }
        Ok(taken)
    }

    /// Whether a request is in flight on the destination's account.
    fn awaits_response(&self, destination: &DestinationName) -> rusqlite::Result<bool> {
        let sql = concat!(
            "SELECT 1 FROM inbox INDEXED BY inbox_due WHERE status = 'SENDING' AND ",
            same_account!()
        );
        self.prepare_cached(sql)?.exists([destination])
    }

    /// Applies a report just stored. Returns whether the message's status changed, or `None` if
    /// there is no such message.
    pub(in crate::store::inbox) fn apply_to_message(
        &self,
        destination: &DestinationName,
        message_id: Option<&MessageId>,
        vendor_ref: Option<&str>,
    ) -> rusqlite::Result<Option<bool>> {
        let found = self
            .prepare_cached("SELECT id FROM inbox WHERE message_id = ?1")?
            .query_row([message_id], |row| row.get(0))
            .optional()?;
        let Some(id) = found else { return Ok(None) };

        if let Some(vendor_ref) = vendor_ref
            && self.learn_vendor_ref(id, vendor_ref)?
        {
            self.link_reports(destination, id, vendor_ref)?;
        }
        self.apply_reports(id).map(Some)
    }

    /// Whether the vendor has reported anything about this message, and therefore had it.
    pub(crate) fn has_report(&self, id: i64) -> rusqlite::Result<bool> {
        self.prepare_cached(
            "SELECT 1 FROM inbox JOIN report USING (message_id) WHERE inbox.id = ?1",
        )?
        .exists([id])
    }

    /// Applies the reports that named only `vendor_ref`, and arrived before the agent knew which
    /// message has it.
    pub(crate) fn match_early_reports(
        &self,
        destination: &DestinationName,
        id: i64,
        vendor_ref: &str,
    ) -> rusqlite::Result<()> {
        if self.link_reports(destination, id, vendor_ref)? {
            self.apply_reports(id)?;
        }
        Ok(())
    }

    /// Gives the unmatched reports with this `vendor_ref` to a message. Returns whether there were
    /// any.
    fn link_reports(
        &self,
        destination: &DestinationName,
        id: i64,
        vendor_ref: &str,
    ) -> rusqlite::Result<bool> {
        // A cheap check first: this runs for every accepted message, and few have such a report.
        let sql = "SELECT 1 FROM report INDEXED BY report_unmatched WHERE message_id = '' AND vendor_ref = ?1";
        if !self.prepare_cached(sql)?.exists([vendor_ref])?
            || self.message_with_ref(destination, vendor_ref)?.is_none()
        {
            return Ok(false);
        }

        let sql = concat!(
            "UPDATE report INDEXED BY report_unmatched SET message_id = (SELECT message_id FROM inbox WHERE id = ?2)
              WHERE message_id = '' AND vendor_ref = ?3 AND ",
            same_account!()
        );
        let linked = self
            .prepare_cached(sql)?
            .execute(params![destination, id, vendor_ref])?;
        Ok(linked > 0)
    }

    fn learn_vendor_ref(&self, id: i64, vendor_ref: &str) -> rusqlite::Result<bool> {
        let sql = "UPDATE inbox SET vendor_ref = ?2 WHERE id = ?1 AND vendor_ref IS NULL";
        Ok(self.prepare_cached(sql)?.execute(params![id, vendor_ref])? == 1)
    }

    /// The message that has this `vendor_ref` on the destination's account. `None` unless there is
    /// exactly one.
    pub(in crate::store::inbox) fn message_with_ref(
        &self,
        destination: &DestinationName,
        vendor_ref: &str,
    ) -> rusqlite::Result<Option<MessageId>> {
        let mut found: Vec<MessageId> = self
            .prepare_cached(concat!(
                "SELECT message_id FROM inbox WHERE vendor_ref = ?2 AND ",
                same_account!(),
                " LIMIT 2"
            ))?
            .query_map(params![destination, vendor_ref], |row| row.get(0))?
            .collect::<rusqlite::Result<_>>()?;

        // Releases before 0.13.0 stored a long number rounded.
        if found.is_empty()
            && let Some(rounded) = json::rounded_integer(vendor_ref)
            && !self.has_exact_neighbour(vendor_ref, &rounded)?
        {
            return self.message_with_ref(destination, &rounded);
        }
        Ok(if found.len() == 1 { found.pop() } else { None })
    }

    /// Whether the next lower or higher `vendor_ref` rounds to the same number. New messages then
    /// get such numbers too, so a report may be ahead of its own message's response.
    fn has_exact_neighbour(&self, vendor_ref: &str, rounded: &str) -> rusqlite::Result<bool> {
        let neighbours: [Option<String>; 2] = self
            .prepare_cached(
                "SELECT (SELECT max(vendor_ref) FROM inbox WHERE vendor_ref < ?1), (SELECT min(vendor_ref) FROM inbox WHERE vendor_ref > ?1)",
            )?
            .query_row([vendor_ref], |row| Ok([row.get(0)?, row.get(1)?]))?;

        let rounds_alike = |one: &String| json::rounded_integer(one).as_deref() == Some(rounded);
        Ok(neighbours.iter().flatten().any(rounds_alike))
    }

    /// Stores a report. Returns false for a duplicate, unless it supplies a message id that the
    /// stored report lacked.
    fn keep_report(
        &self,
        destination: &DestinationName,
        message_id: Option<&MessageId>,
        report: &VendorReport,
    ) -> rusqlite::Result<bool> {
        let failed_channel = match report.progress {
            Progress::Failed => Some(ALL_CHANNELS),
            Progress::FailedOn(channel) => Some(channel),
            Progress::Accepted | Progress::Uncertain | Progress::Delivered => None,
        };

        let kept = self.prepare_cached(KEEP_REPORT)?.execute(params![
            self.now_ms,
            destination,
            report.item,
            message_id,
            report.progress.delivery(),
            report.code,
            report.text,
            report.vendor_ref,
            failed_channel,
            report.account_trouble,
            report
                .opt_out
                .map(|scope| serde_json::json!(OptOut::from(scope)).to_string()),
        ])?;
        Ok(kept == 1)
    }
}

#[cfg(test)]
mod tests;
