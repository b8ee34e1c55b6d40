//! `queue --csv`: every message that a filter matches. A file has no room for remarks, so an
//! incomplete list is an error.

use std::collections::BTreeSet;

use ring::digest::{SHA256, digest};
use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::queue::Summary;
use crate::operations::sources::store::Timeout;
use crate::operations::text::words;
use crate::operations::{Filter, Operator, Refusal, Request};
use crate::store::inbox::record::list_keys::PREFIX;
use crate::store::inbox::{self, By, Did, Record};
use crate::store::outbox::shared::SharedRow;

const PAGE_ROWS: u32 = 5_000;
/// The page size for outboxes. It is smaller, because their rows are read with their payloads.
const OUTBOX_PAGE_ROWS: u32 = 1_000;

/// Where a page begins. Outboxes come first, by name: a row that is ingested meanwhile is then
/// found in the inbox.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub(crate) enum Position {
    Outbox { source: String, before: i64 },
    Inbox(i64),
}

/// Digests of the rows that came from outboxes. Such a row comes again if it is ingested during the
/// export.
#[derive(Default)]
pub(crate) struct Exported(BTreeSet<[u8; 16]>);

impl Exported {
    pub(crate) fn drop_repeats(&mut self, page: &mut ExportPage) {
        page.rows.retain(|ExportRow { message, .. }| {
            let name = format!("{}\0{}", message.source, message.dedup_key);
            let hash = digest(&SHA256, name.as_bytes());
            let hash = *hash.as_ref().first_chunk().expect("SHA-256 has 32 bytes");

            if page.is_from_outbox {
                self.0.insert(hash);
                return true;
            }
            !self.0.contains(&hash)
        });
    }
}

/// One page of an export with masked numbers, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ExportMessages {
    pub filter: Filter,
    pub after: Option<Position>,
}

/// The same with full numbers. It is an action, so that it is audited even while the agent is
/// stopped.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ExportNumbers(pub ExportMessages);

#[derive(Serialize, Deserialize)]
pub(crate) struct ExportPage {
    pub rows: Vec<ExportRow>,
    pub next: Option<Position>,
    is_from_outbox: bool,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct ExportRow {
    pub message: Summary,
    pub message_type: Option<String>,
    pub vendor_code: Option<String>,
    pub vendor_ref: Option<String>,
}

impl From<Record> for ExportRow {
    fn from(record: Record) -> Self {
        Self {
            message: Summary {
                recipient: record.message.recipient.clone(),
                ..Summary::from(&record)
            },
            message_type: record.message_type().map(|known| known.as_str().to_owned()),
            vendor_code: record.vendor_code,
            vendor_ref: record.vendor_ref,
        }
    }
}

impl ExportRow {
    /// Builds a row. An undelivered message gets the code and the reason of its report, because its
    /// own code only says that it was accepted.
    fn with_report(mut record: Record, inbox: &Connection) -> rusqlite::Result<Self> {
        if record.is_undelivered() {
            let reports = inbox::reports(inbox, &record.message.message_id)?;
            if let Some(report) = reports
                .into_iter()
                .rfind(|report| report.delivery == record.delivery)
            {
                record.reason = report
                    .reason_code
                    .zip(report.text)
                    .map(|(code, text)| code.with(text));
                record.vendor_code = report.code;
            }
        }
        Ok(record.into())
    }
}

impl Request for ExportMessages {
    const NAME: &'static str = "export";
    type Answer = ExportPage;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<ExportPage, Refusal> {
        let mut page = self.unmasked(operator)?;
        for row in &mut page.rows {
            row.message.recipient = words::masked(&row.message.recipient);
        }
        Ok(page)
    }
}

impl Request for ExportNumbers {
    const NAME: &'static str = "export_numbers";
    const ACTS: bool = true;
    type Answer = ExportPage;

