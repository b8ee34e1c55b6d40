//! Finds the columns that stop a list until the sender gives them a condition, or ignores them.
//!
//! 1. A heading says what yes and no mean only if every word of it is known. Advertising asks about
//!    any other that mentions texts or advertising.
//! 2. Only a consent to texts or contact, or a bare one, stops a notice or a reminder, and only
//!    until one of them is selected.
//! 3. Advertising needs a stated yes. It also asks about a column in which a selected row refuses
//!    in words.
//!
//! In a running list, a new value must cost only its own row, or the update would cancel nothing.
//! So apart from the first rule, only a heading stops such a list.

use std::collections::BTreeSet;

use super::mailing::Mailing;
use super::phone_column::SAMPLE_ROWS;
use crate::base::text::pattern::is_match;
use crate::spreadsheet::meaning::cell::{answer, is_flag, is_refusal, refuses_in_words};
use crate::spreadsheet::meaning::heading::{self, Heading};
use crate::spreadsheet::meaning::{Meaning, Topic, fold};

impl<'a> Mailing<'a> {
    /// For a notice, these include the columns about advertising, which ask whether it is one.
    pub(crate) fn undecided_columns(&self, is_running: bool) -> Vec<u32> {
        let selected = self.selected_consent();
        let is_undecided = |index: &u32| {
            let meaning = self.meaning(*index, false);
            let column = &self.layout.columns[index];
            let has_numbers = column.heading == Some(Heading::Phone) && column.cells == 0
                || 2 * column.phones_without_words > column.cells;

            if meaning.is_stated {
                true
            } else if self.is_ignored(*index) || has_numbers || meaning.is_irrelevant {
                false
            } else if self.is_advertising {
                self.stops_advertising(*index, &meaning, &selected, is_running)
            } else {
                self.looks_like_consent(*index, is_running)
                    && self.stops_notice(*index, &meaning, &selected)
            }
        };

        let open = self.columns().filter(|column| !self.filter.tests(*column));
        open.filter(is_undecided).collect()
    }

    /// The columns whose conditions select those who want texts or advertising.
    pub(crate) fn selected_consent(&self) -> Vec<u32> {
        let is_selected = |column: &u32| {
            let meaning = self.meaning(*column, false);
            meaning.plainly_asks() && self.filter.selects_consent(*column, &meaning)
        };
        self.filter.columns().filter(is_selected).collect()
    }

    /// The different cells that the selected customers have in a column.
    pub(crate) fn selected_cells(&self, column: u32) -> BTreeSet<&'a str> {
        let rows = self.rows_with_phone();
        let selected = rows.filter(|row| self.filter.excludes(row).is_none());
        selected
            .map(|row| row.text_in(column).unwrap_or_default())
            .collect()
    }

    fn stops_notice(&self, column: u32, meaning: &Meaning<'_>, selected: &[u32]) -> bool {
        if meaning.is_only_about_advertising() {
            return true;
        }
        let title = self.title(column).unwrap_or_default();
        let cells = self.selected_cells(column);
        if cells
            .iter()
            .any(|text| may_hide_refusal(title, meaning, text))
        {
            return true;
        }

        let is_consent_to_texts = |one: &u32| {
            let meaning = self.meaning(*one, false);
            !meaning.is_only_about_advertising()
                && (meaning.is_known || self.title(*one).is_some_and(heading::names_sms))
        };
        if selected.iter().any(is_consent_to_texts) {
            return false;
        }

        let is_about_texts = |title: &str| {
            heading::plainly_concerns_texts(title) || Heading::of(title) == Some(Heading::Phone)
        };
        // A yes under `Consent withheld` would not object.
        let is_bare =
            is_match!(r"(?i)^(consent|동의)", title) && !is_match!(r"(?i) (to|for) ", title);
        meaning.is_known
            || self.headings(column).any(is_about_texts)
            || is_bare && cells.iter().any(|text| meaning.is_yes_or_no(text))
    }

    fn stops_advertising(
        &self,
        column: u32,
        meaning: &Meaning<'_>,
        selected: &[u32],
        is_running: bool,
    ) -> bool {
        let title = self.title(column).unwrap_or_default();
        let cells = self.selected_cells(column);
        let has_answers = || cells.iter().any(|text| meaning.is_yes_or_no(text));

        // A vaguer word, as in `Contact name`, needs a yes or a no below it.
        if !meaning.is_known && (heading::mentions_texts(title) || is_match!(r"(?i)\bads\b", title))
        {
            let names_them = heading::names_sms(title) || meaning.is_about_advertising;
            if meaning.asks && names_them || has_answers() {
                return true;
            }
        }

        if self.looks_like_consent(column, is_running)
            || meaning.binds() && !is_running && has_answers()
        {
            // A further consent changes nothing if all have given it. A plain refusal stops its own row.
            let is_settled = |text: &&str| {
                meaning.grants(text)
                    || (meaning.is_known || is_running) && meaning.objection(text).is_some()
            };
            let says_nothing =
                |text: &&str| !meaning.grants(text) && meaning.objection(text).is_none();
            let is_covered = |is_about: fn(&str) -> bool| {
                let mut titles = selected.iter().filter_map(|one| self.title(*one));
                !is_about(title) || titles.any(is_about)
            };
            // The date or the source of the selected consent is no further one.
            let is_detail = heading::is_date(title)
                && is_covered(heading::is_about_advertising)
                && is_covered(heading::names_sms)
                || !meaning.is_known
                    && !heading::mentions_texts(title)
                    && cells.iter().all(says_nothing);

            let is_harmless = is_detail && !has_answers() || cells.iter().all(is_settled);
            return selected.is_empty() || !is_harmless;
        }

        // A note, and a word such as `unsubscribed`, also stop only their own row.
        let refuses = |text: &&str| refuses_in_words(text) && !is_refusal(text);
        !is_running && self.topic(column) != Topic::Notes && cells.iter().any(refuses)
    }

    /// By its heading, or by nothing but yes and no under a word for contact.
    fn looks_like_consent(&self, column: u32, is_running: bool) -> bool {
        let has_only_flags = || {
            let cells = BTreeSet::from_iter(
                self.rows()
                    .take(SAMPLE_ROWS)
                    .filter_map(|row| row.text_in(column)),
            );
            !cells.is_empty() && cells.iter().all(|text| is_flag(&fold(text)))
        };
        let is_about_contact = self.title(column).is_some_and(heading::is_about_contact);

        self.headings(column).any(heading::is_consent)
            || !is_running && is_about_contact && has_only_flags()
    }

    /// A column's heading, and the one above it. The first cell there may be the title of the list.
    fn headings(&self, column: u32) -> impl Iterator<Item = &'a str> {
        let above = self.titles().last().filter(|_| column > 0);
        let group = above.and_then(|row| row.text_in(column));
        self.title(column).into_iter().chain(group)
    }
}

/// Whether a cell may refuse although its row would not object: a reason under a negation, or a yes under
/// a heading that seems negated, such as `Not subscribed` or `탈퇴여부`.
fn may_hide_refusal(title: &str, meaning: &Meaning<'_>, text: &str) -> bool {
    if meaning.objection(text).is_some() {
        return false;
    }
    if heading::is_opposite(title) {
        return !text.is_empty() && answer(text) != Some(false);
    }

    let is_no = |word: &str| {
        is_match!("(?i)^(not|withheld)$", word) || word.len() > 1 && answer(word) == Some(false)
    };
    let seems_negated = title.split([' ', '_', '-']).any(is_no)
        || heading::is_about_contact(title) && !heading::mentions_texts(title);
    seems_negated && answer(text) == Some(true)
}
