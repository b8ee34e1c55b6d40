//! `drain`: polls the status until nothing is left to send.

use std::time::Duration;

use super::print::{errln, outln};
use super::reach::Context;
use super::status::print_destinations;
use crate::base::clock;
use crate::base::text::format;
use crate::config::parse_duration;
use crate::operations::sources::status::SourceStatus;
use crate::operations::text::words;
use crate::operations::{GetStatus, Kind, Refusal};

const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(clap::Args)]
pub(super) struct DrainArgs {
    /// Maximum time to wait, such as 30s or 10m. Messages scheduled after the timeout are ignored
    #[arg(long, value_name = "TIME", default_value = "10m", value_parser = span)]
    timeout: Duration,
}

fn span(text: &str) -> Result<Duration, String> {
    parse_duration(text).ok_or_else(|| "expected a duration like 30s, 10m or 2h".into())
}

/// Runs `drain`. It ignores messages that are due after the timeout: when a server is moved, they
/// move with it.
pub(super) fn run(context: &Context, args: &DrainArgs) -> Result<(), Refusal> {
    let end = clock::mono() + args.timeout;
    let end_ms = clock::wall_ms() + clock::ms(args.timeout);
    let zone = &context.settings.agent.timezone;
    let mut is_explained = false;

    loop {
        let overview = context.ask(&GetStatus::default())?;
        let total = &overview.total;
        let later = total.next_ms.map(|next_ms| {
            let many = words::count(total.later, "message is", "messages are");
            format!(
                "{many} due later, the first {}.",
                format::at(&words::time(next_ms, clock::wall_ms(), zone))
            )
        });

        // An unreadable outbox may still contain messages.
        let unread = overview
            .sources
            .iter()
            .find(|source| source.waiting.is_none() && !source.is_ok());
        let is_empty =
            total.waiting + total.sending + overview.waiting_for_clock == 0 && unread.is_none();
        if is_empty && total.next_ms.is_none_or(|next_ms| next_ms > end_ms) {
            match later {
                None => outln!("Nothing is left to send."),
                Some(later) => outln!("Nothing is left to send now. {later}"),
            }
            return Ok(());
        }

        let left = total.waiting + total.later + total.sending;
        if !context.has_agent() {
            let waits = words::count(left, "message stays queued", "messages stay queued");
            let text = format!("the agent is not running, so {waits}. Start the agent first");
            return Err(Refusal::unavailable(text));
        }

        // Keep waiting, because a pause may end at any time.
        let backlogged = overview
            .destinations
            .iter()
            .filter(|destination| destination.load.waiting + destination.load.later > 0);
        let obstacles: Vec<_> = backlogged
            .filter_map(|destination| destination.text.clone())
            .chain(later)
            .collect();
        let why = if overview.sends {
            obstacles.join(" ")
        } else {
            overview.text.clone()
        };
        if !why.is_empty() && !is_explained {
            errln!("{why}");
        }
        is_explained = !why.is_empty();

        if clock::mono() >= end {
            if let Some(SourceStatus { name, reason, .. }) = unread {
                let why = reason.as_deref().unwrap_or("it cannot be read");
                return Err(Refusal::new(
                    Kind::No,
                    format!("the outbox {name} may still contain messages: {why}"),
                ));
            }

            let unfinished = overview.destinations.iter().filter(|destination| {
                let load = &destination.load;
                load.waiting + load.later + load.sending > 0
            });
            print_destinations(unfinished);
            return Err(Refusal::new(
                Kind::No,
                format!(
                    "timed out: {} still queued or in flight. To list them: `onceward queue --state PENDING,SENDING`",
                    words::count(left, "message is", "messages are")
                ),
            ));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}
