//! Matches the rows of a list to unsettled messages.
//!
//! A row matches by an id that belongs to exactly one message, or else by its number and time. Of
//! the rows with a message's id, the one with the greatest [`Verdict`] counts. A message without
//! such a row keeps every row that could be its own, because only an operator can choose.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};

use rusqlite::Connection;

use super::SettleFromList;
use super::columns::{
    Columns, Role, Verdict, is_count, is_mangled, is_no_fallback, is_rounded_number,
};
use super::explained::{Taken, is_within, was_due};
use super::masked::Masked;
use crate::base::clock;
use crate::config::Settings;
use crate::model::recipient;
use crate::model::reports::Delivery;
use crate::spreadsheet::table::{Row, Sheet};
use crate::store::inbox::results::vendor_list::{self, Unsettled};

/// The maximum number of rows that are named for one message.
const ROWS_NAMED_MAX: usize = 5;

/// What ties a row to a message, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Basis {
    /// A rounded number could be anybody's. With the row's time, if it has one.
    RoundedNumber(Option<i64>),
    Number,
    /// A later row is stronger, so that a long history does not crowd out the recent rows.
    NumberAndTime(i64),
    Id,
}

/// What one row says about a message.
pub(super) struct Evidence {
    pub basis: Basis,
    pub verdict: Verdict,
    /// Such as `7` or `December!7`.
    pub row: String,
    pub result: String,
}

impl Evidence {
    fn strength(&self) -> (Basis, Verdict) {
        (self.basis, self.verdict)
    }
}

/// The rows that match one message.
pub(super) struct Found {
    pub strongest: Evidence,
    /// The next strongest. Empty if the strongest has the message's id.
    pub others: Vec<Evidence>,
    /// The number of rows that `others` has no room for.
    pub unnamed: u32,
}

impl Found {
    fn add(&mut self, evidence: Evidence) {
        if evidence.strength() > self.strongest.strength() {
            let former = std::mem::replace(&mut self.strongest, evidence);
            self.others.insert(0, former);
        } else {
            self.others.push(evidence);
        }

        if self.strongest.basis == Basis::Id {
            self.others.clear();
            self.unnamed = 0;
            return;
        }

        self.others.sort_by_key(|other| Reverse(other.strength()));
        if self.others.len() == ROWS_NAMED_MAX {
            self.others.pop();
            self.unnamed += 1;
        }
    }
}

/// A row without a known id, to the number of a scheduled message.
struct TimedRow {
    times: Vec<i64>,
    /// The unsettled messages to its number.
    addressed: Vec<usize>,
    /// What it would say about those that were not due at its time.
    early: Vec<(usize, Evidence)>,
}

pub(super) struct Matcher<'a> {
    request: &'a SettleFromList,
    settings: &'a Settings,
    inbox: &'a Connection,
    messages: &'a [Unsettled],
    by_id: HashMap<&'a str, usize>,
    by_recipient: HashMap<String, Vec<usize>>,
    masked: Masked,
    timed_rows: Vec<TimedRow>,
    taken: Taken,
    /// By index into `messages`.
    pub found: BTreeMap<usize, Found>,
    /// The messages for which only its time has ruled a row out.
    pub at_other_times: BTreeSet<usize>,
    pub rows: u32,
    pub mangled_ids: u32,
}

impl<'a> Matcher<'a> {
    pub(super) fn new(
        request: &'a SettleFromList,
        settings: &'a Settings,
        inbox: &'a Connection,
        messages: &'a [Unsettled],
    ) -> Self {
        let mut by_id = HashMap::new();
        let mut by_recipient = HashMap::<_, Vec<_>>::new();
        for (index, message) in messages.iter().enumerate() {
            by_id.insert(message.message_id.as_str(), index);
            by_id.extend(message.vendor_ref.as_deref().map(|id| (id, index)));

            let region = settings.agent.region;
            for key in recipient::keys_with_payload(&message.recipient, &message.payload, region) {
                by_recipient.entry(key).or_default().push(index);
            }
        }

        Self {
            request,
            settings,
            inbox,
            messages,
            by_id,
            by_recipient,
            masked: Masked::default(),
            timed_rows: Vec::new(),
            taken: Taken::default(),
            found: BTreeMap::new(),
            at_other_times: BTreeSet::new(),
            rows: 0,
            mangled_ids: 0,
        }
    }

    pub(super) fn read(&mut self, sheet: &Sheet, columns: &Columns) -> rusqlite::Result<()> {
        for row in sheet.rows() {
            // A message's row can stand above the headings, or be mistaken for them.
            if row.number <= columns.heading_row {
                self.propose(sheet, &row, &Columns::default(), &[])?;
                continue;
            }

            let (mangled, ids): (Vec<&str>, Vec<&str>) =
                columns.ids(&row).into_iter().partition(|id| is_mangled(id));
            self.rows += 1;
            self.mangled_ids += u32::from(!mangled.is_empty());

            self.taken
                .listed_ids
                .extend(ids.iter().map(|id| (*id).to_owned()));

            let identified = self.identified(&row, columns, &ids)?;
            if identified.is_empty() {
                self.propose(sheet, &row, columns, &ids)?;
            }
            for index in identified {
                self.keep(index, self.evidence(sheet, &row, columns, index, Basis::Id));
            }
        }
        Ok(())
    }

