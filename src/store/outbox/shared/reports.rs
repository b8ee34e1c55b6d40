//! Passes delivery reports to the other agents, before the vendor is told that they have arrived.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::report_log::LogEntry;
use super::{ReportLog, SharedStore, connect};
use crate::base::clock;
use crate::config::Settings;
use crate::model::message::DestinationName;
use crate::model::reports::VendorReport;
use crate::store::db::DbError;
use crate::store::inbox::shared::report_exchange::{self, SharedReport};
use crate::store::inbox::{ReportsTaken, Turn};

/// The timeout of each database call. It is short, because the vendor's webhook request stays open
/// meanwhile.
const TIMEOUT: Duration = Duration::from_secs(4);

/// The report logs of all shared outboxes. If no outbox is shared, no report is passed on.
#[derive(Default)]
pub(crate) struct ReportExchange {
    logs: Vec<Mutex<Log>>,
    /// Identifies the set of shared databases. Agents that use the same databases have the same
    /// value.
    group: String,
}

struct Log {
    store: Box<dyn SharedStore>,
    /// The time and text of the last error. Callers that were waiting for the lock then return it,
    /// instead of each timing out.
    failure: Option<(Instant, String)>,
}

/// Reports that are in the inbox, and still have to be passed to [`ReportExchange::pass_on`].
pub(crate) struct Stored {
    taken: ReportsTaken,
    /// The reports about other agents' messages.
    foreign: Vec<SharedReport>,
}

impl ReportExchange {
    pub(crate) fn new(settings: &Settings) -> Result<Self, DbError> {
        let mut exchange = Self::default();
        for source in &settings.sources {
            let store = connect(source)?
                .with_patience(TIMEOUT)
                .in_region(settings.agent.region);
            exchange.logs.push(Mutex::new(Log {
                store,
                failure: None,
            }));

            let without_options = source.url.split('?').next();
            let without_login = without_options.and_then(|url| url.rsplit('@').next());
            exchange.group += without_login.unwrap_or_default();
        }
        Ok(exchange)
    }

    pub(crate) fn group(&self) -> &str {
        &self.group
    }

    /// Whether any shared outbox has a report log.
    pub(crate) fn is_available(&self) -> Result<bool, String> {
        Ok(!self.with_each(|_, _| Ok(()))?.is_empty())
    }

    /// Returns a closure for the dispatcher that stores these reports in the inbox.
    pub(crate) fn storing(
        &self,
        reports: Vec<VendorReport>,
    ) -> impl Fn(&Turn<'_>, &DestinationName) -> rusqlite::Result<Stored> + Send + use<> {
        let is_shared = !self.logs.is_empty();
        move |turn, destination| {
            let taken = turn.take_vendor_reports(destination, &reports)?;
            let foreign = if is_shared {
                report_exchange::foreign(turn, destination, &reports)?
            } else {
                Vec::new()
            };
            Ok(Stored { taken, foreign })
        }
    }

    /// Appends the reports about other agents' messages to the shared logs.
    pub(crate) fn pass_on(
        &self,
        Stored { mut taken, foreign }: Stored,
    ) -> Result<ReportsTaken, String> {
        if foreign.is_empty() {
            return Ok(taken);
        }

        let entries: Vec<LogEntry> = foreign.into_iter().map(LogEntry::Report).collect();
        let appended = self
            .with_each(|store, _| store.append_to_report_log(&entries))
            .map_err(|why| format!("cannot pass delivery reports to the other agents: {why}"))?;

        if !appended.is_empty() {
            // Another agent may have the messages, so unmatched reports need no warning.
            taken.strange = 0;
        }
        Ok(taken)
    }

    /// Every report that an agent has received about these message ids or vendor ids.
    pub(crate) fn about(&self, ids: &[&str]) -> Result<Vec<SharedReport>, String> {
        let found = self.with_each(|store, log| {
            if !log.is_complete {
                return Ok(None);
            }
            store.reports_about(ids).map(Some)
        })?;

        let found: Option<Vec<_>> = found.into_iter().collect();
        let found = found.ok_or("the agents are still reconciling after a database failover")?;
        Ok(found.concat())
    }

    /// Runs `call` on each outbox that has a report log, and collects the results. An unmigrated
    /// outbox has none.
    fn with_each<T>(
        &self,
        call: impl Fn(&mut dyn SharedStore, ReportLog) -> Result<T, DbError>,
    ) -> Result<Vec<T>, String> {
        let began = clock::mono();
        let mut results = Vec::new();

        for log in &self.logs {
            let Log { store, failure } = &mut *log.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some((failed_at, why)) = failure
                && *failed_at > began
            {
                return Err(why.clone());
            }

            // Try twice, because the server may have closed an idle connection.
            let state = store.report_log().or_else(|_| store.report_log());
            let result =
                state.and_then(|state| state.map(|state| call(store.as_mut(), state)).transpose());
            match result {
                Ok(value) => results.extend(value),
                Err(error) => {
                    let (_, why) = failure.insert((clock::mono(), error.to_string()));
                    return Err(why.clone());
                }
            }
        }

        Ok(results)
    }
}
