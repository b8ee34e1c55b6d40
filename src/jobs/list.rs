//! `send --job`: uploads a program's output as a list.
//!
//! Without `--before`, a new row whose time has passed is unused input, even after it disappears.
//! If two runs overlap, the older list never replaces the newer one, even across a restart of the
//! agent.
//!
//! An invalid row is unused input until it changes or disappears.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::run::{Findings, Run, digest_of};
use super::{JobRun, Session, Succeeded};
use crate::base::clock;
use crate::lists::{ListOptions, ListReport, PreviewList, RowRemark};
use crate::model::{job_warning, remark_code};
use crate::operations::{Operator, Refusal, Request};
use crate::spreadsheet::table::{Cell, Row, Sheet};
use crate::store::inbox::identity::missing;
use crate::store::inbox::jobs::{self, Digest};
use crate::store::inbox::problems::unused;
use crate::store::inbox::record::list_keys;

/// For this long after `adopt --accounted`, an unknown job may be one that the restore has lost.
const LOST_JOB_MS: i64 = 30 * 86_400_000;

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SendJob {
    pub(crate) run: JobRun,
    pub(crate) options: ListOptions,
}

/// A dry run. It stores nothing, and does not count as a run.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreviewListJob {
    pub(crate) name: String,
    pub(crate) list: PreviewList,
    pub(crate) session: Session,
}

impl Request for SendJob {
    const NAME: &'static str = "send_job";
    const ACTS: bool = true;
    /// The report is `None` if a later run has overtaken this one, whose older list would bring
    /// back cancelled appointments.
    type Answer = Succeeded<Option<ListReport>>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal> {
        Run::watch(operator, &self.run, jobs::SEND, |run, file| {
            if run.is_overtaken {
                Ok(None)
            } else {
                self.send(run, file, who).map(Some)
            }
        })
    }
}

impl Request for PreviewListJob {
    const NAME: &'static str = "preview_list_job";
    type Answer = Succeeded<Option<ListReport>>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Self::Answer, Refusal> {
        let job = jobs::named(&*operator.read()?, &self.name)?;
        if let Some(job) = &job {
            self.session.check(job)?;
        }

        let PreviewList { file, options } = &self.list;
        let report = self.list.answer(operator, who)?;
        let findings = findings(operator, options, &file.0, &report)?;
        Ok(findings.preview(job.as_ref(), Some(report)))
    }
}

impl SendJob {
    /// Previews the list, and confirms that preview if it has any work.
    fn send(&self, run: &mut Run<'_>, file: &[u8], who: &str) -> Result<ListReport, Refusal> {
        // Store the start time first. If the agent stops during the update, a run with an older
        // list must still find that it was overtaken.
        run.store()?;

        let mut report = self.options.upload(run.operator, file, None, who)?;
        if may_repeat_lost_run(run, &report)? {
            run.operator.write(|turn| turn.note_missing_history())?;
            report = self.options.upload(run.operator, file, None, who)?;
        }

        // Stored before the update, so that a crash in the update cannot lose the alert.
        if self.options.cancel_most
            && let Some(update) = &report.update
            && update.cancels_most
        {
            run.job.cancelled_at_ms = Some(clock::wall_ms());
            run.store()?;
        }

        if report.has_work() {
            let confirmation = report.confirmation.as_deref();
            report = self.options.upload(run.operator, file, confirmation, who)?;
        }
        if *report.queued.get_or_insert(0) > 0 {
            run.job.last_new_ms = Some(clock::wall_ms());
        }

        run.setup.batch = self
            .options
            .key()
            .strip_prefix(list_keys::PREFIX)
            .map(Into::into);
        // After the first run, an overdue reminder is that of a booking at short notice.
        if run.job.last_success_ms().is_some() {
            report
                .warnings
                .retain(|one| one.code != remark_code::SENT_AT_ONCE);
        }
        run.findings = findings(run.operator, &self.options, file, &report)?;
        run.findings
            .warnings
            .extend(report.warnings.iter().map(|warning| warning.code.clone()));
        self.note_invalid_rows(run, file, &report)?;
        Ok(report)
    }

