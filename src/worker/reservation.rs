//! Gives this process the sole right to poll an account whose reports go to whoever asks first.

use std::collections::BTreeMap;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::sync::{Arc, Mutex, PoisonError};

use crate::adapter::{NoReports, ReportSource};
use crate::policy::fingerprint;

/// Another agent on this machine would take reports that are ours. An abstract socket with the account's name keeps it
/// out; the system frees it when the process ends. Workers and `settle` share it.
pub(super) fn reserve(source: &dyn ReportSource) -> Result<Arc<Mutex<UnixDatagram>>, NoReports> {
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
