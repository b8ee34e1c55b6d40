//! Acts on all messages that have one kind of hold: that of a limit, a new job or a restore. A
//! release lifts only that hold.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::change::{Action, Change};
use super::lift::Lift;
use super::outcome::Changed;
use super::run::Run;
use crate::base::clock;
use crate::model::reason::ReasonCode;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::inbox::rules::skips::Bulk;
use crate::store::inbox::{self, Record, jobs};

/// A key of `[limits]`.
#[derive(Clone, Copy, Debug, Serialize, Deserialize, clap::ValueEnum, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[value(rename_all = "snake_case")]
pub enum Limit {
    SameText,
    PerRecipient,
    Total,
}

impl Limit {
    pub(crate) fn parse(name: &str) -> Result<Self, Refusal> {
        clap::ValueEnum::from_str(name, false).map_err(|_| {
            Refusal::not_found(format!(
                "unknown limit {name:?}. Choose same_text, per_recipient or total"
            ))
        })
    }

    fn reason_code(self) -> ReasonCode {
        match self {
            Self::SameText => ReasonCode::LimitSameText,
            Self::PerRecipient => ReasonCode::LimitPerRecipient,
            Self::Total => ReasonCode::LimitTotal,
        }
    }
}

/// Selects the messages that have one hold now. Those that get it meanwhile, as from a runaway job,
/// keep it.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Held {
    /// By this limit.
    OverLimit(Limit),
    /// By this job, because it was new.
    NewJob(String),
    /// By `adopt`.
    Restored {
        /// Only those that are not yet due.
        scheduled: bool,
    },
}

impl Held {
    pub(super) fn apply(
        &self,
        change: &Change,
        operator: &Operator,
        who: &str,
    ) -> Result<Changed, Refusal> {
        match self {
            Self::OverLimit(limit) => {
                change_held(change, limit.reason_code(), |_| true, operator, who)
            }
            Self::NewJob(job) => {
                let held = jobs::held_by(&*operator.read()?, job)?;
                let remark = explain(&*operator.read()?, job, change.action, held.is_empty())?;

                let is_meant = |record: &Record| held.contains(&record.id);
                let mut changed = change_held(change, ReasonCode::NewJob, is_meant, operator, who)?;
                changed.text += &remark;
                Ok(changed)
            }
            Self::Restored { scheduled } => {
                operator.require_adopted()?;
                let now = clock::now();
                if *scheduled && !now.trusted {
                    return Err(Refusal::try_again(format!(
                        "the clock is not synchronised, so the agent cannot tell which messages are not yet due. {}",
                        clock::when_to_try_again()
                    )));
                }

                let is_meant = |record: &Record| !scheduled || is_scheduled(record, now.ms);
                change_held(change, ReasonCode::Adopted, is_meant, operator, who)
            }
        }
    }
}

/// What a change of a job's first run leaves alone, although somebody may expect otherwise. Fails if it cannot
/// know what is meant.
fn explain(
    inbox: &Connection,
    name: &str,
    action: Action,
    finds_none: bool,
) -> Result<String, Refusal> {
    const FIND_THEM: &str =
        "Find them with `onceward queue --state HELD`, and cancel them by their keys";

    let job = jobs::named(inbox, name)?;
    let is_cancel = action == Action::Cancel;
    let has_untraced = is_cancel && jobs::held_without_job(inbox)? > 0;
    // A rebuilt inbox knows no job until it has run, and then takes it for a new one.
    let may_be_rebuilt = match &job {
        Some(job) => job.is_new && job.command == jobs::ENQUEUE,
        None => jobs::all(inbox)?.is_empty(),
    };

    if finds_none && has_untraced && may_be_rebuilt {
        let text = format!(
            "some job messages are on hold after a restore, and it is unclear whether they are from this job's first run. Nothing was cancelled. {FIND_THEM}"
        );
        return Err(Refusal::new(Kind::Conflict, text));
    }

    Ok(match job {
        None if finds_none => return Err(unknown_job(name)),
        Some(job) if job.command == jobs::SEND => {
            " This job keeps a list, whose first run is not held. Use --batch with the list's name instead.".into()
        }
        Some(job) if job.command == jobs::SUPPRESS => " This job adds opt-outs, and has no messages.".into(),
        _ if has_untraced => format!(" Other job messages stay on hold because of a restore. {FIND_THEM} if you meant those too."),
        Some(job) if finds_none && job.is_new => " The job has no held messages yet. Its first messages will be held.".into(),
        _ => String::new(),
    })
}

/// Whether the application has asked for a later time, and no operator has brought that forward.
pub(crate) fn is_scheduled(record: &Record, now_ms: i64) -> bool {
    record.message.not_before_ms > now_ms.max(record.message.created_at_ms)
        && record.due_ms > now_ms
}

fn change_held(
    change: &Change,
    code: ReasonCode,
    is_meant: impl Fn(&Record) -> bool,
    operator: &Operator,
    who: &str,
) -> Result<Changed, Refusal> {
    let mut run = Run::new(change, operator, who, Lift::Only(code));
    let mut ids = Vec::new();
    let mut after = 0;
    let snapshot = operator.snapshot()?;
    while let Some(records) = inbox::held_for(&snapshot, code, &mut after)? {
        for record in records.iter().filter(|record| is_meant(record)) {
            ids.push(record.message.message_id.to_string());
        }
    }
    drop(snapshot);

    if code == ReasonCode::Adopted {
        run.skip_as(Bulk::Restored);
    }
    run.named(&ids, None)?;
    run.free_originals()?;
    Ok(run.finish())
}

pub(crate) fn unknown_job(name: &str) -> Refusal {
    Refusal::not_found(format!(
        "unknown job {name:?}. `onceward status` lists the jobs"
    ))
}
