//! Twilio: SMS. Twilio stores no reference of ours, so our message id travels only in the URL of
//! the status callback.

mod callback;
mod codes;
mod decode;
mod encode;
mod settings;
#[cfg(test)]
mod tests;

pub(super) use self::codes::code_tables;
pub(super) use self::settings::TYPE;
use self::settings::TwilioSettings;
use super::contract::{Found, Queries};
use super::rest::{self, Api, LOOKUP_PAGES_MAX, Search, keys};
use super::{NoReports, Prepared, Unfit, Vendor, must_be_claimed};
use crate::base::clock;
use crate::model::message::{Message, Reply, Sending};
use crate::model::reports::{AwaitedReport, Balance, LookupQuery, VendorReport};
use crate::net::client::Answer;

struct Twilio {
    api: Api,
    settings: TwilioSettings,
}

impl Twilio {
    fn url(&self, resource: &str) -> String {
        format!(
            "{}/2010-04-01/Accounts/{}/{resource}",
            self.api.url(),
            self.settings.account_sid
        )
    }

    fn get(&self, resource: &str) -> Result<Answer, NoReports> {
        self.api.get(
            &self.url(resource),
            ("Authorization", &encode::authorization(&self.settings)),
            |answer| decode::query(answer).err(),
        )
    }
}

impl Vendor for Twilio {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        encode::form(&self.settings, message).map(rest::prepared)
    }

    fn is_ready(&self) -> bool {
        self.api.is_verified()
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        must_be_claimed(sending, message);

        let time_left = sending
            .deliver_before
            .map(|deadline| deadline.saturating_duration_since(clock::mono()));
        let request = Prepared {
            body: encode::with_validity(&prepared.body, time_left),
            headers: Vec::new(),
            begin_before: prepared.begin_before,
        };

        let url = self.url("Messages.json");
        let authorization = encode::authorization(&self.settings);
        let headers = [
            ("Content-Type", "application/x-www-form-urlencoded"),
            ("Authorization", &authorization),
        ];
        self.api.submit(&url, &headers, &request, decode::outcome)
    }

    fn probe(&self) -> Result<String, String> {
        let answer = self.get("Messages.json?PageSize=1");
        if answer.as_ref().is_ok_and(decode::has_test_credentials) {
            self.api.probed(Ok(()))?;
            return Ok(super::TEST_CREDENTIALS.to_owned());
        }

        self.api
            .probed(answer.and_then(|answer| decode::query(&answer)))
    }
}

impl Queries for Twilio {
    fn reports_for(&self, messages: &[AwaitedReport]) -> Result<Vec<VendorReport>, NoReports> {
        let mut reports = Vec::new();
        for message in messages {
            if !keys::is_identifier(&message.vendor_ref) {
                continue;
            }

            let answer = self.get(&format!("Messages/{}.json", message.vendor_ref))?;
            if decode::is_missing(&answer) || decode::has_test_credentials(&answer) {
                continue;
            }

            let body = decode::query(&answer)?;
            let report = decode::report(&body["sid"], &body["status"], &body["error_code"]);
            reports.push(report.ok_or_else(|| rest::unexpected("has no message status"))?);
        }
        Ok(reports)
    }

    /// Lists the messages to the recipient that resemble ours. Twilio filters only by the date
    /// sent, which would miss a queued message. The times are therefore compared here.
    fn find(&self, query: &LookupQuery) -> Result<Found, NoReports> {
        let search = Search::of(query);
        let Some(to) = &search.to else {
            return Ok(Found::Nothing);
        };

        let mut filter = rest::url_encoded(&[("To", to.e164()), ("PageSize", "200")]);
        let mut similar = Vec::new();
        for _ in 0..LOOKUP_PAGES_MAX {
            let page = decode::query(&self.get(&format!("Messages.json?{filter}"))?)?;
            similar.extend(decode::resemblances(&page, &search)?);
            match decode::next_query(&page, &search) {
                Some(next) => filter = next.to_owned(),
                None => return Ok(rest::found([], similar)),
            }
        }

        Err(rest::unexpected("has too many messages to search"))
    }

    fn balance(&self) -> Result<Option<Balance>, NoReports> {
        decode::balance(&self.get("Balance.json")?)
    }
}
