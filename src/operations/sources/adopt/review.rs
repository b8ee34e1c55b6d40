//! The messages that need review after `adopt`, grouped by the command that handles them.

use std::fmt;

use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::operations::messages::held::is_scheduled;
use crate::operations::messages::vendor_check::can_be_verified;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox;

#[derive(Default)]
pub(super) struct Review {
    /// Only the restore holds these two groups. Without a trusted clock, all count as due.
    scheduled: u32,
    due: u32,
    /// Some seem not to be due, but the clock is not trusted.
    awaits_clock: bool,
    /// How many of both groups may have been sent, and for how many of those a vendor cannot be asked.
    in_doubt: u32,
    unverifiable: u32,
    other_holds: u32,
    unknown: u32,
}

impl Review {
    pub(super) fn read(operator: &Operator) -> Result<Self, Refusal> {
        let (reader, now) = (operator.read()?, clock::now());
        let (mut review, mut after, mut shared) = (Self::default(), 0, 0);
        while let Some(records) = inbox::held_for(&reader, ReasonCode::Adopted, &mut after)? {
            for record in
                records.iter().filter(|record| record.holds().without(ReasonCode::Adopted).is_empty())
            {
                if operator.is_shared(&record.source) {
                    shared += 1; // they stay with the former agent
                    continue;
                }
                let seems_scheduled = is_scheduled(record, now.ms);
                review.scheduled += u32::from(seems_scheduled && now.trusted);
                review.due += u32::from(!(seems_scheduled && now.trusted));
                review.awaits_clock |= seems_scheduled && !now.trusted;
                if record.doubt.is_some() {
                    review.in_doubt += 1;
                    review.unverifiable += u32::from(!can_be_verified(operator, record));
                }
            }
        }
        review.other_holds = inbox::on_hold(&reader)?.saturating_sub(review.scheduled + review.due + shared);
        review.unknown = inbox::count(&reader, Status::Error)?.iter().map(|(_, count)| count).sum();
        Ok(review)
    }
}

/// Each line begins with a line break. Empty if nothing is left.
impl fmt::Display for Review {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let restored = self.scheduled + self.due;
        if restored > 0 {
            write!(
                f,
                "\n{} on hold only because of the restore.",
                words::count(restored, "message is", "messages are")
            )?;
            match self.in_doubt {
                0 => f.write_str(" The replaced databases show that none of them was sent.")?,
                count => write!(f, " {count} may have been sent before.")?,
            }
        }
        if self.in_doubt > self.unverifiable {
            f.write_str(" The running agent now asks the vendor, and settles those that it finds.")?;
        }
        if self.unverifiable > 0 {
            write!(
                f,
                " A lookup cannot rule that out for {}: first compare with the vendor's history, using `onceward settle --from FILE`.",
                self.unverifiable
            )?;
        }
        if self.awaits_clock {
            f.write_str(" Some seem to be scheduled, but the clock is not synchronised. Run `onceward adopt` again when it is, to list them separately.")?;
        }
        let due = if self.awaits_clock { "due or scheduled" } else { "due" };
        for (indent, count, what, command) in [
            ("  ", self.scheduled, "not yet due", "release --restored --scheduled"),
            ("  ", self.due, due, "release --restored"),
            ("", self.other_holds, "on hold with other reasons", "queue --state HELD"),
            ("", self.unknown, "with an unknown outcome", "queue --state ERROR"),
        ] {
            if count > 0 {
                write!(f, "\n{indent}{count} {what}: `onceward {command}`")?;
            }
        }
        Ok(())
    }
}
