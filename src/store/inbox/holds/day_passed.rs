//! Holds a "see you tomorrow" that an outage, or the quiet hours after it, would deliver on a later day.
//!
//! The words are only a guess, so the message does not expire. A deadline says exactly how late it may
//! go, and a list gives one to such a text itself.

use rusqlite::Result;

use crate::base::clock;
use crate::base::text::day_words::DayWords;
use crate::config::Settings;
use crate::ingest::render;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::policy::lateness;
use crate::store::inbox::actions::age;
use crate::store::inbox::actions::event_group::Lineage;
use crate::store::inbox::actions::relation::is_copy_id;
use crate::store::inbox::lists::batches;
use crate::store::inbox::{Turn, records};

fn is_scheduled(message: &Message) -> bool {
    message.not_before_ms > message.created_at_ms
}

impl Turn<'_> {
    /// Whether the rendered message `id` names a day that is wrong by now, and nobody has decided to
    /// send it anyway.
    pub(crate) fn has_day_passed(
        &self,
        id: i64,
        message: &Message,
        settings: &Settings,
    ) -> Result<bool> {
        if !(is_scheduled(message) || is_copy_id(&message.message_id))
            || message.expires_at_ms.is_some()
            || message.dedup_key.starts_with(batches::PREFIX)
        {
            return Ok(false);
        }

        let due_ms = age::start_ms(self, message)?;
        let day = |ms| clock::local(ms, &settings.agent.timezone).date();
        let is_late = lateness::age_ms(due_ms, self.now_ms) > lateness::LATE_AFTER_MS;
        if !is_late || day(self.now_ms) <= day(due_ms) {
            return Ok(false);
        }

        // For a reminder, `find` leaves out the words for today.
        let texts = render::final_texts(settings, message);
        let names_a_day = texts
            .iter()
            .any(|one| DayWords::find(&one.text, true).is_some());
        if !names_a_day || !(is_scheduled(message) || self.is_copy_of_scheduled(id)?) {
            return Ok(false);
        }

        let decided_ms: Option<i64> = self
            .prepare_cached(
                "SELECT max(at_ms) FROM audit WHERE target = ?1 AND (did = 'RELEASE' AND after = 'PENDING' OR did = 'RESCHEDULE')",
            )?
            .query_row([&message.message_id], |row| row.get(0))?;
        Ok(decided_ms.is_none_or(|ms| day(ms) <= day(due_ms)))
    }

    pub(crate) fn hold_for_passed_day(&self, id: i64) -> Result<()> {
        let reason = ReasonCode::DayPassed.with(
            "its text has a word such as \"tomorrow\", and the day on which it was due has ended",
        );
        self.hold(&[id], &reason)
    }

    fn is_copy_of_scheduled(&self, id: i64) -> Result<bool> {
        match records(self, &[id])?.pop() {
            Some(copy) => Ok(is_scheduled(&Lineage::of(self, &copy)?.first().message)),
            None => Ok(false),
        }
    }
}
