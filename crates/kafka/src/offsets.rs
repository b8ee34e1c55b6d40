//! Decides from a group's committed offsets where each partition continues, or why it must not.
//!
//! Every offset carries a [`Binding`] as its metadata, so all members see the same state and need
//! no files.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use onceward_bridge::receiver::Identity;
use serde::{Deserialize, Serialize};

use crate::anchor::{Anchor, Anchors};
use crate::error::{Error, Result};

/// The next offset to consume, by partition.
pub type Offsets = BTreeMap<i32, i64>;

/// The remedy for a missing or out-of-range offset.
pub const CHOOSE_AGAIN: &str = "Stop the group's consumers, and choose where to continue with `onceward-kafka adopt --from earliest` or `--from latest`";

/// The error for a partition whose [`Anchor`] is contradicted.
pub fn rewritten(partition: i32) -> Error {
    Error::Fatal(format!(
        "partition {partition} now has another record, or none, at an offset that was already consumed. The topic was truncated or re-created, \
         for example after a power cut at a broker. Continuing would skip records. {CHOOSE_AGAIN}"
    ))
}

/// The metadata of a committed offset. Brokers store it, so later releases must be able to read
/// this format.
#[derive(Clone, Serialize, Deserialize)]
pub struct Binding {
    /// The id of the only outbox that the group may feed.
    pub outbox: String,
    /// All partitions below this number have had an offset. This distinguishes a new partition from
    /// a lost offset.
    pub partitions: i32,
    /// Whether the partition has lost records before this offset. New records may have brought the
    /// offset back into range, but continuing there would skip them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub truncated: bool,
    /// The last record before this offset. `None` if there was none, or if a release before 0.6.0
    /// has committed the offset.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub last: Option<Anchor>,
}

/// The committed offset of one partition.
pub struct Commit {
    pub offset: i64,
    /// `None` if another program committed the offset.
    pub binding: Option<Binding>,
}

/// The committed offsets of a group, by partition.
pub struct Commits(pub BTreeMap<i32, Commit>);

impl Commits {
    /// Checks that the group may feed `outbox` and has lost no offset. Returns the binding for the
    /// next commit.
    pub fn verify(&self, outbox: &Identity) -> Result<Binding> {
        if self.0.is_empty() {
            return Err(Error::Fatal(
                "the group has no offsets for this topic: the group is new, its offsets have expired, or the topic was re-created. \
                 Choose where to start with `onceward-kafka init --from earliest` or `--from latest`"
                    .into(),
            ));
        }

        for (&partition, commit) in &self.0 {
            commit.verify(partition, outbox)?;
        }

        let first_gap = (0..i32::MAX)
            .find(|partition| !self.0.contains_key(partition))
            .unwrap_or(i32::MAX);
        self.next_offset(first_gap)?; // fails unless that partition is new

        Ok(Binding {
            outbox: outbox.id.clone(),
            partitions: first_gap,
            truncated: false,
            last: None,
        })
    }

    /// Where `partition` continues, given the offsets at which the broker can serve it.
    pub fn resume_at(&self, partition: i32, available: &RangeInclusive<i64>) -> Result<i64> {
        let offset = self.next_offset(partition)?;

        let is_truncated = self
            .0
            .get(&partition)
            .and_then(|commit| commit.binding.as_ref())
            .is_some_and(|binding| binding.truncated);
        if is_truncated {
            return Err(Error::Fatal(format!(
                "offset {offset} of partition {partition} was out of range or reused, because the topic was truncated or re-created. {CHOOSE_AGAIN}"
            )));
        }
        if available.contains(&offset) {
            return Ok(offset);
        }

        let first = *available.start();
        let end = *available.end();
        let cause = if offset < first {
            format!(
                "up to {} records were deleted before they were consumed",
                first - offset
            )
        } else {
            "the topic was truncated or re-created".to_owned()
        };
        Err(Error::Fatal(format!(
            "offset {offset} of partition {partition} is out of range ({first} to {end}): {cause}. {CHOOSE_AGAIN}"
        )))
    }

    /// The committed offset of `partition`, if it is beyond the end.
    pub fn beyond_end(&self, partition: i32, available: &RangeInclusive<i64>) -> Option<i64> {
        self.0
            .get(&partition)
            .map(|commit| commit.offset)
            .filter(|offset| offset > available.end())
    }

    pub fn anchors(&self) -> Anchors {
        self.0
            .iter()
            .filter_map(|(partition, commit)| Some((*partition, commit.binding.as_ref()?.last?)))
            .collect()
    }

    /// The highest partition count in any binding.
    pub fn known_partitions(&self) -> Option<i32> {
        self.0
            .values()
            .filter_map(|commit| Some(commit.binding.as_ref()?.partitions))
            .max()
    }

    /// The committed offset of `partition`. A partition that was added later has only records from
    /// after the group's start, so it is read from its beginning.
    fn next_offset(&self, partition: i32) -> Result<i64> {
        if let Some(commit) = self.0.get(&partition) {
            return Ok(commit.offset);
        }

        let is_new = self
            .known_partitions()
            .is_some_and(|known| partition >= known);
        if is_new {
            return Ok(0);
        }

        Err(Error::Fatal(format!(
            "the group's offset for partition {partition} is missing. {CHOOSE_AGAIN}"
        )))
    }
}

impl Commit {
    fn verify(&self, partition: i32, outbox: &Identity) -> Result<()> {
        match &self.binding {
            Some(binding) if binding.outbox == outbox.id => Ok(()),
            Some(binding) => Err(Error::Fatal(format!(
                "the group feeds the outbox {:?}, but this one is {:?}. All members must feed the same outbox, or messages could be \
                 sent twice. {}. If this outbox replaces the previous one, stop the group's consumers and run `onceward-kafka adopt`",
                binding.outbox, outbox.id, outbox.changes_when
            ))),
            None => Err(Error::Fatal(format!(
                "another program committed the group's offset for partition {partition}. If it uses the same group, records may have \
                 been skipped. To accept the current offsets, stop the group's consumers and run `onceward-kafka adopt`"
            ))),
        }
    }
}
