//! `enqueue`: one message by flags, or many as JSON lines.

use std::collections::HashMap;
use std::ffi::OsString;
use std::io::IsTerminal;
use std::path::Path;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

use super::input::{Input, unreadable};
use super::job::{self, Job, JobArgs};
use super::other_sources;
use super::payload::PayloadArgs;
use super::print::{self, errln, outln};
use super::reach::Context;
use super::unused::Unused;
use crate::base::clock;
use crate::base::text::limits;
use crate::base::text::lines::Lines;
use crate::ingest;
use crate::ingest::json::Invalid;
use crate::model::lifecycle::Status;
use crate::model::message::Class;
use crate::model::unused::UnusedInput;
use crate::model::{fingerprint, first};
use crate::operations::messages::enqueue::{NewMessage, Preview, PreviewEnqueue, Put};
use crate::operations::text::moment::{future, send_time};
use crate::operations::{Enqueue, Kind, Refusal, Show};
use crate::policy::route;

/// The origin under which unused input is recorded.
const ORIGIN: &str = "enqueue";
const BATCH_MESSAGES: usize = 256;
/// Maximum bytes per request, unless one line alone has more. Both fit into the API's body limit.
const BATCH_BYTES: usize = onceward_wire::BODY_BYTES_MAX / 2;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// `--wait` explains why a message is still queued after this delay.
const EXPLAIN_AFTER: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
#[command(after_help = "\
Running the command again is safe: messages are deduplicated by key.

Examples:
  onceward enqueue --key ORDER_READY:1842 --kind ORDER_READY --to 01012345678 \\
      --text 'Your order is ready.'
  onceward enqueue --key ORDER_READY:1843 --kind ORDER_READY --to 01012345678 \\
      --template order_ready --var name=Kim --var no=1843 --dry-run
  onceward enqueue messages.jsonl --wait
  onceward enqueue --job shipped --overdue 15m -- ./print-shipped-orders

Each line of a file is a JSON object with the outbox columns: dedup_key, kind, recipient, payload, and optionally class, \
destination, ordering_key, priority, not_before_ms, expires_at_ms, traceparent.")]
pub struct Args {
    /// A file with one JSON object per line; - reads standard input. With --job: -- PROGRAM
    /// [ARGUMENT]..., which prints such lines
    #[arg(value_name = "FILE", conflicts_with = "key")]
    input: Vec<OsString>,
    #[command(flatten)]
    job: JobArgs,
    /// Deduplication key that identifies the event, such as ORDER_READY:1842
    #[arg(long, conflicts_with = "job", requires_all = ["kind", "to", "content"])]
    key: Option<String>,
    /// Message kind, used for routing, such as ORDER_READY
    #[arg(long, requires = "key")]
    kind: Option<String>,
    /// Recipient
    #[arg(long, value_name = "NUMBER", requires = "key")]
    to: Option<String>,
    #[command(flatten)]
    payload: PayloadArgs,
    /// TRANSACTIONAL (the default), or ADVERTISING, which is restricted to the advertising hours
    #[arg(long, requires = "key")]
    class: Option<String>,
    /// Destination [default: chosen by the routes in the settings]
    #[arg(long, value_name = "NAME", requires = "key")]
    dest: Option<String>,
    /// Messages with the same ordering key are sent one at a time, in order
    #[arg(long, value_name = "KEY", requires = "key")]
    ordering_key: Option<String>,
    /// Priority from 0 (highest) to 9 [default: 5]
    #[arg(long, value_name = "N", requires = "key")]
    priority: Option<u8>,
    /// Earliest send time: 2h (from now), 18:00, 'tomorrow 09:00' or '2026-12-01 18:00'
    #[arg(long, value_name = "TIME", requires = "key")]
    at: Option<String>,
    /// Deadline after which the message expires unsent; same formats as --at
    #[arg(long, value_name = "TIME", requires = "key")]
    expires: Option<String>,
    /// W3C trace context
    #[arg(long, requires = "key")]
    traceparent: Option<String>,
    /// Wait until each message is finished or needs attention; exit 1 if any was not sent
    #[arg(long, conflicts_with = "job")]
    wait: bool,
    /// Do not ask if another source has the same key
    #[arg(long, requires = "key")]
    yes: bool,
    /// Print the result for each message as JSON lines
    #[arg(long)]
    json: bool,
    /// Validate, and show the final text with its type and size, and an HTTP destination's request,
    /// without queueing anything
    #[arg(long, conflicts_with_all = ["wait", "json"])]
    dry_run: bool,
}

