//! Previews a list, and queues it.
//!
//! Nothing is stored between the two. A preview returns a confirmation code, which has a digest of
//! the previewed messages. The confirming request brings the file again, makes the same plan, and
//! is refused unless it arrives at the same code.
//!
//! Queueing takes many transactions, and can be interrupted. Uploading the file again adds the
//! rest, because the rows that were queued are known by their keys.

use std::collections::BTreeSet;
use std::io;
use std::sync::PoisonError;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::compose::Composer;
use super::definition::{has_new_options, key_names, redefine, review_new_times};
use super::identity::{self, Batch};
use super::plan::Plan;
use super::report::ColumnRoles;
use super::schedule::Common;
use super::update::Update;
use super::witness::Stage;
use super::{ListError, ListOptions, ListReport, confirmation, memory, warnings};
use crate::base::text::remark::{Remark, remark};
use crate::base::{disk, kill};
use crate::model::message::{Class, Message};
use crate::model::recipient::Region;
use crate::operations::text::file::FileBytes;
use crate::operations::upload_lock::{UPLOAD, Writing};
use crate::operations::{Operator, Refusal, Request};
use crate::spreadsheet::list::mailing::Mailing;
use crate::spreadsheet::list::statuses;
use crate::spreadsheet::table::{Sheet, exact, shown};
use crate::store::inbox::destinations::names::Names;
use crate::store::inbox::{By, Did};
use crate::store::outbox::batches::Definition;

/// Rows per transaction. Applications wait for its lock.
const CHUNK: usize = 200;
/// Maximum pause between two transactions.
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// Maximum number of rows that are inserted in the order of the file. A longer list is inserted in
/// the order of its keys, because random keys would each dirty another index page.
const FILE_ORDER_MAX: usize = 2_000;

const PARTLY_QUEUED: &str =
    "Some rows may be queued. Upload the file again under the same name to add the rest";

