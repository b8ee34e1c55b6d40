//! Notices that the status of an appointment has changed, without knowing what any status means.

use std::collections::BTreeSet;

use crate::base::text::remark::{Remark, remark};
use crate::lists::options::key::RowKey;
use crate::lists::plan::Plan;
use crate::lists::stored::statuses::{SeenValues, digest, parse};
use crate::operations::Refusal;
use crate::spreadsheet::list::statuses;
use crate::spreadsheet::meaning::Topic;
use crate::store::inbox::lists::sheet_rows;

const COLUMNS_MAX: usize = 12;

/// The columns that may be an appointment's status, the most likely first.
pub(crate) fn possible_status_columns(plan: &Plan<'_>) -> Vec<u32> {
    let mailing = &plan.composer.mailing;
    let is_free = |column: &u32| matches!(plan.composer.roles(*column)[..], ["ignored" | "filter"]);
    let free = mailing.columns().filter(is_free);
    let mut columns = Vec::from_iter(free.map(|column| (mailing.topic(column), column)));
    columns.retain(|(topic, _)| *topic != Topic::Detail && plan.composer.has_appointments());

    columns.sort_unstable();
    columns
        .into_iter()
        .take(COLUMNS_MAX)
        .map(|(_, column)| column)
        .collect()
}

/// Names the rows that will go although their status has changed, or is new to the batch.
pub(crate) fn status_warnings(plan: &Plan<'_>) -> Result<Vec<Remark>, Refusal> {
    let mailing = &plan.composer.mailing;
    let batch = plan.calendar.batch;
    let columns = possible_status_columns(plan);
    if plan.members.is_empty() || columns.is_empty() || mailing.selects_status() {
        return Ok(Vec::new());
    }

    let going = plan.going_rows();
    let seen = SeenValues::read(plan.operator, batch)?;
    let mut decided = plan.composer.decided_columns();
    decided.extend(mailing.ignored_columns());

    let mut warnings = Vec::new();
    for (column, values) in statuses::of(mailing, &decided, |row| going.contains(&row.number)) {
        if !columns.contains(&column) {
            continue;
        }

        let heading = &mailing.name_of(column);
        let value_in = |row: u32| plan.row(row).text_in(column).unwrap_or_default();

        // The rows whose value is new to the batch.
        // A batch from before 0.5.0 has no digests, so any but the most frequent value may be
        // new.
        let is_known = |value: &str| {
            if seen.count(heading) == 0 {
                value == values[0].0
            } else {
                seen.has(heading, value)
            }
        };
        let mut rows = BTreeSet::new();
        if mailing.topic(column) == Topic::Status {
            rows.extend(going.iter().filter(|row| !is_known(value_in(**row))));
        }

        // The rows whose own value has changed.
        let wanted = digest(&seen.secret, heading);
        sheet_rows::visit_statuses(&*plan.operator.read()?, &batch.key(), |key, stored| {
            if let Some(row) = RowKey::parse(key).and_then(|key| plan.in_file.get(&key))
                && going.contains(&row.row)
                && let Some([_, old]) = parse(stored).iter().find(|[heading, _]| *heading == wanted)
                && *old != digest(&seen.secret, value_in(row.row))
            {
                rows.insert(row.row);
            }
        })?;

        let name = mailing.describe(column);
        let remark = remark!(
            "STATUS_CHANGED",
            "these rows will be sent, although they have a new value in column {name}. Check that these appointments still stand",
            "{name} 열의 값이 달라졌지만 발송합니다. 예약이 그대로인지 확인해 주세요"
        );
        warnings.extend(plan.about_rows(&Vec::from_iter(rows), &remark));
    }
    Ok(warnings)
}
