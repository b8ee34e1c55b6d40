//! Whether two names at one number may be one person's, spelled in two ways.

use std::collections::BTreeSet;

use unicode_normalization::UnicodeNormalization;

use crate::operations::lists::members::spelling_hash;

const TYPOS_MAX: usize = 2;
const LETTERS_PER_TYPO: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::operations::lists) enum Resemblance {
    Unlike,
    /// Also if only one of the names is known.
    Alike,
    Equal,
}

impl Resemblance {
    pub(in crate::operations::lists) fn of(one: Option<&str>, other: Option<&str>) -> Self {
        match one.zip(other) {
            _ if one.map(spelling_hash) == other.map(spelling_hash) => Self::Equal,
            Some((one, other)) if !may_be_respelled(one, other) => Self::Unlike,
            _ => Self::Alike,
        }
    }
}

/// True if one name contains the other, has its letters in another order or in another script, or differs by typos. The
/// family name may have changed ends as well.
pub(super) fn may_be_respelled(one: &str, other: &str) -> bool {
    let is_like_any =
        |one: &str, other: &str| word_orders(one).iter().any(|one| are_letters_alike(one, &letters(other)));
    is_like_any(one, other) || is_like_any(other, one)
}

fn are_letters_alike(one: &str, other: &str) -> bool {
    let sorted = |name: &str| {
        let mut all = Vec::from_iter(name.chars());
        all.sort_unstable();
        all
    };
    let length = one.chars().count().max(other.chars().count());
    one.contains(other)
        || other.contains(one)
        || sorted(one) == sorted(other)
        || scripts(one).is_disjoint(&scripts(other))
        || strsim::osa_distance(one, other) <= typos_allowed(length)
}

/// A name, and a text that may quote it or one of its words.
#[derive(Clone, Copy)]
pub(super) struct Named<'a> {
    pub(super) name: &'a str,
    pub(super) text: &'a str,
}

impl<'a> Named<'a> {
    /// The whole name first, and then its words.
    fn parts(self) -> impl Iterator<Item = &'a str> {
        std::iter::once(self.name).chain(self.name.split_whitespace())
    }

    /// The quoted part of the name, and what `other` has in its place, if the texts are otherwise equal.
    fn counterpart(self, other: &'a str) -> Option<(&'a str, &'a str)> {
        self.parts().flat_map(|part| self.text.match_indices(part)).find_map(|(at, part)| {
            let (before, after) = (&self.text[..at], &self.text[at + part.len()..]);
            Some((part, other.strip_prefix(before)?.strip_suffix(after)?))
        })
    }

    /// `other` without the words that this text has beside the name, so that Tom is not found in "tomorrow".
    fn without_wording(self, other: &str) -> String {
        let is_wording = |word: &&str| !runs(self.name).any(|part| word.contains(part));
        let mut wording = Vec::from_iter(runs(self.text).filter(is_wording));
        let is_extra = |word: &&str| {
            wording.iter().position(|known| known == word).map(|at| wording.swap_remove(at)).is_none()
        };
        runs(other).filter(is_extra).collect()
    }
}

/// Whether `own` may be the customer of a `sent` message, whose stored name is only that of the latest upload. While `has_row`, the
/// stored name is somebody else's, and only another one in the sent text counts.
pub(super) fn may_be_its_customer(own: Named<'_>, sent: Named<'_>, has_row: bool) -> bool {
    if !has_row && may_be_respelled(own.name, sent.name) {
        return true;
    }
    if sent.text.is_empty() {
        return false; // not stored, so it shows no other name
    }
    if let Some((own, had)) = own.counterpart(sent.text) {
        if sent.parts().any(|part| part == had) {
            return !has_row && may_be_respelled(own, had);
        }
        // Each word too, because one beside the name may have been dropped from the text.
        let (quoted, stored) = (words(own), words(sent.name));
        let is_whole_name = quoted.len() > 1 && may_be_respelled(had, sent.name);
        let is_family_name = |word| is_whole_name && quoted.contains(word) && stored.contains(word);
        return may_be_respelled(own, had)
            || words(had).iter().any(|word| !is_family_name(word) && may_be_respelled(own, word));
    }
    // Nothing tells which words of the sent text were the name.
    let template = own.text.replace(own.name, "");
    let is_quoted = |word: &str| sent.text.matches(word).count() > template.matches(word).count();
    let is_renamed = if own.name.split_whitespace().all(|word| own.text.contains(word)) {
        !sent.name.split_whitespace().all(is_quoted)
    } else {
        !sent.name.split_whitespace().any(is_quoted)
    };
    is_renamed && own.parts().any(|part| own.text.contains(part))
        || (is_renamed || !has_row) && may_be_quoted(own.name, &own.without_wording(sent.text))
}

/// Whether a text has a name, perhaps with typos.
fn may_be_quoted(name: &str, text: &str) -> bool {
    let text = Vec::from_iter(text.to_lowercase().nfkd().filter(|letter| letter.is_alphanumeric()));
    word_orders(name).iter().any(|name| {
        let length = name.chars().count();
        let typos = typos_allowed(length);
        let mut parts = ((length - typos).max(1)..=length + typos).flat_map(|size| text.windows(size));
        parts.any(|part| strsim::osa_distance(name, &String::from_iter(part)) <= typos)
    })
}

