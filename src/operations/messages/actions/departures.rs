//! When and where the messages go that an action queues. The command's summary and the page's
//! question both come from this.

use std::collections::BTreeMap;

use crate::base::clock;
use crate::base::text::format;
use crate::config::Settings;
use crate::ingest::render;
use crate::model::lifecycle::Status;
use crate::operations::Operator;
use crate::operations::opt_outs::verdict;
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
    /// Number of messages that would count above, but for an opt-out.
    pub(crate) opted_out: u32,
}

/// A message that returns to the queue, as it was before.
pub(crate) struct Departure<'a> {
    pub(crate) record: &'a Record,
    /// Whether it loses its own send time.
    pub(crate) at_once: bool,
    pub(crate) rerouted_to: Option<&'a str>,
}

impl Departures {
    pub(crate) fn note(&mut self, departures: &[Departure<'_>], operator: &Operator) {
        if departures.is_empty() {
            return;
        }

        let policy = Policy::new(&operator.settings);
        let mut unusual = Vec::new();
        for one in departures {
            // A template that was missing can make it an advertisement.
            let record = one.record;
            let message = if record.status == Status::Parked {
                let mut input = record.message.clone();
                render::predict(&operator.settings, &mut input).apply(input)
            } else {
                record.outgoing()
            };
            let own_ms = if one.at_once {
                0
            } else {
                message.not_before_ms
            };
            let hours_ms = policy.opens_at(&message, own_ms.max(clock::wall_ms()));
            keep_earliest(&mut self.first_ms, hours_ms.unwrap_or(own_ms));

            // One that had no route has no destination to lose.
            let had_route = !record.message.destination.as_str().is_empty();
            let rerouted_to = if had_route { one.rerouted_to } else { None };
            if hours_ms.is_some() || rerouted_to.is_some() {
                unusual.push((&record.message, hours_ms, rerouted_to));
            }
        }

        let messages = Vec::from_iter(unusual.iter().map(|(message, ..)| *message));
        let mut blocked = verdict::opted_out(operator, &messages).into_iter();
        for (_, hours_ms, rerouted_to) in unusual {
            if blocked.next() == Some(true) {
                self.opted_out += 1;
                continue;
            }

            if let Some(hours_ms) = hours_ms {
                self.outside_hours += 1;
                keep_earliest(&mut self.hours_begin_ms, hours_ms);
            }
            if let Some(name) = rerouted_to {
                *self.rerouted.entry(name.to_owned()).or_default() += 1;
            }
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

        if self.opted_out > 0 {
            let many = format::count(self.opted_out, "message", "messages");
            text += &format!(" An opt-out blocks at least {many}.");
        }
        text
    }
}

fn keep_earliest(earliest_ms: &mut Option<i64>, ms: i64) {
    *earliest_ms = Some(earliest_ms.map_or(ms, |known_ms| known_ms.min(ms)));
}
