//! Notes in `outbox.db` which jobs have refusals. Those are only in `inbox.db`, so a rebuilt inbox
//! learns here that it lacks them.

use rusqlite::{Connection, Result};

use crate::policy::consent::OptOut;

/// Each job, with the scope of its latest refusals. A damaged one covers all messages.
pub(crate) fn all(outbox: &Connection) -> Result<Vec<(String, OptOut)>> {
    outbox
        .prepare("SELECT substr(key, 10), value FROM outbox_meta WHERE key GLOB 'refusals:*'")?
        .query_map([], |row| {
            let scope = serde_json::from_str(&row.get::<_, String>(1)?);
            Ok((row.get(0)?, scope.unwrap_or_default()))
        })?
        .collect()
}

pub(crate) fn note(outbox: &Connection, job: &str, scope: &OptOut) -> Result<()> {
    let sql = "INSERT INTO outbox_meta VALUES ('refusals:' || ?1, ?2) ON CONFLICT DO UPDATE SET value = ?2 WHERE value <> ?2";
    outbox
        .execute(sql, [job, &serde_json::json!(scope).to_string()])
        .map(drop)
}

pub(crate) fn remove(outbox: &Connection, job: &str) -> Result<()> {
    outbox
        .execute(
            "DELETE FROM outbox_meta WHERE key = 'refusals:' || ?1",
            [job],
        )
        .map(drop)
}
