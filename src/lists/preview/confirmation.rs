//! The code that confirms a preview: `TIME.DIGEST`, then `.xDEADLINE` and, for an update,
//! `.rREVISION`. It carries the times that the preview showed, because a relative time would be
//! later by now.
//!
//! The revision makes `--confirm` refuse an update if somebody else has uploaded since its preview.

use ring::digest::Context;

use crate::lists::options::schedule::Common;
use crate::store::outbox::batches::Definition;

pub(crate) fn code(times: Common, mut digest: Context, updates_revision: Option<u64>) -> String {
    if let Some(deadline_ms) = times.expires_at_ms {
        digest.update(&deadline_ms.to_be_bytes());
    }

    let time = times
        .not_before_ms
        .map_or("now".to_owned(), |time_ms| time_ms.to_string());
    let deadline = times
        .expires_at_ms
        .map(|time_ms| format!(".x{time_ms}"))
        .unwrap_or_default();
    let revision = updates_revision
        .map(|revision| format!(".r{revision}"))
        .unwrap_or_default();

    format!(
        "{time}.{:.32}{deadline}{revision}",
        hex::encode(digest.finish())
    )
}

/// The send time and the deadline that a code carries.
pub(crate) fn times(code: &str) -> Common {
    Common {
        not_before_ms: code.split('.').next().and_then(|time| time.parse().ok()),
        expires_at_ms: code
            .split_once(".x")
            .and_then(|(_, rest)| rest.split('.').next()?.parse().ok()),
    }
}

/// The batch revision that belongs in an update's code: the current one, unless `code` repeats the
/// last update. After a double click or a crash, the only changes since the preview are its own, so
/// the code's revision still counts.
pub(crate) fn revision(code: Option<&str>, batch: &Definition) -> u64 {
    if code != batch.last_update.as_deref() {
        return batch.revision;
    }

    code.and_then(|code| code.split_once(".r")?.1.parse().ok())
        .unwrap_or(batch.revision)
}