fn typos_allowed(letters: usize) -> usize {
    TYPOS_MAX.min(letters / LETTERS_PER_TYPO)
}

/// The runs of letters and digits.
fn runs(text: &str) -> impl Iterator<Item = &str> {
    text.split(|letter: char| !letter.is_alphanumeric()).filter(|run| !run.is_empty())
}

/// In lower case, without notes in brackets, and with Hangul syllables taken apart.
fn words(name: &str) -> Vec<String> {
    let name = String::from_iter(name.to_lowercase().nfkd());
    let outside = name.split(['(', ')', '[', ']']).step_by(2);
    let words = outside.flat_map(|part| part.split([' ', ',']));
    words.map(|word| String::from_iter(runs(word))).filter(|word| !word.is_empty()).collect()
}

fn letters(name: &str) -> String {
    words(name).concat()
}

/// A name's letters as written, with its first word last, and with its last word first.
fn word_orders(name: &str) -> BTreeSet<String> {
    let words = words(name);
    let from = |at: usize| words[at..].concat() + &words[..at].concat();
    BTreeSet::from([0, words.len().min(1), words.len().saturating_sub(1)].map(from))
}

/// Once decomposed, an alphabet lies within one range of 256 characters. Chinese characters count as one.
fn scripts(letters: &str) -> BTreeSet<u32> {
    const FIRST_CHINESE: char = '\u{3400}';
    letters.chars().map(|letter| u32::from(letter.min(FIRST_CHINESE)) >> 8).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sent_text_tells_a_name_that_is_no_longer_stored() {
        for (stored, sent, name, text, expected) in [
            ("Tom", "Tomorrow, Jon", "John", "Tomorrow, John", true),
            ("Jon", "Tomorrow, Jon", "John", "Tomorrow, John", false), // both are in the sheet
            ("John", "Tomorrow, Jon", "Tom", "Tomorrow, Tom", false),
            ("김나래", "金民秀님", "김민수", "김민수님", true),
            ("Beatrix Lee", "Hi Jon", "John Lee", "Hi John", true),
            ("Jon Lee", "Hi Jon, room 1", "Ann Lee", "Hi Ann, room 2", false),
            ("Beatrix", "Jon, dear Jon", "Jon Smith", "Jon Smith, dear Jon Smith", true),
            ("Beatrix", "Hi Jon", "John", "Room 2", true),
            ("Beatrix", "Room 1", "John", "Room 2", false),
            ("Beatrix", "Dear Jon: 2 pm", "John", "John: 2 pm", true),
            ("Tom", "Tomorrow, Jon, room 1", "John", "Tomorrow, John, room 2", true),
            ("Jon", "Tomorrow, Jon, room 1", "Tom", "Tomorrow, Tom, room 2", false),
            ("Ann Lee", "Ann Lee, room 1", "Beatrix Lee", "Beatrix Lee, room 2", false),
            ("Ann", "Hi Ann (child)", "Christopher", "Hi Christopher", false),
            ("Beatrix Baker", "Hi Jon Baker tomorrow", "John Baker", "Hi John Baker", true),
            ("Beatrix", "Jon Baker, room 1", "Baker John", "Room 2", true),
        ] {
            let found = may_be_its_customer(Named { name, text }, Named { name: stored, text: sent }, true);
            assert_eq!(found, expected, "{sent} and {text}");
        }
    }

    #[test]
    fn without_a_row_both_the_stored_and_the_sent_name_count() {
        for (stored, sent, name, text, expected) in [
            ("Jon Smith", "Hi Jon", "John", "Hi John", true),
            ("Jon", "Jon Smith, room 1", "John Smith", "John Smith, room 2", true),
            ("Jon", "Room 1", "John", "Room 2", true),
            ("Ann Lee", "Hi Ann Lee", "Beatrix Lee", "Hi Beatrix Lee", false),
            ("Jon", "tomorrow, Jon", "Tom", "tomorrow, Tom", false),
            ("Jon Baker", "Room 1", "Baker, John", "Room 2", true),
            ("Mary Ann Hall", "Room 1", "Hall Marie Ann", "Room 2", true),
            ("민수 김", "Room 1", "김민슈", "Room 2", true),
            ("Anne Lee", "Hi Ann Lee", "Beatrix Lee", "Hi Beatrix Lee", false),
            ("Jon Smith", "Dear Jon: 2 pm", "John", "John: 2 pm", true),
            ("Beatrix", "Beatrix, tomorrow in 1", "Tom", "Tom, tomorrow in 2", false),
            ("Beatrix", "Tom, tomorrow in 1", "Tom", "tomorrow in 2", true),
            ("Beatrix", r#"{"text":"Beatrix, 1"}"#, "Ted", r#"{"text":"Ted, 2"}"#, false),
        ] {
            let found = may_be_its_customer(Named { name, text }, Named { name: stored, text: sent }, false);
            assert_eq!(found, expected, "{sent} and {text}");
        }
    }
}
