//! The confirmation of "Send now" for a reminder. Its text was written for the planned day, and its
//! appointment gets no second one, so the page shows both before it asks.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use crate::base::clock;
use crate::operations::messages::queries::show::Story;
use crate::operations::{Refusal, Show};
use crate::web::page::Visit;

impl Visit<'_> {
    /// `common` has the values that every message's confirmation shows.
    pub(in crate::web::page) fn ask_to_send_reminder(
        &self,
        story: &Story,
        common: Value,
    ) -> Result<Answer, Refusal> {
        let words = self.words;
        let message = &story.message;

        // Like "Show", this needs the right to act and is recorded in the audit log.
        let revealed = self.show(&Show {
            message: message.message_id.clone(),
            source: Some(message.source.clone()),
            reveal: self.login.may_act,
        })?;

        let planned_ms = story.details.not_before_ms;
        let planned = clock::local(planned_ms, &words.zone);
        let today = clock::local(words.now_ms, &words.zone).date();

        let values = context! {
            texts => Serde(&revealed.details.texts),
            customer => message.sheet_row.as_ref().and_then(|row| row.name.as_deref()),
            appointment_time => message.appointment().map(|at| words.booked(at)),
            planned => words.weekday_and_time(planned_ms),
            is_early => planned_ms > words.now_ms,
            is_other_day => planned.date() != today,
            ..common
        };
        Ok(self.render("lists/send_now.html", values))
    }
}
