//! Reads Solapi's responses and webhooks.

use jiff::Timestamp;
use ring::digest;
use serde_json::Value;

use super::ID_FIELD;
use super::codes::{GROUP_FAILED, GROUP_UNCLEAR, OVER_QUOTA, REFUSALS, REGISTERED, RESULTS};
use crate::adapters::contract::{Found, Page, Posted, WebhookError, WebhookRequest};
use crate::adapters::{NoReports, rest, short_text};
use crate::base::json;
use crate::model::message::Outcome;
use crate::model::reports::{Balance, Progress, Resemblance, VendorOptOut, VendorReport};
use crate::net::client::Answer;
use crate::settings::secret::Secret;

/// Classifies the response to a message. Status 200 may be a refusal. A response that lists the
/// message as both registered and refused proves nothing.
pub(super) fn outcome(answer: &Answer) -> Outcome {
    let body = answer.json().unwrap_or_default();
    let list = |name: &str| body[name].as_array().map_or(&[][..], Vec::as_slice);
    let status = |row: &Value| rest::code(&row["statusCode"]);
    let registered = list("messageList");
    let refused = list("failedMessageList");
    let error = rest::code(&body["errorCode"]);

    match (registered, refused, error) {
        (_, _, None) if group_failure(&body["groupInfo"]) == Some(OVER_QUOTA) => {
            REFUSALS.outcome(answer, Some(OVER_QUOTA.into()))
        }
        ([row], [], None) if status(row).as_deref() == Some(REGISTERED) => {
            rest::accepted(answer, REGISTERED, &row["messageId"])
        }
        (listed, [failed], _) if listed.iter().all(|row| status(row) == status(failed)) => {
            REFUSALS.outcome(answer, status(failed))
        }
        ([], [], error) if answer.status >= 400 => REFUSALS.outcome(answer, error),
        (_, _, error) => rest::unclear(answer, error),
    }
}

/// The body of a successful response to a query.
pub(super) fn query(answer: &Answer) -> Result<Value, NoReports> {
    REFUSALS.query(answer, "errorCode")
}

pub(super) fn rows(page: &Value) -> Result<impl Iterator<Item = &Value>, NoReports> {
    Ok(page["messageList"]
        .as_object()
        .ok_or_else(|| rest::unexpected("has no messageList"))?
        .values())
}

pub(super) fn next_key(page: &Value) -> Option<String> {
    page["nextKey"]
        .as_str()
        .filter(|key| !key.is_empty())
        .map(str::to_owned)
}

/// Reads a row of a list or of a webhook as a report. Codes 1xxx are refused requests, not results.
pub(super) fn report(row: &Value) -> Option<VendorReport> {
    let code = rest::code(&row["statusCode"]).filter(|code| !code.starts_with('1'))?;
    let mut report = RESULTS.report(short_text(&row["messageId"])?, &code, failure(row, &code));

    // A request that was refused for lack of credit can leave such a row behind, and its message is
    // retried under the same id.
    let may_be_refused_request =
        code == REGISTERED || (code.starts_with('2') && report.account_trouble);
    if !may_be_refused_request {
        report.message_id = rest::message_id(&row["customFields"][ID_FIELD]);
    }
    Some(report)
}

/// The group of a message that is registered, but has not been passed on.
pub(super) fn waiting_group(row: &Value) -> Option<&str> {
    row["groupId"].as_str().filter(|id| {
        rest::code(&row["statusCode"]).as_deref() == Some(REGISTERED)
            && rest::keys::is_identifier(id)
    })
}

/// The report for a message whose group has failed. A group can fail after its messages were
/// registered, and they then keep the code 2000. Only its log says why.
pub(super) fn group_report(row: &Value, group: &Value) -> Option<VendorReport> {
    let vendor_ref = short_text(&row["messageId"])?;
    let code = group_failure(group)?;
    Some(RESULTS.report(vendor_ref, code, Progress::Failed))
}

