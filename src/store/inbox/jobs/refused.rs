//! When a job's refusal ends a message. A member may have agreed since the job's last run, perhaps in
//! the very commit that has queued her coupon. So only a run that began after that decides.

use rusqlite::Result;

use super::Job;
use super::first_run::WAIT_MAX;
use crate::base::clock;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::policy::consent::OptOut;
use crate::store::inbox::opt_outs::refusals::RefusingJob;
use crate::store::inbox::{Meta, Turn, set_meta};

/// A due message that an opt-out or a job's refusal covers.
pub(crate) struct Refused<'a> {
    pub(crate) message: &'a Message,
    /// When it was ingested. Unlike its creation time, that is certainly after its commit.
    pub(crate) taken_at_ms: i64,
    /// The agent's start, or a later `adopt`.
    pub(crate) started_ms: i64,
    pub(crate) now_ms: i64,
}

impl Refused<'_> {
    /// Until when it waits for a run, and the reason. `None` if one of the `covering` refusals is final.
    pub(crate) fn wait(
        &self,
        turn: &Turn<'_>,
        covering: &[OptOut],
    ) -> Result<Option<(i64, String)>> {
        let mut waits = Vec::new();
        for refusal in covering {
            let job = refusal.job.as_deref().map(|name| super::named(turn, name));
            let Some(job) = job.transpose()?.flatten() else {
                return Ok(None);
            };
            match self.wait_for(turn, &job)? {
                Some((until_ms, reason)) if until_ms > self.now_ms => {
                    waits.push((until_ms, reason, job.name))
                }
                _ => return Ok(None),
            }
        }

        for (_, _, job) in &waits {
            set_meta(turn, Meta::JobAwaited.of(job), "")?;
        }
        Ok(waits
            .into_iter()
            .min()
            .map(|(until_ms, reason, _)| (until_ms, reason)))
    }

    fn wait_for(&self, turn: &Turn<'_>, job: &Job) -> Result<Option<(i64, String)>> {
        let name = &job.name;
        let refusing = RefusingJob::named(turn, name)?.unwrap_or_default();
        let (until_ms, what) = if refusing.unconfirmed.is_some() {
            (
                self.now_ms + clock::ms(WAIT_MAX),
                "until a person confirms which refusals end",
            )
        } else if job.read_from_ms() > Some(self.taken_at_ms) {
            return Ok(None);
        } else {
            let due_ms = self
                .message
                .not_before_ms
                .min(self.now_ms)
                .max(self.taken_at_ms);
            (
                due_ms.max(self.started_ms) + job.overdue_ms,
                "for the next run",
            )
        };

        // It must match `markers::WAITS_FOR_YES`.
        let reason = ReasonCode::JobWait.with(format_args!(
            "the job {name} has read that this customer refuses, so it waits {what}. It goes only if her flag is yes then"
        ));
        let deadline_ms = self.message.expires_at_ms.unwrap_or(i64::MAX);
        Ok(Some((until_ms.min(deadline_ms), reason)))
    }
}
