//! What a heading or a cell means. Lists, the page, `suppress import` and jobs all ask here.
//!
//! `heading.rs` and `cell.rs` know the words. [`Meaning`] reads a cell under its heading, and says
//! whether it speaks against a message, and whether that is a fact or a guess. `tests.rs` has the
//! examples.

pub(crate) mod cell;
pub(crate) mod heading;

use self::cell::{
    is_bit, is_date, is_plain_no, is_plain_yes, is_refusal, is_relative, is_unreadable, is_void,
    mentions_cancellation, names_the_past, refuses_in_words, says_no, says_yes,
};
use self::heading::Heading;
pub(crate) use self::heading::Topic;
use crate::base::text::normalize;
use crate::base::text::pattern::is_match;

/// How certain an objection is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Basis {
    /// A status or a consent plainly says so.
    Fact,
    /// The words may mean something else, as in a note.
    Guess,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Objection {
    /// The customer wants no messages.
    Refusal,
    NoAdvertising,
    /// The row no longer applies.
    Void,
    /// A no under a heading that only says "send". It is not about the customer's other rows.
    NotToSend,
}

impl Objection {
    /// Whether it is the customer's wish, and so holds for every row with that number.
    pub(crate) fn is_refusal(self) -> bool {
        matches!(self, Self::Refusal | Self::NoAdvertising)
    }
}

/// How the cells of one column are to be read.
pub(crate) struct Meaning<'a> {
    title: &'a str,
    /// The heading plainly asks for consent.
    is_consent: bool,
    /// A yes or a no in this column says whether the customer wants messages.
    pub(crate) asks: bool,
    /// A yes refuses, as under `Opted out`.
    is_opposite: bool,
    /// See [`heading::is_known`].
    pub(crate) is_known: bool,
    /// It is no guess whether a yes or a no refuses.
    is_certain: bool,
    /// The column says who wants texts or advertising, if it says anything.
    pub(crate) concerns_texts: bool,
    /// A word such as `Declined` refuses, whatever the heading is.
    reads_words: bool,
    pub(crate) is_about_advertising: bool,
    /// It says nothing about a text: it is about e-mail or photos, or records that nothing was sent yet.
    pub(crate) is_irrelevant: bool,
    /// A yes cancels, as under `Canceled`.
    asks_whether_void: bool,
    /// It has no numbers but 0 and 1. Among other numbers, these two are counts.
    is_binary: bool,
    /// It says which relative has the number.
    has_relatives: bool,
    /// An X marks a row, because the column has no O, and its heading is not Korean.
    is_marked_by_x: bool,
    /// The text quotes the column, so its cells may be sentences, or the news of a cancellation.
    is_quoted: bool,
    /// The sender says that it has the consent to this advertisement, whatever its heading is.
    pub(crate) is_stated: bool,
}

