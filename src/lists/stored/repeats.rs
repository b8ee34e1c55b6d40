//! The rows without appointments that a batch has left to other batches.

use std::collections::BTreeSet;

use crate::lists::options::key::RowKey;
use crate::model::mark::Digest;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::repeats;

/// Rows that are left to another batch, each with the digest of that batch's name.
#[derive(Default)]
pub(crate) struct Repeats {
    /// Those from earlier uploads that no batch has freed.
    pub(crate) stored: BTreeSet<(RowKey, Digest)>,
    /// The digests of the texts with which each was left out. `None` is one that is not known.
    texts: BTreeSet<(RowKey, Digest, Option<Digest>)>,
    /// Those that this upload adds.
    pub(crate) new: Vec<Repeat>,
    /// The numbers of the rows that stay left out although their text has changed.
    pub(crate) reworded: BTreeSet<u32>,
    /// This upload frees one.
    pub(crate) has_freed: bool,
}

pub(crate) struct Repeat {
    pub(crate) key: RowKey,
    pub(crate) list: Digest,
    /// The digest of the row's own text.
    pub(crate) text: Digest,
    pub(crate) due_ms: i64,
}

impl Repeats {
    pub(crate) fn read(operator: &Operator, batch_key: &str) -> Result<Self, Refusal> {
        let mut found = Self::default();
        repeats::visit(&*operator.read()?, batch_key, |key, list, text| {
            if let Some(key) = RowKey::parse(key) {
                found.stored.insert((key, list));
                found.texts.insert((key, list, text));
            }
        })?;
        Ok(found)
    }

    /// Whether the row is known to have had other texts when it was left to this batch.
    pub(crate) fn had_other_text(&self, key: RowKey, list: Digest, text: Digest) -> bool {
        [None, Some(text)]
            .iter()
            .all(|text| !self.texts.contains(&(key, list, *text)))
    }

    /// The batches to which earlier uploads have left this row.
    pub(crate) fn lists_of(&self, key: RowKey) -> impl Iterator<Item = Digest> {
        let lists = self.stored.range((key, Digest::MIN)..=(key, Digest::MAX));
        lists.map(|(_, list)| *list)
    }
}
