//! Which messages wait for a job's first successful run after the agent's start. While the agent
//! was stopped, a booking may have been cancelled, or a customer may have withdrawn her consent.
//!
//! Whatever makes a message wait notes the job that it names, here as in `refused.rs` and `unread.rs`. So
//! a run needs no rule of its own to end the wait.

use std::time::{Duration, Instant};

use rusqlite::{Connection, Result, params};

use super::{ENQUEUE, Job, SEND, SUPPRESS, lines, shared};
use crate::base::clock;
use crate::config::Settings;
use crate::model::message::{Class, Message};
use crate::model::reason::ReasonCode;
use crate::model::reason::markers::WAITS_FOR_FLAG;
use crate::policy::consent::{self, OptOut};
use crate::store::inbox::opt_outs;
use crate::store::inbox::opt_outs::refusals::{self, RefusingJob};
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Fact, Meta, Turn, Witnessed, remove_meta, set_meta};

/// The longest wait. After it, a failing job would cost every other customer her message.
pub(crate) const WAIT_MAX: Duration = Duration::from_secs(15 * 60);

/// The reason of a message that waits for this job after a start.
pub(crate) fn reason(job: &str) -> String {
    ReasonCode::JobWait.with(format_args!(
        "it waits for the first run of the job {job} since the agent's start, which may cancel it or bring an opt-out. \
         That wait ends after 15 minutes at the latest"
    ))
}

pub(super) fn is_in_scope(
    inbox: &Connection,
    settings: &Settings,
    message: &Message,
    scopes: Vec<OptOut>,
) -> Result<bool> {
    let scopes = opt_outs::follow_destinations(inbox, message, scopes)?;
    Ok(consent::judge_at(settings, &scopes, message).is_some())
}

/// The reason to wait, if the message is in the scope of refusals that are forgotten, or that only another
/// agent has read. That wait has no limit, because everybody who has ever refused would get the message.
pub(crate) fn lacks_refusals(
    inbox: &Turn<'_>,
    settings: &Settings,
    message: &Message,
) -> Result<Option<String>> {
    let is_awaited = |job: &str, scopes| -> Result<bool> {
        let is_covered = is_in_scope(inbox, settings, message, scopes)?;
        if is_covered {
            set_meta(inbox, Meta::JobAwaited.of(job), "")?;
        }
        Ok(is_covered)
    };

    for (job, scopes) in refusals::awaited(inbox)? {
        if is_awaited(&job, scopes)? {
            return Ok(Some(ReasonCode::JobWait.with(format_args!(
                "it waits for the next run of the job {job}, which must read its refusals again"
            ))));
        }
    }

    for shared::SharedJob { name, scopes, .. } in shared::missing(inbox)? {
        if is_awaited(&name, scopes)? {
            return Ok(Some(ReasonCode::JobWait.with(format_args!(
                "it waits until the job {name}, which another server has, has run on this server too"
            ))));
        }
    }
    Ok(None)
}

/// A job for which a due message must wait, and the end of that wait. The wait has run from `since`,
/// which is later than `started` after `adopt`. Only a job of opt-outs can succeed between the two.
pub(crate) fn awaited(
    inbox: &Turn<'_>,
    message: &Message,
    started: Instant,
    since: Instant,
    now: Instant,
    now_ms: i64,
) -> Result<Option<(String, Instant)>> {
    // One that a person sends early is not due by its own time.
    let is_scheduled =
        message.created_at_ms < message.not_before_ms && message.not_before_ms <= now_ms;
    let is_line = is_scheduled && lines::is_line_id(&message.message_id);
    let is_row = is_scheduled && message.dedup_key.starts_with(list_keys::PREFIX);
    let is_advertising = message.class == Class::Advertising;
    if !(is_line || is_row || is_advertising) {
        return Ok(None);
    }

    for job in super::all(inbox)? {
        let overdue = Duration::from_millis(job.overdue_ms.unsigned_abs());
        let end = since + overdue.min(WAIT_MAX);
        let counts_from = if job.command == SUPPRESS {
            started
        } else {
            since
        };
        if end <= now || job.is_current_at(counts_from) {
            continue;
        }

        let is_awaited = match job.command.as_str() {
            SUPPRESS => is_advertising,
            ENQUEUE => is_line && has_line(inbox, &job, message)?,
            SEND => is_row && has_row(inbox, &job, message)?,
            _ => false,
        };
        if is_awaited {
            set_meta(inbox, Meta::JobAwaited.of(&job.name), "")?;
            return Ok(Some((job.name, end)));
        }
    }
    Ok(None)
}

