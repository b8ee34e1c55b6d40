//! Finds out whether the customer has a failed message's text from another message, as when staff
//! have sent it by hand.
//!
//! Texts are compared as the customer reads them, so the kind, the template and the channel do not
//! matter. A raw record has no such text, and is never compared.

use std::collections::{BTreeSet, HashMap};

use rusqlite::{Connection, Result};

use super::lost_fallback;
use super::versions::Standing;
use crate::base::clock::{self, DAY_MS};
use crate::config::Settings;
use crate::ingest::render;
use crate::model::message::MessageId;
use crate::policy::route;
use crate::store::inbox::record::event_group::Lineage;
use crate::store::inbox::{Record, records};

/// The messages of a number that are open, or have changed since a time.
const SELECT_RECENT: &str = "
    SELECT id FROM inbox INDEXED BY inbox_phone
     WHERE phone = ?1 AND (updated_at_ms >= ?2 OR status IN ('PENDING', 'SENDING', 'HELD', 'PARKED'))";

/// What one customer reads on one channel.
#[derive(PartialEq, Eq, Hash)]
struct Text {
    phone: String,
    /// A hidden text is compared only within its kind, or a skip would confirm a guess at it.
    hidden_kind: Option<String>,
    words: String,
    /// Two Kakao messages can differ only in their items or links.
    details: Vec<String>,
}

/// The texts that one resend has seen. It reads a number's messages once, however many have failed.
#[derive(Default)]
pub(crate) struct SameTexts {
    /// For each number, the time from which its messages are in `rows`.
    read_from_ms: HashMap<String, i64>,
    rows: HashMap<Text, BTreeSet<i64>>,
    /// The originals of the copies that this resend makes.
    copied: HashMap<Text, MessageId>,
}

impl SameTexts {
    /// Another message with the number and the text of `failed`, if it has gone since `failed` was
    /// queued, may have, or is due within a day.
    pub(crate) fn find(
        &mut self,
        inbox: &Connection,
        failed: &Record,
        settings: &Settings,
    ) -> Result<Option<MessageId>> {
        if is_alone(inbox, failed)? {
            return Ok(None);
        }

        let lineage = Lineage::of(inbox, failed)?;
        let queued_ms = lineage.first().taken_at_ms;

        for text in texts(failed, settings) {
            let copied = self.copied.get(&text);
            if let Some(other) = copied.filter(|id| **id != failed.message.message_id) {
                return Ok(Some(other.clone()));
            }

            self.read(inbox, &text.phone, queued_ms, settings)?;
            for row in self.rows.get(&text).into_iter().flatten().rev() {
                if let Some(other) = records(inbox, &[*row])?.pop()
                    && !lineage.contains(&other)
                    && may_arrive_since(inbox, &other, queued_ms)?
                {
                    return Ok(Some(other.message.message_id));
                }
            }
        }
        Ok(None)
    }

    /// Notes that the resend copies this message.
    pub(crate) fn note_copy(
        &mut self,
        inbox: &Connection,
        original: &Record,
        settings: &Settings,
    ) -> Result<()> {
        if is_alone(inbox, original)? {
            return Ok(());
        }

        for text in texts(original, settings) {
            let id = original.message.message_id.clone();
            self.copied.insert(text, id);
        }
        Ok(())
    }

    fn read(
        &mut self,
        inbox: &Connection,
        phone: &str,
        from_ms: i64,
        settings: &Settings,
    ) -> Result<()> {
        if self
            .read_from_ms
            .get(phone)
            .is_some_and(|ms| *ms <= from_ms)
        {
            return Ok(());
        }

        // Failures come roughly oldest first. The margin keeps a slightly older one from reading again.
        let from_ms = from_ms.saturating_sub(DAY_MS);
        self.read_from_ms.insert(phone.to_owned(), from_ms);

        let mut select = inbox.prepare_cached(SELECT_RECENT)?;
        for row in select.query_map((phone, from_ms), |row| row.get(0))? {
            for other in records(inbox, &[row?])? {
                for text in texts(&other, settings) {
                    self.rows.entry(text).or_default().insert(other.id);
                }
            }
        }
        Ok(())
    }
}

/// Whether no other message has this one's number, so that no text needs to be rendered.
fn is_alone(inbox: &Connection, record: &Record) -> Result<bool> {
    let mut select = inbox.prepare_cached("SELECT 1 FROM inbox WHERE phone = ?1 AND id <> ?2")?;
    Ok(!select.exists((&record.phone, record.id))?)
}

fn texts(record: &Record, settings: &Settings) -> Vec<Text> {
    let Some(phone) = &record.phone else {
        return Vec::new();
    };
    let kind = &record.message.kind;

    let on_each_channel = render::final_texts(settings, &record.outgoing()).into_iter();
    Vec::from_iter(on_each_channel.map(|one| Text {
        phone: phone.clone(),
        hidden_kind: route::hides_text(settings, kind).then(|| kind.clone()),
        // A text that is typed again can have other line breaks.
        words: Vec::from_iter(one.text.split_whitespace()).join(" "),
        details: [one.parts, one.buttons].concat(),
    }))
}

fn may_arrive_since(inbox: &Connection, other: &Record, since_ms: i64) -> Result<bool> {
    let is_recent = other.asked_at_ms.unwrap_or(other.updated_at_ms) >= since_ms;

    Ok(match Standing::of(inbox, other)? {
        Standing::Failed => false,
        Standing::Queued | Standing::OnHold => other.due_ms <= clock::wall_ms() + DAY_MS,
        Standing::MayHaveArrived if !other.status.is_finished() => true,
        // Otherwise two messages that an empty balance has lost would each keep the other back.
        Standing::Sent | Standing::MayHaveArrived => {
            is_recent && !lost_fallback::applies_to(inbox, other.message.message_id.as_str())?
        }
    })
}
