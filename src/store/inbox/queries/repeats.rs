//! Whether a message that a person is writing would repeat another one, under a new key.

use rusqlite::{Connection, Result};

use crate::base::clock::DAY_MS;
use crate::model::message::Message;

/// Whether `phone` has another message of this kind and content that is still to go, or that may
/// have arrived within the last day.
pub(crate) fn exists(
    inbox: &Connection,
    message: &Message,
    phone: &str,
    now_ms: i64,
) -> Result<bool> {
    inbox
        .prepare_cached(
            "SELECT 1 FROM inbox INDEXED BY inbox_phone
              WHERE phone = ?1 AND kind = ?2 AND payload = ?3 AND dedup_key <> ?4
                AND (status IN ('PENDING', 'SENDING', 'HELD', 'PARKED')
                     OR status IN ('SENT', 'ERROR') AND delivery IS NOT 'UNDELIVERED' AND updated_at_ms > ?5)",
        )?
        .exists((phone, &message.kind, &message.payload, &message.dedup_key, now_ms - DAY_MS))
}
