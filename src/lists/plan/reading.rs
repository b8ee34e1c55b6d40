//! Reads one row by itself, without its batch: it is no customer, a message, or a problem. Nothing
//! is counted here, so a list of appointments can be read twice: once for pairing, once for the
//! plan.

use std::collections::{BTreeMap, BTreeSet};

use super::appointments::Pairing;
use super::{Checked, Plan};
use crate::base::text::remark::{Remark, remark};
use crate::ingest::render;
use crate::lists::options::key::RowKey;
use crate::lists::options::schedule::{Appointment, Timing};
use crate::lists::row::person::{Person, content_hash, spelling_hash};
use crate::lists::row::remark::RowRemark;
use crate::lists::stored::memory;
use crate::model::mark::{self, Identity, Mark, MarkKind, Time};
use crate::model::message::Message;
use crate::model::remark_code;
use crate::spreadsheet::list::mailing;
use crate::spreadsheet::table::Row;

/// The memory of an entry in `Plan::read_ahead`, without its payload.
const READ_AHEAD_BYTES: usize = 600;

/// Why a row is not a customer to send to.
pub(crate) enum Skip {
    /// A used cell or the name is struck through.
    Struck,
    Footer,
    /// An unbooked time in an appointment book.
    FreeSlot,
    /// A further slot of the appointment above it.
    Continued,
    /// Another row with its number refuses the advertisement.
    Refused(Remark),
    /// It fails the condition on `column`. Unless `keeps_message`, an update removes its message.
    Excluded {
        column: u32,
        keeps_message: bool,
    },
}

/// A row in a list of appointments, as the rules in `appointments/` see it.
pub(crate) struct Entry {
    pub(crate) row: u32,
    /// The key from its number and key cells. Its reminder may have another.
    pub(crate) key: RowKey,
    pub(crate) person: Person,
    pub(crate) identity: Identity,
    /// A hash of its payload. `None` for a row that is hidden or excluded, and only keeps its
    /// message.
    pub(crate) text: Option<u64>,
    /// A hash of the variables other than the number and the time.
    pub(crate) values: u64,
    /// Its reminder's times, and its appointment. Only a hidden or excluded row can lack them.
    pub(crate) times: Option<(Timing, Appointment)>,
    /// The time of its slot. Without `times`, a value that no slot has.
    pub(crate) time: Time,
    /// Its appointment and its deadline have both passed.
    pub(crate) is_past: bool,
    /// Its reminder can still go.
    pub(crate) is_in_time: bool,
    /// See [`Plan::may_have_lost_reminder`].
    pub(crate) may_have_lost_reminder: bool,
}

impl Entry {
    pub(crate) fn has_name_cell(&self) -> bool {
        self.person.name.is_some()
    }

    pub(crate) fn mark(&self, kind: MarkKind) -> Mark {
        Mark::new(kind, self.time, self.identity)
    }
}

