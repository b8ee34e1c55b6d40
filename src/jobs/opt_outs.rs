//! A run of a job with `[opt_outs]`. `consent.rs` reads its answers, `difference.rs` compares them with
//! its refusals, and `refusals.rs` adds the new ones.
//!
//! Refusals are not replicated, so each agent runs the job itself (`src/store/inbox/jobs/shared.rs`).

use std::collections::HashSet;
use std::sync::PoisonError;

use serde::{Deserialize, Serialize};

use super::consent::{Answers, Invalid};
use super::difference::Difference;
use super::left_behind::{self, LeftBehind};
use super::refusals;
use super::run::{Findings, Run, digest_of};
use super::{JobRun, Succeeded};
use crate::base::clock;
use crate::model::job_warning;
use crate::model::unused::{CONSENT, OPT_OUTS, UnusedInput};
use crate::operations::opt_outs::{self, Covers, OptOutsChanged};
use crate::operations::text::words;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{ImportOptOuts, Kind, Operator, Refusal, Request};
use crate::spreadsheet::table::exact::Format;
use crate::store::inbox::jobs;
use crate::store::inbox::opt_outs::refusals::{RefusingJob, exclude_others};

/// A later run raises an alert if it adds more refusals than this, and more than there were.
const ADDED_MAX: u32 = 100;
const UNKNOWN_WORD: &str = "is neither yes nor no, and counts as a refusal";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct OptOutJob {
    pub(crate) run: JobRun,
    pub(crate) format: Format,
    pub(crate) covers: Covers,
    pub(crate) note: Option<String>,
    /// Only counts, and does not count as a run.
    pub(crate) dry_run: bool,
    /// A person has agreed to end this many refusals.
    pub(crate) confirmed: Option<u32>,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct OptOutsReport {
    pub(crate) new: u32,
    pub(crate) ended: u32,
    /// Set if no refusal ends until a person confirms: how many would.
    pub(crate) unconfirmed: Option<u32>,
    pub(crate) known: u32,
    pub(crate) invalid: u32,
    /// The numbers with a no, those with a yes, and the rows without a flag.
    pub(crate) refusing: u32,
    pub(crate) agreeing: u32,
    pub(crate) empty: u32,
    /// The invalid cells, masked. A run omits those that it has reported before.
    pub(crate) errors: Vec<String>,
    /// What `suppress import` says about the new numbers, and whom this job's opt-outs block in vain.
    pub(crate) warnings: Vec<String>,
}

/// A run that has added what it must, and has yet to end refusals.
struct Added {
    answers: Answers,
    difference: Difference,
    job: RefusingJob,
    scope: Covers,
    left_behind: Vec<LeftBehind>,
    report: OptOutsReport,
}

impl Request for OptOutJob {
    const NAME: &'static str = "opt_out_job";
    const ACTS: bool = true;
    type Answer = Succeeded<OptOutsReport>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal> {
        let _only_change = exclude_others();

        // This can take seconds, and may be repeated, so other jobs need not wait for it.
        let added = match &self.run.output {
            Ok(output) => self.add(operator, &output.0, who),
            Err(why) => Err(Refusal::new(Kind::No, why.clone())),
        };
        if self.dry_run {
            return self.preview(operator, added?);
        }

        let mut succeeded = Run::watch(operator, &self.run, jobs::SUPPRESS, |run, _| {
            let mut added = added?;
            // A later run may have read a no where this one has a yes.
            if run.is_overtaken {
                added.report.ended = 0;
                added.report.unconfirmed = added.report.unconfirmed.or(self.confirmed);
            } else {
                self.end(operator, &added, who)?;
            }

            if added.report.new > 0 {
                run.job.last_new_ms = Some(clock::wall_ms());
            }
            run.findings = findings(&added.answers);
            run.setup.scope = Some(added.scope);
            added.report.errors = report_once(run, &added.answers);
            added
                .report
                .warnings
                .extend(name_once(run, &added.left_behind));
            Ok(added.report)
        })?;

        let unpublished = opt_outs::other_servers::publish_if_stopped(operator)?;
        succeeded.report.warnings.extend(unpublished);
        Ok(succeeded)
    }
}

impl OptOutJob {
    fn add(&self, operator: &Operator, output: &[u8], who: &str) -> Result<Added, Refusal> {
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let name = &self.run.name;
        let scope = opt_outs::scope::checked(&self.covers, operator)?;
        let output = if self.is_outdated(operator)? {
            &[]
        } else {
            output
        };
        let mut answers = Answers::read(output, self.format, operator.settings.agent.region)?;
        let mut difference = Difference::of(operator, name, &answers, &scope)?;

        let invalid_cells = answers.invalid.count;
        let new = std::mem::take(&mut difference.new);
        let (imports, warnings) = self.imports(operator, new, &mut answers.invalid);
        let rejected = (answers.invalid.count - invalid_cells) as usize;

        let new: usize = imports.iter().map(|import| import.recipients.len()).sum();
        let mut report = OptOutsReport {
            new: new as u32,
            known: (difference.selected - rejected - new) as u32,
            invalid: answers.invalid.count,
            refusing: answers.refusing.len() as u32,
            agreeing: answers.agreeing.len() as u32,
            empty: answers.empty,
            ..OptOutsReport::default()
        };

        let has_doubled = report.new > difference.stored.max(ADDED_MAX);
        let job = self.store_guards(operator, &difference, has_doubled)?;
        if difference.needs_person(&job, has_doubled, self.confirmed) {
            report.unconfirmed = Some(difference.ending());
        } else {
            report.ended = difference.ending();
        }

        let mut seen = HashSet::new();
        report.warnings = warnings;
        report.warnings.retain(|one| seen.insert(one.clone()));
        if !imports.is_empty() && !self.dry_run {
            refusals::note(operator, name, &scope)?;
            for import in imports {
                refusals::add(operator, name, &import.recipients, &import.covers, who)?;
            }
        }

        // An inverted query would name those who refuse.
        let mut left_behind = Vec::new();
        if report.unconfirmed.is_none() && !has_doubled {
            left_behind = LeftBehind::find(operator, name, &difference.agreeing)?;
        }
        Ok(Added {
            answers,
            difference,
            job,
            scope,
            left_behind,
            report,
        })
    }

    /// The valid numbers that must be added in each scope, and what `suppress import` says about them.
    fn imports(
        &self,
        operator: &Operator,
        new: Vec<(Covers, Vec<String>)>,
        invalid: &mut Invalid,
    ) -> (Vec<ImportOptOuts>, Vec<String>) {
        let mut checked = OptOutsChanged::default();
        let mut imports = Vec::new();
        for (covers, recipients) in new {
            let mut import = ImportOptOuts {
                recipients,
                covers,
                note: None,
                dry_run: false,
            };

            let valid = import.validate(&import.covers, &operator.settings, &mut checked);
            for (index, why) in checked.bad.drain(..) {
                invalid.add(None, &import.recipients[index], &why);
            }
            if !valid.is_empty() {
                import.recipients = valid;
                imports.push(import);
            }
        }
        (imports, checked.warnings)
    }

    /// Whether a later run has succeeded since this one began, or the refusals were forgotten since.
    /// What this run has read must then add nothing.
    fn is_outdated(&self, operator: &Operator) -> Result<bool, Refusal> {
        let inbox = operator.read()?;
        let Some(mut job) = jobs::named(&inbox, &self.run.name)? else {
            return Ok(false);
        };

        let refusing = RefusingJob::named(&inbox, &job.name)?.unwrap_or_default();
        let is_overtaken = !job.note_start(self.run.started_ms);
        Ok(is_overtaken && (job.failure.is_none() || !refusing.awaited_scopes.is_empty()))
    }

    /// Stores the job, its note, and what speaks against its query. That comes before any refusal, because
    /// the next run could not see it again after a kill.
    fn store_guards(
        &self,
        operator: &Operator,
        difference: &Difference,
        has_doubled: bool,
    ) -> Result<RefusingJob, Refusal> {
        let name = self.run.name.clone();
        let stored = RefusingJob::named(&*operator.read()?, &name)?;
        let record = jobs::named(&*operator.read()?, &name)?;
        let is_first = stored
            .as_ref()
            .is_none_or(|job| !job.awaited_scopes.is_empty())
            || record
                .as_ref()
                .is_some_and(|job| job.last_success_ms().is_none());

        let mut job = stored.clone().unwrap_or_default();
        job.note.clone_from(&self.note);
        if has_doubled && !is_first {
            job.doubled_at_ms = Some(clock::wall_ms());
        }
        if job.unconfirmed.is_none() && difference.needs_person(&job, has_doubled, self.confirmed) {
            job.unconfirmed = Some(difference.ending());
        }

        if !self.dry_run && (record.is_none() || stored.as_ref() != Some(&job)) {
            let (guards, overdue_ms) = (job.clone(), self.run.overdue_ms);
            operator.write(move |turn| {
                turn.introduce_job(&name, overdue_ms)?;
                turn.store_refusing_job(&name, &guards)
            })?;
        }
        Ok(job)
    }

    /// Ends the refusals that may end. With that, the job has read all of its refusals.
    fn end(&self, operator: &Operator, added: &Added, who: &str) -> Result<(), Refusal> {
        let report = &added.report;
        if report.new + report.known + report.agreeing == 0
            && self.lacks_refusals(operator, added)?
        {
            let text = "its query has returned no valid answer, so it cannot have read the refusals that messages wait for. Correct the query";
            return Err(Refusal::new(Kind::No, text));
        }

        if report.unconfirmed.is_none() {
            added.difference.end(operator, &self.run.name, who)?;
        }

        let job = RefusingJob {
            unconfirmed: added.report.unconfirmed,
            awaited_scopes: Vec::new(),
            ..added.job.clone()
        };
        if job != added.job {
            let name = self.run.name.clone();
            operator.write(move |turn| turn.store_refusing_job(&name, &job))?;
        }
        Ok(())
    }

    /// Whether the job is known to have refusals that this agent has lost, or has never read.
    fn lacks_refusals(&self, operator: &Operator, added: &Added) -> Result<bool, Refusal> {
        let name = &self.run.name;
        let missing = jobs::shared::missing(&*operator.read()?)?;
        if missing
            .iter()
            .any(|job| job.name == *name && job.has_refusals)
        {
            return Ok(true);
        }
        Ok(!added.job.awaited_scopes.is_empty() && opt_outs::has_had_refusals(operator, name)?)
    }

    fn preview(
        &self,
        operator: &Operator,
        added: Added,
    ) -> Result<Succeeded<OptOutsReport>, Refusal> {
        let Added {
            answers,
            mut report,
            left_behind,
            ..
        } = added;
        report.warnings.extend(left_behind::explain(&left_behind));
        for (masked, why) in answers.invalid.cells.values() {
            report.errors.push(format!("{masked}: {why}"));
        }
        for (word, row) in &answers.unknown {
            // The columns may be swapped.
            let is_number = word.matches(char::is_numeric).count() > 4;
            let word = if is_number {
                words::masked(word)
            } else {
                word.clone()
            };
            report
                .errors
                .push(format!("row {row}: the consent {word:?} {UNKNOWN_WORD}"));
        }

        let job = jobs::named(&*operator.read()?, &self.run.name)?;
        Ok(findings(&answers).preview(job.as_ref(), report))
    }
}

/// Records the members who are blocked in vain, and names those that are new.
fn name_once(run: &mut Run<'_>, all: &[LeftBehind]) -> Vec<String> {
    let cause = format!(
        "is yes, but an opt-out from an earlier run still blocks that member, so see `sudo onceward job {} --dry-run`",
        run.job.name
    );
    for one in all {
        let input = UnusedInput::new(&run.origin(), None, CONSENT, &cause);
        run.invalid.insert(one.digest(), input);
    }
    left_behind::explain(
        all.iter()
            .filter(|one| !run.reported.contains(&one.digest())),
    )
}

/// Records the invalid numbers and the unknown words, and describes those that are new. A word is
/// not quoted, because a wrong column may have names.
fn report_once(run: &mut Run<'_>, answers: &Answers) -> Vec<String> {
    let mut errors = Vec::new();
    let mut report = |digest, error: String, field, cause: &str| {
        if !run.reported.contains(&digest) {
            errors.push(error);
        }
        let input = UnusedInput::new(&run.origin(), None, field, &format!("a value {cause}"));
        run.invalid.insert(digest, input);
    };

    for (digest, (masked, why)) in &answers.invalid.cells {
        report(*digest, format!("{masked}: {why}"), OPT_OUTS, why);
    }
    for (word, row) in &answers.unknown {
        let error = format!("row {row}: its consent {UNKNOWN_WORD}");
        report(
            digest_of(&format!("{CONSENT} {word}")),
            error,
            CONSENT,
            UNKNOWN_WORD,
        );
    }
    errors
}

fn findings(answers: &Answers) -> Findings {
    let mut findings = Findings {
        has_lines: answers.has_rows,
        ..Findings::default()
    };
    let has_invalid = answers.invalid.count > 0 || !answers.unknown.is_empty();
    findings.warn_if(has_invalid, job_warning::INVALID_INPUT);
    findings
}
