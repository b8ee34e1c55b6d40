//! Adds, ends and forgets the refusals of a job of opt-outs.
//!
//! # Invariants
//!
//! - **Only a written yes ends a refusal,** or another refusal of that number which replaces it. A
//!   query that loses rows ends none.
//! - **A run that would end many ends none, and nor does a later one,** until a person confirms
//!   their number. An inverted query could otherwise end them a few at a time.
//! - **Messages wait while refusals are forgotten** (`first_run::lacks_refusals`).

use std::collections::{HashMap, HashSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use serde::{Deserialize, Serialize};

use super::consent::Answers;
use super::run::Run;
use crate::model::recipient;
use crate::operations::opt_outs::{Covers, Origin};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::opt_outs::refusals::{self, RefusingJob};
use crate::store::inbox::{By, Did, jobs};
use crate::store::outbox::suppress::refusing_jobs;

/// The most refusals that a run ends without a person.
const ENDED_MAX: u32 = 50;
const ROWS_PER_TURN: usize = 1_000;

/// Held from a comparison with the stored refusals until its last write.
pub(super) fn exclude_others() -> MutexGuard<'static, ()> {
    static CHANGING: Mutex<()> = Mutex::new(());
    CHANGING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A stored row that is to be deleted.
#[derive(Clone)]
struct Ending {
    id: i64,
    /// The masked number. `None` if that frees nobody: in the further rows of an ambiguous number,
    /// and if a wider refusal replaces the row.
    masked: Option<String>,
}

/// How a run's answers differ from the job's refusals.
pub(super) struct Difference {
    /// The number of refusals before the run.
    pub(super) stored: u32,
    /// The numbers that refuse, and have no refusal with the run's scope. Each is there once.
    pub(super) new: Vec<String>,
    endings: Vec<Ending>,
}

impl Difference {
    pub(super) fn of(
        operator: &Operator,
        job: &str,
        answers: &Answers,
        scope: &Covers,
    ) -> Result<Self, Refusal> {
        let region = operator.settings.agent.region;
        let phone_of = |text: &String| recipient::keys(text, region).into_iter().next();
        let agreeing = HashSet::<String>::from_iter(answers.agreeing.iter().filter_map(phone_of));

        // For each number that refuses, its place among the answers, until it turns out to be known.
        let mut refusing = HashMap::new();
        for (at, text) in answers.refusing.iter().enumerate() {
            refusing.extend(phone_of(text).map(|phone| (phone, Some(at))));
        }

        let names = Origin::names(operator)?;
        let mut stored = 0;
        let mut endings = Vec::new();
        refusals::for_each(&*operator.read()?, job, |refusal| {
            stored += u32::from(refusal.is_main);
            let mut is_widened = false;
            let ends = match refusing.get_mut(&refusal.phone) {
                Some(place) if refusal.scope.is_same(scope) => {
                    *place = None;
                    false
                }
                // The job's file has another scope now.
                Some(_) => {
                    let destination = names.current(&refusal.scope.destination).to_owned();
                    is_widened = scope.includes(&Covers {
                        destination,
                        ..refusal.scope.clone()
                    });
                    answers.has_consent_column
                }
                None => agreeing.contains(&refusal.phone),
            };

            if ends {
                let masked = || words::masked(&recipient::stored_form(&refusal.phone, region));
                endings.push(Ending {
                    id: refusal.id,
                    masked: (refusal.is_main && !is_widened).then(masked),
                });
            }
        })?;

        let mut places = Vec::from_iter(refusing.into_values().flatten());
        places.sort_unstable();
        let new = places
            .into_iter()
            .map(|at| answers.refusing[at].clone())
            .collect();
        Ok(Self {
            stored,
            new,
            endings,
        })
    }

    pub(super) fn ending(&self) -> u32 {
        self.endings
            .iter()
            .filter(|row| row.masked.is_some())
            .count() as u32
    }

    /// Whether a person must confirm the endings first. `confirmed` is the number that one has agreed to.
    pub(super) fn needs_person(
        &self,
        job: &RefusingJob,
        has_doubled: bool,
        confirmed: Option<u32>,
    ) -> bool {
        let seems_inverted = has_doubled && 2 * self.ending() > self.stored;
        match confirmed {
            Some(count) => self.ending() > count,
            None => self.ending() > ENDED_MAX || seems_inverted || job.unconfirmed.is_some(),
        }
    }

    pub(super) fn end(&self, operator: &Operator, job: &str, who: &str) -> Result<(), Refusal> {
        for rows in self.endings.chunks(ROWS_PER_TURN) {
            let rows = rows.to_vec();
            let by = By::new(who, Did::OptIn, Some(format!("job {job}")));
            operator.write(move |turn| {
                for row in &rows {
                    turn.delete_refusal(row.id)?;
                    if let Some(masked) = &row.masked {
                        turn.audit(&by, masked, None, None)?;
                    }
                }
                Ok(())
            })?;
        }
        Ok(())
    }
}

pub(super) fn add(
    operator: &Operator,
    job: &str,
    numbers: &[String],
    scope: &Covers,
    who: &str,
) -> Result<(), Refusal> {
    if numbers.is_empty() {
        return Ok(());
    }

    let (name, noted) = (job.to_owned(), scope.clone());
    operator
        .outbox
        .write(1, move |tx| refusing_jobs::note(tx, &name, &noted))?;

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
        let _only_change = exclude_others();
        let _no_run = Run::exclude_others();
        let name = &self.job;
        let job = jobs::named(&*operator.read()?, name)?;

        let mut ids = Vec::new();
        let mut count = 0;
        let mut scopes = Vec::<Covers>::new();
        refusals::for_each(&*operator.read()?, name, |refusal| {
            ids.push(refusal.id);
            count += u32::from(refusal.is_main);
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
                            gone or whose flag is empty, so she gets messages again."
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
        count += u32::from(refusal.is_main)
    })?;
    if count == 0 {
        let name = job.to_owned();
        operator
            .outbox
            .write(1, move |tx| refusing_jobs::remove(tx, &name))?;
    }
    Ok(count)
}
