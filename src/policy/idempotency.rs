//! Decides whether a request with an unknown outcome may be repeated.
//!
//! An unknown outcome is normally not retried. The exception is a vendor that deduplicates requests
//! by a key. The message is then recorded as in doubt, with a `Doubt` that identifies the receiver
//! and the end of its idempotency window. Before a retry, `Receiver::time_left` compares that
//! record with the current settings and clocks.
//!
//! Retries under an idempotency key continue after a 429 or a failed connection. They end in ERROR
//! if the destination's `name`, `url`, `headers`, `auth`, `secrets`, `body` or idempotency settings
//! change, or if the server reboots, because the elapsed time is then unknown. They also end in
//! ERROR if the message is held, is cancelled or expires, if its recipient opts out, or if it comes
//! from a PostgreSQL outbox and the agent stops or has to reconcile.
//!
//! # Invariants
//!
//! - A retry goes only to the receiver that may have the request, with the same key.
//! - A retry begins only while that receiver provably still remembers the key.
//!
//! `tests/model/doubt.rs` checks these rules in every order of events.

use std::time::Duration;

use ring::digest::{SHA256, digest};

use crate::base::clock;
use crate::config::{DestinationSettings, Idempotency};

/// The window for adapters that deduplicate and have no `idempotency_window` setting.
const DEFAULT_WINDOW: Duration = Duration::from_secs(300);

/// A destination's identity and window for idempotency keys.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Receiver {
    /// A short hash of the URL and the credentials. Only this account can tell whether it has
    /// received a message.
    pub(crate) account: u32,
    /// A hash of the settings that decide who receives the key, and of the boot id, because uptimes
    /// compare only within a boot.
    pub(crate) scope: i64,
    window: Duration,
}

/// One moment by both clocks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Moment {
    pub(crate) uptime_ms: i64,
    pub(crate) wall_ms: i64,
}

/// The record that a message may have been sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Doubt {
    pub(crate) scope: i64,
    /// The end of the idempotency window.
    pub(crate) until: Moment,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum NoRetry {
    #[error(
        "the destination's settings changed, or the server was rebooted or upgraded from 0.1.0"
    )]
    OtherScope,
    #[error("idempotency_window has passed")]
    WindowOver,
}

impl Receiver {
    pub(crate) fn new(settings: &DestinationSettings, boot_id: &str) -> Self {
        let identity = settings.adapter().identity();
        let account: Vec<&str> = [&settings.url]
            .into_iter()
            .chain(&identity)
            .map(String::as_str)
            .collect();

        let (window, request) = match settings.capabilities().idempotency {
            Some(Idempotency { header, window }) => {
                (window, format!("{header} {}", in_scope(window)))
            }
            None => (DEFAULT_WINDOW, String::new()),
        };

        let scope = hash(&[&[boot_id, &settings.name, &request], &account[..]].concat());
        Self {
            account: hash(&account) as u32,
            scope,
            window,
        }
    }

    /// The record for a request whose window began `elapsed` ago.
    pub(crate) fn doubt(&self, elapsed: Duration, now: Moment) -> Doubt {
        let left_ms = clock::ms(self.window) - clock::ms(elapsed);
        Doubt {
            scope: self.scope,
            until: Moment {
                uptime_ms: now.uptime_ms + left_ms,
                wall_ms: now.wall_ms + left_ms,
            },
        }
    }

    /// How much time is left to begin a retry. Both clocks must agree that there is some: the wall
    /// clock can be set back, and the uptime can stand still while a virtual machine is paused.
    pub(crate) fn time_left(&self, doubt: Doubt, now: Moment) -> Result<Duration, NoRetry> {
        // A second guard: `stop_retries_outside` has already ended such retries.
        if doubt.scope != self.scope {
            return Err(NoRetry::OtherScope);
        }

        let by_uptime = doubt.until.uptime_ms.saturating_sub(now.uptime_ms);
        let by_wall_clock = doubt.until.wall_ms.saturating_sub(now.wall_ms);
        match by_uptime.min(by_wall_clock) {
            left_ms @ 1.. => Ok(Duration::from_millis(left_ms.unsigned_abs())),
            _ => Err(NoRetry::WindowOver),
        }
    }
}

/// A window as the stored hashes have it, such as `90s`, `1.5s` or `500ms`.
fn in_scope(window: Duration) -> String {
    match clock::ms(window) {
        ms @ ..1_000 => format!("{ms}ms"),
        ms => format!("{}s", ms as f64 / 1e3),
    }
}

fn hash(parts: &[&str]) -> i64 {
    let digest = digest(&SHA256, parts.join("\0").as_bytes());
    digest.as_ref()[..8]
        .iter()
        .fold(0, |hash, byte| hash << 8 | i64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::Settings;

    const SETTINGS: &str = "[[destination]]\nname = 'd'\ntype = 'http'\nurl = 'https://d.example'
        idempotency_header = 'Key'\nidempotency_window = '60s'";
    const REQUEST: Moment = Moment {
        uptime_ms: 0,
        wall_ms: 0,
    };

    fn receiver(settings: &str, boot_id: &str) -> Receiver {
        let settings: Settings = settings.parse().expect("valid");
        Receiver::new(&settings.destinations[0], boot_id)
    }

    #[test]
    fn the_stored_hashes_are_those_of_release_0_17_0() {
        let settings = format!("{SETTINGS}\nbody = '{{\"to\": {{{{ recipient }}}}}}'");
        let Receiver { account, scope, .. } = receiver(&settings, "boot");
        assert_eq!((account, scope), (2_804_794_750, 157_002_181_615_855_118));

        let windows = [500, 1_500, 86_400_000].map(|ms| in_scope(Duration::from_millis(ms)));
        assert_eq!(windows, ["500ms", "1.5s", "86400s"]);
    }

    /// `Turn::stop_retries_outside` acts first, at each start and reload.
    #[test]
    fn a_retry_needs_the_same_account_the_same_key_and_the_same_boot() {
        let first = receiver(SETTINGS, "boot");
        let doubt = first.doubt(Duration::ZERO, REQUEST);
        assert_eq!(first.time_left(doubt, REQUEST), Ok(Duration::from_secs(60)));

        for other in [
            receiver(SETTINGS, "next boot"),
            receiver(&SETTINGS.replace("d.example", "other.example"), "boot"),
            receiver(&SETTINGS.replace("'Key'", "'Other-Key'"), "boot"),
        ] {
            assert_eq!(other.time_left(doubt, REQUEST), Err(NoRetry::OtherScope));
        }
    }

    #[test]
    fn the_window_ends_as_soon_as_either_clock_says_so() {
        let receiver = receiver(SETTINGS, "boot");
        let doubt = receiver.doubt(Duration::ZERO, REQUEST);

        for (uptime_ms, wall_ms, left) in [
            (59_999, 0, Ok(Duration::from_millis(1))),
            (60_000, 0, Err(NoRetry::WindowOver)), // the wall clock was set back
            (0, 60_000, Err(NoRetry::WindowOver)), // the machine was paused
        ] {
            assert_eq!(
                receiver.time_left(doubt, Moment { uptime_ms, wall_ms }),
                left
            );
        }
    }
}
