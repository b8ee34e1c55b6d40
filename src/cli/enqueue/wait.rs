//! `enqueue --wait`.

use std::time::Duration;

use crate::base::clock;
use crate::cli::print::{self, errln};
use crate::cli::reach::Context;
use crate::model::lifecycle::Status;
use crate::operations::{Kind, Refusal, Show};

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// `--wait` explains why a message is still queued after this delay.
const EXPLAIN_AFTER: Duration = Duration::from_secs(1);

/// Waits until no message is PENDING or SENDING. Prints the result of each unsent message, or of
/// the only one.
pub(super) fn wait_for(context: &Context, ids: &[String]) -> Result<(), Refusal> {
    let mut all_sent = true;
    let begun = clock::mono();
    for id in ids {
        let mut explained = None;
        let story = loop {
            let story = context.ask(&Show::of(id))?;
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

    print::fail_if(!all_sent, Kind::No)
}
