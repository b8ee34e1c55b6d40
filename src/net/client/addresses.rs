//! Connects to one of a host's addresses, and remembers those whose TLS handshake has failed.
//!
//! An address may accept connections and never complete a handshake, as on a broken IPv6 route.
//! ureq would choose it every time. Here it goes to the end of the list. Among the others, those of
//! the other IP version come first.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use ureq::unversioned::transport::{
    ConnectionDetails, Connector, NextTimeout, TcpConnector, Transport,
};
use ureq::{Error, Timeout};

use super::guard;
use super::tls::{HandshakeFailed, Tls};

/// The most failed addresses to remember. A host has at most as many.
const FAILED_MAX: usize = 16;

/// The connector for TCP and TLS. Clones share what they have learnt.
#[derive(Clone, Debug)]
pub(super) struct Dialler {
    pub(super) tls: Tls,
    /// The addresses whose handshake has failed, the most recent last.
    failed: Arc<Mutex<Vec<SocketAddr>>>,
}

impl Dialler {
    pub(super) fn new(tls: Tls) -> Self {
        Self {
            tls,
            failed: Arc::default(),
        }
    }

    fn failed(&self) -> MutexGuard<'_, Vec<SocketAddr>> {
        self.failed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The addresses in the order in which to try them. Otherwise, the resolver's order stays.
    fn by_preference(&self, addresses: &[SocketAddr]) -> Vec<SocketAddr> {
        let failed = self.failed();
        let suspect_family = failed.last().map(SocketAddr::is_ipv6);

        let mut addresses = addresses.to_vec();
        addresses.sort_by_key(|address| {
            let failure = failed.iter().position(|one| one == address);
            (failure, Some(address.is_ipv6()) == suspect_family)
        });
        addresses
    }

    /// Records a failed handshake. Returns whether one of `all` has not failed yet.
    fn note_failure(&self, address: SocketAddr, all: &[SocketAddr]) -> bool {
        let mut failed = self.failed();
        failed.retain(|one| *one != address);
        if failed.len() == FAILED_MAX {
            failed.remove(0);
        }
        failed.push(address);

        all.iter().any(|one| !failed.contains(one))
    }

    /// Connects to the first address that accepts. Each may take two thirds of the time that is
    /// left, and the last one all of it.
    fn open(&self, details: &ConnectionDetails) -> Result<(SocketAddr, Box<dyn Transport>), Error> {
        let addresses = self.by_preference(&details.addrs);
        let deadline = Instant::now() + *details.timeout.after;

        let mut last_error = Error::HostNotFound;
        for (index, address) in addresses.iter().enumerate() {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(Error::Timeout(Timeout::Connect));
            }
            let is_last = index + 1 == addresses.len();
            let share = if is_last { left } else { left * 2 / 3 };

            let timeout = NextTimeout {
                after: share.into(),
                ..details.timeout
            };
            let mut one = guard::with_timeout(details, timeout);
            one.addrs = details.resolver.empty();
            one.addrs.push(*address);

            match TcpConnector::default().connect(&one, None::<()>) {
                Ok(Some(transport)) => return Ok((*address, transport.boxed())),
                Ok(None) => {}
                Err(error) => last_error = error,
            }
        }
        Err(last_error)
    }
}

impl<In: Transport> Connector<In> for Dialler {
    type Out = Box<dyn Transport>;

    fn connect(
        &self,
        details: &ConnectionDetails,
        tunnel: Option<In>,
    ) -> Result<Option<Self::Out>, Error> {
        // A proxy chooses the address itself.
        if let Some(tunnel) = tunnel {
            return self.tls.secure(details, tunnel.boxed()).map(Some);
        }

        let (address, transport) = self.open(details)?;
        let mut secured = self.tls.secure(details, transport);

        if let Err(Error::Other(why)) = &mut secured
            && let Some(failure) = why.downcast_mut::<HandshakeFailed>()
        {
            failure.has_untried_address = self.note_failure(address, &details.addrs);
        }
        secured.map(Some)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_address_goes_last_and_the_other_ip_version_first() {
        let all = ["[::1]:1", "[::1]:2", "127.0.0.1:3", "127.0.0.1:4"]
            .map(|address| address.parse::<SocketAddr>().unwrap());
        let dialler = Dialler::new(Tls::new(None, None).unwrap());
        let ports = || Vec::from_iter(dialler.by_preference(&all).iter().map(SocketAddr::port));
        assert_eq!(ports(), [1, 2, 3, 4]);

        for (failing, has_untried, order) in [
            (0, true, [3, 4, 2, 1]),
            (2, true, [2, 4, 1, 3]),
            (1, true, [4, 1, 3, 2]),
            (3, false, [1, 3, 2, 4]),
            (0, false, [3, 2, 4, 1]),
        ] {
            assert_eq!(dialler.note_failure(all[failing], &all), has_untried);
            assert_eq!(ports(), order);
        }
    }
}
