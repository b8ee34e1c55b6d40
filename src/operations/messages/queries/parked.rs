//! After a reload: which PARKED messages the new settings can send.

use std::collections::BTreeSet;

use crate::base::text::identifier;
use crate::model::problem::ProblemKind;
use crate::model::reason::{self, ReasonCode};
use crate::operations::messages::actions::sendable::{check_expiry, check_sendable};
use crate::operations::text::words;
use crate::operations::{Operator, Refusal};
use crate::policy::Policy;
use crate::store::inbox::queries::attention;
use crate::store::inbox::{self, Record};

/// The most messages that a reload renders again.
const EXAMINED_MAX: u32 = 1_000;
/// Up to this many messages are named by their ids.
const NAMED_MAX: usize = 5;
const LISTING: &str = "onceward queue --state PARKED";

/// A line that says how to release those messages, or `None` if there are none. It releases
/// nothing, because a message may be too old to be wanted.
pub(crate) fn can_go_now(operator: &Operator, now_ms: i64) -> Result<Option<String>, Refusal> {
    let reader = operator.read()?;
    let ids = attention::still_current(&reader, ProblemKind::Parked, now_ms, EXAMINED_MAX)?;
    let policy = Policy::new(&operator.settings);

    let (ready, stuck): (Vec<Record>, Vec<Record>) = inbox::records(&reader, &ids)?
        .into_iter()
        .partition(|record| {
            was_parked_by_settings(record)
                && check_sendable(record, operator).is_ok()
                && check_expiry(record, false, &policy).is_ok()
        });
    if ready.is_empty() {
        return Ok(None);
    }

    let has_seen_all = ids.len() < EXAMINED_MAX as usize;
    let at_least = if has_seen_all { "" } else { "At least " };
    let amount = words::count(ready.len() as u32, "parked message", "parked messages");
    let kinds = BTreeSet::from_iter(ready.iter().map(|record| record.message.kind.as_str()));
    let kind_list = Vec::from_iter(kinds.iter().copied()).join(", ");

    let command = if has_seen_all {
        command(&ready, &stuck, &kinds)
    } else {
        LISTING.to_owned()
    };
    Ok(Some(format!(
        "{at_least}{amount} ({kind_list}) can be sent now: {command}"
    )))
}

/// Whether other settings can help. They cannot if the vendor has refused every attempt.
fn was_parked_by_settings(record: &Record) -> bool {
    record.attempts == 0
        || reason::code(record.reason.as_deref()) == Some(ReasonCode::NoDestination)
}

/// A command that releases exactly the `ready` messages, or else one that lists them.
fn command(ready: &[Record], stuck: &[Record], kinds: &BTreeSet<&str>) -> String {
    let ids = Vec::from_iter(
        ready
            .iter()
            .map(|record| record.message.message_id.as_str()),
    );
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'-';
    let is_one_word = |id: &&str| !id.starts_with('-') && id.bytes().all(is_plain);
    if ids.len() <= NAMED_MAX && ids.iter().all(is_one_word) {
        return format!("onceward release {}", ids.join(" "));
    }
    if stuck.is_empty() {
        return "onceward release --all --state PARKED".to_owned();
    }

    if let [kind] = Vec::from_iter(kinds)[..]
        && identifier::is_plain(kind)
        && stuck.iter().all(|record| record.message.kind != *kind)
    {
        return format!("onceward release --all --state PARKED --kind {kind}");
    }
    LISTING.to_owned()
}