/// The stand-in code for a group that has failed.
fn group_failure(group: &Value) -> Option<&'static str> {
    let has_sent = ["sentTotal", "sentSuccess", "sentPending", "sentReplacement"]
        .iter()
        .any(|count| group["count"][count].as_u64() > Some(0));
    let mut log = group["log"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|entry| entry["message"].as_str());

    Some(match group["status"].as_str()? {
        "FAILED" | "DELETED"
            if !has_sent && log.any(|text| text.contains("발송량") && text.contains("초과")) =>
        {
            OVER_QUOTA
        }
        "FAILED" | "DELETED" if !has_sent => GROUP_FAILED,
        "FAILED" | "DELETED" | "SYSTEM-ERROR" => GROUP_UNCLEAR,
        _ => return None,
    })
}

/// The channel on which a row has failed. A row has a single code, so the failure of an Alimtalk
/// says nothing about its fallback, and the reverse.
fn failure(row: &Value, code: &str) -> Progress {
    let has_fallen_back = row["replacement"] == true || row["replacement"] == 1;
    let is_kakao = code.starts_with("31") || (row["type"] == "ATA" && !has_fallen_back);
    Progress::FailedOn(if is_kakao { "kakao" } else { "sms" })
}

/// Classifies the rows that carry our id. Those that may come from an earlier, refused attempt are
/// only shown to an operator.
pub(super) fn found(rows: &[Value]) -> Found {
    let resemblance = |row: &Value| {
        Some(Resemblance {
            vendor_ref: short_text(&row["messageId"])?,
            at_ms: row["dateCreated"]
                .as_str()
                .and_then(|date| date.parse().ok())
                .map(Timestamp::as_millisecond),
            status: rest::code(&row["statusCode"])?,
        })
    };
    rest::found(
        rows.iter().filter_map(report),
        rows.iter().filter_map(resemblance),
    )
}

/// Reads the balance, including points, which pay for messages just as cash does.
pub(super) fn balance(body: &Value) -> Result<Balance, NoReports> {
    let cash = body["balance"]
        .as_f64()
        .ok_or_else(|| rest::unexpected("has no balance"))?;
    Ok(Balance {
        amount: cash + body["point"].as_f64().unwrap_or(0.0),
        unit: "KRW".to_owned(),
    })
}

pub(super) fn opt_outs(page: &Value) -> Result<Page<VendorOptOut>, NoReports> {
    let rows = page["blackList"]
        .as_array()
        .ok_or_else(|| rest::unexpected("has no blackList"))?;
    let items = rest::korean_opt_outs(rows, "recipientNumber", "dateCreated")?;
    let cursor = next_key(page);
    Ok(Page {
        items,
        more: cursor.is_some(),
        cursor,
        ..Page::default()
    })
}

/// Verifies and reads a webhook request. Solapi sends the SHA-1 of the secret in a header.
pub(super) fn webhook(
    secret: &Secret,
    request: &WebhookRequest<'_>,
) -> Result<Posted, WebhookError> {
    let hash = digest::digest(
        &digest::SHA1_FOR_LEGACY_USE_ONLY,
        secret.reveal().as_bytes(),
    );
    let given = rest::webhook_header(request, "X-Solapi-Secret")?.to_ascii_lowercase();
    if secret.reveal().is_empty() || !Secret::new(hex::encode(hash)).is(&given) {
        return Err(WebhookError::Unverified);
    }

    let Some(Value::Array(events)) = json::strict(request.body) else {
        return Err(WebhookError::Malformed(
            "expected a JSON array of reports".into(),
        ));
    };

    // The SDK's model wraps each report in `data`, while receivers in the field read it flat.
    let reports = events
        .iter()
        .filter_map(|event| report(event.get("data").unwrap_or(event)))
        .collect();
    Ok(Posted {
        reports,
        ..Posted::default()
    })
}
