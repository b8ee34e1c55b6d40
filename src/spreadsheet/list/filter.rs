//! The conditions of `--where`.

use std::collections::{BTreeMap, BTreeSet};

use super::layout::Layout;
use crate::base::text::remark::{Remark, remark};
use crate::spreadsheet::meaning::cell::{self, is_booked, is_flag};
use crate::spreadsheet::meaning::heading::is_consent;
use crate::spreadsheet::meaning::{Meaning, Objection, fold};
use crate::spreadsheet::table::Row;

const VALUES_SHOWN: usize = 8;

/// A row must have one of the wanted values in each column, and none of the unwanted ones.
#[derive(Default)]
pub(crate) struct RowFilter(BTreeMap<u32, Values>);

#[derive(Default)]
struct Values {
    wanted: BTreeSet<String>,
    unwanted: BTreeSet<String>,
}

/// Which of a column's values make a condition on it worth a warning.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Doubted {
    /// An empty cell that passes for consent. A person has seen the other values.
    Empty,
    /// Also a value that may mean the same as one that the condition names.
    Synonyms,
    /// Also any further value, because an opt-out that is left out is missed.
    AnyOther,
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

impl Values {
    /// Whether one of the column's `others`, which the conditions do not name, may mean the same as
    /// a value that they do. `found` are all its values.
    fn may_miss(&self, others: &[&String], found: &BTreeSet<String>) -> bool {
        if self.wanted.is_empty() && self.unwanted.iter().eq(["0"]) {
            // Other amounts are meant to pass.
            let is_amount = |value: &&String| value.contains(|digit| ('1'..='9').contains(&digit));
            return !others.iter().all(is_amount);
        } else if self.wanted.is_empty() {
            // An empty cell passes too, so one further value may be another way to say no.
            let unknown = others.iter().filter(|value| !is_booked(value)).count();
            let is_any_booked = unknown < others.len();
            let passing = unknown + usize::from(is_any_booked) + usize::from(found.contains(""));
            let is_mistyped = unknown > 0 && self.unwanted.is_disjoint(found);
            return passing > 1 || is_mistyped && !others.iter().all(|value| is_flag(value));
        }

        let answers = Vec::from_iter(self.wanted.iter().filter_map(|value| cell::answer(value)));
        let says_the_same =
            |value: &&String| cell::answer(value).is_some_and(|one| answers.contains(&one));
        !others.is_empty() && !self.wanted.is_subset(found) || others.iter().any(says_the_same)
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

    pub(crate) fn tests(&self, column: u32) -> bool {
        self.0.contains_key(&column)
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
        let objection = meaning.objection_to_anything(text);
        let is_alike = |value| meaning.objection_to_anything(value) == objection;

        objection.is_some_and(|one| one != Objection::Void)
            && self.wanted(column).any(is_alike)
            && !self.0[&column].unwanted.contains(&fold(text))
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

    /// Whether the conditions on a column take the rows that say yes, or those that say no. `None` if
    /// they name both or neither.
    pub(super) fn selected_answer(&self, column: u32) -> Option<bool> {
        let Values { wanted, unwanted } = self.0.get(&column)?;
        let names_the_wanted = !wanted.is_empty();
        let named = if names_the_wanted { wanted } else { unwanted };

        // Whoever takes only the empty cells leaves out those that are ticked.
        if wanted.iter().eq([""]) {
            return Some(false);
        }

        let mut answers = named.iter().filter_map(|value| cell::answer(value));
        let first = answers.next()?;
        let takes_yes = first == names_the_wanted;
        answers.all(|answer| answer == first).then_some(takes_yes)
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
    /// column says the same in several ways.
    pub(super) fn warnings(&self, layout: &Layout<'_>, doubted: Doubted) -> Vec<Remark> {
        let warning = |(column, values): (&u32, &Values)| {
            // A value cannot slip through `!=` in a row that another condition leaves out.
            let is_open = |row: &Row<'_>| {
                doubted != Doubted::Synonyms
                    || !values.wanted.is_empty()
                    || self.failing(row).all(|other| other == *column)
            };
            let found: BTreeSet<String> = layout
                .rows()
                .filter(is_open)
                .map(|row| fold(row.text_in(*column).unwrap_or_default()))
                .collect();

            let is_named = |value: &&String| {
                values.wanted.contains(*value) || values.unwanted.contains(*value)
            };
            let others = found
                .iter()
                .filter(|value| !value.is_empty() && !is_named(value));
            let others = Vec::from_iter(others);
            let is_silent_consent = layout.columns[column].title.is_some_and(is_consent)
                && found.contains("")
                && !values.unwanted.contains("")
                && (values.wanted.is_empty() || values.wanted.contains(""));
            let is_suspect = match doubted {
                Doubted::Empty => is_silent_consent,
                Doubted::Synonyms => is_silent_consent || values.may_miss(&others, &found),
                Doubted::AnyOther => {
                    let mut named = values.wanted.iter().chain(&values.unwanted);
                    let passes_empty = values.wanted.is_empty() && found.contains("");
                    named.any(|value| !found.contains(value))
                        || others.len() + usize::from(passes_empty) > 1
                }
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
}