/// Checks a list without queueing anything.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreviewList {
    pub(crate) file: FileBytes,
    pub(crate) options: ListOptions,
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
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let _writing = confirmation.map(|_| Writing::begin(self.key()));

        // Read the file, and complete the options from the batch.
        let agent = &operator.settings.agent;
        let sheets = self.sheets(file, agent.region)?;
        let mut mailing = Mailing::new(&sheets, &self.choices(), agent.region)?;
        let batch = Batch::open(operator, self)?;
        let options = &self.continuing(&batch.definition, &mailing);
        if options.conditions != self.conditions {
            super::erased_conditions::require_intact(&options.conditions)?;
            mailing = Mailing::new(&sheets, &options.choices(), agent.region)?;
        }

        let times = match confirmation {
            Some(code) => confirmation::times(code),
            None => Common::resolve(options, &batch, &agent.timezone)?,
        };
        let names = Names::under(&*operator.read()?, &operator.settings).map_err(Refusal::from)?;
        let composer = Composer::new(
            mailing,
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
        identity::check_age(operator, &plan)?;
        let _ = kill::point(if confirmation.is_some() {
            "list-planned"
        } else {
            "list-previewed"
        });

        plan.report_update(operator)?;
        plan.report.has_new_options = has_new_options(&plan, &batch);
        describe(&mut plan, &batch.definition, times, confirmation);

        // Refuse a plan that must not be applied.
        if confirmation.is_some() && confirmation != plan.report.confirmation.as_deref() {
            return Err(ListError::Conflict(remark!(
                "PREVIEW_OUTDATED",
                "the file, the options, the list or the settings have changed since the preview. Nothing was queued; check the file again",
                "미리 보기 이후 파일이나 설정이 바뀌어 등록하지 않았습니다. 파일을 다시 확인해 주세요"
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
        let excess = plan.forecast(&*operator.read()?).map_err(Refusal::from)?;
        let expiring = plan.check_expiry()?;
        let others = plan
            .warnings(&*operator.read()?, &excess)
            .map_err(Refusal::from)?;
        plan.report.warnings = [plan.status_warnings(operator)?, others].concat();
        let dropped = plan.dropped_condition(&batch.definition.written);
        plan.report
            .warnings
            .extend(dropped.into_iter().chain(expiring));
        review_new_times(&mut plan, &batch.definition, times);
        if self.update && batch.is_new && !self.is_job {
            let warning = warnings::nothing_to_update(&batch.definition.name);
            plan.report.warnings.push(warning);
        }

        if self.wants_outlook {
            plan.report.outlook = plan.outlook(operator)?;
        }
        if confirmation.is_some() {
            plan.report.queued = Some(queue(operator, &mut plan, &batch, who)?);
            // The list is queued, whether or not an earlier refusal can be ended.
            let _ = operator
                .collect_unused()
                .and_then(|()| operator.accept_unused(self.key()));
        }
        Ok(plan.report)
    }

    pub(crate) fn sheets(&self, file: &[u8], region: Region) -> Result<Vec<Sheet>, ListError> {
        let Some(format) = self.format else {
            return Ok(read_sheets(file, region)?);
        };
        Ok(vec![exact::read(file, format).map_err(unreadable)?])
    }
}

pub(super) fn read_sheets(file: &[u8], region: Region) -> Result<Vec<Sheet>, Remark> {
    shown::read(file, region).map_err(unreadable)
}

fn unreadable(error: io::Error) -> Remark {
    remark!(
        "UNREADABLE_FILE",
        "{error}",
        "파일을 읽을 수 없거나 너무 큽니다. 필요한 열만 남기고 암호 없이 xlsx나 CSV로 저장해 주세요"
    )
}

/// Completes the report with the batch, the columns and the confirmation code.
fn describe(plan: &mut Plan<'_>, batch: &Definition, times: Common, given_code: Option<&str>) {
    let report = &mut plan.report;
    let composer = plan.composer;
    let options = plan.options;
    let mailing = &composer.mailing;

    report.batch.clone_from(&batch.name);
    report.source.clone_from(&batch.source);
    report.destination = composer.blank.destination.to_string();
    report.sheet = Some(mailing.sheet().name.clone()).filter(|name| !name.is_empty());
    report.time_zone = plan.settings.agent.zone_name().to_owned();
    report.phone_column = mailing.describe(mailing.phone_column);
    report.key_column = Some(key_names(composer).join(", ")).filter(|names| !names.is_empty());

    let counted = BTreeSet::from_iter(plan.in_file.values().map(|row| row.row));
    let dismissed = composer.used.iter().copied();
    let dismissed = Vec::from_iter(dismissed.chain(mailing.ignored_columns()));
    let mut statuses = statuses::of(mailing, &dismissed, |row| counted.contains(&row.number));
    let roles = |column| ColumnRoles {
        column: mailing.describe(column),
        roles: composer.roles(column).into_iter().map(Into::into).collect(),
        values: statuses
            .remove(&column)
            .into_iter()
            .flatten()
            .map(Into::into)
            .collect(),
    };
    report.columns = mailing.columns().map(roles).collect();

    let mut digest = plan.digest.clone();
    let common = serde_json::json!([batch.name, options.kind, options.at, times.not_before_ms]);
    digest.update(common.to_string().as_bytes());
    if composer.day_words.is_some() {
        // After midnight, the word means another day than in the preview.
        digest.update(format!("{:?}", report.expires_at_ms).as_bytes());
    }
    if options.update {
        // The messages of listed rows are omitted, because whether such a row keeps one changes
        // when the agent settles it. The digest already has the row's text.
        for key in plan.kept.keys() {
            if !plan.pairing.unsure.contains_key(key) {
                digest.update(key.to_string().as_bytes());
            }
        }
    }

    let revision = options
        .update
        .then(|| confirmation::revision(given_code, batch));
    report.confirmation =
        (!report.is_stopped_by_rows()).then(|| confirmation::code(times, digest, revision));
}

/// Applies a confirmed plan. Returns the number of inserted rows.
fn queue(
    operator: &Operator,
    plan: &mut Plan<'_>,
    batch: &Batch,
    who: &str,
) -> Result<u32, ListError> {
    if !plan.report.has_work() {
        return Ok(0);
    }

    let count = plan.additions.len();
    if count > FILE_ORDER_MAX {
        plan.additions.sort_unstable_by_key(|row| row.key);
    }

    if batch.may_lack_rows {
        // This must precede `save`, which overwrites the witness that shows the gap.
        operator.write(|turn| turn.note_missing_history())?;
    }

    let mut definition = redefine(plan, batch);
    let started = Stage::Started(batch.members.len());
    identity::save(operator, &mut definition, started)?;

    let by = By::new(who, Did::SendList, Some(format!("{count} rows")));
    let target = definition.key();
    operator.write(move |turn| turn.audit(&by, &target, None, None))?;

    let mut write = || -> Result<u32, ListError> {
        plan.hold_contradicted(operator, who)?;
        plan.store_dropped_appointments(operator)?;
        plan.store_repeats(operator)?;
        plan.store_marks(operator)?;
        plan.apply_update(operator, who)?;
        plan.store_sheet_rows(operator)?;
        plan.store_statuses(operator)?;
        plan.store_left_out(operator)?;
        plan.stop_corrected_numbers(operator, who)?;
        let inserted = insert(operator, plan, &definition.source)?;

        // A second revision, because a backup that was made meanwhile has only some of the keys.
        let finished = Stage::Finished(batch.members.len() + plan.additions.len());
        identity::save(operator, &mut definition, finished)?;
        Ok(inserted)
    };
    write().map_err(|error| match error {
        ListError::TryAgain(remark) => ListError::TryAgain(Remark {
            text: format!("{}. {PARTLY_QUEUED}", remark.text),
            ..remark
        }),
        ListError::Other(refusal) => Refusal {
            text: format!("{}. {PARTLY_QUEUED}", refusal.text),
            ..refusal
        }
        .into(),
        other => other,
    })
}

fn insert(operator: &Operator, plan: &Plan<'_>, source: &str) -> Result<u32, ListError> {
    let mut store = operator.batch_source(source);
    let mut inserted = 0;
    for chunk in plan.additions.chunks(CHUNK) {
        if operator.is_shutting_down() {
            return Err(ListError::TryAgain(remark!(
                "STOPPING",
                "the agent is stopping",
                "프로그램이 종료되는 중이어서 끝까지 등록하지 못했습니다"
            )));
        }
        if disk::is_low(&operator.settings.agent.state_dir) {
            return Err(ListError::TryAgain(remark!(
                "DISK_FULL",
                "the disk is nearly full",
                "서버의 저장 공간이 부족해 끝까지 등록하지 못했습니다. 서버 담당자에게 알려 주세요"
            )));
        }

        let messages = Vec::from_iter(chunk.iter().map(|row| {
            let message = plan.message(row.row);
            Message {
                class: row.class,
                not_before_ms: plan.postponed_ms(row).unwrap_or(message.not_before_ms),
                ..message
            }
        }));

        let started = Instant::now();
        inserted += store.insert_into_batch(&messages)?;
        let _ = kill::point("list-after-chunk");

        // SQLite has no queue of writers, so the lock must be free for most of their retries.
        std::thread::sleep(PAUSE_MAX.min(2 * started.elapsed()));
    }
    Ok(inserted)
}
