//! Reads what a cell says against a message to its row: a refusal, a no under a heading about texts
//! or advertising, or a word for "cancelled".

use super::filter::fold;
use super::heading::{self, Heading, Topic, is_refusal, is_void_under, says_no, says_yes};
use super::layout::Layout;
use crate::base::text::pattern::is_match;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Objection {
    /// The customer wants no messages.
    Refusal,
    NoAdvertising,
    /// The row no longer applies.
    Void,
}

/// How the cells of one column are to be read.
pub(crate) struct Meaning<'a> {
    title: &'a str,
    /// The heading plainly asks for consent.
    is_consent: bool,
    /// A yes or a no in this column says whether the customer wants messages.
    asks: bool,
    /// A yes refuses, as under `Opted out`.
    is_opposite: bool,
    pub(crate) is_about_advertising: bool,
    /// It has no numbers but 0 and 1. Among other numbers, a 0 is a count.
    is_binary: bool,
    /// An X marks a row, because the column has no O, and its heading is not Korean.
    is_marked_by_x: bool,
    /// The text quotes the column, so its cells may be sentences, or the news of a cancellation.
    is_quoted: bool,
}

impl<'a> Meaning<'a> {
    pub(super) fn of(layout: &Layout<'a>, column: u32, is_quoted: bool) -> Self {
        let found = layout.columns.get(&column);
        let title = found.and_then(|column| column.title).unwrap_or_default();
        let has_phones = found.is_some_and(|column| column.heading == Some(Heading::Phone));

        let is_opposite = heading::is_opposite(title);
        let is_consent = !has_phones && heading::is_consent(title);
        let is_unreadable = title.contains("\u{fffd}\u{fffd}");
        let is_vague = is_unreadable
            || heading::is_about_texts(title)
            || is_opposite && (heading::mentions_texts(title) || heading::is_about_contact(title));
        let asks = is_consent || is_vague && !has_phones && !is_quoted;

        let values = || {
            let rows = layout.sheet.rows_from(layout.heading_row + 1);
            rows.chain(layout.sheet.hidden_rows())
                .filter_map(|row| row.text_in(column))
        };
        let is_other_number =
            |text: &str| text.contains(char::is_numeric) && text != title && !is_bit(text);
        Self {
            title,
            is_consent,
            asks,
            is_opposite,
            is_about_advertising: heading::is_about_advertising(title),
            is_binary: asks && !values().any(is_other_number),
            is_marked_by_x: asks
                && is_opposite
                && title.is_ascii()
                && !values().any(|text| text.eq_ignore_ascii_case("o")),
            is_quoted,
        }
    }

    pub(crate) fn objection(&self, text: &str) -> Option<Objection> {
        let refuses = self.refuses(text);
        if !refuses && (self.is_quoted || !is_void_under(self.title, text)) {
            return None;
        }

        if self.is_about_advertising || refuses && heading::is_about_advertising(text) {
            Some(Objection::NoAdvertising)
        } else if refuses {
            Some(Objection::Refusal)
        } else {
            Some(Objection::Void)
        }
    }

    fn refuses(&self, text: &str) -> bool {
        if is_refusal(text) {
            true
        } else if !self.asks {
            false
        } else if self.is_opposite {
            heading::is_plain_yes(text)
                || is_match!(
                    "^((거부|차단|철회)(함|됨|완료)?|blocked|stop|v)$",
                    &fold(text)
                )
                || self.is_marked_by_x && text.eq_ignore_ascii_case("x")
                || self.is_consent && is_date(text)
        } else {
            says_no(text) && (self.is_binary || !is_bit(text))
        }
    }

    /// Whether the cell gives consent. Under a heading such as `Consent date`, a date does.
    pub(crate) fn grants(&self, text: &str) -> bool {
        if !self.asks || self.refuses(text) {
            false
        } else if self.is_opposite {
            text.is_empty() || says_no(text)
        } else {
            says_yes(text) || self.is_consent && !is_bit(text) && text.contains(char::is_numeric)
        }
    }

    /// Whether the cell accepts or refuses messages. `None` if it is no answer, as a reason or an
    /// empty note is not.
    pub(super) fn answer(&self, text: &str) -> Option<bool> {
        if self.refuses(text) || text.is_empty() && self.withholds(text) {
            return Some(false);
        }

        let accepts = if self.is_opposite && self.asks {
            self.grants(text)
        } else if text.is_empty() {
            self.asks || heading::topic(self.title) == Topic::Status
        } else {
            says_yes(text) || is_match!("^(?i:active|member|정상|회원)$", text)
        };
        accepts.then_some(true)
    }

    /// Whether the column records consent, and this cell does not give it.
    pub(crate) fn withholds(&self, text: &str) -> bool {
        self.is_consent && !self.grants(text)
    }
}

fn is_bit(text: &str) -> bool {
    is_match!(r"^[01](\.0+)?$", text)
}

/// Whether a cell begins with a real date, and not with an export's dummy.
fn is_date(text: &str) -> bool {
    is_match!(
        r"^(20\d\d[-./ 년]|20\d{6}|\d\d?[-./]\d\d?([-./](20)?\d\d)?($| ))",
        text
    )
}
