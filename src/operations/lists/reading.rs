//! What one row is by itself: no customer, a message, or a problem. Nothing is counted here, so a file can be read twice.

use super::RowRemark;
use super::appointments::{Entry, Matcher, Pairing, Text};
use super::members::{content_hash, spelling_hash};
use super::plan::{Checked, Plan};
use super::schedule::Timing;
use super::unreadable::Unreadable;
use crate::base::text::remark::{Remark, remark};
use crate::ingest::list::mailing;
use crate::ingest::render;
use crate::ingest::table::Row;
use crate::model::message::Message;

pub(super) enum Skip {
    Struck,
    Footer,
    Excluded { column: u32, keeps_message: bool },
}

impl Plan<'_> {
    pub(super) fn skip_of(&self, row: &Row<'_>) -> Option<Skip> {
        let mailing = &self.composer.mailing;
        // A cell can exclude its row only if it is certain what the cell says.
        let is_certain = |column: &u32| {
            row.cell_in(*column).is_none_or(|cell| mailing::check_readable(cell).is_ok())
                && self.composer.has_cells_in_place(row)
        };
        let is_struck = |column: &u32| row.cell_in(*column).is_some_and(|cell| cell.is_struck);
        if self.composer.used.iter().any(is_struck) {
            Some(Skip::Struck)
        } else if mailing.is_footer(row) {
            Some(Skip::Footer)
        } else {
            let keeps_message = self.update.as_ref().is_none_or(|update| !update.removes_excluded_rows);
            mailing
                .filter
                .excludes(row)
                .filter(is_certain)
                .map(|column| Skip::Excluded { column, keeps_message })
        }
    }

    /// The row with its rendered message.
    pub(super) fn check(&self, row: &Row<'_>) -> Result<(Checked, Message), Vec<RowRemark>> {
        let (key, input, appointment) = self.composer.compose(row)?;
        let rendered = render::checked(self.settings, &input)
            .map_err(|unfit| vec![self.composer.locate(row, &unfit.reason)])?;
        let checked = Checked {
            row: row.number,
            key,
            content: content_hash(&input.payload),
            class: rendered.class,
            timing: Timing { not_before_ms: input.not_before_ms, expires_at_ms: input.expires_at_ms },
            is_opted_out: false,
            repeats_sent_text: false,
            appointment,
            has_moved: false,
            message_type: rendered.message_type,
            billed_parts: 1,
            bytes: input.payload.len(),
        };
        Ok((checked, rendered.apply(input)))
    }

    /// Reads the whole file ahead, because which message a row has depends on the other rows of its number.
    pub(super) fn pair_appointments(&self) -> Pairing {
        let (composer, mut entries, mut unreadable) = (self.composer, Vec::new(), Unreadable::default());
        let kept = |row: &Row<'_>| {
            let (key, person, times) =
                (composer.key_of(row)?, composer.person(row), composer.appointment(row));
            Some(Entry { row: row.number, key, person, times, text: None })
        };
        for row in composer.mailing.rows() {
            if let Some(skip) = self.skip_of(&row) {
                entries.extend(
                    kept(&row).filter(|_| matches!(skip, Skip::Excluded { keeps_message: true, .. })),
                );
                continue;
            }
            match self.check(&row) {
                Ok((Checked { key, content, timing, appointment, .. }, _)) => entries.push(Entry {
                    row: row.number,
                    key,
                    person: composer.person(&row),
                    times: appointment.map(|appointment| (timing, appointment)),
                    text: Some(Text {
                        content,
                        values: spelling_hash(&composer.other_values(&row).join("|")),
                    }),
                }),
                Err(_) if composer.mailing.is_annotation(&row) => {}
                Err(_) => unreadable.add(composer, &row),
            }
        }
        entries.extend(composer.mailing.sheet().hidden_rows().filter_map(|row| kept(&row)));
        let key_for = &|entry: &Entry, choice| match entry.times {
            Some((_, appointment)) => composer.appointment_key(&self.row(entry.row), appointment.at, choice),
            None => entry.key,
        };
        let values_of = &|entry: &Entry| composer.other_values(&self.row(entry.row));
        let name_of = &|entry: &Entry| composer.sheet_row(&self.row(entry.row)).name;
        let text_of = &|entry: &Entry| Some(composer.compose(&self.row(entry.row)).ok()?.1.payload);
        let (members, calendar, is_update) = (self.members, &self.calendar, self.update.is_some());
        Matcher {
            members,
            unreadable: &unreadable,
            calendar,
            is_update,
            restored_at_ms: self.restored_at_ms,
            shows_time: composer.shows_time(),
            key_for,
            values_of,
            name_of,
            text_of,
        }
        .pair(entries)
    }
}

pub(super) fn not_a_customer() -> Remark {
    remark!(
        "NOT_A_CUSTOMER",
        "the row is a heading, a comment, a total or a footer",
        "제목, 메모 또는 합계 행입니다"
    )
}
