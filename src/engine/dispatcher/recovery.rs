//! The first commit after a start, which cleans up what the previous run left unfinished. A reload
//! repeats the part that depends on the settings.

use super::reload::Reloaded;
use crate::base::{clock, systemd};
use crate::config::Settings;
use crate::policy::{Policy, idempotency};
use crate::store::inbox::inspection;
use crate::store::inbox::{Inbox, Turn};

/// What the previous run has left for the dispatcher's memory.
pub(super) struct Recovered {
    /// The destinations that were CLOSED.
    pub(super) closed: Vec<String>,
    /// The names of the shared outboxes.
    pub(super) shared: Vec<String>,
}

/// Commits the clean-up. Its heart is `Turn::recover`: a message that is still SENDING may have
/// been sent, so it becomes ERROR, unless a report settles it.
pub(super) fn clean_up(
    inbox: &mut Inbox,
    now_ms: i64,
    policy: &Policy,
    sends: bool,
) -> rusqlite::Result<Recovered> {
    let settings = policy.settings();
    let turn = inbox.begin(now_ms, &policy.day(now_ms))?;
    systemd::extending_timeout("checking destination names", || {
        turn.follow_renames(settings)
    })?;
    subscribe(&turn, settings)?;

    let lost = turn.recover()?;
    turn.unblock(None)?;
    turn.forget_waits()?;
    drop_obsolete(&turn, settings)?;

    if sends {
        turn.note_downtime()?;
    }

    let closed = turn.closed()?;
    let shared: Vec<(&str, &str)> = settings
        .sources
        .iter()
        .map(|source| (source.name.as_str(), source.url.as_str()))
        .collect();
    let shared = turn.list_shared(&shared)?;

    systemd::extending_timeout("indexing phone numbers", || {
        inspection::fill_missing_phones(&turn, settings.agent.region)
    })?;
    if !sends {
        // A command holds the lock, so it knows that no agent is running, even after a crash. It
        // stores no heartbeat.
        inspection::mark_stopped(&turn)?;
        inspection::extend_calendar(&turn, &settings.agent.timezone, now_ms)?;
    }

    turn.commit()?;

    if lost > 0 {
        log::warn!(
            "{lost} messages were in flight when the agent stopped. Their outcome is unknown, so they will not be \
             retried. See `onceward queue --trouble`"
        );
    }
    Ok(Recovered { closed, shared })
}

/// Brings the inbox into line with reloaded settings.
pub(super) fn follow_reload(
    turn: &Turn<'_>,
    settings: &Settings,
    reloaded: Reloaded,
) -> rusqlite::Result<()> {
    turn.follow_renames(settings)?;
    subscribe(turn, settings)?;
    if reloaded.have_hours_changed {
        turn.forget_waits_for_hours()?;
    }
    drop_obsolete(turn, settings)
}

fn subscribe(turn: &Turn<'_>, settings: &Settings) -> rusqlite::Result<()> {
    if settings.events.webhook.is_some() {
        turn.subscribe_webhook()?;
    }
    Ok(())
}

/// Ends what the settings no longer support: retries at another account, counts without limits, and
/// messages without a destination.
fn drop_obsolete(turn: &Turn<'_>, settings: &Settings) -> rusqlite::Result<()> {
    let scope = |destination| idempotency::Receiver::new(destination, clock::boot_id()).scope;
    let scopes: Vec<i64> = settings.destinations.iter().map(scope).collect();
    // Without the secrets, a command cannot tell the accounts.
    let known_scopes = settings.with_secrets.then_some(scopes.as_slice());
    turn.stop_retries_outside(known_scopes)?;

    if settings.limits.longest_window().is_none() {
        turn.forget_admissions()?;
    }

    let names: Vec<&str> = settings
        .destinations
        .iter()
        .map(|destination| destination.name.as_str())
        .collect();
    turn.park_removed(&names)?;
    Ok(())
}

#[cfg(test)]
mod tests;
