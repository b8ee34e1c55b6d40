//! Classifies the response to a message by the rules in the settings.
//!
//! The verdicts are tried in the order `denied`, `not_sent`, `rejected`, `accepted`, and the first
//! that matches decides. The outcome is unknown if none matches.
//!
//! # Invariants
//!
//! - **A rule that cannot be evaluated is not skipped.** If the body may be truncated, or is not
//!   the JSON that the rule needs, a later verdict might match only because an earlier one could
//!   not. The outcome is then unknown.
//! - **No rule applies to 301, 302, 303, 307 or 308.** The first three are unknown, and the last
//!   two are not sent.
//! - **A web page is no acceptance by default.** A captive portal also responds with 200, so HTML
//!   is accepted only if the settings give `accepted`.

use super::HttpSettings;
use super::auth::Scheme;
use super::body::Body;
use super::matching::{Matched, RuleSet, Verdict, may_hide_refusal};
use crate::adapters::{not_sent, refusal_code};
use crate::base::text::identifier;
use crate::model::message::{NotSentKind, Outcome};
use crate::model::reason::ReasonCode;
use crate::net::client::Answer;
use crate::net::pace;

const REDIRECTED: &str = "redirected, not followed; set `url` to the new address";

pub fn read(settings: &HttpSettings, answer: &Answer) -> Outcome {
    let status = answer.status;
    let body = &Body::of(answer);
    let named_code = body.code(settings.vendor_code.as_deref());
    let unknown = |why: &str| Outcome::Unknown {
        code: Some(named_code.clone().unwrap_or_else(|| status.to_string())),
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

    let all_rules @ [.., accepted] = settings.rules();
    for rules in all_rules {
        let name = rules.verdict.key();
        let (code, captured) = match rules.test(status, body) {
            Matched::Yes { code, captured } => (code, captured),
            Matched::No if may_hide_refusal(rules, accepted, status, body) => {
                return unknown("the text is neither in UTF-8 nor in its declared charset");
            }
            Matched::No => continue,
            Matched::Undecidable(need) => {
                return unknown(&format!("the rule {} needs {need}", name));
            }
        };

        if contradicts(rules, accepted, status, body) {
            return unknown(&format!(
                "the response matches both {name} and accepted; correct the rules"
            ));
        }
        if rules.verdict == Verdict::Accepted && !settings.has_accepted_rule && answer.is_html() {
            return Outcome::Unknown {
                code: Some(code),
                reason: ReasonCode::HtmlResponse.with(format_args!(
                    "status {status} with a web page; check for a captive portal"
                )),
            };
        }

        let vendor_code = named_code.or(captured);
        return outcome(settings, rules.verdict, &code, vendor_code, answer, body);
    }

    let code = unlisted_code(accepted, body)
        .map(|code| format!(" (code {code})"))
        .unwrap_or_default();
    unknown(&format!(
        "no rule in the settings matches this response{code}"
    ))
}

/// The outcome of a verdict. `listed` is the code or status that the rule matched.
fn outcome(
    settings: &HttpSettings,
    verdict: Verdict,
    listed: &str,
    vendor_code: Option<String>,
    answer: &Answer,
    body: &Body,
) -> Outcome {
    let status = answer.status;
    let code = vendor_code.unwrap_or_else(|| listed.to_owned());
    let why = || {
        let rule = if listed == status.to_string() {
            String::new()
        } else {
            format!(" and code {listed}")
        };
        // The reason can reach logs and alerts.
        let own = if code != listed && identifier::is_plain(&code) {
            format!(" (code {code})")
        } else {
            String::new()
        };
        format!(
            "status {status}{rule}{own}, which the settings list as {}",
            verdict.key()
        )
    };

    let (kind, reason) = match verdict {
        Verdict::Accepted => {
            return Outcome::Accepted {
                code,
                vendor_ref: body.field(settings.vendor_ref.as_deref()),
            };
        }
        Verdict::Rejected => {
            return Outcome::Rejected {
                reason: ReasonCode::VendorRejected.with(why()),
                code,
            };
        }
        Verdict::Denied if status == 402 => {
            (NotSentKind::Denied, ReasonCode::NoBalance.with(why()))
        }
        Verdict::Denied => {
            let is_timed = settings.auth.iter().any(Scheme::signs_the_time);
            let clock = if is_timed {
                ", and this server's clock"
            } else {
                ""
            };
            let detail = format!("{}; check the credentials and the account{clock}", why());
            (NotSentKind::Denied, ReasonCode::AccessDenied.with(detail))
        }
        _ if status == 429 => (
            NotSentKind::Throttled(pace::wait_after_refusal(answer)),
            ReasonCode::VendorBusy.with(why()),
        ),
        _ => (NotSentKind::Refused, refusal_code(status).with(why())),
    };
    not_sent(kind, Some(code), reason)
}

/// Whether a refusal is in doubt, because the body also says that the message was accepted. A
/// denied message is retried without limit, and a pattern is easily too wide. Between other rules,
/// their order decides.
fn contradicts(matching: RuleSet<'_>, accepted: RuleSet<'_>, status: u16, body: &Body) -> bool {
    let is_match =
        |rules: RuleSet<'_>, body: &Body| matches!(rules.test(status, body), Matched::Yes { .. });
    let is_risky = match matching.verdict {
        Verdict::Accepted => false,
        Verdict::Denied => true,
        _ => !is_match(matching, &body.without_text()),
    };
    is_risky && is_match(accepted, body) && !is_match(accepted, &Body::default())
}

/// The vendor's code, if it is a small number. Any other value could be an echo of a secret or of
/// the recipient.
fn unlisted_code(accepted: RuleSet<'_>, body: &Body) -> Option<i32> {
    let code = body.field(accepted.first_pointer())?;
    if code.len() > 5 {
        return None;
    }
    code.parse().ok()
}

#[cfg(test)]
mod tests;
