//! Whether two names at one number may be one person's, spelled in two ways.

use std::collections::BTreeSet;

use unicode_normalization::UnicodeNormalization;

const TYPOS_MAX: usize = 2;
const LETTERS_PER_TYPO: usize = 3;

/// True if one name contains the other, has its letters in another order or in another script, or differs by typos.
pub(super) fn may_be_respelled(one: &str, other: &str) -> bool {
    let sorted = |name: &str| {
        let mut all = Vec::from_iter(name.chars());
        all.sort_unstable();
        all
    };
    let (one, other) = (letters(one), letters(other));
    let length = one.chars().count().max(other.chars().count());
    one.contains(&other)
        || other.contains(&one)
        || sorted(&one) == sorted(&other)
        || scripts(&one).is_disjoint(&scripts(&other))
        || strsim::osa_distance(&one, &other) <= typos_allowed(length)
}

/// Whether a text has a name, perhaps with typos.
pub(super) fn may_be_quoted(name: &str, text: &str) -> bool {
    let name = letters(name);
    let text = Vec::from_iter(text.to_lowercase().nfkd().filter(|letter| letter.is_alphanumeric()));
    let length = name.chars().count();
    let typos = typos_allowed(length);
    let mut parts = ((length - typos).max(1)..=length + typos).flat_map(|size| text.windows(size));
    parts.any(|part| strsim::osa_distance(&name, &String::from_iter(part)) <= typos)
}

fn typos_allowed(letters: usize) -> usize {
    TYPOS_MAX.min(letters / LETTERS_PER_TYPO)
}

/// Without notes in brackets, and with Hangul syllables taken apart.
fn letters(name: &str) -> String {
    let name = String::from_iter(name.to_lowercase().nfkd());
    let outside = name.split(['(', ')', '[', ']']).step_by(2);
    outside.flat_map(str::chars).filter(|letter| letter.is_alphanumeric()).collect()
}

/// Once decomposed, an alphabet lies within one range of 256 characters. Chinese characters count as one.
fn scripts(letters: &str) -> BTreeSet<u32> {
    const FIRST_CHINESE: char = '\u{3400}';
    letters.chars().map(|letter| u32::from(letter.min(FIRST_CHINESE)) >> 8).collect()
}
