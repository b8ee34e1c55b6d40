//! The messages whose request and response a running `check --reveal` wants to see.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::base::clock;
use crate::base::current::SharedCell;
use crate::model::message::Message;
use crate::model::transcript::{Transcript, TranscriptSlot};
use crate::policy::route::CHECK_KIND;

/// After this long, the command has ended without taking its transcript.
const ABANDONED_AFTER: Duration = Duration::from_secs(3_600);

/// The slots by `dedup_key`, which is known before the message can be claimed.
#[derive(Clone, Default)]
pub(crate) struct Transcripts(SharedCell<HashMap<String, (Instant, TranscriptSlot)>>);

impl Transcripts {
    /// Asks for the transcript of a test message that is about to be queued.
    pub(crate) fn expect(&self, key: &str) {
        let now = clock::mono();
        let mut slots = self.0.lock();

        slots.retain(|_, (since, _)| now < *since + ABANDONED_AFTER);
        slots.insert(key.to_owned(), (now, TranscriptSlot::default()));
    }

    /// The slot of a message, if somebody waits for its transcript.
    pub(crate) fn slot(&self, message: &Message) -> Option<TranscriptSlot> {
        if message.kind != CHECK_KIND {
            return None;
        }

        let slots = self.0.lock();
        slots.get(&message.dedup_key).map(|(_, slot)| slot.clone())
    }

    /// Returns a transcript, and forgets it.
    pub(crate) fn take(&self, key: &str) -> Option<Transcript> {
        let (_, slot) = self.0.lock().remove(key)?;
        slot.take()
    }
}
