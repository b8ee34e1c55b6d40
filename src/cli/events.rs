//! `events`: prints the event feed, one line per event.

use std::time::{Duration, Instant};

use jiff::Timestamp;
use jiff::tz::TimeZone;
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use super::print::{self, errln, outln};
use super::reach::Context;
use crate::operations::messages::queries::events::{EventPage, LIMIT_MAX};
use crate::operations::{Kind, ReadEvents, Refusal};
use crate::store::inbox::events::{EventType, ResultEvent};

/// The length of one long poll, and the retry interval while the agent is down.
const POLL: Duration = Duration::from_secs(1);

#[derive(clap::Args)]
#[command(after_help = "Example:\n  onceward events --after now --follow --json")]
pub(super) struct Args {
    /// Start after this cursor, or `now` for new events only [default: the oldest event]
    #[arg(long, value_name = "CURSOR")]
    after: Option<String>,
    /// Keep waiting for new events, also across restarts of the agent
    #[arg(long, short)]
    follow: bool,
    /// Print one JSON object per line, each with its cursor
    #[arg(long)]
    json: bool,
}

pub(super) fn run(context: &Context, args: &Args) -> Result<(), Refusal> {
    let mut request = ReadEvents {
        after: args.after.clone(),
        wait: Duration::ZERO,
        limit: Some(LIMIT_MAX),
    };

    let mut next = Some(context.ask(&request)?);
    while let Some(page) = next {
        for paged in &page.events {
            if args.json {
                let json = serde_json::to_string(paged).map_err(std::io::Error::from)?;
                outln!("{json}");
            } else {
                outln!("{}", line(&paged.event, &context.settings.agent.timezone));
            }
        }

        print::end_if_failed()?;

        request.after = Some(page.cursor);
        next = if args.follow {
            let long_poll = ReadEvents {
                wait: POLL,
                ..request.clone()
            };
            wait_for_events(context, &long_poll)?
        } else if page.more {
            Some(context.ask(&request)?)
        } else {
            None
        };
    }
    Ok(())
}

/// The next page with events, or `None` once stdout is closed. Only an invalid cursor is fatal,
/// because requests can fail in many ways while the agent restarts.
fn wait_for_events(context: &Context, request: &ReadEvents) -> Result<Option<EventPage>, Refusal> {
    let mut is_failing = false;
    while !is_output_closed() {
        let began = Instant::now();
        match context.ask(request) {
            Ok(page) if !page.events.is_empty() => return Ok(Some(page)),
            Ok(_) => is_failing = false,
            Err(refusal) if refusal.kind == Kind::Conflict => return Err(refusal),
            Err(_) if is_failing => {}
            Err(refusal) => {
                is_failing = true;
                let cause = if refusal.kind == Kind::Unavailable {
                    "the agent did not respond"
                } else {
                    &refusal.text
                };
                errln!("onceward: {cause}. Retrying");
            }
        }

        std::thread::sleep(POLL.saturating_sub(began.elapsed()));
    }
    Ok(None)
}

/// Whether the reader of stdout is gone. This lets `onceward events --follow | head -1` end without
/// waiting for another event.
fn is_output_closed() -> bool {
    let stdout = std::io::stdout();
    let mut fds = [PollFd::new(&stdout, PollFlags::empty())];
    poll(&mut fds, Some(&Timespec::default())).is_ok_and(|ready| ready > 0)
}

fn line(event: &ResultEvent, zone: &TimeZone) -> String {
    let data = &event.data;
    let time = print::time(
        event.timestamp.parse().map_or(0, Timestamp::as_millisecond),
        zone,
    );
    let result = match (event.event_type, &data.delivery) {
        (EventType::Delivery, Some(delivery)) => delivery,
        _ => &data.status,
    };

    let details = [
        ("reason", data.reason_code.map(|code| code.as_str())),
        ("code", data.vendor_code.as_deref()),
        ("ref", data.vendor_ref.as_deref()),
        ("trace", data.traceparent.as_deref()),
    ];
    let details: String = details
        .into_iter()
        .filter_map(|(name, value)| Some(format!("  {name}={}", value?)))
        .collect();

    format!(
        "{time}  {result:<11}  {}  {}{details}",
        data.message_id, data.dedup_key
    )
    .replace('\n', " ")
}
