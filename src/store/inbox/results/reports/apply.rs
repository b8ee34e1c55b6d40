//! Derives a message's result from its stored reports. All are read each time, so their order does
//! not matter.
//!
//! A report of delivery beats a report of failure, which beats one without a result. A failure is
//! then classified: another channel may still deliver the message, the failure is unproven, or it
//! is final. Only a final failure lets `resend` make a copy.
//!
//! # Invariants
//!
//! - **DELIVERED is final,** whatever other reports say.
//! - **Any report shows that the vendor had the message.** So it settles a message that is waiting,
//!   and overrules an outcome that would retry it or call it unsent.

use rusqlite::params;

use super::ALL_CHANNELS;
use crate::model::lifecycle::Status;
use crate::model::message::{DestinationName, MessageId};
use crate::model::reason::{ReasonCode, markers};
use crate::model::reports::{Delivery, status_after_report};
use crate::policy::{channel, consent};
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::{Fact, Signal, Turn};

/// How long to wait for the result of a vendor's fallback message, which can take 52 hours at BizPpurio. The
/// message then counts as undelivered, but not as a proven failure.
const FALLBACK_TIMEOUT_MS: i64 = 3 * 86_400_000;

/// The message that the reports are about.
struct Subject {
    id: i64,
    message_id: MessageId,
    destination: DestinationName,
    kind: String,
    status: Status,
    requested_ms: Option<i64>,
}

struct StoredReport {
    destination: DestinationName,
    delivery: Option<Delivery>,
    failed_channel: Option<String>,
    text: String,
    account_trouble: bool,
    opt_out: Option<String>,
}

/// What the reports of a failure prove.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    /// Another channel may still deliver the message.
    FallbackOpen,
    /// No more reports are expected, but those stored do not prove that the customer lacks the
    /// message.
    Unproven,
    /// Every channel has failed, so the customer does not have the message.
    Final,
}

