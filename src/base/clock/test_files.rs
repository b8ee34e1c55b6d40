//! The files through which a test controls the clocks of a debug build. Other builds ignore them.

use std::fs::File;
use std::mem::MaybeUninit;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::sync::{LazyLock, Mutex, PoisonError};

use crossbeam_channel::{Receiver, Sender, bounded};
use rustix::fs::inotify;
use rustix::io::Errno;

/// A file with one number. A test replaces it by a rename, and the next read has the new value.
#[derive(Clone, Copy)]
pub(super) enum TestFile {
    /// Milliseconds by which the wall clock is wrong.
    Offset,
    /// Milliseconds by which both clocks have been advanced.
    Skipped,
    /// Milliseconds without a jump after which the clock is trusted.
    Steady,
    /// Not zero if the machine has been rebooted.
    Rebooted,
    /// The build time in UTC milliseconds, unless it is zero. It is read once.
    Built,
}

/// The path of each file, in the order of [`TestFile`].
static PATHS: LazyLock<[Option<PathBuf>; 5]> = LazyLock::new(|| {
    ["CLOCK", "SKIPPED", "CLOCK_STEADY", "REBOOTED", "BUILT"]
        .map(|name| std::env::var_os(format!("ONCEWARD_{name}_FILE")).map(PathBuf::from))
});

impl TestFile {
    fn path(self) -> Option<&'static PathBuf> {
        if cfg!(debug_assertions) {
            PATHS[self as usize].as_ref()
        } else {
            None
        }
    }

    /// The number in the file, or zero.
    #[inline]
    pub(super) fn value(self) -> i64 {
        self.path()
            .and_then(|path| {
                let mut text = [0; 32];
                let length = File::open(path).ok()?.read_at(&mut text, 0).ok()?;
                str::from_utf8(&text[..length]).ok()?.trim().parse().ok()
            })
            .unwrap_or(0)
    }
}

/// A channel that closes when a test next skips time. `None` if no test controls the clock.
pub(crate) fn next_skip() -> Option<Receiver<()>> {
    type Channel = Mutex<(Sender<()>, Receiver<()>)>;
    static NEXT: LazyLock<Channel> = LazyLock::new(|| {
        std::thread::spawn(|| {
            watch_skips(|| *NEXT.lock().unwrap_or_else(PoisonError::into_inner) = bounded(0))
        });
        Mutex::new(bounded(0))
    });

    TestFile::Skipped.path()?;
    let (_, receiver) = &*NEXT.lock().unwrap_or_else(PoisonError::into_inner);
    Some(receiver.clone())
}

/// Calls `wake` whenever the skipped time may have changed. Without inotify, waits simply take
/// their real time.
fn watch_skips(wake: impl Fn()) -> Option<()> {
    let path = TestFile::Skipped.path()?;
    let events = inotify::init(inotify::CreateFlags::CLOEXEC).ok()?;
    inotify::add_watch(&events, path.parent()?, inotify::WatchFlags::MOVED_TO).ok()?;

    let mut buffer = [MaybeUninit::uninit(); 1_024];
    let mut reader = inotify::Reader::new(&events, &mut buffer);
    loop {
        wake();
        if reader.next().is_err_and(|error| error != Errno::INTR) {
            return None;
        }
    }
}
