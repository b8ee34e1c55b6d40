//! Previews a list, and queues it.
//!
//! Nothing is stored between the two. A preview returns a confirmation code, which has a digest of
//! the previewed messages. The confirming request brings the file again, makes the same plan, and
//! is refused unless it arrives at the same code.

use std::io;
use std::sync::PoisonError;

use serde::{Deserialize, Serialize};

use crate::base::text::remark::{Remark, Remedy, remark};
use crate::base::{clock, kill};
use crate::lists::apply::queue;
use crate::lists::options::ListOptions;
use crate::lists::options::error::{ListError, explain, rows_need_class};
use crate::lists::options::schedule::Common;
use crate::lists::overlaps::compare_with_other_batches;
use crate::lists::plan::update::Update;
use crate::lists::plan::{Checked, Plan};
use crate::lists::preview::changes::report_update;
use crate::lists::preview::definition::{has_new_options, review_new_times};
use crate::lists::preview::expiry::check_expiry;
use crate::lists::preview::forecast::forecast;
use crate::lists::preview::outlook::outlook;
use crate::lists::preview::statuses::status_warnings;
use crate::lists::preview::warnings::{self, warnings};
use crate::lists::preview::{confirmation, describe};
use crate::lists::report::ListReport;
use crate::lists::row::compose::{self, Composer};
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::identity::{Batch, is_too_old, too_old};
use crate::lists::stored::{erased_conditions, memory};
use crate::model::message::Class;
use crate::model::recipient::Region;
use crate::model::remark_code;
use crate::operations::messages::actions::list_hold::is_stopped_since;
use crate::operations::text::file::FileBytes;
use crate::operations::upload_lock::{SENDING_IN_BULK, UPLOAD, Writing};
use crate::operations::{Operator, Refusal, Request};
use crate::spreadsheet::list::mailing::Mailing;
use crate::spreadsheet::table::{Sheet, UNKNOWN_ENCODING, exact, shown};
use crate::store::inbox::problems::uncovered::Cause;
use crate::store::inbox::rules::names::Names;

/// Checks a list without queueing anything.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreviewList {
    pub(crate) file: FileBytes,
    pub(crate) options: ListOptions,
}

/// A preview for a person at a terminal, who can answer a question.
#[derive(Serialize, Deserialize)]
pub(crate) struct PreviewOrAsk(pub(crate) PreviewList);

#[derive(Serialize, Deserialize)]
pub(crate) enum Previewed {
    Report(Box<ListReport>),
    /// Why the upload depends on whether the text is a notice.
    NeedsClass(String),
    NeedsDateOrder,
    /// A [`Remedy::Values`], with the error that it ends.
    NeedsValues(Remedy, String),
}

/// Queues the new rows of a previewed list. Repeating it is safe.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SendList {
    pub(crate) list: PreviewList,
    pub(crate) confirmation: String,
}

impl Request for PreviewList {
    const NAME: &'static str = "preview_list";
    type Answer = ListReport;

    fn answer(&self, operator: &Operator, who: &str) -> Result<ListReport, Refusal> {
        Ok(self.options.upload(operator, &self.file.0, None, who)?)
    }
}

impl Request for PreviewOrAsk {
    const NAME: &'static str = "preview_list_or_ask";
    type Answer = Previewed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Previewed, Refusal> {
        let PreviewList { file, options } = &self.0;
        match options.upload(operator, &file.0, None, who) {
            Ok(report) if report.needs_class && report.is_stopped_by_rows() => {
                Ok(Previewed::NeedsClass(rows_need_class()))
            }
            Err(ListError::Input(remark) | ListError::Conflict(remark))
                if remark.code == remark_code::NEEDS_CLASS =>
            {
                Ok(Previewed::NeedsClass(explain(&remark)))
            }
            Err(ListError::Input(ref remark))
                if let Some(remedy @ Remedy::Values(_)) = &remark.remedy =>
            {
                Ok(Previewed::NeedsValues(remedy.clone(), explain(remark)))
            }
            Ok(report)
                if options.date_order.is_none()
                    && report.problems.iter().any(RowRemark::needs_date_order) =>
            {
                Ok(Previewed::NeedsDateOrder)
            }
            report => Ok(Previewed::Report(Box::new(report?))),
        }
    }
}

