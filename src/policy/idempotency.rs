//! When a request with an unknown outcome may be repeated: only at the receiver that may have it, with the same key, and while that
//! receiver provably still remembers the key. `tests/model/doubt.rs` checks these rules in every order of events.

use std::time::Duration;

use ring::digest::{Context, SHA256};

use crate::clock;
use crate::config::{DestinationSettings, VendorSettings};

/// For adapters that deduplicate and have no `idempotency_window` setting.
const DEFAULT_WINDOW: Duration = Duration::from_secs(300);

/// A destination, as far as its memory of keys is concerned.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Receiver {
    /// A hash of the settings that decide who gets the key, and of the boot in which uptimes are comparable.
    pub(crate) scope: i64,
    window: Duration,
}

/// A moment by both clocks.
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

/// Why a message in doubt cannot be retried.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub(crate) enum NoRetry {
    #[error("the destination's settings changed, or the server was rebooted or upgraded from 0.1.0")]
    OtherScope,
    #[error("idempotency_window has passed")]
    WindowOver,
}

impl Receiver {
    pub(crate) fn new(settings: &DestinationSettings, boot_id: &str) -> Self {
        let body;
        let mut parts = vec![boot_id, &settings.name, &settings.url];
        let mut window = DEFAULT_WINDOW;
        if let VendorSettings::Http(http) = &settings.vendor {
            window = http.idempotency_window;
            parts.push(&http.idempotency_header);
            // Keys are remembered per account, and credentials in headers or in the body select the account.
            body = format!("{:?}", http.body);
            parts.push(&body);
            parts.extend(http.headers.iter().flat_map(|(name, value)| [name.as_str(), value.reveal()]));
        }
        let mut hash = Context::new(&SHA256);
        hash.update(&clock::ms(window).to_be_bytes());
        for part in parts {
            hash.update(part.as_bytes());
            hash.update(&[0]);
        }
        let scope = hash.finish().as_ref()[..8].iter().fold(0, |scope, byte| scope << 8 | i64::from(*byte));
        Self { scope, window }
    }

    /// The doubt about a request that began `elapsed` ago.
    pub(crate) fn doubt(&self, elapsed: Duration, now: Moment) -> Doubt {
        let left_ms = clock::ms(self.window) - clock::ms(elapsed);
        Doubt {
            scope: self.scope,
            until: Moment { uptime_ms: now.uptime_ms + left_ms, wall_ms: now.wall_ms + left_ms },
        }
    }

    /// How much time is left to begin a retry. Both clocks must agree that there is some: the wall clock can be set back, and the
    /// uptime can stand still while a virtual machine is paused.
    pub(crate) fn time_left(&self, doubt: Doubt, now: Moment) -> Result<Duration, NoRetry> {
        if doubt.scope != self.scope {
            return Err(NoRetry::OtherScope);
        }
        let by_uptime = doubt.until.uptime_ms.saturating_sub(now.uptime_ms);
        match by_uptime.min(doubt.until.wall_ms.saturating_sub(now.wall_ms)) {
            left_ms @ 1.. => Ok(Duration::from_millis(left_ms.unsigned_abs())),
            _ => Err(NoRetry::WindowOver),
        }
    }
}
