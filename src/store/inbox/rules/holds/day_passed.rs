//! Holds a "see you tomorrow" that an outage, or the quiet hours after it, would deliver on a later day.
//! A word for today counts only in a scheduled message without a deadline. "Your order has shipped today" is
//! still worth sending late, and a deadline says how late.
//!
//! The words are only a guess, so the message does not expire. A list gives such a text a deadline instead.

use rusqlite::Result;

use super::{Context, Subject};
use crate::base::clock;
use crate::base::text::day_words::DayWords;
use crate::ingest::render;
use crate::model::message::Message;
use crate::model::reason::{Occasion, ReasonCode};
use crate::policy::lateness;
use crate::store::inbox::Fact;
use crate::store::inbox::history::time_changes::time_changes;
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::record::{age, list_keys};

/// "The next day". In an application's text, it mostly states a policy, such as when orders are shipped.
const POLICY_WORD: &str = "익일";

pub(super) fn due(
    context: Context<'_>,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Option<String>> {
    let is_unread = match occasion {
        // Only a copy that a filter makes inherits its original's age.
        Occasion::Resend => context.is_in_bulk,
        // Whoever releases many messages has not read their texts, unless this is the hold to lift.
        Occasion::Release => {
            let record = subject.record(context.inbox)?;
            context.is_in_bulk && !record.holds().has(ReasonCode::DayPassed)
        }
        _ => true,
    };
    if !is_unread {
        return Ok(None);
    }
    let Some(due_ms) = missed_time(context, subject, occasion)? else {
        return Ok(None);
    };

    let accepted = Fact::DayAccepted.values(context.inbox, subject.id())?;
    if occasion != Occasion::Resend && accepted.contains(&due_ms.to_string()) {
        return Ok(None);
    }
    Ok(Some(ReasonCode::DayPassed.with(
        "its text has a word such as \"tomorrow\", and the day on which it was due has ended",
    )))
}

/// When the message was due, if its text names a day that is wrong by now.
pub(in crate::store::inbox) fn missed_time(
    context: Context<'_>,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Option<i64>> {
    let Context { inbox, now_ms, .. } = context;
    let message = &*subject.message;
    let has_own_rule = message.dedup_key.starts_with(list_keys::PREFIX);
    let (Some(settings), false) = (context.settings, has_own_rule) else {
        return Ok(None);
    };

    let due_ms = match occasion {
        Occasion::Resend => age::start_of_copy_ms(inbox, &*subject.record(inbox)?)?,
        _ => age::start_ms(inbox, message)?,
    };
    let day = |ms| clock::local(ms, &settings.agent.timezone).date();
    let is_late = lateness::age_ms(due_ms, now_ms) > lateness::LATE_AFTER_MS;
    if !is_late || day(now_ms) <= day(due_ms) {
        return Ok(None);
    }

    let texts = render::final_texts(settings, message);
    let names_a_day = |skips_today| {
        let mut found = texts
            .iter()
            .filter_map(|one| DayWords::find(&one.text, skips_today));
        found.any(|words| words.stems().any(|stem| stem != POLICY_WORD))
    };
    if !names_a_day(false) {
        return Ok(None);
    }
    let lineage = Lineage::of(inbox, &*subject.record(inbox)?)?;
    let counts_today = message.expires_at_ms.is_none()
        && (is_scheduled(message) || is_scheduled(&lineage.first().message));
    if !names_a_day(true) && !counts_today {
        return Ok(None);
    }

    // An application can ask for a time in the past. A copy does not inherit that request.
    let changes = time_changes(inbox, subject.id())?;
    let is_rescheduled = changes
        .last()
        .is_some_and(|last| day(last.at_ms) > day(due_ms));
    Ok((occasion == Occasion::Resend || !is_rescheduled).then_some(due_ms))
}

fn is_scheduled(message: &Message) -> bool {
    message.not_before_ms > message.created_at_ms
}
