//! The kinds and a few ids of the messages that an alert counts. Applications choose both, so those
//! that could be personal are left out.

use std::fmt;

use crate::base::text::identifier;

const KINDS_MAX: usize = 8;
const IDS_MAX: usize = 3;
const UUID_DIGITS: usize = 32;

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Examples {
    kinds: Vec<String>,
    has_other_kinds: bool,
    ids: Vec<String>,
}

impl Examples {
    /// Records a message's kind, and its id unless that could be personal.
    pub(crate) fn add(&mut self, kind: &str, id: &str, key: &str) {
        self.add_kind(kind);

        if may_show(id, key) {
            self.add_id(id);
        }
    }

    /// The first of the recorded ids.
    pub(crate) fn first_id(&self) -> Option<&str> {
        self.ids.first().map(String::as_str)
    }

    /// The kinds that may be shown, and whether there are others.
    pub(crate) fn kinds(&self) -> (&[String], bool) {
        (&self.kinds, self.has_other_kinds)
    }

    /// The same kinds, without the ids.
    pub(crate) fn without_ids(&self) -> Self {
        Self {
            ids: Vec::new(),
            ..self.clone()
        }
    }

    fn add_kind(&mut self, kind: &str) {
        if self.kinds.iter().any(|known| known == kind) {
            return;
        }

        if self.kinds.len() < KINDS_MAX && !kind.is_empty() && identifier::is_plain(kind) {
            self.kinds.push(kind.to_owned());
        } else {
            self.has_other_kinds = true;
        }
    }

    fn add_id(&mut self, id: &str) {
        if self.ids.len() < IDS_MAX && self.ids.iter().all(|known| known != id) {
            self.ids.push(id.to_owned());
        }
    }
}

/// Whether an alert may contain this message id. A key often names the customer, and so would an id
/// that is derived from it.
pub(crate) fn may_show(id: &str, key: &str) -> bool {
    let is_from_key = key.contains(id) || id.contains(key);
    let looks_harmless = identifier::is_plain(id) || is_hex(id, UUID_DIGITS);
    is_generated(id) || (looks_harmless && !is_from_key)
}

/// Whether the agent generated an id: `ow-`, a digit or a letter for its role, and 26 hexadecimal
/// digits.
fn is_generated(id: &str) -> bool {
    id.strip_prefix("ow-")
        .and_then(|rest| rest.get(1..))
        .is_some_and(|digits| is_hex(digits, 26))
}

/// Whether a text has this many hexadecimal digits. One must be a letter, which rules out a phone
/// number.
fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits
        && text.bytes().all(|byte| byte.is_ascii_hexdigit())
        && text.bytes().any(|byte| byte.is_ascii_alphabetic())
}

/// Formats the examples as sentences, each with a leading space.
impl fmt::Display for Examples {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.kinds.is_empty() {
            let others = if self.has_other_kinds {
                " and others"
            } else {
                ""
            };
            write!(formatter, " Kinds: {}{others}.", self.kinds.join(", "))?;
        }

        if !self.ids.is_empty() {
            write!(formatter, " Ids: {}.", self.ids.join(", "))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_that_could_be_personal_or_markup_is_shown() {
        let generated = "ow-1a2aadd4e5d5c629c61b8d928ef";
        let mut examples = Examples::default();
        for (kind, id, key) in [
            ("010-1234-5678", "ow-01012345678", "a"),
            ("<!channel>", "kim-minsu", "VISIT:kim-minsu"),
            ("Dear Kim", "2027010514300001012345678", "a"),
            ("ORDER", "a01012345678b20270105143000", "x"),
            ("ORDER", generated, "a"),
            ("ORDER", "order-7", "ORDER:7"),
        ] {
            examples.add(kind, id, key);
        }
        assert_eq!(
            examples.to_string(),
            format!(" Kinds: ORDER and others. Ids: {generated}, order-7.")
        );
    }
}
