//! The status of messages that `enqueue` finds already known. Without it, a repeat of a cancelled
//! message looks like a success.

use std::cell::LazyCell;
use std::collections::BTreeMap;

use rusqlite::{Connection, OptionalExtension};
use serde::Serialize;

use super::enqueue::{Enqueued, NewMessage, Put};
use crate::model::fingerprint;
use crate::model::first::First;
use crate::model::lifecycle::Status;
use crate::model::message::Message;
use crate::operations::Operator;
use crate::policy::route;
use crate::store::inbox;
use crate::store::inbox::queue::keep_first;
use crate::store::outbox::OWN;
use crate::store::outbox::sqlite::put::{self, Inserted};

/// The result of submitting one message.
#[derive(Serialize, schemars::JsonSchema)]
#[schemars(rename = "EnqueueResult")]
pub(crate) struct PutWithStatus<'a> {
    #[serde(flatten)]
    put: &'a Put,
    /// With `same`: the status of the existing message.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<Status>,
}

impl Enqueued {
    pub(crate) fn with_status<'a>(&self, put: &'a Put) -> PutWithStatus<'a> {
        let status = if let Put::Same { message_id } = put {
            self.known.get(message_id).copied()
        } else {
            None
        };
        PutWithStatus { put, status }
    }
}

/// What the outbox says about a request's messages.
pub(super) struct Stored {
    pub(super) results: Vec<Inserted>,
    /// The rows that already had their keys.
    originals: BTreeMap<String, First>,
}

impl Stored {
    pub(super) fn read(
        outbox: &Connection,
        messages: &[Message],
        results: Vec<Inserted>,
    ) -> rusqlite::Result<Self> {
        let mut originals = BTreeMap::new();
        for (message, result) in messages.iter().zip(&results) {
            if matches!(result, Inserted::Same(_) | Inserted::OtherContent(_))
                && let Some(first) = put::first(outbox, &message.dedup_key).optional()?
            {
                originals.insert(message.dedup_key.clone(), first);
            }
        }
        Ok(Self { results, originals })
    }
}

/// Corrects the results by the inbox, which still knows a key whose outbox row was deleted, and
/// will not send the new row. A producer that cannot read the inbox keeps the outbox's answer.
pub(super) fn correct_by_inbox(
    operator: &Operator,
    messages: &[Message],
    results: &mut [Inserted],
) {
    // The query also works before the inbox is migrated.
    let Ok(reader) = operator.inbox.get() else {
        return;
    };
    for (message, result) in messages.iter().zip(results) {
        if let Inserted::New(id) | Inserted::Same(id) = &*result
            && let Ok(Some(first)) = inbox::known_key(&reader, OWN, &message.dedup_key)
            && first.message_id.as_str() != id.as_str()
        {
            let first_id = first.message_id.to_string();
            *result = if fingerprint::tells_apart(&first.fingerprint, &fingerprint::of(message)) {
                Inserted::OtherContent(first_id)
            } else {
                Inserted::Same(first_id)
            };
        }
    }
}

/// Reports a recomputed message as the repeat that ingest will take it for.
pub(super) fn keep_first(
    operator: &Operator,
    stored: &Stored,
    messages: &[Message],
    results: &mut [Inserted],
) {
    for (message, result) in messages.iter().zip(results) {
        let Inserted::OtherContent(id) = result else {
            continue;
        };
        if !route::keeps_first(&operator.settings, &message.kind) {
            continue;
        }

        let key = &message.dedup_key;
        let in_inbox = operator
            .read()
            .ok()
            .and_then(|reader| keep_first::is_repeat(&reader, OWN, message, false).ok()?);
        // A dry run has stored nothing of its request.
        let in_request = || {
            messages
                .iter()
                .find(|one| one.dedup_key == *key)
                .map(First::waiting)
        };

        let is_repeat = match (in_inbox, stored.originals.get(key)) {
            (Some(is_repeat), _) => is_repeat,
            (None, Some(first)) => first.is_repeated_by(message),
            (None, None) => in_request().is_some_and(|first| first.is_repeated_by(message)),
        };
        if is_repeat {
            *result = Inserted::Same(id.clone());
        }
    }
}

/// The status of each repeated message, by message id. The outbox's status is used for a message
/// that is not ingested, and for a producer that cannot read the inbox.
pub(super) fn statuses(
    operator: &Operator,
    stored: &Stored,
    messages: &[NewMessage],
    results: &[Put],
) -> BTreeMap<String, Status> {
    let reader = LazyCell::new(|| operator.read().ok());
    let in_inbox = |message_id: &str| {
        let reader = reader.as_ref()?;
        let ids = inbox::named(reader, message_id, None).ok()?;
        Some(inbox::records(reader, &ids).ok()?.first()?.status)
    };

    let status = |(message, result): (&NewMessage, &Put)| {
        let Put::Same { message_id } = result else {
            return None;
        };
        let in_outbox = stored.originals.get(&message.dedup_key);
        let status = in_inbox(message_id).or(in_outbox.map(|first| first.status))?;
        Some((message_id.clone(), status))
    };
    messages.iter().zip(results).filter_map(status).collect()
}
