//! The response to an upload.

pub(super) mod lines;
pub(super) mod outlook;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use self::outlook::Outlook;
use crate::base::text::remark::Remark;
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::members::Known;
use crate::model::content::FinalText;
use crate::model::lifecycle::Status;
use crate::store::inbox::lists::sheet_rows::SheetRow;

/// Maximum number of problems, and of left-out rows for each reason, that a report lists.
const LISTED_MAX: usize = 200;

/// Every row of the file counts in `skipped` or in `rows`. Each of `rows` counts in exactly one of
/// `new`, `opted_out`, `known`, `changed`, `repeated`, `duplicates`, `too_late`, `invalid`,
/// `update.updated` and `update.returned`.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ListReport {
    pub(crate) batch: String,
    pub(crate) source: String,
    pub(crate) destination: String,
    pub(crate) phone_column: String,
    pub(crate) key_column: Option<String>,
    /// The agent's time zone, in which the list's times were read.
    pub(crate) time_zone: String,
    /// The sheet of a workbook.
    pub(crate) sheet: Option<String>,
    pub(crate) columns: Vec<ColumnRoles>,
    /// The list is advertising, and no condition is on a column that is known as consent.
    #[serde(default)]
    pub(crate) lacks_consent: bool,
    /// Rows are invalid because they refuse advertising, and nobody has said whether this is a
    /// notice.
    #[serde(default)]
    pub(crate) needs_class: bool,
    /// The send time of the new rows. `None`: immediately, or at the times in `days`.
    pub(crate) not_before_ms: Option<i64>,
    pub(crate) expires_at_ms: Option<i64>,
    /// A word such as "tomorrow" in the text, for which each message expires with its sending day.
    pub(crate) day_word: Option<String>,
    /// With a time for each row: the waiting messages of this file by the local day on which they
    /// go.
    pub(crate) days: BTreeMap<String, u32>,
    /// When the first and the last message of each of those days is due.
    pub(crate) hours: BTreeMap<String, (i64, i64)>,
    /// Messages that will be put on hold instead of going, because of a limit or a restore. They
    /// are not in `days`.
    pub(crate) held: u32,
    /// Rows that are no customers to send to, by the code of the reason.
    pub(crate) skipped: BTreeMap<String, u32>,
    /// Those of them that are above the headings.
    #[serde(skip)]
    pub(crate) titles: u32,
    pub(crate) rows: u32,
    pub(crate) new: u32,
    /// The new rows by message type.
    pub(crate) types: BTreeMap<String, u32>,
    /// What a vendor bills for the new rows. More than `new` if it splits long texts into parts.
    pub(crate) billed_parts: u32,
    /// Recorded in the list as SKIPPED.
    pub(crate) opted_out: u32,
    pub(crate) known: Counts,
    pub(crate) changed: u32,
    pub(crate) repeated: u32,
    /// Left out, because another list has their messages.
    pub(crate) duplicates: u32,
    /// Those of them that the list has yet to remember.
    pub(crate) new_duplicates: u32,
    /// Rows without a message of their own that the list has yet to note as possibly sent in a
    /// missing period.
    pub(crate) new_doubts: u32,
    /// Other things that the list has yet to store, although they change no message: rows left out,
    /// names and stops.
    pub(crate) new_notes: u32,
    /// The upload changes options of the list that later uploads depend on.
    pub(crate) has_new_options: bool,
    pub(crate) too_late: u32,
    pub(crate) invalid: u32,
    /// Waiting messages that are put on hold, because rows contradict them: this list's without
    /// an update, and those of other lists that are not in `related`.
    pub(crate) contradicted: u32,
    /// Only in an update.
    pub(crate) update: Option<UpdateReport>,
    pub(crate) overlaps: Vec<Overlap>,
    /// The waiting reminders in other lists whose appointments an update removes or moves.
    pub(crate) related: Vec<RelatedReminder>,
    /// As the options say.
    pub(crate) cancels_related: bool,
    pub(crate) skips_invalid: bool,
    /// Why rows are invalid. Without `skip_invalid`, one problem stops the whole file.
    pub(crate) problems: Vec<RowRemark>,
    /// Rows that are neither sent nor invalid, nor already in the list: the first 200 for each
    /// reason.
    pub(crate) left_out: Vec<RowRemark>,
    /// Further upcoming appointments that get no reminder: theirs has ended without arriving, or
    /// they are opted out.
    pub(crate) unreminded: Vec<RowRemark>,
    /// The rows among `left_out` whose customers have had their reminder, in other words.
    #[serde(skip)]
    pub(crate) reminded: BTreeSet<u32>,
    /// Counted apart, so that a sheet's past or excluded rows cannot hide one that needs attention.
    #[serde(skip)]
    pub(super) left_out_by_reason: BTreeMap<String, usize>,
    /// Changed and upcoming rows for which these lists had no room.
    #[serde(skip)]
    pub(super) unlisted: u32,
    pub(crate) warnings: Vec<Remark>,
    /// The first new message and the longest one.
    pub(crate) samples: Vec<Sample>,
    /// Confirms this preview. `None` if problems stop the file.
    pub(crate) confirmation: Option<String>,
    /// Rows that this request added, including opted-out ones. `None` in a preview.
    pub(crate) queued: Option<u32>,
    #[serde(skip)]
    pub(crate) outlook: Outlook,
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ColumnRoles {
    pub(crate) column: String,
    /// `recipient`, `variable`, `time`, `key`, `filter` and `name` (kept for the results), or
    /// `ignored`.
    pub(crate) roles: Vec<String>,
    /// Of an unused column that may be a status: its values in the rows that count, the most
    /// frequent first.
    pub(crate) values: Vec<ValueCount>,
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct ValueCount {
    pub(crate) value: String,
    pub(crate) rows: u32,
}

impl From<(String, u32)> for ValueCount {
    fn from((value, rows): (String, u32)) -> Self {
        Self { value, rows }
    }
}

/// Another list that has the text or the appointment of some rows, for the same number.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Overlap {
    pub(crate) batch: String,
    /// How many rows are left out, because it has their reminders.
    pub(crate) left_out: u32,
    /// Rows that are sent, and whose message there waits or may have gone.
    pub(crate) rows: Vec<u32>,
    /// Those of them that it reminds of the same appointment on the same day, or may have.
    #[serde(skip)]
    pub(crate) same_day_rows: Vec<u32>,
    /// Those of them that get the same text from it a day earlier or later.
    #[serde(skip)]
    pub(crate) next_day_rows: Vec<u32>,
    /// Rows that are sent, and whose message there has ended unsent.
    pub(crate) cancelled_rows: Vec<u32>,
    /// Rows that are sent, although it has the same customer at another time that the file lacks.
    pub(crate) moved_rows: Vec<u32>,
    /// It has reminders of some of these appointments on the same days, so this may be its sheet.
    pub(crate) is_twin: bool,
    /// Messages that an update removes, moves or rewords, and whose rows it has left out because this list
    /// had them.
    pub(crate) uncovered: u32,
}

