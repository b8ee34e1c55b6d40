//! Lets the worker poll a caller's own [`Vendor`] like a built-in adapter.

use std::sync::Arc;
use std::time::Duration;

use crate::adapters::contract::{Page, Queries};
use crate::adapters::{Capabilities, NoReports, Prepared, ReportSource, Unfit, Vendor};
use crate::engine::worker::Fetcher;
use crate::model::message::{Message, MessageId, Reply, Sending};
use crate::model::reports::{LookedUp, VendorReport};

impl Fetcher {
    /// For a worker whose [`Vendor`] was not built by the agent. It polls whenever the dispatcher asks.
    pub fn new(destination: &str) -> Self {
        let capabilities = Capabilities { poll_reports: Some(Duration::ZERO), ..Capabilities::default() };
        Self::from_parts(
            destination,
            capabilities,
            Arc::default(),
            Box::new(|vendor| Arc::new(PlainVendor(vendor.clone()))),
        )
    }
}

struct PlainVendor(Arc<dyn Vendor>);

impl Vendor for PlainVendor {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        self.0.prepare(message)
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        self.0.send(sending, message, prepared)
    }

    fn report_source(&self) -> Option<&dyn ReportSource> {
        self.0.report_source()
    }

    fn look_up(&self, message_id: &MessageId) -> Option<LookedUp> {
        self.0.look_up(message_id)
    }

    fn probe(&self) -> Result<String, String> {
        self.0.probe()
    }
}

impl Queries for PlainVendor {
    fn poll_reports(&self, _cursor: Option<&str>, _now_ms: i64) -> Result<Page<VendorReport>, NoReports> {
        let Some(fetched) = self.report_source().map(ReportSource::fetch).transpose()? else {
            return Ok(Page::default());
        };
        let items = fetched.reports.into_iter().map(Into::into).collect();
        Ok(Page { items, cursor: None, receipts: fetched.receipts, more: fetched.more })
    }

    fn confirm_reports(&self, receipts: &[String]) -> Result<(), NoReports> {
        self.report_source().map_or(Ok(()), |source| source.confirm(receipts))
    }
}
