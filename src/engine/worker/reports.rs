//! Polls a vendor account for its reports, its balance and its opt-out list. Each page is stored
//! before the agent advances its position in the vendor's list, or acknowledges the page to the
//! vendor.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::reservation::reserve;
use crate::adapters::NoReports;
use crate::adapters::contract::{Page, Queries};
use crate::base::{clock, kill};
use crate::config::{Capabilities, DestinationSettings, FollowUp};
use crate::engine::dispatcher::ToDispatcher;
use crate::model::message::DestinationName;
use crate::model::reports::VendorReport;
use crate::store::inbox::Turn;
use crate::store::outbox::shared::ReportExchange;

/// The most reports or opt-outs in one write, so that a large page does not delay sending.
const ITEMS_IN_A_TURN: usize = 50;

/// Runs the polls and lookups of one destination. All of the destination's workers share it.
pub struct Fetcher {
    destination: DestinationName,
    /// `None` in the simulation, which neither polls nor looks up.
    pub(super) queries: Option<Arc<dyn Queries>>,
    pub(super) capabilities: Capabilities,
    timers: Mutex<Timers>,
    exchange: Arc<ReportExchange>,
}

#[derive(Default)]
struct Timers {
    reports: Timer,
    balance: Timer,
    opt_outs: Timer,
}

/// When a poll is next due. `None` means at once.
#[derive(Default)]
struct Timer(Option<Instant>);

impl Timer {
    /// Runs `poll` if enabled and due. The timer stays due when `poll` fails or returns true (more
    /// to fetch).
    fn run(
        &mut self,
        every: Option<Duration>,
        poll: impl FnOnce() -> Result<bool, NoReports>,
    ) -> Result<bool, NoReports> {
        let now = clock::mono();
        let Some(every) = every else {
            return Ok(false);
        };
        if self.0.is_some_and(|due| now < due) {
            return Ok(false);
        }

        let more = poll()?;
        self.0 = if more { None } else { Some(now + every) };
        Ok(more)
    }
}

impl Fetcher {
    /// A fetcher without queries, which does nothing.
    pub fn new(destination: &str) -> Self {
        Self {
            destination: DestinationName::new(destination),
            queries: None,
            capabilities: Capabilities::default(),
            timers: Mutex::default(),
            exchange: Arc::default(),
        }
    }

    pub(crate) fn with_queries(
        settings: &DestinationSettings,
        queries: Arc<dyn Queries>,
        exchange: Arc<ReportExchange>,
    ) -> Self {
        Self {
            queries: Some(queries),
            capabilities: settings.capabilities(),
            exchange,
            ..Self::new(&settings.name)
        }
    }

    /// Fetches one page for each poll that is due. Returns true if there may be more to fetch.
    pub(super) fn fetch(
        &self,
        queries: &dyn Queries,
        dispatcher: &ToDispatcher,
    ) -> Result<bool, NoReports> {
        let can = &self.capabilities;
        let mut timers = self.timers.lock().unwrap_or_else(PoisonError::into_inner);

        // Every poll runs, even if an earlier one has failed.
        let interval = can.poll_reports_early().or(can.poll_reports);
        let reports = timers
            .reports
            .run(interval, || Ok(self.fetch_page(queries, dispatcher)?.more));
        let awaited = match can.follow_up {
            Some(rule) => self.follow_up(queries, rule, dispatcher),
            None => Ok(false),
        };
        let opt_outs = timers.opt_outs.run(can.poll_opt_outs, || {
            self.fetch_opt_outs(queries, dispatcher)
        });
        let balance = timers.balance.run(can.poll_balance(), || {
            self.fetch_balance(queries, dispatcher)?;
            Ok(false)
        });

        let has_more = [reports?, awaited?, opt_outs?, balance?];
        Ok(has_more.contains(&true))
    }

