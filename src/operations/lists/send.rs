//! Previews a list, and queues it. Nothing is stored between the two: the confirmation is a digest of the previewed messages.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::compose::Composer;
use super::identity::{self, Batch};
use super::plan::Plan;
use super::witness::Stage;
use super::{ListError, ListReport, schedule};
use crate::base::text::remark::remark;
use crate::base::{disk, kill};
use crate::ingest::list::mailing::Mailing;
use crate::ingest::table::shown;
use crate::model::message::{Class, Message};
use crate::operations::text::file::FileBytes;
use crate::operations::{Operator, Refusal, Request};
use crate::store::inbox::By;
use crate::store::inbox::admin::names::Names;
use crate::store::outbox::batches::Definition;

/// Rows per transaction. Applications wait for its lock.
const CHUNK: usize = 200;
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// A longer list is inserted in the order of its keys, because random keys would each dirty another index page.
const FILE_ORDER_MAX: usize = 2_000;

/// One file at a time bounds the agent's memory, and lets a double click see the result of the first.
pub(crate) static UPLOAD: Mutex<()> = Mutex::new(());

#[derive(Clone, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ListOptions {
    /// Name of this mailing; uploads under the same name never send a row twice
    #[arg(long, value_name = "NAME")]
    pub(crate) batch: String,
    /// Template from the settings; columns fill its variables
    #[arg(long, value_name = "NAME", required_unless_present = "text", conflicts_with_all = ["text", "subject"])]
    pub(crate) template: Option<String>,
    /// Message text, in which #{heading} stands for a column
    #[arg(long)]
    pub(crate) text: Option<String>,
    /// Subject for --text
    #[arg(long)]
    pub(crate) subject: Option<String>,
    /// Send time, such as 'tomorrow 09:00' (default: that of the batch, or now)
    #[arg(long, value_name = "TIME")]
    pub(crate) at: Option<String>,
    /// Column that tells apart several rows with the same number
    #[arg(long, value_name = "COLUMN")]
    pub(crate) key_column: Option<String>,
    /// Phone column, if there are several: a heading, a letter or a position
    #[arg(long)]
    pub(crate) column: Option<String>,
    /// Sheet to read, if several have phone numbers
    #[arg(long, value_name = "NAME")]
    pub(crate) sheet: Option<String>,
    /// Send as advertising, with its marks, hours and opt-outs
    #[arg(long)]
    pub(crate) advertising: bool,
    /// Kind of the messages, for routes and reports (default: that of the batch, or LIST)
    #[arg(long)]
    pub(crate) kind: Option<String>,
    /// Destination (default: that of the batch, or selected by the routes)
    #[arg(long = "dest", value_name = "NAME")]
    pub(crate) destination: Option<String>,
}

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
        Ok(self.list.options.upload(operator, &self.list.file.0, Some(&self.confirmation), who)?)
    }
}

impl ListOptions {
    /// Checks a file. With the confirmation from its preview, also queues the new rows.
    pub(crate) fn upload(
        &self,
        operator: &Operator,
        file: &[u8],
        confirmation: Option<&str>,
        who: &str,
    ) -> Result<ListReport, ListError> {
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let agent = &operator.settings.agent;
        let sheets = shown::read(file, agent.region).map_err(|error| {
            remark!(
                "UNREADABLE_FILE",
                "{error}",
                "파일을 읽을 수 없거나 너무 큽니다. 필요한 열만 남기고 암호 없이 xlsx나 CSV로 저장해 주세요"
            )
        })?;
        let mailing = Mailing::new(&sheets, self.sheet.as_deref(), self.column.as_deref(), agent.region)?;
        let batch = Batch::open(operator, self)?;
        let time_ms = match confirmation {
            Some(confirmation) => confirmed_time(confirmation),
            None => schedule::resolve(self.at.as_deref(), &batch, &agent.timezone)?,
        };
        let names = Names::under(&*operator.read()?, &operator.settings).map_err(Refusal::from)?;
        let composer = Composer::new(mailing, self, &batch.definition, &names, &operator.settings)?;
        let mut plan = Plan::new(operator, &composer, &batch.members, time_ms)?;
        self.describe(&mut plan, &batch.definition, time_ms);
        if confirmation.is_some() && confirmation != plan.report.confirmation.as_deref() {
            return Err(ListError::Conflict(remark!(
                "PREVIEW_OUTDATED",
                "the file, the options or the settings have changed since the preview. Nothing was queued; check the file again",
                "미리 보기 이후 파일이나 설정이 바뀌어 등록하지 않았습니다. 파일을 다시 확인해 주세요"
            )));
        }
        if !plan.additions.is_empty() {
            schedule::require_upcoming(time_ms, &agent.timezone)?;
        }
        plan.report.warnings = plan.warnings(&*operator.read()?).map_err(Refusal::from)?;
        if confirmation.is_some() {
            plan.report.queued = Some(queue(operator, &mut plan, &batch, who)?);
        }
        Ok(plan.report)
    }

