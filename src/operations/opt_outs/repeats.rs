//! The opt-outs that were just asked for, so that a question which is still open on the page does not
//! lift one that the customer has repeated. Its row cannot show that, because it keeps the time of the
//! first refusal.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::{Mutex, PoisonError};

use crate::model::recipient::{self, Region};

/// A longer request is a file of old refusals.
const REQUEST_MAX: usize = 100;
const KEPT_MAX: usize = 10_000;

/// Hashes of the recipients, oldest first.
static ASKED: Mutex<VecDeque<u64>> = Mutex::new(VecDeque::new());

fn hash(recipient: &str, region: Region) -> u64 {
    let mut hasher = DefaultHasher::new();
    recipient::keys(recipient, region).first().hash(&mut hasher);
    hasher.finish()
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

pub(super) fn count(recipient: &str, region: Region) -> usize {
    let wanted = hash(recipient, region);
    let asked = ASKED.lock().unwrap_or_else(PoisonError::into_inner);
    asked.iter().filter(|one| **one == wanted).count()
}
