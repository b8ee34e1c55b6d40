//! Keeps each row's number, key cell and name for the results, and erases them with their customer.

use std::collections::BTreeSet;

use ring::hmac;

use super::identity;
use super::key::RowKey;
use super::plan::Plan;
use crate::model::recipient::RecipientSearch;
use crate::operations::{Operator, Refusal};
use crate::store::inbox::admin::sheet_rows;

const ROWS_PER_TURN: usize = 1_000;

impl Plan<'_> {
    /// Stores the rows of the new messages. An update also numbers the earlier ones as the sheet now does.
    pub(super) fn store_sheet_rows(&self, operator: &Operator) -> Result<(), Refusal> {
        let mut rows = Vec::from_iter(self.additions.iter().chain(&self.claims.in_file));
        let written = BTreeSet::from_iter(rows.iter().map(|row| row.key));
        if self.update.is_some() {
            rows.extend(
                self.in_file
                    .values()
                    .filter(|row| self.members.get(&row.key).is_some_and(|known| known.content.is_some())),
            );
            self.renumber_absent_rows(operator)?;
        }
        for chunk in rows.chunks(ROWS_PER_TURN) {
            let chunk = Vec::from_iter(chunk.iter().map(|row| {
                (
                    self.composer.dedup_key(row.key),
                    self.composer.sheet_row(&self.row(row.row)),
                    row.timing.not_before_ms,
                    // An earlier message gets its appointment in the turn that changes it.
                    row.appointment.filter(|_| written.contains(&row.key)).map(|appointment| appointment.at),
                    written.contains(&row.key).then(|| self.pairing.to_hold.contains(&row.row)),
                )
            }));
            operator.write(move |turn| {
                chunk.iter().try_for_each(|(key, row, time_ms, at, starts_held)| {
                    turn.store_sheet_row(key, row, *time_ms, *at)?;
                    starts_held.map_or(Ok(()), |is_held| turn.set_starts_held(key, is_held))
                })
            })?;
        }
        Ok(())
    }

    /// Before the update, after which nothing else tells from where an appointment has moved.
    pub(super) fn store_dropped_appointments(&self, operator: &Operator) -> Result<(), Refusal> {
        for chunk in self.claims.dropped.chunks(ROWS_PER_TURN) {
            let chunk = Vec::from_iter(
                chunk
                    .iter()
                    .map(|(key, row, time_ms)| (self.composer.dedup_key(*key), row.clone(), *time_ms)),
            );
            operator.write(move |turn| {
                chunk.iter().try_for_each(|(key, row, time_ms)| {
                    turn.store_sheet_row(key, row, *time_ms, row.appointment())
                })
            })?;
        }
        Ok(())
    }

    fn renumber_absent_rows(&self, operator: &Operator) -> Result<(), Refusal> {
        let absent = Vec::from_iter(
            self.members.keys().filter(|key| !self.in_file.contains_key(key)).chain(&self.claims.gone),
        );
        for chunk in absent.chunks(ROWS_PER_TURN) {
            let chunk = Vec::from_iter(
                chunk.iter().map(|key| (self.composer.dedup_key(**key), self.kept.get(key).copied())),
            );
            operator.write(move |turn| {
                chunk.iter().try_for_each(|(key, number)| turn.renumber_sheet_row(key, *number))
            })?;
        }
        Ok(())
    }
}

/// Erases a customer's rows in every batch, including those whose messages are not in this inbox.
pub(in crate::operations) fn erase_sheet_rows(
    operator: &Operator,
    customer: &RecipientSearch,
) -> Result<(), Refusal> {
    let (mut prefixes, reader) = (Vec::new(), operator.read()?);
    for batch in identity::definitions_in_inbox(&reader)? {
        let secret = hmac::Key::new(hmac::HMAC_SHA256, batch.secret.as_bytes());
        for number in customer.keys() {
            let prefix = format!("{}:{}", batch.key(), RowKey::new(&secret, number, &[]));
            prefixes.extend(sheet_rows::has_prefix(&reader, &prefix)?.then_some(prefix));
        }
    }
    drop(reader);
    if prefixes.is_empty() {
        return Ok(());
    }
    operator.write(move |turn| {
        prefixes
            .iter()
            .try_for_each(|prefix| turn.delete_sheet_rows(prefix))
            .and_then(|()| turn.request_rebuild())
    })
}