impl Overlap {
    pub(super) fn all_rows(&mut self) -> impl Iterator<Item = &mut Vec<u32>> {
        [
            &mut self.rows,
            &mut self.same_day_rows,
            &mut self.next_day_rows,
            &mut self.cancelled_rows,
            &mut self.moved_rows,
        ]
        .into_iter()
    }
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct RelatedReminder {
    pub(crate) batch: String,
    pub(crate) dedup_key: String,
    pub(crate) row: SheetRow,
    /// Masked.
    pub(crate) recipient: String,
    /// Null: immediately.
    pub(crate) not_before_ms: Option<i64>,
    /// It is on hold, or this update holds it. False if it was held once, and that hold was lifted.
    pub(crate) is_held: bool,
    /// This update holds it, unless it cancels it.
    pub(crate) needs_hold: bool,
}

/// What an update does to the messages of earlier uploads.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct UpdateReport {
    /// Waiting messages that get another time or text.
    pub(crate) updated: u32,
    /// Messages that an earlier update cancelled, and that are queued again.
    pub(crate) returned: u32,
    /// Waiting messages that are cancelled, because their rows are gone or too late.
    pub(crate) removed: u32,
    /// Messages that are out of date, and that may have been sent or can no longer be. Somebody
    /// should call these customers.
    pub(crate) to_call: u32,
    /// Waiting messages that are put on hold, because their rows may be among the invalid ones.
    pub(crate) held: u32,
    /// Messages that were out of date, and whose rows are back as they were.
    pub(crate) restored: u32,
    /// More than half of the waiting messages are cancelled, which needs `cancel_most`.
    pub(crate) cancels_most: bool,
    /// The first 2,000, beginning with the customers to call.
    pub(crate) changes: Vec<RowChange>,
}

