//! The opt-outs that were just asked for, so that a question which is still open on the page does not
//! lift one that the customer has repeated. Its row cannot show that, because it keeps the time of the
//! first refusal. A restart forgets them, so it outdates every question.

use std::collections::VecDeque;
use std::hash::{BuildHasher, RandomState};
use std::sync::{LazyLock, Mutex, PoisonError};

use crate::model::recipient::{self, Region};

/// A longer request is a file of old refusals.
const REQUEST_MAX: usize = 100;
const KEPT_MAX: usize = 10_000;

/// Hashes of the recipients, oldest first.
static ASKED: Mutex<VecDeque<u64>> = Mutex::new(VecDeque::new());
/// Differs in each process.
static HASHER: LazyLock<RandomState> = LazyLock::new(RandomState::new);

fn hash(recipient: &str, region: Region) -> u64 {
    HASHER.hash_one(recipient::keys(recipient, region).first())
}

pub(super) fn note(recipients: &[String], region: Region) {
    if recipients.len() > REQUEST_MAX {
        return;
    }

    let mut asked = ASKED.lock().unwrap_or_else(PoisonError::into_inner);
    asked.extend(recipients.iter().map(|one| hash(one, region)));
    let surplus = asked.len().saturating_sub(KEPT_MAX);
    asked.drain(..surplus);
}

/// A value that changes with each request for this recipient, and with each restart.
pub(super) fn stamp(recipient: &str, region: Region) -> u64 {
    let wanted = hash(recipient, region);
    let asked = ASKED.lock().unwrap_or_else(PoisonError::into_inner);
    HASHER.hash_one(asked.iter().filter(|one| **one == wanted).count())
}
