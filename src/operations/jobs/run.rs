//! Records the outcome of a run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use ring::digest::{SHA256, digest};

use super::{JobRun, Succeeded};
use crate::base::{clock, kill};
use crate::model::unused::UnusedInput;
use crate::operations::{Kind, Operator, Refusal};
use crate::service::problems::shows_gap;
use crate::store::inbox::admin::jobs::{self, Digest, Job};
use crate::store::inbox::{self, OWN};

/// For each job, when the program of its latest run started.
type Starts = BTreeMap<String, i64>;

/// One run at a time, so that each sees the record that the one before it has left.
static STARTS: Mutex<Starts> = Mutex::new(Starts::new());

pub(super) struct Run<'a> {
    pub(super) operator: &'a Operator,
    pub(super) job: Job,
    /// The invalid lines of the last success.
    pub(super) reported: BTreeSet<Digest>,
    /// Those of this run.
    pub(super) invalid: BTreeMap<Digest, UnusedInput>,
    /// A run that started later has finished already.
    pub(super) is_overtaken: bool,
}

impl<'a> Run<'a> {
    pub(super) fn exclude_others() -> MutexGuard<'static, Starts> {
        STARTS.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives the program's output to `work`, and stores the success or the failure.
    pub(super) fn watch<T>(
        operator: &'a Operator,
        request: &JobRun,
        command: &str,
        work: impl FnOnce(&mut Self, &[u8]) -> Result<T, Refusal>,
    ) -> Result<Succeeded<T>, Refusal> {
        let mut starts = Self::exclude_others();
        let is_overtaken = starts.get(&request.name) > Some(&request.started_ms);
        if !is_overtaken {
            starts.insert(request.name.clone(), request.started_ms.min(clock::uptime_ms(clock::mono())));
        }
        let mut run = Self { is_overtaken, ..Self::begin(operator, request, command)? };

        let outcome = match &request.output {
            Ok(output) => work(&mut run, &output.0),
            Err(why) => Err(Refusal::new(Kind::No, format!("{why}. Nothing was queued"))),
        };
        match outcome {
            Ok(report) => Ok(Succeeded { report, gap_ms: run.succeed()? }),
            Err(refusal) => {
                run.job.failure = Some(refusal.cause());
                // Without this record, the job becomes overdue.
                let _ = run.store();
                Err(refusal)
            }
        }
    }

    fn begin(operator: &'a Operator, request: &JobRun, command: &str) -> Result<Self, Refusal> {
        let reader = operator.read()?;
        if let Some(why) = inbox::needs_adopt(&reader)? {
            return Err(Refusal::new(
                Kind::Conflict,
                format!("{why}. Nothing was queued. Run `onceward adopt` first"),
            ));
        }

        let mut job = jobs::named(&reader, &request.name)?.unwrap_or_else(|| Job::new(&request.name));
        job.command = command.to_owned();
        job.overdue_ms = request.overdue_ms;
        let reported = jobs::reported(&reader, &request.name)?;
        Ok(Self { operator, job, reported, invalid: BTreeMap::new(), is_overtaken: false })
    }

    /// Of unused input.
    pub(super) fn origin(&self) -> String {
        format!("job {}", self.job.name)
    }

    pub(super) fn store(&self) -> Result<(), Refusal> {
        let job = self.job.clone();
        self.operator.write(move |turn| turn.store_job(&job))
    }

    /// Returns the length of the gap that this run has ended.
    fn succeed(self) -> Result<Option<i64>, Refusal> {
        let Self { operator, mut job, reported, mut invalid, is_overtaken } = self;
        if is_overtaken && job.failure.is_some() {
            return operator.write(move |turn| turn.store_job(&job)).map(|()| None);
        }
        let now_ms = clock::wall_ms();

        let gap_ms =
            Some(job.age_ms()).filter(|age_ms| job.last_success_ms().is_some() && *age_ms > job.overdue_ms);
        if let Some(gap_ms) = gap_ms.filter(|_| !shows_gap(&job, now_ms)) {
            job.gap_from_ms = Some(now_ms - gap_ms);
            job.gap_until_ms = Some(now_ms);
        }
        job.failure = None;
        job.agent = Some(inbox::agent_id(&*operator.read()?)?);
        job.restart_wait();

        let digests = Vec::from_iter(invalid.keys().copied());
        invalid.retain(|digest, _| !reported.contains(digest));
        let unreported = Vec::from_iter(invalid.into_values());

        let _ = kill::point("job-before-record");
        operator.write(move |turn| {
            turn.store_job(&job)?;
            if is_overtaken {
                return Ok(());
            }
            turn.store_reported(&job.name, &digests)?;
            turn.note_unused(OWN, &unreported)
        })?;
        Ok(gap_ms)
    }
}

pub(super) fn digest_of(text: &str) -> Digest {
    *digest(&SHA256, text.as_bytes()).as_ref().first_chunk().expect("a digest has 32 bytes")
}
