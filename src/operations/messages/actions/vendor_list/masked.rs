//! Finds the messages that a masked number, such as `010-****-0001`, could stand for.

use std::collections::HashMap;

use crate::base::text::pattern::is_match;
use crate::store::inbox::results::vendor_list::Unsettled;

/// Only the last digits are compared, because the first ones depend on the number's spelling.
const DIGITS: usize = 8;

/// For each shape of a mask, such as `****0000`: the messages by their numbers under that mask.
#[derive(Default)]
pub(super) struct Masked(HashMap<String, HashMap<String, Vec<usize>>>);

impl Masked {
    /// Indexes into `messages`. Empty unless the text is a masked number.
    pub(super) fn matching(&mut self, text: &str, messages: &[Unsettled]) -> Vec<usize> {
        if !text.contains('*') || !is_match!(r"^\+?\d[\d*() .-]+$", text) {
            return Vec::new();
        }
        let Some(wanted) = last_digits(text) else {
            return Vec::new();
        };

        let shape = wanted.replace(|one: char| one.is_ascii_digit(), "0");
        let by_number = self
            .0
            .entry(shape)
            .or_insert_with_key(|shape| under_mask(shape, messages));
        by_number.get(&wanted).cloned().unwrap_or_default()
    }
}

fn under_mask(shape: &str, messages: &[Unsettled]) -> HashMap<String, Vec<usize>> {
    let mut by_number = HashMap::<_, Vec<_>>::new();
    for (index, message) in messages.iter().enumerate() {
        let Some(digits) = last_digits(&message.recipient) else {
            continue;
        };

        let mask = |(digit, mark)| if mark == '*' { '*' } else { digit };
        let masked: String = digits.chars().zip(shape.chars()).map(mask).collect();
        by_number.entry(masked).or_default().push(index);
    }
    by_number
}

/// A masked digit counts as one. `None` if there are too few.
fn last_digits(text: &str) -> Option<String> {
    let digits = text.replace(|one: char| !one.is_ascii_digit() && one != '*', "");
    let start = digits.len().checked_sub(DIGITS)?;
    Some(digits[start..].to_owned())
}