    /// After the last sheet: proposes the rows that no other message explains for the messages that
    /// were not due yet.
    pub(super) fn propose_unexplained(&mut self) -> rusqlite::Result<()> {
        let mut rows = std::mem::take(&mut self.timed_rows);
        rows.sort_by_key(|row| row.times.iter().min().copied());

        for row in rows {
            let addressed =
                Vec::from_iter(row.addressed.iter().map(|index| &self.messages[*index]));
            let is_failure = row
                .early
                .iter()
                .any(|(_, one)| one.verdict == Verdict::Failed);
            if self
                .taken
                .explain(self.inbox, &row.times, &addressed, is_failure)?
            {
                continue;
            }
            for (index, evidence) in row.early {
                self.keep(index, evidence);
            }
        }
        Ok(())
    }

    /// Proposes a row for the messages with its number that were due at its time.
    fn propose(
        &mut self,
        sheet: &Sheet,
        row: &Row<'_>,
        columns: &Columns,
        ids: &[&str],
    ) -> rusqlite::Result<()> {
        let by_number = self.resembling(row, columns);
        let addressed = if has_rounded_number(row, columns) {
            Vec::from_iter(0..self.messages.len())
        } else {
            by_number.clone()
        };
        if addressed.is_empty() || self.is_another_message(ids)? {
            return Ok(());
        }

        let now = clock::local(clock::wall_ms(), &self.settings.agent.timezone);
        let times = columns.send_times.read_ms(row, &now);
        let latest_ms = times.iter().max().copied();

        let mut early = Vec::new();
        let mut has_scheduled = false;

        for &index in &addressed {
            let message = &self.messages[index];
            let has_number = by_number.binary_search(&index).is_ok();
            has_scheduled |= has_number && message.due_ms > message.earliest_ms;

            // "Not in the list" would invite a resend, so a time that cannot be read rules nothing
            // out.
            if !times.is_empty() && !is_within(&times, message.earliest_ms..=message.latest_ms) {
                self.at_other_times.insert(index);
                continue;
            }

            let basis = if has_number {
                latest_ms.map_or(Basis::Number, Basis::NumberAndTime)
            } else {
                Basis::RoundedNumber(latest_ms)
            };
            let evidence = self.evidence(sheet, row, columns, index, basis);

            // Only a message to the same number can explain a row, and a rounded one is not known.
            if times.is_empty() || !has_number || was_due(message, &times) {
                self.keep(index, evidence);
            } else {
                early.push((index, evidence));
            }
        }

        if has_scheduled {
            self.timed_rows.push(TimedRow {
                times,
                addressed: by_number,
                early,
            });
        }
        Ok(())
    }

    /// What a row says about a message.
    fn evidence(
        &self,
        sheet: &Sheet,
        row: &Row<'_>,
        columns: &Columns,
        index: usize,
        basis: Basis,
    ) -> Evidence {
        let cells = [Role::Result, Role::Fallback]
            .map(|role| columns.cells(row, role))
            .concat();
        let place = format!("{}!{}", sheet.name, row.number);

        Evidence {
            basis,
            verdict: self.verdict(row, columns, &self.messages[index]),
            row: place.trim_start_matches('!').to_owned(),
            result: cells.join(" ").chars().take(40).collect(),
        }
    }

    fn keep(&mut self, index: usize, evidence: Evidence) {
        if let Some(found) = self.found.get_mut(&index) {
            return found.add(evidence);
        }

        let first = Found {
            strongest: evidence,
            others: Vec::new(),
            unnamed: 0,
        };
        self.found.insert(index, first);
    }

    /// The messages whose ids the row has.
    fn identified(
        &self,
        row: &Row<'_>,
        columns: &Columns,
        ids: &[&str],
    ) -> rusqlite::Result<Vec<usize>> {
        let mut identified = Vec::new();
        for id in ids {
            let Some(&index) = self.by_id.get(id) else {
                continue;
            };
            // A number can equal an id by accident, for example after losing its leading zeros.
            let is_accident = id.bytes().all(|byte| byte.is_ascii_digit())
                && self.is_for_another(row, columns, index);
            if !is_accident && vendor_list::owners(self.inbox, id)? == 1 {
                identified.push(index);
            }
        }
        Ok(identified)
    }

    /// Whether the row has a valid number that is not this message's.
    fn is_for_another(&self, row: &Row<'_>, columns: &Columns, index: usize) -> bool {
        let cells = columns.cells(row, Role::Recipient);
        !self.messages[index].recipient.is_empty()
            && cells
                .iter()
                .any(|text| recipient::for_sending(text, self.settings.agent.region).is_some())
            && !self.addressed(&cells).contains(&index)
    }

