//! What the responses have shown about a login's token, and what follows from that.
//!
//! A vendor may refuse a stale token with any response, even one that the rules take for a
//! rejection. So failures lead to a *precautionary login*, although the token has not expired. That
//! changes no outcome: the rules alone decide which messages are retried.
//!
//! A denial of a token that has worked is probably its early expiry. It counts as account trouble
//! only if the next token is denied, too.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use crate::adapters::is_denial;
use crate::model::message::{MessageId, Outcome};
use crate::settings::secret::Secret;

/// This many failures in a row call for a precautionary login.
const FAILURES_MAX: u32 = 3;
/// The shortest time between precautionary logins. Vendors limit logins, and most failures have
/// another cause.
const PRECAUTION_GAP: Duration = Duration::from_secs(60);
/// The most denied messages to remember: as many as can be in flight.
const DENIALS_MAX: usize = 256;

/// Plain data: callers pass in the time.
#[derive(Default)]
pub(super) struct TokenRecord {
    latest: Latest,
    last_precaution: Option<Instant>,
    /// The messages that were denied and have not ended, oldest first. Nearly always empty.
    denied: VecDeque<MessageId>,
}

/// The token from the latest login.
#[derive(Default)]
struct Latest {
    token: Option<Secret>,
    is_used: bool,
    /// Whether the vendor has accepted or rejected a message with it.
    has_worked: bool,
    is_refused: bool,
    failures_in_a_row: u32,
    /// Stays set until the login, so that a late success of an earlier request cannot call it off.
    needs_precaution: bool,
}

/// What a response means for its token.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Standing {
    Kept,
    /// The token is dropped, and the outcome stands.
    Refused,
    /// The token is dropped, and the denial is no account trouble.
    Expired,
}

impl TokenRecord {
    pub(super) fn note_login(&mut self, token: &Secret) {
        // A server may reissue the same token. If it has refused that one, a second denial must
        // count as account trouble.
        let has_worked = self.is_latest(token) && self.latest.has_worked && !self.latest.is_refused;

        self.latest = Latest {
            token: Some(token.clone()),
            has_worked,
            ..Latest::default()
        };
    }

    /// Records the start of a request.
    pub(super) fn note_use(&mut self) {
        self.latest.is_used = true;
    }

    /// Records the response to a message.
    pub(super) fn note_response(
        &mut self,
        token: &Secret,
        message: &MessageId,
        status: u16,
        outcome: &Outcome,
    ) -> Standing {
        let is_accepted = matches!(outcome, Outcome::Accepted { .. });
        let is_rejected = matches!(
            outcome,
            Outcome::Rejected {
                is_from_proxy: false,
                ..
            }
        );
        let is_denied = is_denial(outcome);
        let is_refused = is_denied || status == 401;

        let is_first_denial = is_denied && self.add_denial(message);
        if is_accepted || is_rejected {
            self.denied.retain(|denied| denied != message);
        }

        // A token that has been replaced says nothing about the account. Its successor will.
        let is_latest = self.is_latest(token);
        let may_have_expired = !is_latest || self.latest.has_worked;

        if is_latest {
            let latest = &mut self.latest;
            latest.has_worked |= is_accepted || is_rejected;
            latest.is_refused |= is_refused;
            latest.failures_in_a_row = if is_accepted {
                0
            } else {
                latest.failures_in_a_row.saturating_add(1)
            };
        }

        if is_first_denial && may_have_expired {
            Standing::Expired
        } else if is_refused {
            Standing::Refused
        } else {
            Standing::Kept
        }
    }

    /// Records a lookup whose response was of no use.
    pub(super) fn note_failed_lookup(&mut self, token: &Secret) {
        if self.is_latest(token) {
            self.latest.failures_in_a_row = self.latest.failures_in_a_row.saturating_add(1);
        }
    }

    /// Asks for a precautionary login, unless the token is new.
    pub(super) fn distrust(&mut self, now: Instant) {
        if self.latest.is_used && self.allows_precaution(now) {
            self.latest.needs_precaution = true;
        }
    }

    /// Whether a precautionary login must come before the next request.
    pub(super) fn needs_precaution(&mut self, now: Instant) -> bool {
        if self.latest.failures_in_a_row >= FAILURES_MAX && self.allows_precaution(now) {
            self.latest.needs_precaution = true;
        }
        self.latest.needs_precaution
    }

    /// Records a precautionary login, whether or not it has succeeded.
    pub(super) fn note_precaution(&mut self, now: Instant) {
        self.last_precaution = Some(now);
        self.latest.needs_precaution = false;
    }

    fn allows_precaution(&self, now: Instant) -> bool {
        self.last_precaution
            .is_none_or(|last| last + PRECAUTION_GAP <= now)
    }

    fn is_latest(&self, token: &Secret) -> bool {
        self.latest.token.as_ref() == Some(token)
    }