/// The results of all batches so far.
#[derive(Default)]
struct Tally {
    ids: Vec<String>,
    new: usize,
    same: usize,
    /// Messages whose key is already used with different content.
    other: usize,
    bad: usize,
    /// Whether `ids` is needed. Without it, a file of any size is read in constant memory.
    keeps_ids: bool,
    /// In a dry run: the fingerprint of each key that would have been queued.
    previewed: Option<HashMap<String, String>>,
    /// In a dry run: the agent has used older settings than the file has.
    needs_reload: bool,
    has_shown_request: bool,
}

impl Tally {
    /// Corrects the result of a dry run for a key that an earlier batch had. The agent cannot
    /// detect that, because a dry run stores nothing.
    fn correct_preview(&mut self, context: &Context, message: &NewMessage, put: Put) -> Put {
        let (Some(previewed), Put::New { message_id, .. }) = (&mut self.previewed, &put) else {
            return put;
        };

        let digest = if route::keeps_first(&context.settings, &message.kind) {
            first::identity
        } else {
            fingerprint::of_parts
        };
        let content = digest(&message.kind, &message.recipient, &message.payload_text());

        match previewed.get(&message.dedup_key) {
            Some(first) if *first == content => Put::Same {
                message_id: message_id.clone(),
            },
            Some(_) => Put::OtherContent {
                message_id: message_id.clone(),
            },
            None => {
                previewed.insert(message.dedup_key.clone(), content);
                put
            }
        }
    }

    fn keep_id(&mut self, id: String) {
        if self.keeps_ids {
            self.ids.push(id);
        }
    }

    fn summary(&self) -> String {
        summary(self.new, self.same, self.other, self.bad)
    }
}

pub(super) fn summary(new: usize, known: usize, conflicts: usize, rejected: usize) -> String {
    let conflicts = match conflicts {
        0 => String::new(),
        count => {
            format!(
                ", {count} HELD for reusing a key with different content (`onceward queue --state HELD`, then `release --replace ID`)"
            )
        }
    };
    format!("{new} new, {known} already known{conflicts}, {rejected} rejected")
}

pub fn run(settings: &Path, args: Args) -> Result<(), Refusal> {
    if args.job.job.is_some() {
        let run = args.job.run_program(&args.input, args.dry_run)?;
        let job = Job {
            settings,
            dry_run: args.dry_run,
            json: args.json,
        };
        return job.enqueue(run);
    }

    let input = job::only_file(&args.input)?.map(Input::open);
    let context = &Context::load(settings)?;
    enqueue(context, input, args).map_err(|refusal| blame_settings(context, refusal))
}

/// Without an agent, messages are checked against the intact sections only. Their producer must not
/// give them up for that.
fn blame_settings(context: &Context, refusal: Refusal) -> Refusal {
    if refusal.kind != Kind::BadData || !context.settings.has_syntax_error() || context.has_agent()
    {
        return refusal;
    }

    let advice = "The syntax error in the settings may be the cause. Fix it, and try again";
    Refusal::new(
        Kind::Settings,
        format!("{}\n{advice}", refusal.text).trim_start(),
    )
}

