//! A caching DNS resolver with a timeout and at most one thread per name. ureq's own resolver
//! starts a thread per call, and leaks it for as long as the system's resolver blocks.
//!
//! A call uses fresh cached addresses at once. Otherwise it starts a lookup thread, unless one is
//! running for that name, and waits for it until the call's deadline. With stale addresses it waits
//! only briefly, and falls back to them. A lookup that outlasts its callers still fills the cache.

use std::collections::HashMap;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use ureq::Error;
use ureq::config::Config;
use ureq::http::Uri;
use ureq::unversioned::resolver::{DefaultResolver, ResolvedSocketAddrs, Resolver};
use ureq::unversioned::transport::NextTimeout;

/// How long cached addresses are used without a new lookup.
const FRESH: Duration = Duration::from_secs(60);
/// How long stale addresses are used if a new lookup fails or is slow. A wrong address only
/// costs a failed connect, which is certainly not sent, while a dead name server would stop every
/// message.
const USABLE: Duration = Duration::from_secs(3600);
/// How long a call with stale addresses waits for a new lookup.
const STALE_WAIT: Duration = Duration::from_millis(250);
/// The longest wait for a lookup, whatever the call's timeout is.
const WAIT_MAX: Duration = Duration::from_secs(30);
/// The capacity of ureq's `ResolvedSocketAddrs`.
const ADDRESSES_MAX: usize = 16;
const STACK_BYTES: usize = 256 * 1024;

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(super) struct LookupFailed(String);

/// Resolves `host:port`. Tests replace it.
type Lookup = fn(&str) -> std::io::Result<Vec<SocketAddr>>;

/// The resolver. Clones share one cache, which has one entry per destination and so needs no
/// eviction.
#[derive(Clone, Debug)]
pub(super) struct CachedResolver {
    /// The cache by `host:port`, and the signal that a lookup has finished.
    shared: Arc<(Mutex<HashMap<String, CacheEntry>>, Condvar)>,
    lookup: Lookup,
}

impl Default for CachedResolver {
    fn default() -> Self {
        Self::with_lookup(|name| Ok(name.to_socket_addrs()?.collect()))
    }
}

#[derive(Debug, Default)]
struct CacheEntry {
    addresses: Vec<SocketAddr>,
    resolved_at: Option<Instant>,
    resolving: bool,
    /// The number of finished lookups, by which a waiter detects that one has finished since it
    /// began to wait.
    lookups_done: u64,
    last_error: Option<String>,
}

impl CacheEntry {
    fn younger_than(&self, age: Duration) -> Option<&[SocketAddr]> {
        if self.resolved_at?.elapsed() < age {
            Some(&self.addresses)
        } else {
            None
        }
    }
}

impl CachedResolver {
    fn with_lookup(lookup: Lookup) -> Self {
        Self {
            shared: Arc::default(),
            lookup,
        }
    }

    fn names(&self) -> MutexGuard<'_, HashMap<String, CacheEntry>> {
        // Every change under this lock is a plain assignment, so a poisoned map is still valid.
        self.shared.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Resolves `host:port`. Returns `None` if the deadline passes first.
    pub(super) fn addresses(
        &self,
        name: &str,
        mut deadline: Instant,
    ) -> Option<Result<Vec<SocketAddr>, String>> {
        if let Ok(address) = name.parse() {
            return Some(Ok(vec![address]));
        }

        let mut names = self.names();
        let entry = names.entry(name.to_owned()).or_default();
        if let Some(addresses) = entry.younger_than(FRESH) {
            return Some(Ok(addresses.to_vec()));
        }

        let done_before = entry.lookups_done;
        if entry.younger_than(USABLE).is_some() {
            deadline = deadline.min(Instant::now() + STALE_WAIT);
        }
        if !entry.resolving {
            if let Err(error) = self.start_lookup(name) {
                return Some(Err(format!("cannot start a resolver thread ({error})")));
            }
            entry.resolving = true;
        }

        let (_, lookup_finished) = &*self.shared;
        let left = deadline.saturating_duration_since(Instant::now());
        let (names, _) = lookup_finished
            .wait_timeout_while(names, left, |names| names[name].lookups_done == done_before)
            .unwrap_or_else(PoisonError::into_inner);

        let entry = &names[name];
        if let Some(addresses) = entry.younger_than(USABLE) {
            return Some(Ok(addresses.to_vec()));
        }
        if entry.lookups_done == done_before {
            return None;
        }
        let error = entry.last_error.as_deref().unwrap_or("no address");
        Some(Err(error.to_owned()))
    }

