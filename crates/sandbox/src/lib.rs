//! A mock vendor: a real HTTP server that accepts messages and delivers none.
//!
//! It implements the APIs of BizPpurio, Solapi, NHN Cloud and Twilio, and a generic one. It fails
//! in the ways that vendors do ([`Fault`]), and counts the requests for each message id
//! ([`Ledger`]), which shows whether anything was sent twice. All state is kept in memory.
//!
//! ```
//! use onceward_sandbox::{Options, Sandbox};
//!
//! let vendor = Sandbox::start(Options::default()).unwrap();
//! vendor.set_faults(vec!["status=500,every=10".parse().unwrap()]);
//! println!("send to http://{}/send", vendor.address());
//! assert_eq!(vendor.ledger().totals().arrived, 0);
//! ```

mod bizppurio;
mod connection;
mod fault;
mod generic;
mod ledger;
mod listener;
mod message;
mod options;
mod protocol;
mod reports;
mod vendor;
mod webhook;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

pub use fault::{Fault, FaultError};
pub use ledger::{Counts, Ledger, Totals};
pub use options::Options;
pub use protocol::Request;

use listener::Listener;
use vendor::Vendor;

/// Help text for the syntax of a [`Fault`].
pub const FAULTS_HELP: &str = include_str!("faults.txt");
/// Help text for the [`magic_faults`], with one line for each.
pub const MAGIC_HELP: &str = include_str!("magic.txt");

/// Predefined faults that the last digits of the recipient select, for trying out the agent.
pub fn magic_faults() -> Vec<Fault> {
    let fault = |line: &str| line.split(' ').next()?.parse().ok();
    MAGIC_HELP.lines().filter_map(fault).collect()
}

/// A running vendor. It stops when this is dropped.
pub struct Sandbox {
    vendor: Arc<Vendor>,
    listener: Arc<Listener>,
}

impl Sandbox {
    /// Starts the server. It is listening when this returns.
    pub fn start(options: Options) -> io::Result<Self> {
        let listener = Arc::new(Listener::bind(options.listen)?);
        let vendor = Arc::new(Vendor::new(options)?);

        let accepting = listener.clone();
        let serving = vendor.clone();
        std::thread::Builder::new()
            .name("sandbox".to_owned())
            .spawn(move || {
                accepting.accept_until_stop(move |stream| connection::serve(&serving, stream));
            })?;

        Ok(Self { vendor, listener })
    }

    /// The address that the server listens on.
    pub fn address(&self) -> SocketAddr {
        self.listener.address
    }

    /// The counts of the requests that have arrived.
    pub fn ledger(&self) -> &Ledger {
        &self.vendor.ledger
    }

    /// Replaces all faults.
    pub fn set_faults(&self, faults: Vec<Fault>) {
        self.vendor.faults.set(faults);
    }

    /// Sets the balance at Solapi, NHN Cloud and Twilio. Messages are free, but are refused while
    /// it is 0.
    pub fn set_balance(&self, balance: u32) {
        self.vendor.account.state().balance = balance;
    }

    /// Replaces the opt-outs at Solapi, NHN Cloud and Twilio. Numbers are written as the vendor
    /// takes them.
    pub fn set_opt_outs(&self, numbers: &[&str]) {
        self.vendor.account.set_opt_outs(numbers.iter().copied());
    }

    /// Sets the secret that authenticates the webhooks of Solapi and NHN Cloud.
    pub fn set_webhook_secret(&self, secret: &str) {
        self.vendor.account.state().webhook_secret = secret.to_owned();
    }

    /// The last request for this message that Solapi, NHN Cloud or Twilio accepted.
    pub fn last_request(&self, id: &str) -> Option<Request> {
        self.vendor.account.last_request(id)
    }

    /// Simulates an outage: closes idle connections and refuses new ones. With `false`, the server
    /// listens again on the same port.
    pub fn refuse(&self, refuse: bool) -> io::Result<()> {
        self.listener.refuse(refuse)
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        self.listener.stop();
    }
}
