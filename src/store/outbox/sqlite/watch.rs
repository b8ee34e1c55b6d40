//! Detects an application's commits without polling.
//!
//! In WAL mode, an inotify event (a *hint*) arrives shortly before the commit is visible. So after
//! a hint, the relay queries the outbox (*looks*) several times, with backoff.
//!
//! Other events in the folder must not end a wait. When the relay closes a WAL database that no
//! other program has open, SQLite deletes `-wal` and `-shm`, so each round would cause the next.

use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::inotify;

use crate::store::db;
use crate::store::outbox::waker::Waker;

/// Bounds of the pause between a hint and the first look. Within them, the pause adapts to how long
/// commits take to become visible.
const FIRST_PAUSE: (Duration, Duration) = (Duration::from_micros(100), Duration::from_millis(1));
/// The pause between the relay's own commit and its next look. That look is needed because the
/// relay discards the inotify events of its commit, and may have discarded another program's events
/// with them.
const PAUSE_AFTER_COMMIT: Duration = Duration::from_millis(200);

/// Room for [`EVENTS_PER_READ`] events, even with the longest file names.
const EVENT_BUFFER_BYTES: usize = 4096;
const EVENTS_PER_READ: usize = 14;

/// The next, longer pause after a look that found nothing. `None` after more than a second in
/// total, when regular polling takes over.
fn next_pause(pause: Duration) -> Option<Duration> {
    let next = if pause < Duration::from_millis(8) {
        pause * 4
    } else {
        pause * 3 / 2
    };
    (next < Duration::from_millis(600)).then_some(next)
}

/// What has ended a wait.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Ending {
    Hint,
    Waker,
    Timeout,
}

/// Waits for commits to one file, and decides when the relay looks next.
#[derive(Debug)]
pub(super) struct Watch {
    path: PathBuf,
    /// The file's name, with which the names of its side files begin.
    name: Vec<u8>,
    /// `None` if inotify is unavailable, in which case the relay polls.
    events: Option<OwnedFd>,
    waker: Waker,
    /// The file's device and inode at the last call of [`Self::was_replaced`].
    place: Option<(u64, u64)>,
    /// After a hint: the pause before the next look.
    next_look: Option<Duration>,
    /// The current pause between a hint and the first look, within [`FIRST_PAUSE`].
    first_pause: Duration,
    /// Whether the last wait ended with a hint, so that this look is the first after it.
    is_first_look: bool,
    /// Whether the last wait has just shown that no event is queued, so that the look need not read
    /// the queue. An event that has arrived since ends the next wait. Together with
    /// [`EVENTS_PER_READ`], this saves 7 of the 12 reads for a lone message (`bench/run work`).
    was_quiet: bool,
    /// Whether the file is a followed one, so that none of its events is the relay's own.
    is_followed: bool,
}

impl Watch {
    pub(super) fn new(path: &Path, waker: Waker) -> Self {
        let name = path
            .file_name()
            .unwrap_or_default()
            .as_encoded_bytes()
            .to_vec();

        Self {
            path: path.to_owned(),
            name,
            events: None,
            waker,
            place: None,
            next_look: None,
            first_pause: FIRST_PAUSE.0,
            is_first_look: false,
            was_quiet: false,
            is_followed: false,
        }
    }

    /// Whether the file was replaced since the last call.
    pub(super) fn was_replaced(&mut self) -> bool {
        let place = db::place(&self.path);
        std::mem::replace(&mut self.place, place) != place
    }

    /// Starts watching if necessary. If a hint has arrived, schedules one more look, because that
    /// write may not be visible yet.
    pub(super) fn before_look(&mut self) {
        if self.events.is_none() {
            self.events = self.watch_folder().ok();
        }

        if !std::mem::take(&mut self.was_quiet) && self.has_hint() {
            self.look_soon();
        }
    }

    /// Like [`Self::before_look`], for a followed file, which replaces the watched one.
    pub(super) fn watch_followed(&mut self, followed: &Path) {
        if self.path != followed {
            *self = Self {
                is_followed: true,
                ..Self::new(followed, self.waker.clone())
            };
        }
        self.before_look();

        // Without a WAL, this read waits for a commit that has begun, so no further look is needed.
        // Each one could make a writer wait.
        if !db::beside(followed, "-wal").exists() {
            self.next_look = None;
        }
    }

    /// Schedules a look after the first pause, as if a hint had arrived.
    pub(super) fn look_soon(&mut self) {
        self.next_look = Some(self.first_pause);
    }

    #[cfg(test)]
    pub(super) fn looks_soon(&self) -> bool {
        self.next_look.is_some_and(|pause| pause <= FIRST_PAUSE.1)
    }

    /// Discards the events of the relay's own commit, and adjusts the first pause.
    pub(super) fn after_commit(&mut self, found_rows: bool) {
        if !self.is_followed {
            self.has_hint();
            self.next_look = Some(PAUSE_AFTER_COMMIT);
        }

        if found_rows {
            // Adjust the pause so that, over time, about four in five first looks after a hint find
            // the new rows.
            let factor = if self.is_first_look { 0.97 } else { 1.12 };
            self.first_pause = self
                .first_pause
                .mul_f32(factor)
                .clamp(FIRST_PAUSE.0, FIRST_PAUSE.1);
        }
    }