impl Turn<'_> {
    /// Updates a message from its reports. Returns whether its status changed.
    pub(in crate::store::inbox) fn apply_reports(&self, id: i64) -> rusqlite::Result<bool> {
        let subject = self.subject(id)?;
        let mut reports = self.stored_reports(&subject.message_id)?;
        for report in &mut reports {
            // After a failover, a failure at the first vendor proves nothing about the request to
            // the second vendor, or about that account.
            if report.destination != subject.destination
                && self.has_left_account(id, &report.destination)?
            {
                report.failed_channel = None;
                report.account_trouble = false;
            }
        }

        let last = |delivery| {
            reports
                .iter()
                .rfind(|report| report.delivery == Some(delivery))
        };
        let Some(decisive) = last(Delivery::Delivered)
            .or(last(Delivery::Undelivered))
            .or(reports.last())
        else {
            return Ok(false);
        };

        let mut delivery = decisive.delivery;
        if last(Delivery::Undelivered).is_some() {
            let mut failure = None;
            if delivery == Some(Delivery::Undelivered) {
                failure = Some(self.failure(id, &reports)?);
            }
            self.store_failure(&subject.message_id, failure)?;
            if failure == Some(Failure::FallbackOpen) {
                delivery = None;
                self.announce_lost_fallback(&subject)?;
            }
        }
        if let Some(delivery) = delivery {
            self.store_delivery(&subject, delivery)?;
        }
        self.signal_causes(&subject, &reports, delivery);

        // A message that was cancelled in doubt is settled like an ERROR.
        let was_open = subject.status == Status::Cancelled && self.has_incomplete_history(id)?;
        let status = if was_open {
            Status::Error
        } else {
            subject.status
        };
        let Some(next) = status_after_report(status, delivery) else {
            return Ok(false);
        };

        self.remove_retry_doubt(id)?;
        let kind = subject.kind;
        self.signal(&subject.destination, Signal::Settled { id, kind });
        let reason = ReasonCode::Report.with(&decisive.text);
        self.move_on(id, subject.status, next, Some(&reason))
    }

    /// For a request that ended without being accepted: the status and reason to use instead of
    /// `status`, if stored reports require it.
    pub(in crate::store::inbox) fn overruled_by_reports(
        &self,
        id: i64,
        status: Status,
        delivery: Option<Delivery>,
    ) -> rusqlite::Result<Option<(Status, String)>> {
        if status == Status::Sent || !self.has_report(id)? {
            return Ok(None);
        }

        let subject = self.subject(id)?;
        // SKIPPED and EXPIRED would claim that the message was never sent.
        let status = if status == Status::Failed {
            status
        } else {
            Status::Error
        };
        let Some(next) = status_after_report(status, delivery) else {
            return Ok(None);
        };

        let reports = self.stored_reports(&subject.message_id)?;
        let decisive = reports
            .iter()
            .rfind(|report| report.delivery == delivery)
            .or(reports.last());

        self.remove_doubt(id)?;
        let kind = subject.kind;
        self.signal(&subject.destination, Signal::Settled { id, kind });
        Ok(decisive.map(|report| (next, ReasonCode::Report.with(&report.text))))
    }

    /// At startup: applies stored reports to PENDING messages. Release 0.1.0 left a message queued
    /// unless its report said "delivered".
    pub(in crate::store::inbox) fn settle_reported_backlog(&self) -> rusqlite::Result<()> {
        let ids: Vec<i64> = self
            .prepare("SELECT id FROM inbox WHERE status = 'PENDING' AND EXISTS (SELECT 1 FROM report WHERE message_id = inbox.message_id)")?
            .query_map([], |row| row.get(0))?
            .collect::<rusqlite::Result<_>>()?;

        for id in ids {
            self.apply_reports(id)?;
        }
        Ok(())
    }

    /// Marks a message as undelivered if no report of its fallback came in time, for example
    /// because the account has no fallbacks.
    pub(crate) fn expire_fallbacks(&self, limit: u32) -> rusqlite::Result<()> {
        let overdue: Vec<(i64, bool)> = self
            .prepare_cached(
                "SELECT inbox.id, inbox.delivery IS NULL FROM report CROSS JOIN inbox USING (message_id) WHERE fallback_open AND at_ms < ?1 LIMIT ?2",
            )?
            .query_map(params![self.now_ms - FALLBACK_TIMEOUT_MS, limit], |row| Ok((row.get(0)?, row.get(1)?)))?
            .collect::<rusqlite::Result<_>>()?;

        for (id, lacks_result) in overdue {
            let subject = self.subject(id)?;
            self.store_failure(&subject.message_id, Some(Failure::Unproven))?;
            if !lacks_result {
                continue;
            }
            self.store_delivery(&subject, Delivery::Undelivered)?;
            self.prepare_cached(
                "UPDATE inbox SET reason = ?2 WHERE id = ?1 AND status = 'SENT' AND delivery = 'UNDELIVERED' AND ifnull(reason, '') NOT GLOB 'SETTLE:*'",
            )?
            .execute(params![id, markers::NO_FALLBACK_REPORT])?;
        }
        Ok(())
    }

    fn subject(&self, id: i64) -> rusqlite::Result<Subject> {
        self.prepare_cached(
            "SELECT id, message_id, destination, kind, status,
                    iif(status = 'SENDING', updated_at_ms, (SELECT max(started_at_ms) FROM attempt WHERE message = ?1)) AS requested_ms
               FROM inbox WHERE id = ?1",
        )?
        .query_row([id], |row| from_row!(row => Subject { id, message_id, destination, kind, status, requested_ms }))
    }

    fn stored_reports(&self, message_id: &MessageId) -> rusqlite::Result<Vec<StoredReport>> {
        self.prepare_cached(
            "SELECT destination, delivery, failed_channel, coalesce(text, '') AS text, account_trouble, opt_out FROM report
              WHERE message_id = ?1 ORDER BY id",
        )?
        .query_map([message_id], |row| from_row!(row => StoredReport { destination, delivery, failed_channel, text, account_trouble, opt_out }))?
        .collect()
    }

    /// Classifies the failure of a message that has a report of UNDELIVERED, and none of DELIVERED.
    fn failure(&self, id: i64, reports: &[StoredReport]) -> rusqlite::Result<Failure> {
        let failed: Vec<&str> = reports
            .iter()
            .filter_map(|report| report.failed_channel.as_deref())
            .collect();

        if !failed.contains(&ALL_CHANNELS) {
            let channels = consent::channels(&self.outgoing(id)?);
            // Release 0.1.0 stored no channels, and a redacted payload has none.
            if failed.is_empty() || channels.is_empty() {
                return Ok(Failure::Unproven);
            }
            let has_failed = |one: &String| failed.iter().any(|name| channel::covers(name, one));
            if channels.len() > 1 && !channels.iter().all(has_failed) {
                return Ok(Failure::FallbackOpen);
            }
        }

        if self.was_retried_after_error(id)? {
            return Ok(Failure::Unproven);
        }
        Ok(Failure::Final)
    }

    /// Whether the message was sent again although a vendor may have had it. A reported failure may
    /// then concern only one request.
    fn was_retried_after_error(&self, id: i64) -> rusqlite::Result<bool> {
        self.prepare_cached(&format!(
            "SELECT 1 FROM inbox WHERE id = ?1 AND attempts > 0 AND {}",
            Fact::Overruled.sql()
        ))?
        .exists([id])
    }

    fn store_failure(
        &self,
        message_id: &MessageId,
        failure: Option<Failure>,
    ) -> rusqlite::Result<()> {
        self.prepare_cached(
            "UPDATE report SET fallback_open = ?2, final_failure = ?3 WHERE message_id = ?1 AND delivery = 'UNDELIVERED'",
        )?
        .execute(params![message_id, failure == Some(Failure::FallbackOpen), failure == Some(Failure::Final)])
        .map(drop)
    }

    /// Gives the message a change number if its fallback is lost, so that it is alerted, and so that no
    /// earlier question covers it. Its status and delivery stay, so this causes no event.
    fn announce_lost_fallback(&self, subject: &Subject) -> rusqlite::Result<()> {
        if lost_fallback::applies_to(self, subject.message_id.as_str())? {
            self.prepare_cached("UPDATE inbox SET change = ?2 WHERE id = ?1")?
                .execute([subject.id, self.next_change()])?;
        }
        Ok(())
    }

    /// Stores the message's delivery result. DELIVERED is final, whatever other reports say.
    fn store_delivery(&self, subject: &Subject, delivery: Delivery) -> rusqlite::Result<()> {
        // Alerts need a change number, and so does the write-back of UNDELIVERED or of the end of
        // NO_RESULT.
        let change = (subject.status == Status::Sent).then(|| self.next_change());
        let noted = self.prepare_cached(
            "UPDATE inbox SET delivery = ?2, reason = iif(reason GLOB 'NO_RESULT:*' OR reason = ?4, NULL, reason),
                              change = CASE WHEN 'UNDELIVERED' IN (?2, delivery) OR reason GLOB 'NO_RESULT:*' THEN coalesce(?3, change) ELSE change END
              WHERE id = ?1 AND delivery IS NOT 'DELIVERED' AND (delivery IS NOT ?2 OR reason = ?4)",
        )?
        .execute(params![subject.id, delivery, change, markers::NO_FALLBACK_REPORT])?;

        if noted == 1 && delivery == Delivery::Delivered {
            self.count(&subject.destination, "DELIVERED", 1);
            self.cancel_copies(&subject.message_id)?;
        }
        self.stop_awaiting_report(subject.id)
    }

    /// Signals the opt-outs, delivery or account trouble that the reports show. Repeating these
    /// signals is harmless.
    fn signal_causes(
        &self,
        subject: &Subject,
        reports: &[StoredReport],
        delivery: Option<Delivery>,
    ) {
        let signal = |signal| self.signal(&subject.destination, signal);

        let scopes = reports
            .iter()
            .filter_map(|report| serde_json::from_str(report.opt_out.as_ref()?).ok());
        for scope in scopes {
            signal(Signal::OptedOut {
                id: subject.id,
                scope,
            });
        }

        let Some(requested_ms) = subject.requested_ms else {
            return;
        };
        if delivery == Some(Delivery::Delivered) {
            signal(Signal::Delivered { requested_ms });
        } else if let Some(report) = reports.iter().find(|report| report.account_trouble) {
            signal(Signal::AccountTrouble {
                requested_ms,
                reason: report.text.clone(),
            });
        }
    }
}

#[cfg(test)]
mod tests;
