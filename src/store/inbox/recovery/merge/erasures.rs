//! Extends an erasure that only one of the merged files has to the copies and key conflicts that
//! only the other file has.

use rusqlite::Result;

use crate::store::db::{Lossy, from_row};
use crate::store::inbox::record::event_group;
use crate::store::inbox::{By, Did, Meta, Turn};

pub(super) struct Erasure {
    source: String,
    dedup_key: String,
    /// The recipient, from the file that lacks the erasure.
    recipient: String,
    is_in_replaced: bool,
    /// The restored inbox's last row before the merge.
    last_row: i64,
}

impl Turn<'_> {
    /// Finds the erasures that only one file has. Call this before the merge, which wipes the
    /// recipients.
    pub(super) fn one_sided_erasures(&self) -> Result<Vec<Erasure>> {
        let mut found = Vec::new();
        for (erased, other) in [("main", "replaced"), ("replaced", "main")] {
            let mut statement = self.prepare(&format!(
                "SELECT other.source, other.dedup_key, other.recipient
                   FROM {erased}.inbox AS erased JOIN {erased}.meta ON meta.key = ?1 || erased.id JOIN {other}.inbox AS other USING (source, dedup_key)
                  WHERE erased.fingerprint IS NOT NULL AND other.fingerprint IS NULL"
            ))?;
            let is_in_replaced = erased == "replaced";
            let last_row = self.last_row()?;

            let rows = statement.query_map([Meta::ErasedEarly.of("")], |row| {
                from_row!(row => Erasure { source, dedup_key, recipient, is_in_replaced: is_in_replaced, last_row: last_row })
            })?;
            found.extend(rows.collect::<Result<Vec<_>>>()?);
        }
        Ok(found)
    }

    /// The masked numbers of the customers whom only one file has erased. The other file may have
    /// more of their data, in another spelling, and no file has the full number to find it.
    pub(crate) fn one_sided_erased_numbers(&self) -> Result<Vec<String>> {
        let erasures = |file| {
            format!(
                "SELECT DISTINCT target, at_ms FROM {file}.audit WHERE did = ?1 AND after IS NULL"
            )
        };
        let both = ["main", "replaced"].map(erasures).join(" UNION ALL ");

        self.prepare(&format!(
            "SELECT DISTINCT target FROM ({both})
             WHERE EXISTS (SELECT 1 FROM replaced.audit UNION ALL SELECT 1 FROM replaced.inbox)
             GROUP BY target, at_ms HAVING count(*) = 1"
        ))?
        .query_map([Did::Erase.as_str()], |row| row.lossy(0))?
        .collect()
    }

    /// Erases the event's messages that the erasing file did not know. A message that it has, and
    /// has not erased, is newer than the erasure.
    pub(super) fn extend_erasure(&self, erasure: &Erasure) -> Result<()> {
        for member in event_group::members(self, &erasure.source, &erasure.dedup_key)? {
            let was_known = if erasure.is_in_replaced {
                self.prepare_cached("SELECT 1 FROM replaced.merged WHERE new_id = ?1")?
                    .exists([member.id])?
            } else {
                member.id <= erasure.last_row
            };
            if !was_known && member.message.recipient == erasure.recipient {
                self.erase(member.id, &By::new("restore", Did::Erase, None))?;
            }
        }
        Ok(())
    }
}
