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
    /// Those that this upload adds, with their send times.
    pub(crate) new: Vec<(RowKey, Digest, i64)>,
    /// This upload frees one.
    pub(crate) has_freed: bool,
}

impl Repeats {
    pub(crate) fn read(operator: &Operator, batch_key: &str) -> Result<Self, Refusal> {
        let mut found = Self::default();
        repeats::visit(&*operator.read()?, batch_key, |key, list| {
            found.stored.extend(RowKey::parse(key).zip(Some(list)));
        })?;
        Ok(found)
    }

    /// The batch to which an earlier upload has left this row.
    pub(crate) fn list_of(&self, key: RowKey) -> Option<Digest> {
        let mut lists = self.stored.range((key, Digest::MIN)..=(key, Digest::MAX));
        lists.next().map(|(_, list)| *list)
    }
}
