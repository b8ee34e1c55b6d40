//! What the alerts and the page need to know to advise on a correction.

use std::collections::BTreeMap;

use rusqlite::{Connection, Result};

use crate::base::clock::{self, Now};
use crate::base::text::pattern::captures;
use crate::config::Settings;
use crate::model::condition::{DestinationCondition, Scope};
use crate::model::content;
use crate::model::lifecycle::Status;
use crate::model::reason::{self, Reason, ReasonCode};
use crate::policy::{Policy, Stage, Verdict, consent};
use crate::store::inbox::record::event_group::{self, Lineage};
use crate::store::inbox::record::list_keys;
use crate::store::inbox::rules::versions::{OtherVersions, Standing};
use crate::store::inbox::{self, Record, opt_outs};
use crate::wording::corrections::Uncorrected;

/// Whether "Send this one instead" would be offered for a correction of this message. A list's
/// message is corrected by an upload instead.
pub(crate) fn can_be_replaced(inbox: &Connection, record: &Record) -> Result<bool> {
    if record.message.dedup_key.starts_with(list_keys::PREFIX) {
        return Ok(false);
    }

    let standing = Standing::of(inbox, record)?;
    let may_have_arrived = matches!(standing, Standing::Sent | Standing::MayHaveArrived);
    Ok(!may_have_arrived && OtherVersions::of(inbox, record)?.obstacle().is_none())
}

/// Whether the message is parked for a character that is in its template, so that no correction
/// from the application helps.
pub(crate) fn is_template_at_fault(record: &Record) -> bool {
    let payload = &record.message.payload;
    let reason = Reason::parse(record.reason.as_deref().unwrap_or_default());

    reason.code == ReasonCode::InvalidCharacter
        && content::names_template(payload)
        && has_named_character(payload, reason.detail) == Some(false)
}

/// Whether the character that a reason names is in the payload, rather than in its template.
pub(crate) fn has_named_character(payload: &str, detail: &str) -> Option<bool> {
    let digits = captures!(r"U\+([0-9A-F]+)", detail)?;
    let character = char::from_u32(u32::from_str_radix(&digits[1], 16).ok()?)?;

    // Writing both as JSON gives them the same escapes.
    let json: serde_json::Value = serde_json::from_str(payload).ok()?;
    let quoted = serde_json::to_string(&character).ok()?;
    Some(json.to_string().contains(quoted.trim_matches('"')))
}

/// The queued versions for which one of these messages is an undecided correction.
pub(crate) fn uncorrected(
    inbox: &Connection,
    settings: &Settings,
    messages: &[Record],
) -> Result<Vec<Uncorrected>> {
    let mut queued = BTreeMap::new();
    for message in messages {
        let is_undecided = matches!(message.status, Status::Held | Status::Parked);
        if !is_undecided || !message.is_conflict() {
            continue;
        }

        let lineage = Lineage::of(inbox, message)?;
        for version in event_group::released_members(inbox, &message.source, lineage.event_key())? {
            if version.status == Status::Pending {
                queued.insert(version.id, version);
            }
        }
    }

    let policy = Policy::new(settings);
    let mut found = Vec::new();
    for version in queued.values() {
        found.extend(forecast(inbox, &policy, version)?);
    }
    Ok(found)
}

/// When a queued version goes. `None` if it will be skipped, or will expire.
fn forecast(inbox: &Connection, policy: &Policy, version: &Record) -> Result<Option<Uncorrected>> {
    let settings = policy.settings();
    let message = version.outgoing();
    let opt_outs = opt_outs::of_recipient(inbox, &message, settings.agent.region)?;
    if consent::judge_at(settings, &opt_outs, &message).is_some() {
        return Ok(None);
    }

    let waits_for_clock = reason::code(version.reason.as_deref()) == Some(ReasonCode::Clock);
    let at_ms = if waits_for_clock {
        Some(message.not_before_ms)
    } else {
        let now_ms = clock::wall_ms();
        let due_ms = version.due_ms.max(now_ms);
        match policy.judge_aged(
            &message,
            version.age_from_ms,
            Stage::Claim,
            Now::sure(due_ms),
        ) {
            Verdict::Go(_) => (due_ms > now_ms).then_some(due_ms),
            Verdict::Wait { until_ms, .. } => Some(until_ms),
            Verdict::Skip(_) | Verdict::Expire(_) => return Ok(None),
        }
    };

    let lineage = Lineage::of(inbox, version)?;
    let is_stopped = is_stopped(inbox, message.destination.as_str())?;
    Ok(Some(Uncorrected {
        is_original: lineage.version_key() == lineage.event_key(),
        at_ms,
        is_blocked: waits_for_clock || version.behind || is_stopped,
    }))
}

fn is_stopped(inbox: &Connection, destination: &str) -> Result<bool> {
    Ok(inbox::destinations(inbox)?
        .iter()
        .filter(|row| Scope::parse(&row.name).covers(destination))
        .any(|row| {
            row.paused_at_ms.is_some() || row.condition() == Some(DestinationCondition::Closed)
        }))
}
