//! What is left to do after `adopt`, as numbered steps.

use std::fmt;

use rusqlite::Connection;

use crate::base::clock;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::operations::messages::actions::held::is_scheduled;
use crate::operations::messages::actions::vendor_check::can_be_verified;
use crate::operations::sources::unreadable;
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::store::inbox;
use crate::store::inbox::identity::forgotten::{self, Forgotten};
use crate::store::inbox::identity::missing::{MissingPeriod, UNKNOWN_START};
use crate::store::inbox::identity::unadopted;
use crate::store::inbox::rules::skips::Bulk;

/// `status` reads no more held messages than this.
const STATUS_LIMIT: usize = 1_000;

/// What a restore has left for an operator to decide.
#[derive(Default)]
pub(crate) struct Review {
    /// The missing period, in words.
    period: Option<String>,
    is_start_unknown: bool,
    /// The sources that must be added again.
    forgotten: Vec<Forgotten>,
    /// A step for each source that is newer than the backup.
    unknown_mirrors: Vec<String>,
    /// The outboxes that `adopt` has not read yet.
    unadopted: Vec<String>,
    /// Not all held messages were read.
    is_cut: bool,
    /// Messages that only the restore holds, in two groups. Without a trusted clock, all count as
    /// due.
    scheduled: u32,
    due: u32,
    /// Some seem not to be due, but the clock is not trusted.
    awaits_clock: bool,
    /// How many of both groups may have been sent, and for how many of those a vendor cannot be
    /// asked.
    in_doubt: u32,
    unverifiable: u32,
    /// Messages that only the restore holds, but that `release --restored` skips.
    skipped: u32,
    /// Messages on hold for other reasons.
    other_holds: u32,
    /// Messages in ERROR.
    unknown: u32,
}

/// The lines that `status` repeats for as long as a restore needs a person.
pub(crate) fn unfinished_steps(
    operator: &Operator,
    reader: &Connection,
) -> Result<Vec<String>, Refusal> {
    if inbox::needs_adopt(reader)?.is_some() {
        return Ok(Vec::new());
    }
    if !inbox::has_restore_holds(reader)?
        && MissingPeriod::read(reader)?.is_none()
        && unadopted::all(reader)?.is_empty()
    {
        return Ok(Vec::new());
    }

    let review = Review::read(operator, reader, STATUS_LIMIT)?;
    let is_done = review.period.is_none()
        && review.unadopted.is_empty()
        && review.scheduled + review.due + review.skipped == 0
        && !review.is_cut;
    Ok(if is_done { Vec::new() } else { review.steps() })
}

impl Review {
    pub(crate) fn of_all(operator: &Operator) -> Result<Self, Refusal> {
        Self::read(operator, &*operator.read()?, usize::MAX)
    }

    fn read(operator: &Operator, reader: &Connection, limit: usize) -> Result<Self, Refusal> {
        let period = MissingPeriod::read(reader)?;
        let mut review = Self {
            period: period.map(|period| period.in_words(&operator.settings.agent.timezone)),
            is_start_unknown: period.is_some_and(|period| period.from_ms.is_none()),
            forgotten: forgotten::unregistered(reader)?,
            unadopted: unadopted::all(reader)?,
            ..Self::default()
        };

        if period.is_some() {
            let state_dir = &operator.settings.agent.state_dir;
            review.unknown_mirrors = unreadable::unknown_mirrors(reader, state_dir)?;
        }

        // A forgotten source that is registered again lacks only `adopt`.
        for name in forgotten::names(reader)? {
            let is_registered = review.forgotten.iter().all(|source| source.name != name);
            if is_registered && !review.unadopted.contains(&name) {
                review.unadopted.push(name);
            }
        }

        let now = clock::now();
        let mut after = 0;
        let mut shared = 0;
        let mut count = 0;
        while let Some(records) = inbox::held_for(reader, ReasonCode::Adopted, &mut after)? {
            review.is_cut = count >= limit;
            if review.is_cut {
                break;
            }
            count += records.len();

            for record in &records {
                if !record.holds().without(ReasonCode::Adopted).is_empty() {
                    continue;
                }
                if operator.is_shared(&record.source) {
                    shared += 1; // they stay with the former agent
                    continue;
                }

                if Bulk::Restored
                    .skip(reader, record, &operator.settings)?
                    .is_some()
                {
                    review.skipped += 1;
                    continue;
                }

                let seems_scheduled = is_scheduled(record, now.ms);
                if seems_scheduled && now.trusted {
                    review.scheduled += 1;
                } else {
                    review.due += 1;
                }
                review.awaits_clock |= seems_scheduled && !now.trusted;

                if record.doubt.is_some() {
                    review.in_doubt += 1;
                    if !can_be_verified(&operator.settings, reader, record) {
                        review.unverifiable += 1;
                    }
                }
            }
        }

        review.other_holds = inbox::on_hold(reader)?
            .saturating_sub(review.scheduled + review.due + review.skipped + shared);
        review.unknown = inbox::count(reader, Status::Error)?
            .iter()
            .map(|(_, count)| count)
            .sum();
        Ok(review)
    }

