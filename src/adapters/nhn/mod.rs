//! NHN Cloud: SMS and Alimtalk, which are separate products with their own hosts, keys and codes.
//! Our message id is the grouping key.
//!
//! Alimtalk's idempotency key is not used: it lasts only 10 minutes, and a repeat does not tell the
//! first outcome.
//!
//! The length of an Alimtalk with an item list is left to NHN to check, because its documents give
//! 700, 1,000 and 1,300 characters as the limit. Even with a webhook, the result of a fallback
//! arrives only by polling.

mod codes;
mod cursor;
mod decode;
mod encode;
mod product;
mod reports;
mod settings;
#[cfg(test)]
mod tests;

use jiff::SignedDuration;
use serde_json::Value;

pub(super) use self::codes::code_tables;
pub(crate) use self::codes::falls_back_after;
use self::cursor::Cursor;
use self::product::Product;
pub(super) use self::settings::TYPE;
use self::settings::{App, NhnSettings};
use super::contract::{Found, Page, Queries};
use super::rest::{self, Api, Search};
use super::{NoReports, Prepared, Unfit, Vendor, must_be_claimed, not_sent};
use crate::base::clock;
use crate::model::message::{Message, NotSentKind, Reply, Sending};
use crate::model::reports::{LookupQuery, Progress, VendorOptOut, VendorReport};
use crate::net::client::Answer;
use crate::net::pace;

const FALLBACKS_MAX: usize = 20;
const PAGE_SIZE: usize = 1000;
/// The longest period of a search. NHN allows a month at most.
const SEARCH_PERIOD_MAX: SignedDuration = SignedDuration::from_hours(27 * 24);

struct Nhn {
    api: Api,
    settings: NhnSettings,
}

impl Nhn {
    /// Reads one page of a product's endpoint.
    fn get(
        &self,
        app: &App,
        endpoint: &str,
        filter: &[(&str, &str)],
        page: u32,
    ) -> Result<Answer, NoReports> {
        let page = page.to_string();
        let size = PAGE_SIZE.to_string();
        let query =
            rest::url_encoded(&[filter, &[("pageNum", &page), ("pageSize", &size)]].concat());
        let url = app.product.url(self.api.url(), &app.key, endpoint);

        self.api.get(
            &format!("{url}?{query}"),
            ("X-Secret-Key", app.secret.reveal()),
            |answer| decode::query(app.product, answer).err(),
        )
    }

    /// Reads one page of the results that were updated in a period.
    fn results(
        &self,
        app: &App,
        start_ms: i64,
        end_ms: i64,
        page: u32,
    ) -> Result<Answer, NoReports> {
        let [start, end] = app
            .product
            .period(rest::timestamp(start_ms), rest::timestamp(end_ms));
        self.get(
            app,
            "message-results",
            &[("startUpdateDate", &start), ("endUpdateDate", &end)],
            page,
        )
    }

    /// The results of the text messages that rows of Alimtalks name as their fallbacks. Each costs
    /// a request, so this reads only a few. The others, and those without a result yet, come with
    /// the results of the SMS product, under our grouping key.
    fn fallback_results(&self, rows: &[Value]) -> Vec<VendorReport> {
        let fallbacks = rows
            .iter()
            .filter(|row| row["resendStatus"] == "RSC04")
            .take(FALLBACKS_MAX);
        fallbacks
            .map_while(|row| self.fallback_result(row).ok())
            .flatten()
            .collect()
    }

    /// The result of an Alimtalk's fallback text, as a report about the Alimtalk.
    fn fallback_result(&self, row: &Value) -> Result<Option<VendorReport>, NoReports> {
        let id = row["resendRequestId"]
            .as_str()
            .filter(|id| rest::keys::is_identifier(id));
        let (Some(id), Some(vendor_ref)) = (id, super::short_text(&row["requestId"])) else {
            return Ok(None);
        };

        for list in Product::Sms.lists() {
            let endpoint = format!("{list}/{id}");
            let answer = self.get(&self.settings.sms, &endpoint, &[("recipientSeq", "1")], 1)?;
            let result = decode::query(Product::Sms, &answer)
                .map(|body| reports::read(Product::Sms, &body["body"]["data"]));

            match result {
                Err(error) if answer.status != 200 => return Err(error),
                Ok(Some(text)) if text.progress == Progress::Accepted => break,
                Ok(Some(text)) => {
                    return Ok(Some(VendorReport {
                        item: format!("{vendor_ref} {}", text.item),
                        vendor_ref: Some(vendor_ref),
                        ..text
                    }));
                }
                Ok(None) | Err(_) => {} // It may be in the other list.
            }
        }

        Ok(None)
    }

