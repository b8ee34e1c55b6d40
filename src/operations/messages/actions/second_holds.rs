//! Names the holds that a restored message will get once it is due. Only its claim sets those, so its
//! release would otherwise promise a message that does not go.

use std::collections::BTreeMap;
use std::path::Path;

use super::apply::Changed;
use crate::model::reason::ReasonCode;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::Record;
use crate::store::inbox::sources::followed_path::followed_file;
use crate::store::outbox::follow::{Edit, Mirror, SqliteLog, files};

/// The ids of the released messages, by the code of the hold that will come.
#[derive(Default)]
pub(super) struct SecondHolds(BTreeMap<&'static str, Vec<String>>);

impl SecondHolds {
    /// Call this before the release is written, because a due message is held at once.
    pub(super) fn note(&mut self, operator: &Operator, released: &[Record]) -> Result<(), Refusal> {
        let mut scheduled = BTreeMap::<&str, Vec<&Record>>::new();
        for record in released {
            let message = &record.message;
            if record.awaits_hold_for_region(&*operator.read()?, &operator.settings)? {
                self.add(ReasonCode::OtherRegion, record);
            }
            if message.not_before_ms > message.created_at_ms {
                scheduled.entry(&record.source).or_default().push(record);
            }
        }

        for (source, records) in scheduled {
            let mut edits = edits(operator, source, &records)?;
            // See `src/store/inbox/recovery/lost_rows.rs`.
            edits.retain(|edit| !edit.is_lost());

            for record in records {
                let key = &record.message.dedup_key;
                if edits.iter().any(|edit| edit.concerns(key)) {
                    self.add(ReasonCode::RowChanged, record);
                }
            }
        }
        Ok(())
    }

    fn add(&mut self, code: ReasonCode, record: &Record) {
        let ids = self.0.entry(code.as_str()).or_default();
        ids.push(record.message.message_id.to_string());
    }

    pub(super) fn summarize(self, changed: &mut Changed) {
        for (code, ids) in self.0 {
            changed.text += &format!(
                " Warning: {} will be held again with {code} when due: {}.",
                words::count(ids.len() as u32, "message", "messages"),
                words::first_few(ids)
            );
        }
    }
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