impl<'a> Meaning<'a> {
    /// `values` returns the column's cell in each row, even if it is empty. Only some headings need them.
    pub(crate) fn of<'v, Values: Iterator<Item = &'v str>>(
        title: &'a str,
        values: impl Fn() -> Values,
        is_quoted: bool,
        is_stated: bool,
    ) -> Self {
        let has_phones = Heading::of(title) == Some(Heading::Phone);
        let is_opposite = heading::is_opposite(title);
        let is_known = heading::is_known(title);
        let is_consent = is_stated || !has_phones && heading::is_consent(title);
        let is_vague = is_unreadable(title)
            || heading::is_about_texts(title)
            || is_opposite && (heading::mentions_texts(title) || heading::is_about_contact(title));
        let asks = is_consent || is_vague && !has_phones && !is_quoted;

        let is_other_number =
            |text: &str| text.contains(char::is_numeric) && text != title && !is_bit(text);
        let is_about_advertising = heading::is_about_advertising(title)
            || is_stated && !heading::plainly_concerns_texts(title);
        let asks_whether_void = heading::asks_whether_void(title);
        // Where a no may also mean "do not send", an empty cell is a yes.
        let has_sent_nothing = if heading::records_sending(title) {
            values().all(|text| text.is_empty() || says_no(text))
        } else {
            heading::may_record_sending(title) && values().all(is_plain_no)
        };
        let is_irrelevant = !has_phones && heading::is_about_something_else(title)
            || has_sent_nothing && !is_about_advertising && !values().any(is_refusal);

        Self {
            title,
            is_consent,
            asks,
            is_opposite,
            is_known,
            is_certain: is_known || is_opposite,
            concerns_texts: is_stated || heading::plainly_concerns_texts(title),
            reads_words: false,
            is_about_advertising,
            is_irrelevant: is_irrelevant && !is_stated,
            asks_whether_void,
            is_binary: (asks || asks_whether_void) && !values().any(is_other_number),
            has_relatives: asks && values().any(is_relative),
            is_marked_by_x: asks
                && is_opposite
                && title.is_ascii()
                && !values().any(|text| text.eq_ignore_ascii_case("o")),
            is_quoted,
            is_stated,
        }
    }

    /// The same column in a list of advertising. Unless its heading is known, only the sender says
    /// whether a yes or a no has `agreed`, by a condition.
    pub(crate) fn in_advertising(mut self, names_values: bool, agreed: Option<bool>) -> Self {
        if self.is_known && self.asks {
            return self;
        }

        // An offer may be meant for those whose status is a declined quote.
        let is_status = heading::is_status(self.title) && !self.concerns_texts;
        self.reads_words = !(self.is_quoted || names_values && is_status);
        self.is_certain = agreed.is_some();
        if let Some(agreed) = agreed {
            self.is_opposite = !agreed;
        }
        self
    }

    /// What the cell says against a text to its row.
    pub(crate) fn objection(&self, text: &str) -> Option<Objection> {
        if self.is_irrelevant {
            return None;
        }
        self.objection_to_anything(text)
    }

    /// Like [`Self::objection`], and also in a column that says nothing about a text.
    pub(crate) fn objection_to_anything(&self, text: &str) -> Option<Objection> {
        let refuses = self.refuses(text);
        if !refuses && (self.is_quoted || !self.is_void(text)) {
            return None;
        }

        let is_wish = || is_refusal(text) || !is_plain_no(text) && heading::names_texts(self.title);
        if self.is_about_advertising || refuses && heading::is_about_advertising(text) {
            Some(Objection::NoAdvertising)
        } else if !refuses {
            Some(Objection::Void)
        } else if self.only_says_send() && !is_wish() {
            Some(Objection::NotToSend)
        } else {
            Some(Objection::Refusal)
        }
    }

    /// How certain this cell's objection is.
    pub(crate) fn basis(&self, text: &str) -> Basis {
        let is_plain = match self.objection(text) {
            Some(Objection::Void) => {
                heading::is_status(self.title) && (is_void(text) || is_plain_yes(text))
            }
            Some(Objection::Refusal | Objection::NoAdvertising) => {
                let is_certain = self.is_certain || refuses_in_words(text);
                is_refusal(text) || self.refuses(text) && self.concerns_texts && is_certain
            }
            Some(Objection::NotToSend) | None => false,
        };
        if is_plain { Basis::Fact } else { Basis::Guess }
    }

    /// Whether the cell has a written yes under a heading of consent to texts or advertising.
    pub(crate) fn plainly_consents(&self, text: &str) -> bool {
        (self.is_consent || is_match!("^(sms|texts?|문자)$", &comparable(self.title)))
            && !self.is_opposite
            && says_yes(text)
            && self.plainly_asks()
    }

