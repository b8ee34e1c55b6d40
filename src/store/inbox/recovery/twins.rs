//! The messages of a forgotten source whose table was also read under a wrong name. Keys are
//! deduplicated per source, so the inbox has each such event twice.

use rusqlite::{Connection, Result};

use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::store::inbox::record::doubt::Cause;
use crate::store::inbox::{By, Did, Move, Record, Turn, records};

/// The rows of one event that was read under both names.
#[derive(Clone, Copy)]
pub(crate) struct Twins {
    right: i64,
    wrong: i64,
}

pub(crate) fn all(inbox: &Connection, name: &str, wrong_name: &str) -> Result<Vec<Twins>> {
    inbox
        .prepare(
            "SELECT own.id, other.id FROM inbox AS other JOIN inbox AS own USING (dedup_key)
              WHERE own.source = ?1 AND other.source = ?2",
        )?
        .query_map([name, wrong_name], |row| {
            Ok(Twins {
                right: row.get(0)?,
                wrong: row.get(1)?,
            })
        })?
        .collect()
}

impl Turn<'_> {
    /// Cancels one of the two, so that the event is sent at most once. The message under the right
    /// name stays, unless the other has been sent. Returns whether one was cancelled.
    pub(crate) fn keep_one_twin(&self, twins: Twins, by: &By) -> Result<bool> {
        let right = records(self, &[twins.right])?.pop();
        let wrong = records(self, &[twins.wrong])?.pop();
        let Some((right, wrong)) = right.zip(wrong) else {
            return Ok(false);
        };

        // A message that waits for a safe retry may have arrived, and only its own id is deduplicated.
        let has_request = wrong.doubt == Some(Cause::Retry) || wrong.shows_request();
        let is_cancelled = if has_request {
            self.cancel_twin(&right, &wrong, by)?
        } else {
            self.cancel_twin(&wrong, &right, by)?
        };

        if !has_request && let Some(what) = open_question(&wrong, &right) {
            let why = format!("it {what} in the source {}", wrong.source);
            self.hold(&[right.id], &ReasonCode::Hold.with(why))?;
        }
        if !has_request {
            self.end_hold_for_twin(right.id, &wrong, by)?;
        }

        // The table still has the text of an erased customer.
        if right.wiped != wrong.wiped {
            let readable = if right.wiped { wrong.id } else { right.id };
            self.erase(readable, &by.doing(Did::Erase))?;
        }
        Ok(is_cancelled)
    }

    /// Lifts the hold that a message got because of its twin, which can no longer go.
    fn end_hold_for_twin(&self, id: i64, twin: &Record, by: &By) -> Result<()> {
        let Some(record) = records(self, &[id])?.pop() else {
            return Ok(());
        };
        // The hold could also name a message of a third source.
        let twin_id = twin.message.message_id.as_str();
        let names_twin = record.reason.iter().any(|text| text.contains(twin_id));
        if names_twin && record.status.is_waiting() && record.holds().has(ReasonCode::OtherSource) {
            self.lift_hold(&record, ReasonCode::OtherSource, by)?;
        }
        Ok(())
    }

    fn cancel_twin(&self, record: &Record, kept: &Record, by: &By) -> Result<bool> {
        if !record.status.is_waiting() {
            return Ok(false);
        }

        let change = Move {
            id: record.id,
            message_id: record.message.message_id.clone(),
            from: record.status,
            to: Status::Cancelled,
            reason: Some(cancel_reason(kept)),
            at_once: false,
            destination: None,
        };
        self.change(&change, &by.doing(Did::Cancel))
    }
}

fn cancel_reason(kept: &Record) -> String {
    ReasonCode::Cancel.with(format!("the source {} has the same message", kept.source))
}

/// What a person must consider before the message under the right name goes.
fn open_question(wrong: &Record, right: &Record) -> Option<&'static str> {
    // A lookup of the right name's id would not find that request.
    if wrong.doubt == Some(Cause::Restore) {
        return Some("may have been sent");
    }

    // Whoever did that may have meant the event, or only its duplicate.
    was_changed(wrong, right).then_some("was cancelled, held or rescheduled")
}

/// Whether somebody has cancelled, held or rescheduled the message under the wrong name.
fn was_changed(wrong: &Record, right: &Record) -> bool {
    if wrong.status == Status::Cancelled {
        return wrong.reason != Some(cancel_reason(right));
    }
    wrong.holds().has(ReasonCode::Hold)
        || wrong.message.not_before_ms != right.message.not_before_ms
}