    fn watch_folder(&self) -> rustix::io::Result<OwnedFd> {
        let events = inotify::init(inotify::CreateFlags::CLOEXEC | inotify::CreateFlags::NONBLOCK)?;
        // A commit either writes to the `-wal` file, or writes to the database and then deletes the
        // `-journal` file.
        let kinds = inotify::WatchFlags::MODIFY
            | inotify::WatchFlags::DELETE
            | inotify::WatchFlags::MOVED_TO;
        inotify::add_watch(&events, self.path.parent().unwrap_or(Path::new(".")), kinds)?;
        Ok(events)
    }

    /// Blocks until a hint arrives, the next look is due, the waker fires or `longest` has passed.
    pub(super) fn wait(&mut self, longest: Duration) {
        let wait = self.next_look.map_or(longest, |pause| pause.min(longest));
        let ending = self.wait_until(Instant::now() + wait);

        self.is_first_look = ending == Ending::Hint;
        match ending {
            Ending::Hint => {
                std::thread::sleep(self.first_pause);
                self.next_look = Some(self.first_pause);
            }
            Ending::Timeout => self.next_look = self.next_look.and_then(next_pause),
            Ending::Waker => {}
        }
    }

    fn wait_until(&mut self, deadline: Instant) -> Ending {
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let timeout = Timespec::try_from(left).ok();

            let mut fds = vec![PollFd::new(self.waker.fd(), PollFlags::IN)];
            fds.extend(
                self.events
                    .as_ref()
                    .map(|events| PollFd::new(events, PollFlags::IN)),
            );
            let _ = poll(&mut fds, timeout.as_ref());
            let is_woken = !fds[0].revents().is_empty();
            let has_events = fds
                .get(1)
                .is_some_and(|events| !events.revents().is_empty());

            if is_woken {
                self.waker.drain();
            }
            self.was_quiet = !has_events;

            if has_events && self.has_hint() {
                return Ending::Hint;
            }
            if is_woken {
                return Ending::Waker;
            }
            if !has_events || left.is_zero() {
                return Ending::Timeout;
            }
        }
    }

    /// Consumes the folder's events, and returns whether one of them may be a commit to our file.
    fn has_hint(&self) -> bool {
        let Some(events) = &self.events else {
            return false;
        };
        let mut buffer = [std::mem::MaybeUninit::uninit(); EVENT_BUFFER_BYTES];
        let mut reader = inotify::Reader::new(events, &mut buffer);

        let mut hint = false;
        let mut count = 0;
        while let Ok(event) = reader.next() {
            let about = event.file_name().map(|name| name.to_bytes());
            let rest = about.and_then(|name| name.strip_prefix(self.name.as_slice()));
            let deleted = event.events().contains(inotify::ReadFlags::DELETE);
            hint |= match rest {
                Some(b"" | b"-wal") => !deleted,
                Some(b"-journal") => deleted,
                _ => event.events().contains(inotify::ReadFlags::QUEUE_OVERFLOW),
            };

            // A read that had room left has emptied the queue.
            count += 1;
            if reader.is_buffer_empty() && count < EVENTS_PER_READ {
                break;
            }
        }
        hint
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hint_is_found_behind_any_number_of_other_events() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut watch = Watch::new(&dir.path().join("shop.db"), Waker::new().expect("a waker"));
        watch.before_look();

        for others in 0..40 {
            for other in 0..others {
                std::fs::write(dir.path().join(format!("{other:0255}")), "x").expect("written");
            }
            std::fs::write(dir.path().join("shop.db-wal"), "x").expect("written");

            assert!(watch.has_hint(), "behind {others}");
            assert!(!watch.has_hint(), "behind {others}");
        }
    }

    #[test]
    fn a_hint_just_after_a_quiet_wait_ends_the_next_wait() {
        let dir = tempfile::tempdir().expect("a folder");
        let mut watch = Watch::new(&dir.path().join("shop.db"), Waker::new().expect("a waker"));
        watch.before_look();
        watch.wait(Duration::ZERO);

        std::fs::write(dir.path().join("shop.db-wal"), "x").expect("written");
        watch.before_look();
        watch.wait(Duration::ZERO);
        assert!(watch.looks_soon());
    }

    #[test]
    fn a_slow_commit_is_seen_within_twice_its_sync_time() {
        for first in [FIRST_PAUSE.0, Duration::from_micros(490), FIRST_PAUSE.1] {
            for sync in (20..=1_000).map(Duration::from_millis) {
                let mut elapsed = Duration::ZERO;
                let is_seen =
                    std::iter::successors(Some(first), |pause| next_pause(*pause)).any(|pause| {
                        elapsed += pause;
                        elapsed >= sync
                    });
                assert!(
                    is_seen && elapsed - sync <= 2 * sync,
                    "{sync:?} after {elapsed:?}"
                );
            }
        }
    }
}
