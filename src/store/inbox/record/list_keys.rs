//! The keys and ids that make a message a row of a list.

use crate::model::message::MessageId;
use crate::store::inbox::{Meta, OWN};

/// The key prefix of every batch and its messages. In SQL, `'batch;'` is the upper bound of that
/// range.
pub(crate) const PREFIX: &str = Meta::Batch.as_str();

/// The lowest priority, so that a list never delays other messages.
pub(crate) const PRIORITY: u8 = 9;

const ROW_ID_PREFIX: &str = "ow-l";

/// The id of a list's row in `outbox.db`: the digits of its key. A row that is uploaded again after
/// a restore has the id that the vendor knows.
pub(crate) fn row_id(key: &str) -> MessageId {
    let digits = key.rsplit(':').next().unwrap_or(key).replace('-', "");
    MessageId::new(format!("{ROW_ID_PREFIX}{digits:0<26.26}"))
}

/// The key of the list that has this key, or a message with this key.
pub(crate) fn list_key(key: &str) -> Option<&str> {
    let name = key.strip_prefix(PREFIX)?.split(':').next()?;
    Some(&key[..PREFIX.len() + name.len()])
}

pub(crate) fn is_row_id(id: &MessageId) -> bool {
    id.as_str().starts_with(ROW_ID_PREFIX)
}

/// Whether two messages with this key are one row of a list, although an update may have changed
/// its text.
pub(crate) fn is_same_row(key: &str, one: &MessageId, other: &MessageId) -> bool {
    key.starts_with(PREFIX) && (one == other || is_row_id(one) || is_row_id(other))
}

/// Whether a message with this source and key is a row of a list.
pub(in crate::store::inbox) fn is_row(source: &str, dedup_key: &str) -> bool {
    source == OWN && dedup_key.starts_with(PREFIX)
}
