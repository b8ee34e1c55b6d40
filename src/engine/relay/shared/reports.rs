//! Imports the delivery reports that other agents have received, and republishes those that a
//! database failover has lost.

use super::{Progress, ask};
use crate::base::clock;
use crate::engine::relay::{Link, RelayError};
use crate::store::inbox::shared::report_exchange::{self, ReportCursor, ReportPage, SharedReport};
use crate::store::outbox::Row;
use crate::store::outbox::shared::report_log::LogEntry;

/// Imports one page of the shared outbox's report log, and republishes one page if needed.
pub(super) fn follow(link: &mut Link) -> Result<Progress, RelayError> {
    let Some(log) = ask(link, |store, _| store.report_log())? else {
        return Ok(Progress::Complete);
    };

    let stored = report_exchange::cursor(&link.inbox, &link.source.name)?;
    let mut cursor = stored.clone();
    if stored.epoch != log.epoch {
        // After a failover, the log may have lost entries. Publish and read everything again.
        cursor = ReportCursor {
            epoch: log.epoch,
            read_to: 0,
            republish_before: Some(i64::MAX),
        };
    }

    if let Some(before) = cursor.republish_before {
        cursor.republish_before = republish(link, before)?;
    }

    let mut page = ReportPage::default();
    if cursor.read_to < log.end {
        page = ask(link, |store, _| store.reports_after(cursor.read_to))?;
        cursor.read_to = page.last.unwrap_or(log.end);
    }
    let has_more = cursor.republish_before.is_some() || cursor.read_to < log.end;

    if cursor != stored {
        let source = link.source.name.clone();
        link.write(move |turn| {
            turn.take_shared_reports(&page.reports)?;

            // Keep the stored cursor if it has changed meanwhile: after a webhook request fails,
            // its handler changes the cursor so that the reports are published again.
            if report_exchange::cursor(turn, &source)? == stored {
                turn.store_report_log_cursor(&source, &cursor)?;
            }
            Ok(())
        })?;
    }

    if has_more {
        link.waker.interrupt();
        return Ok(Progress::More);
    }
    Ok(Progress::Complete)
}

/// Appends one page of stored reports with ids below `before` to the shared log again. Returns the
/// next `before`, or `None` at the end.
fn republish(link: &mut Link, before: i64) -> Result<Option<i64>, RelayError> {
    let page = report_exchange::foreign_before(&link.inbox, before, clock::wall_ms())?;
    if !page.reports.is_empty() {
        let entries: Vec<LogEntry> = page.reports.into_iter().map(LogEntry::Report).collect();
        ask(link, |store, _| store.append_to_report_log(&entries))?;
    }
    Ok(page.last)
}

/// Publishes the vendor's message ids, so that any agent can find the recipient of an opt-out that
/// names only such an id. Call this before writing the changes to the outbox, which moves this
/// agent's cursor past them.
pub(super) fn publish_vendor_ids(
    link: &mut Link,
    after_change: i64,
    last_change: i64,
) -> Result<(), RelayError> {
    let destinations = &link.context.intake.policy.settings().destinations;
    let mut entries = Vec::new();
    for destination in destinations {
        if !destination.capabilities().opt_outs_by_vendor_ref {
            continue;
        }

        let ids = report_exchange::vendor_ids(
            &link.inbox,
            &link.source.name,
            &destination.name,
            after_change,
            last_change,
        );
        entries.extend(ids?.into_iter().map(LogEntry::VendorId));
    }

    if !entries.is_empty() && ask(link, |store, _| store.report_log())?.is_some() {
        ask(link, |store, _| store.append_to_report_log(&entries))?;
    }
    Ok(())
}

/// Fetches the reports about newly claimed rows that another agent may have sent. This agent
/// ignored those reports when it read the log, because it did not own the messages then.
pub(super) fn about_doubtful(
    link: &mut Link,
    rows: &[Row],
) -> Result<Vec<SharedReport>, RelayError> {
    let ids: Vec<&str> = rows
        .iter()
        .filter(|row| row.initial.is_some())
        .map(|row| row.message.message_id.as_str())
        .collect();
    if ids.is_empty() || ask(link, |store, _| store.report_log())?.is_none() {
        return Ok(Vec::new());
    }
    ask(link, |store, _| store.reports_about(&ids))
}
