//! Decides whether a probe's failed lookup says anything about the link.
//!
//! A receiver may answer an unknown id with a redirect or a page, or its lookups may be down, while
//! it takes messages. Such a destination must not stay closed forever. So until a lookup has
//! passed once, a message is risked now and then. If one is accepted, failed lookups are ignored
//! from then on, until one passes.
//!
//! A message is risked after the 8th failed probe, the 16th, the 32nd and so on.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// The first message is risked after this many failed probes, and the next ones each time that the
/// number has doubled.
const FAILURES_BEFORE_TRIAL: u32 = 8;

#[derive(Default)]
pub(super) struct LookupProbe(Mutex<State>);

#[derive(Default, Clone, Copy, PartialEq)]
enum State {
    #[default]
    Untested,
    /// No lookup has passed yet, and this many have failed.
    Failing(u32),
    /// A lookup has passed, so a failure counts against the link.
    Reliable,
    /// A message was accepted while the probe failed.
    Useless,
}

impl LookupProbe {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Records a probe's `result`, which says whether the lookup was answered. Turns a failure that
    /// must not stop the sending into `Ok(false)`.
    pub(super) fn review(&self, result: Result<bool, String>) -> Result<bool, String> {
        let mut state = self.state();
        let failures = match (*state, &result) {
            (_, Ok(true)) => {
                *state = State::Reliable;
                return result;
            }
            (State::Reliable, _) | (_, Ok(false)) => return result,
            (State::Useless, Err(_)) => return Ok(false),
            (State::Untested, Err(_)) => 1,
            (State::Failing(before), Err(_)) => before.saturating_add(1),
        };
        *state = State::Failing(failures);

        if failures >= FAILURES_BEFORE_TRIAL && failures.is_power_of_two() {
            Ok(false)
        } else {
            result
        }
    }

    /// Records that the receiver has accepted a message.
    pub(super) fn note_acceptance(&self) {
        let mut state = self.state();
        if matches!(*state, State::Failing(failures) if failures >= FAILURES_BEFORE_TRIAL) {
            *state = State::Useless;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trials(probe: &LookupProbe) -> Vec<u32> {
        Vec::from_iter((1..=40).filter(|_| probe.review(Err("a page".into())).is_ok()))
    }

    #[test]
    fn only_a_probe_that_has_never_passed_lets_messages_through() {
        let probe = LookupProbe::default();
        assert_eq!(trials(&probe), [8, 16, 32]);
        probe.note_acceptance();
        assert_eq!(trials(&probe).len(), 40);
        assert_eq!(probe.review(Ok(true)), Ok(true));
        probe.note_acceptance();
        assert_eq!(trials(&probe), [0; 0]);
    }
}