    /// The messages to any of the numbers in these cells.
    fn addressed(&self, cells: &[&str]) -> Vec<usize> {
        let keys = cells
            .iter()
            .flat_map(|text| recipient::keys(text, self.settings.agent.region));
        let indexes = keys.filter_map(|key| self.by_recipient.get(&key)).flatten();
        Vec::from_iter(BTreeSet::from_iter(indexes.copied()))
    }

    /// The messages with the row's number, in ascending order.
    fn resembling(&mut self, row: &Row<'_>, columns: &Columns) -> Vec<usize> {
        // A heading such as "Recipient" can also be that of the customers' names.
        let mut cells = columns.cells(row, Role::Recipient);
        if !cells.iter().any(|text| may_be_an_address(text)) {
            let all = row.cells.iter().map(|cell| cell.text);
            cells.extend(all.filter(|text| (9..20).contains(&text.len())));
        }

        let mut candidates = self.addressed(&cells);
        for text in &cells {
            candidates.extend(self.masked.matching(text, self.messages));
        }
        candidates.sort_unstable();
        candidates.dedup();
        candidates
    }

    /// Whether a row with these ids is known to be another message.
    fn is_another_message(&self, ids: &[&str]) -> rusqlite::Result<bool> {
        for id in ids {
            if vendor_list::owners(self.inbox, id)? == 1 {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The row's stated verdict, unless one of its columns counts the opposite result.
    fn verdict(&self, row: &Row<'_>, columns: &Columns, message: &Unsettled) -> Verdict {
        let verdict = self.stated_verdict(row, columns, message);
        let opposite = if verdict == Verdict::Failed {
            Verdict::Succeeded
        } else {
            Verdict::Failed
        };

        // The user may have named such a column as the result.
        let is_named = self.request.result_column.as_deref().is_some_and(is_count);
        if !is_named && columns.counts(row, opposite) {
            Verdict::Unclear
        } else {
            verdict
        }
    }

    /// What the row's result and fallback cells say.
    fn stated_verdict(&self, row: &Row<'_>, columns: &Columns, message: &Unsettled) -> Verdict {
        if columns.has(Role::Result) {
            let of_cell = |text| {
                self.as_named(text)
                    .or_else(|| self.as_code(text, message))
                    .unwrap_or_else(|| Verdict::of_word(text))
            };
            let results = columns.cells(row, Role::Result);
            let verdict = Verdict::of_row(&Vec::from_iter(results.into_iter().map(of_cell)));

            let mut fallbacks = columns
                .cells(row, Role::Fallback)
                .into_iter()
                .filter(|text| !is_no_fallback(text))
                .map(of_cell);
            let is_contradicted = match verdict {
                Verdict::Failed => {
                    fallbacks.any(|fallback| fallback != Verdict::Failed)
                        || self.request.result_column.is_none()
                            && columns
                                .other_cells(row)
                                .any(|text| Verdict::of_word(text) == Verdict::Succeeded)
                }
                _ => fallbacks.any(|fallback| fallback == Verdict::Failed),
            };
            return if is_contradicted {
                Verdict::Unclear
            } else {
                verdict
            };
        }

        // Any cell may describe a failure in unknown words, so only the user can say what a row
        // means.
        let mut verdicts =
            Vec::from_iter(row.cells.iter().filter_map(|cell| self.as_named(cell.text)));

        if verdicts.is_empty() && self.request.assume_sent {
            let words = row.cells.iter().map(|cell| Verdict::of_word(cell.text));
            verdicts.extend(
                words
                    .filter(|verdict| *verdict != Verdict::Unclear)
                    .chain([Verdict::Accepted]),
            );
        }
        Verdict::of_row(&verdicts)
    }

    /// The verdict of a value that the user has named as a success or a failure.
    fn as_named(&self, text: &str) -> Option<Verdict> {
        let is_among = |values: &[String]| {
            values
                .iter()
                .any(|value| value.trim().eq_ignore_ascii_case(text))
        };

        let is_sent = is_among(&self.request.sent_values);
        let is_failed = is_among(&self.request.failed_values);

        if is_sent && is_failed {
            Some(Verdict::Unclear)
        } else if is_sent {
            Some(Verdict::Succeeded)
        } else if is_failed {
            Some(Verdict::Failed)
        } else {
            None
        }
    }

    /// The verdict of a result code that the destination's adapter knows.
    fn as_code(&self, text: &str, message: &Unsettled) -> Option<Verdict> {
        let destination = self.settings.destination(&message.destination)?;
        match destination.adapter().delivery_of_code(text)? {
            Delivery::Delivered => Some(Verdict::Succeeded),
            Delivery::Undelivered => Some(Verdict::Failed),
        }
    }
}

fn has_rounded_number(row: &Row<'_>, columns: &Columns) -> bool {
    let mut cells = columns.cells(row, Role::Recipient);
    if !cells.iter().any(|text| may_be_an_address(text)) {
        cells.extend(columns.other_cells(row));
    }
    cells.into_iter().any(is_rounded_number)
}

pub(super) fn may_be_an_address(text: &str) -> bool {
    text.contains('@') || text.matches(char::is_numeric).count() >= 7
}
