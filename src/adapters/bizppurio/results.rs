//! Polls reports with `/v1/result/request`. `/v1/result/confirm` deletes them at the vendor, so it
//! is called after our commit. `/v2/report` asks the vendor to post a missed report to the webhook
//! again.

use serde_json::{Value, json};

use super::codes::{Class, look_up};
use super::{BizPpurio, decode, headers, reports};
use crate::adapters::contract::{Page, Queries, TokenLogin};
use crate::adapters::http::origin;
use crate::adapters::token::login_failure;
use crate::adapters::{NoReports, Vendor, answer_of};
use crate::model::reports::{AwaitedReport, VendorReport};
use crate::net::client::Answer;
use crate::net::pace;

/// Maximum size of a response: a list of 1,000 results of at most 4 KiB each.
pub(super) const ANSWER_BYTES_MAX: u64 = 4 * 1024 * 1024;
/// The documented limit for one list or confirmation.
const BATCH_MAX: usize = 1_000;
/// Responses of `/v2/report` about one message: it is too old, has no result yet, or its report
/// cannot be repeated.
const NO_REPORT: &[u16] = &[3012, 3013, 5000];

impl Queries for BizPpurio {
    fn polled_account(&self) -> Option<String> {
        Some(format!("{} {}", self.message_url, self.settings.account))
    }

    fn token_login(&self) -> Option<TokenLogin<'_>> {
        Some(TokenLogin {
            origin: origin(&self.token_url),
            account: vec![self.token_url.as_str(), self.settings.account.as_str()],
            credentials: vec![
                self.token_url.as_bytes(),
                self.settings.account.as_bytes(),
                self.settings.password.reveal().as_bytes(),
            ],
            tokens: &self.tokens,
        })
    }

    fn poll_reports(
        &self,
        _cursor: Option<&str>,
        _now_ms: i64,
    ) -> Result<Page<VendorReport>, NoReports> {
        let body = json!({ "account": self.settings.account });
        let answer = self.result_call("/v1/result/request", &body, &[])?;

        let list = match answer.get("report") {
            Some(Value::Array(list)) => &list[..],
            None | Some(Value::Null) => &[],
            Some(_) => return Err(refused("`report` in the response is not an array", None)),
        };
        Ok(Page {
            cursor: None,
            items: list.iter().map(reports::read).collect(),
            receipts: list.iter().filter_map(reports::msgid).collect(),
            more: list.len() >= BATCH_MAX,
        })
    }

    fn confirm_reports(&self, receipts: &[String]) -> Result<(), NoReports> {
        let list: Vec<Value> = receipts
            .iter()
            .map(|msgid| json!({ "msgid": msgid }))
            .collect();
        let body = json!({ "account": self.settings.account, "msgid": list });

        self.result_call("/v1/result/confirm", &body, &[])?;
        Ok(())
    }

    /// Asks for the reports to be posted again. They arrive at the webhook, so none is returned.
    fn reports_for(&self, messages: &[AwaitedReport]) -> Result<Vec<VendorReport>, NoReports> {
        for message in messages {
            let body =
                json!({ "account": self.settings.account, "messagekey": message.vendor_ref });
            self.result_call("/v2/report", &body, NO_REPORT)?;
        }
        Ok(Vec::new())
    }
}

impl BizPpurio {
    /// Calls the report API, after a login if necessary. The codes in `harmless` count as success.
    fn result_call(&self, path: &str, body: &Value, harmless: &[u16]) -> Result<Value, NoReports> {
        self.ready()
            .map_err(|reply| refused(&login_failure(reply.outcome), reply.pause))?;

        let _in_flight = self.tokens.begin_query();
        let Some(token) = self.tokens.at_hand() else {
            return Err(refused(
                "the access token became invalid just before the request",
                None,
            ));
        };

        let url = format!("{}{path}", self.token_url.trim_end_matches("/v1/token"));
        let bearer = format!("Bearer {}", token.reveal());
        let (exchange, _) =
            self.results
                .post_once(&url, &headers(&bearer), body.to_string().as_bytes());
        let answer = answer_of(exchange)?;

        let (json, class) = read(&answer, harmless);
        self.results
            .hear_destination(&url, &answer, class == Some(Class::Denied));
        if class == Some(Class::TokenInvalid) {
            self.tokens.forget(&token);
        }
        json
    }
}

/// The body of a successful response, and the class of the response's code.
fn read(answer: &Answer, harmless: &[u16]) -> (Result<Value, NoReports>, Option<Class>) {
    let Some(json) = answer.json() else {
        let why = format!(
            "status {}: the response is truncated or is not JSON",
            answer.status
        );
        return (Err(refused(&why, pace::pause(answer))), None);
    };

    let code = decode::code(&json);
    let row = code.and_then(look_up);
    let class = row.map(|row| row.class);
    let is_accepted = class == Some(Class::Accepted) && (200..300).contains(&answer.status);
    if is_accepted || code.is_some_and(|code| harmless.contains(&code)) {
        return (Ok(json), class);
    }

    let why = match (row, code) {
        (Some(row), _) => format!("code {}: {}", row.code, row.meaning),
        (None, Some(code)) => format!("unrecognised code {code}"),
        (None, None) => format!("status {} and no code in the response", answer.status),
    };
    let wait = match class {
        Some(Class::Throttled) => pace::wait_after_refusal(answer),
        _ => pace::pause(answer),
    };
    (Err(refused(&why, wait)), class)
}

fn refused(reason: &str, wait: Option<std::time::Duration>) -> NoReports {
    NoReports {
        reason: reason.to_owned(),
        wait,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_yes_is_one() {
        for (status, body, framed, yes, forget) in [
            (200, r#"{"code":1000,"report":[]}"#, true, true, false),
            (200, r#"{"code":"1000"}"#, true, true, false),
            (200, r#"{"code":1000"#, false, false, false),
            (500, r#"{"code":1000}"#, true, false, false),
            (400, r#"{"code":3002}"#, true, false, true),
            (429, r#"{"code":5002}"#, true, false, false),
            (400, r#"{"code":3007}"#, true, false, false),
            (200, r#"{}"#, true, false, false),
            (200, "<html>", true, false, false),
        ] {
            let answer = Answer {
                framed,
                ..Answer::for_tests(status, body)
            };
            let (result, class) = read(&answer, &[]);
            let token = class == Some(Class::TokenInvalid);
            assert_eq!((result.is_ok(), token), (yes, forget), "{status} {body}");
        }
    }
}