    /// Records the invalid and missed rows as unused input. A row has no key, and its number
    /// changes from run to run, so its cells identify it.
    fn note_invalid_rows(
        &self,
        run: &mut Run<'_>,
        file: &[u8],
        report: &ListReport,
    ) -> Result<(), Refusal> {
        let key = |digest: &Digest| format!("{}:{}", self.options.key(), hex::encode(digest));

        // A past appointment needs no reminder, but a missed send time is a lost message.
        let late = report.left_out.iter().filter(|row| {
            row.remark.code == remark_code::TOO_LATE && self.options.before.is_none()
        });
        // In reverse, so that the map keeps the first problem of each row.
        let problems = report.problems.iter().chain(late).rev();
        let problems = BTreeMap::from_iter(problems.map(|problem| (problem.row, problem)));
        if problems.is_empty() {
            return Ok(());
        }

        let region = run.operator.settings.agent.region;
        let sheets = self.options.sheets(file, region)?;
        let sheet = sheets
            .iter()
            .find(|sheet| sheet.name == report.sheet.as_deref().unwrap_or_default());
        for row in sheet.iter().flat_map(|sheet| sheet.rows()) {
            let Some(problem) = problems.get(&row.number) else {
                continue;
            };

            // A missed message stays missed when its row is gone, so its key gets a suffix that
            // keeps later runs from ending the record.
            let suffix = if problem.remark.code == remark_code::TOO_LATE {
                unused::MISSED
            } else {
                ""
            };
            let digest = digest_of_row(&row);
            let input = problem.as_unused(&run.origin(), &(key(&digest) + suffix));
            run.invalid.insert(digest, input);
        }
        Ok(())
    }
}

fn findings(
    operator: &Operator,
    options: &ListOptions,
    file: &[u8],
    report: &ListReport,
) -> Result<Findings, Refusal> {
    let is_misread = options.format.is_none()
        && is_misread(file, &options.sheets(file, operator.settings.agent.region)?);
    // A query may select past appointments, free slots, rows that a condition excludes, and rows
    // that have changed after their reminder.
    let is_expected = |row: &RowRemark| {
        report.reminded.contains(&row.row)
            || [
                remark_code::TOO_LATE,
                remark_code::FREE_SLOT,
                remark_code::EXCLUDED,
            ]
            .contains(&row.remark.code.as_str())
    };
    let leaves_out_rows = !report.unreminded.is_empty() || !report.left_out.iter().all(is_expected);

    let mut findings = Findings {
        has_lines: report.file_rows() > 0,
        ..Findings::default()
    };
    findings.warn_if(is_misread, job_warning::MISREAD_ROWS);
    findings.warn_if(report.invalid > 0, job_warning::INVALID_INPUT);
    findings.warn_if(leaves_out_rows, job_warning::ROWS_LEFT_OUT);
    Ok(findings)
}

/// Whether reading the output as CSV has joined or cut the rows that the program meant.
/// `mariadb -B` neither quotes nor escapes a CR.
fn is_misread(file: &[u8], sheets: &[Sheet]) -> bool {
    let [sheet] = sheets else { return false };
    let Ok(text) = str::from_utf8(file) else {
        return !sheet.joined_rows.is_empty();
    };

    let has_tabs = text
        .lines()
        .next()
        .is_some_and(|headings| headings.contains('\t'));
    let ends_lines_with_cr = !text.contains('\n');
    let has_bare_cr = |part: &str| !ends_lines_with_cr && part.replace("\r\n", "").contains('\r');
    if !has_tabs {
        let mut outside_quotes = text.split('"').step_by(2);
        return !sheet.joined_rows.is_empty() || outside_quotes.any(has_bare_cr);
    }

    let spans_rows = |cell: Cell<'_>| cell.text.contains('\t');
    has_bare_cr(text) || sheet.rows().flat_map(|row| row.cells).any(spans_rows)
}

/// Whether this first run may repeat one that a recent restore has lost. `adopt --accounted` waits
/// for the jobs that the backup has, and cannot know a newer one.
fn may_repeat_lost_run(run: &Run<'_>, report: &ListReport) -> Result<bool, Refusal> {
    if run.job.last_success_ms().is_some() || !report.changes_messages() {
        return Ok(false);
    }

    let now_ms = clock::wall_ms();
    let has_due_rows = report
        .hours
        .values()
        .next()
        .is_none_or(|(first_ms, _)| *first_ms <= now_ms);
    let accounted_ms = missing::last_accounted_ms(&*run.operator.read()?)?;
    Ok(has_due_rows && accounted_ms > Some(now_ms - LOST_JOB_MS))
}

fn digest_of_row(row: &Row<'_>) -> Digest {
    digest_of(&Vec::from_iter(row.cells.iter().map(|cell| cell.text)).join("\t"))
}
