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
use crate::operations::text::file::FileBytes;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::opt_outs::refusals::RefusingJob;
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
        let job = jobs::named(&*operator.read()?, &self.name)?;
        let name = self.name.clone();
        let refusing = RefusingJob::named(&*operator.read()?, &name)?.unwrap_or_default();
        if job.is_some() && !refusing.awaited_scopes.is_empty() && !self.yes {
            let text = format!(
                "Refusals of the job {name} are forgotten or lost, and messages wait until it reads them again. Without the job, those \
                 messages go, also to the customers who refuse."
            );
            return Err(Refusal::in_field(Kind::Conflict, "yes", text));
        }

        let by = By::new(who, Did::RemoveJob, None);
        let is_removed = operator.write(move |turn| {
            let is_removed = turn.remove_job(&name)?;
            if is_removed {
                turn.audit(&by, &name, None, None)?;
            }
            Ok(is_removed)
        })?;

        if !is_removed {
            return Err(unknown_job(&self.name));
        }
        if job.is_some_and(|job| job.command == jobs::SUPPRESS) {
            let name = &self.name;
            return Ok(match refusals::retire(operator, name)? {
                0 => format!("Removed the job {name}. No message waits for it any more."),
                count => format!(
                    "Removed the job {name}. Its refusals ({count}) still block messages, whatever the flags say. To end them, run \
                     `onceward suppress remove --job {name}`."
                ),
            });
        }
        Ok(format!(
            "Removed the job {}. Its messages and keys are kept, and queued messages will still be sent. If it runs again, it is treated as a new job.",
            self.name
        ))
    }
}