impl Request for SendList {
    const NAME: &'static str = "send_list";
    const ACTS: bool = true;
    type Answer = ListReport;

    fn answer(&self, operator: &Operator, who: &str) -> Result<ListReport, Refusal> {
        let PreviewList { file, options } = &self.list;
        Ok(options.upload(operator, &file.0, Some(&self.confirmation), who)?)
    }
}

impl ListOptions {
    /// Checks a file. With the confirmation from its preview, also queues the new rows and applies
    /// an update.
    pub(crate) fn upload(
        &self,
        operator: &Operator,
        file: &[u8],
        confirmation: Option<&str>,
        who: &str,
    ) -> Result<ListReport, ListError> {
        let last_stop = operator.last_known_stop();
        let _ = kill::point("upload-before-wait");
        let _no_resend = confirmation.map(|_| {
            SENDING_IN_BULK
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
        });
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let _writing = confirmation.map(|_| Writing::begin(self.key()));
        // A later stop waits for this upload, but an earlier one has missed its rows.
        if confirmation.is_some() && is_stopped_since(operator, &self.key(), last_stop) {
            return Err(ListError::Conflict(remark!(
                "JUST_CHANGED",
                "somebody has held or cancelled this list while the upload waited, so nothing was queued or changed. If it is still wanted, upload it again",
                "올리기를 기다리는 동안 다른 사람이 이 명단을 확인 대기로 돌렸거나 취소하여 아무것도 접수하거나 바꾸지 않았습니다. 그래도 보내려면 다시 올려 주세요"
            )));
        }

        // Read the file, and complete the options from the batch.
        let agent = &operator.settings.agent;
        let sheets = self.sheets(file, agent.region)?;
        let batch = Batch::open(operator, self)?;
        let given = self.without_dropped_columns(&batch.definition);
        let mut mailing = Mailing::new(&sheets, &given.choices(), agent.region)?;
        let mut options = self.continuing(&batch.definition, &mailing);
        let template = compose::template(
            self.template.as_ref(),
            self.text.as_ref(),
            self.subject.as_ref(),
            &operator.settings,
        )?;
        options.keep_quoted_columns(&batch.definition, &template.variable_names());
        let options = &options;
        if options.conditions != given.conditions {
            erased_conditions::require_intact(&options.conditions)?;
        }
        if options.conditions != given.conditions
            || options.ignored != given.ignored
            || options.consent != given.consent
        {
            mailing = Mailing::new(&sheets, &options.choices(), agent.region)?;
        }
        self.require_conditions(&batch.definition, &mailing)?;

        let times = match confirmation {
            Some(code) => confirmation::times(code),
            None => Common::resolve(options, &batch, &agent.timezone)?,
        };
        let names = Names::under(&*operator.read()?, &operator.settings)?;
        let composer = Composer::new(
            mailing,
            template,
            options,
            &batch.definition,
            times,
            &names,
            &operator.settings,
        )?;

        // Make the plan.
        memory::check(&composer, &batch, &sheets, file, self.update)?;
        let update = if self.update {
            let becomes_advertising =
                composer.blank.class == Class::Advertising && !batch.definition.is_advertising;
            let removes_excluded_rows = options.has_conditions_of(&batch.definition);
            Some(Update::new(becomes_advertising, removes_excluded_rows))
        } else {
            None
        };
        let mut plan = Plan::new(operator, &composer, &batch, options, update)?;
        if !options.is_trial {
            compare_with_other_batches(&mut plan)?;
        }
        plan.finish();
        check_age(&plan)?;
        let _ = kill::point(if confirmation.is_some() {
            "list-planned"
        } else {
            "list-previewed"
        });

        report_update(&mut plan)?;
        plan.report.has_new_options = has_new_options(&plan);
        describe(&mut plan, times, confirmation);

        // Refuse a plan that must not be applied.
        if confirmation.is_some() && confirmation != plan.report.confirmation.as_deref() {
            return Err(ListError::Conflict(remark!(
                "PREVIEW_OUTDATED",
                "the file, the options, the settings, this list or another one have changed since the preview. Nothing was queued; check the file again",
                "미리 보기 이후 파일이나 설정, 또는 이 명단이나 다른 명단이 바뀌어 등록하지 않았습니다. 파일을 다시 확인해 주세요"
            )));
        }

        let update = plan.report.update.as_ref();
        let sets_times = update.is_some_and(|update| {
            update.returned > 0
                || update.updated > 0 && (self.at.is_some() || self.expires.is_some())
        });
        if !plan.additions.is_empty() || sets_times {
            times.require_upcoming(&agent.timezone)?;
        }

        if let Some(update) = update
            && update.cancels_most
            && confirmation.is_some()
            && !self.cancel_most
        {
            let count = update.removed;
            return Err(ListError::Conflict(remark!(
                "CANCELS_MOST",
                "this file would cancel most of the waiting messages: {count}. Nothing was changed. If it is the right file, confirm that",
                "이 파일은 대기 중인 메시지 대부분({count}건)을 취소합니다. 아무것도 바꾸지 않았습니다. 맞는 파일이면 확인란을 선택해 주세요"
            )));
        }

        // Add the forecast and the warnings.
        let excess = forecast(&mut plan, &*operator.read()?)?;
        let expiring = check_expiry(&plan)?;
        let others = warnings(&plan, &excess)?;
        plan.report.warnings = [status_warnings(&plan)?, others].concat();
        plan.report.warnings.extend(expiring);
        review_new_times(&mut plan, times);
        if self.update && batch.is_new && !self.is_job {
            let warning = warnings::nothing_to_update(&batch.definition.name);
            plan.report.warnings.push(warning);
        }

        if self.wants_outlook {
            plan.report.outlook = outlook(&plan)?;
        }
        if confirmation.is_some() {
            plan.report.queued = Some(queue(&mut plan, who)?);
            // The list is queued, whether or not an earlier refusal can be ended.
            let _ = operator.accept_unused(self.key());
            // The rows that were left to another list may be in another part of this one, or invalid.
            let is_whole = self.update || plan.missing().next().is_none();
            if plan.claims.repeats.has_freed || is_whole && plan.report.invalid == 0 {
                let _ = operator.accept_unused(Cause::Cancelled.key(&self.key()));
                if !self.is_job {
                    let _ = operator.accept_unused(Cause::Reworded.key(&self.key()));
                }
            }
        }

        let mut report = plan.report;
        if self.is_printed {
            let rows = [
                &mut report.problems,
                &mut report.left_out,
                &mut report.unreminded,
            ];
            for row in rows.into_iter().flatten() {
                row.remark.text = explain(&row.remark);
            }
        }
        Ok(report)
    }

