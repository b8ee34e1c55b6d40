//! Reads a file of JSON lines, and enqueues it in batches.

use std::io::IsTerminal;

use indicatif::{ProgressBar, ProgressStyle};

use super::ORIGIN;
use super::batch::{Tally, print_at_line, put};
use crate::base::text::limits;
use crate::base::text::lines::Lines;
use crate::cli::input::{Input, unreadable};
use crate::cli::reach::Context;
use crate::cli::unused::Unused;
use crate::ingest;
use crate::ingest::json::Invalid;
use crate::model::unused::UnusedInput;
use crate::operations::Refusal;

const BATCH_MESSAGES: usize = 256;
/// Maximum bytes per request, unless one line alone has more. Both fit into the API's body limit.
const BATCH_BYTES: usize = onceward_wire::BODY_BYTES_MAX / 2;

pub(super) fn from_file(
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
            Some(Err(Invalid {
                key,
                recipient,
                error,
            })) => {
                let input = UnusedInput::new(ORIGIN, key.as_deref(), &error.field, &error.problem);
                unused.add(input.for_recipient(&recipient, context.settings.agent.region));
                tally.bad += 1;
                bar.suspend(|| print_at_line(Some(line.number), error.into()));
            }
        }
    }

    bar.finish_and_clear();
    put(context, batch, json, tally, unused)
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
