//! `enqueue`: one message by flags, or many as JSON lines.

mod batch;
mod file;
mod other_sources;
mod wait;

use std::ffi::OsString;
use std::path::Path;

use self::batch::{Tally, put};
pub(super) use self::batch::{print_preview, summary};
use self::file::from_file;
use self::wait::wait_for;
use super::input::Input;
use super::job::{self, Job, JobArgs, Prints};
use super::payload::PayloadArgs;
use super::print::{self, errln, outln};
use super::reach::Context;
use super::unused::Unused;
use crate::base::clock;
use crate::model::message::Class;
use crate::model::unused::UnusedInput;
use crate::operations::messages::intake::enqueue::NewMessage;
use crate::operations::text::moment::{future, send_time};
use crate::operations::{Kind, Refusal};
use crate::policy::route;

/// The origin under which unused input is recorded.
const ORIGIN: &str = "enqueue";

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
pub(super) struct Args {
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
    /// Earliest send time: 2h (from now), 18:00, 'tomorrow 09:00' or '2099-12-01 18:00'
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
    /// Skip the question about a key that another source has
    #[arg(long, requires = "key")]
    yes: bool,
    /// Print the result for each message as JSON lines
    #[arg(long)]
    json: bool,
    /// Validate, and show the final text with its type and size, and an HTTP destination's request,
    /// without queueing anything. With --job, put it before --
    #[arg(long, conflicts_with_all = ["wait", "json"])]
    dry_run: bool,
}

pub(super) fn run(settings: &Path, args: Args) -> Result<(), Refusal> {
    if args.job.job.is_some() {
        let run = args
            .job
            .run_program(&args.input, Prints::Lines, args.dry_run)?;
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
    let keeps_ids = wait || input.is_none();
    let mut tally = Tally::new(keeps_ids, dry_run);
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
        let to = args.to.clone().unwrap_or_default();
        let message = from_flags(context, args).inspect_err(|refusal| {
            unused.add(
                refusal
                    .as_unused(ORIGIN, Some(&key))
                    .for_recipient(&to, context.settings.agent.region),
            )
        })?;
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

    if dry_run && context.has_mistakes() {
        errln!("{}", unproven(context));
    } else if tally.needs_reload {
        errln!(
            "Warning: the settings have changed, and the agent still uses the old ones. Run `onceward reload`, and repeat this."
        );
    }
    print::fail_if(tally.bad > 0, Kind::BadData)?;
    if wait {
        wait_for(context, &tally.ids)?;
    }
    print::fail_if(tally.other > 0, Kind::No)
}

/// What a dry run has not shown, because the settings file has errors.
fn unproven(context: &Context) -> String {
    let result = if context.has_agent() {
        "The result is for the running agent's older settings"
    } else {
        "A new message would be queued, but not sent, because the agent cannot start"
    };
    format!(
        "Warning: the settings file has errors, so this dry run has not tested it, and shows no request. {result}. Fix the errors above, and repeat this."
    )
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

fn due(context: &Context, message: &NewMessage, ms: i64) -> String {
    let accepted = message.accept(&context.settings, clock::wall_ms());
    let class = accepted.map_or(Class::Transactional, |accepted| accepted.outgoing.class);
    format!("Scheduled for {}.", send_time(&context.settings, class, ms))
}