    /// Returns whether this is the message's first denial.
    fn add_denial(&mut self, message: &MessageId) -> bool {
        if self.denied.contains(message) {
            return false;
        }

        if self.denied.len() == DENIALS_MAX {
            self.denied.pop_front();
        }
        self.denied.push_back(message.clone());
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::adapters::not_sent;
    use crate::base::clock;
    use crate::model::message::NotSentKind;

    fn secret(token: &str) -> Secret {
        Secret::new(token.to_owned())
    }

    fn respond(record: &mut TokenRecord, token: &str, message: &str, status: u16) -> Standing {
        let outcome = match status {
            200 => Outcome::Accepted {
                code: String::new(),
                vendor_ref: None,
            },
            400 => Outcome::Rejected {
                code: String::new(),
                reason: String::new(),
                is_from_proxy: false,
            },
            _ => not_sent(NotSentKind::Denied, None, String::new()),
        };
        record.note_use();
        record.note_response(&secret(token), &MessageId::new(message), status, &outcome)
    }

    /// A step is a login, like `t1`, or a response to a token and a message, like `t1 a 200`.
    #[test]
    fn a_denial_is_an_expiry_only_if_a_new_token_may_mend_it() {
        for (steps, expected) in [
            ("t1, t1 a 403", Standing::Refused),
            ("t1, t1 a 200, t1 b 403", Standing::Expired),
            ("t1, t1 a 400, t1 b 401", Standing::Expired),
            ("t1, t1 a 200, t1 b 403, t1 c 403", Standing::Expired),
            ("t1, t1 a 200, t1 b 403, t2, t2 c 403", Standing::Refused),
            // The second denial of a message.
            (
                "t1, t1 a 200, t1 b 403, t2, t2 c 200, t2 b 403",
                Standing::Refused,
            ),
            // A late response to the former token.
            (
                "t1, t1 a 200, t1 b 403, t2, t2 b 200, t1 c 403",
                Standing::Expired,
            ),
            ("t1, t2, t1 a 403", Standing::Expired),
            // The server reissues its token.
            ("t1, t1 a 200, t1, t1 b 403", Standing::Expired),
            ("t1, t1 a 200, t1 b 403, t1, t1 c 403", Standing::Refused),
        ] {
            let mut record = TokenRecord::default();
            let mut last = Standing::Kept;
            for step in steps.split(", ") {
                match Vec::from_iter(step.split(' '))[..] {
                    [token, message, status] => {
                        last = respond(&mut record, token, message, status.parse().unwrap());
                    }
                    _ => record.note_login(&secret(step)),
                }
            }
            assert_eq!(last, expected, "{steps}");
        }
    }

    #[test]
    fn failures_in_a_row_call_for_one_login_a_minute() {
        let now = clock::mono();
        let mut record = TokenRecord::default();
        record.note_login(&secret("t1"));
        record.distrust(now);

        for status in [400, 400, 200, 400, 400, 400] {
            assert!(!record.needs_precaution(now));
            respond(&mut record, "t1", "a", status);
        }
        assert!(record.needs_precaution(now));

        // The login fails.
        record.note_precaution(now);
        record.distrust(now + PRECAUTION_GAP / 2);
        assert!(!record.needs_precaution(now + PRECAUTION_GAP / 2));
        assert!(record.needs_precaution(now + PRECAUTION_GAP));

        respond(&mut record, "t1", "a", 200);
        assert!(record.needs_precaution(now + PRECAUTION_GAP));
        record.note_login(&secret("t2"));
        assert!(!record.needs_precaution(now + PRECAUTION_GAP));
    }

    #[test]
    fn a_token_is_proven_only_by_its_own_responses() {
        let mut record = TokenRecord::default();
        record.note_login(&secret("t1"));
        respond(&mut record, "t1", "a", 200);
        record.note_login(&secret("t2"));
        respond(&mut record, "t1", "b", 200);
        assert_eq!(respond(&mut record, "t2", "c", 403), Standing::Refused);

        // The server reissues a token that has never worked.
        record.note_login(&secret("t3"));
        record.note_login(&secret("t3"));
        assert_eq!(respond(&mut record, "t3", "d", 403), Standing::Refused);
    }

    #[test]
    fn a_rejection_by_a_proxy_proves_no_token_and_any_401_drops_it() {
        let settings = crate::adapters::http::tests::settings("https://d.example", "");
        let answer = crate::net::client::Answer::for_tests(
            400,
            "<html><title>400 The SSL certificate error</title>",
        );
        let by_proxy = crate::adapters::http::rules::read(&settings, &answer);
        assert!(matches!(
            &by_proxy,
            Outcome::Rejected {
                is_from_proxy: true,
                ..
            }
        ));

        let token = secret("t1");
        let message = MessageId::new("a");
        let mut record = TokenRecord::default();
        record.note_login(&token);
        record.note_response(&token, &message, 400, &by_proxy);
        assert_eq!(respond(&mut record, "t1", "b", 403), Standing::Refused);

        let busy = not_sent(NotSentKind::Refused, None, String::new());
        let standing = record.note_response(&token, &message, 401, &busy);
        assert_eq!(standing, Standing::Refused);
    }

    #[test]
    fn the_denial_of_a_message_is_forgotten_when_it_ends() {
        for status in [200, 400] {
            let mut record = TokenRecord::default();
            respond(&mut record, "t1", "a", 403);
            respond(&mut record, "t1", "a", status);
            assert!(record.denied.is_empty());
        }
    }

    #[test]
    fn lookups_with_a_former_token_call_for_no_login() {
        let mut record = TokenRecord::default();
        record.note_login(&secret("t2"));

        for (token, expected) in [("t1", false), ("t2", true)] {
            (0..FAILURES_MAX).for_each(|_| record.note_failed_lookup(&secret(token)));
            assert_eq!(record.needs_precaution(clock::mono()), expected);
        }
    }
}
