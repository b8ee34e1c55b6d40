//! Adds and forgets the refusals of a job of opt-outs.
//!
//! # Invariant
//!
//! **Messages wait while refusals are forgotten** (`first_run::lacks_refusals`).

use serde::{Deserialize, Serialize};

use super::run::Run;
use crate::base::kill;
use crate::model::recipient;
use crate::operations::opt_outs::Covers;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::opt_outs::refusals::{self, RefusingJob};
use crate::store::inbox::{By, Did, jobs};
use crate::store::outbox::suppress::refusing_jobs;

pub(super) const ROWS_PER_TURN: usize = 1_000;

/// Notes in `outbox.db` that the job has refusals. Call it before adding any.
pub(super) fn note(operator: &Operator, job: &str, scope: &Covers) -> Result<(), Refusal> {
    let (name, scope) = (job.to_owned(), scope.clone());
    Ok(operator
        .outbox
        .write(1, move |tx| refusing_jobs::note(tx, &name, &scope))?)
}

pub(super) fn add(
    operator: &Operator,
    job: &str,
    numbers: &[String],
    scope: &Covers,
    who: &str,
) -> Result<(), Refusal> {
    let region = operator.settings.agent.region;
    for numbers in numbers.chunks(ROWS_PER_TURN) {
        let target = match numbers {
            [one] => words::masked(one),
            many => format!("{} recipients", many.len()),
        };
        let readings = Vec::from_iter(numbers.iter().map(|text| recipient::keys(text, region)));
        let by = By::new(who, Did::OptOut, Some(format!("job {job}")));
        let (job, scope) = (job.to_owned(), scope.clone());

        operator.write(move |turn| {
            for keys in &readings {
                turn.add_refusal(&job, keys, &scope)?;
            }
            turn.audit(&by, &target, None, None)
        })?;
        operator.running()?.note_new_refusals();
        let _ = kill::point("job-after-refusals");
    }
    Ok(())
}

/// `suppress remove --job`: forgets all of a job's refusals, for a query that was wrong.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ForgetRefusals {
    pub(crate) job: String,
    /// Only returns the question.
    pub(crate) dry_run: bool,
}

impl Request for ForgetRefusals {
    const NAME: &'static str = "forget_refusals";
    const ACTS: bool = true;
    type Answer = String;

    fn answer(&self, operator: &Operator, who: &str) -> Result<String, Refusal> {
        let _only_change = refusals::exclude_others();
        let _no_run = Run::exclude_others();
        let name = &self.job;
        let job = jobs::named(&*operator.read()?, name)?;

        let mut ids = Vec::new();
        let mut count = 0;
        let mut scopes = Vec::<Covers>::new();
        refusals::for_each(&*operator.read()?, name, |refusal| {
            ids.push(refusal.id);
            count += u32::from(refusal.is_main());
            if !scopes.iter().any(|scope| scope.is_same(&refusal.scope)) {
                scopes.push(refusal.scope);
            }
        })?;
        if ids.is_empty() {
            return Err(Refusal::not_found(format!(
                "no job {name:?} has refusals of its own. See `onceward suppress list`"
            )));
        }

        let refusals = words::count(count, "refusal", "refusals");
        if self.dry_run {
            let consequence = match job {
                Some(_) => {
                    "Their messages wait for its next run. That run cannot bring back the refusal of a member whose row is \
                            gone, so she gets messages again."
                }
                None => "The job was removed, so those customers get messages again.",
            };
            return Ok(format!(
                "This forgets {refusals} of the job {name}, the real ones too. {consequence}"
            ));
        }

        // The wait begins before any refusal is gone.
        let by = By::new(who, Did::OptIn, Some(format!("job {name}, forgotten")));
        let (job_name, is_removed) = (name.clone(), job.is_none());
        operator.write(move |turn| {
            turn.store_refusing_job(&job_name, &RefusingJob::default())?;
            if let Some(job) = job.clone() {
                turn.await_refusals(job, &scopes, "its refusals were forgotten")?;
            }
            turn.audit(&by, &format!("{count} recipients"), None, None)
        })?;

        for ids in ids.chunks(ROWS_PER_TURN) {
            let ids = ids.to_vec();
            operator.write(move |turn| ids.iter().try_for_each(|id| turn.delete_refusal(*id)))?;
        }
        if is_removed {
            retire(operator, name)?;
        }
        Ok(format!("Forgot {refusals}."))
    }
}

/// The number of refusals of a job that was removed. Without any, no later
/// `adopt` waits for it.
pub(super) fn retire(operator: &Operator, job: &str) -> Result<u32, Refusal> {
    let mut count = 0;
    refusals::for_each(&*operator.read()?, job, |refusal| {
        count += u32::from(refusal.is_main())
    })?;
    if count == 0 {
        let name = job.to_owned();
        operator
            .outbox
            .write(1, move |tx| refusing_jobs::remove(tx, &name))?;
    }
    Ok(count)
}