fn enqueue(
    context: &Context,
    input: Option<Result<Input, Refusal>>,
    args: Args,
) -> Result<(), Refusal> {
    let wait = args.wait;
    let json = args.json;
    let dry_run = args.dry_run;
    let mut tally = Tally {
        keeps_ids: wait || input.is_none(),
        previewed: args.dry_run.then(HashMap::new),
        ..Tally::default()
    };
    let mut unused = Unused::new(context, dry_run);

    if let Some(input) = input {
        let input = input.inspect_err(|refusal| unused.add(refusal.as_unused(ORIGIN, None)))?;
        let result = from_file(context, input, json, &mut tally, &mut unused).inspect_err(|_| {
            let cause = "the file could not be read completely";
            unused.add_if_first(UnusedInput::new(ORIGIN, None, "", cause));
        });

        if args.dry_run {
            errln!("Dry run: nothing was queued.");
        }
        if !json {
            outln!("{}", tally.summary());
        }
        result?;
    } else if let Some(key) = args.key.clone() {
        let yes = args.yes || dry_run;
        let message = from_flags(context, args)
            .inspect_err(|refusal| unused.add(refusal.as_unused(ORIGIN, Some(&key))))?;
        other_sources::confirm(context, &key, yes)?;

        let due = match message.not_before_ms {
            Some(ms) if !dry_run => Some(due(context, &message, ms)),
            _ => None,
        };
        put(context, vec![(0, message)], json, &mut tally, &mut unused)?;

        if dry_run {
            errln!("Dry run: nothing was queued. {}.", tally.summary());
        } else if !json {
            for id in &tally.ids {
                outln!("{id}");
            }
        }
        if tally.new == 1
            && let Some(due) = due
        {
            errln!("{due}");
        }
    } else {
        let text = "specify --key, --kind, --to and one of --text, --template and --payload for one message, or a file for many";
        return Err(Refusal::new(Kind::Usage, text));
    }

    if tally.needs_reload && !context.has_mistakes() {
        errln!(
            "Warning: the settings have changed, and the agent still uses the old ones. Run `onceward reload`, and repeat this."
        );
    }
    if tally.bad > 0 {
        return Err(Refusal::new(Kind::BadData, ""));
    }
    if wait {
        wait_for(context, &tally.ids)?;
    }
    if tally.other > 0 {
        Err(Refusal::new(Kind::No, ""))
    } else {
        Ok(())
    }
}

fn from_flags(context: &Context, args: Args) -> Result<NewMessage, Refusal> {
    let zone = &context.settings.agent.timezone;
    let time = |text: Option<String>| text.map(|text| future(&text, zone)).transpose();
    check_can_render(context, &args)?;
    let payload = args.payload.to_json()?;

    Ok(NewMessage {
        dedup_key: args.key.unwrap_or_default(),
        kind: args.kind.unwrap_or_default(),
        recipient: args.to.unwrap_or_default(),
        payload,
        class: args.class,
        destination: args.dest,
        ordering_key: args.ordering_key,
        priority: args.priority,
        not_before_ms: time(args.at)?,
        expires_at_ms: time(args.expires)?,
        traceparent: args.traceparent,
    })
}

/// Refuses `--template` and `--var` for an HTTP destination that has not opted in to neutral
/// payloads, because it would receive the placeholders instead of the text.
fn check_can_render(context: &Context, args: &Args) -> Result<(), Refusal> {
    let settings = &context.settings;
    let routed = || route::destination(&settings.routes, args.kind.as_deref()?);
    let name = args.dest.as_deref().or_else(routed);

    if let Some(destination) = name.and_then(|name| settings.destination(name))
        && args.payload.needs_rendering()
        && destination.capabilities().neutral.is_none()
    {
        let text = format!(
            "--template and --var need payload = \"neutral\" in the destination {}",
            destination.name
        );
        return Err(Refusal::new(Kind::BadData, text));
    }
    Ok(())
}

pub(super) fn print_preview(key: &str, preview: &Preview) {
    outln!(
        "{key}: {} through {}, to {}",
        preview.class,
        preview.destination,
        preview.recipient
    );
    for text in &preview.texts {
        outln!("{text}");
    }
    if let Some(request) = &preview.request {
        outln!("Request:");
        print::quoted(request);
    }
    for note in &preview.notes {
        outln!("Warning: {note}.");
    }
}

fn due(context: &Context, message: &NewMessage, ms: i64) -> String {
    let accepted = message.accept(&context.settings, clock::wall_ms());
    let class = accepted.map_or(Class::Transactional, |accepted| accepted.outgoing.class);
    format!("Scheduled for {}.", send_time(&context.settings, class, ms))
}

