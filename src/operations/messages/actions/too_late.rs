//! Makes bulk resends skip the matches for which a bulk cancellation has come too late. Unlike after
//! a list's cancellation, their ids still send them.

use rusqlite::Connection;

use super::apply::BATCH;
use super::cancel::Canceller;
use crate::model::lifecycle::Status;
use crate::operations::Refusal;
use crate::operations::text::words;
use crate::store::inbox::rules::lost_fallback;
use crate::store::inbox::rules::resend::{Proof, eligibility};
use crate::store::inbox::rules::skips::{self, Failure};
use crate::store::inbox::{self, Filter, Record};

/// The audit log's target. Its entry also makes the next off-site run store the marks.
const TARGET: &str = "bulk resends";

/// The matches that were marked, now or earlier, or would be in a dry run.
#[derive(Clone, Copy, Default)]
pub(super) struct TooLate {
    /// They have failed, and a person could resend them.
    failed: u32,
    /// Their outcomes or reports are still open.
    open: u32,
}

impl Canceller<'_> {
    pub(super) fn mark_too_late(
        &self,
        filter: &Filter,
        failure: Failure,
    ) -> Result<TooLate, Refusal> {
        // With a list of states, `trouble` would select no undelivered message.
        let states = if filter.trouble {
            Vec::new()
        } else {
            vec![Status::Sending, Status::Error, Status::Sent, Status::Failed]
        };
        // Without `as_of`, which would omit the messages that were sent during the cancellation.
        let requested = Filter {
            states,
            as_of: None,
            ..filter.clone()
        };

        let region = self.operator.settings.agent.region;
        let mut counts = TooLate::default();
        let mut before = Some(i64::MAX);
        while let Some(last) = before {
            let found = requested.find_in(region, &*self.operator.read()?, last, u32::MAX)?;
            let ids = skips::with_failure(&*self.operator.read()?, &found.ids, failure)?;
            for ids in ids.chunks(BATCH) {
                self.mark_rows(ids, &mut counts)?;
            }
            before = found.next;
        }
        Ok(counts)
    }

    fn mark_rows(&self, ids: &[i64], counts: &mut TooLate) -> Result<(), Refusal> {
        let reader = self.operator.read()?;
        let mut unmarked = Vec::new();
        for record in inbox::records(&reader, ids)? {
            counts.add(&reader, &record)?;
            if !skips::has_matched_cancellation(&reader, record.message.message_id.as_str())? {
                unmarked.push(record);
            }
        }
        drop(reader);
        if self.dry_run || unmarked.is_empty() {
            return Ok(());
        }

        let by = self.by.clone();
        self.operator.write(move |turn| {
            for record in &unmarked {
                turn.note_matched_cancellation(record, &by)?;
            }
            turn.audit(
                &by,
                TARGET,
                None,
                Some(&format!("{} skipped", unmarked.len())),
            )
        })
    }
}

impl TooLate {
    fn add(&mut self, inbox: &Connection, record: &Record) -> rusqlite::Result<()> {
        let has_failed = record.status == Status::Failed
            || record.is_undelivered()
            || lost_fallback::applies_to(inbox, record.message.message_id.as_str())?;

        if !has_failed {
            self.open += 1;
        } else if eligibility(inbox, record, Proof::WithoutFallback)?.is_ok() {
            self.failed += 1;
        }
        Ok(())
    }

    pub(super) fn is_empty(self) -> bool {
        self.failed + self.open == 0
    }

    /// Sentences for the summary, each after a space.
    pub(super) fn in_words(self, dry_run: bool) -> String {
        let verb = if dry_run { "would" } else { "will" };
        let mut text = String::new();

        if self.failed > 0 {
            let failed = words::count(
                self.failed,
                "rejected or undelivered message",
                "rejected or undelivered messages",
            );
            text += &format!(" Bulk resends {verb} skip {failed}.");
        }
        if self.open > 0 {
            let open = words::count(self.open, "match has", "matches have");
            text += &format!(
                " {open} gone already, without a report so far. Bulk resends {verb} skip any that is lost."
            );
        }
        text
    }
}
