//! Each waiting row keeps a short digest of the cells that may be its status.

use std::collections::{BTreeMap, BTreeSet};

use ring::hmac;

use crate::model::mark;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::lists::sheet_rows;
use crate::store::outbox::batches::Definition;

type Digest = [u8; 3];

/// The digests of a column's heading and of a row's value in it.
type Status = [Digest; 2];

pub(crate) fn digest(secret: &hmac::Key, text: &str) -> Digest {
    *mark::name_digest(secret, text)
        .get()
        .to_le_bytes()
        .first_chunk()
        .expect("it has 8 bytes")
}

pub(crate) fn parse(stored: &[u8]) -> &[Status] {
    stored.as_chunks().0.as_chunks().0
}

/// The values with which a batch's rows were queued.
pub(crate) struct SeenValues {
    pub(crate) secret: hmac::Key,
    by_heading: BTreeMap<Digest, BTreeSet<Digest>>,
}

impl SeenValues {
    pub(crate) fn read(operator: &Operator, batch: &Definition) -> Result<Self, Refusal> {
        let mut by_heading = BTreeMap::<_, BTreeSet<_>>::new();
        sheet_rows::visit_statuses(&*operator.read()?, &batch.key(), |_, stored| {
            for [heading, value] in parse(stored) {
                by_heading.entry(*heading).or_default().insert(*value);
            }
        })?;
        Ok(Self {
            secret: batch.digest_key(),
            by_heading,
        })
    }

    pub(crate) fn count(&self, heading: &str) -> usize {
        self.by_heading
            .get(&digest(&self.secret, heading))
            .map_or(0, BTreeSet::len)
    }

    pub(crate) fn has(&self, heading: &str, value: &str) -> bool {
        self.by_heading
            .get(&digest(&self.secret, heading))
            .is_some_and(|values| values.contains(&digest(&self.secret, value)))
    }
}
