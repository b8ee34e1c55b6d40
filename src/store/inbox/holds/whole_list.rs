//! Begins and ends the hold of a whole list. `rules/holds/whole_list.rs` explains it.

use rusqlite::Result;

use crate::model::reason::{Holds, markers};
use crate::store::inbox::meta_keys::set_meta_json;
use crate::store::inbox::rules::holds::whole_list::{INHERITED, ListHold};
use crate::store::inbox::{By, Fact, Meta, Record, Turn, set_meta};

impl Turn<'_> {
    /// Keeps these messages' holds apart from the one that their list is about to get.
    pub(crate) fn keep_own_holds(&self, ids: &[i64]) -> Result<()> {
        self.hold(ids, INHERITED)
    }

    /// Keeps an operator's new hold apart from the list's, if the message had been released from that.
    pub(crate) fn keep_repeated_hold(&self, record: &Record, holds: &Holds<'_>) -> Result<()> {
        if let Some(list) = ListHold::of(self, &record.message.dedup_key)?
            && list.is_among(holds)
            && list.was_passed_by(self, &record.message)?
        {
            self.keep_own_holds(&[record.id])?;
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
        set_meta_json(self, Meta::ListHold.of(list), &hold)?;
        self.audit(by, list, None, None)
    }

    /// Ends the passes of a list that is on hold. A released message that is in flight could otherwise
    /// go with its retry.
    pub(crate) fn renew_list_hold(&self, list: &str) -> Result<()> {
        let Some(mut hold) = ListHold::of(self, list)? else {
            return Ok(());
        };
        hold.since_ms = self.now_ms.max(hold.since_ms + 1);
        set_meta_json(self, Meta::ListHold.of(list), &hold)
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
}
