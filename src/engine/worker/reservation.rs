//! Gives this process the sole right to poll an account whose vendor returns each report only once.

use std::collections::BTreeMap;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Arc, Mutex, PoisonError};

use crate::adapters::NoReports;
use crate::model::fingerprint;
use crate::store::outbox::shared::ReportExchange;

/// The sockets that reserve an account for this process. Workers and `settle` hold the mutex while
/// they poll.
type Reservation = Arc<Mutex<Vec<UnixDatagram>>>;

/// Reserves the account by binding an abstract socket named after it, so that no other agent on
/// this machine takes our reports. The system frees the socket when the process ends. A second
/// socket is named after both the account and this agent's shared outboxes. If that name is taken,
/// its owner uses the same outboxes, so both agents may poll: they share their reports through
/// those outboxes.
pub(super) fn reserve(account: &str, exchange: &ReportExchange) -> Result<Reservation, NoReports> {
    static RESERVED: Mutex<BTreeMap<String, Reservation>> = Mutex::new(BTreeMap::new());

    let account = format!(
        "onceward-reports-{}",
        fingerprint::of_parts("", "", account)
    );
    let group = format!(
        "{account}-{}",
        fingerprint::of_parts("", "", exchange.group())
    );

    let reservation = RESERVED
        .lock()
        .unwrap_or_else(PoisonError::into_inner)
        .entry(account.clone())
        .or_default()
        .clone();

    let mut sockets = reservation.lock().unwrap_or_else(PoisonError::into_inner);
    if !sockets.is_empty() {
        return Ok(reservation.clone());
    }

    if let Some(group) = bind(&group) {
        let Some(account) = bind(&account) else {
            return Err(refused(TAKEN.into()));
        };
        *sockets = vec![group, account];
    } else if !exchange.is_available().map_err(refused)? {
        return Err(refused(TAKEN.into()));
    }
    Ok(reservation.clone())
}

const TAKEN: &str = "another agent on this machine is fetching this account's reports. Stop it, set reports = \"off\" for this agent, \
                     or give both the same [[source]] URLs so that they share the reports";

fn bind(name: &str) -> Option<UnixDatagram> {
    UnixDatagram::bind_addr(&SocketAddr::from_abstract_name(name).ok()?).ok()
}

fn refused(reason: String) -> NoReports {
    NoReports { reason, wait: None }
}
