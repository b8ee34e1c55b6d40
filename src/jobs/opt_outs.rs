//! A job with `[opt_outs]`: adds the numbers that a query selects as opt-outs.
//!
//! # Invariants
//!
//! - **It never lifts an opt-out,** because a wrong query would lift them all.
//! - **It never changes an existing opt-out.** So a run without news writes none, and its note
//!   marks exactly those that only the job has asked for.

use std::collections::BTreeMap;
use std::sync::PoisonError;

use serde::{Deserialize, Serialize};

use super::run::{Findings, Run, digest_of};
use super::{JobRun, Succeeded};
use crate::base::clock;
use crate::model::job_warning;
use crate::model::unused::{OPT_OUTS, UnusedInput};
use crate::operations::opt_outs::{self, Covers};
use crate::operations::text::words;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{ImportOptOuts, Kind, Operator, Refusal, Request};
use crate::spreadsheet::list::{Finding, numbers_in};
use crate::spreadsheet::table::exact::{self, Format};
use crate::store::inbox::jobs::{self, Digest};

/// Maximum number of invalid cells that are reported. Further ones are only counted.
const INVALID_MAX: usize = 1_000;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct OptOutJob {
    pub(crate) run: JobRun,
    pub(crate) format: Format,
    pub(crate) covers: Covers,
    pub(crate) note: Option<String>,
    /// Only counts, and does not count as a run.
    pub(crate) dry_run: bool,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct OptOutsReport {
    pub(crate) new: u32,
    pub(crate) known: u32,
    pub(crate) invalid: u32,
    /// The invalid cells, masked. A run omits those that it has reported before.
    pub(crate) errors: Vec<String>,
    /// What `suppress import` says about the new numbers.
    pub(crate) warnings: Vec<String>,
}

/// The invalid cells: each masked, with its row, and why it is invalid.
type Invalid = BTreeMap<Digest, (String, String)>;

impl Request for OptOutJob {
    const NAME: &'static str = "opt_out_job";
    const ACTS: bool = true;
    type Answer = Succeeded<OptOutsReport>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal> {
        // This can take seconds, and may be repeated, so other jobs need not wait for it.
        let imported = match &self.run.output {
            Ok(output) => self.import(operator, &output.0, who),
            Err(why) => Err(Refusal::new(Kind::No, why.clone())),
        };
        if self.dry_run {
            let (mut report, invalid) = imported?;
            report.errors = invalid.values().map(describe).collect();

            let job = jobs::named(&*operator.read()?, &self.run.name)?;
            return Ok(findings(&report).preview(job.as_ref(), report));
        }

        Run::watch(operator, &self.run, jobs::SUPPRESS, |run, _| {
            let (mut report, invalid) = imported?;
            for (digest, cell) in &invalid {
                if !run.reported.contains(digest) {
                    report.errors.push(describe(cell));
                }
                let cause = format!("a value {}", cell.1);
                let input = UnusedInput::new(&run.origin(), None, OPT_OUTS, &cause);
                run.invalid.insert(*digest, input);
            }

            if report.new > 0 {
                run.job.last_new_ms = Some(clock::wall_ms());
            }
            run.findings = findings(&report);
            Ok(report)
        })
    }
}

impl OptOutJob {
    fn import(
        &self,
        operator: &Operator,
        output: &[u8],
        who: &str,
    ) -> Result<(OptOutsReport, Invalid), Refusal> {
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let sheet = exact::read(output, self.format)
            .map_err(|error| Refusal::new(Kind::BadData, error.to_string()))?;
        if sheet.width(1).is_some_and(|columns| columns != 1) {
            let text = "the query must select one column, with the numbers. No opt-out was added";
            return Err(Refusal::new(Kind::No, text));
        }

        let mut report = OptOutsReport::default();
        let mut invalid = Invalid::new();
        let mut reject = |row: Option<u32>, text: &str, why: &str| {
            report.invalid += 1;
            if invalid.len() < INVALID_MAX {
                let place = row.map(|row| format!("row {row}, ")).unwrap_or_default();
                let masked = place + &words::masked(text);
                invalid.insert(digest_of(text), (masked, why.to_owned()));
            }
        };

        let mut numbers = Vec::new();
        for row in sheet.rows_from(2) {
            // The heading is no row of the query's result.
            let place = Some(row.number - 1);
            for cell in row.cells {
                for finding in numbers_in(cell.text, operator.settings.agent.region) {
                    match finding {
                        Finding::Recipient(number) => numbers.push(number),
                        Finding::Rejected(why) => reject(place, cell.text, &why),
                        Finding::Skipped | Finding::Excluded => {}
                    }
                }
            }
        }
        drop(sheet);

        let selected = numbers.len();
        let request = ImportOptOuts {
            recipients: opt_outs::without_known(operator, numbers, &self.covers)?,
            covers: self.covers.clone(),
            note: Some(opt_outs::note_of_job(&self.run.name, self.note.as_deref())),
            dry_run: self.dry_run,
        };
        let done = request.answer(operator, who)?;
        for (index, why) in &done.bad {
            reject(None, &request.recipients[*index], why);
        }

        report.new = done.changed;
        report.known = (selected - done.bad.len()) as u32 - done.changed;
        if done.changed > 0 {
            report.warnings = done.warnings;
        }
        Ok((report, invalid))
    }
}

fn describe((masked, why): &(String, String)) -> String {
    format!("{masked}: {why}")
}

fn findings(report: &OptOutsReport) -> Findings {
    let mut findings = Findings {
        has_lines: report.new + report.known + report.invalid > 0,
        ..Findings::default()
    };
    findings.warn_if(report.invalid > 0, job_warning::INVALID_INPUT);
    findings
}
