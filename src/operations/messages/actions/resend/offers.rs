//! Whether a copy of a message could go, judging by what is stored.
//!
//! The page and `show` ask this before they offer a resend, so that they offer none that the command
//! would refuse.

use std::collections::HashSet;

use rusqlite::Connection;

use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::operations::Operator;
use crate::operations::messages::actions::sendable::check_sendable;
use crate::operations::opt_outs::verdict;
use crate::store::inbox::destinations::failover;
use crate::store::inbox::record::event_group::{is_superseded, named_by};
use crate::store::inbox::rules::resend::{Proof, eligibility, is_advisable};
use crate::store::inbox::rules::same_text::SameTexts;
use crate::store::inbox::rules::skips::{self, is_offered_in_bulk};
use crate::store::inbox::{Fact, Record};

/// Whether to offer `resend`, judging by what is stored. Asks no vendor.
pub(crate) fn is_possible(
    record: &Record,
    proof: Proof,
    operator: &Operator,
    inbox: &Connection,
) -> bool {
    matches!(is_advisable(inbox, record, proof), Ok(true)) && copy_would_go(record, operator)
}

fn copy_would_go(record: &Record, operator: &Operator) -> bool {
    copy_can_go(record, operator).is_ok()
        && opted_out(std::slice::from_ref(record), operator).is_empty()
}

/// The rows of those messages whose copies an opt-out would skip. That would use up the only copy.
pub(super) fn opted_out(records: &[Record], operator: &Operator) -> HashSet<i64> {
    let messages = Vec::from_iter(records.iter().map(Record::outgoing));
    let verdicts = verdict::opted_out(operator, &Vec::from_iter(&messages));
    let blocked = records
        .iter()
        .zip(verdicts)
        .filter(|(record, is_blocked)| *is_blocked && !can_return(record, operator));
    blocked.map(|(record, _)| record.id).collect()
}

/// Whether the message has failed over, and no opt-out covers it at its first destination.
fn can_return(record: &Record, operator: &Operator) -> bool {
    let mut message = record.message.clone();
    let first = operator
        .read()
        .ok()
        .and_then(|inbox| failover::origin(&inbox, &message.message_id).ok()?);
    let Some(first) = first else {
        return false;
    };

    message.destination = first;
    verdict::opted_out(operator, &[&message]) == [false]
}

pub(super) fn has_opted_out() -> Remark {
    remark!(
        "OPTED_OUT",
        "the customer has opted out, so it cannot be sent again",
        "수신 거부 고객이므로 다시 보낼 수 없습니다"
    )
}

/// Why a message that has provably failed cannot be resent, if its copy or an opt-out is the cause.
pub(crate) fn why_impossible(
    record: &Record,
    operator: &Operator,
    inbox: &Connection,
) -> rusqlite::Result<Option<Remark>> {
    if !matches!(record.status, Status::Failed | Status::Sent) || record.is_delivered() {
        return Ok(None);
    }

    if let Some(why) = unsent_copy(inbox, record)? {
        return Ok(Some(why));
    }

    let is_blocked = eligibility(inbox, record, Proof::WithoutFallback)?.is_ok()
        && !opted_out(std::slice::from_ref(record), operator).is_empty();
    Ok(is_blocked.then(has_opted_out))
}

/// Says so if the message's last copy has ended without a request.
pub(super) fn unsent_copy(inbox: &Connection, record: &Record) -> rusqlite::Result<Option<Remark>> {
    let copies = named_by(inbox, record, false)?;
    let copy = copies.iter().rfind(|one| one.id != record.id);

    Ok(match copy.map(|copy| (copy.status, copy.doubt)) {
        Some((Status::Cancelled, None)) => Some(remark!(
            "COPY_CANCELLED",
            "its resent copy was cancelled before it went, and a message can be resent only once. If the customer still needs it, send a new message",
            "재발송한 메시지는 발송 전에 취소되었고, 재발송은 한 번만 할 수 있습니다. 필요하면 메시지를 새로 보내 주세요"
        )),
        Some((Status::Skipped, None)) => Some(remark!(
            "COPY_SKIPPED",
            "its resent copy was skipped, and a message can be resent only once",
            "재발송한 메시지는 발송에서 제외되었고, 재발송은 한 번만 할 수 있습니다"
        )),
        Some((Status::Expired, None)) => Some(remark!(
            "COPY_EXPIRED",
            "its resent copy expired before it went, and a message can be resent only once",
            "재발송한 메시지는 발송 전에 기한이 지났고, 재발송은 한 번만 할 수 있습니다"
        )),
        _ => None,
    })
}

/// Like [`is_possible`], for the page's "Send all again".
pub(crate) fn is_possible_in_bulk(
    record: &Record,
    operator: &Operator,
    inbox: &Connection,
    texts: &mut SameTexts,
) -> bool {
    matches!(
        is_offered_in_bulk(inbox, record, &operator.settings, texts),
        Ok(true)
    ) && copy_would_go(record, operator)
}

/// Whether a later version of the message's key was released or is waiting, or has had another number.
pub(super) fn has_correction(
    inbox: &Connection,
    record: &Record,
    settings: &Settings,
) -> rusqlite::Result<bool> {
    let waiting = skips::newer_version(inbox, record, settings)?;
    let id = record.message.message_id.as_str();

    Ok(waiting.is_some()
        || is_superseded(inbox, record)?
        || Fact::NumberCorrected.is_true_of(inbox, id)?)
}

/// Fails if a copy could not be sent, or might be a duplicate. Returns its new destination if it
/// has to be rerouted.
pub(super) fn copy_can_go(record: &Record, operator: &Operator) -> Result<Option<String>, Remark> {
    if record
        .message
        .expires_at_ms
        .is_some_and(|deadline_ms| deadline_ms <= clock::wall_ms())
    {
        return Err(remark!(
            "PAST_DEADLINE",
            "its deadline has passed",
            "발송 기한이 지나 다시 보낼 수 없습니다. 필요하면 고객에게 따로 알려 주세요"
        ));
    }
    if !record.wiped && record.may_have_fallen_back() {
        return Err(remark!(
            "FAILURE_UNPROVEN",
            "the customer may have it: after this refusal, the vendor can send the fallback text",
            "업체가 대체 문자를 보냈을 수 있어 다시 보내지 않습니다"
        ));
    }
    check_sendable(record, operator)
}