    /// Whether the customers with these values may want no messages at all.
    pub(crate) fn may_refuse_more_than_advertising<'v>(
        &self,
        mut values: impl Iterator<Item = &'v str>,
    ) -> bool {
        if self.is_about_advertising {
            heading::names_more_than_advertising(self.title) || values.any(refuses_all_texts)
        } else {
            self.asks || values.any(|text| self.objection_to_anything(text).is_some())
        }
    }

    /// Whether the column plainly says who wants texts or advertising.
    pub(crate) fn plainly_asks(&self) -> bool {
        self.asks && !self.is_irrelevant && self.concerns_texts && !self.only_says_send()
    }

    /// Whether its refusals keep advertising away, whatever the sender says.
    pub(crate) fn binds(&self) -> bool {
        self.is_known && self.plainly_asks()
    }

    /// Whether the cell is a yes or a no, whichever of them refuses.
    pub(crate) fn is_yes_or_no(&self, text: &str) -> bool {
        cell::answer(text).is_some() && !self.is_count(text)
    }

    /// Whether the column is about advertising, and so says nothing about a notice.
    pub(crate) fn is_only_about_advertising(&self) -> bool {
        self.is_about_advertising && !heading::names_more_than_advertising(self.title)
    }

    /// Whether a cell that refuses advertising refuses other messages too, by its words or its heading.
    pub(crate) fn refuses_more_than_advertising(&self, text: &str) -> bool {
        let is_only_advertising =
            heading::is_about_advertising(text) && !heading::also_names_notices(text);
        self.is_about_advertising && heading::also_names_notices(self.title)
            || refuses_all_texts(text) && !is_only_advertising
    }

    fn only_says_send(&self) -> bool {
        !self.is_stated && heading::only_says_send(self.title)
    }

    /// Whether the cell says that its row no longer applies, even if the text quotes it.
    pub(crate) fn is_void(&self, text: &str) -> bool {
        let is_ticked = self.asks_whether_void && is_plain_yes(text) && !self.is_count(text);
        // In a status, "last week" may be when this booking was cancelled.
        let may_say_so =
            || mentions_cancellation(text) && (is_void(text) || heading::is_status(self.title));
        (is_ticked || may_say_so()) && !names_the_past(self.title)
    }

    fn is_count(&self, text: &str) -> bool {
        !self.is_binary && is_bit(text)
    }

    fn refuses(&self, text: &str) -> bool {
        if is_refusal(text) || self.reads_words && refuses_in_words(text) && !is_void(text) {
            true
        } else if !self.asks {
            false
        } else if self.is_opposite {
            is_plain_yes(text)
                || is_match!(
                    "^((거부|차단|철회)(함|됨|완료)?|blocked|stop|v)$",
                    &fold(text)
                )
                || self.is_marked_by_x && text.eq_ignore_ascii_case("x")
                || self.is_consent && is_date(text)
        } else {
            let is_father = self.has_relatives && comparable(text) == "부";
            says_no(text) && !self.is_count(text) && !is_father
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
    pub(crate) fn answer(&self, text: &str) -> Option<bool> {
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

/// Whether a cell under a heading about advertising refuses other messages too.
fn refuses_all_texts(text: &str) -> bool {
    heading::names_more_than_advertising(text)
        || is_match!(
            "^(stop|(donot|dont)(text|sms|contact)|no(texts?|sms)|(문자|sms)(수신)?거부)$",
            &comparable(text)
        )
}

/// A heading without case, spaces and punctuation.
pub(crate) fn comparable(text: &str) -> String {
    normalize::for_parsing(text)
        .to_lowercase()
        .chars()
        .filter(|c| c.is_alphanumeric())
        .collect()
}

/// Normalizes a value for comparison with a condition.
pub(crate) fn fold(text: &str) -> String {
    on_one_line(&normalize::for_parsing(text)).to_lowercase()
}

/// Replaces each run of white space with one space. A cell can have line breaks, but a form keeps
/// one condition in each line.
pub(crate) fn on_one_line(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
}

#[cfg(test)]
mod tests;
