//! Reads NHN's responses. The HTTP status is 200 for errors, too.

use serde_json::Value;

use super::Product;
use super::codes::{self, ALL_RECIPIENTS_FAILED, NO_OPT_OUT_SERVICE, SERVER_ERROR, SUCCESS};
use crate::adapters::{NoReports, rest};
use crate::model::message::Outcome;
use crate::model::reason::ReasonCode;
use crate::net::client::Answer;

/// Where the endpoints put their rows. For SMS results, the guide's example and its table of fields
/// disagree.
const LISTS: [&str; 4] = [
    "/body/data/resultUpdateList",
    "/body/data",
    "/messages",
    "/messageSearchResultResponse/messages",
];

/// Classifies the response to a message. The request and its recipient each have a code. If they
/// contradict each other, the outcome is unknown.
///
/// If a recipient is refused but its fallback can be sent, NHN sends that, and reports success for
/// the request.
pub(super) fn outcome(product: Product, has_fallback: bool, answer: &Answer) -> Outcome {
    let body = answer.json().unwrap_or_default();
    let (receipt, recipients) = match product {
        Product::Sms => (&body["body"]["data"], "sendResultList"),
        Product::Alimtalk => (&body["message"], "sendResults"),
    };
    let request = header_code(&body);
    let recipient = rest::code(&receipt[recipients][0]["resultCode"]);
    let has_failed = rest::code(&receipt["statusCode"]).as_deref() == Some("3");

    match (request.as_deref(), recipient.as_deref()) {
        (Some(SUCCESS), Some(SUCCESS)) if !has_failed => {
            rest::accepted(answer, SUCCESS, &receipt["requestId"])
        }
        (_, Some(SUCCESS)) => rest::unclear(answer, request),
        (Some(SUCCESS), Some(code)) if has_fallback => {
            rest::accepted(answer, code, &receipt["requestId"])
        }
        (Some(code), _) if has_fallback && codes::falls_back_after(code) => {
            rest::unclear(answer, request)
        }
        (Some(SUCCESS | ALL_RECIPIENTS_FAILED), Some(_)) => {
            codes::refusals(product).outcome(answer, recipient)
        }
        _ => codes::refusals(product).outcome(answer, request),
    }
}

/// The body of a successful response to a query.
pub(super) fn query(product: Product, answer: &Answer) -> Result<Value, NoReports> {
    let body = answer.json().unwrap_or_default();
    let reason = match header_code(&body).as_deref() {
        Some(SUCCESS) if answer.status == 200 => return Ok(body),
        None | Some(SUCCESS) => None,
        Some(SERVER_ERROR) => Some(ReasonCode::VendorBusy.with("the vendor had a server error")),
        // The SMS guide has no code for a wrong secret key.
        Some(code) => codes::refusals(product).account_reason(code).or_else(|| {
            Some(ReasonCode::VendorRefused.with(format_args!(
                "a query failed with code {code}; check app_key and secret_key"
            )))
        }),
    };
    Err(rest::query_failed(answer, reason))
}

/// The rows in a successful response to a query.
pub(super) fn rows(product: Product, answer: &Answer) -> Result<Vec<Value>, NoReports> {
    let mut body = query(product, answer)?;
    let list = LISTS
        .iter()
        .find_map(|list| body.pointer_mut(list).map(Value::take));

    match list {
        Some(Value::Array(rows)) => Ok(rows),
        // The guides mark the lists as nullable.
        Some(Value::Null) | None => Ok(Vec::new()),
        Some(_) => Err(rest::unexpected("has no list of rows")),
    }
}

pub(super) fn has_no_opt_out_service(answer: &Answer) -> bool {
    answer.json().and_then(|body| header_code(&body)).as_deref() == Some(NO_OPT_OUT_SERVICE)
}

fn header_code(body: &Value) -> Option<String> {
    rest::code(&body["header"]["resultCode"])
}