    /// The rows of one list that carry this message's id.
    fn search(&self, app: &App, list: &str, query: &LookupQuery) -> Result<Vec<Value>, NoReports> {
        let id = query.message.message_id.as_str();
        let search = Search::of(query);
        let earliest = search
            .end
            .checked_sub(SEARCH_PERIOD_MAX)
            .unwrap_or(search.start);
        let [start, end] = app.product.period(search.start.max(earliest), search.end);
        let filter = [
            ("senderGroupingKey", id),
            ("startCreateDate", &start),
            ("endCreateDate", &end),
        ];

        let mut rows = decode::rows(app.product, &self.get(app, list, &filter, 1)?)?;
        rows.retain(|row| row["senderGroupingKey"] == id);
        Ok(rows)
    }
}

impl Vendor for Nhn {
    fn prepare(&self, message: &Message) -> Result<Prepared, Unfit> {
        encode::request(&self.settings, message)
            .map(|request| rest::prepared(request.body.to_string()))
    }

    fn is_ready(&self) -> bool {
        self.api.is_verified()
    }

    fn send(&self, sending: &Sending, message: &Message, prepared: &Prepared) -> Reply {
        must_be_claimed(sending, message);

        // `Prepared` has no place for the endpoint, which depends on the content.
        let request = match encode::request(&self.settings, message) {
            Ok(request) => request,
            Err(unfit) => {
                return Reply::without_answer(not_sent(NotSentKind::Refused, None, unfit.reason));
            }
        };

        let app = request.app;
        let url = app.product.url(self.api.url(), &app.key, request.endpoint);
        let headers = [
            ("Content-Type", "application/json;charset=UTF-8"),
            ("X-Secret-Key", app.secret.reveal()),
        ];
        self.api.submit(&url, &headers, prepared, |answer| {
            decode::outcome(app.product, request.has_fallback(), answer)
        })
    }

    fn probe(&self) -> Result<String, String> {
        let now_ms = clock::wall_ms();
        let log_in = || {
            for app in self.settings.apps() {
                decode::query(app.product, &self.results(app, now_ms, now_ms, 1)?)?;
            }
            Ok(())
        };
        self.api.probed(log_in())
    }
}

impl Queries for Nhn {
    fn poll_reports(
        &self,
        cursor: Option<&str>,
        now_ms: i64,
    ) -> Result<Page<VendorReport>, NoReports> {
        let mut cursor = Cursor::resume(cursor, now_ms);
        let mut items = Vec::new();
        let mut is_full = false;

        for app in self.settings.apps() {
            let answer = self.results(app, cursor.start_ms, cursor.end_ms, cursor.page)?;
            let rows = decode::rows(app.product, &answer)?;
            is_full |= rows.len() >= PAGE_SIZE;
            items.extend(
                rows.iter()
                    .filter_map(|row| reports::read(app.product, row)),
            );
            items.extend(self.fallback_results(&rows));
            cursor.note_vendor_time(pace::their_now_ms(&answer));
        }

        let more = cursor.advance(is_full);
        Ok(Page {
            items,
            cursor: serde_json::to_string(&cursor).ok(),
            more,
            ..Page::default()
        })
    }

    /// Searches every list, because retention may have removed the payload that tells the message's
    /// type.
    fn find(&self, query: &LookupQuery) -> Result<Found, NoReports> {
        let mut found = Found::Nothing;
        for app in self.settings.apps() {
            for list in app.product.lists() {
                match reports::found(app.product, &self.search(app, list, query)?) {
                    ours @ Found::Ours(_) => return Ok(ours),
                    Found::Nothing => {}
                    similar => found = similar,
                }
            }
        }
        Ok(found)
    }

    fn poll_opt_outs(
        &self,
        cursor: Option<&str>,
        _now_ms: i64,
    ) -> Result<Page<VendorOptOut>, NoReports> {
        let page = cursor.and_then(|page| page.parse().ok()).unwrap_or(1);
        let answer = self.get(&self.settings.sms, "blockservice/recipients", &[], page)?;
        if decode::has_no_opt_out_service(&answer) {
            return Ok(Page::default());
        }

        let rows = decode::rows(Product::Sms, &answer)?;
        let items = rest::korean_opt_outs(&rows, "recipientNo", "requestDate")?;
        let more = rows.len() >= PAGE_SIZE;
        Ok(Page {
            items,
            cursor: more.then(|| (page + 1).to_string()),
            more,
            ..Page::default()
        })
    }
}
