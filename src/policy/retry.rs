//! The retry schedule for a message that was refused without being sent.

use std::time::Duration;

use crate::config::RetrySettings;

/// The delay after failed attempt number `attempt`, counted from 1. `None` after the last one: the
/// message is PARKED.
pub(crate) fn pause(retry: &RetrySettings, attempt: u32) -> Option<Duration> {
    let RetrySettings { quick, later } = retry;
    if attempt <= quick.times {
        Some(quick.every)
    } else if attempt <= quick.times.saturating_add(later.times) {
        Some(later.every)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::sections::Repeat;

    #[test]
    fn twice_after_a_second_then_three_times_after_ten_minutes_then_a_person() {
        let repeat = |times, seconds| Repeat {
            times,
            every: Duration::from_secs(seconds),
        };
        let retry = RetrySettings {
            quick: repeat(2, 1),
            later: repeat(3, 600),
        };
        let pauses =
            (1..=7).map(|attempt| pause(&retry, attempt).map_or(0, |pause| pause.as_secs()));
        assert_eq!(pauses.collect::<Vec<_>>(), [1, 1, 600, 600, 600, 0, 0]);
    }
}