/// A message from a release before 0.16.0 may be that of any job.
fn has_line(inbox: &Connection, job: &Job, message: &Message) -> Result<bool> {
    let names = Fact::ScheduledByJob.values(inbox, message.message_id.as_str())?;
    Ok(names.is_empty() || names.contains(&job.name))
}

fn has_row(inbox: &Connection, job: &Job, message: &Message) -> Result<bool> {
    let batch = super::setup(inbox, &job.name)?.batch;
    let name = batch.as_ref().unwrap_or(&job.name);
    let prefix = format!("{}{name}:", list_keys::PREFIX);
    Ok(message.dedup_key.starts_with(&prefix))
}

impl Turn<'_> {
    /// Makes the messages in these scopes wait until the job has read its refusals again. Until then it
    /// counts as failed, for this `cause`, which raises an alert.
    pub(crate) fn await_refusals(
        &self,
        mut job: Job,
        scopes: &[OptOut],
        cause: &str,
    ) -> Result<()> {
        // A run that has begun already may have a wrong query, and must not count.
        job.note_start(clock::uptime_ms(clock::mono()));
        job.failure = Some(cause.to_owned());
        self.store_job(&job)?;

        let mut refusing = RefusingJob::named(self, &job.name)?.unwrap_or_default();
        refusing.awaited_scopes.extend_from_slice(scopes);
        self.store_refusing_job(&job.name, &refusing)
    }

    /// Before `adopt`: begins that wait if a restore or a rebuild may have lost refusals of this job.
    /// Returns whether it has. `has_refused` means that `outbox.db` knows of its refusals, and
    /// `is_installed` that it has a file.
    pub(crate) fn await_lost_refusals(
        &self,
        name: &str,
        scope: &OptOut,
        has_refused: bool,
        is_installed: bool,
        started: Instant,
    ) -> Result<bool> {
        let is_whole = Witnessed::read(self)?.is_some_and(|witnessed| witnessed.covers_backup);
        let are_missing = has_refused && RefusingJob::named(self, name)?.is_none();
        let has_read_again =
            |job: &Job| job.last_success_ms().is_some() && job.is_current_at(started);
        let job = match super::named(self, name)? {
            Some(job) if are_missing || !(is_whole || has_read_again(&job)) => job,
            None if are_missing || !is_whole && is_installed => Job {
                overdue_ms: clock::ms(WAIT_MAX),
                ..Job::new(name)
            },
            _ => return Ok(false),
        };

        let job = Job {
            command: SUPPRESS.to_owned(),
            ..job
        };
        self.await_refusals(
            job,
            std::slice::from_ref(scope),
            "its refusals may have been lost with inbox.db",
        )?;
        Ok(true)
    }

    /// If any message may wait for this job, makes all that wait for a job due again, which reads
    /// all queued messages. Their gate then decides anew. One that has waited for its customer's flag is
    /// due from now, so that it is not late.
    pub(crate) fn end_wait_for_job(&self, name: &str) -> Result<()> {
        if !remove_meta(self, Meta::JobAwaited.of(name))? {
            return Ok(());
        }

        self.execute(
            "UPDATE inbox INDEXED BY inbox_due SET due_ms = iif(reason GLOB ?2, ?3, not_before_ms), reason = NULL
              WHERE status = 'PENDING' AND destination IN (SELECT name FROM destination) AND reason GLOB ?1 || ':*'",
            params![ReasonCode::JobWait.as_str(), WAITS_FOR_FLAG, self.now_ms],
        )
        .map(drop)
    }
}
