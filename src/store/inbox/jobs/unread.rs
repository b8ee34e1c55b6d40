//! When an advertisement waits although no refusal covers it. A new member may have refused in the very
//! commit that has queued her coupon. So only a run that began after that decides, as in `refused.rs`.

use rusqlite::Result;

use super::first_run::is_in_scope;
use crate::config::Settings;
use crate::model::message::{Class, Message};
use crate::model::reason::ReasonCode;
use crate::policy::consent::OptOut;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Meta, Turn, set_meta};

/// The wait of an advertisement for the next run of a job.
pub(crate) struct Unread {
    /// When the message was ingested. Unlike its creation time, that is certainly after its commit.
    pub(crate) since_ms: i64,
    /// From then on, the job's last run decides.
    pub(crate) until_ms: i64,
    pub(crate) reason: String,
}

/// The wait of the message in this row of the inbox, if a job has yet to read its customer's flag.
pub(crate) fn wait(
    turn: &Turn<'_>,
    settings: &Settings,
    id: i64,
    message: &Message,
    now_ms: i64,
) -> Result<Option<Unread>> {
    if message.class != Class::Advertising {
        return Ok(None);
    }

    for job in super::of_opt_outs(turn)? {
        let since_ms = turn.taken_at_ms(id)?;
        // A clock that was set back must not prolong the wait without a limit.
        let is_overdue = (now_ms - since_ms).abs() >= job.overdue_ms;
        if is_overdue || job.read_from_ms() > Some(since_ms) {
            continue;
        }

        let name = &job.name;
        let scope = super::setup(turn, name)?.scope;
        let scopes = vec![scope.unwrap_or_else(OptOut::advertising)];
        if !is_in_scope(turn, settings, message, scopes)? || is_uploaded(turn, message)? {
            continue;
        }

        set_meta(turn, Meta::JobAwaited.of(name), "")?;
        return Ok(Some(Unread {
            since_ms,
            until_ms: since_ms + job.overdue_ms,
            // It must match `markers::WAITS_FOR_FLAG`.
            reason: ReasonCode::JobWait.with(format_args!(
                "the job {name} has not read this customer's flag since the message was queued, so it waits for the next run"
            )),
        }));
    }
    Ok(None)
}

/// Whether the message is a row of a list that a person has uploaded, and whose preview she has seen.
fn is_uploaded(turn: &Turn<'_>, message: &Message) -> Result<bool> {
    let Some(list) = list_keys::list_key(&message.dedup_key) else {
        return Ok(false);
    };
    let is_from_job = turn
        .prepare_cached(
            "SELECT 1 FROM meta WHERE key = ?1 AND json_valid(value) AND value ->> 'is_from_job'",
        )?
        .exists([list])?;
    Ok(!is_from_job)
}
