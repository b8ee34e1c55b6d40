//! Input that was refused, or that is partly ignored. Nothing else would show that a message is
//! missing.

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::base::text::pattern::regex;
use crate::model::recipient::{self, Region};

/// The maximum number of records that are kept. Newer ones replace the oldest.
pub(crate) const KEPT_MAX: usize = 1_000;
const TEXT_CHARS_MAX: usize = 200;

/// The fields under which a job's line or a source's row is reported even though its key has a message.
pub(crate) const ACTION: &str = "action";
pub(crate) const KEY: &str = "dedup_key";

/// The cause of an entry about a return, whose field is [`KEY`].
pub(crate) const RETURNED: &str = "has gone back to a text that may have been sent, but the customer also gets a later one. To tell the customer again, use a new key";

/// The field of an entry about opt-outs that were not stored.
pub(crate) const OPT_OUTS: &str = "opt-outs";
/// The field of an entry about a word in a job's column of consent.
pub(crate) const CONSENT: &str = "Consent";

/// The field and the causes of an entry about the rows that a list has left out.
pub(crate) const ROWS: &str = "some rows";
pub(crate) const LEFT_TO_OTHER_LIST: &str = "were left out because another list has their text for the same number and day, so to send both, use one list with a key column, or other words";
pub(crate) const UNCOVERED: &str =
    "were left to another list that has since cancelled their messages, so upload this list again";
pub(crate) const REWORDED: &str = "were left to another list that has since reworded their messages, so upload this list again, and those customers will get both texts";
pub(crate) const NEEDS_UPDATE: &str =
    "were cancelled by an earlier update, and return only with another update";

/// The cause of the one entry that all empty request bodies share.
pub(crate) const EMPTY_BODY: &str = "the request's body is empty";

/// Input that was not used. Apart from the key, it shows no value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct UnusedInput {
    /// UTC milliseconds.
    pub(crate) at_ms: i64,
    /// Null if the input had no key, or if it can be from a customer who was erased.
    pub(crate) dedup_key: Option<String>,
    /// `API`, `enqueue`, `send`, `suppress import`, `job NAME` or `source NAME`.
    pub(crate) origin: String,
    /// Empty if the cause concerns the whole input.
    pub(crate) field: String,
    pub(crate) cause: String,
    /// See [`recipient::clue`]. It is stored for `erase`, and is in no answer.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    #[schemars(skip)]
    pub(crate) recipient_clue: String,
}

impl UnusedInput {
    /// The cause with its field, such as `recipient: is not a valid phone number`.
    pub(crate) fn explanation(&self) -> String {
        if self.field.is_empty() {
            self.cause.clone()
        } else {
            format!("{}: {}", self.field, self.cause)
        }
    }

    pub(crate) fn new(origin: &str, key: Option<&str>, field: &str, error: &str) -> Self {
        Self {
            at_ms: clock::wall_ms(),
            dedup_key: key.filter(|key| !key.is_empty()).map(shortened),
            origin: origin.to_owned(),
            field: shortened(field),
            cause: without_values(error),
            recipient_clue: String::new(),
        }
    }

    /// Notes whom the input was for, so that erasing another customer leaves its key.
    pub(crate) fn for_recipient(mut self, recipient: &str, region: Region) -> Self {
        self.recipient_clue = recipient::clue(recipient, region);
        self
    }
}

/// The key of the entry about an import of opt-outs. `scope` has its channel and destination. `class`
/// is `None` if the file was refused before it could decide that.
pub(crate) fn import_key(file_name: &str, class: Option<&str>, scope: [&str; 2]) -> String {
    let folded = |part: &str| part.trim().to_lowercase();
    let class = class.map(|class| match folded(class) {
        class if class.is_empty() => "all".to_owned(),
        class => class,
    });
    let scope = scope.map(folded).into_iter();
    let scope = scope.filter(|part| !part.is_empty() && part != "all");

    let parts = ["import".to_owned(), file_name.to_owned()].into_iter();
    shortened(&Vec::from_iter(parts.chain(class).chain(scope)).join(":"))
}

/// The first clause of an error, with any values masked. Errors show values after a colon, in
/// quotes or in brackets.
pub(crate) fn without_values(error: &str) -> String {
    let value = regex!(r#""(?:[^"\\]|\\.)*"|\([^)]*\)|\+?\d[\d -]{5,}\d"#);

    let masked = value.replace_all(error, "\u{2026}");
    let end = [": ", ". ", "; ", ", like "]
        .iter()
        .filter_map(|mark| masked.find(mark))
        .min();
    shortened(&masked[..end.unwrap_or(masked.len())])
}

fn shortened(text: &str) -> String {
    text.chars().take(TEXT_CHARS_MAX).collect()
}
