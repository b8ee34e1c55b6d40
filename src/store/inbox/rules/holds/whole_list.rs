//! The hold of a whole list, which is stored in `meta` for as long as it lasts.
//!
//! The messages that wait when it begins get the operator's `HOLD`. Any other message of the list
//! *inherits* it as `LIST_HOLD`: a new or changed row at once, and at the latest when it is claimed.
//! Neither counts as a stop of its customer. Only a person's release, or a resend by ID, lets a
//! message pass.
//!
//! A `HOLD` beside `LIST_HOLD` is the message's own. So a message that was held before its list, and
//! with the same note, inherits at once too. So does one that is released, and held again.

use rusqlite::{Connection, Result};
use serde::{Deserialize, Serialize};

use super::Subject;
use crate::model::message::Message;
use crate::model::reason::{Holds, Occasion, Reason, ReasonCode};
use crate::store::inbox::meta_keys::meta_json;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Fact, Meta};

pub(in crate::store::inbox) const INHERITED: &str = "LIST_HOLD: its list is on hold. To end that, choose Continue sending on the list's page, or run the release that `onceward batch` shows for the list";

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct ListHold {
    /// The note of the operator's hold, or [`markers::NO_NOTE`].
    pub(crate) note: String,
    /// Tells this hold from earlier ones of its list.
    pub(in crate::store::inbox) since_ms: i64,
}

impl ListHold {
    /// The hold of the list that has this key, or a message with this key.
    pub(crate) fn of(inbox: &Connection, key: &str) -> Result<Option<Self>> {
        let Some(list) = list_keys::list_key(key) else {
            return Ok(None);
        };
        meta_json(inbox, Meta::ListHold.of(list))
    }

    /// The lists that are on hold, by their keys.
    pub(crate) fn all(inbox: &Connection) -> Result<Vec<(String, Self)>> {
        let stored = Meta::ListHold.all(inbox)?.into_iter();
        let parse =
            |(list, json): (String, String)| Some((list, serde_json::from_str(&json).ok()?));
        Ok(stored.filter_map(parse).collect())
    }

    /// The operator's hold that its first messages have got.
    pub(crate) fn reason(&self) -> Reason<'_> {
        Reason {
            code: ReasonCode::Hold,
            detail: &self.note,
        }
    }

    pub(crate) fn is_among(&self, holds: &Holds<'_>) -> bool {
        holds
            .iter()
            .any(|hold| hold == self.reason() || hold.code == ReasonCode::ListHold)
    }

    /// Whether a person has sent the message during this hold.
    pub(in crate::store::inbox) fn was_passed_by(
        &self,
        inbox: &Connection,
        message: &Message,
    ) -> Result<bool> {
        let passed = Fact::PassedListHold.values(inbox, message.message_id.as_str())?;
        Ok(passed.contains(&self.since_ms.to_string()))
    }

    /// A message's holds, with this one among them.
    pub(crate) fn added_to<'a>(&self, holds: Holds<'a>) -> Holds<'a> {
        if self.is_among(&holds) {
            holds
        } else {
            holds.with(&Holds::parse(Some(INHERITED)))
        }
    }

    /// The holds of a message apart from that of its list, if it has one.
    pub(crate) fn others<'a>(list: Option<&Self>, holds: Holds<'a>) -> Holds<'a> {
        match list {
            _ if holds.has(ReasonCode::ListHold) => holds.without(ReasonCode::ListHold),
            Some(list) if list.is_among(&holds) => holds.without(ReasonCode::Hold),
            _ => holds,
        }
    }
}

pub(super) fn due(
    inbox: &Connection,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Option<String>> {
    let Some(list) = ListHold::of(inbox, &subject.message.dedup_key)? else {
        return Ok(None);
    };

    // Nobody has let a changed row pass.
    let is_free = match occasion {
        Occasion::Upload => list.is_among(&subject.record(inbox)?.holds()),
        _ => list.was_passed_by(inbox, &subject.message)?,
    };
    Ok((!is_free).then(|| INHERITED.to_owned()))
}
