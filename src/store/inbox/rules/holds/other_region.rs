//! Holds a message whose number was read as Korean, once `[agent] region` is another country. Korea
//! is the default, so that reading may never have been meant. Any other region was written by
//! somebody, and its messages keep their numbers (`record/rendered.rs`).
//!
//! Only the message and the current region decide, because an earlier release may have seen the
//! change, and a restore may bring the message back.

use rusqlite::Result;

use super::{Context, Subject};
use crate::ingest::render;
use crate::model::content;
use crate::model::reason::{Occasion, ReasonCode};
use crate::model::recipient::Region;
use crate::policy::route::MANUAL_KIND;
use crate::store::inbox::record::list_keys;
use crate::store::inbox::{Fact, Record, inspection};

/// A message gets this hold only once, and so does its lineage.
pub(super) fn due(
    context: Context<'_>,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Option<String>> {
    let region = context.region;
    if region == Region::KOREA || subject.message.recipient.starts_with('+') {
        return Ok(None);
    }

    let record = subject.record(context.inbox)?;
    let was_neutral = render::was_neutral(&record.message, record.message_type());
    // A copy's recipient no longer shows how its parent's was read.
    let is_korean_text =
        (was_neutral || occasion == Occasion::Resend) && stays_korean(&record, region);
    let destination = context
        .settings
        .and_then(|settings| settings.destination(record.message.destination.as_str()));
    let is_korean_record = !was_neutral
        && destination.is_some_and(|one| one.reads_numbers_late())
        && has_korean_phone(&record, region);

    // A restore can keep the hold, and lose the fact.
    let was_held = record.holds().has(ReasonCode::OtherRegion)
        || Fact::HeldForRegion.is_true_of(context.inbox, subject.id())?;
    if was_held || !(is_korean_text || is_korean_record) {
        return Ok(None);
    }

    Ok(Some(ReasonCode::OtherRegion.with(format_args!(
        "its number was read as Korean, but the region is now {region}. Release it to send it to Korea, or cancel it and \
         send a new message"
    ))))
}

/// Whether a neutral message is bound to Korea only by the region of its ingest.
fn stays_korean(record: &Record, current: Region) -> bool {
    let message = &record.message;
    // Lists and the page write that region into the payload themselves.
    let is_composed =
        message.dedup_key.starts_with(list_keys::PREFIX) || message.kind == MANUAL_KIND;

    record.former_region(current) == Some(Region::KOREA)
        && (is_composed || content::region(&message.payload).is_none())
}

/// Like [`stays_korean`], for a message whose number an HTTP template reads.
fn has_korean_phone(record: &Record, current: Region) -> bool {
    let message = &record.message;
    record.region_of_phone(current) == Some(Region::KOREA)
        && inspection::phone(&message.recipient, &message.payload, current) != record.phone
}