    fn describe(&self, plan: &mut Plan<'_>, batch: &Definition, time_ms: Option<i64>) {
        let (report, mailing) = (&mut plan.report, &plan.composer.mailing);
        report.batch.clone_from(&batch.name);
        report.source.clone_from(&batch.source);
        report.destination = plan.composer.blank.destination.to_string();
        report.phone_column = mailing.describe(mailing.phone_column);
        report.key_column = plan.composer.key_column.map(|column| mailing.name_of(column));
        let mut digest = plan.digest.clone();
        digest.update(serde_json::json!([batch.name, self.kind, self.at, time_ms]).to_string().as_bytes());
        let time = time_ms.map_or("now".to_owned(), |time_ms| time_ms.to_string());
        report.confirmation =
            (report.invalid == 0).then(|| format!("{time}.{:.32}", hex::encode(digest.finish())));
    }
}

/// The time that the preview showed. A relative time would be later by now.
fn confirmed_time(confirmation: &str) -> Option<i64> {
    confirmation.split_once('.')?.0.parse().ok()
}

fn queue(operator: &Operator, plan: &mut Plan<'_>, batch: &Batch, who: &str) -> Result<u32, Refusal> {
    let count = plan.additions.len();
    if count == 0 {
        return Ok(0);
    }
    if count > FILE_ORDER_MAX {
        plan.additions.sort_unstable_by_key(|row| row.key);
    }
    let mut definition = batch.definition.clone();
    if batch.is_new {
        definition.key_column.clone_from(&plan.report.key_column);
        definition.is_advertising = plan.composer.blank.class == Class::Advertising;
        definition.not_before_ms = plan.report.not_before_ms;
    }
    identity::save(operator, &mut definition, Stage::Started(batch.members.len()))?;
    let (by, target) =
        (By { who: who.to_owned(), did: "SEND_LIST", note: Some(format!("{count} rows")) }, definition.key());
    operator.write(move |turn| turn.audit(&by, &target, None, None))?;
    let inserted = insert(operator, plan, &definition.source).and_then(|inserted| {
        // A backup that was made meanwhile has only some of the keys.
        identity::save(operator, &mut definition, Stage::Finished(batch.members.len() + count))?;
        Ok(inserted)
    });
    inserted.map_err(|refusal| Refusal {
        text: format!(
            "{}. Some rows may be queued. Upload the file again under the same name to add the rest",
            refusal.text
        ),
        ..refusal
    })
}

fn insert(operator: &Operator, plan: &Plan<'_>, source: &str) -> Result<u32, Refusal> {
    let (mut store, mut inserted) = (operator.batch_source(source), 0);
    let not_before_ms = plan.report.not_before_ms.unwrap_or(0);
    for chunk in plan.additions.chunks(CHUNK) {
        if operator.is_shutting_down() {
            return Err(Refusal::try_again("the agent is stopping"));
        }
        if disk::is_low(&operator.settings.agent.state_dir) {
            return Err(Refusal::try_again("the disk is nearly full"));
        }
        let messages: Vec<_> = chunk
            .iter()
            .map(|row| Message { not_before_ms, class: row.class, ..plan.message(row.row) })
            .collect();
        let started = Instant::now();
        inserted += store.insert_into_batch(&messages)?;
        let _ = kill::point("list-after-chunk");
        // SQLite has no queue of writers, so the lock must be free for most of their retries.
        std::thread::sleep(PAUSE_MAX.min(2 * started.elapsed()));
    }
    Ok(inserted)
}
