//! Whether two names at one number may be one person's, spelled in two ways.

use unicode_normalization::UnicodeNormalization;

const TYPOS_MAX: usize = 2;

/// True if one name contains the other, has its letters in another order or in another script, or differs by a typo. Hangul is
/// compared by the letters within its syllables.
pub(super) fn may_be_respelled(one: &str, other: &str) -> bool {
    let letters = |name: &str| String::from_iter(name.to_lowercase().nfkd().filter(|c| c.is_alphanumeric()));
    let sorted = |name: &str| {
        let mut all = Vec::from_iter(name.chars());
        all.sort_unstable();
        all
    };
    let is_latin = |name: &str| name.contains(|c: char| c.is_ascii_alphabetic());
    let (one, other) = (letters(one), letters(other));
    let length = one.chars().count().max(other.chars().count());
    one.contains(&other)
        || other.contains(&one)
        || sorted(&one) == sorted(&other)
        || is_latin(&one) != is_latin(&other)
        || strsim::osa_distance(&one, &other) <= TYPOS_MAX.min(length / 3)
}
