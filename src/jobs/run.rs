//! Records the outcome of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use ring::digest::{SHA256, digest};

use super::{JobRun, Succeeded};
use crate::base::{clock, kill};
use crate::model::job_warning;
use crate::model::unused::UnusedInput;
use crate::operations::{Kind, Operator, Refusal};
use crate::service::problems::shows_gap;
use crate::store::inbox::jobs::{self, Digest, Job, Setup};
use crate::store::inbox::{self, OWN};

/// One run at a time, so that each sees the record that the one before it has left.
static RUNNING: Mutex<()> = Mutex::new(());

/// What a run or a dry run has found in the output, besides its messages.
#[derive(Default)]
pub(super) struct Findings {
    pub(super) has_lines: bool,
    pub(super) warnings: BTreeSet<String>,
}

impl Findings {
    pub(super) fn warn_if(&mut self, is_found: bool, code: &str) {
        if is_found {
            self.warnings.insert(code.to_owned());
        }
    }

    /// The response to a dry run.
    pub(super) fn preview<T>(mut self, job: Option<&Job>, report: T) -> Succeeded<T> {
        let has_printed = self.has_lines || job.is_some_and(|job| job.has_printed);
        self.warn_if(!has_printed, job_warning::NEVER_PRINTED);
        Succeeded {
            report,
            gap_ms: None,
            warnings: self.warnings,
        }
    }
}

pub(super) struct Run<'a> {
    pub(super) operator: &'a Operator,
    pub(super) job: Job,
    /// Stored only by a success.
    pub(super) setup: Setup,
    /// The invalid lines of the last success.
    pub(super) reported: BTreeSet<Digest>,
    /// The invalid lines of this run.
    pub(super) invalid: BTreeMap<Digest, UnusedInput>,
    pub(super) findings: Findings,
    /// A run that started later has finished already.
    pub(super) is_overtaken: bool,
}

impl<'a> Run<'a> {
    pub(super) fn exclude_others() -> MutexGuard<'static, ()> {
        RUNNING.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives the program's output to `work`, and stores the success or the failure.
    pub(super) fn watch<T>(
        operator: &'a Operator,
        request: &JobRun,
        command: &str,
        work: impl FnOnce(&mut Self, &[u8]) -> Result<T, Refusal>,
    ) -> Result<Succeeded<T>, Refusal> {
        let _only_run = Self::exclude_others();
        let mut run = Self::begin(operator, request, command)?;

        let outcome = match &request.output {
            // An opt-out is right whatever the clock says.
            Ok(output) if command == jobs::SUPPRESS => work(&mut run, &output.0),
            Ok(output) => request
                .session
                .check(&run.job)
                .and_then(|()| work(&mut run, &output.0)),
            Err(why) if command == jobs::SUPPRESS => Err(Refusal::new(
                Kind::No,
                format!("{why}. No refusal was added or ended"),
            )),
            Err(why) => Err(Refusal::new(Kind::No, format!("{why}. Nothing was queued"))),
        };
        match outcome {
            Ok(report) => {
                run.findings
                    .warn_if(request.has_error_output, job_warning::ERROR_OUTPUT);
                run.succeed(report)
            }
            Err(refusal) => {
                run.job.failure = Some(refusal.cause());
                // A failed write is ignored: without this record, the job becomes overdue.
                let _ = run.store();
                Err(refusal)
            }
        }
    }

    fn begin(operator: &'a Operator, request: &JobRun, command: &str) -> Result<Self, Refusal> {
        let reader = operator.read()?;
        if command != jobs::SUPPRESS
            && let Some(why) = inbox::needs_adopt(&reader)?
        {
            return Err(Refusal::new(
                Kind::Conflict,
                format!("{why}. Nothing was queued. Run `onceward adopt` first"),
            ));
        }

        let mut job =
            jobs::named(&reader, &request.name)?.unwrap_or_else(|| Job::new(&request.name));
        // A run whose job file is unreadable knows neither the command nor the overdue time.
        if request.output.is_ok() || job.command.is_empty() {
            job.command = command.to_owned();
            job.overdue_ms = request.overdue_ms;
        }
        let is_overtaken = !job.note_start(request.started_ms);

        let reported = jobs::reported(&reader, &request.name)?;
        Ok(Self {
            operator,
            job,
            setup: jobs::setup(&reader, &request.name)?,
            reported,
            invalid: BTreeMap::new(),
            findings: Findings::default(),
            is_overtaken,
        })
    }

    /// The origin under which the job's unused input is recorded.
    pub(super) fn origin(&self) -> String {
        format!("job {}", self.job.name)
    }

    pub(super) fn store(&self) -> Result<(), Refusal> {
        let job = self.job.clone();
        self.operator.write(move |turn| turn.store_job(&job))
    }

    fn succeed<T>(self, report: T) -> Result<Succeeded<T>, Refusal> {
        let origin = self.origin();
        let Self {
            operator,
            mut job,
            setup,
            reported,
            invalid,
            mut findings,
            is_overtaken,
        } = self;

        job.has_printed |= findings.has_lines;
        if is_overtaken {
            // The later run has already stored the outcome that counts.
            operator.write(move |turn| turn.store_job(&job))?;
            return Ok(Succeeded {
                report,
                gap_ms: None,
                warnings: findings.warnings,
            });
        }

        let gap_ms = end_gap(&mut job);
        job.failure = None;
        job.agent = Some(inbox::agent_id(&*operator.read()?)?);
        job.restart_wait();
        job.note_warnings(&findings.warnings);
        findings.warn_if(!job.has_printed, job_warning::NEVER_PRINTED);

        let digests = Vec::from_iter(invalid.keys().copied());
        let unreported = invalid
            .iter()
            .filter(|(digest, _)| !reported.contains(*digest));
        let unreported = Vec::from_iter(unreported.map(|(_, line)| line.clone()));
        let invalid = Vec::from_iter(invalid.into_values());

        let _ = kill::point("job-before-record");
        operator.write(move |turn| {
            turn.store_job(&job)?;
            turn.store_setup(&job.name, &setup)?;
            turn.end_wait_for_job(&job.name)?;
            turn.store_reported(&job.name, &digests)?;
            turn.note_unused(OWN, &unreported)?;
            turn.keep_only_unused(&origin, &invalid)
        })?;
        Ok(Succeeded {
            report,
            gap_ms,
            warnings: findings.warnings,
        })
    }
}

/// Returns the time since the last success if that is more than the job's `--overdue`, and records
/// it as a gap unless an earlier one is still shown.
fn end_gap(job: &mut Job) -> Option<i64> {
    job.last_success_ms()?;
    let gap_ms = Some(job.age_ms()).filter(|age_ms| *age_ms > job.overdue_ms)?;

    let now_ms = clock::wall_ms();
    if !shows_gap(job, now_ms) {
        job.gap_from_ms = Some(now_ms - gap_ms);
        job.gap_until_ms = Some(now_ms);
    }
    Some(gap_ms)
}

pub(crate) fn digest_of(text: &str) -> Digest {
    *digest(&SHA256, text.as_bytes())
        .as_ref()
        .first_chunk()
        .expect("a digest has 32 bytes")
}
