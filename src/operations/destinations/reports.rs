//! The vendor's webhook: requests to `/v1/reports/DESTINATION` and below.

use crate::adapters::contract::{WebhookError, WebhookRequest};
use crate::model::message::DestinationName;
use crate::operations::{Kind, Operator, Refusal};
use crate::store::inbox::rules::names::Names;

impl Operator {
    /// Has the destination's adapter verify and read a request, and stores its content.
    pub(crate) fn take_webhook(
        &self,
        destination: &str,
        request: &WebhookRequest<'_>,
    ) -> Result<(), Refusal> {
        // The vendor may still post to the address of a former name.
        let names = match self.settings.destination(destination) {
            Some(_) => Names::default(),
            None => Names::read(&*self.read()?)?,
        };
        let destination = names.current(destination);

        // Secrets that were not loaded are empty, and anybody could sign with them.
        let posted = match self.settings.destination(destination) {
            Some(known) if self.settings.with_secrets => known.adapter().read_webhook(request),
            _ => Err(WebhookError::Unverified),
        };
        let posted = match posted {
            Ok(posted) => posted,
            Err(WebhookError::Malformed(why)) => {
                return Err(Refusal::new(Kind::BadData, why));
            }
            Err(WebhookError::Unverified) => {
                return Err(Refusal::not_found("unknown webhook"));
            }
        };

        let region = self.settings.agent.region;
        let destination = DestinationName::new(destination);
        let name = destination.clone();
        let store = self.report_exchange.storing(posted.reports);
        let stored = self.write(move |turn| {
            turn.take_vendor_opt_outs(&name, &posted.opt_outs, region)?;
            store(turn, &name)
        })?;

        let taken = self.report_exchange.pass_on(stored);
        if taken.is_err() {
            // Not every vendor repeats a failed request, so the relays publish the reports later.
            let settings = self.settings.clone();
            self.write(move |turn| {
                for source in &settings.sources {
                    turn.republish_reports(&source.name)?;
                }
                Ok(())
            })?;
        }

        taken.map_err(Refusal::try_again)?.log(&destination);
        Ok(())
    }
}
