//! Applications correct their messages, and the operator sends each correction instead, whatever
//! has become of its original.

use super::Branch;
use super::books::{Fate, Version};

impl Branch {
    /// A backup in between has both versions waiting, so a later restore must not bring the
    /// original back.
    pub fn replace_corrections(&mut self) {
        let mut events = Vec::from_iter(self.books.events().rev().take(Fate::ALL.len()).cloned());
        events.retain(|event| event.fate != Fate::Unverifiable);
        self.dice.shuffle(&mut events);
        let (before_sending, after_sending) = events.split_at(self.dice.usize(1..events.len()));

        for events in [before_sending, after_sending] {
            events
                .iter()
                .for_each(|event| self.insert(event, Version::Correction));
            if self.dice.bool() {
                self.back_up();
            }

            for event in events {
                if self.run(&["release", "--replace", &event.key()]).code != 0 {
                    self.stopped(event, Version::Correction, "refused as a replacement");
                    continue;
                }

                self.stopped(event, Version::Original, "replaced");
                if self
                    .books
                    .delivered(&self.world, &self.fallback, &event.key())
                    > 0
                {
                    self.books.note(vec![format!(
                        "{} was replaced although it had arrived",
                        event.key()
                    )]);
                }
            }
            self.send();
            self.pause();
        }
    }
}
