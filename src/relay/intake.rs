//! Decides how a new message begins: its destination, and whether it can ever be sent.

use std::sync::Arc;

use crate::adapter::Vendor;
use crate::health::{Health, Thread};
use crate::inbox::{Arrival, InitialStatus};
use crate::ingest::route;
use crate::message::Message;
use crate::outbox::opt_outs::OptOutList;
use crate::outbox::{Place, Row};
use crate::policy::consent::{self, OptOut};
use crate::policy::{Policy, Stage, Verdict};
use crate::reason::ReasonCode;
use crate::{clock, kill};

/// What decides whether a message can ever be sent.
pub struct Intake {
    /// From kind to destination.
    pub routes: Vec<crate::config::Route>,
    /// The adapters, by destination.
    pub vendors: Vec<(String, Arc<dyn Vendor>)>,
    /// The rules.
    pub policy: Arc<Policy>,
    /// The opt-out list.
    pub opt_outs: Arc<OptOutList>,
}

impl Intake {
    /// Finds the message's destination, and whether it can ever be sent.
    pub(super) fn judge(&self, row: Row, opt_outs: &[OptOut], health: &Health) -> Arrival {
        let mut message = row.message;
        route::assign(&mut message, &self.routes);
        // A message that crashes its adapter must not keep the rest of the outbox back.
        let initial = row
            .initial
            .or_else(|| health.guard(Thread::Relay, || self.initial_status(&message, opt_outs)))
            .unwrap_or_else(|| {
                InitialStatus::Park(
                    ReasonCode::Internal.with("validating this message crashed; please report this bug"),
                )
            });
        let initial = match (row.place, initial) {
            // The first row of its key may be gone: the program deleted it in time.
            (Place::Conflict(_), InitialStatus::Wait) => InitialStatus::Hold(
                ReasonCode::OtherContent.with("its dedup_key was used before, with other content"),
            ),
            (_, initial) => initial,
        };
        Arrival { message, initial }
    }

    fn initial_status(&self, message: &Message, opt_outs: &[OptOut]) -> InitialStatus {
        let name = message.destination.as_str();
        let Some((_, vendor)) = self.vendors.iter().find(|(known, _)| known == name) else {
            return InitialStatus::Park(match name {
                "" => {
                    ReasonCode::NoRoute.with(format_args!("no [[route]] matches the kind {}", message.kind))
                }
                name => {
                    ReasonCode::NoDestination.with(format_args!("the settings have no destination {name:?}"))
                }
            });
        };
        if let Some(reason) = consent::judge(opt_outs, message) {
            return InitialStatus::Skip(reason);
        }
        if let Verdict::Skip(reason) = self.policy.judge(message, Stage::TakeOver, clock::now()) {
            return InitialStatus::Skip(reason);
        }
        let _ = kill::point("relay-before-prepare");
        match vendor.prepare(message) {
            Ok(_) => InitialStatus::Wait,
            Err(unfit) => InitialStatus::Park(unfit.reason),
        }
    }
}
