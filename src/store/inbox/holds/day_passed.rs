//! Holds a "see you tomorrow" that an outage, or the quiet hours after it, would deliver on a later day.
//!
//! The words are only a guess, so the message does not expire. A deadline says exactly how late it may
//! go, and a list gives one to such a text itself.

use rusqlite::{Connection, Result};

use crate::base::clock;
use crate::base::text::day_words::DayWords;
use crate::config::Settings;
use crate::ingest::render;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::policy::lateness;
use crate::store::inbox::history::time_changes;
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::record::relation::is_copy_id;
use crate::store::inbox::record::{age, list_keys};
use crate::store::inbox::{Fact, Record, Turn, records};

fn is_scheduled(message: &Message) -> bool {
    message.not_before_ms > message.created_at_ms
}

fn reason() -> String {
    ReasonCode::DayPassed
        .with("its text has a word such as \"tomorrow\", and the day on which it was due has ended")
}

/// Whether a rendered message that was due at `due_ms` names a day that is wrong at `now_ms`.
fn names_wrong_day(message: &Message, due_ms: i64, now_ms: i64, settings: &Settings) -> bool {
    if message.expires_at_ms.is_some() || message.dedup_key.starts_with(list_keys::PREFIX) {
        return false;
    }

    let day = |ms| clock::local(ms, &settings.agent.timezone).date();
    let is_late = lateness::age_ms(due_ms, now_ms) > lateness::LATE_AFTER_MS;
    if !is_late || day(now_ms) <= day(due_ms) {
        return false;
    }

    // For a reminder, `find` leaves out the words for today.
    let texts = render::final_texts(settings, message);
    texts
        .iter()
        .any(|one| DayWords::find(&one.text, true).is_some())
}

/// The reason with which the gate would hold a copy that a filter makes of `parent` now, for a dry
/// run. Only such a copy inherits its original's age.
pub(crate) fn of_bulk_copy(
    inbox: &Connection,
    parent: &Record,
    settings: &Settings,
) -> Result<Option<String>> {
    let lineage = Lineage::of(inbox, parent)?;
    let first = lineage.first();
    let now_ms = clock::wall_ms();
    let is_held = is_scheduled(&first.message)
        && names_wrong_day(&parent.outgoing(), first.age_from_ms, now_ms, settings);
    Ok(is_held.then(reason))
}

impl Turn<'_> {
    /// Holds the rendered message `id` if it names a day that is wrong by now, unless a person has
    /// accepted that. Returns whether it did.
    pub(crate) fn hold_if_day_has_passed(
        &self,
        id: i64,
        message: &Message,
        settings: &Settings,
    ) -> Result<bool> {
        let Some(due_ms) = self.missed_time(id, message, settings)? else {
            return Ok(false);
        };
        let accepted = Fact::DayAccepted.values(self, message.message_id.as_str())?;
        if accepted.contains(&due_ms.to_string()) {
            return Ok(false);
        }

        self.hold(&[id], &reason())?;
        Ok(true)
    }

    /// Lets a message pass that a person releases, if its day has ended already.
    pub(super) fn accept_passed_day(
        &self,
        id: i64,
        message: &Message,
        settings: &Settings,
    ) -> Result<()> {
        if let Some(due_ms) = self.missed_time(id, message, settings)? {
            self.establish(
                Fact::DayAccepted,
                message.message_id.as_str(),
                &due_ms.to_string(),
            )?;
        }
        Ok(())
    }

    /// When the message was due, if the rule applies to it.
    fn missed_time(&self, id: i64, message: &Message, settings: &Settings) -> Result<Option<i64>> {
        if !(is_scheduled(message) || is_copy_id(&message.message_id)) {
            return Ok(None);
        }

        let due_ms = age::start_ms(self, message)?;
        if !names_wrong_day(message, due_ms, self.now_ms, settings)
            || !(is_scheduled(message) || self.is_copy_of_scheduled(id)?)
        {
            return Ok(None);
        }

        // An application can ask for a time in the past.
        let day = |ms| clock::local(ms, &settings.agent.timezone).date();
        let changes = time_changes::time_changes(self, message.message_id.as_str())?;
        let is_rescheduled = changes
            .last()
            .is_some_and(|last| day(last.at_ms) > day(due_ms));
        Ok((!is_rescheduled).then_some(due_ms))
    }

    fn is_copy_of_scheduled(&self, id: i64) -> Result<bool> {
        match records(self, &[id])?.pop() {
            Some(copy) => Ok(is_scheduled(&Lineage::of(self, &copy)?.first().message)),
            None => Ok(false),
        }
    }
}
