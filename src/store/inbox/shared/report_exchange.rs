//! Exchanges delivery reports between agents that use one vendor account. An agent publishes each
//! report to the shared outbox, unless the vendor accepted that message from this agent. It imports
//! the reports that may concern its own messages.

use rusqlite::{Connection, OptionalExtension, Row, params};
use serde::{Deserialize, Serialize};

use crate::model::message::{DestinationName, MessageId};
use crate::model::reports::VendorReport;
use crate::policy::consent::OptOut;
use crate::store::db::{Lossy, from_row};
use crate::store::inbox::meta_keys::{meta_json, set_meta_json};
use crate::store::inbox::results::reports::KEEP_REPORT;
use crate::store::inbox::{Meta, Turn};

/// How long a shared outbox keeps a report.
pub(crate) const RETENTION_MS: i64 = 30 * 86_400_000;

const SELECT: &str = "
    SELECT report.*, account,
           EXISTS (SELECT 1 FROM inbox JOIN attempt ON message = inbox.id WHERE message_id = report.message_id AND outcome = 'ACCEPTED') AS is_own
      FROM report CROSS JOIN vendor_account USING (destination)";

/// The columns of `report`, with the hash of the vendor account in place of the destination. This
/// is a stored format.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct SharedReport {
    pub(crate) account: String,
    pub(crate) item: String,
    message_id: String,
    vendor_ref: Option<String>,
    delivery: Option<String>,
    failed_channel: Option<String>,
    code: Option<String>,
    text: Option<String>,
    account_trouble: bool,
    opt_out: Option<String>,
}

impl SharedReport {
    pub(crate) fn message_id(&self) -> Option<&str> {
        Some(self.message_id.as_str()).filter(|id| !id.is_empty())
    }

    /// The message id, or else the vendor's id, or else empty.
    pub(crate) fn subject(&self) -> &str {
        self.message_id()
            .or(self.vendor_ref.as_deref())
            .unwrap_or_default()
    }

    pub(crate) fn opt_out(&self) -> Option<OptOut> {
        serde_json::from_str(self.opt_out.as_ref()?).ok()
    }
}

/// The id that a vendor account gave to a message. This is a stored format.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct VendorId {
    pub(crate) account: String,
    pub(crate) vendor_ref: String,
    pub(crate) message_id: String,
}

#[derive(Default)]
pub(crate) struct ReportPage {
    pub(crate) reports: Vec<SharedReport>,
    /// The position of the last row that was read. `None` at the end.
    pub(crate) last: Option<i64>,
}

/// This agent's position in the report log of one shared outbox.
#[derive(Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub(crate) struct ReportCursor {
    pub(crate) epoch: String,
    pub(crate) read_to: i64,
    /// Rows of `report` with a lower id must be published again, because the log may lack them.
    pub(crate) republish_before: Option<i64>,
}

pub(crate) fn cursor(inbox: &Connection, source: &str) -> rusqlite::Result<ReportCursor> {
    Ok(meta_json(inbox, Meta::SharedReports.of(source))?.unwrap_or_default())
}

/// Those of `reports` that another agent may need, in the form in which a shared outbox stores
/// them.
pub(crate) fn foreign(
    inbox: &Connection,
    destination: &DestinationName,
    reports: &[VendorReport],
) -> rusqlite::Result<Vec<SharedReport>> {
    let mut select =
        inbox.prepare_cached(&format!("{SELECT} WHERE destination = ?1 AND item = ?2"))?;
    reports
        .iter()
        .filter_map(|report| {
            select
                .query_row(params![destination, report.item], read_foreign)
                .transpose()
        })
        .collect()
}

