//! The second of two taps on a button leads where the first has led. A browser shows only the
//! second response, which would otherwise say that nothing was done.
//!
//! The responses are kept in memory, for a short time. No promise depends on them: `confirm.rs`
//! refuses an old form that is no longer known here.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use onceward_wire::Answer;

use super::confirm::Effect;
use super::{Handler, Visit};
use crate::base::clock;
use crate::operations::Refusal;
use crate::operations::access::page::digest_of;
use crate::store::inbox::rules::seen::Seen;

const KEPT_FOR: Duration = Duration::from_secs(120);
const KEPT_MAX: usize = 64;

static RECENT: Mutex<VecDeque<Arc<Form>>> = Mutex::new(VecDeque::new());

/// A form that was posted.
struct Form {
    /// The digest of its path and fields, which include the login's token and `seen`.
    digest: String,
    posted: Instant,
    /// The response, once it has worked, and the inbox at that moment. A second tap waits for this lock.
    response: Mutex<Option<(Answer, Seen)>>,
}

impl Form {
    fn find_or_add(digest: String) -> Arc<Self> {
        let now = clock::mono();
        let mut recent = RECENT.lock().unwrap_or_else(PoisonError::into_inner);
        recent.retain(|form| now.duration_since(form.posted) < KEPT_FOR);
        if let Some(known) = recent.iter().find(|form| form.digest == digest) {
            return known.clone();
        }

        let form = Arc::new(Self {
            digest,
            posted: now,
            response: Mutex::default(),
        });
        recent.push_front(form.clone());
        recent.truncate(KEPT_MAX);
        form
    }
}

impl Visit<'_> {
    /// [`Self::act_as_confirmed`], for a form that may have just been posted.
    pub(super) fn act_once(self, act: Handler, ask: Handler) -> Result<Answer, Refusal> {
        if self.field("seen").is_none() {
            return self.act_as_confirmed(act, ask);
        }

        let path = self.head.path();
        let form = Form::find_or_add(digest_of(&format!("{path} {:?}", self.fields)));
        let mut first = form.response.lock().unwrap_or_else(PoisonError::into_inner);

        // Other forms run again. A second "Stop sending" must stop what somebody has started since.
        let is_bulk_cancel = path == "/cancel" && self.field("id").is_none();
        let works_once = self.effect() == Effect::SendsOrSettles || is_bulk_cancel;
        if works_once && let Some((response, then)) = &*first {
            // A redirect leads to the present state, but a page's counts can become untrue.
            if response.status == 303 || !then.has_missed_any_action(&*self.operator.read()?)? {
                return Ok(response.clone());
            }
            *first = None;
        }

        let operator = self.operator;
        let before = self.seen.clone();
        let response = match self.act_as_confirmed(act, ask) {
            Ok(response) if response.status < 400 => response,
            refused if has_nothing_to_do(&refused) => {
                return first.clone().map_or(refused, |(response, _)| Ok(response));
            }
            failed => return failed,
        };

        // While the inbox is unchanged, a new question has the same fields, and is a new attempt.
        let after = operator.seen()?;
        if after != before && (works_once || response.status == 303) {
            *first = Some((response.clone(), after));
        }
        Ok(response)
    }
}

/// Whether an action was refused because its object is gone or in another state.
fn has_nothing_to_do(outcome: &Result<Answer, Refusal>) -> bool {
    let status = match outcome {
        Ok(response) => response.status,
        Err(refusal) => refusal.kind.codes().1,
    };
    matches!(status, 404 | 409)
}
