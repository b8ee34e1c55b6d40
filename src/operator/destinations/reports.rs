//! The vendor's webhook: what it posts to `/v1/reports/DESTINATION/SECRET`.

use crate::adapter::bizppurio::reports::read_body;
use crate::config::{Reports, VendorSettings};
use crate::message::DestinationName;
use crate::operator::{Kind, Operator, Refusal};

impl Operator {
    /// Takes reports in. Once this returns without a refusal they are on disk; until then the vendor has to post them again.
    pub fn take_reports(&self, destination: &str, secret: &str, body: &[u8]) -> Result<(), Refusal> {
        let known = self.settings.destination(destination);
        let is_right = known.is_some_and(|known| match &known.vendor {
            VendorSettings::BizPpurio(vendor) => {
                matches!(&vendor.reports, Reports::Webhook(right) if right.is(secret))
            }
            VendorSettings::Http(_) => false,
        });
        if !is_right {
            return Err(Refusal::not_found("unknown webhook"));
        }
        let reports =
            read_body(body).ok_or_else(|| Refusal::new(Kind::BadData, "the request body is not JSON"))?;
        let destination = DestinationName::new(destination);
        let name = destination.clone();
        self.write(move |turn| turn.take_reports(&name, &reports))?.log(&destination);
        Ok(())
    }
}
