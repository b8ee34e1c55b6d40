//! Under which ids a lookup asks, and which answers it stores.

use std::sync::Mutex;

use super::*;
use crate::adapters::{Prepared, Unfit, Vendor};
use crate::engine::dispatcher::tests::{HTTP, Rig};
use crate::model::message::{MessageId, Reply, Sending};
use crate::model::reports::{Progress, Resemblance, VendorReport};
use crate::store::inbox::LookupFindings;
use crate::store::inbox::tests::{held_in_doubt, message, report};

/// A vendor with one answer for the id `own`, and one for `former`. It knows no other id.
struct Records {
    own: Result<Found, NoReports>,
    former: Result<Found, NoReports>,
    asked_for: Mutex<Vec<MessageId>>,
}

impl Records {
    fn new(own: Result<Found, NoReports>, former: Result<Found, NoReports>) -> Self {
        Self {
            own,
            former,
            asked_for: Mutex::default(),
        }
    }

    fn was_asked_for_former_id(&self) -> bool {
        self.asked_for
            .lock()
            .expect("intact")
            .contains(&MessageId::new("former"))
    }
}

impl Queries for Records {
    fn find(&self, query: &LookupQuery) -> Result<Found, NoReports> {
        let id = &query.message.message_id;
        self.asked_for.lock().expect("intact").push(id.clone());

        match id.as_str() {
            "own" => self.own.clone(),
            "former" => self.former.clone(),
            _ => Ok(Found::Nothing),
        }
    }
}

impl Vendor for Records {
    fn prepare(&self, _: &Message) -> Result<Prepared, Unfit> {
        panic!("nothing may be sent")
    }

    fn send(&self, _: &Sending, _: &Message, _: &Prepared) -> Reply {
        panic!("nothing may be sent")
    }

    fn probe(&self) -> Result<String, String> {
        panic!("nothing is probed")
    }
}

/// A message in doubt, which had the id `former` before a restore.
fn restored_message() -> (Rig, i64) {
    let rig = Rig::new(HTTP);
    let id = rig.store(|turn| {
        turn.link_ids(&MessageId::new("own"), &MessageId::new("former"))?;
        held_in_doubt(turn, message("own"))
    });
    (rig, id)
}

fn verdict(status: Status) -> LookedUp {
    LookedUp {
        status,
        code: "1".into(),
        vendor_ref: None,
    }
}

/// A vendor's record, which does not repeat the id that was asked for.
fn record_without_id() -> Found {
    Found::Ours(vec![VendorReport {
        message_id: None,
        ..report("1", Progress::Accepted)
    }])
}

fn similar() -> Found {
    Found::Similar(vec![Resemblance {
        vendor_ref: "V".into(),
        at_ms: None,
        status: "sent".into(),
    }])
}

fn look_up(vendor: &Records, id: i64, rig: &Rig) -> Result<Option<LookedUp>, NoReports> {
    Ok(Fetcher::new("d").inquire(vendor, id, &rig.handle)?.verdict)
}

#[test]
fn an_answer_that_settles_nothing_is_followed_by_a_lookup_of_the_other_ids() {
    let accepted = Found::ByRule(verdict(Status::Sent));

    for (own, former) in [
        (Found::Nothing, accepted.clone()),
        (Found::ByRule(verdict(Status::Pending)), accepted),
        (similar(), record_without_id()),
    ] {
        let (rig, id) = restored_message();
        let vendor = Records::new(Ok(own), Ok(former));

        look_up(&vendor, id, &rig).expect("asked");
        assert_eq!(rig.state(id), "d SENT", "{:?}", vendor.own);
    }
}

#[test]
fn a_message_that_is_found_needs_no_other_lookup() {
    for (own, returned, state) in [
        (record_without_id(), None, "d SENT"),
        (
            Found::ByRule(verdict(Status::Sent)),
            Some(verdict(Status::Sent)),
            "d HELD",
        ),
    ] {
        let (rig, id) = restored_message();
        let vendor = Records::new(Ok(own), Ok(Found::Nothing));

        assert_eq!(look_up(&vendor, id, &rig), Ok(returned));
        assert_eq!(rig.state(id), state);
        assert!(!vendor.was_asked_for_former_id());
    }
}

#[test]
fn a_record_that_only_resembles_the_message_is_kept_for_an_operator() {
    let (rig, id) = restored_message();
    let vendor = Records::new(Ok(similar()), Ok(Found::ByRule(verdict(Status::Pending))));

    assert_eq!(look_up(&vendor, id, &rig), Ok(None));
    assert_eq!(rig.state(id), "d HELD");
    assert_eq!(
        rig.store(|turn| LookupFindings::read(turn, id))
            .resemblances
            .len(),
        1
    );
}

#[test]
fn never_received_does_not_count_if_another_id_could_not_be_looked_up() {
    let (rig, id) = restored_message();
    let failure = NoReports {
        reason: "unavailable".into(),
        wait: None,
    };
    let vendor = Records::new(
        Ok(Found::ByRule(verdict(Status::Pending))),
        Err(failure.clone()),
    );

    assert_eq!(look_up(&vendor, id, &rig), Err(failure));
    assert_eq!(
        rig.store(|turn| LookupFindings::read(turn, id))
            .error
            .as_deref(),
        Some("unavailable")
    );
}
