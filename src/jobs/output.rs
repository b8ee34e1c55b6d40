//! Reads the lines of a run.
//!
//! The output is in memory once. A review keeps only the numbers of the lines that it wants stored,
//! and their messages are parsed again, a few at a time.

use super::large::{WAY_OUT, is_large};
use super::review::Review;
use crate::base::text::limits;
use crate::base::text::lines::{Line, Lines};
use crate::config::Settings;
use crate::ingest::job_line::{self, Parsed};
use crate::model::message::Message;
use crate::operations::{Kind, Refusal};
use crate::store::inbox::jobs::lines;

const MESSAGES_PER_TURN: usize = 256;
const PAYLOAD_BYTES_PER_TURN: usize = 1 << 20;

/// Passes each line of a program's output to `work`.
pub(super) fn for_each_line(
    output: &[u8],
    mut work: impl FnMut(&Line) -> Result<(), Refusal>,
) -> Result<(), Refusal> {
    let unreadable = |error| {
        Refusal::new(
            Kind::BadData,
            format!("the program's output is not readable text: {error}"),
        )
    };

    for line in Lines::new(output, limits::JOB_OUTPUT).map_err(unreadable)? {
        let line = line.map_err(unreadable)?;
        if line.number > limits::JOB_LINES && is_large(output) {
            return Err(too_many_lines());
        }
        work(&line)?;
    }
    Ok(())
}

fn too_many_lines() -> Refusal {
    let text = format!(
        "the program printed more than {} in more than {} lines, {WAY_OUT}. Nothing was queued",
        limits::UPLOAD,
        limits::JOB_LINES
    );
    Refusal::new(Kind::No, text)
}

impl Review {
    /// Passes the messages of these lines to `work`, as many at a time as fit into a turn. The
    /// numbers must ascend.
    pub(super) fn for_each_chunk(
        &self,
        settings: &Settings,
        output: &[u8],
        numbers: &[u64],
        mut work: impl FnMut(&[Message]) -> Result<(), Refusal>,
    ) -> Result<(), Refusal> {
        let Some(&last) = numbers.last() else {
            return Ok(());
        };

        let mut chunk = Vec::new();
        let mut bytes = 0;
        for_each_line(output, |line| {
            if numbers.binary_search(&line.number).is_err() {
                return Ok(());
            }

            let message = self.message_in(line, settings)?;
            bytes += message.payload.len();
            chunk.push(message);

            let is_full = chunk.len() == MESSAGES_PER_TURN || bytes >= PAYLOAD_BYTES_PER_TURN;
            if is_full || line.number == last {
                work(&chunk)?;
                chunk.clear();
                bytes = 0;
            }
            Ok(())
        })
    }

    /// The message that the review has accepted, with the same settings and at the same time.
    fn message_in(&self, line: &Line, settings: &Settings) -> Result<Message, Refusal> {
        let Some(Parsed::Message(Ok(parsed))) = job_line::parse(line) else {
            unreachable!("the review has parsed this line");
        };

        let mut message = parsed.accept(settings, self.now_ms)?.message;
        if self.conflicts.binary_search(&line.number).is_err() {
            message.message_id = lines::message_id(&message);
        }
        Ok(message)
    }
}
