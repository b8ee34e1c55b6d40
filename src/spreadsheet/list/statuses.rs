//! Finds the columns that may say whether a row still applies. No list of words can know every way
//! to write "cancelled", so the rule is that such a column has few different values, and a person
//! looks at them.
//!
//! The preview counts the values of such a column. The page asks which of them to send, and also
//! asks about a column that used to have one value and now has several. A status that contains `=`
//! cannot be chosen.

use std::collections::{BTreeMap, BTreeSet};

use super::mailing::Mailing;
use crate::spreadsheet::meaning::Topic;
use crate::spreadsheet::table::Row;

/// Maximum number of different values in such a column.
const VALUES_MAX: usize = 12;
/// The same maximum under a heading such as `Status`.
const STATUS_VALUES_MAX: usize = 40;

/// For each such column that is not `used`, its values in the selected rows with their counts, the
/// most frequent first.
pub(crate) fn of(
    mailing: &Mailing<'_>,
    used: &[u32],
    is_selected: impl Fn(&Row<'_>) -> bool,
) -> BTreeMap<u32, Vec<(String, u32)>> {
    let names = mailing.name_columns();
    let is_open = |column: &u32| !used.contains(column) && !names.contains(column);
    let open = mailing.columns().filter(is_open);
    let mut columns =
        BTreeMap::from_iter(open.map(|column| (column, BTreeMap::<&str, u32>::new())));
    let has_status_heading = |column: &u32| mailing.topic(*column) == Topic::Status;
    let headed = BTreeSet::from_iter(mailing.columns().filter(has_status_heading));

    // Count the values, and drop a column as soon as it has too many.
    for row in mailing.rows().filter(is_selected) {
        columns.retain(|column, values| {
            let value = row.text_in(*column).unwrap_or_default();
            *values.entry(value).or_default() += 1;

            let limit = if headed.contains(column) {
                STATUS_VALUES_MAX
            } else {
                VALUES_MAX
            };
            values.len() <= limit
        });
    }

    // Dates, ids and addresses also have few values in a short list. A code such as `90` or `C1`
    // may be a status.
    let is_data = |value: &str| {
        let digits = value.chars().filter(char::is_ascii_digit).count();
        let all = value.chars().filter(|c| c.is_alphanumeric()).count();
        value.contains('@')
            || digits > 1 && value.contains([':', '/'])
            || all > 3 && 2 * digits >= all
    };
    columns.retain(|column, values| {
        let filled = Vec::from_iter(values.iter().filter(|(value, _)| !value.is_empty()));
        let is_numbering = filled.len() > 2
            && filled.iter().all(|(value, count)| {
                **count == 1 && value.ends_with(|last: char| last.is_ascii_digit())
            });
        headed.contains(column) && !filled.is_empty()
            || !is_numbering
                && 2 * filled.iter().filter(|(value, _)| is_data(value)).count() < filled.len()
    });

    let sorted = |values: BTreeMap<&str, u32>| {
        let owned = values
            .into_iter()
            .map(|(value, count)| (value.to_owned(), count));
        let mut values = Vec::from_iter(owned);
        values.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
        values
    };
    columns
        .into_iter()
        .map(|(column, values)| (column, sorted(values)))
        .collect()
}
