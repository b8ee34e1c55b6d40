//! `--where` and `--ignore-column`, and the columns of consent that need one of them.

use std::collections::{BTreeMap, BTreeSet};

use super::layout::Layout;
use crate::base::text::remark::{Remark, remark};
use crate::spreadsheet::meaning::cell::is_flag;
use crate::spreadsheet::meaning::heading::{
    Heading, is_about_contact, is_consent, is_date_of_consent,
};
use crate::spreadsheet::meaning::{Meaning, Objection, fold};
use crate::spreadsheet::table::Row;

const VALUES_SHOWN: usize = 8;
/// Whether a column has only yes and no is decided from this many rows.
const FLAG_ROWS: usize = 200;

/// A row must have one of the wanted values in each column, and none of the unwanted ones.
#[derive(Default)]
pub(crate) struct RowFilter(BTreeMap<u32, Values>);

#[derive(Default)]
struct Values {
    wanted: BTreeSet<String>,
    unwanted: BTreeSet<String>,
}

/// `COLUMN=VALUE` or `COLUMN!=VALUE`.
pub(crate) struct Condition<'a> {
    pub(crate) column: &'a str,
    pub(crate) value: &'a str,
    pub(crate) is_wanted: bool,
}

impl<'a> Condition<'a> {
    pub(crate) fn parse(text: &'a str) -> Result<Self, Remark> {
        let (column, value) = text.rsplit_once(['=', '＝']).ok_or_else(|| {
            remark!(
                "INVALID_CONDITION",
                "write the condition {text:?} as COLUMN=VALUE or COLUMN!=VALUE",
                "조건 {text:?}을(를) ‘열=값’이나 ‘열!=값’처럼 적어 주세요"
            )
        })?;

        Ok(Self {
            column: column.trim_end_matches('!').trim(),
            value,
            is_wanted: !column.ends_with('!'),
        })
    }
}

impl RowFilter {
    pub(crate) fn add(&mut self, column: u32, condition: &Condition<'_>) {
        let values = self.0.entry(column).or_default();
        let value = fold(condition.value);
        if condition.is_wanted {
            values.wanted.insert(value);
        } else {
            values.unwanted.insert(value);
        }
    }

    pub(crate) fn columns(&self) -> impl Iterator<Item = u32> {
        self.0.keys().copied()
    }

    /// The values that the conditions with `=` name.
    pub(super) fn wanted(&self, column: u32) -> impl Iterator<Item = &str> {
        let values = self.0.get(&column).into_iter();
        values.flat_map(|values| values.wanted.iter().map(String::as_str))
    }

    /// Whether a condition with `=` names this value.
    pub(crate) fn asks_for(&self, column: u32, text: &str) -> bool {
        self.0
            .get(&column)
            .is_some_and(|values| values.wanted.contains(&fold(text)))
    }

    /// Whether a condition with `=` names another spelling of this refusal, and none with `!=`
    /// names this one.
    pub(super) fn asks_for_like(&self, column: u32, text: &str, meaning: &Meaning<'_>) -> bool {
        let objection = meaning
            .objection_to_anything(text)
            .filter(|one| *one != Objection::Void);
        objection.is_some()
            && self
                .0
                .get(&column)
                .is_some_and(|Values { wanted, unwanted }| {
                    !unwanted.contains(&fold(text))
                        && wanted
                            .iter()
                            .any(|value| meaning.objection_to_anything(value) == objection)
                })
    }

    /// Whether the conditions on a column take the rows with consent, and leave out the others.
    pub(crate) fn selects_consent(&self, column: u32, meaning: &Meaning<'_>) -> bool {
        let Some(Values { wanted, unwanted }) = self.0.get(&column) else {
            return false;
        };
        let refuses = |value: &String| meaning.objection_to_anything(value).is_some();

        if wanted.is_empty() {
            let is_lacking = |value: &String| value.is_empty() && meaning.withholds(value);
            unwanted
                .iter()
                .any(|value| refuses(value) || is_lacking(value))
        } else {
            wanted.iter().any(|value| meaning.grants(value)) && !wanted.iter().any(refuses)
        }
    }

    /// The columns whose conditions select those who plainly want texts or advertising.
    pub(super) fn selected_consent(&self, layout: &Layout<'_>) -> Vec<u32> {
        let is_selected = |column: &u32| {
            let meaning = layout.meaning(*column, false);
            meaning.plainly_asks() && self.selects_consent(*column, &meaning)
        };
        self.columns().filter(is_selected).collect()
    }

    /// Whether the column has only conditions with `!=`.
    pub(crate) fn passes_any_other(&self, column: u32) -> bool {
        self.0
            .get(&column)
            .is_some_and(|values| values.wanted.is_empty())
    }

