//! Reads Twilio's responses.

use serde_json::Value;

use super::codes::{ERRORS, NOT_FOUND, REFUSALS, STATUSES, TEST_CREDENTIALS};
use crate::adapters::rest::{self, Search};
use crate::adapters::{NoReports, short_text};
use crate::model::message::Outcome;
use crate::model::reports::{Balance, Progress, Resemblance, VendorReport};
use crate::net::client::Answer;
use crate::net::pace;

/// Classifies the response to a message.
pub(super) fn outcome(answer: &Answer) -> Outcome {
    let body = answer.json().unwrap_or_default();
    match answer.status {
        status @ 200..300 => rest::accepted(answer, &status.to_string(), &body["sid"]),
        _ => REFUSALS.outcome(answer, rest::code(&body["code"])),
    }
}

/// The body of a successful response to a query.
pub(super) fn query(answer: &Answer) -> Result<Value, NoReports> {
    REFUSALS.query(answer, "code")
}

/// Whether Twilio itself, rather than a proxy, says that the resource does not exist.
pub(super) fn is_missing(answer: &Answer) -> bool {
    answer.status == 404 && answer.json().is_some_and(|body| body["code"] == NOT_FOUND)
}

pub(super) fn has_test_credentials(answer: &Answer) -> bool {
    answer.status == 403
        && answer
            .json()
            .is_some_and(|body| body["code"] == TEST_CREDENTIALS)
}

/// Builds a report from a message's fields. The status decides. Twilio keeps adding error codes, so
/// an unlisted one still counts as a failure.
pub(super) fn report(sid: &Value, status: &Value, error: &Value) -> Option<VendorReport> {
    let sid = short_text(sid)?;
    let report = STATUSES.report(sid.clone(), &rest::code(status)?, Progress::Failed);
    if report.progress != Progress::Failed {
        return Some(report);
    }

    Some(match rest::code(error) {
        Some(error) if ERRORS.has(&error) => ERRORS.report(sid, &error, Progress::Failed),
        Some(error) => VendorReport {
            code: Some(error),
            ..report
        },
        None => report,
    })
}

/// The outgoing messages of a page that were created in the period.
pub(super) fn resemblances(page: &Value, search: &Search) -> Result<Vec<Resemblance>, NoReports> {
    let rows = page["messages"]
        .as_array()
        .ok_or_else(|| rest::unexpected("has no messages"))?;

    let period = search.start.as_millisecond()..=search.end.as_millisecond();
    let is_near = |row: &&Value| {
        row["direction"] != "inbound" && created_ms(row).is_none_or(|ms| period.contains(&ms))
    };
    let resemblance = |row: &Value| {
        Some(Resemblance {
            vendor_ref: short_text(&row["sid"])?,
            at_ms: created_ms(row),
            status: rest::code(&row["status"])?,
        })
    };

    Ok(rows
        .iter()
        .filter(is_near)
        .filter_map(resemblance)
        .collect())
}

/// The query of the next page, unless this page reaches back before the period. Only the query is
/// used, so that a response cannot choose where our token goes.
pub(super) fn next_query<'a>(page: &'a Value, search: &Search) -> Option<&'a str> {
    let oldest_ms = created_ms(page["messages"].as_array()?.last()?);
    let (_, query) = page["next_page_uri"].as_str()?.split_once('?')?;
    oldest_ms
        .is_none_or(|ms| ms >= search.start.as_millisecond())
        .then_some(query)
}

fn created_ms(row: &Value) -> Option<i64> {
    pace::http_date_ms(row["date_created"].as_str()?)
}

/// Reads the balance. None for an account without a balance of its own.
pub(super) fn balance(answer: &Answer) -> Result<Option<Balance>, NoReports> {
    if is_missing(answer) || has_test_credentials(answer) {
        return Ok(None);
    }

    let body = query(answer)?;
    let amount = short_text(&body["balance"]).and_then(|amount| amount.parse::<f64>().ok());
    match (amount, rest::code(&body["currency"])) {
        (Some(amount), Some(unit)) if amount.is_finite() => Ok(Some(Balance { amount, unit })),
        _ => Err(rest::unexpected("has no balance")),
    }
}