fn from_file(
    context: &Context,
    input: Input,
    json: bool,
    tally: &mut Tally,
    unused: &mut Unused<'_>,
) -> Result<(), Refusal> {
    let io = |error| unreadable(&input.name, &error);
    limits::MESSAGE_FILE
        .check("the file", input.length.unwrap_or(0))
        .map_err(io)?;

    let bar = progress(input.length);
    let mut batch = Vec::new();
    let mut bytes = 0;
    for line in Lines::new(bar.wrap_read(input.reader), limits::MESSAGE_FILE).map_err(io)? {
        let line = match line {
            Ok(line) => line,
            Err(error) => return put(context, batch, json, tally, unused).and(Err(io(error))),
        };

        let length = line.text.as_ref().map_or(0, String::len);
        if batch.len() == BATCH_MESSAGES || bytes + length > BATCH_BYTES {
            bytes = 0;
            bar.suspend(|| put(context, std::mem::take(&mut batch), json, tally, unused))?;
        }
        bytes += length;

        match ingest::json::line(&line) {
            None => {}
            Some(Ok(message)) => batch.push((line.number, message)),
            Some(Err(Invalid { key, error })) => {
                unused.add(UnusedInput::new(
                    ORIGIN,
                    key.as_deref(),
                    &error.field,
                    &error.problem,
                ));
                tally.bad += 1;
                bar.suspend(|| print_at_line(Some(line.number), error.into()));
            }
        }
    }

    bar.finish_and_clear();
    put(context, batch, json, tally, unused)
}

fn print_at_line(line: Option<u64>, refusal: Refusal) {
    errln!("{}", Refusal { line, ..refusal });
}

/// A progress bar, which is visible only on a terminal and only for large files.
fn progress(length: Option<u64>) -> ProgressBar {
    let bar = match length {
        Some(length) if length > 1 << 20 && std::io::stderr().is_terminal() => {
            ProgressBar::new(length)
        }
        _ => ProgressBar::hidden(),
    };
    let style = ProgressStyle::with_template("{bar:40} {percent}%  {eta} left");
    bar.with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()))
}

