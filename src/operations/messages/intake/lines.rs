//! Messages as JSON lines, for `onceward enqueue FILE` and `POST /v1/messages`.

use super::enqueue::NewMessage;
use crate::operations::Refusal;

/// Parses one line. An error names the field, but never quotes its value.
pub fn read(line: &str) -> Result<NewMessage, Refusal> {
    Ok(crate::ingest::json::message(line)?)
}
