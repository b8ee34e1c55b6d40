//! The HTTP and TLS client for vendors, alerts and webhooks. It knows whether any byte of a request
//! was written.

pub(crate) mod client;
pub(crate) mod pace;
pub(crate) mod sandbox_mark;