impl Plan<'_> {
    pub(crate) fn skip_of(&self, row: &Row<'_>) -> Option<Skip> {
        let mailing = &self.composer.mailing;
        // A cell can exclude its row only if it is certain what the cell says.
        let is_certain = |column: &u32| {
            row.cell_in(*column)
                .is_none_or(|cell| mailing::check_readable(cell).is_ok())
                && self.composer.has_cells_in_place(row)
        };

        if self.composer.is_struck(row) {
            Some(Skip::Struck)
        } else if mailing.is_footer(row) {
            Some(Skip::Footer)
        } else if self.composer.is_free_slot(row) && !mailing.is_annotation(row) {
            Some(Skip::FreeSlot)
        } else if self.composer.continues_row_above(row) {
            Some(Skip::Continued)
        } else {
            let keeps_message = self
                .update
                .as_ref()
                .is_none_or(|update| !update.removes_excluded_rows)
                && !self.counts_as_deleted(row);
            let Some(column) = mailing.filter.excludes(row).filter(is_certain) else {
                return self.objections.covering(row.number).map(Skip::Refused);
            };
            Some(Skip::Excluded {
                column,
                keeps_message,
            })
        }
    }

    /// Whether the row is struck through, has an objection, or has lost its consent.
    pub(crate) fn speaks_against_message(&self, row: &Row<'_>) -> bool {
        self.objections.concern(row.number) || self.composer.is_struck(row)
    }

    /// Whether an update stops the message of this row, even if it is only hidden or excluded.
    pub(crate) fn counts_as_deleted(&self, row: &Row<'_>) -> bool {
        self.update.is_some() && self.speaks_against_message(row)
    }

    /// Makes an update hold, instead of cancel, the messages of the hidden and excluded rows against
    /// which only a guess speaks. The list's own condition is a fact, and cancels.
    pub(super) fn note_guessed_objections(&mut self) {
        let Some(update) = &self.update else {
            return;
        };

        let composer = self.composer;
        let mailing = &composer.mailing;
        let is_excluded = |row: &Row<'_>| mailing.filter.excludes(row).is_some();
        let excluded = mailing.rows().filter(is_excluded);
        for row in excluded.chain(mailing.sheet().hidden_rows()) {
            let is_gone =
                composer.is_struck(&row) || update.removes_excluded_rows && is_excluded(&row);
            if self.objections.are_only_guesses(row.number) && !is_gone {
                self.unreadable.add_objecting(composer, &row);
            }
        }

        // So it is for the other rows of a number that such a guess covers.
        let guessed = self.objections.guessed_numbers();
        if !guessed.is_empty() {
            for row in mailing
                .rows()
                .filter(|row| !is_excluded(row) && !composer.is_struck(row))
            {
                if composer
                    .key_of(&row)
                    .is_some_and(|key| guessed.contains(&key.number()))
                {
                    self.unreadable.add_objecting(composer, &row);
                }
            }
        }
    }

    /// Validates a row. Returns it with its rendered message, or else its problems.
    pub(crate) fn check(&self, row: &Row<'_>) -> Result<(Checked, Message), Vec<RowRemark>> {
        let (key, input, appointment) = self.composer.compose(row)?;

        // A past appointment gets no reminder anyway, and a sheet keeps its cancelled ones.
        let is_past = appointment
            .is_some_and(|own| self.calendar.has_passed(Some(own.at), input.expires_at_ms));
        if !is_past {
            if let Some(problem) = self.objections.problem(self.composer, row) {
                return Err(vec![problem]);
            }
            if let Some((words, own)) = self.composer.day_words.as_ref().zip(appointment) {
                let days = (own.at.date() - self.calendar.day(input.not_before_ms)).get_days();
                if !words.mean(days) {
                    return Err(vec![RowRemark::new(row.number, wrong_day(words.first()))]);
                }
            }
        }

        // A row that has its place has passed the destination's checks before the pairing.
        let rendered = if self.pairing.places.contains_key(&row.number) {
            render::render(self.settings, &input)
        } else {
            render::checked(self.settings, &input)
        };
        let rendered = rendered.map_err(|unfit| vec![self.composer.locate(row, &unfit.reason)])?;

        let checked = Checked {
            row: row.number,
            key,
            content: content_hash(&input.payload),
            wording: self.composer.wording.of(&input.payload),
            class: rendered.class,
            timing: Timing {
                not_before_ms: input.not_before_ms,
                expires_at_ms: input.expires_at_ms,
            },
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

    /// Fills in `pairing`. Reads the whole file ahead, because which message a row has depends on
    /// the other rows of its number.
    pub(crate) fn pair_appointments(&mut self) {
        let composer = self.composer;
        let mut spare_bytes = memory::cache_bytes();

        let mut entries = Vec::new();
        for row in composer.mailing.rows() {
            match self.skip_of(&row) {
                Some(Skip::Excluded {
                    keeps_message: true,
                    ..
                }) => entries.extend(self.entry(&row, None)),
                Some(_) => {}
                None => match self.check(&row) {
                    Ok((checked, outgoing)) => {
                        entries.extend(self.entry(&row, Some(&checked)));
                        let bytes = READ_AHEAD_BYTES + outgoing.payload.capacity();
                        if bytes <= spare_bytes {
                            spare_bytes -= bytes;
                            self.read_ahead
                                .insert(row.number, Box::new((checked, outgoing)));
                        }
                    }
                    Err(_) if composer.mailing.is_annotation(&row) => {}
                    Err(problems) => self.unreadable.add(composer, &row, &problems[0]),
                },
            }
        }
        for row in composer.mailing.sheet().hidden_rows() {
            if !self.counts_as_deleted(&row) {
                entries.extend(self.entry(&row, None));
            }
        }

        // The order of the file must not decide a key, because two servers may take the same rows
        // at once.
        entries.sort_unstable_by_key(|one| {
            (
                one.key.recipient,
                one.text.is_none(),
                one.time,
                one.text,
                one.row,
            )
        });

        let mut pairing = Pairing::default();
        for rows in entries.chunk_by_mut(|one, other| one.key.recipient == other.key.recipient) {
            self.tell_namesakes_apart(rows);
            pairing.add(self, rows);
        }
        self.pairing = pairing;
    }

    /// `checked` is `None` for a hidden or excluded row, which has no entry without a valid number.
    fn entry(&self, row: &Row<'_>, checked: Option<&Checked>) -> Option<Entry> {
        let composer = self.composer;
        let (key, times) = match checked {
            Some(checked) => {
                let times = checked.appointment.map(|own| (checked.timing, own));
                (checked.key, times)
            }
            None => (composer.key_of(row)?, composer.appointment(row)),
        };

        Some(Entry {
            row: row.number,
            key,
            person: composer.person(row),
            identity: composer.identity(row),
            text: checked.map(|checked| checked.content),
            values: spelling_hash(&composer.other_values(row).join("|")),
            times,
            time: times.map_or(Time::MIN, |(_, appointment)| mark::time(appointment.at)),
            is_past: times.is_some_and(|(timing, own)| {
                self.calendar.has_passed(Some(own.at), timing.expires_at_ms)
            }),
            is_in_time: times.is_none_or(|(timing, _)| !timing.is_too_late(self.now_ms)),
            may_have_lost_reminder: checked
                .is_some_and(|checked| self.may_have_lost_reminder(checked)),
        })
    }

    /// Gives namesakes different names. *Namesakes* are rows at one slot that have the same name
    /// cell but quote different cells. Each gets a *long name*, which includes its quoted cells. A
    /// row keeps its name when a namesake comes or goes, and when it moves.
    fn tell_namesakes_apart(&self, rows: &mut [Entry]) {
        let is_named = |row: &&mut Entry| row.text.is_some() && row.has_name_cell();

        // For each slot and name: the quoted values, or `None` if its rows differ in them.
        let mut only_values = BTreeMap::new();
        for row in rows.iter_mut().filter(is_named) {
            let values = only_values
                .entry((row.time, row.person.name))
                .or_insert(Some(row.values));
            if *values != Some(row.values) {
                *values = None;
            }
        }

        // The names that this number's reminders and marks already have.
        let keys = rows[0].key.siblings();
        let mut known_names = BTreeMap::new();
        for (_, known) in self.members.range(keys.clone()) {
            if let Some((at, name)) = known.appointment.zip(known.identity.name) {
                known_names.insert((mark::time(at), known.person.name, known.content), name);
            }
        }
        let marks = self.batch.marks.range(keys).flat_map(|(_, marks)| marks);
        let mut used_names = BTreeSet::from_iter(known_names.values().copied());
        used_names.extend(marks.filter_map(|mark| mark.name));

        for row in rows.iter_mut().filter(is_named) {
            let has_namesake = only_values[&(row.time, row.person.name)].is_none();
            if let Some(name) = known_names.get(&(row.time, row.person.name, row.text)) {
                row.identity.name = Some(*name);
            } else if has_namesake || !used_names.is_empty() {
                let cells = self.row(row.row);
                let name = self.composer.sheet_row(&cells).name.unwrap_or_default();
                let long_name = self
                    .composer
                    .digest(&format!("{name}|{}", self.composer.quoted(&cells)));
                if has_namesake || used_names.contains(&long_name) {
                    row.identity.name = Some(long_name);
                }
            }
        }
    }

    /// Whether a lost upload may have reminded the row. That matters after its deadline too, which
    /// an update can extend.
    pub(crate) fn may_have_lost_reminder(&self, row: &Checked) -> bool {
        let Timing {
            not_before_ms,
            expires_at_ms,
        } = row.timing;
        self.batch.may_lack_rows
            && not_before_ms <= self.now_ms
            && !row.timing.has_expired(not_before_ms)
            && row
                .appointment
                .is_some_and(|own| !self.calendar.has_passed(Some(own.at), expires_at_ms))
    }
}

pub(crate) fn not_a_customer() -> Remark {
    remark!(
        remark_code::NOT_A_CUSTOMER,
        "the row is a heading, a comment, a total or a footer",
        "제목, 메모 또는 합계 행입니다"
    )
}

fn wrong_day(word: &str) -> Remark {
    remark!(
        remark_code::WRONG_DAY,
        "the text says {word:?}, which is not the day of the appointment when the reminder is due. Change the text or the send time. If the word is about something else, send without a deadline",
        "내용에 ‘{word}’이(가) 있지만, 보내는 날을 기준으로 하면 예약일과 맞지 않습니다. 내용이나 보내는 때를 고쳐 주세요. 예약일을 가리키는 말이 아니라면 발송 기한 없이 보내 주세요"
    )
}
