//! Consumes a topic into the outbox: verifies the group, stores a batch, parks its invalid records,
//! and only then commits.
//!
//! Transient failures and rebalances have the same remedy. The batch is dropped, the partitions
//! pause, and consuming resumes at the committed offsets. The outbox deduplicates what it has
//! already stored.
//!
//! A new partition is found within about a minute, and is read from its beginning.
//!
//! # Invariants
//!
//! - An offset is committed only after each record before it is stored or parked.
//! - A batch is stored only in the outbox to which the group is bound (`offsets.rs`).
//! - After a pause or a silence, a partition is compared with its anchor (`anchor.rs`) before its
//!   next records are stored.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use onceward_bridge::body::{BYTES_MAX, MESSAGES_MAX};
use onceward_bridge::receiver::{Identity, IdentityCache, Receiver};
use rdkafka::Message;
use rdkafka::message::OwnedMessage;

use crate::anchor::{Anchor, Anchors};
use crate::error::{Error, OutageLog, RETRY_INTERVAL, Result, cannot};
use crate::group::{Group, POLL_TIMEOUT, Polled};
use crate::offsets::{self, Binding, CHOOSE_AGAIN, Offsets};
use crate::park::Parker;
use crate::record;
use crate::settings::{ConsumeSettings, Settings};

/// A partition that was silent for longer than this is checked again. No broker recovers from a
/// power cut this fast. During a longer silence, one may have done so without an error reaching
/// this member.
const SILENCE_MAX: Duration = Duration::from_secs(3);

/// Consumes the topic until `stop` is set or a fatal error occurs.
pub fn run(settings: &Settings, consume: &ConsumeSettings, stop: &AtomicBool) -> Result<()> {
    let mut member = Member {
        topic: &consume.topic,
        group: Group::new(&settings.kafka, consume)?,
        receiver: consume.receiver(&settings.socket),
        identity: IdentityCache::default(),
        parker: Parker::new(&settings.kafka, consume.parked_topic()),
        owned: Vec::new(),
        partition_count: 0,
        anchors: Anchors::new(),
        committed: Offsets::new(),
        last_heard: BTreeMap::new(),
        last_polled: Instant::now(),
        state: State::Idle,
        outage: OutageLog::new(&consume.topic),
    };

    // A misconfigured member stops here, before it causes a rebalance.
    if let Err(error) = member.starting_offsets() {
        member.pause(error)?;
    }

    eprintln!("{}: joining the group {}", consume.topic, consume.group);
    member.group.join()?;

    while !stop.load(Ordering::Relaxed) {
        if let Err(error) = member.step() {
            member.pause(error)?;
        }
    }
    Ok(())
}

/// This process as a member of the consumer group.
struct Member<'a> {
    topic: &'a str,
    group: Group,
    receiver: Receiver,
    identity: IdentityCache,
    parker: Parker,
    /// The partitions that are assigned to this member.
    owned: Vec<i32>,
    partition_count: i32,
    /// The last record that this member, or one before it, has consumed in each partition.
    anchors: Anchors,
    /// Where each owned partition continues.
    committed: Offsets,
    /// When each owned partition was last known not to have been rewritten.
    last_heard: BTreeMap<i32, Instant>,
    last_polled: Instant,
    state: State,
    outage: OutageLog,
}

enum State {
    /// Waits for an assignment.
    Idle,
    Paused {
        until: Instant,
    },
    Fetching {
        since: Instant,
    },
}

#[derive(Default)]
struct Batch {
    records: Vec<OwnedMessage>,
    bytes: usize,
    /// The offsets to commit once the records are stored.
    next: Offsets,
    /// The error that ended the batch early. The records before it are still stored.
    failure: Option<Error>,
}

