//! `settle --from`: settles unknown outcomes from a list downloaded from the vendor. It never
//! causes a message to be sent.
//!
//! `columns.rs` finds out what the columns of each sheet mean, and `matching.rs` matches its rows
//! to the unsettled messages. `times.rs` reads a row's send time, and `explained.rs` keeps a row
//! from being proposed for a later message.
//!
//! # Invariants
//!
//! - **Only an id settles a message.** A row with the same number and time is merely proposed to
//!   the operator.
//! - **A row that could be a message is never hidden.** It is named or counted, because "not in the
//!   list" invites a second send.
//! - **A result that is not understood, or that its row contradicts, is unclear.** It counts
//!   neither as sent nor as failed. Only `assume_sent` takes a row without a known result for sent.

mod columns;
mod explained;
mod masked;
mod matching;
mod summary;
mod times;

use std::sync::PoisonError;

use serde::{Deserialize, Serialize};

use self::columns::{Columns, Role, Verdict};
use self::matching::{Basis, Evidence, Found, Matcher};
use crate::model::lifecycle::Status;
use crate::operations::text::file::FileBytes;
use crate::operations::text::words;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::spreadsheet::table::{Cell, Sheet};
use crate::store::inbox::results::vendor_list::{self, Unsettled};
use crate::store::inbox::{By, Did};

const MESSAGES_PER_TURN: usize = 256;
const NAMES_NO_MESSAGE: &str = "the file has no rows with message ids or phone numbers";

