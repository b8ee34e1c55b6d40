//! Keeps systemd from timing out a start that has long work to do, such as a migration.

use std::time::Duration;

use crossbeam_channel::{RecvTimeoutError, bounded};
use sd_notify::NotifyState;

const NOTIFY_EVERY: Duration = Duration::from_secs(2);
const EXTENSION_US: u32 = 60_000_000;

/// Runs `work`, and asks systemd for more time until it returns. `activity` appears in
/// `systemctl status`.
pub(crate) fn extending_timeout<T>(activity: &str, work: impl FnOnce() -> T) -> T {
    let (working, finished) = bounded::<()>(0);
    std::thread::scope(|scope| {
        scope.spawn(move || {
            loop {
                let _ = sd_notify::notify(&[
                    NotifyState::ExtendTimeoutUsec(EXTENSION_US),
                    NotifyState::Status(activity),
                ]);
                if finished.recv_timeout(NOTIFY_EVERY) != Err(RecvTimeoutError::Timeout) {
                    return;
                }
            }
        });

        // Dropping the sender ends the thread, even if `work` panics.
        let _working = working;
        work()
    })
}
