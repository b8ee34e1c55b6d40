//! Caches a vendor's access token for all workers. Logins run one at a time, before messages are
//! claimed. Expiry uses the monotonic clock.
//!
//! A login that may revoke the token first waits for the polls and lookups in flight, while messages
//! keep going. Only then does it stop new messages, and wait for those in flight.

use std::sync::{
    Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard, TryLockError,
};
use std::time::{Duration, Instant};

use super::not_sent;
use crate::model::message::{NotSentKind, Outcome, Reply};
use crate::model::reason::ReasonCode;
use crate::settings::secret::Secret;

/// How long before its expiry a token is renewed. The vendor advises about a minute, and a request
/// may take part of another.
const RENEWAL_MARGIN: Duration = Duration::from_secs(120);
/// The shortest time for which a token is used. It prevents a login for every message, however
/// short the vendor says the token's life is.
const USABLE_LIFE_MIN: Duration = Duration::from_secs(1);

/// The result of a login.
pub(crate) struct Issued {
    /// The token.
    pub token: Secret,
    /// The token's lifetime, counted from the start of the login request.
    pub life: Duration,
}

/// A destination's current token, shared by its workers.
#[derive(Default)]
pub(crate) struct Tokens {
    /// The token and its renewal time.
    held: Mutex<Option<(Secret, Instant)>>,
    /// Serialises logins. It is separate from `held`, so that a login does not block requests with
    /// a valid token.
    login_lock: Mutex<()>,
    /// Each poll and lookup holds this shared. A login that must not revoke their token holds it
    /// alone, and takes it before `in_flight`.
    queries: RwLock<()>,
    /// The same for the requests that carry a message. A login takes it before `login_lock`.
    pub(super) in_flight: RwLock<()>,
}

/// No message and no login uses the tokens until this is dropped.
pub(super) struct Suspended<'a> {
    _messages: RwLockWriteGuard<'a, ()>,
    _logins: MutexGuard<'a, ()>,
}

impl Tokens {
    /// Whether there is a token that is not yet due for renewal.
    pub(crate) fn is_fresh(&self) -> bool {
        self.time_left().is_some_and(|left| !left.is_zero())
    }

    /// How long the token stays fresh, if there is one.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        let (_, renew_at) = *self.held().as_ref()?;
        Some(renew_at.saturating_duration_since(Instant::now()))
    }

    /// Calls `login` unless the token is fresh. Concurrent callers wait for that login.
    ///
    /// With `force`, calls `login` even if the token is fresh. That token stays usable until the
    /// login has succeeded.
    pub(super) fn renew(
        &self,
        force: bool,
        login: impl FnOnce() -> Result<Issued, Box<Reply>>,
    ) -> Result<(), Box<Reply>> {
        let _guard = self.wait_for_login();
        if force || !self.is_fresh() {
            let begun = Instant::now();
            let Issued { token, life } = login()?;
            *self.held() = Some((token, begun + usable_life(life)));
        }
        Ok(())
    }

    /// The token from the last [`Tokens::renew`], unless it has been forgotten since.
    pub(crate) fn at_hand(&self) -> Option<Secret> {
        self.held().as_ref().map(|(token, _)| token.clone())
    }

    /// Drops a token that the vendor refused. Keeps a newer one that another thread has fetched.
    pub(crate) fn forget(&self, token: &Secret) {
        self.held().take_if(|(held, _)| held == token);
    }

    /// Counts a poll or a lookup as in flight until the result is dropped. Read the token afterwards.
    pub(super) fn begin_query(&self) -> RwLockReadGuard<'_, ()> {
        self.queries.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// Like [`Self::begin_query`], for a claimed message. That must not wait, so this returns `None`
    /// while a login runs, or waits for other messages.
    pub(super) fn begin_message(&self) -> Option<RwLockReadGuard<'_, ()>> {
        match self.in_flight.try_read() {
            Ok(guard) => Some(guard),
            Err(TryLockError::Poisoned(poisoned)) => Some(poisoned.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        }
    }

    /// Whether a message could start now.
    pub(super) fn is_ready(&self) -> bool {
        self.is_fresh() && self.begin_message().is_some()
    }

    /// Waits for the end of a login that keeps messages from starting.
    pub(super) fn wait_until_resumed(&self) {
        drop(self.in_flight.read());
    }

    /// No poll or lookup starts until the result is dropped.
    pub(super) fn wait_for_queries(&self) -> RwLockWriteGuard<'_, ()> {
        self.queries.write().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_for_messages(&self) -> RwLockWriteGuard<'_, ()> {
        self.in_flight
            .write()
            .unwrap_or_else(PoisonError::into_inner)
    }

    /// No request of any kind starts until the result is dropped.
    pub(super) fn wait_for_requests(&self) -> [RwLockWriteGuard<'_, ()>; 2] {
        [self.wait_for_queries(), self.wait_for_messages()]
    }

    /// Waits for the messages in flight, and for a login that has begun. Call
    /// [`Self::wait_for_queries`] first.
    pub(super) fn suspend(&self) -> Suspended<'_> {
        Suspended {
            _messages: self.wait_for_messages(),
            _logins: self.wait_for_login(),
        }
    }

    /// Continues with the token of another adapter, and with its renewal time.
    pub(super) fn copy_from(&self, other: &Self) {
        let newer = other.held().clone();
        *self.held() = newer;
    }

    /// Drops the token, so that a login comes before the next request.
    pub(super) fn clear(&self) {
        *self.held() = None;
    }

    fn wait_for_login(&self) -> MutexGuard<'_, ()> {
        self.login_lock
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }

    fn held(&self) -> MutexGuard<'_, Option<(Secret, Instant)>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The reply for a message that was claimed just before a login began. The message keeps its place in
