//! Whether a stored message could be sent now, under the current settings.
//!
//! `release`, `settle --not-sent` and `resend` ask this before they queue a message or its copy.
//!
//! # Invariants
//!
//! - **A wiped message never returns to the queue.** `erase` can wipe a message of any age,
//!   including one in ERROR.
//! - **An invalid row is never released,** because it is stored with stand-in values. Its reason
//!   names the invalid column.

use crate::adapters::Unfit;
use crate::base::clock;
use crate::base::text::remark::{Remark, remark};
use crate::config::Settings;
use crate::ingest::{render, route};
use crate::model::content::{self, Template};
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::model::reason::{Reason, ReasonCode, damage};
use crate::operations::Operator;
use crate::operations::messages::queries::list_origin::is_kept_by_job;
use crate::operations::messages::queries::summary::batch_of;
use crate::policy::{Policy, fitness, number};
use crate::service::problems::corrections::{can_be_replaced, has_named_character};
use crate::store::inbox::Record;
use crate::store::inbox::record::list_keys;

/// Fails if the message would expire as soon as it is queued. With `at_once`, its age counts from
/// now.
pub(crate) fn check_expiry(record: &Record, at_once: bool, policy: &Policy) -> Result<(), Remark> {
    let message = record.outgoing();
    let now = clock::now();
    let fresh = Message {
        not_before_ms: now.ms,
        ..message.clone()
    };
    let if_sent_now = policy.expiry(&fresh, fresh.meant_ms(), now);
    let expiry = if at_once {
        if_sent_now.clone()
    } else {
        policy.expiry(&message, record.age_from_ms, now)
    };
    let Some(reason) = expiry else {
        return Ok(());
    };

    let why = Reason::parse(&reason).detail;
    Err(match if_sent_now {
        None => remark!(
            "OVERDUE",
            "it would expire immediately, because {why}. Send it with `onceward release --now`, or cancel it",
            "너무 오래 기다린 메시지입니다. 그래도 보내려면 메시지를 열어 ‘지금 보내기’를 눌러 주세요"
        ),
        Some(_) if record.doubt.is_some() => remark!(
            "PAST_DEADLINE",
            "it would expire immediately, because {why}. It may have been sent already: settle or cancel it",
            "발송 기한이 지나기 전에 보낼 수 없습니다. 이미 보냈을 수도 있습니다. ‘보내지 않기’를 눌러 주세요"
        ),
        Some(_) => remark!(
            "PAST_DEADLINE",
            "it would expire immediately, because {why}. Cancel it, and insert a new message with a new dedup_key",
            "발송 기한이 지나기 전에 보낼 수 없습니다. ‘보내지 않기’를 누르고, 필요하면 고객에게 따로 알려 주세요"
        ),
    })
}

/// Checks that a message can be sent under the current settings. Returns its new destination if it
/// has to be rerouted.
pub(crate) fn check_sendable(
    record: &Record,
    operator: &Operator,
) -> Result<Option<String>, Remark> {
    if record.wiped {
        return Err(remark!(
            "WIPED",
            "its number and text were deleted, so it cannot be sent",
            "번호와 내용이 삭제되어 보낼 수 없습니다"
        ));
    }
    if let Some(problem) = record.reason.as_deref().and_then(damage::invalid_column) {
        return Err(remark!(
            "DAMAGED",
            "its {problem}. Cancel it and insert a corrected one under a new key",
            "읽을 수 없는 값이 들어 있어 보낼 수 없습니다. 취소하고 새로 보내 주세요"
        ));
    }

    let settings = &operator.settings;
    let mut message = record.message.clone();
    let is_known = |name: &str| settings.destination(name).is_some();
    let mut rerouted_to = None;
    if !is_known(message.destination.as_str()) {
        route::reassign(&mut message, &settings.routes);
        if !is_known(message.destination.as_str()) {
            let kind = &message.kind;
            return Err(remark!(
                "NO_ROUTE",
                "no route in the settings matches its kind {kind}",
                "이 메시지를 보낼 발송 업체가 설정에 없습니다. 서버 담당자에게 알려 주세요"
            ));
        }
        rerouted_to = Some(message.destination.to_string());
    }

    if let Err(unfit) = check_content(record, &message, &record.settings_to_render(settings)) {
        let Reason { code, .. } = Reason::parse(&unfit.reason);
        let text = advice(record, &unfit, operator);
        return Err(Remark::new(code.as_str(), text, String::new()));
    }
    Ok(rerouted_to)
}

/// Why the message's own destination cannot take its number or its text.
pub(crate) fn content_fault(record: &Record, settings: &Settings) -> Option<ReasonCode> {
    if record.wiped {
        return None;
    }
    settings.destination(record.message.destination.as_str())?;

    let unfit = check_content(
        record,
        &record.message,
        &record.settings_to_render(settings),
    )
    .err()?;
    Some(Reason::parse(&unfit.reason).cause())
}

/// Checks what would be sent. `input` has the destination that the message would go to.
fn check_content(record: &Record, input: &Message, settings: &Settings) -> Result<(), Unfit> {
    if record.status == Status::Pending && record.rendered.is_some() {
        return fitness::check(settings, &record.outgoing()).map(drop);
    }

    let is_rerouted_template = record.rendered.is_none()
        && input.destination != record.message.destination
        && Template::named_in(&input.payload, &settings.templates).is_some();
    if is_rerouted_template || render::was_neutral(input, record.message_type()) {
        render::require_neutral(settings, input)?;
    }
    render::checked(settings, input).map(drop)
}

fn advice(record: &Record, unfit: &Unfit, operator: &Operator) -> String {
    let reason = Reason::parse(&unfit.reason);
    let detail = reason.detail;
    let is_replaceable = || {
        operator
            .read()
            .is_ok_and(|reader| matches!(can_be_replaced(&reader, record), Ok(true)))
    };
    let is_from_job = |batch: &str| {
        operator
            .read()
            .is_ok_and(|reader| matches!(is_kept_by_job(&reader, batch), Ok(true)))
    };

    // Under a new key, a correction would go beside its original.
    let how = if batch_of(&record.message.dedup_key).is_some_and(is_from_job) {
        "in the program that the list's job reads"
    } else if record.message.dedup_key.starts_with(list_keys::PREFIX) {
        "in the list, and upload the list again"
    } else if record.is_conflict() || !is_replaceable() {
        // Another version may have gone, and then cannot be replaced.
        "in the application under the same key"
    } else {
        "in the application under the same key, then send the correction with `release --replace`"
    };

    if reason.code == ReasonCode::InvalidRecipient {
        format!(
            "the number {}. Correct it {how}",
            number::without_label(detail)
        )
    } else if settings_may_help(&record.message.payload, reason) {
        format!(
            "{detail}. Correct the settings and run `onceward reload`, or correct the message {how}"
        )
    } else {
        format!("{detail}. Correct the text {how}")
    }
}

/// False if the fault is in what the application wrote.
fn settings_may_help(payload: &str, reason: Reason<'_>) -> bool {
    if !content::is_neutral(payload) {
        return false;
    }

    match reason.code {
        ReasonCode::InvalidCharacter => has_named_character(payload, reason.detail) != Some(true),
        ReasonCode::TooLong | ReasonCode::MissingVariable => content::names_template(payload),
        _ => true,
    }
}
