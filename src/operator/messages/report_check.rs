//! Before a person sends a message that may have been sent already: a "delivered" report for it may still be waiting at the vendor.

use std::cell::RefCell;
use std::collections::HashMap;

use crate::adapter;
use crate::inbox::{self, Record};
use crate::lifecycle::Status;
use crate::operator::{Operator, Refusal};
use crate::worker::Fetcher;

/// A vendor that never stops offering more must not keep the command running forever.
const PAGES_MAX: u32 = 200;

/// Fetches the reports of each account at most once per command.
pub(super) struct ReportCheck<'a> {
    operator: &'a Operator,
    fetched: RefCell<HashMap<String, Result<(), String>>>,
}

impl<'a> ReportCheck<'a> {
    pub(super) fn new(operator: &'a Operator) -> Self {
        Self { operator, fetched: RefCell::default() }
    }

    /// Fails if a report settles the message, or if reports cannot be fetched.
    pub(super) fn allows_resend(&self, record: &Record) -> Result<(), String> {
        let settings = &self.operator.settings;
        let destination = settings.destination(record.message.destination.as_str());
        // A destination that is no longer in the settings may have been renamed to any of the others.
        let pollers = settings.destinations.iter().filter(|one| one.polls_for(destination.unwrap_or(one)));
        for name in pollers.map(|poller| &poller.name) {
            let fetch = || {
                self.fetch_all(name).map_err(|why| format!(
                "a delivery report for it may be waiting at {name}, and reports cannot be fetched: {why}. Try again later, or set \
                 reports = \"off\" if this account has none"
            ))
            };
            self.fetched.borrow_mut().entry(name.clone()).or_insert_with(fetch).clone()?;
        }
        let reader = self.operator.read().map_err(|refusal| refusal.text)?;
        let has_report = !inbox::reports(&reader, &record.message.message_id)
            .map_err(|error| error.to_string())?
            .is_empty();
        match inbox::records(&reader, &[record.id]).map_err(|error| error.to_string())?.pop() {
            Some(Record { status, delivery: Some(delivery), .. }) if status != record.status => Err(format!(
                "the vendor has just reported it as {}, so it is now {status}",
                delivery.to_lowercase()
            )),
            _ if has_report && record.status == Status::Error => Err(
                "the vendor has sent a report about it, so the vendor did receive it. See `onceward show`"
                    .into(),
            ),
            _ => Ok(()),
        }
    }

    fn fetch_all(&self, name: &str) -> Result<(), Refusal> {
        let settings = self.operator.settings_with_secrets()?;
        let destination = settings.destination(name).ok_or_else(|| self.operator.no_destination(name))?;
        let (vendor, fetcher) =
            (adapter::build(destination).map_err(Refusal::unavailable)?, Fetcher::new(name));
        let Some(source) = vendor.report_source() else { return Ok(()) };
        for _ in 0..PAGES_MAX {
            let page = fetcher
                .fetch_page(source, self.operator.running()?)
                .map_err(|refused| Refusal::unavailable(refused.reason))?;
            // A short page does not prove that it was the last one.
            if page.receipts.is_empty() && !page.more {
                return Ok(());
            }
        }
        Err(Refusal::try_again("too many reports are pending"))
    }
}
