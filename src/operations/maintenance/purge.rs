//! `purge`: deletes at once what retention would delete in small steps over the next days.

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::base::clock;
use crate::operations::{Operator, Refusal, Request};
use crate::service::maintenance::{Method, OwnFiles};
use crate::store::inbox::events::EventRetention;
use crate::store::inbox::privacy::undecided::Walk;
use crate::store::inbox::{self, Erasure};

const RELAY_STALL_TIMEOUT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(20);
/// How long a blocked WAL truncation is retried. It outlasts ordinary transactions, including those
/// of our own relays. After a longer reader, the maintenance thread truncates our WALs.
const TRUNCATE_TIMEOUT: Duration = Duration::from_secs(3);

/// Deletes texts, numbers and keys whose retention period has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Purge {}

/// The answer to [`Purge`].
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Purged {
    /// Messages whose text and number were deleted.
    pub wiped: usize,
    /// Messages that were deleted entirely, including their keys.
    pub forgotten: usize,
}

impl Request for Purge {
    const NAME: &'static str = "purge";
    const ACTS: bool = true;
    type Answer = Purged;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Purged, Refusal> {
        if !clock::now().trusted {
            let text = format!(
                "the clock is not synchronised and may be wrong. {}",
                clock::when_to_try_again()
            );
            return Err(Refusal::try_again(text));
        }

        end_undecided(operator)?;

        let mut purged = Purged::default();
        loop {
            let settings = operator.settings.retention.clone();
            let aged = operator.write(move |turn| turn.age(&settings, true))?;
            purged.wiped += aged.wiped;
            purged.forgotten += aged.forgotten;
            if !aged.more {
                break;
            }
        }

        let retention = EventRetention::new(&operator.settings);
        while operator.write(move |turn| turn.expire_events(retention))? {}

        if let Err(refusal) = erase(operator, Method::Rebuild) {
            let text = format!(
                "old texts are deleted, but not yet erased from the files: {}. Run `onceward purge` again",
                refusal.text
            );
            return Err(Refusal { text, ..refusal });
        }
        Ok(purged)
    }
}

/// Applies `[retention] undecided` to the whole inbox, unless the agent needs `adopt`.
fn end_undecided(operator: &Operator) -> Result<(), Refusal> {
    if inbox::needs_adopt(&*operator.read()?)?.is_some() {
        return Ok(());
    }

    let mut walk = Walk::default();
    loop {
        let settings = operator.settings.clone();
        walk = operator.write(move |turn| turn.end_undecided(&settings, walk))?;
        if walk.has_ended() {
            return Ok(());
        }
    }
}

/// Removes remnants of wiped messages from our own files. Returns the files whose WAL a reader
/// still holds.
pub(crate) fn erase(operator: &Operator, method: Method) -> Result<Vec<PathBuf>, Refusal> {
    let files = OwnFiles::new(&operator.settings.agent.state_dir);
    let erasure = Erasure::read(&*operator.read()?)?;

    // The relays must first write the wipes back. Only a relay that makes no progress times out.
    let mut awaited = 0;
    let mut since = clock::mono();
    while let Some(change) = files.awaited_change(erasure)? {
        if change != awaited {
            awaited = change;
            since = clock::mono();
        } else if clock::mono() > since + RELAY_STALL_TIMEOUT {
            return Err(Refusal::try_again(
                "outbox.db or a mirror is not being updated (see `onceward status`)",
            ));
        }
        std::thread::sleep(POLL);
    }

    files.scrub(erasure, method, operator.running()?, &mut |time| {
        std::thread::sleep(time);
        true
    })?;

    let blocked = retry_truncation(
        || files.truncate_wals(),
        |result| result.as_ref().is_ok_and(|blocked| !blocked.is_empty()),
    )?;
    Ok(blocked)
}

/// Repeats a WAL truncation while it is blocked. SQLite's own busy timeout would keep all writers
/// out while it waits for a reader.
pub(crate) fn retry_truncation<T>(truncate: impl Fn() -> T, is_blocked: impl Fn(&T) -> bool) -> T {
    let deadline = clock::mono() + TRUNCATE_TIMEOUT;
    loop {
        let result = truncate();
        if !is_blocked(&result) || clock::mono() >= deadline {
            return result;
        }
        std::thread::sleep(POLL);
    }
}
