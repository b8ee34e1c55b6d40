//! Warns when `release --now` sends reminders ahead of their time. A reminder's text was written
//! for its planned day, and its appointment gets no second one.

use std::cell::{Cell, OnceCell};

use super::outcome::Changed;
use crate::base::clock;
use crate::base::text::shell;
use crate::operations::Operator;
use crate::store::inbox::Record;
use crate::store::inbox::lists::sheet_rows;
use crate::store::inbox::record::list_keys::PREFIX;

const TIME_FORMAT: &str = "%a %-d %b %H:%M";

/// The reminders that one release sends early.
#[derive(Default)]
pub(super) struct EarlyReminders {
    count: Cell<u32>,
    first: OnceCell<Reminder>,
}

struct Reminder {
    id: String,
    appointment: String,
    planned: String,
}

impl EarlyReminders {
    /// Counts a message that is sent at once, if it is a reminder and not yet due.
    pub(super) fn note(&self, record: &Record, operator: &Operator) {
        let message = &record.message;
        if message.not_before_ms <= clock::wall_ms() || !message.dedup_key.starts_with(PREFIX) {
            return;
        }

        if let Ok(reader) = operator.read()
            && let Ok(Some(row)) = sheet_rows::of_key(&reader, &message.dedup_key)
            && let Some(appointment) = row.appointment()
        {
            let planned = clock::local(message.not_before_ms, &operator.settings.agent.timezone);
            // An appointment without a time is stored as its midnight.
            let appointment = appointment.strftime(TIME_FORMAT).to_string();

            self.count.set(self.count.get() + 1);
            self.first.get_or_init(|| Reminder {
                id: message.message_id.to_string(),
                appointment: appointment.trim_end_matches(" 00:00").to_owned(),
                planned: planned.strftime(TIME_FORMAT).to_string(),
            });
        }
    }

    /// Appends the warning to the summary. It does not quote the text, because scripts log it.
    pub(super) fn summarize(&self, changed: &mut Changed) {
        let Some(Reminder {
            id,
            appointment,
            planned,
        }) = self.first.get()
        else {
            return;
        };

        changed.has_early_reminders = true;
        changed.text += &match self.count.get() {
            1 => format!(
                " Warning: the reminder for the appointment on {appointment} was planned for {planned}. \
                 No later reminder will be sent from its list."
            ),
            count => format!(
                " Warning: {count} reminders were planned for later, such as the one for the appointment on {appointment}, \
                 planned for {planned}. No later reminder will be sent from their lists."
            ),
        };
        changed.text += &format!(
            " Check the text for words such as \"tomorrow\" with `onceward show {} --reveal`.",
            shell::quoted(id.as_str())
        );
    }
}
