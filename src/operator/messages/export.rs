//! `queue --csv`: every message that a filter matches. A file has no room for remarks, so an incomplete list is an error.

use serde::{Deserialize, Serialize};

use super::queue::Summary;
use crate::inbox::{self, By, Record};
use crate::lifecycle::Status;
use crate::operator::text::words;
use crate::operator::{Filter, Kind, Operator, Refusal, Request};
use crate::outbox::shared::Among;
use crate::outbox::sqlite::waiting;

const PAGE_ROWS: u32 = 5_000;
/// The rows that are only in an outbox all come with the first page.
const OUTBOX_ROWS_MAX: u32 = 100_000;

/// One page of an export with masked numbers, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ExportMessages {
    pub filter: Filter,
    /// `next` of the previous page.
    pub after: Option<i64>,
}

/// The same with full numbers. It is an action, so that it is audited even while the agent is stopped.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct ExportNumbers(pub ExportMessages);

#[derive(Serialize, Deserialize)]
pub(crate) struct ExportPage {
    pub rows: Vec<ExportRow>,
    pub next: Option<i64>,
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
            message: Summary { recipient: record.message.recipient.clone(), ..Summary::from(&record) },
            message_type: record.message_type().map(|known| known.as_str().to_owned()),
            vendor_code: record.vendor_code,
            vendor_ref: record.vendor_ref,
        }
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
            let note = format!("from {} to {}", oldest.message.message_id, newest.message.message_id);
            let by = By { who: who.to_owned(), did: "EXPORT", note: Some(note) };
            let target = words::count(page.rows.len() as u32, "message", "messages");
            operator.write(move |turn| turn.audit(&by, &target, None, None))?;
        }
        Ok(page)
    }
}

impl ExportMessages {
    fn unmasked(&self, operator: &Operator) -> Result<ExportPage, Refusal> {
        // Outboxes first: a row that is ingested meanwhile is then found in the inbox.
        let outside = if self.after.is_none() { self.outside_inbox(operator)? } else { Vec::new() };
        let reader = operator.read()?;
        let snapshot = reader.unchecked_transaction()?;
        let mut rows = Vec::new();
        for row in outside {
            if !inbox::has_key(&snapshot, &row.message.source, &row.message.dedup_key)? {
                rows.push(row);
            }
        }
        let found = self.filter.find_in(
            operator.settings.agent.region,
            &snapshot,
            self.after.unwrap_or(i64::MAX),
            PAGE_ROWS,
        )?;
        // Records include their payloads, so only a few are in memory at a time.
        for ids in found.ids.chunks(100) {
            rows.extend(inbox::records(&snapshot, ids)?.into_iter().map(ExportRow::from));
        }
        Ok(ExportPage { rows, next: found.next })
    }

    fn outside_inbox(&self, operator: &Operator) -> Result<Vec<ExportRow>, Refusal> {
        let (filter, mut rows) = (&self.filter, Vec::new());
        let may_wait =
            filter.states().is_none_or(|states| states.contains(&Status::Pending)) && !filter.undelivered;
        let mut sources = operator.sources(&*operator.read()?)?;
        sources.retain(|source| may_wait && filter.source.as_ref().is_none_or(|name| *name == source.name));
        for source in sources {
            for row in waiting::list_in(
                operator.settings.agent.region,
                source.path.as_ref(),
                filter,
                OUTBOX_ROWS_MAX + 1,
            )? {
                let summary = Summary::in_outbox(&row.message, &source.name);
                let message = Summary { recipient: row.message.recipient, ..summary };
                rows.push(ExportRow { message, message_type: None, vendor_code: None, vendor_ref: None });
            }
        }
        self.add_shared(operator, &mut rows)?;
        if rows.len() > OUTBOX_ROWS_MAX as usize {
            let text =
                format!("more than {OUTBOX_ROWS_MAX} matching messages are in outboxes. Narrow the filter");
            return Err(Refusal::new(Kind::Usage, text));
        }
        Ok(rows)
    }

    /// As in `queue`, other agents' messages are included in a search for a recipient or key.
    fn add_shared(&self, operator: &Operator, rows: &mut Vec<ExportRow>) -> Result<(), Refusal> {
        let filter = &self.filter;
        let among = if filter.to.is_some() || filter.key.is_some() { Among::All } else { Among::Waiting };
        for shared in operator.shared_named(filter.source.as_deref()) {
            let (mut server, this) = operator.connect(&shared.name)?;
            for found in
                server.search(filter, &operator.settings.routes, &this, OUTBOX_ROWS_MAX + 1, among)?
            {
                let found = operator.routed(found);
                let mut row = ExportRow::from(found.record);
                row.message.agent = found.agent;
                rows.push(row);
            }
        }
        Ok(())
    }
}
