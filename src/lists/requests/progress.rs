//! The requests behind the command `batch`, which list the batches and show their progress.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::lists::options::ListOptions;
use crate::lists::options::key::{BatchName, RowKey};
use crate::lists::report::Counts;
use crate::lists::stored::identity::{local_definitions, shared_definitions};
use crate::lists::stored::members::{self, Known, has_failed};
use crate::lists::stored::statuses::SeenValues;
use crate::model::lifecycle::Status;
use crate::model::remark_code;
use crate::model::reports::Delivery;
use crate::operations::sources::lists::unknown_list;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::lists::left_out::{self, LeftOutRow};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::inbox::problems::uncovered;
use crate::store::inbox::rules::holds::whole_list::ListHold;
use crate::store::outbox::OWN;
use crate::store::outbox::batches::Definition;

const REASONS_MAX: usize = 20;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ListBatches {}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Batches {
    /// Newest first.
    pub(crate) batches: Vec<BatchSummary>,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct BatchSummary {
    pub(crate) name: String,
    pub(crate) source: String,
    pub(crate) key_column: Option<String>,
    pub(crate) template: Option<String>,
    pub(crate) created_at_ms: i64,
}

impl From<Definition> for BatchSummary {
    fn from(batch: Definition) -> Self {
        Self {
            key_column: Some(batch.key_columns().join(", ")).filter(|names| !names.is_empty()),
            name: batch.name,
            source: batch.source,
            template: batch.template,
            created_at_ms: batch.created_at_ms,
        }
    }
}

impl Request for ListBatches {
    const NAME: &'static str = "batches";
    type Answer = Batches;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Batches, Refusal> {
        let shared = shared_definitions(operator)?
            .into_iter()
            .filter(|batch| batch.source != OWN);
        let by_name: BTreeMap<_, _> = local_definitions(operator)?
            .into_iter()
            .chain(shared)
            .map(|batch| (batch.name.clone(), batch))
            .collect();

        let mut batches: Vec<BatchSummary> = by_name.into_values().map(Into::into).collect();
        batches.sort_by_key(|batch| Reverse(batch.created_at_ms));
        Ok(Batches { batches })
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ShowBatch {
    pub(crate) name: String,
}

#[derive(Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "BatchProgress")]
pub(crate) struct Progress {
    #[serde(flatten)]
    pub(crate) batch: BatchSummary,
    pub(crate) total: u32,
    pub(crate) counts: Counts,
    pub(crate) states: BTreeMap<String, u32>,
    /// Sent messages that the vendor reported as undelivered.
    pub(crate) undelivered: u32,
    /// When most of the unsent messages are due, if that is in the future.
    pub(crate) not_before_ms: Option<i64>,
    /// Sent messages that the vendor reported as delivered.
    pub(crate) delivered: u32,
    /// When the first and the last unsent message are due.
    pub(crate) due_ms: Option<(i64, i64)>,
    /// Why messages have not arrived and will not go by themselves, as `CODE: detail`. The 20 most
    /// frequent reasons.
    pub(crate) reasons: BTreeMap<String, u32>,
    /// Rows that were skipped as invalid, and appointments that were listed instead of reminded.
    pub(crate) left_out: Vec<LeftOutRow>,
    /// Rows were left to another list, whose messages for them were cancelled or reworded. They get
    /// one only if this list is uploaded again.
    #[serde(default)]
    pub(crate) is_uncovered: bool,
    /// The note of the operator's hold, while the whole list is on hold.
    pub(crate) hold: Option<String>,
    /// Messages that were rejected or reported as undelivered, and whose rows the list still has.
    #[serde(skip)]
    pub(crate) failed: u32,
    /// The other such messages, for example those to a number that was corrected since.
    #[serde(skip)]
    pub(crate) former: Counts,
    /// Like `reasons`, without unknown outcomes, holds and cancellations.
    #[serde(skip)]
    pub(crate) failures: BTreeMap<String, u32>,
    /// How many rows of the last saved upload its conditions left out, and how many were too late.
    #[serde(skip)]
    pub(crate) counted_rows: Vec<Remark>,
    /// The key of the queued message that is due first.
    #[serde(skip)]
    pub(crate) next_key: Option<String>,
}

/// A row of the sheet, with the state of its message.
pub(crate) struct BatchRow {
    pub(crate) dedup_key: String,
    pub(crate) row: SheetRow,
    pub(crate) status: Status,
    pub(crate) delivery: Option<Delivery>,
    pub(crate) reason: Option<String>,
    pub(crate) not_before_ms: i64,
}

impl ShowBatch {
    pub(crate) fn of(name: &str) -> Self {
        Self {
            name: name.to_owned(),
        }
    }

    pub(crate) fn find(&self, operator: &Operator) -> Result<BatchSummary, Refusal> {
        self.definition(operator).map(Into::into)
    }

    /// The options of the batch's last upload, as far as they are kept.
    pub(crate) fn options(&self, operator: &Operator) -> Result<ListOptions, Refusal> {
        self.definition(operator).map(ListOptions::of_batch)
    }

    pub(crate) fn seen_values(&self, operator: &Operator) -> Result<SeenValues, Refusal> {
        SeenValues::read(operator, &self.definition(operator)?)
    }

    fn definition(&self, operator: &Operator) -> Result<Definition, Refusal> {
        let name = BatchName::parse(&self.name).map_err(|_| unknown_list(&self.name))?;
        let named = |all: Vec<Definition>| {
            all.into_iter()
                .filter(|batch| batch.name == name.as_str())
                .max_by_key(|batch| batch.revision)
        };

        let found = match named(local_definitions(operator)?) {
            // A local batch can be followed and stopped while PostgreSQL is down.
            Some(local) if local.source == OWN => Some(local),
            local => named(shared_definitions(operator)?)
                .filter(|batch| batch.source != OWN)
                .or(local),
        };
        if found.is_none() {
            // This error names the server that has the list.
            operator.require_list(name.as_str())?;
        }
        found.ok_or_else(|| unknown_list(&self.name))
    }
}

impl Request for ShowBatch {
    const NAME: &'static str = "batch";
    type Answer = Progress;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Progress, Refusal> {
        self.with_rows(operator, 0..0).map(|(progress, _)| progress)
    }
}

impl ShowBatch {
    /// Also returns a range of the rows, in the order of the sheet.
    pub(crate) fn with_rows(
        &self,
        operator: &Operator,
        range: Range<u32>,
    ) -> Result<(Progress, Vec<BatchRow>), Refusal> {
        let batch = self.definition(operator)?;
        let batch_key = &batch.key();

        let members = members::load(operator, &batch)?;

        let mut counts = Counts::default();
        let mut states = BTreeMap::new();
        for known in members.values() {
            counts.add(known);
            if let Some(status) = known.status {
                *states.entry(status.to_string()).or_default() += 1;
            }
        }

        // A held message has no time at which it goes, so it counts only if all are held.
        let is_queued = |known: &Known| known.status == Some(Status::Pending);
        let queued = members.iter().filter(|(_, known)| is_queued(known));
        let next = queued.min_by_key(|(_, known)| known.timing.not_before_ms);
        let due_times = || {
            members
                .values()
                .filter(|known| is_queued(known) || next.is_none() && known.may_still_go())
                .map(|known| known.timing.not_before_ms)
        };
        let with_state = |(dedup_key, row): (String, SheetRow)| {
            let known = members.get(&RowKey::parse(&dedup_key)?)?;
            let delivery = if known.is_delivered {
                Some(Delivery::Delivered)
            } else if known.is_undelivered {
                Some(Delivery::Undelivered)
            } else {
                None
            };
            let reason = known.reason.as_deref().map(Into::into);
            let not_before_ms = known.timing.not_before_ms;
            Some(BatchRow {
                dedup_key,
                row,
                status: known.status?,
                delivery,
                reason,
                not_before_ms,
            })
        };

        let rows = match range.len() as u32 {
            0 => Vec::new(),
            count => sheet_rows::in_order(&*operator.read()?, batch_key, range.start, count)?,
        };

        let mut failed = Vec::new();
        let mut former = Counts::default();
        let reader = operator.read()?;
        for (key, known) in members.iter().filter(|(_, known)| has_failed(known)) {
            match sheet_rows::of_key(&reader, &format!("{batch_key}:{key}"))? {
                Some(SheetRow { number: None, .. }) => former.add(known),
                _ => failed.push(known),
            }
        }
        let hold = ListHold::of(&reader, batch_key)?.map(|hold| hold.note);
        let is_uncovered = uncovered::is_open(&reader, batch_key, clock::wall_ms())?;
        drop(reader);

        let unsent = members.values().filter(|known| has_ended_unsent(known));
        let progress = Progress {
            delivered: members.values().filter(|known| known.is_delivered).count() as u32,
            due_ms: due_times()
                .min()
                .zip(due_times().max())
                .filter(|(_, last_ms)| *last_ms > clock::wall_ms()),
            reasons: frequent_reasons(members.values()),
            left_out: left_out::with_prefix(&*operator.read()?, &format!("{batch_key}:"))?,
            hold,
            failed: failed.len() as u32,
            former,
            failures: frequent_reasons(failed.into_iter().chain(unsent)),
            counted_rows: counted_rows(&batch),
            is_uncovered,
            next_key: next.map(|(key, _)| format!("{batch_key}:{key}")),
            batch: batch.into(),
            total: members.len() as u32,
            counts,
            states,
            undelivered: members
                .values()
                .filter(|known| known.is_undelivered)
                .count() as u32,
            not_before_ms: members::usual_time(&members)
                .filter(|time_ms| *time_ms > clock::wall_ms()),
        };

        Ok((progress, rows.into_iter().filter_map(with_state).collect()))
    }

    /// The rows that the batch keeps without a message, each with the reason.
    pub(crate) fn rows_without_message(
        &self,
        operator: &Operator,
    ) -> Result<Vec<(SheetRow, Remark)>, Refusal> {
        let batch = self.definition(operator)?;
        let batch_key = &batch.key();
        let members = members::load(operator, &batch)?;

        let reader = operator.read()?;
        let left_out = left_out::with_prefix(&reader, &format!("{batch_key}:"))?;
        let mut rows = Vec::from_iter(left_out.into_iter().map(|one| (one.row, one.remark)));
        sheet_rows::visit(&reader, batch_key, |key, row, _| {
            let is_claim = RowKey::parse(key).is_some_and(|key| !members.contains_key(&key));
            if is_claim && row.number.is_some() && row.appointment.is_some() {
                let remark = remark!(
                    remark_code::IN_OTHER_BATCH,
                    "another list had this reminder",
                    "다른 명단에 같은 알림이 있었습니다"
                );
                rows.push((row.clone(), remark));
            }
        })?;

        let counted = counted_rows(&batch).into_iter();
        rows.extend(counted.map(|remark| (SheetRow::default(), remark)));
        Ok(rows)
    }
}

/// Such rows are only counted, because the list keeps nothing about a customer whom it does not select.
fn counted_rows(batch: &Definition) -> Vec<Remark> {
    let mut remarks = Vec::new();
    let count = batch.written.excluded_rows;
    let rows = words::count(count, "row", "rows");
    let remark = remark!(
        remark_code::EXCLUDED,
        "the ticks or conditions of the last upload left out {rows}",
        "마지막으로 올린 파일에서 보낼 값이나 조건에 맞지 않는 {count}개 행을 제외했습니다"
    );
    remarks.extend((count > 0).then_some(remark));

    let count = batch.written.late_rows;
    let rows = words::count(count, "row", "rows");
    let remark = remark!(
        remark_code::TOO_LATE,
        "it was too late to send {rows} of the last upload",
        "마지막으로 올린 파일에서 보낼 때가 지난 {count}개 행에는 보내지 않았습니다"
    );
    remarks.extend((count > 0).then_some(remark));
    remarks
}

fn has_ended_unsent(known: &Known) -> bool {
    matches!(known.status, Some(Status::Expired | Status::Skipped)) && !known.was_requested
}

fn frequent_reasons<'a>(members: impl Iterator<Item = &'a Known>) -> BTreeMap<String, u32> {
    let mut counts = BTreeMap::<&str, u32>::new();
    for reason in members.filter_map(|known| known.reason.as_deref()) {
        *counts.entry(reason).or_default() += 1;
    }

    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    counts
        .into_iter()
        .take(REASONS_MAX)
        .map(|(reason, count)| (reason.to_owned(), count))
        .collect()
}
