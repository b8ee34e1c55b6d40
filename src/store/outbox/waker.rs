//! Wakes a relay that is blocked in poll(2), so that it writes statuses back or stops.

use std::os::fd::OwnedFd;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};

use rustix::event::{EventfdFlags, eventfd};

use crate::base::current::SharedCell;

/// Wakes one thread.
#[derive(Clone, Debug)]
pub struct Waker(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    fd: OwnedFd,
    woken: AtomicBool,
    stopped: AtomicBool,
}

/// The wakers of all running relays.
#[derive(Clone, Default)]
pub struct Wakers(SharedCell<Vec<Weak<Inner>>>);

impl Wakers {
    /// Creates and registers a waker.
    pub fn add(&self) -> std::io::Result<Waker> {
        let waker = Waker::new()?;
        self.0.lock().push(Arc::downgrade(&waker.0));
        Ok(waker)
    }

    /// Wakes every relay, and forgets those that have ended.
    pub fn wake_all(&self) {
        let mut wakers = self.0.lock();
        wakers.retain(|waker| {
            let Some(inner) = waker.upgrade() else {
                return false;
            };
            Waker(inner).wake();
            true
        });
    }
}

impl Waker {
    /// Creates an unsignalled waker.
    pub fn new() -> std::io::Result<Self> {
        let fd = eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?;
        Ok(Self(Arc::new(Inner {
            fd,
            woken: AtomicBool::new(false),
            stopped: AtomicBool::new(false),
        })))
    }

    /// Wakes the thread now, or as soon as it waits. Costs nothing if it was woken since the last
    /// [`Waker::reset`].
    pub fn wake(&self) {
        if !self.0.woken.swap(true, Ordering::SeqCst) {
            self.interrupt();
        }
    }

    /// Ends the current or next wait, without setting [`Waker::was_woken`].
    pub(crate) fn interrupt(&self) {
        let _ = rustix::io::write(&self.0.fd, &1u64.to_ne_bytes());
    }

    /// Makes [`Waker::wake`] do nothing until the next [`Waker::reset`], because the thread is
    /// about to look for work anyway.
    pub(crate) fn mute(&self) {
        self.0.woken.store(true, Ordering::SeqCst);
    }

    /// Whether it was woken, stopped or muted since the last [`Waker::reset`].
    pub fn was_woken(&self) -> bool {
        self.0.woken.load(Ordering::SeqCst)
    }

    /// Re-arms [`Waker::wake`]. Call it before looking for work, so that no wakeup is lost.
    pub fn reset(&self) {
        self.0.woken.store(false, Ordering::SeqCst);
    }

    /// Asks the thread to stop, and wakes it.
    pub fn stop(&self) {
        self.0.stopped.store(true, Ordering::SeqCst);
        self.0.woken.store(true, Ordering::SeqCst);
        self.interrupt();
    }

    /// Whether the thread should stop.
    pub fn is_stopped(&self) -> bool {
        self.0.stopped.load(Ordering::SeqCst)
    }

    /// The eventfd to poll.
    pub fn fd(&self) -> &OwnedFd {
        &self.0.fd
    }

    /// Resets the eventfd after a poll has reported it, so that the next poll blocks.
    pub(crate) fn drain(&self) {
        let _ = rustix::io::read(&self.0.fd, &mut [0u8; 8]);
    }
}