    pub(crate) fn sheets(&self, file: &[u8], region: Region) -> Result<Vec<Sheet>, ListError> {
        let Some(format) = self.format else {
            return Ok(read_sheets(file, region)?);
        };
        Ok(vec![exact::read(file, format).map_err(unreadable)?])
    }
}

pub(crate) fn read_sheets(file: &[u8], region: Region) -> Result<Vec<Sheet>, Remark> {
    shown::read(file, region).map_err(unreadable)
}

fn unreadable(error: io::Error) -> Remark {
    let text = error.to_string();
    let korean = if text == UNKNOWN_ENCODING {
        "UTF-8도 아니고 온전한 CP949도 아닌 파일입니다. 엑셀에서 열어 xlsx나 CSV(UTF-8)로 저장해 주세요"
    } else {
        "파일을 읽을 수 없거나 너무 큽니다. 필요한 열만 남기고 암호 없이 xlsx나 CSV로 저장해 주세요"
    };
    Remark::new("UNREADABLE_FILE", text, korean.to_owned())
}

/// Refuses new rows whose earlier keys retention may have deleted. A list of appointments can go on
/// for years, because a reminder that was due within the retention of keys is still known.
pub(crate) fn check_age(plan: &Plan<'_>) -> Result<(), ListError> {
    let oldest_ms = plan.now_ms - clock::ms(plan.settings.retention.keys);
    let may_be_forgotten = |row: &Checked| {
        row.appointment
            .is_none_or(|own| plan.calendar.first_due_ms(own, row.timing) < oldest_ms)
    };

    if is_too_old(plan.operator, plan.calendar.batch) && plan.to_send().any(may_be_forgotten) {
        return Err(ListError::Conflict(too_old()));
    }
    Ok(())
}
