//! Routes, renders and validates a new message, and chooses its initial status.

use std::sync::Arc;

use crate::adapters::{Unfit, Vendor};
use crate::base::health::{Health, Thread};
use crate::base::{clock, kill};
use crate::ingest::{render, route};
use crate::model::content::Rendered;
use crate::model::fingerprint::original_key;
use crate::model::message::Message;
use crate::model::reason::ReasonCode;
use crate::policy::consent::{self, OptOut};
use crate::policy::{self, Policy, Stage, Verdict};
use crate::store::inbox::queue::repeats::LaterRow;
use crate::store::inbox::{Arrival, InitialStatus};
use crate::store::outbox::{Place, Row};

/// The settings and adapters that validate new messages.
pub struct Intake {
    /// The adapters, by destination.
    pub vendors: Vec<(String, Arc<dyn Vendor>)>,
    /// The sending rules.
    pub policy: Arc<Policy>,
}

/// A message that is ready to be stored in the inbox.
pub(super) struct Judged {
    pub arrival: Arrival,
    pub rendered: Option<Rendered>,
    /// Whether its route has `on_conflict = "keep_first"`. A shared outbox has made its key
    /// conflicts already, so this does not apply there.
    pub keeps_first: bool,
    /// What its row says if it turns out to be a duplicate.
    pub row: LaterRow,
}

impl Intake {
    pub(super) fn judge(
        &self,
        row: Row,
        later: LaterRow,
        opt_outs: &[OptOut],
        health: &Health,
    ) -> Judged {
        let mut message = row.message;
        route::assign(&mut message, &self.policy.settings().routes);

        let (mut initial, rendered) = match row.initial {
            Some(InitialStatus::Hold(holds)) if original_key(&message.dedup_key).is_some() => {
                // The inbox compares a correction with its original as the customer would get them.
                let (_, rendered) = self.examine_guarded(&message, &[], health);
                (InitialStatus::Hold(holds), rendered)
            }
            // The outbox has decided already, for example because the row is damaged.
            Some(initial) => (initial, None),
            None => self.examine_guarded(&message, opt_outs, health),
        };

        // Hold the key conflict here. The inbox cannot detect it if the application deleted the
        // original row before the ingest.
        if matches!(row.place, Place::Conflict(_)) && initial == InitialStatus::Wait {
            let reason = ReasonCode::OtherContent
                .with("its dedup_key was used before, with different content");
            initial = InitialStatus::Hold(reason);
        }

        let keeps_first = policy::route::keeps_first(self.policy.settings(), &message.kind);
        Judged {
            arrival: Arrival { message, initial },
            rendered,
            keeps_first,
            row: later,
        }
    }

    /// Parks a message that crashes its adapter, so that it cannot block the rest of the outbox.
    fn examine_guarded(
        &self,
        input: &Message,
        opt_outs: &[OptOut],
        health: &Health,
    ) -> (InitialStatus, Option<Rendered>) {
        if let Some(examined) = health.guard(Thread::Relay, || self.examine(input, opt_outs)) {
            return examined;
        }

        let reason =
            ReasonCode::Internal.with("validating this message crashed; please report this bug");
        (InitialStatus::Park(reason), None)
    }

    fn examine(&self, input: &Message, opt_outs: &[OptOut]) -> (InitialStatus, Option<Rendered>) {
        let destination = input.destination.as_str();
        let Some((_, vendor)) = self.vendors.iter().find(|(name, _)| name == destination) else {
            return (InitialStatus::Park(no_destination(input)), None);
        };

        let settings = self.policy.settings();
        match render::render(settings, input) {
            Ok(rendered) => {
                let message = rendered.apply(input.clone());
                let status = self.status_of_rendered(&message, &**vendor, opt_outs);
                (status, Some(rendered))
            }
            Err(unfit) => {
                let invalid = render::invalid(settings, input);
                let message = invalid.apply(input.clone());
                let status = self.status_of_invalid(&message, unfit, opt_outs);
                (status, Some(invalid))
            }
        }
    }

    fn status_of_rendered(
        &self,
        message: &Message,
        vendor: &dyn Vendor,
        opt_outs: &[OptOut],
    ) -> InitialStatus {
        if let Some(reason) = self.reason_to_skip(message, opt_outs) {
            return InitialStatus::Skip(reason);
        }

        // Building the request shows now whether the adapter can send this message at all.
        let _ = kill::point("relay-before-prepare");
        match vendor.prepare(message) {
            Ok(_) => InitialStatus::Wait,
            Err(unfit) => InitialStatus::Park(unfit.reason),
        }
    }

    /// Parks or skips a message that cannot be rendered. It is not known which channels the message
    /// would use, and SKIPPED is final, so only opt-outs that cover all channels count here. If the
    /// message is released, the claim checks the other opt-outs.
    fn status_of_invalid(
        &self,
        message: &Message,
        unfit: Unfit,
        opt_outs: &[OptOut],
    ) -> InitialStatus {
        let certain: Vec<OptOut> = opt_outs
            .iter()
            .filter(|opt_out| opt_out.covers_all_channels())
            .cloned()
            .collect();

        match self.reason_to_skip(message, &certain) {
            Some(reason) => InitialStatus::Skip(reason),
            None => InitialStatus::Park(unfit.reason),
        }
    }

    fn reason_to_skip(&self, message: &Message, opt_outs: &[OptOut]) -> Option<String> {
        if let Some(reason) = consent::judge_at(self.policy.settings(), opt_outs, message) {
            return Some(reason);
        }

        match self.policy.judge(message, Stage::TakeOver, clock::now()) {
            Verdict::Skip(reason) => Some(reason),
            _ => None,
        }
    }
}

fn no_destination(message: &Message) -> String {
    match message.destination.as_str() {
        "" => ReasonCode::NoRoute.with(format_args!(
            "no [[route]] matches the kind {}",
            message.kind
        )),
        name => ReasonCode::NoDestination
            .with(format_args!("the settings have no destination {name:?}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::tests::Server;

    #[test]
    fn an_invalid_message_is_parked_unless_an_opt_out_covers_every_channel() {
        let server = Server::new();
        let intake = server.start().context().intake;
        let status = |channel: &str| {
            let opt_out = OptOut {
                channel: channel.into(),
                ..OptOut::default()
            };
            intake.status_of_invalid(&Message::for_tests("a"), Unfit::new("invalid"), &[opt_out])
        };

        assert!(matches!(status("sms"), InitialStatus::Park(_)));
        assert!(matches!(status(""), InitialStatus::Skip(_)));
    }
}
