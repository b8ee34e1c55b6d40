//! Polls and lookups through a caller's own [`Vendor`].
//!
//! Such a caller may alternate `Dispatcher::turn` and `Worker::work` on one thread. So these jobs
//! do not wait for the dispatcher, except to store fetched reports, which must be on disk before
//! the vendor forgets them.

use super::Fetcher;
use super::reservation::reserve;
use crate::adapters::{NoReports, Vendor};
use crate::engine::dispatcher::ToDispatcher;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reports::LookedUp;
use crate::store::db::DbError;
use crate::store::inbox;

/// Fetches, stores and confirms one page of reports. Returns true if there may be more.
pub(super) fn fetch(
    vendor: &dyn Vendor,
    fetcher: &Fetcher,
    dispatcher: &ToDispatcher,
) -> Result<bool, NoReports> {
    let Some(source) = vendor.report_source() else {
        return Ok(false);
    };

    let account = reserve(source, &fetcher.exchange)?;
    let _one_at_a_time = account.lock();

    let fetched = source.fetch()?;
    let reports = Vec::from_iter(fetched.reports.into_iter().map(Into::into));
    fetcher.store(&reports, dispatcher)?;

    if !fetched.receipts.is_empty() {
        source.confirm(&fetched.receipts)?;
    }
    Ok(fetched.more)
}

/// Looks up the message by its id and, if that does not settle it, by the ids of its originals and
/// copies.
pub(super) fn look_up(
    vendor: &dyn Vendor,
    id: i64,
    message_id: &MessageId,
    dispatcher: &ToDispatcher,
) -> Result<Option<LookedUp>, DbError> {
    let answer = vendor.look_up(message_id);

    let is_unsettled = answer
        .as_ref()
        .is_none_or(|found| found.status == Status::Pending);
    if is_unsettled {
        // Only a message in doubt has such ids. No lookup requeues it, so its answer need not wait
        // for these writes.
        for related in dispatcher.read(|reader| inbox::related_ids(reader, id))? {
            if let Some(verdict) = vendor.look_up(&related) {
                dispatcher
                    .write_later(move |turn| turn.keep_lookup_verdict(id, &related, &verdict));
            }
        }
    }
    Ok(answer)
}
