//! Fetches the reports of one account: first they are stored, and only then confirmed at the vendor.

use std::collections::BTreeMap;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Arc, Mutex, PoisonError};

use crate::adapter::{Fetched, NoReports, ReportSource, Vendor};
use crate::dispatcher::ToDispatcher;
use crate::kill;
use crate::message::DestinationName;
use crate::policy::fingerprint;

/// Reports that are written in one turn.
const REPORTS_IN_A_TURN: usize = 50;

/// Shared by the workers of a destination.
pub struct Fetcher {
    destination: DestinationName,
}

impl Fetcher {
    /// Fetches nothing yet.
    pub fn new(destination: &str) -> Self {
        Self { destination: DestinationName::new(destination) }
    }

    /// Fetches what waits. True if there may be more.
    pub(super) fn fetch(&self, vendor: &dyn Vendor, dispatcher: &ToDispatcher) -> Result<bool, NoReports> {
        let Some(source) = vendor.report_source() else { return Ok(false) };
        Ok(self.fetch_page(source, dispatcher)?.more)
    }

    /// Fetches, stores and confirms one page.
    pub(crate) fn fetch_page(
        &self,
        source: &dyn ReportSource,
        dispatcher: &ToDispatcher,
    ) -> Result<Fetched, NoReports> {
        let account = reserve(source)?;
        let _one_at_a_time = account.lock().unwrap_or_else(PoisonError::into_inner);
        let fetched = source.fetch()?;
        for part in fetched.reports.chunks(REPORTS_IN_A_TURN) {
            let (destination, part) = (self.destination.clone(), part.to_vec());
            let taken = dispatcher
                .write(move |turn| turn.take_reports(&destination, &part))
                .map_err(|error| refused(format!("cannot store delivery reports: {error}")))?;
            taken.log(&self.destination);
        }
        let _ = kill::point("reports-before-confirm");
        if !fetched.receipts.is_empty() {
            source.confirm(&fetched.receipts)?;
        }
        Ok(fetched)
    }
}

/// Another agent on this machine would take reports that are ours. An abstract socket with the account's name keeps it
/// out; the system frees it when the process ends. Workers and `settle` share it.
fn reserve(source: &dyn ReportSource) -> Result<Arc<Mutex<UnixDatagram>>, NoReports> {
    static RESERVED: Mutex<BTreeMap<String, Arc<Mutex<UnixDatagram>>>> = Mutex::new(BTreeMap::new());
    let name = format!("onceward-reports-{}", fingerprint::of_parts("", "", &source.account()));
    let mut reserved = RESERVED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(socket) = reserved.get(&name) {
        return Ok(socket.clone());
    }
    let socket = SocketAddr::from_abstract_name(&name)
        .and_then(|address| UnixDatagram::bind_addr(&address))
        .map_err(|_| {
            refused(
                "another agent on this machine is fetching this account's reports. Stop it, or set reports = \"off\" for this agent".into(),
            )
        })?;
    Ok(reserved.entry(name).or_insert(Arc::new(Mutex::new(socket))).clone())
}

fn refused(reason: String) -> NoReports {
    NoReports { reason, wait: None }
}
