//! The gauge of today's messages by kind and result. It is counted as `report` does, so sending
//! keeps no counter for it.
//!
//! Kinds come from applications and could be anything. So only the busiest kinds that look like
//! names get their own series, and the others share `OTHER`.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use rusqlite::Connection;

use super::metrics::Series;
use crate::operations::Operator;
use crate::store::inbox::queries::usage::Results;
use crate::store::inbox::queue::counters::OTHER;

pub(super) const HELP: &str = "Today's messages by kind and result, as `report` counts them. Delivered and undelivered are parts of sent.";
const KINDS_MAX: usize = 20;
const NAME_BYTES_MAX: usize = 48;
/// More digits could be an order number or a part of a phone number.
const DIGITS_MAX: usize = 3;

pub(super) fn today(
    operator: &Operator,
    inbox: &Connection,
    now_ms: i64,
) -> rusqlite::Result<Vec<Series>> {
    let mut kinds = operator.count_today(inbox, now_ms)?;
    kinds.sort_by_key(|(_, results)| Reverse(results.total()));

    let mut by_label = BTreeMap::from([(OTHER, Results::default())]);
    for (kind, results) in &kinds {
        let has_series = is_name(kind) && by_label.len() <= KINDS_MAX;
        let label = if has_series { kind.as_str() } else { OTHER };
        by_label.entry(label).or_default().add(*results);
    }

    let mut series = Vec::new();
    for (kind, results) in by_label {
        for (result, count) in [
            ("sent", results.sent),
            ("delivered", results.delivered),
            ("undelivered", results.undelivered),
            ("failed", results.failed),
            ("unknown", results.unknown),
            ("skipped", results.skipped),
            ("expired", results.expired),
        ] {
            let labels = vec![("kind", kind.to_owned()), ("result", result.to_owned())];
            series.push((labels, count.into()));
        }
    }
    Ok(series)
}

fn is_name(kind: &str) -> bool {
    let is_allowed = |c: char| c.is_alphanumeric() || "_-.".contains(c);
    let digits = kind.chars().filter(|c| c.is_numeric()).count();

    kind.starts_with(char::is_alphabetic)
        && kind.len() <= NAME_BYTES_MAX
        && kind.chars().all(is_allowed)
        && digits <= DIGITS_MAX
}
