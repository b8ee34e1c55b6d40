//! Watched jobs: programs, usually database queries, that a timer runs and whose output is sent.
//!
//! The command runs the program (`src/cli/job/`), and passes its whole output to the agent in one
//! request. `lines.rs` queues the messages of `enqueue --job`, after `cancellations.rs` has applied
//! its cancellations. `list.rs` uploads the list of `send --job`, `opt_outs.rs` follows the refusals of
//! a job with `[opt_outs]`, and `run.rs` keeps the job's record for all three. `large.rs` takes an output of lines that is too large for an ordinary request.

mod cancellations;
mod consent;
mod difference;
mod large;
mod left_behind;
mod lines;
mod list;
mod opt_outs;
mod output;
mod refusals;
mod review;
mod run;
mod session;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub(crate) use self::cancellations::CancellationsReport;
pub(crate) use self::large::{LargeRun, WAY_OUT, is_large};
pub(crate) use self::lines::{EnqueueJob, LinesReport, PreviewJob};
pub(crate) use self::list::{PreviewListJob, SendJob};
pub(crate) use self::opt_outs::{OptOutJob, OptOutsReport};
pub(crate) use self::refusals::ForgetRefusals;
use self::run::Run;
pub(crate) use self::run::digest_of;
use crate::operations::messages::actions::held::unknown_job;
use crate::operations::opt_outs::other_servers;
use crate::operations::text::file::FileBytes;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::opt_outs::refusals::awaited as awaited_refusals;
use crate::store::inbox::{By, Did, jobs};

/// A run, as the command reports it to the agent.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct JobRun {
    pub(crate) name: String,
    pub(crate) overdue_ms: i64,
    /// The machine's uptime when the program started.
    pub(crate) started_ms: i64,
    #[serde(default)]
    pub(crate) session: Session,
    #[serde(default)]
    pub(crate) has_error_output: bool,
    /// The program's output, or else why it failed, without its arguments or its error output.
    pub(crate) output: Result<FileBytes, String>,
}

/// What a query's result depends on, besides the data.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Session {
    /// The wall clock when the program started, by which its query has selected a period.
    pub(crate) wall_ms: Option<i64>,
    /// The query's time zone. Only set for the messages of a job's file, whose keys may contain a
    /// local time.
    pub(crate) time_zone: Option<String>,
    /// A digest of the query. Like `time_zone`, only set for the messages of a job's file.
    pub(crate) query: Option<String>,
    /// How sqlite3 prints a number with a fraction, which a key may contain.
    pub(crate) fraction: Option<String>,
}

/// The response to a run or a dry run that has succeeded.
#[derive(Serialize, Deserialize)]
pub(crate) struct Succeeded<T> {
    pub(crate) report: T,
    /// The time since the success before it, if that is more than `overdue_ms`.
    pub(crate) gap_ms: Option<i64>,
    /// The codes of the warnings, which [`crate::model::job_warning`] explains.
    pub(crate) warnings: BTreeSet<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RemoveJob {
    pub(crate) name: String,
    /// Needed while messages wait for the job's refusals. The refusal then names this field.
    pub(crate) yes: bool,
}

impl Request for RemoveJob {
    const NAME: &'static str = "remove_job";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let _no_run = Run::exclude_others();
        let name = &self.name;
        let job = jobs::named(&*operator.read()?, name)?;
        let is_missing = other_servers::is_missing(operator, name)?;
        if job.is_none() && !is_missing {
            return Err(unknown_job(name));
        }
        if !self.yes {
            self.ask_if_awaited(operator, is_missing)?;
        }

        if is_missing {
            other_servers::retire_job(operator, name)?;
        }
        let (by, removed) = (By::new(who, Did::RemoveJob, None), name.clone());
        operator.write(move |turn| {
            turn.remove_job(&removed)?;
            turn.audit(&by, &removed, None, None)
        })?;

        if job.is_none_or(|job| job.command == jobs::SUPPRESS) {
            return self.what_is_left(operator);
        }
        Ok(format!(
            "Removed the job {}. Its messages and keys are kept, and queued messages will still be sent. If it runs again, it is treated as a new job.",
            self.name
        ))
    }
}

impl RemoveJob {
    /// Fails with a question if the removal would end a wait for refusals.
    fn ask_if_awaited(&self, operator: &Operator, is_missing: bool) -> Result<(), Refusal> {
        let name = &self.name;
        let awaited = awaited_refusals(&*operator.read()?)?;
        let cause = if is_missing {
            format!(
                "Another server has the job {name}, and messages wait on each server that has not run it. This ends that wait on all of \
                 them. It begins again if the other server runs the job, or starts while it has the job or its refusals."
            )
        } else if awaited.iter().any(|(job, _)| job == name) {
            format!(
                "Refusals of the job {name} are forgotten or lost, and messages wait until it reads them again."
            )
        } else {
            return Ok(());
        };

        let text = format!(
            "{cause} Without the job, those messages go, also to the customers who refuse."
        );
        Err(Refusal::in_field(Kind::Conflict, "yes", text))
    }

    /// The result for a job of opt-outs.
    fn what_is_left(&self, operator: &Operator) -> Result<String, Refusal> {
        let name = &self.name;
        let mut text = format!("Removed the job {name}.");

        let count = refusals::retire(operator, name)?;
        if count > 0 {
            text += &format!(
                " Its refusals ({count}) still block messages, whatever the flags say. To end them, run `onceward suppress remove --job {name}`."
            );
        }
        if other_servers::is_missing(operator, name)? {
            text += " Messages in its scope wait while another server has the job or its refusals. Remove them there too, or if that server is \
                     lost, repeat this command.";
        } else if count == 0 {
            text += " No message waits for it any more.";
        }
        Ok(text)
    }
}
