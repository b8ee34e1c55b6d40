//! A login at a vendor: one token for all workers, one login at a time, renewed before messages are claimed. Its life is
//! measured by the clock that never jumps.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::model::message::Reply;
use crate::settings::secret::Secret;

/// Renewed this long before its end; the vendor advises about a minute, and a send may take part of one.
const MARGIN: Duration = Duration::from_secs(120);
/// A token serves at least this long, however short its life is said to be: never a login for each message.
const SERVES_MIN: Duration = Duration::from_secs(1);

/// What a login brought.
pub struct Issued {
    /// The token.
    pub token: Secret,
    /// How long it lives, counted from before the call that brought it.
    pub life: Duration,
}

/// The token at hand; shared by a destination's threads.
#[derive(Default)]
pub struct Tokens {
    /// With the time from which on it is to be renewed.
    held: Mutex<Option<(Secret, Instant)>>,
    /// Held over a login, so that sends with a living token are not held up by it.
    one_login: Mutex<()>,
}

impl Tokens {
    /// Whether a fresh token is at hand.
    pub fn is_fresh(&self) -> bool {
        self.held().as_ref().is_some_and(|(_, renew_at)| Instant::now() < *renew_at)
    }

    /// Makes sure that a fresh token is at hand, by `login` if need be. Whoever comes while another logs in waits for it.
    pub fn renew(&self, login: impl FnOnce() -> Result<Issued, Box<Reply>>) -> Result<(), Box<Reply>> {
        let _one_login = self.one_login.lock().unwrap_or_else(PoisonError::into_inner);
        if !self.is_fresh() {
            let begun = Instant::now();
            let Issued { token, life } = login()?;
            *self.held() = Some((token, begun + serves(life)));
        }
        Ok(())
    }

    /// The token at hand, for a send that [`Tokens::renew`] has prepared; `None` if it was forgotten since.
    pub fn at_hand(&self) -> Option<Secret> {
        self.held().as_ref().map(|(token, _)| token.clone())
    }

    /// The vendor does not know this token any more. A newer one that another thread fetched meanwhile stays.
    pub fn forget(&self, token: &Secret) {
        self.held().take_if(|(held, _)| held == token);
    }

    fn held(&self) -> MutexGuard<'_, Option<(Secret, Instant)>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// How long a token with this life is used.
fn serves(life: Duration) -> Duration {
    life.saturating_sub(MARGIN).max(life / 2).max(SERVES_MIN)
}

#[cfg(test)]
mod tests {
    use std::sync::Barrier;
    use std::sync::atomic::{AtomicU32, Ordering};

    use super::*;

    const DAY: Duration = Duration::from_secs(86_400);

    fn issued(name: &str) -> Result<Issued, Box<Reply>> {
        Ok(Issued { token: Secret::new(name.to_owned()), life: DAY })
    }

    fn name(tokens: &Tokens) -> Option<String> {
        tokens.at_hand().map(|token| token.reveal().to_owned())
    }

    #[test]
    fn many_threads_log_in_once() {
        let (tokens, logins, start) = (Tokens::default(), AtomicU32::new(0), Barrier::new(8));
        std::thread::scope(|scope| {
            for _ in 0..8 {
                scope.spawn(|| {
                    start.wait();
                    let login = || issued(&format!("t{}", logins.fetch_add(1, Ordering::SeqCst)));
                    tokens.renew(login).expect("logged in");
                    assert_eq!(name(&tokens).as_deref(), Some("t0"));
                });
            }
        });
        assert_eq!(logins.load(Ordering::SeqCst), 1);
    }

    #[test]
    fn a_forgotten_token_is_renewed_and_anothers_stays() {
        let tokens = Tokens::default();
        tokens.renew(|| issued("old")).expect("logged in");
        tokens.forget(&Secret::new("some other".into()));
        assert_eq!(name(&tokens).as_deref(), Some("old"));
        tokens.forget(&Secret::new("old".into()));
        assert_eq!(name(&tokens), None);
        tokens.renew(|| issued("new")).expect("logged in");
        // The late answer of a thread that still used the old one.
        tokens.forget(&Secret::new("old".into()));
        assert_eq!(name(&tokens).as_deref(), Some("new"));
    }

    #[test]
    fn renewed_a_margin_before_the_end_but_never_for_each_message() {
        for (life, used) in [
            (DAY, DAY - MARGIN),
            (MARGIN, MARGIN / 2),
            (Duration::from_secs(10), Duration::from_secs(5)),
            (Duration::ZERO, SERVES_MIN),
        ] {
            assert_eq!(serves(life), used, "life {life:?}");
        }
    }
}
