//! `enqueue --job`: queues the new lines of a program's output.
//!
//! A job's query selects the same events run after run, and only their keys keep them from being
//! sent again. So the messages of a *new* job are held. A job also counts as new if its keys may no
//! longer be recognised: its time zone has changed, or retention may have deleted them. After a
//! change of its query or of sqlite3, only the next successful run counts as new, because that run
//! shows whether old events have other keys.
//!
//! # Invariants
//!
//! - **A job's message commits with its holds.** It is written into the inbox first, and its row in
//!   `outbox.db` only shows the result. A job stops being new only in the last turn of a run, so
//!   after an interrupted first run, the next one holds its messages too.
//! - **A new message whose key the run cancels commits as CANCELLED,** so no kill can let it go.

use serde::{Deserialize, Serialize};

use super::cancellations::{Cancellations, CancellationsReport};
use super::review::{InvalidLine, Review};
use super::run::{Run, digest_of};
use super::{JobRun, Session, Succeeded};
use crate::base::text::limits;
use crate::base::{clock, disk, kill};
use crate::config::Settings;
use crate::ingest::{render, route};
use crate::model::job_warning;
use crate::model::message::Message;
use crate::model::unused::UnusedInput;
use crate::operations::messages::intake::enqueue::Preview;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::file::FileBytes;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::identity::missing::MissingPeriod;
use crate::store::inbox::jobs::lines::{self, JobLine};
use crate::store::inbox::jobs::{self, Job, Setup};
use crate::store::inbox::{self, OWN};
use crate::store::outbox::Source;
use crate::store::outbox::sqlite::{adopt, own_path, put};

/// Maximum number of texts, and of invalid lines, in a report.
const SHOWN_MAX: usize = 1_000;

#[derive(Serialize, Deserialize)]
pub(crate) struct EnqueueJob(pub(crate) JobRun);

/// A dry run. It stores nothing, and does not count as a run.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PreviewJob {
    pub(crate) name: String,
    pub(crate) output: FileBytes,
    #[serde(default)]
    pub(crate) session: Session,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct LinesReport {
    /// Without those whose keys the run cancels.
    pub(crate) new: u32,
    pub(crate) known: u32,
    pub(crate) conflicts: u32,
    pub(crate) invalid: u32,
    /// Required, so that the job fails with an agent that would ignore them.
    pub(crate) cancellations: CancellationsReport,
    /// The new messages are held, because the job is new.
    pub(crate) is_new_job: bool,
    /// It counts as new only for this run, because its query or its sqlite3 has changed.
    pub(crate) has_changed: bool,
    /// The new messages are held, because a period is missing.
    pub(crate) is_in_doubt: bool,
    /// The invalid lines. A run omits those that it has reported before.
    pub(crate) errors: Vec<Refusal>,
    /// In a dry run: the messages that a run would store.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) previews: Vec<LinePreview>,
}

