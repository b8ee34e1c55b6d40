//! Names the restored messages whose rows in a followed table have been edited. Only the relay holds
//! those, once they are due, so their release would otherwise promise a message that does not go.

use std::collections::BTreeMap;
use std::path::Path;

use crate::operations::{Operator, Refusal};
use crate::store::inbox::Record;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::outbox::follow::{Edit, Mirror, SqliteLog, files};

/// Their ids. Call this before the release is written, because a due message is held at once.
pub(super) fn among<'a>(
    operator: &Operator,
    released: impl Iterator<Item = &'a Record>,
) -> Result<Vec<String>, Refusal> {
    let mut scheduled = BTreeMap::<&str, Vec<&Record>>::new();
    for record in released {
        if record.message.not_before_ms > record.message.created_at_ms {
            scheduled.entry(&record.source).or_default().push(record);
        }
    }

    let mut ids = Vec::new();
    for (source, records) in scheduled {
        let mut edits = edits(operator, source, &records)?;
        // See `src/store/inbox/recovery/lost_rows.rs`.
        edits.retain(|edit| !edit.is_lost());

        for Record { message, .. } in records {
            if edits.iter().any(|edit| edit.concerns(&message.dedup_key)) {
                ids.push(message.message_id.to_string());
            }
        }
    }
    Ok(ids)
}

/// Empty unless the source is followed. A table that cannot be read keeps its scheduled messages
/// waiting, and raises its own alert.
fn edits(operator: &Operator, source: &str, records: &[&Record]) -> Result<Vec<Edit>, Refusal> {
    let Some(file) = followed_file(&*operator.read()?, source)? else {
        return Ok(Vec::new());
    };

    let keys = Vec::from_iter(records.iter().map(|one| one.message.dedup_key.as_str()));
    let mirror = Mirror::open(&files::of(&operator.settings.agent.state_dir, source));
    let found =
        mirror.and_then(|mirror| mirror.edits(&mut SqliteLog::new(Path::new(&file)), &keys));
    Ok(found.unwrap_or_default())
}
