//! Holds a message whose number was read as Korean, once `[agent] region` is another country. Korea
//! is the default, so that reading may never have been meant. Any other region was written by
//! somebody, and its messages keep their numbers (`rendered.rs`).
//!
//! Only the message and the current region decide, because an earlier release may have seen the
//! change, and a restore may bring the message back.

use rusqlite::{Connection, Result};

use crate::config::Settings;
use crate::ingest::render;
use crate::model::content;
use crate::model::lifecycle::Status;
use crate::model::message::{Message, MessageId};
use crate::model::reason::ReasonCode;
use crate::model::recipient::Region;
use crate::policy::route::MANUAL_KIND;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Fact, Record, Turn, inspection, named, records};

impl Record {
    /// Whether its claim will hold the message.
    pub(crate) fn awaits_hold_for_region(
        &self,
        inbox: &Connection,
        settings: &Settings,
    ) -> Result<bool> {
        let region = settings.agent.region;
        if region == Region::KOREA || self.outgoing().recipient.starts_with('+') {
            return Ok(false);
        }

        let is_korean = if render::was_neutral(&self.message, self.message_type()) {
            self.stays_korean(region)
        } else {
            let destination = settings.destination(self.message.destination.as_str());
            destination.is_some_and(|one| one.reads_numbers_late()) && self.has_korean_phone(region)
        };
        Ok(
            is_korean
                && !Fact::HeldForRegion.is_true_of(inbox, self.message.message_id.as_str())?,
        )
    }

    /// Whether a neutral message is bound to Korea only by the region of its ingest.
    fn stays_korean(&self, current: Region) -> bool {
        let message = &self.message;
        // Lists and the page write that region into the payload themselves.
        let is_composed =
            message.dedup_key.starts_with(list_keys::PREFIX) || message.kind == MANUAL_KIND;

        self.former_region(current) == Some(Region::KOREA)
            && (is_composed || content::region(&message.payload).is_none())
    }

    /// Like [`Self::stays_korean`], for a message whose number an HTTP template reads.
    fn has_korean_phone(&self, current: Region) -> bool {
        let message = &self.message;
        self.region_of_phone(current) == Some(Region::KOREA)
            && inspection::phone(&message.recipient, &message.payload, current) != self.phone
    }
}

fn reason(region: Region) -> String {
    ReasonCode::OtherRegion.with(format_args!(
        "its number was read as Korean, but the region is now {region}. Release it to send it to Korea, or cancel it and \
         send a new message"
    ))
}

/// The hold that a copy of this finished message would get.
pub(super) fn of_copy(
    inbox: &Connection,
    parent: &Record,
    region: Region,
) -> Result<Option<String>> {
    let is_held = parent.stays_korean(region)
        && !Fact::HeldForRegion.is_true_of(inbox, parent.message.message_id.as_str())?;
    Ok(is_held.then(|| reason(region)))
}

impl Turn<'_> {
    /// Holds a queued message, unless it was held for this before. Returns whether it did.
    pub(crate) fn hold_if_read_as_korean(
        &self,
        row: i64,
        message: &Message,
        settings: &Settings,
    ) -> Result<bool> {
        if self.region == Region::KOREA || message.recipient.starts_with('+') {
            return Ok(false);
        }
        let Some(record) = records(self, &[row])?.pop() else {
            return Ok(false);
        };

        if !record.awaits_hold_for_region(self, settings)? {
            return Ok(false);
        }

        self.hold_for_region(&[record.id], &record.message.message_id)?;
        Ok(true)
    }

    /// Holds a new copy, whose recipient no longer shows how its parent's was read. The copy of a
    /// message that was released from this hold is not held.
    pub(super) fn hold_copy_if_read_as_korean(
        &self,
        parent: &Record,
        copy: &MessageId,
    ) -> Result<()> {
        if matches!(parent.status, Status::Sent | Status::Failed)
            && Fact::HeldForRegion.is_true_of(self, parent.message.message_id.as_str())?
        {
            self.establish(Fact::HeldForRegion, copy.as_str(), "")?;
        } else if parent.stays_korean(self.region) {
            self.hold_for_region(&named(self, copy.as_str(), Some(&parent.source))?, copy)?;
        }
        Ok(())
    }

    fn hold_for_region(&self, rows: &[i64], id: &MessageId) -> Result<()> {
        self.hold(rows, &reason(self.region))?;
        self.establish(Fact::HeldForRegion, id.as_str(), "")
    }
}