impl Member<'_> {
    fn step(&mut self) -> Result<()> {
        let mut batch = self.next_batch()?;
        let previous_poll = std::mem::replace(&mut self.last_polled, Instant::now());
        let has_stalled = previous_poll.elapsed() > SILENCE_MAX;

        match self.state {
            // Records that were fetched during the stall may be from both sides of a power cut.
            State::Fetching { .. } if has_stalled => {
                self.state = State::Paused {
                    until: Instant::now(),
                };
                self.group.pause()
            }
            State::Fetching { since } => {
                batch
                    .next
                    .retain(|partition, next| self.committed.get(partition) != Some(next));
                if !batch.next.is_empty() {
                    self.deliver(&batch)?;
                } else if since.elapsed() > RETRY_INTERVAL {
                    // An idle topic has no delivery that would end the outage.
                    self.outage.succeeded();
                }

                match batch.failure {
                    Some(failure) => Err(failure),
                    None => Ok(()),
                }
            }
            State::Paused { until } if until <= Instant::now() => self.resume(),
            State::Paused { .. } | State::Idle => Ok(()),
        }
    }

    /// Stores or parks the records of a batch, and commits its offsets.
    fn deliver(&mut self, batch: &Batch) -> Result<()> {
        // Checked for each batch, because a commit would conceal that the offsets were deleted
        // along with the topic.
        let commits = self.group.commits(self.partition_count)?;
        let binding = commits.verify(&self.identity()?)?;
        self.check_silent_partitions(batch, &binding)?;

        let parsed: Vec<_> = batch.records.iter().map(record::parse).collect();
        let rejections = self
            .receiver
            .store(&parsed)
            .map_err(cannot("use the outbox"))?;
        for (record, rejection) in batch.records.iter().zip(rejections) {
            if let Some(reason) = rejection {
                self.parker.park(record, &reason)?;
            }
        }

        for record in &batch.records {
            self.anchors.insert(record.partition(), Anchor::of(record));
        }
        self.group.commit(&batch.next, &binding, &self.anchors)?;
        self.committed.extend(&batch.next);
        for &partition in batch.next.keys() {
            self.last_heard.insert(partition, self.last_polled);
        }

        self.parker.forget_before(&batch.next);
        self.outage.succeeded();
        Ok(())
    }

    /// Checks the anchors of the batch's partitions that were silent for longer than `SILENCE_MAX`.
    fn check_silent_partitions(&self, batch: &Batch, binding: &Binding) -> Result<()> {
        let mut silent = self.committed.clone();
        silent.retain(|partition, _| {
            let is_recent = self
                .last_heard
                .get(partition)
                .is_some_and(|heard| heard.elapsed() <= SILENCE_MAX);
            batch.next.contains_key(partition) && !is_recent
        });
        self.check_anchors(&silent, binding)
    }

    /// If one of these partitions was rewritten, records that in the group's offsets and fails.
    fn check_anchors(&self, committed: &Offsets, binding: &Binding) -> Result<()> {
        let rewritten = self.group.rewritten(committed, &self.anchors)?;
        let Some(first) = rewritten.first() else {
            return Ok(());
        };

        let offsets = rewritten
            .iter()
            .map(|partition| (*partition, committed[partition]))
            .collect();
        let marked = Binding {
            truncated: true,
            ..binding.clone()
        };
        self.group.commit(&offsets, &marked, &self.anchors)?;
        Err(offsets::rewritten(*first))
    }

    /// Waits briefly for a record, and adds those that have already arrived.
    fn next_batch(&mut self) -> Result<Batch> {
        let mut batch = Batch::default();
        while batch.records.len() < MESSAGES_MAX.into() && batch.bytes < BYTES_MAX {
            let timeout = if batch.next.is_empty() {
                POLL_TIMEOUT
            } else {
                Duration::ZERO
            };

            match self.group.poll(timeout)? {
                Polled::Nothing => break,
                Polled::Record(record) => {
                    batch.next.insert(record.partition(), record.offset() + 1);
                    batch.bytes += record.payload().map_or(0, <[u8]>::len);
                    batch.records.push(record);
                }
                // An offset before a transaction marker would be out of range once retention
                // deletes the marker.
                Polled::End { partition, offset } => {
                    batch.next.insert(partition, offset);
                }
                Polled::Unreadable(cause) => {
                    batch.failure = Some(Error::Transient(format!(
                        "cannot read a record batch in one of the partitions {:?}: {cause}. If this continues, skip the batch in the partition \
                         whose lag is not decreasing, as docs/developers/brokers.md describes",
                        self.owned
                    )));
                    break;
                }
                Polled::OutOfRange => return Err(self.out_of_range()),
                Polled::Assigned(partitions) => {
                    eprintln!("{}: assigned partitions {partitions:?}", self.topic);
                    self.owned = partitions;
                    self.state = State::Paused {
                        until: Instant::now(),
                    };
                    return Ok(Batch::default());
                }
                Polled::Revoked => {
                    self.state = State::Idle;
                    return Ok(Batch::default());
                }
            }
        }
        Ok(batch)
    }

    /// The error for an offset that is out of range. librdkafka does not name the partition, so
    /// this looks for it, which also records a truncation.
    fn out_of_range(&mut self) -> Error {
        match self.starting_offsets() {
            Err(fatal @ Error::Fatal(_)) => fatal,
            Ok(_) | Err(Error::Transient(_)) => Error::Fatal(format!(
                "an offset was out of range: records were deleted before they were consumed, or the topic was truncated or re-created. \
                 {CHOOSE_AGAIN}. If that changes no offset, the topic has grown past the gap: compare it with the result topic to find missed records"
            )),
        }
    }

    /// Pauses after a transient error, and returns a fatal one.
    fn pause(&mut self, error: Error) -> Result<()> {
        let Error::Transient(cause) = error else {
            return Err(error);
        };

        self.outage.failed(cause);
        self.identity.clear();

        if matches!(self.state, State::Idle) {
            return Ok(());
        }
        self.state = State::Paused {
            until: Instant::now() + RETRY_INTERVAL,
        };
        self.group.pause()
    }

    fn resume(&mut self) -> Result<()> {
        let began = Instant::now();
        self.committed = self.starting_offsets()?;
        self.last_heard = self
            .committed
            .keys()
            .map(|partition| (*partition, began))
            .collect();

        self.group.fetch_from(&self.committed)?;
        self.last_polled = Instant::now();
        self.state = State::Fetching {
            since: Instant::now(),
        };
        Ok(())
    }

    /// Verifies the group, and returns where the owned partitions continue.
    fn starting_offsets(&mut self) -> Result<Offsets> {
        let identity = self.identity()?;

        // A broker's metadata can be older than the assignment.
        let assigned_count = self.owned.iter().max().map_or(0, |last| last + 1);
        self.partition_count = self.group.partition_count()?.max(assigned_count);

        let commits = self.group.commits(self.partition_count)?;
        let binding = commits.verify(&identity)?;

        let mut ranges = Vec::new();
        for &partition in &self.owned {
            ranges.push((partition, self.group.available(partition)?));
        }

        let truncated: Offsets = ranges
            .iter()
            .filter_map(|(partition, range)| {
                Some((*partition, commits.beyond_end(*partition, range)?))
            })
            .collect();
        if !truncated.is_empty() {
            let marked = Binding {
                truncated: true,
                ..binding.clone()
            };
            self.group.commit(&truncated, &marked, &Anchors::new())?;
        }

        let mut offsets = Offsets::new();
        for (partition, range) in &ranges {
            offsets.insert(*partition, commits.resume_at(*partition, range)?);
        }

        self.anchors = commits.anchors();
        self.check_anchors(&offsets, &binding)?;
        Ok(offsets)
    }

    fn identity(&mut self) -> Result<Identity> {
        self.identity
            .get(&mut self.receiver)
            .map_err(cannot("use the outbox"))
    }
}
