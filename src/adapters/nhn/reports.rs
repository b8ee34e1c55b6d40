//! Reads NHN's delivery results from lists and webhooks.

use serde_json::Value;

use super::Product;
use super::codes::{self, ALIMTALK_RESULTS, OPEN, REFUSED, SMS_RESULTS};
use crate::adapters::contract::{Found, Posted, WebhookError, WebhookRequest};
use crate::adapters::{rest, short_text};
use crate::base::json;
use crate::model::reason::ReasonCode;
use crate::model::reports::{Progress, Resemblance, VendorReport};
use crate::settings::secret::Secret;

/// Reads a row of a list or of a webhook as a report.
///
/// NHN also lists requests that it refused, and such a message is retried under the same id. A row
/// therefore names our message only if its status, a network's result code or a fallback that has
/// begun shows that the request was accepted.
pub(super) fn read(product: Product, row: &Value) -> Option<VendorReport> {
    let is_accepted = matches!(
        status(row).as_deref(),
        Some("1" | "2" | "3" | "7" | "COMPLETED")
    );
    let has_fallen_back = matches!(
        row["resendStatus"].as_str(),
        Some("RSC03" | "RSC04" | "RSC05")
    );

    let is_refusal = |code: &str| code.starts_with('-') || has_fallen_back && code == "MRC02";
    let code = match rest::code(&row["resultCode"]) {
        Some(code) if !is_refusal(&code) => code,
        None if is_accepted => OPEN.to_owned(),
        _ if has_fallen_back => REFUSED.to_owned(),
        _ => return None,
    };
    let is_from_network = code.len() == 4 && code.bytes().all(|byte| byte.is_ascii_digit());

    let id = short_text(&row["requestId"])?;
    let mut report = match product {
        Product::Sms => SMS_RESULTS.report(id, &code, Progress::FailedOn("sms")),
        Product::Alimtalk => with_fallback(
            ALIMTALK_RESULTS.report(id, &code, Progress::FailedOn("kakao")),
            row,
        ),
    };
    if is_accepted || is_from_network || has_fallen_back {
        report.message_id = rest::message_id(&row["senderGroupingKey"]);
    }
    Some(report)
}

fn status(row: &Value) -> Option<String> {
    rest::code(&row["msgStatus"]).or_else(|| rest::code(&row["messageStatus"]))
}

/// Combines Kakao's result with the state of the fallback, which lists have and webhooks lack.
fn with_fallback(mut report: VendorReport, row: &Value) -> VendorReport {
    let Some(state) = rest::code(&row["resendStatus"]) else {
        return report;
    };

    // The guide describes this as the code of the request for the text, but a network's code is
    // understood too.
    let code = rest::code(&row["resendResultCode"]);
    let refusals = codes::refusals(Product::Sms);
    let sms = code.as_deref().map(|code| {
        if refusals.has(code) {
            return Progress::Failed;
        }
        let result = SMS_RESULTS.report(String::new(), code, Progress::Failed);
        result.progress
    });

    let (progress, text) = match (report.progress, state.as_str(), sms) {
        (Progress::Delivered, ..) => return report,
        // The SMS product has taken the request. The text has a result of its own.
        (progress, "RSC04", _) => (progress, report.text),
        (Progress::FailedOn(_), "RSC02" | "RSC03", _) => (
            Progress::Accepted,
            ReasonCode::Report.with("the fallback text is on its way"),
        ),
        (Progress::FailedOn(_), "RSC01", _)
        | (Progress::FailedOn(_), "RSC05", Some(Progress::Failed)) => {
            (Progress::Failed, report.text)
        }
        // NHN also calls a timeout a failure.
        (Progress::FailedOn(_), "RSC05", Some(_)) => (
            Progress::Uncertain,
            ReasonCode::DeliveryUncertain.with("the fallback text was not confirmed"),
        ),
        _ => return report,
    };

    report.item = format!("{} {state}", report.item);
    report.progress = progress;
    report.text = text;
    if progress == Progress::Failed
        && let Some(reason) = code.and_then(|code| refusals.account_reason(&code))
    {
        report.text = reason;
        report.account_trouble = true;
    }
    report
}

/// Classifies the rows that carry our id.
pub(super) fn found(product: Product, rows: &[Value]) -> Found {
    let resemblance = |row: &Value| {
        Some(Resemblance {
            vendor_ref: short_text(&row["requestId"])?,
            at_ms: None,
            status: status(row)?,
        })
    };
    rest::found(
        rows.iter().filter_map(|row| read(product, row)),
        rows.iter().filter_map(resemblance),
    )
}

/// Verifies and reads a webhook request. NHN's "signature" is a fixed text that the customer
/// chooses.
pub(super) fn webhook(
    secret: &Secret,
    request: &WebhookRequest<'_>,
) -> Result<Posted, WebhookError> {
    if !secret.is(rest::webhook_header(request, "X-Toast-Webhook-Signature")?) {
        return Err(WebhookError::Unverified);
    }

    let body = json::strict(request.body).unwrap_or_default();
    let hooks = body["hooks"]
        .as_array()
        .ok_or_else(|| WebhookError::Malformed("expected JSON with a list of hooks".into()))?;
    let product = |hook: &Value| {
        if hook["kakaoMessageType"].is_string() {
            Product::Alimtalk
        } else {
            Product::Sms
        }
    };

    let mut posted = Posted::default();
    match body["event"].as_str() {
        Some("MESSAGE_RESULT_UPDATE") => {
            let reports = hooks.iter().filter_map(|hook| read(product(hook), hook));
            posted.reports.extend(reports);
        }
        Some("UNSUBSCRIBE") => {
            posted.opt_outs = rest::korean_opt_outs(hooks, "recipientNo", "createdDateTime")
                .map_err(|_| WebhookError::Malformed("the hooks have no recipientNo".into()))?;
        }
        _ => {}
    }
    Ok(posted)
}