    /// The first column whose cell does not match.
    pub(crate) fn excludes(&self, row: &Row<'_>) -> Option<u32> {
        self.failing(row).next()
    }

    /// All columns whose cells do not match.
    pub(crate) fn failing(&self, row: &Row<'_>) -> impl Iterator<Item = u32> {
        let fails = |(column, values): &(&u32, &Values)| {
            let value = fold(row.text_in(**column).unwrap_or_default());
            values.unwanted.contains(&value)
                || !(values.wanted.is_empty() || values.wanted.contains(&value))
        };
        self.0.iter().filter(fails).map(|(column, _)| *column)
    }

    /// Warns of conditions that may select other rows than were meant: a value is mistyped, or the
    /// column says the same in several ways. A user who `has_seen_values` is only warned that an
    /// empty cell counts as consent.
    pub(super) fn warnings(&self, layout: &Layout<'_>, has_seen_values: bool) -> Vec<Remark> {
        let warning = |(column, values): (&u32, &Values)| {
            let rows = layout.sheet.rows_from(layout.heading_row + 1);
            let found: BTreeSet<String> = rows
                .map(|row| fold(row.text_in(*column).unwrap_or_default()))
                .collect();

            let is_absent = values
                .wanted
                .iter()
                .chain(&values.unwanted)
                .any(|value| !found.contains(value));
            let is_named = |value: &&String| {
                values.wanted.contains(*value) || values.unwanted.contains(*value)
            };
            let others = found
                .iter()
                .filter(|value| !value.is_empty() && !is_named(value));
            // With `!=`, an empty cell passes too, so one further value may be another way to say
            // no.
            let passing =
                others.count() + usize::from(values.wanted.is_empty() && found.contains(""));
            let is_silent_consent = layout.columns[column].title.is_some_and(is_consent)
                && found.contains("")
                && !values.unwanted.contains("")
                && (values.wanted.is_empty() || values.wanted.contains(""));
            let is_suspect = if has_seen_values {
                is_silent_consent
            } else {
                is_absent || passing > 1
            };
            if !is_suspect {
                return None;
            }

            let column = layout.describe(*column);
            let shown = found.iter().take(VALUES_SHOWN);
            let listed = Vec::from_iter(shown.map(|value| format!("\"{value:.20}\""))).join(", ");
            Some(remark!(
                "CHECK_CONDITION",
                "check the condition on column {column}, which has the values {listed}",
                "{column} 열의 조건을 확인해 주세요. 이 열에 있는 값: {listed}"
            ))
        };

        self.0.iter().filter_map(warning).collect()
    }

    /// The columns that look like consent, and that are neither in a condition nor dismissed. Unless
    /// `by_values`, only their headings count.
    pub(super) fn unused_consent(&self, layout: &Layout<'_>, by_values: bool) -> Vec<u32> {
        let is_unused =
            |column: &u32| !self.0.contains_key(column) && !layout.ignored.contains(column);
        let above = layout
            .sheet
            .rows()
            .take_while(|row| row.number < layout.heading_row)
            .last();

        // Beside a selected consent, its date adds nothing, and a date of refusal objects by itself.
        let title = |column: u32| {
            layout
                .columns
                .get(&column)
                .and_then(|one| one.title)
                .unwrap_or_default()
        };
        let selected = self.selected_consent(layout);
        let is_its_date = |column: u32| {
            selected
                .iter()
                .any(|other| is_date_of_consent(title(column), title(*other)))
        };

        let is_about_consent = |index: &u32| {
            let column = &layout.columns[index];
            let has_numbers = column.heading == Some(Heading::Phone) && column.cells == 0
                || 2 * column.phones_without_words > column.cells;
            // The upper of two rows of headings. Its first cell may be the title of the list.
            let group = match &above {
                Some(row) if *index > 0 => row.text_in(*index),
                _ => None,
            };
            !has_numbers
                && (column.title.into_iter().chain(group).any(is_consent)
                    || by_values
                        && column.title.is_some_and(is_about_contact)
                        && has_only_flags(layout, *index))
        };

        layout
            .columns
            .keys()
            .copied()
            .filter(is_unused)
            .filter(is_about_consent)
            .filter(|column| !layout.meaning(*column, false).is_irrelevant && !is_its_date(*column))
            .collect()
    }
}

/// Whether a column's first values are all words or signs for yes and no.
fn has_only_flags(layout: &Layout<'_>, column: u32) -> bool {
    let rows = layout
        .sheet
        .rows_from(layout.heading_row + 1)
        .take(FLAG_ROWS);
    let values: BTreeSet<String> = rows
        .filter_map(|row| row.text_in(column).map(fold))
        .collect();

    !values.is_empty() && values.iter().all(|value| is_flag(value))
}
