//! The sandbox's settings.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use crate::fault::Fault;

/// How the vendor behaves.
#[derive(Clone, Debug)]
pub struct Options {
    /// The address to listen on. Port 0, the default, picks a free one.
    pub listen: SocketAddr,
    /// The initial faults.
    pub faults: Vec<Fault>,
    /// The only valid account and password. By default, any are accepted.
    pub login: Option<(String, String)>,
    /// URL that gets the delivery reports. By default they wait to be fetched.
    pub webhook: Option<String>,
    /// Time between a message and its report, 200 ms by default.
    pub report_delay: Duration,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            listen: (Ipv4Addr::LOCALHOST, 0).into(),
            faults: Vec::new(),
            login: None,
            webhook: None,
            report_delay: Duration::from_millis(200),
        }
    }
}