    /// A heading and the steps, or nothing.
    fn steps(&self) -> Vec<String> {
        let at_least = if self.is_cut { "at least " } else { "" };
        let messages = |count: u32| {
            let count = words::count(count, "message that is", "messages that are");
            format!("{at_least}{count}")
        };

        let mut steps = Vec::from_iter(self.unadopted.iter().map(|name| {
            format!("Make the outbox {name} available, and run `onceward adopt` again. Its messages cannot be released until then.")
        }));
        steps.extend(self.forgotten.iter().map(Forgotten::step));
        steps.extend(self.unknown_mirrors.clone());
        if let Some(period) = &self.period {
            let start = if self.is_start_unknown {
                format!(" {UNKNOWN_START}")
            } else {
                String::new()
            };
            steps.push(format!("Repeat the opt-outs and list uploads from the missing period ({period}) in their original order. Run every job once, including any added since the backup. New rows from lists and jobs are held.{start}"));
            steps.push("Only then repeat that period's cancellations, holds, new send times and erasures, because a job or an upload would bring their messages back.".into());
        }
        if self.unverifiable > 0 {
            steps.push(format!(
                "A lookup cannot rule out a send for {at_least}{} of the held messages. Download the sending history from the vendor's site, and compare with it, using `onceward settle --from FILE`. Check each match that it proposes against its row, and settle only the right ones.",
                self.unverifiable
            ));
        }

        let due = if self.awaits_clock || self.is_cut {
            "due or scheduled"
        } else {
            "due"
        };
        if self.scheduled > 0 {
            steps.push(format!(
                "Release {} not yet due: `onceward release --restored --scheduled`",
                messages(self.scheduled)
            ));
        }
        if self.due > 0 || self.is_cut {
            steps.push(format!(
                "Release {} {due}: `onceward release --restored`",
                messages(self.due)
            ));
        }
        if self.skipped > 0 {
            steps.push(format!(
                "Decide on {} skipped, and named, by `onceward release --restored --dry-run`. If a correction is to go instead, cancel the message by its ID, and then release the correction.",
                messages(self.skipped)
            ));
        }
        if self.other_holds > 0 && !self.is_cut {
            steps.push(format!(
                "Review {} on hold for other reasons: `onceward queue --state HELD`",
                self.other_holds
            ));
        }
        if self.unknown > 0 {
            steps.push(format!(
                "Settle {}: `onceward queue --state ERROR`",
                words::count(self.unknown, "unknown outcome", "unknown outcomes")
            ));
        }
        if self.period.is_some() {
            steps.push("When you have redone everything from that period, stop holding new list rows: `onceward adopt --accounted`".into());
        }
        if steps.is_empty() {
            return Vec::new();
        }

        let mut lines = vec!["Next steps:".to_owned()];
        for (step, number) in steps.iter().zip(1..) {
            lines.push(format!("  {number}. {step}"));
        }
        lines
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
            f.write_str(
                " The running agent is now checking with the vendor, and will settle any that it finds.",
            )?;
        }
        if self.awaits_clock {
            f.write_str(" Some seem to be scheduled, but the clock is not synchronised. Run `onceward adopt` again when it is, to list them separately.")?;
        }

        for line in self.steps() {
            write!(f, "\n{line}")?;
        }
        Ok(())
    }
}
