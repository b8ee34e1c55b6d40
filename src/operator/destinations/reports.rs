//! The vendor's webhook: requests to `/v1/reports/DESTINATION` and below.

use crate::adapter::contract::{WebhookError, WebhookRequest};
use crate::clock;
use crate::message::DestinationName;
use crate::operator::{Kind, Operator, Refusal};

impl Operator {
    /// Takes reports in. Once this returns without a refusal they are on disk; until then the vendor has to post them again.
    pub fn take_reports(&self, destination: &str, secret: &str, body: &[u8]) -> Result<(), Refusal> {
        let request = WebhookRequest {
            method: "POST",
            path: &[secret],
            body,
            now_ms: clock::wall_ms(),
            ..WebhookRequest::default()
        };
        self.take_webhook(destination, &request)
    }

    /// Has the destination's adapter verify and read a request, and stores its content.
    pub(crate) fn take_webhook(
        &self,
        destination: &str,
        request: &WebhookRequest<'_>,
    ) -> Result<(), Refusal> {
        // Secrets that were not loaded are empty, and anybody could sign with them.
        let known = self.settings.destination(destination).filter(|_| self.settings.with_secrets);
        let posted = match known.map(|known| known.adapter().read_webhook(request)) {
            Some(Ok(posted)) => posted,
            Some(Err(WebhookError::Malformed(why))) => return Err(Refusal::new(Kind::BadData, why)),
            Some(Err(WebhookError::Unverified)) | None => return Err(Refusal::not_found("unknown webhook")),
        };
        let region = self.settings.agent.region;
        let destination = DestinationName::new(destination);
        let name = destination.clone();
        let taken = self.write(move |turn| {
            turn.take_vendor_opt_outs(&name, &posted.opt_outs, region)?;
            turn.take_vendor_reports(&name, &posted.reports)
        })?;
        taken.log(&destination);
        Ok(())
    }
}
