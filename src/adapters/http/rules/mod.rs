//! What a response means by the rules of the settings: `denied`, `not_sent`, `rejected` and `accepted` in this order, else unknown.

use serde_json::Value;

use super::HttpSettings;
use super::auth::Scheme;
use super::matching::{Matched, RuleSet, Verdict};
use crate::adapters::{not_sent, refusal_code, short_text};
use crate::model::message::{NotSentKind, Outcome};
use crate::model::reason::ReasonCode;
use crate::net::client::Answer;
use crate::net::pace;

const REDIRECTED: &str = "redirected, not followed; set `url` to the new address";

pub fn read(settings: &HttpSettings, answer: &Answer) -> Outcome {
    let status = answer.status;
    let unknown = |why: &str| Outcome::Unknown {
        code: Some(status.to_string()),
        reason: ReasonCode::UnclearResponse.with(format_args!("status {status}: {why}")),
    };
    match status {
        // These ask for the same request at another URL, so it was not processed.
        307 | 308 => {
            let reason = refusal_code(status).with(format_args!("status {status}: {REDIRECTED}"));
            return not_sent(NotSentKind::Refused, Some(status.to_string()), reason);
        }
        // These may follow a processed request, so no rule may classify them as *not sent*.
        301..=303 => return unknown(REDIRECTED),
        _ => {}
    }
    let json = answer.json();
    let json = json.as_ref();
    let all_rules @ [.., accepted] = settings.rules();
    for rules in all_rules {
        return match rules.test(status, json) {
            Matched::No => continue,
            Matched::Undecidable => {
                let name = rules.verdict.key();
                unknown(&format!("the rule {name} needs JSON, but the response is truncated or is not JSON"))
            }
            // A denied message is retried without limit, so contradictory rules could send it many times.
            Matched::Yes { .. }
                if rules.verdict == Verdict::Denied && body_matches(accepted, status, json) =>
            {
                unknown("the response matches both denied and accepted; correct the rules")
            }
            Matched::Yes { code }
                if rules.verdict == Verdict::Accepted && !settings.has_accepted_rule && answer.is_html() =>
            {
                Outcome::Unknown {
                    code: Some(code),
                    reason: ReasonCode::HtmlResponse
                        .with(format_args!("status {status} with a web page; check for a captive portal")),
                }
            }
            Matched::Yes { code } => outcome(settings, rules.verdict, code, answer, json),
        };
    }
    let code = unlisted_code(accepted, json).map(|code| format!(" (code {code})")).unwrap_or_default();
    unknown(&format!("no rule in the settings matches this response{code}"))
}

fn outcome(
    settings: &HttpSettings,
    verdict: Verdict,
    code: String,
    answer: &Answer,
    json: Option<&Value>,
) -> Outcome {
    let status = answer.status;
    let why = || {
        let code = if code == status.to_string() { String::new() } else { format!(" and code {code}") };
        format!("status {status}{code}, which the settings list as {}", verdict.key())
    };
    let (kind, reason) = match verdict {
        Verdict::Accepted => {
            return Outcome::Accepted { code, vendor_ref: vendor_ref(settings.vendor_ref.as_deref(), json) };
        }
        Verdict::Rejected => {
            return Outcome::Rejected { reason: ReasonCode::VendorRejected.with(why()), code };
        }
        Verdict::Denied if status == 402 => (NotSentKind::Denied, ReasonCode::NoBalance.with(why())),
        Verdict::Denied => {
            let is_timed = settings.auth.iter().any(Scheme::signs_the_time);
            let clock = if is_timed { ", and this server's clock" } else { "" };
            let detail = format!("{}; check the credentials and the account{clock}", why());
            (NotSentKind::Denied, ReasonCode::AccessDenied.with(detail))
        }
        _ if status == 429 => {
            (NotSentKind::Throttled(pace::wait_after_refusal(answer)), ReasonCode::VendorBusy.with(why()))
        }
        _ => (NotSentKind::Refused, refusal_code(status).with(why())),
    };
    not_sent(kind, Some(code), reason)
}

/// Whether the rules match because of the body, and not by the status alone.
fn body_matches(rules: RuleSet<'_>, status: u16, json: Option<&Value>) -> bool {
    rules.test(status, None) == Matched::Undecidable
        && matches!(rules.test(status, json), Matched::Yes { .. })
}

/// The vendor's code, if it is a small number. Any other value could be an echo of a secret or of the recipient.
fn unlisted_code(accepted: RuleSet<'_>, json: Option<&Value>) -> Option<i32> {
    let code = short_text(json?.pointer(accepted.first_pointer()?)?)?;
    code.parse().ok().filter(|_| code.len() <= 5)
}

pub(super) fn vendor_ref(pointer: Option<&str>, json: Option<&Value>) -> Option<String> {
    short_text(json?.pointer(pointer?)?)
}

#[cfg(test)]
mod tests;