/// Like [`foreign`], for a page of all recent reports, newest first.
pub(crate) fn foreign_before(
    inbox: &Connection,
    before: i64,
    now_ms: i64,
) -> rusqlite::Result<ReportPage> {
    let mut select = inbox.prepare_cached(&format!(
        "{SELECT} WHERE id < ?1 ORDER BY id DESC LIMIT 1000"
    ))?;
    let mut rows = select.query([before])?;

    let mut page = ReportPage::default();
    while let Some(row) = rows.next()? {
        if row.lossy::<i64>("at_ms")? > now_ms - RETENTION_MS {
            page.last = Some(row.get("id")?);
            page.reports.extend(read_foreign(row)?);
        }
    }
    Ok(page)
}

/// The vendor ids of this source's messages to `destination` whose change number is above `after`
/// and at most `until`.
pub(crate) fn vendor_ids(
    inbox: &Connection,
    source: &str,
    destination: &str,
    after: i64,
    until: i64,
) -> rusqlite::Result<Vec<VendorId>> {
    inbox
        .prepare_cached(
            "SELECT account, vendor_ref, message_id FROM inbox INDEXED BY inbox_change CROSS JOIN vendor_account USING (destination)
              WHERE source = ?1 AND destination = ?2 AND change > ?3 AND change <= ?4 AND vendor_ref <> '' AND recipient <> ''",
        )?
        .query_map(params![source, destination, after, until], |row| from_row!(row => VendorId { account, vendor_ref, message_id }))?
        .collect()
}

/// Reads a report, unless it is about this agent's own request or names no message.
fn read_foreign(row: &Row<'_>) -> rusqlite::Result<Option<SharedReport>> {
    if row.get("is_own")? {
        return Ok(None);
    }

    let report: rusqlite::Result<_> = from_row!(row => SharedReport {
        account, item, message_id, vendor_ref, delivery, failed_channel, code, text,
        account_trouble, opt_out
    });
    Ok(Some(report?).filter(|report| !report.subject().is_empty()))
}

impl Turn<'_> {
    pub(crate) fn store_report_log_cursor(
        &self,
        source: &str,
        cursor: &ReportCursor,
    ) -> rusqlite::Result<()> {
        set_meta_json(self, Meta::SharedReports.of(source), cursor)
    }

    /// Makes this source's relay publish all recent reports again.
    pub(crate) fn republish_reports(&self, source: &str) -> rusqlite::Result<()> {
        let cursor = ReportCursor {
            republish_before: Some(i64::MAX),
            ..cursor(self, source)?
        };
        self.store_report_log_cursor(source, &cursor)
    }

    /// Applies reports that other agents have received. Idempotent.
    pub(crate) fn take_shared_reports(&self, reports: &[SharedReport]) -> rusqlite::Result<()> {
        for report in reports {
            let Some(destination) = self.destination_of(report)? else {
                continue;
            };
            let message_id = match report.message_id.as_str() {
                "" => self.message_with_ref(&destination, report.subject())?,
                id => Some(MessageId::new(id)),
            };

            self.prepare_cached(KEEP_REPORT)?.execute(params![
                self.now_ms,
                destination,
                report.item,
                message_id,
                report.delivery,
                report.code,
                report.text,
                report.vendor_ref,
                report.failed_channel,
                report.account_trouble,
                report.opt_out
            ])?;
            let vendor_ref = report.vendor_ref.as_deref();
            self.apply_to_message(&destination, message_id.as_ref(), vendor_ref)?;
        }
        Ok(())
    }

    /// The destination to store a shared report under. `None` if the report is about another
    /// account or another agent's message. A report with only the vendor's id is kept if the
    /// account matches, because this agent may learn that id later.
    fn destination_of(&self, report: &SharedReport) -> rusqlite::Result<Option<DestinationName>> {
        self.prepare_cached(
            "SELECT own.destination FROM vendor_account AS own LEFT JOIN inbox ON message_id = ?2
              WHERE account = ?1 AND (?2 = '' OR inbox.id IS NOT NULL) ORDER BY own.destination IS NOT inbox.destination, 1 LIMIT 1",
        )?
        .query_row([&report.account, &report.message_id], |row| row.lossy(0))
        .optional()
    }
}
