//! Stores the *sheet row* of each message, for the results and for later updates: its row number,
//! key cell, name and appointment. Erases the sheet rows of an erased customer.

use std::collections::BTreeSet;

use super::identity;
use super::key::RowKey;
use super::plan::{Checked, Plan};
use crate::model::mark::Identity;
use crate::model::recipient::RecipientSearch;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::Turn;
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};

const ROWS_PER_TURN: usize = 1_000;

/// A sheet row that is ready to be stored.
struct Note {
    key: String,
    row: SheetRow,
    identity: Identity,
    send_time_ms: i64,
}

impl Note {
    fn store(&self, turn: &Turn<'_>) -> rusqlite::Result<()> {
        turn.store_sheet_row(&self.key, &self.row, self.identity, self.send_time_ms)
    }
}

impl Plan<'_> {
    /// Stores the rows of the new messages. An update also numbers the earlier ones as the sheet
    /// now does.
    pub(super) fn store_sheet_rows(&self, operator: &Operator) -> Result<(), Refusal> {
        if self.update.is_some() {
            self.store_known_rows(operator)?;
        }

        let new = self
            .additions
            .iter()
            .chain(&self.claims.in_file)
            .map(|row| {
                let mut note = self.note(row);
                note.row.appointment = row
                    .appointment
                    .map(|appointment| appointment.at.to_string());
                (note, self.pairing.to_hold.contains(&row.row))
            });
        write_each(operator, new, |turn, (note, is_held)| {
            note.store(turn)?;
            turn.set_starts_held(&note.key, *is_held)
        })
    }

    /// Updates the sheet rows of the messages that this update does not change. The others have got
    /// theirs in the turn that changed them. A reminder that has ended keeps its name.
    fn store_known_rows(&self, operator: &Operator) -> Result<(), Refusal> {
        let mut numbers = Vec::from_iter(self.claims.gone.iter().map(|key| (*key, None)));
        let mut unchanged = Vec::new();
        let changed = BTreeSet::from_iter(self.to_change().map(|row| row.key));
        let stopped = BTreeSet::from_iter(self.stopped());

        for (key, known) in self.members {
            if known.content.is_none() || changed.contains(key) {
                continue;
            }
            let Some(row) = self.in_file.get(key) else {
                let number = self.kept.get(key).copied();
                if known.has_row || number.is_some() {
                    numbers.push((*key, number));
                }
                continue;
            };

            let identity = self.identity(row);
            let waits = known.is_changeable() && !stopped.contains(key);
            if row.appointment.is_none() || waits || known.identity.name == identity.name {
                unchanged.push((row, identity));
            } else if known.identity.name.is_none() {
                let nameless = Identity {
                    name: None,
                    ..identity
                };
                unchanged.push((row, nameless));
            } else {
                numbers.push((*key, Some(row.row)));
            }
        }

        let numbers = numbers
            .into_iter()
            .map(|(key, number)| (self.composer.dedup_key(key), number));
        write_each(operator, numbers, |turn, (key, number)| {
            turn.renumber_sheet_row(key, *number)
        })?;

        let notes = unchanged.into_iter().map(|(row, identity)| Note {
            identity,
            ..self.note(row)
        });
        write_each(operator, notes, |turn, note| note.store(turn))
    }

    /// Stores the dropped appointments that have related reminders. Call this before the update,
    /// after which nothing else tells from where an appointment has moved.
    pub(super) fn store_dropped_appointments(&self, operator: &Operator) -> Result<(), Refusal> {
        let notes = self.claims.dropped.iter().map(|(key, row, time_ms)| Note {
            key: self.composer.dedup_key(*key),
            row: row.clone(),
            identity: Identity::default(),
            send_time_ms: *time_ms,
        });
        write_each(operator, notes, |turn, note| note.store(turn))
    }

    pub(super) fn store_marks(&self, operator: &Operator) -> Result<(), Refusal> {
        let marks = self
            .pairing
            .new_marks
            .iter()
            .map(|(key, mark)| (self.composer.dedup_key(*key), *mark));
        write_each(operator, marks, |turn, (key, mark)| {
            turn.add_mark(key, mark)
        })
    }

    pub(super) fn identity(&self, row: &Checked) -> Identity {
        self.pairing
            .identities
            .get(&row.row)
            .copied()
            .unwrap_or_default()
    }

    fn note(&self, row: &Checked) -> Note {
        Note {
            key: self.composer.dedup_key(row.key),
            row: self.composer.sheet_row(&self.row(row.row)),
            identity: self.identity(row),
            send_time_ms: row.timing.not_before_ms,
        }
    }
}

/// Writes the items to the inbox, in turns of [`ROWS_PER_TURN`].
pub(super) fn write_each<T: Send + Sync + 'static>(
    operator: &Operator,
    items: impl Iterator<Item = T>,
    write: fn(&Turn<'_>, &T) -> rusqlite::Result<()>,
) -> Result<(), Refusal> {
    let mut items = items.peekable();
    while items.peek().is_some() {
        let chunk = Vec::from_iter(items.by_ref().take(ROWS_PER_TURN));
        operator.write(move |turn| {
            for item in &chunk {
                write(turn, item)?;
            }
            Ok(())
        })?;
    }
    Ok(())
}

/// Erases a customer's rows in every batch, including those whose messages are not in this inbox.
pub(crate) fn erase_sheet_rows(
    operator: &Operator,
    customer: &RecipientSearch,
) -> Result<(), Refusal> {
    let mut prefixes = Vec::new();
    let reader = operator.read()?;
    for batch in identity::definitions_in_inbox(&reader)? {
        let secret = batch.digest_key();
        for number in customer.keys() {
            let prefix = format!("{}:{}", batch.key(), RowKey::new(&secret, number, &[]));
            if sheet_rows::has_prefix(&reader, &prefix)? {
                prefixes.push(prefix);
            }
        }
    }
    drop(reader);

    if prefixes.is_empty() {
        return Ok(());
    }
    operator.write(move |turn| {
        for prefix in &prefixes {
            turn.delete_sheet_rows(prefix)?;
        }
        turn.request_rebuild()
    })
}
