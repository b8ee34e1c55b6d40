//! Waits briefly for the relays, so that an action finds what an application has just committed.
//!
//! Every wait ends after about three seconds. The action then answers from what the inbox has.

use std::collections::HashSet;
use std::time::{Duration, Instant};

use crate::base::clock;
use crate::engine::dispatcher::RequestProgress;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::{self, SourceState};
use crate::store::outbox::OWN;
use crate::store::outbox::follow::files;
use crate::store::outbox::sqlite::waiting;

const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Counting polls instead of time gives the relays longer on an overloaded machine.
const POLLS_MAX: u32 = 300;

/// The rows that an action has waited for in vain, by source and name. It waits for each only once.
#[derive(Default)]
pub(super) struct Stuck(HashSet<(String, String)>);

impl Operator {
    /// Removes and returns the ids and keys that the inbox does not have.
    pub(super) fn take_missing(
        &self,
        names: &mut Vec<String>,
        source: Option<&str>,
    ) -> Result<Vec<String>, Refusal> {
        let reader = self.read()?;
        let mut missing = Vec::new();
        for name in std::mem::take(names) {
            if inbox::named(&reader, &name, source)?.is_empty() {
                missing.push(name);
            } else {
                names.push(name);
            }
        }
        Ok(missing)
    }

    /// Waits for those of the named messages that are still in an outbox file or a followed table.
    /// Passes each name to `act` as soon as the inbox has it, because its message could be sent during
    /// the wait for the others. Returns the remaining names.
    pub(super) fn act_once_ingested(
        &self,
        names: Vec<String>,
        source: Option<&str>,
        mut act: impl FnMut(&[String]) -> Result<(), Refusal>,
    ) -> Result<Vec<String>, Refusal> {
        let mut stuck = Stuck::default();
        let missing = self.await_outboxes(names, source, &mut stuck, &mut act)?;
        if missing.is_empty() || !self.await_followed_tables(source)? {
            return Ok(missing);
        }
        self.await_outboxes(missing, source, &mut stuck, act)
    }

    /// Like [`Self::act_once_ingested`], without a wait for the followed tables.
    pub(super) fn await_outboxes(
        &self,
        mut names: Vec<String>,
        source: Option<&str>,
        stuck: &mut Stuck,
        mut act: impl FnMut(&[String]) -> Result<(), Refusal>,
    ) -> Result<Vec<String>, Refusal> {
        let missing = self.take_missing(&mut names.clone(), source)?;

        let mut expected = HashSet::new();
        if !missing.is_empty() {
            for file in self.served_files(source)? {
                self.running()?.requests.wake(&file.name);
                // The action itself reports a file that cannot be read.
                for name in waiting::among(file.path.as_ref(), &missing).unwrap_or_default() {
                    // A row that arrives is never missing again, so it can be noted in advance.
                    if stuck.0.insert((file.name.clone(), name.clone())) {
                        expected.insert(name);
                    }
                }
            }
        }

        wait_briefly(|| {
            let mut arrived = std::mem::take(&mut names);
            names = self.take_missing(&mut arrived, source)?;
            if !arrived.is_empty() {
                act(&arrived)?;
            }
            Ok(!names.iter().any(|name| expected.contains(name)))
        })?;
        Ok(names)
    }

    /// Waits until the new rows of the followed tables are in their mirrors, where a search finds
    /// them. Returns false if there is no such table to wait for.
    pub(super) fn await_followed_tables(&self, source: Option<&str>) -> Result<bool, Refusal> {
        let mut followed = self.served_files(source)?;
        followed.retain(|file| files::is_mirror(file.path.as_ref()) && !self.is_unreadable(file));

        self.await_rounds(&followed)?;
        Ok(!followed.is_empty())
    }

    /// Waits until the outbox files have no row to ingest. Fails only for `outbox.db`, so that no
    /// application can keep an operator from acting.
    pub(super) fn await_backlogs(&self) -> Result<(), Refusal> {
        self.await_followed_tables(None)?;

        let mut files = self.served_files(None)?;
        wait_briefly(|| {
            let reader = self.read()?;
            files.retain(|file| {
                let is_ingested = |key: &str| inbox::has_key(&reader, &file.name, key);
                !self.is_unreadable(file)
                    && matches!(
                        waiting::count(file.path.as_ref(), is_ingested),
                        Ok((1.., _))
                    )
            });
            Ok(files.is_empty())
        })?;

        if files.iter().any(|file| file.name == OWN) {
            return Err(Refusal::try_again(
                "new messages are still being queued, and may have the same texts. Try again in a moment",
            ));
        }
        Ok(())
    }

    /// Waits until the relay has applied the cancellations and new times that its source has now.
    pub(crate) fn await_requests(&self, source: &str) -> Result<(), Refusal> {
        self.await_rounds(&self.served_files(Some(source))?)
    }

    /// The followed sources that have a relay, or only the one with this name.
    pub(super) fn followed_names(&self, source: Option<&str>) -> Result<Vec<String>, Refusal> {
        let mut followed = self.served_files(source)?;
        followed.retain(|file| files::is_mirror(file.path.as_ref()));
        Ok(followed.into_iter().map(|file| file.name).collect())
    }

    pub(super) fn has_read_since(&self, source: &str, since: Instant) -> Result<bool, Refusal> {
        let progress = self.running()?.requests.progress(source);
        Ok(matches!(progress, Some(RequestProgress::Read { mono, .. }) if mono >= since))
    }

    fn is_unreadable(&self, source: &SourceState) -> bool {
        self.running().is_ok_and(|dispatcher| {
            matches!(
                dispatcher.requests.progress(&source.name),
                Some(RequestProgress::Unreadable)
            )
        })
    }

    /// Waits until each of these relays has read its source, and has applied its requests.
    fn await_rounds(&self, sources: &[SourceState]) -> Result<(), Refusal> {
        let since = clock::mono();
        for source in sources {
            self.running()?.requests.wake(&source.name);
        }

        wait_briefly(|| {
            for source in sources {
                if !self.has_read_since(&source.name, since)? {
                    return Ok(false);
                }
            }
            Ok(true)
        })
    }

    /// The outbox files and mirrors that have a relay, or only the one with this name.
    fn served_files(&self, name: Option<&str>) -> Result<Vec<SourceState>, Refusal> {
        let reader = self.read()?;
        if self.dispatcher.is_none() || inbox::needs_adopt(&reader)?.is_some() {
            return Ok(Vec::new());
        }

        let mut files = self.sources(&reader)?;
        files.retain(|file| name.is_none_or(|name| name == file.name));
        Ok(files)
    }
}

fn wait_briefly(mut is_done: impl FnMut() -> Result<bool, Refusal>) -> Result<(), Refusal> {
    for _ in 0..POLLS_MAX {
        if is_done()? {
            break;
        }

        // A simulation runs everything on one thread, which must not block.
        #[cfg(debug_assertions)]
        if clock::simulated::wait() {
            continue;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

#[cfg(test)]
mod tests;
