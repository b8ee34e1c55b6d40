//! Dates in a list that have no year in front, such as `12/28` and `4.3.2036`. Either number may be
//! the month.

use serde::{Deserialize, Serialize};

use crate::base::text::pattern::{captures, is_match, number};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum DateOrder {
    MonthFirst,
    DayFirst,
}

impl DateOrder {
    /// Reads `day-first` or `month-first`.
    pub(crate) fn parse(name: &str) -> Option<Self> {
        clap::ValueEnum::from_str(name, true).ok()
    }

    /// The order of a column's dates: that of its unambiguous dates, if it has some and they all
    /// agree.
    pub(crate) fn of_column<'a>(cells: impl Iterator<Item = &'a str>) -> Option<Self> {
        let mut orders = cells.filter_map(Self::of_cell);
        let first = orders.next()?;
        orders.all(|order| order == first).then_some(first)
    }

    /// The order of a date whose numbers allow only one.
    pub(crate) fn of_cell(cell: &str) -> Option<Self> {
        Numeric::find(&super::cell::fold(cell))?.only_order()
    }
}

pub(super) struct Numeric<'a> {
    /// The text before the date, such as a weekday.
    before: &'a str,
    first: u8,
    second: u8,
    year: Option<&'a str>,
    rest: &'a str,
}

impl<'a> Numeric<'a> {
    pub(super) fn find(text: &'a str) -> Option<Self> {
        let found = captures!(
            r"^([^0-9]*)([0-9]{1,2})([-./]) ?([0-9]{1,2})(?:[-./] ?([12][0-9]{3}))?\.?($|[ ,(].*)",
            text
        )?;
        let part = |group| found.get(group).map(|part| part.as_str());
        let year = part(5);
        let rest = part(6)?;

        // `10.30` may be a time, and `9-12` a range.
        let is_date = year.is_some() || &found[3] == "/" || is_match!(r"\(|:|[0-9] ?시", rest);
        is_date.then_some(Self {
            before: part(1)?,
            first: number(&found, 2),
            second: number(&found, 4),
            year,
            rest,
        })
    }

    fn only_order(&self) -> Option<DateOrder> {
        match (self.first, self.second) {
            (1..=12, 13..=31) => Some(DateOrder::MonthFirst),
            (13..=31, 1..=12) => Some(DateOrder::DayFirst),
            _ => None,
        }
    }

    /// The dates that the cell may mean, each rewritten in the unambiguous Korean form.
    pub(super) fn readings(&self, of_column: Option<DateOrder>) -> Vec<String> {
        // Korean never has the day first.
        let is_korean = self.year.is_none()
            && [self.before, self.rest]
                .iter()
                .any(|text| is_match!("[가-힣]", text));
        let order = self.only_order().or(match (is_korean, of_column) {
            (true, Some(DateOrder::DayFirst)) => None,
            (true, _) => Some(DateOrder::MonthFirst),
            (false, _) => of_column,
        });

        let year = self
            .year
            .map(|year| format!("{year}년 "))
            .unwrap_or_default();
        let both = [
            (DateOrder::MonthFirst, self.first, self.second),
            (DateOrder::DayFirst, self.second, self.first),
        ];
        both.into_iter()
            .filter(|(one, ..)| order.is_none_or(|order| order == *one))
            .map(|(_, month, day)| format!("{}{year}{month}월 {day}일{}", self.before, self.rest))
            .collect()
    }
}