    /// Fetches, stores and confirms one page of reports.
    pub(crate) fn fetch_page(
        &self,
        queries: &dyn Queries,
        dispatcher: &ToDispatcher,
    ) -> Result<Page<VendorReport>, NoReports> {
        let account = match queries.polled_account() {
            Some(account) => Some(reserve(&account, &self.exchange)?),
            None => None,
        };
        let _one_at_a_time = account.as_ref().map(|account| account.lock());

        let cursors = self.write(dispatcher, |turn, name| turn.cursors(name))?;
        let cursor = cursors.report_cursor;
        let page = queries.poll_reports(cursor.as_deref(), clock::wall_ms())?;

        if self.capabilities.polling_consumes {
            self.store_for_all_agents(&page.items, dispatcher)?;
        } else {
            self.store(&page.items, dispatcher)?;
        }

        let _ = kill::point("reports-before-confirm");
        if page.cursor != cursor {
            let cursor = page.cursor.clone();
            self.write(dispatcher, move |turn, name| {
                turn.store_report_cursor(name, cursor.as_deref())
            })?;
        }
        if !page.receipts.is_empty() {
            queries.confirm_reports(&page.receipts)?;
        }
        Ok(page)
    }

    /// Asks for the results of accepted messages by their ids. Returns true if more may be due.
    fn follow_up(
        &self,
        queries: &dyn Queries,
        rule: FollowUp,
        dispatcher: &ToDispatcher,
    ) -> Result<bool, NoReports> {
        let awaited = self.write(dispatcher, move |turn, name| turn.take_awaited(name, rule))?;
        if awaited.is_empty() {
            return Ok(false);
        }

        self.store(&queries.reports_for(&awaited)?, dispatcher)?;
        Ok(awaited.len() == rule.batch as usize)
    }

    /// Fetches one page of opt-outs. A vendor error is stored instead of returned, so that it does
    /// not delay the next poll for reports.
    fn fetch_opt_outs(
        &self,
        queries: &dyn Queries,
        dispatcher: &ToDispatcher,
    ) -> Result<bool, NoReports> {
        let cursors = self.write(dispatcher, |turn, name| turn.cursors(name))?;
        let cursor = cursors.opt_out_cursor;
        let page = match queries.poll_opt_outs(cursor.as_deref(), clock::wall_ms()) {
            Ok(page) => page,
            Err(error) => {
                self.write(dispatcher, move |turn, name| {
                    turn.store_opt_out_error(name, &error.reason)
                })?;
                return Ok(false);
            }
        };

        for part in page.items.chunks(ITEMS_IN_A_TURN) {
            let part = part.to_vec();
            let region = dispatcher.opt_outs.region;
            self.write(dispatcher, move |turn, name| {
                turn.take_vendor_opt_outs(name, &part, region)
            })?;
        }

        self.write(dispatcher, move |turn, name| {
            turn.store_opt_out_cursor(name, page.cursor.as_deref())
        })?;
        Ok(page.more)
    }

    fn fetch_balance(
        &self,
        queries: &dyn Queries,
        dispatcher: &ToDispatcher,
    ) -> Result<(), NoReports> {
        let result = queries.balance();
        self.write(dispatcher, move |turn, name| match &result {
            Ok(balance) => {
                let finite = balance.as_ref().filter(|one| one.amount.is_finite());
                turn.store_balance(name, finite)
            }
            Err(error) => turn.store_balance_error(name, &error.reason),
        })
    }

    /// Stores reports that the vendor returns only once, and passes them on to the other agents.
    fn store_for_all_agents(
        &self,
        reports: &[VendorReport],
        dispatcher: &ToDispatcher,
    ) -> Result<(), NoReports> {
        for part in reports.chunks(ITEMS_IN_A_TURN) {
            let stored = self.write(dispatcher, self.exchange.storing(part.to_vec()))?;
            let passed_on = self.exchange.pass_on(stored);
            let taken = passed_on.map_err(|reason| NoReports { reason, wait: None })?;
            taken.log(&self.destination);
        }
        Ok(())
    }

    pub(super) fn store(
        &self,
        reports: &[VendorReport],
        dispatcher: &ToDispatcher,
    ) -> Result<(), NoReports> {
        for part in reports.chunks(ITEMS_IN_A_TURN) {
            let part = part.to_vec();
            let taken = self.write(dispatcher, move |turn, name| {
                turn.take_vendor_reports(name, &part)
            })?;
            taken.log(&self.destination);
        }
        Ok(())
    }

    /// Runs `work` in a turn, with this destination's name.
    pub(super) fn write<T: Send + 'static>(
        &self,
        dispatcher: &ToDispatcher,
        work: impl Fn(&Turn<'_>, &DestinationName) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, NoReports> {
        let name = self.destination.clone();
        let result = dispatcher.write(move |turn| work(turn, &name));
        result.map_err(|error| NoReports {
            reason: format!("cannot write to inbox.db: {error}"),
            wait: None,
        })
    }
}

#[cfg(test)]
mod tests;