#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, schemars::JsonSchema,
)]
#[serde(rename_all = "snake_case")]
pub(crate) enum RowAction {
    Call,
    Hold,
    Remove,
    Update,
    Return,
    Add,
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct RowChange {
    pub(crate) action: RowAction,
    pub(crate) dedup_key: String,
    /// Its number is null if the file does not have the row.
    pub(crate) row: SheetRow,
    /// Masked.
    pub(crate) recipient: String,
    /// The row as the list had it until now, if the file still has it.
    pub(crate) earlier: Option<SheetRow>,
    /// The message's status before the update.
    pub(crate) status: Option<Status>,
    /// The send time until now, and from now on. Null: immediately, or none.
    pub(crate) from_ms: Option<i64>,
    pub(crate) to_ms: Option<i64>,
    pub(crate) has_new_text: bool,
    /// An earlier update has asked for this call.
    #[serde(skip)]
    pub(crate) is_open_call: bool,
    /// It keeps or gets a person's hold, or stays in doubt.
    pub(crate) is_held: bool,
}

impl UpdateReport {
    pub(super) const LISTED_MAX: usize = 2_000;

    pub(crate) fn total(&self) -> u32 {
        self.updated + self.returned + self.removed + self.to_call + self.held + self.restored
    }
}

impl ListReport {
    /// Whether confirming it would write anything.
    pub(crate) fn has_work(&self) -> bool {
        self.has_work_on_rows() || self.has_new_options || self.new_notes > 0
    }

    pub(crate) fn has_work_on_rows(&self) -> bool {
        self.changes_messages() || self.new_duplicates + self.new_doubts > 0
    }

    pub(crate) fn changes_messages(&self) -> bool {
        self.new + self.opted_out + self.update.as_ref().map_or(0, UpdateReport::total) > 0
            || self.contradicted > 0
            || self
                .related
                .iter()
                .any(|one| self.cancels_related || one.needs_hold)
    }

    pub(crate) fn is_stopped_by_rows(&self) -> bool {
        self.invalid > 0 && !self.skips_invalid
    }

    /// All rows of the file that have content, except the headings.
    pub(crate) fn file_rows(&self) -> u32 {
        self.rows + self.skipped.values().sum::<u32>()
    }

    /// Counts and lists a row that is no customer to send to.
    pub(super) fn skip(&mut self, row: u32, remark: Remark) {
        *self.skipped.entry(remark.code.clone()).or_default() += 1;
        self.leave_out(row, remark);
    }

    /// Counts an invalid row, and lists its problems.
    pub(super) fn reject(&mut self, problems: Vec<RowRemark>) {
        self.invalid += 1;
        self.problems.extend(problems);
        self.problems.truncate(LISTED_MAX);
    }

    pub(super) fn leave_out(&mut self, row: u32, remark: Remark) {
        if self.takes_another(&remark.code) {
            self.left_out.push(RowRemark::new(row, remark));
        }
    }

    pub(super) fn leave_out_changed(&mut self, row: u32, remark: Remark) {
        self.changed += 1;
        self.leave_out_upcoming(row, remark);
    }

    pub(super) fn name_unreminded(&mut self, row: u32, remark: Remark) {
        if self.takes_another(&remark.text) {
            self.unreminded.push(RowRemark::new(row, remark));
        } else {
            self.unlisted += 1;
        }
    }

    /// Like [`Self::leave_out`], but the limit applies to each text instead of each code, because
    /// several reasons share one code.
    pub(super) fn leave_out_upcoming(&mut self, row: u32, remark: Remark) {
        if self.takes_another(&remark.text) {
            self.left_out.push(RowRemark::new(row, remark));
        } else {
            self.unlisted += 1;
        }
    }

    /// Counts a row under `reason`, and returns whether there is room to list it.
    fn takes_another(&mut self, reason: &str) -> bool {
        let count = self
            .left_out_by_reason
            .entry(reason.to_owned())
            .or_default();
        *count += 1;
        *count <= LISTED_MAX
    }
}

/// Messages of a list, counted by progress.
#[derive(Debug, Default, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Counts {
    pub(crate) sent: u32,
    pub(crate) waiting: u32,
    /// HELD or PARKED.
    pub(crate) held: u32,
    /// FAILED, SKIPPED, EXPIRED or CANCELLED.
    pub(crate) not_sent: u32,
    /// ERROR, cancelled with an unknown outcome, or deleted from a shared outbox.
    pub(crate) unknown: u32,
}

impl Counts {
    pub(super) fn add(&mut self, known: &Known) {
        let count = match known.status {
            _ if known.is_in_doubt => &mut self.unknown,
            Some(Status::Sent) => &mut self.sent,
            Some(Status::Pending | Status::Sending) => &mut self.waiting,
            Some(Status::Held | Status::Parked) => &mut self.held,
            Some(Status::Failed | Status::Skipped | Status::Expired | Status::Cancelled) => {
                &mut self.not_sent
            }
            Some(Status::Error) | None => &mut self.unknown,
        };
        *count += 1;
    }
}

#[derive(Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub(crate) struct Sample {
    pub(crate) row: u32,
    /// Masked.
    pub(crate) recipient: String,
    pub(crate) texts: Vec<FinalText>,
}
