//! Messages as JSON, one a line: for `onceward enqueue FILE` and `POST /v1/messages`.

use super::enqueue::NewMessage;
use crate::operations::Refusal;

/// Reads the message in one line. The refusal names the field, and repeats nothing of what it holds.
pub fn read(line: &str) -> Result<NewMessage, Refusal> {
    Ok(crate::ingest::json::message(line)?)
}