    fn answer(&self, operator: &Operator, who: &str) -> Result<ExportPage, Refusal> {
        let page = self.0.unmasked(operator)?;
        if let (Some(newest), Some(oldest)) = (page.rows.first(), page.rows.last()) {
            let note = format!(
                "from {} to {}",
                oldest.message.message_id, newest.message.message_id
            );
            let by = By::new(who, Did::Export, Some(note));
            let target = words::count(page.rows.len() as u32, "message", "messages");
            operator.audit(by, target)?;
        }
        Ok(page)
    }
}

impl ExportMessages {
    /// The request for the first page.
    pub(crate) fn of(filter: Filter) -> Self {
        Self {
            filter,
            after: None,
        }
    }

    /// Whether the export is the result of one list. It then has the columns and the order of its
    /// sheet.
    pub(crate) fn is_of_batch(&self) -> bool {
        self.batch().is_some()
    }

    /// The name of that list.
    pub(crate) fn batch(&self) -> Option<&str> {
        let key = self.filter.key.as_deref()?;
        key.strip_prefix(PREFIX)?.strip_suffix(":*")
    }

    fn unmasked(&self, operator: &Operator) -> Result<ExportPage, Refusal> {
        let mut page = self.next_page(operator)?;
        let reader = operator.read()?;
        for row in &mut page.rows {
            row.message.add_sheet_row(&reader)?;
        }
        Ok(page)
    }

    fn next_page(&self, operator: &Operator) -> Result<ExportPage, Refusal> {
        let (first, before) = match &self.after {
            None => ("", i64::MAX),
            Some(Position::Outbox { source, before }) => (source.as_str(), *before),
            Some(Position::Inbox(before)) => return self.inbox_page(operator, *before),
        };

        let mut sources = operator.served_sources(
            &*operator.read()?,
            self.filter.source.as_deref(),
            Timeout::Full,
        )?;
        sources.retain(|source| source.state().name.as_str() >= first);
        sources.sort_by_key(|source| source.state().name.clone());

        for mut source in sources {
            let before = if source.state().name == first {
                before
            } else {
                i64::MAX
            };
            let found = source.search(&self.filter.for_listing(), before, OUTBOX_PAGE_ROWS)?;
            if !found.is_empty() {
                return outbox_page(operator, &source.state().name, found);
            }
        }
        self.inbox_page(operator, i64::MAX)
    }

    fn inbox_page(&self, operator: &Operator, before: i64) -> Result<ExportPage, Refusal> {
        let reader = operator.read()?;
        let snapshot = reader.unchecked_transaction()?;
        let region = operator.settings.agent.region;
        let found = self
            .filter
            .for_listing()
            .find_in(region, &snapshot, before, PAGE_ROWS)?;

        let mut rows = Vec::new();
        // Records include their payloads, so only a few are in memory at a time.
        for ids in found.ids.chunks(100) {
            for record in inbox::records(&snapshot, ids)? {
                rows.push(ExportRow::with_report(record, &snapshot)?);
            }
        }
        Ok(ExportPage {
            rows,
            next: found.next.map(Position::Inbox),
            is_from_outbox: false,
        })
    }
}

/// Builds a page from an outbox's rows, without those that the inbox already has.
fn outbox_page(
    operator: &Operator,
    source: &str,
    found: Vec<(i64, SharedRow)>,
) -> Result<ExportPage, Refusal> {
    let next = found.last().map(|(id, _)| Position::Outbox {
        source: source.to_owned(),
        before: *id,
    });

    let reader = operator.read()?;
    let mut rows = Vec::new();
    for (_, SharedRow { record, agent }) in found {
        if !inbox::has_key(&reader, source, &record.message.dedup_key)? {
            let mut row = ExportRow::from(record);
            row.message.in_outbox = agent.is_none();
            row.message.agent = agent;
            rows.push(row);
        }
    }

    Ok(ExportPage {
        rows,
        next,
        is_from_outbox: true,
    })
}
