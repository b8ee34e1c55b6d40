//! When and where the messages go that an action queues. The command's summary and the page's
//! question both come from this.

use std::collections::BTreeMap;

use crate::base::clock;
use crate::base::text::format;
use crate::config::Settings;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::policy::Policy;
use crate::store::inbox::Record;

#[derive(Clone, Debug, Default)]
pub(crate) struct Departures {
    /// The earliest send time. A past one means at once.
    pub(crate) first_ms: Option<i64>,
    /// Number of advertisements that wait for their hours.
    pub(crate) outside_hours: u32,
    /// When the first of those goes.
    pub(crate) hours_begin_ms: Option<i64>,
    /// The messages whose own destination is not in the settings, counted by that of their route.
    pub(crate) rerouted: BTreeMap<String, u32>,
}

impl Departures {
    /// Adds a message that returns to the queue. With `at_once`, it loses its own send time.
    pub(crate) fn note(
        &mut self,
        record: &Record,
        at_once: bool,
        rerouted_to: Option<&str>,
        policy: &Policy,
    ) {
        // A template that was missing can make it an advertisement.
        let message = if record.status == Status::Parked {
            let mut input = record.message.clone();
            render::predict(policy.settings(), &mut input).apply(input)
        } else {
            record.outgoing()
        };
        let own_ms = if at_once { 0 } else { message.not_before_ms };
        let hours_ms = policy.opens_at(&message, own_ms.max(clock::wall_ms()));

        keep_earliest(&mut self.first_ms, hours_ms.unwrap_or(own_ms));
        if let Some(hours_ms) = hours_ms {
            self.outside_hours += 1;
            keep_earliest(&mut self.hours_begin_ms, hours_ms);
        }

        // One that had no route has no destination to lose.
        if let Some(name) = rerouted_to
            && !record.message.destination.as_str().is_empty()
        {
            *self.rerouted.entry(name.to_owned()).or_default() += 1;
        }
    }

    /// The sentences for a summary, each with a leading space.
    pub(super) fn in_words(&self, settings: &Settings) -> String {
        let mut text = String::new();
        if let Some(begin_ms) = self.hours_begin_ms {
            let many = format::count(
                self.outside_hours,
                "advertisement waits",
                "advertisements wait",
            );
            let zone = &settings.agent.timezone;
            let at = format::at(&format::time(begin_ms, clock::wall_ms(), zone));
            text += &format!(" {many} for the advertising hours, which begin {at}.");
        }

        for (name, count) in &self.rerouted {
            let many = format::count(*count, "message", "messages");
            text += &format!(
                " For {many}, the destination is not in the settings, so the route chooses {name} instead."
            );
        }
        text
    }
}

fn keep_earliest(earliest_ms: &mut Option<i64>, ms: i64) {
    *earliest_ms = Some(earliest_ms.map_or(ms, |known_ms| known_ms.min(ms)));
}
