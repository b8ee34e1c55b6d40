//! The time that a call leaves for the system's resolver. If the first name server is dead, glibc
//! asks the next after five seconds, and a process that makes one call has no cached address.

use std::time::Duration;

/// Enough for one such retry, and for connecting afterwards.
pub(crate) const WITH_RETRY: Duration = Duration::from_secs(8);
/// A shorter timeout has no room for both a retry and a response.
const TIMEOUT_MIN: Duration = Duration::from_secs(7);

/// The connect timeout of a call for which the user has set none: `usual`, or enough for a retry.
/// A quarter of the call's `timeout` always remains for the response.
pub(crate) fn connect_timeout(timeout: Duration, usual: Duration) -> Duration {
    if timeout < TIMEOUT_MIN {
        return usual;
    }
    WITH_RETRY.min(timeout * 3 / 4).max(usual)
}
