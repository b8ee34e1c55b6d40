//! Solapi: SMS, LMS and Alimtalk. Our message id travels in a custom field, which comes back in
//! lists and webhooks.

mod codes;
mod decode;
mod encode;
mod reads;
mod settings;
#[cfg(test)]
mod tests;

use serde_json::Value;

pub(super) use self::codes::code_tables;
use self::reads::ReadLimit;
use self::settings::SolapiSettings;
pub(super) use self::settings::TYPE;
use super::contract::{Found, Page, Queries};
use super::rest::{self, Api, LOOKUP_PAGES_MAX, Search};
use super::{NoReports, Prepared, Unfit, Vendor, must_be_claimed};
use crate::base::clock;
use crate::model::fingerprint;
use crate::model::message::{Message, Reply, Sending};
use crate::model::reports::{AwaitedReport, Balance, LookupQuery, VendorOptOut, VendorReport};

/// The custom field that carries our message id.
const ID_FIELD: &str = "ow";
const LIST: &str = "/messages/v4/list";
const GROUPS: &str = "/messages/v4/groups";
const PAGE_SIZE: (&str, &str) = ("limit", "500");

struct Solapi {
    api: Api,
    settings: SolapiSettings,
    /// The rate limit for reads. `None` if the destination has no `rate`.
    reads: Option<ReadLimit>,
}

impl Solapi {
    /// A new `Authorization` header. Solapi accepts each signature only once.
    fn authorization(&self) -> String {
        let salt = fingerprint::random::<16>();
        let now = rest::timestamp(clock::wall_ms());
        encode::authorization(&self.settings, now, &salt)
    }

    fn get(&self, target: &str) -> Result<Value, NoReports> {
        if let Some(reads) = &self.reads {
            std::thread::sleep(reads.reserve(clock::mono()));
        }

        let url = format!("{}{target}", self.api.url());
        let header = ("Authorization", &*self.authorization());
        let answer = self
            .api
            .get(&url, header, |answer| decode::query(answer).err())?;
        decode::query(&answer)
    }

    fn page(
        &self,
        path: &str,
        filter: &[(&str, &str)],
        start: Option<&str>,
    ) -> Result<Value, NoReports> {
        let query = [
            filter,
            &[PAGE_SIZE],
            start.map(|key| ("startKey", key)).as_slice(),
        ]
        .concat();
        self.get(&format!("{path}?{}", rest::url_encoded(&query)))
    }

    /// The rows with these ids of the vendor. The official SDK repeats `messageIds`, and the manual
    /// asks for one JSON array. Whichever form finds the messages is right.
    fn rows_with_ids(&self, ids: &[&str]) -> Result<Vec<Value>, NoReports> {
        let ask = |filter: &[(&str, &str)]| -> Result<Vec<Value>, NoReports> {
            let is_wanted = |row: &&Value| ids.iter().any(|id| row["messageId"] == *id);
            let page = self.page(LIST, filter, None)?;
            Ok(decode::rows(&page)?.filter(is_wanted).cloned().collect())
        };
        if let [id] = ids {
            return ask(&[("messageId", id)]);
        }

        let repeated = match ask(&Vec::from_iter(ids.iter().map(|id| ("messageIds", *id)))) {
            Ok(rows) if rows.len() == ids.len() => return Ok(rows),
            Err(error) if error.wait.is_some() => return Err(error),
            incomplete => incomplete,
        };
        let as_array = ask(&[("messageIds", &Value::from(ids).to_string())]);

        match (repeated, as_array) {
            (Ok(first), Ok(second)) if first.len() > second.len() => Ok(first),
            (Ok(_), Ok(second)) => Ok(second),
            (first, second) => first.or(second),
        }
    }
}

impl Vendor for Solapi {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        encode::body(&self.settings, message).map(|body| rest::prepared(body.to_string()))
    }

    fn is_ready(&self) -> bool {
        self.api.is_verified()
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        must_be_claimed(sending, message);

        let url = format!("{}/messages/v4/send-many/detail", self.api.url());
        let authorization = self.authorization();
        let headers = [
            ("Content-Type", "application/json"),
            ("Authorization", &authorization),
        ];
        self.api.submit(&url, &headers, prepared, decode::outcome)
    }

    fn probe(&self) -> Result<String, String> {
        self.api.probed(self.balance())
    }
}

impl Queries for Solapi {
    fn reports_for(&self, messages: &[AwaitedReport]) -> Result<Vec<VendorReport>, NoReports> {
        let ids = Vec::from_iter(messages.iter().map(|message| message.vendor_ref.as_str()));
        let rows = self.rows_with_ids(&ids)?;

        // A group that cannot be read now is read again with the next request for its message.
        let of_group = |row: &Value| {
            let group_id = decode::waiting_group(row)?;
            let group = self.get(&format!("{GROUPS}/{}", group_id)).ok()?;
            decode::group_report(row, &group)
        };
        Ok(rows
            .iter()
            .filter_map(|row| of_group(row).or_else(|| decode::report(row)))
            .collect())
    }

    fn find(&self, query: &LookupQuery) -> Result<Found, NoReports> {
        let search = Search::of(query);
        let start = format!("{:.0}", search.start);
        let end = format!("{:.0}", search.end);
        let to = search.to.map(|to| to.national());
        let mut filter = vec![
            ("dateType", "CREATED"),
            ("startDate", &start),
            ("endDate", &end),
        ];
        if let Some(to) = &to {
            filter.push(("to", to));
        }

        let ids = || query.related_ids.iter().chain([&query.message.message_id]);
        let mut ours = Vec::new();
        let mut next = None;
        for _ in 0..LOOKUP_PAGES_MAX {
            let page = self.page(LIST, &filter, next.as_deref())?;
            let is_ours =
                |row: &&Value| ids().any(|id| row["customFields"][ID_FIELD] == id.as_str());
            ours.extend(decode::rows(&page)?.filter(is_ours).cloned());
            next = decode::next_key(&page);

            let found = decode::found(&ours);
            let is_wanted = |report: &VendorReport| {
                report.message_id.as_ref() == Some(&query.message.message_id)
            };
            if next.is_none()
                || matches!(&found, Found::Ours(reports) if reports.iter().any(is_wanted))
            {
                return Ok(found);
            }
        }

        Err(rest::unexpected("has too many messages to search"))
    }

    fn balance(&self) -> Result<Option<Balance>, NoReports> {
        decode::balance(&self.get("/cash/v1/balance")?).map(Some)
    }

    fn poll_opt_outs(
        &self,
        cursor: Option<&str>,
        _now_ms: i64,
    ) -> Result<Page<VendorOptOut>, NoReports> {
        decode::opt_outs(&self.page("/iam/v1/black", &[("type", "DENIAL")], cursor)?)
    }
}