/// Enqueues a batch and prints its problems. The line number 0 marks a message from flags.
fn put(
    context: &Context,
    batch: Vec<(u64, NewMessage)>,
    json: bool,
    tally: &mut Tally,
    unused: &mut Unused<'_>,
) -> Result<(), Refusal> {
    if batch.is_empty() {
        return Ok(());
    }

    let (numbers, messages): (Vec<u64>, Vec<NewMessage>) = batch.into_iter().unzip();
    let request = Enqueue { messages };
    let is_dry_run = tally.previewed.is_some();
    let done = if is_dry_run {
        context.ask(&PreviewEnqueue(request.clone()))
    } else {
        context.ask(&request)
    };
    let done = done.inspect_err(|refusal| {
        for message in &request.messages {
            unused.add(refusal.as_unused(ORIGIN, Some(&message.dedup_key)));
        }
    })?;

    tally.needs_reload |= done.needs_reload;

    let mut previews = done.previews.clone();
    // A default stands in for an invalid key, so the request would be a wrong one.
    if context.has_mistakes() {
        for preview in previews.iter_mut().flatten() {
            preview.request = None;
        }
    }

    let mut previews = previews.into_iter();
    let numbered = numbers.into_iter().zip(&request.messages);
    for ((line, message), put) in numbered.zip(done.messages.clone()) {
        let line = (line > 0).then_some(line);
        if json {
            outln!(
                "{}",
                serde_json::to_string(&done.with_status(&put)).unwrap_or_default()
            );
        }

        // In a file, a vendor-specific payload is already its own preview. Scripts read the summary
        // of such a file from standard output, so one sample of its requests goes beside that.
        let mut preview = previews.next().flatten();
        let plain = preview
            .take_if(|preview| !preview.is_neutral && line.is_some() && preview.notes.is_empty());
        if let Some(request) = plain.and_then(|preview| preview.request)
            && !std::mem::replace(&mut tally.has_shown_request, true)
        {
            errln!("The first request, for {}:\n{request}", message.dedup_key);
        }
        if let Some(preview) = &preview {
            print_preview(&message.dedup_key, preview);
        }
        let is_printed = |remark: &String| {
            preview
                .as_ref()
                .is_some_and(|preview| preview.notes.contains(remark))
        };

        match tally.correct_preview(context, message, put) {
            Put::New {
                message_id,
                remarks,
            } => {
                tally.new += 1;
                let name = if is_dry_run {
                    &message.dedup_key
                } else {
                    &message_id
                };
                for remark in remarks.iter().filter(|remark| !is_printed(remark)) {
                    errln!("{name}: {remark}");
                }
                tally.keep_id(message_id);
            }
            Put::Same { message_id } => {
                tally.same += 1;
                let status = done.known.get(&message_id).copied();
                // Repeats are normal in a file, so only those that will never be sent are named.
                let is_lost =
                    status.is_some_and(|status| status.is_finished() && status != Status::Sent);
                if !json && (line.is_none() || is_lost) {
                    errln!("{}", already_known(message, &message_id, status));
                }
                tally.keep_id(message_id);
            }
            Put::OtherContent { .. } if is_dry_run => {
                tally.other += 1;
                let text = "the key is already used with different content";
                print_at_line(line, Refusal::new(Kind::No, text));
            }
            Put::OtherContent { message_id } => {
                tally.other += 1;
                let key = &message.dedup_key;
                let text = format!(
                    "message {message_id} already has this key, with different content. The new message is HELD: see `onceward queue --key \
                     '{key}'`. If it corrects a message that has not reached the customer, `onceward release --replace '{key}'` sends it instead"
                );
                print_at_line(line, Refusal::new(Kind::No, text));
            }
            Put::Bad { field, why } => {
                unused.add(UnusedInput::new(
                    ORIGIN,
                    Some(&message.dedup_key),
                    &field,
                    &why,
                ));
                tally.bad += 1;
                print_at_line(line, Refusal::in_field(Kind::BadData, &field, why));
            }
        }
    }
    Ok(())
}

/// Waits until no message is PENDING or SENDING. Prints the result of each unsent message, or of
/// the only one.
fn wait_for(context: &Context, ids: &[String]) -> Result<(), Refusal> {
    let mut all_sent = true;
    let begun = clock::mono();
    for id in ids {
        let mut explained = None;
        let story = loop {
            let story = context.ask(&Show {
                message: id.clone(),
                source: None,
                reveal: false,
            })?;
            if !matches!(story.message.status, Status::Pending | Status::Sending) {
                break story;
            }
            if !context.has_agent() {
                return Err(Refusal::unavailable(
                    "the agent is not running, so the message stays queued. Start the agent to send it",
                ));
            }

            let waits = Some((story.message.due_ms, story.message.reason));
            if explained != waits && clock::mono().saturating_duration_since(begun) > EXPLAIN_AFTER
            {
                errln!("{id}: {}", story.next);
                explained = waits;
            }
            std::thread::sleep(POLL_INTERVAL);
        };

        let is_sent = story.message.status == Status::Sent;
        all_sent &= is_sent;
        if !is_sent || ids.len() == 1 {
            errln!("{id}: {}", story.happened);
        }
    }

    if all_sent {
        Ok(())
    } else {
        Err(Refusal::new(Kind::No, ""))
    }
}

fn already_known(message: &NewMessage, id: &str, status: Option<Status>) -> String {
    let advice = match status {
        Some(Status::Pending) if message.not_before_ms.is_some() => {
            format!(" To move it, run `onceward reschedule {id} --at TIME`.")
        }
        Some(Status::Cancelled | Status::Expired | Status::Skipped | Status::Failed) => {
            " To send it, use a new key, unless a correction has replaced it.".into()
        }
        _ => String::new(),
    };
    let status = status
        .map(|status| format!(", and its message is {status}"))
        .unwrap_or_default();

    format!(
        "The key {:?} is already known{status}. Nothing was changed.{advice}",
        message.dedup_key
    )
}
