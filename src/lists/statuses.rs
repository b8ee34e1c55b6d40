//! Notices that the status of an appointment has changed, without knowing what any status means.
//! Each waiting row keeps a short digest of the cells that may be its status.

use std::collections::{BTreeMap, BTreeSet};

use ring::hmac;

use super::key::RowKey;
use super::plan::Plan;
use super::sheet_rows::write_each;
use crate::base::text::remark::{Remark, remark};
use crate::model::mark;
use crate::operations::{Operator, Refusal};
use crate::spreadsheet::list::mailing::Topic;
use crate::spreadsheet::list::statuses;
use crate::store::inbox::lists::sheet_rows;
use crate::store::outbox::batches::Definition;

const COLUMNS_MAX: usize = 12;

type Digest = [u8; 3];
/// The digests of a column's heading and of a row's value in it.
type Status = [Digest; 2];

fn digest(secret: &hmac::Key, text: &str) -> Digest {
    *mark::name_digest(secret, text)
        .get()
        .to_le_bytes()
        .first_chunk()
        .expect("it has 8 bytes")
}

fn parse(stored: &[u8]) -> &[Status] {
    stored.as_chunks().0.as_chunks().0
}

/// The values with which a batch's rows were queued.
pub(crate) struct SeenValues {
    secret: hmac::Key,
    by_heading: BTreeMap<Digest, BTreeSet<Digest>>,
}

impl SeenValues {
    pub(super) fn read(operator: &Operator, batch: &Definition) -> Result<Self, Refusal> {
        let mut by_heading = BTreeMap::<_, BTreeSet<_>>::new();
        sheet_rows::visit_statuses(&*operator.read()?, &batch.key(), |_, stored| {
            for [heading, value] in parse(stored) {
                by_heading.entry(*heading).or_default().insert(*value);
            }
        })?;
        Ok(Self {
            secret: batch.digest_key(),
            by_heading,
        })
    }

    pub(crate) fn count(&self, heading: &str) -> usize {
        self.by_heading
            .get(&digest(&self.secret, heading))
            .map_or(0, BTreeSet::len)
    }

    pub(crate) fn has(&self, heading: &str, value: &str) -> bool {
        self.by_heading
            .get(&digest(&self.secret, heading))
            .is_some_and(|values| values.contains(&digest(&self.secret, value)))
    }
}

impl Plan<'_> {
    /// The columns that may be an appointment's status, the most likely first.
    fn possible_status_columns(&self) -> Vec<u32> {
        let mailing = &self.composer.mailing;
        let is_free =
            |column: &u32| matches!(self.composer.roles(*column)[..], ["ignored" | "filter"]);
        let free = mailing.columns().filter(is_free);
        let mut columns = Vec::from_iter(free.map(|column| (mailing.topic(column), column)));
        columns.retain(|(topic, _)| *topic != Topic::Detail && self.composer.has_appointments());

        columns.sort_unstable();
        columns
            .into_iter()
            .take(COLUMNS_MAX)
            .map(|(_, column)| column)
            .collect()
    }

    pub(super) fn store_statuses(&self, operator: &Operator) -> Result<(), Refusal> {
        let secret = &self.calendar.batch.digest_key();
        let columns = self.possible_status_columns();
        if columns.is_empty() {
            return Ok(());
        }

        let headings = Vec::from_iter(
            columns
                .iter()
                .map(|column| digest(secret, &self.composer.mailing.name_of(*column))),
        );

        let going = self.going_rows();
        let rows = self
            .in_file
            .values()
            .filter(|row| going.contains(&row.row))
            .map(|row| {
                let cells = self.row(row.row);
                let values = columns
                    .iter()
                    .map(|column| digest(secret, cells.text_in(*column).unwrap_or_default()));
                let pairs = headings.iter().zip(values);
                let stored = Vec::from_iter(pairs.flat_map(|(heading, value)| [*heading, value]));
                (self.composer.dedup_key(row.key), stored)
            });
        write_each(operator, rows, |turn, (key, stored)| {
            turn.store_statuses(key, stored.as_flattened())
        })
    }

    /// Names the rows that will go although their status has changed, or is new to the batch.
    pub(super) fn status_warnings(&self, operator: &Operator) -> Result<Vec<Remark>, Refusal> {
        let mailing = &self.composer.mailing;
        let batch = self.calendar.batch;
        let columns = self.possible_status_columns();
        if self.members.is_empty() || columns.is_empty() {
            return Ok(Vec::new());
        }

        let going = self.going_rows();
        let seen = SeenValues::read(operator, batch)?;
        let mut decided = self.composer.decided_columns();
        decided.extend(mailing.ignored_columns());

        let mut warnings = Vec::new();
        for (column, values) in statuses::of(mailing, &decided, |row| going.contains(&row.number)) {
            if !columns.contains(&column) {
                continue;
            }

            let heading = &mailing.name_of(column);
            let value_in = |row: u32| self.row(row).text_in(column).unwrap_or_default();

            // The rows whose value is new to the batch.
            // A batch from before 0.5.0 has no digests, so any but the most frequent value may be
            // new.
            let is_known = |value: &str| {
                if seen.count(heading) == 0 {
                    value == values[0].0
                } else {
                    seen.has(heading, value)
                }
            };
            let mut rows = BTreeSet::new();
            if mailing.topic(column) == Topic::Status {
                rows.extend(going.iter().filter(|row| !is_known(value_in(**row))));
            }

            // The rows whose own value has changed.
            let wanted = digest(&seen.secret, heading);
            sheet_rows::visit_statuses(&*operator.read()?, &batch.key(), |key, stored| {
                if let Some(row) = RowKey::parse(key).and_then(|key| self.in_file.get(&key))
                    && going.contains(&row.row)
                    && let Some([_, old]) =
                        parse(stored).iter().find(|[heading, _]| *heading == wanted)
                    && *old != digest(&seen.secret, value_in(row.row))
                {
                    rows.insert(row.row);
                }
            })?;

            let name = mailing.describe(column);
            let remark = remark!(
                "STATUS_CHANGED",
                "these rows will be sent, although they have a new value in column {name}. Check that these appointments still stand",
                "{name} 열의 값이 달라졌지만 발송합니다. 예약이 그대로인지 확인해 주세요"
            );
            warnings.extend(self.about_rows(&Vec::from_iter(rows), &remark));
        }
        Ok(warnings)
    }
}