    /// Starts a thread that looks the name up, stores the result and wakes the waiters.
    fn start_lookup(&self, name: &str) -> std::io::Result<()> {
        let resolver = self.clone();
        let name = name.to_owned();

        std::thread::Builder::new()
            .name("lookup".to_owned())
            .stack_size(STACK_BYTES)
            .spawn(move || {
                let found = (resolver.lookup)(&name);

                let mut names = resolver.names();
                let entry = names.entry(name).or_default();
                entry.resolving = false;
                entry.lookups_done += 1;
                match found {
                    Ok(addresses) if !addresses.is_empty() => {
                        entry.addresses = addresses;
                        entry.resolved_at = Some(Instant::now());
                        entry.last_error = None;
                    }
                    Ok(_) => entry.last_error = Some("no address".to_owned()),
                    Err(error) => entry.last_error = Some(without_prefix(&error.to_string())),
                }

                resolver.shared.1.notify_all();
            })
            .map(drop)
    }
}

/// Removes the standard library's prefix, because our own text already says that the lookup failed.
fn without_prefix(text: &str) -> String {
    text.strip_prefix("failed to lookup address information: ")
        .unwrap_or(text)
        .to_owned()
}

impl Resolver for CachedResolver {
    fn resolve(
        &self,
        uri: &Uri,
        config: &Config,
        timeout: NextTimeout,
    ) -> Result<ResolvedSocketAddrs, Error> {
        let name = uri
            .scheme()
            .zip(uri.authority())
            .and_then(|(scheme, authority)| DefaultResolver::host_and_port(scheme, authority))
            .ok_or_else(|| Error::BadUri(String::new()))?;
        let wait = (*timeout.after).min(WAIT_MAX);

        let found = match self.addresses(&name, Instant::now() + wait) {
            Some(Ok(found)) => found,
            Some(Err(why)) => return Err(Error::Other(Box::new(LookupFailed(why)))),
            None => return Err(Error::Timeout(ureq::Timeout::Resolve)),
        };
        super::guard::end_lookup();

        let family = config.ip_family();
        let wanted = family.keep_wanted(found.into_iter());
        let mut answer = self.empty();
        for address in wanted.take(ADDRESSES_MAX) {
            answer.push(address);
        }

        if answer.is_empty() {
            Err(Error::HostNotFound)
        } else {
            Ok(answer)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;

    fn in_ms(ms: u64) -> Instant {
        Instant::now() + Duration::from_millis(ms)
    }

    #[test]
    fn an_address_needs_no_lookup() {
        let resolver = CachedResolver::with_lookup(|_| panic!("looked up an address"));
        assert_eq!(
            resolver.addresses("127.0.0.1:80", in_ms(0)),
            Some(Ok(vec!["127.0.0.1:80".parse().unwrap()]))
        );
        assert_eq!(
            resolver.addresses("[::1]:80", in_ms(0)),
            Some(Ok(vec!["[::1]:80".parse().unwrap()]))
        );
    }

    #[test]
    fn a_slow_lookup_keeps_the_deadline_and_has_one_thread() {
        static STARTED: AtomicUsize = AtomicUsize::new(0);
        static GATE: Mutex<()> = Mutex::new(());
        let shut = GATE.lock().unwrap();
        let resolver = CachedResolver::with_lookup(|_| {
            STARTED.fetch_add(1, Ordering::SeqCst);
            drop(GATE.lock());
            Ok(vec!["127.0.0.1:9".parse().unwrap()])
        });
        let begun = Instant::now();
        for _ in 0..10 {
            assert_eq!(resolver.addresses("slow.test:9", in_ms(5)), None);
        }
        assert!(begun.elapsed() < Duration::from_secs(2));
        drop(shut);
        assert!(matches!(
            resolver.addresses("slow.test:9", in_ms(5_000)),
            Some(Ok(_))
        ));
        assert!(
            matches!(resolver.addresses("slow.test:9", in_ms(0)), Some(Ok(_))),
            "second one is from the cache"
        );
        assert_eq!(STARTED.load(Ordering::SeqCst), 1);
    }

    #[test]
    fn an_old_address_stands_in_for_a_failed_lookup_and_a_very_old_one_does_not() {
        let resolver =
            CachedResolver::with_lookup(|_| Err(std::io::Error::other("name server is ill")));
        let failed = Some(Err("name server is ill".to_owned()));
        assert_eq!(resolver.addresses("old.test:9", in_ms(5_000)), failed);
        let address: SocketAddr = "127.0.0.1:9".parse().unwrap();
        for (age, expected) in [(FRESH, Some(Ok(vec![address]))), (USABLE, failed)] {
            let resolved_at = Instant::now().checked_sub(age).expect("an earlier instant");
            let mut names = resolver.names();
            let entry = names.get_mut("old.test:9").unwrap();
            entry.addresses = vec![address];
            entry.resolved_at = Some(resolved_at);
            drop(names);
            assert_eq!(resolver.addresses("old.test:9", in_ms(5_000)), expected);
        }
    }
}