/// the queue, and uses no attempt.
pub(super) fn overtaken_by_login() -> Reply {
    let reason = ReasonCode::AccessDenied.with("the access token is being renewed");
    let kind = NotSentKind::throttled(Some(Duration::ZERO));
    Reply::without_answer(not_sent(kind, None, reason))
}

/// The reason in the outcome of a failed login.
pub(super) fn login_failure(outcome: Outcome) -> String {
    match outcome {
        Outcome::NotSent { reason, .. } | Outcome::Unknown { reason, .. } => reason,
        _ => ReasonCode::AccessDenied.with("login failed"),
    }
}

/// Whether a response with this status and without a token is a refusal of the login, rather than an
/// outage or a rate limit.
pub(super) fn can_refuse_login(status: u16) -> bool {
    matches!(status, 200..300 | 400..500) && !matches!(status, 404 | 407 | 408 | 429)
}

/// The time until a token is renewed. The margin takes at most half of a short lifetime.
fn usable_life(life: Duration) -> Duration {
    life.saturating_sub(RENEWAL_MARGIN)
        .max(life / 2)
        .max(USABLE_LIFE_MIN)
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    fn issued(name: &str) -> Result<Issued, Box<Reply>> {
        Ok(Issued {
            token: Secret::new(name.to_owned()),
            life: DAY,
        })
    }

    fn name(tokens: &Tokens) -> Option<String> {
        tokens.at_hand().map(|token| token.reveal().to_owned())
    }

    #[test]
    fn many_threads_log_in_once() {
        let tokens = Tokens::default();
        let logins = AtomicU32::new(0);
        let start = Barrier::new(8);
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| {
                    start.wait();
                    let login = || issued(&format!("t{}", logins.fetch_add(1, Ordering::SeqCst)));
                    tokens.renew(false, login).expect("logged in");
                    assert_eq!(name(&tokens).as_deref(), Some("t0"));
                });
            }
        });
        assert_eq!(logins.load(Ordering::SeqCst), 1);
    }

    #[test]
    fn a_forgotten_token_is_renewed_and_anothers_stays() {
        let tokens = Tokens::default();
        tokens.renew(false, || issued("old")).expect("logged in");
        tokens.forget(&Secret::new("some other".into()));
        assert_eq!(name(&tokens).as_deref(), Some("old"));
        tokens.forget(&Secret::new("old".into()));
        assert_eq!(name(&tokens), None);
        tokens.renew(false, || issued("new")).expect("logged in");
        // A late response to a thread that still used the old token.
        tokens.forget(&Secret::new("old".into()));
        assert_eq!(name(&tokens).as_deref(), Some("new"));
    }

    #[test]
    fn renewed_a_margin_before_the_end_but_never_for_each_message() {
        for (life, used) in [
            (DAY, DAY - RENEWAL_MARGIN),
            (RENEWAL_MARGIN, RENEWAL_MARGIN / 2),
            (Duration::from_secs(10), Duration::from_secs(5)),
            (Duration::ZERO, USABLE_LIFE_MIN),
        ] {
            assert_eq!(usable_life(life), used, "life {life:?}");
        }
    }
}
