//! The hold of a whole list, which is stored in `meta` for as long as it lasts.
//!
//! The messages that wait when it begins get the operator's `HOLD`. Any other message of the list
//! *inherits* it as `LIST_HOLD`: a new or changed row at once, and at the latest when it is claimed.
//! Neither counts as a stop of its customer. Only a person's release, or a resend by ID, lets a
//! message pass.
//!
//! A `HOLD` beside `LIST_HOLD` is the message's own. So a message that was held before its list, and
//! with the same note, inherits at once too. So does one that is released, and held again.

use rusqlite::Result;

use crate::model::message::Message;
use crate::model::reason::{Holds, markers};
use crate::store::inbox::rules::list_hold::{INHERITED, ListHold};
use crate::store::inbox::{By, Fact, Meta, Record, Turn, records, set_meta};

impl Turn<'_> {
    /// Keeps these messages' holds apart from the one that their list is about to get.
    pub(crate) fn keep_own_holds(&self, ids: &[i64]) -> Result<()> {
        self.hold(ids, INHERITED)
    }

    /// Keeps an operator's new hold apart from the list's, if the message had been released from that.
    pub(in crate::store::inbox) fn keep_repeated_hold(&self, id: i64) -> Result<()> {
        if let Some(record) = records(self, &[id])?.pop()
            && let Some(list) = ListHold::of(self, &record.message.dedup_key)?
            && list.is_among(&record.holds())
            && list.was_passed_by(self, &record.message)?
        {
            self.keep_own_holds(&[id])?;
        }
        Ok(())
    }

    /// Puts a list on hold. A list that is on hold already keeps its note, as its messages do.
    pub(crate) fn begin_list_hold(&self, list: &str, by: &By) -> Result<()> {
        if ListHold::of(self, list)?.is_some() {
            return Ok(());
        }

        let hold = ListHold {
            note: by.note.as_deref().unwrap_or(markers::NO_NOTE).to_owned(),
            since_ms: self.now_ms,
        };
        let json = serde_json::json!(hold).to_string();
        set_meta(self, Meta::ListHold.of(list), &json)?;
        self.audit(by, list, None, None)
    }

    /// The key stays, so that a restore can tell an ended hold from an unknown one.
    pub(crate) fn end_list_hold(&self, list: &str, by: &By) -> Result<()> {
        set_meta(self, Meta::ListHold.of(list), "")?;
        self.audit(by, list, None, None)
    }

    /// The holds that a message has for its own sake.
    pub(in crate::store::inbox) fn own_holds<'a>(&self, record: &'a Record) -> Result<Holds<'a>> {
        let list = ListHold::of(self, &record.message.dedup_key)?;
        Ok(ListHold::others(list.as_ref(), record.holds()))
    }

    /// Gives a new or changed message the hold of its list, if that has one.
    pub(in crate::store::inbox) fn inherit_list_hold(&self, id: i64, key: &str) -> Result<()> {
        if let Some(list) = ListHold::of(self, key)?
            && let Some(record) = records(self, &[id])?.pop()
            && !list.is_among(&record.holds())
        {
            self.hold(&[id], INHERITED)?;
        }
        Ok(())
    }

    /// Records that a person sends this message, although its list may be on hold.
    pub(in crate::store::inbox) fn pass_list_hold(
        &self,
        key: &str,
        message_id: &str,
    ) -> Result<()> {
        match ListHold::of(self, key)? {
            Some(list) => {
                self.establish(Fact::PassedListHold, message_id, &list.since_ms.to_string())
            }
            None => Ok(()),
        }
    }

    /// Holds a queued message whose list is on hold, unless a person has let it pass. Returns
    /// whether it did.
    pub(crate) fn hold_with_its_list(&self, id: i64, message: &Message) -> Result<bool> {
        let Some(list) = ListHold::of(self, &message.dedup_key)? else {
            return Ok(false);
        };
        if list.was_passed_by(self, message)? {
            return Ok(false);
        }

        self.hold(&[id], INHERITED)?;
        Ok(true)
    }
}