#[derive(Clone, Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct SettleFromList {
    /// The CSV file or workbook, in base64.
    #[schemars(with = "String")]
    pub file: FileBytes,
    pub dry_run: bool,
    /// The heading of the column with the results, if it is not recognised.
    pub result_column: Option<String>,
    /// The vendor's own words or codes for success and failure.
    pub sent_values: Vec<String>,
    pub failed_values: Vec<String>,
    /// Without a result column, a listed message counts as sent unless its row says otherwise.
    pub assume_sent: bool,
    pub note: Option<String>,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Settlements {
    pub dry_run: bool,
    pub rows: u32,
    /// Rows with an id that a spreadsheet has rounded.
    pub mangled_ids: u32,
    /// Without one, results are unclear unless `assume_sent` is set.
    pub has_result_column: bool,
    pub matches: Vec<ListMatch>,
    /// Unsettled messages that are not in the list.
    pub absent: u32,
    /// How many of those have rows with their number at other times, which may be misread.
    #[serde(default)]
    pub absent_by_time: u32,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ListMatch {
    pub message_id: String,
    /// Masked.
    pub recipient: String,
    pub finding: Finding,
    pub row: String,
    /// The row's result cells.
    pub result: String,
    #[serde(default)]
    pub dedup_key: String,
    /// The time of its request or, if none is recorded, when it is due. UTC milliseconds. Null if
    /// it may have been sent at any time in a period that a restore has lost.
    #[serde(default)]
    pub send_at_ms: Option<i64>,
    /// For a proposal, up to four more rows that could be the message.
    #[serde(default)]
    pub other_rows: Vec<ListRow>,
    /// The number of such rows beyond `other_rows`.
    #[serde(default)]
    pub more_rows: u32,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ListRow {
    pub row: String,
    /// The row's result cells.
    pub result: String,
}

impl ListMatch {
    fn new(message: Unsettled, finding: Finding, found: Found) -> Self {
        let named = |Evidence { row, result, .. }| ListRow { row, result };
        Self {
            message_id: message.message_id.to_string(),
            recipient: words::masked(&message.recipient),
            finding,
            row: found.strongest.row,
            result: found.strongest.result,
            dedup_key: message.dedup_key,
            send_at_ms: message.send_at_ms,
            other_rows: found.others.into_iter().map(named).collect(),
            more_rows: found.unnamed,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[schemars(rename = "ListFinding")]
pub(crate) enum Finding {
    Sent,
    Failed,
    /// The id is listed with a result that is not understood.
    Unclear,
    /// Only the number and the time match.
    Proposed,
}

impl Finding {
    fn of(evidence: &Evidence) -> Self {
        if evidence.basis != Basis::Id {
            return Self::Proposed;
        }

        match evidence.verdict {
            Verdict::Accepted | Verdict::Succeeded => Self::Sent,
            Verdict::Failed => Self::Failed,
            Verdict::Unclear => Self::Unclear,
        }
    }

    fn status(self) -> Option<Status> {
        match self {
            Self::Sent => Some(Status::Sent),
            Self::Failed => Some(Status::Failed),
            Self::Unclear => Some(Status::Error),
            Self::Proposed => None,
        }
    }
}

impl Settlements {
    pub(crate) fn count(&self, finding: Finding) -> usize {
        self.matches
            .iter()
            .filter(|one| one.finding == finding)
            .count()
    }
}

impl Request for SettleFromList {
    const NAME: &'static str = "settle_from_list";
    const ACTS: bool = true;
    type Answer = Settlements;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Settlements, Refusal> {
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let sheets = self.file.sheets()?;
        let layouts: Vec<_> = sheets
            .iter()
            .map(|sheet| Columns::of(sheet, self.result_column.as_deref()))
            .collect();
        self.check(&sheets, &layouts)?;

        let reader = operator.read()?;
        let messages = vendor_list::unsettled(&reader)?;
        let mut matcher = Matcher::new(self, &operator.settings, &reader, &messages);
        for (sheet, columns) in sheets.iter().zip(&layouts) {
            matcher.read(sheet, columns)?;
        }
        matcher.propose_unexplained()?;
        let Matcher {
            found,
            mut at_other_times,
            rows,
            mangled_ids,
            ..
        } = matcher;

        // This comes after the matching, so that a wrong guess hides no row.
        let can_name_any = |(sheet, columns)| summary::can_name_a_message(sheet, columns);
        let has_matched = !found.is_empty() || !at_other_times.is_empty();
        if !has_matched && !sheets.iter().zip(&layouts).any(can_name_any) {
            return Err(Refusal::new(Kind::BadData, NAMES_NO_MESSAGE));
        }

        let mut findings: Vec<_> = found
            .iter()
            .map(|(index, found)| (messages[*index].clone(), Finding::of(&found.strongest)))
            .collect();
        if !self.dry_run {
            for batch in findings.chunks_mut(MESSAGES_PER_TURN) {
                self.apply(batch, operator, who)?;
            }
        }

        at_other_times.retain(|index| !found.contains_key(index));
        let absent = (messages.len() - found.len()) as u32;
        let matches = findings
            .into_iter()
            .zip(found.into_values())
            .map(|((message, finding), found)| ListMatch::new(message, finding, found));
        let has_result_column = layouts.iter().any(|columns| columns.has(Role::Result));
        Ok(Settlements {
            dry_run: self.dry_run,
            rows,
            mangled_ids,
            has_result_column,
            matches: matches.collect(),
            absent,
            absent_by_time: at_other_times.len() as u32,
        })
    }
}

impl SettleFromList {
    /// Refuses a file that would give a misleading "not in the list" or "sent".
    fn check(&self, sheets: &[Sheet], layouts: &[Columns]) -> Result<(), Refusal> {
        let has = |role| layouts.iter().any(|columns| columns.has(role));
        let has_data = |(sheet, columns): (&Sheet, &Columns)| {
            let mut rows = sheet.rows().filter(|row| row.number > columns.heading_row);
            rows.any(|row| {
                let has_many_digits =
                    |cell: &Cell<'_>| cell.text.matches(char::is_numeric).count() >= 9;
                !columns.ids(&row).is_empty() || row.cells.iter().any(has_many_digits)
            })
        };

        let text = if has(Role::Ours) {
            "this file is an export from Onceward. Download the list from the vendor".to_owned()
        } else if let Some(row) = sheets.iter().find_map(|sheet| sheet.overlong_rows.first()) {
            format!("row {row} is too long to read")
        } else if let Some(row) = sheets.iter().find_map(|sheet| sheet.joined_rows.first()) {
            format!(
                "row {row} has an unmatched quotation mark that merges the rows after it. Remove it"
            )
        } else if let Some(name) = &self.result_column
            && !has(Role::Result)
        {
            format!("no column has the heading {name:?}")
        } else if !sheets.iter().zip(layouts).any(has_data) {
            NAMES_NO_MESSAGE.to_owned()
        } else {
            return Ok(());
        };
        Err(Refusal::new(Kind::BadData, text))
    }

    /// Writes the findings in one turn. Corrects the finding of a message that something else has
    /// settled meanwhile.
    fn apply(
        &self,
        batch: &mut [(Unsettled, Finding)],
        operator: &Operator,
        who: &str,
    ) -> Result<(), Refusal> {
        let planned = batch.to_vec();
        let by = By::new(who, Did::Settle, self.note.clone());
        let rows = batch
            .iter()
            .filter(|(_, finding)| finding.status().is_some())
            .map(|(message, _)| message.id)
            .collect();
        let statuses: Vec<_> = operator.write_as_confirmed(rows, move |turn| {
            let mut statuses = Vec::new();
            for (message, finding) in &planned {
                let status = match finding.status() {
                    Some(to) => turn.settle_listed(message, to, &by)?,
                    None => None,
                };
                statuses.push(status);
            }
            Ok(statuses)
        })?;

        for ((_, finding), status) in batch.iter_mut().zip(statuses) {
            *finding = match status {
                Some(Status::Sent) => Finding::Sent,
                Some(Status::Failed) => Finding::Failed,
                Some(_) => Finding::Unclear,
                None => *finding,
            };
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
