//! Looks up a host's addresses.
//!
//! Every connection asks the system's resolver, because a database's failover may change the
//! answer. Only a call in a hurry takes the last answer if the new one is slow. Otherwise a dead
//! first name server would delay each refresh of the page by five seconds.

use std::collections::BTreeMap;
use std::net::{IpAddr, ToSocketAddrs};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use crate::settings::postgres_url::Host;

/// How long a call in a hurry waits for a new answer, if it has an earlier one.
const STALE_WAIT: Duration = Duration::from_millis(250);

/// The addresses to try for a host. A Unix socket has the single address `None`.
type Peers = Vec<Option<IpAddr>>;

pub(super) async fn resolve(host: &Host, is_hurried: bool) -> Result<Peers, String> {
    if host.address.is_some() || host.name.starts_with('/') {
        return Ok(vec![host.address]);
    }
    if let Ok(address) = host.name.parse() {
        return Ok(vec![Some(address)]);
    }

    let last = last_answers().get(&host.name).cloned();
    let name = host.name.clone();
    let lookup = tokio::task::spawn_blocking(move || look_up(name));

    let finished = match last {
        Some(last) if is_hurried => match tokio::time::timeout(STALE_WAIT, lookup).await {
            Ok(finished) => finished,
            Err(_) => return Ok(last),
        },
        _ => lookup.await,
    };
    finished.map_err(|error| error.to_string())?
}

/// Also stores an answer for which nobody waits any more.
fn look_up(name: String) -> Result<Peers, String> {
    let found = (name.as_str(), 0).to_socket_addrs();
    let found = found.map_err(|error| format!("error connecting to server: {error}"))?;

    let peers = Peers::from_iter(found.map(|address| Some(address.ip())));
    last_answers().insert(name, peers.clone());
    Ok(peers)
}

fn last_answers() -> MutexGuard<'static, BTreeMap<String, Peers>> {
    static BY_NAME: Mutex<BTreeMap<String, Peers>> = Mutex::new(BTreeMap::new());
    BY_NAME.lock().unwrap_or_else(PoisonError::into_inner)
}