impl LinesReport {
    fn note_change(&mut self, session: &Session, setup: &Setup) {
        self.has_changed = !self.is_new_job && self.new > 0 && session.has_other_setup_than(setup);
        self.is_new_job |= self.has_changed;
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct LinePreview {
    pub(crate) key: String,
    pub(crate) preview: Preview,
    /// The payload, for a destination that takes any JSON and so has no texts.
    pub(crate) payload: Option<String>,
}

impl Request for EnqueueJob {
    const NAME: &'static str = "enqueue_job";
    const ACTS: bool = true;
    type Answer = Succeeded<LinesReport>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Self::Answer, Refusal> {
        Run::watch(operator, &self.0, jobs::ENQUEUE, |run, output| {
            enqueue(run, output, &self.0.session)
        })
    }
}

impl Request for PreviewJob {
    const NAME: &'static str = "preview_job";
    type Answer = Succeeded<LinesReport>;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<Self::Answer, Refusal> {
        preview(operator, &self.name, &self.output.0, &self.session)
    }
}

pub(super) fn preview(
    operator: &Operator,
    name: &str,
    output: &[u8],
    session: &Session,
) -> Result<Succeeded<LinesReport>, Refusal> {
    let cancellations = Cancellations::in_output(output)?;
    let mut review = Review::of(operator, output, &cancellations)?;
    review.add_returns(operator, name)?;
    review.require_period()?;

    let settings = &operator.settings;
    let job = jobs::named(&*operator.read()?, name)?;
    let mut findings = review.findings();
    let mut is_new_job = true;
    if let Some(job) = &job {
        session.check(job)?;
        let has_other_zone = session.has_other_zone_than(job);
        findings.warn_if(has_other_zone, job_warning::ZONE_CHANGED);
        is_new_job = job.is_new || has_other_zone || may_have_lost_keys(job, operator)?;
    }

    let mut new_keys = Vec::new();
    review.for_each_chunk(settings, output, &review.cancelled, |messages| {
        new_keys.extend(messages.iter().map(|message| message.dedup_key.clone()));
        Ok(())
    })?;
    let cancelled = cancellations.preview(operator, &new_keys)?;

    let mut report = report(operator, &review, cancelled, is_new_job, |_| true)?;
    report.note_change(session, &jobs::setup(&*operator.read()?, name)?);
    // Only a dry run shows keys. A run's output goes to a journal, and a key may contain a phone
    // number.
    for (error, line) in report.errors.iter_mut().zip(&review.invalid_lines) {
        if let Some(key) = &line.key {
            error.text += &format!(" (key {key})");
        }
    }
    report.previews = previews(&review, settings, output)?;

    Ok(findings.preview(job.as_ref(), report))
}

/// The first messages that a run would store. They are never more than an upload could have.
fn previews(
    review: &Review,
    settings: &Settings,
    output: &[u8],
) -> Result<Vec<LinePreview>, Refusal> {
    let new = &review.new[..review.new.len().min(SHOWN_MAX)];
    let conflicts = &review.conflicts[..review.conflicts.len().min(SHOWN_MAX - new.len())];

    let mut previews = Vec::new();
    let mut bytes = 0;
    for numbers in [new, conflicts] {
        review.for_each_chunk(settings, output, numbers, |messages| {
            for message in messages {
                bytes += message.payload.len() as u64;
                if bytes <= limits::UPLOAD.0 {
                    previews.extend(LinePreview::of(message, settings));
                }
            }
            Ok(())
        })?;
    }
    Ok(previews)
}

impl LinePreview {
    fn of(message: &Message, settings: &Settings) -> Option<Self> {
        let JobLine {
            message, rendered, ..
        } = prepare(message, settings);
        let outgoing = rendered?.apply(message.clone());

        let preview = Preview::of(&message, &outgoing, settings);
        let payload = preview.texts.is_empty().then_some(outgoing.payload);
        Some(Self {
            key: outgoing.dedup_key,
            preview,
            payload,
        })
    }
}

pub(super) fn enqueue(
    run: &mut Run<'_>,
    output: &[u8],
    session: &Session,
) -> Result<LinesReport, Refusal> {
    let cancellations = Cancellations::in_output(output)?;
    let cancelled = cancellations.apply(run)?;

    let count = cancelled.cancelled;
    enqueue_messages(run, output, session, &cancellations, cancelled).map_err(|mut refusal| {
        if count > 0 {
            let messages = words::count(count, "message", "messages");
            refusal.text += &format!(". The run has still cancelled {messages}");
        }
        refusal
    })
}

fn enqueue_messages(
    run: &mut Run<'_>,
    output: &[u8],
    session: &Session,
    cancellations: &Cancellations,
    mut cancelled: CancellationsReport,
) -> Result<LinesReport, Refusal> {
    let operator = run.operator;
    let mut review = Review::of(operator, output, cancellations)?;
    if !run.is_overtaken {
        review.add_returns(operator, &run.job.name)?;
    }
    cancelled.cancelled += review.cancelled.len() as u32;

    let has_other_zone = session.has_other_zone_than(&run.job);
    run.job.time_zone = session.time_zone.clone().or(run.job.time_zone.take());
    run.job.is_new |=
        has_other_zone || review.has_expiring_key || may_have_lost_keys(&run.job, operator)?;
    review.require_period()?;

    let mut report = report(operator, &review, cancelled, run.job.is_new, |line| {
        !run.reported.contains(&line.digest)
    })?;
    report.note_change(session, &run.setup);
    let holds = report.is_new_job;
    if report.is_in_doubt {
        doubt_invalid_keys(run, &review)?;
    }

    let settings = &operator.settings;
    for numbers in [&review.cancelled, &review.new] {
        review.for_each_chunk(settings, output, numbers, |messages| {
            run.job.last_new_ms = Some(clock::wall_ms());
            insert(run, messages, cancellations, holds)?;
            let _ = kill::point("job-after-chunk");
            OwnOutbox::open(operator)?.run(|outbox| put::put_ingested(outbox, messages))?;
            Ok(())
        })?;
    }
    review.for_each_chunk(settings, output, &review.conflicts, |messages| {
        insert(run, messages, cancellations, holds)
    })?;
    review.record_printed(run)?;

    // `Run::watch` stores this in the run's last turn.
    run.job.is_new &= review.new.is_empty();
    // A run with only invalid lines does not show whether the keys have changed.
    let shows_keys = review.invalid == 0 || review.known > 0 || !review.new.is_empty();
    if shows_keys || !session.has_other_setup_than(&run.setup) {
        run.setup.query.clone_from(&session.query);
        run.setup.fraction.clone_from(&session.fraction);
    }
    run.job.oldest_key_ms = review.oldest_key_ms;
    run.findings = review.findings();
    run.findings
        .warn_if(has_other_zone, job_warning::ZONE_CHANGED);

    let origin = run.origin();
    for line in review.invalid_lines {
        let error = &line.error;
        let unused = UnusedInput::new(&origin, line.key.as_deref(), &error.field, &error.problem);
        run.invalid.insert(line.digest, unused);
    }
    Ok(report)
}

fn may_have_lost_keys(job: &Job, operator: &Operator) -> Result<bool, Refusal> {
    let Some(since_ms) = job.oldest_key_ms else {
        return Ok(false);
    };

    let inbox = operator.read()?;
    let retention = &operator.settings.retention;
    Ok(lines::may_have_forgotten(
        &inbox,
        retention,
        since_ms,
        clock::wall_ms(),
    )?)
}

fn report(
    operator: &Operator,
    review: &Review,
    cancellations: CancellationsReport,
    is_new_job: bool,
    is_shown: impl Fn(&&InvalidLine) -> bool,
) -> Result<LinesReport, Refusal> {
    let error = |line: &InvalidLine| Refusal {
        line: Some(line.number),
        ..line.error.clone().into()
    };
    let shown_lines = review.invalid_lines.iter().filter(is_shown);

    Ok(LinesReport {
        new: review.new.len() as u32,
        known: review.known,
        conflicts: review.conflicts.len() as u32,
        invalid: review.invalid,
        cancellations,
        is_new_job,
        is_in_doubt: MissingPeriod::read(&*operator.read()?)?.is_some(),
        errors: shown_lines.take(SHOWN_MAX).map(error).collect(),
        has_changed: false,
        previews: Vec::new(),
    })
}

/// Writes messages into the inbox, in one turn with the job's record, so that a job with messages
/// is always watched.
fn insert(
    run: &Run<'_>,
    messages: &[Message],
    cancellations: &Cancellations,
    holds: bool,
) -> Result<(), Refusal> {
    check_can_queue(run.operator)?;

    let settings = &run.operator.settings;
    let lines = Vec::from_iter(messages.iter().map(|message| {
        (
            prepare(message, settings),
            cancellations.has_key(&message.dedup_key),
        )
    }));
    let job = run.job.clone();

    run.operator.write(move |turn| {
        turn.store_job(&job)?;
        let doubted = jobs::doubted(turn, &job.name)?;
        for (line, is_cancelled) in &lines {
            let key = &line.message.dedup_key;
            let needs_review = holds && !is_cancelled;
            let is_doubted = doubted.contains(&digest_of(key));

            turn.take_job_line(line, &job.name, needs_review, is_doubted)?;
            if *is_cancelled {
                turn.cancel_for_job(&job.name, key)?;
            }
        }
        Ok(())
    })
}

/// Records the keys of the invalid lines while a period is missing, so that their messages are in
/// doubt even if the lines become valid only later.
fn doubt_invalid_keys(run: &Run<'_>, review: &Review) -> Result<(), Refusal> {
    let keys = review
        .invalid_lines
        .iter()
        .filter_map(|line| line.key.as_deref());
    let keys = Vec::from_iter(keys.map(digest_of));
    let job = run.job.clone();

    run.operator.write(move |turn| {
        turn.store_job(&job)?;
        turn.doubt_keys(&job.name, &keys)
    })
}

fn check_can_queue(operator: &Operator) -> Result<(), Refusal> {
    let state_dir = &operator.settings.agent.state_dir;
    if disk::is_low(state_dir) {
        return Err(Refusal::try_again(
            "the disk is nearly full, so nothing can be queued until space is freed",
        ));
    }

    let owner = adopt::served_by(&Source {
        name: OWN.into(),
        path: own_path(state_dir),
    })?;
    if owner != Some(inbox::agent_id(&*operator.read()?)?) {
        let text = "outbox.db belongs to another agent, which may have sent these keys. Run `onceward adopt` first";
        return Err(Refusal::new(Kind::Conflict, text));
    }
    Ok(())
}

/// Routes and renders a message for the inbox.
fn prepare(line: &Message, settings: &Settings) -> JobLine {
    let named_destination = Some(line.destination.clone()).filter(|name| !name.as_str().is_empty());

    let mut message = line.clone();
    route::assign(&mut message, &settings.routes);
    if message.not_before_ms <= 0 {
        message.not_before_ms = message.created_at_ms; // as an outbox row without a time has
    }

    JobLine {
        rendered: render::render(settings, &message).ok(),
        keeps_first: crate::policy::route::keeps_first(settings, &message.kind),
        message,
        named_destination,
    }
}
