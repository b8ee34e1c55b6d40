//! Classifies the response to a message by the rules in the settings.
//!
//! The verdicts are tried in the order `denied`, `throttled`, `not_sent`, `rejected`, `accepted`,
//! and the first that matches decides. The outcome is unknown if none matches.
//!
//! # Invariants
//!
//! - **A rule that cannot be evaluated is not skipped.** If the body may be truncated, or is not
//!   the JSON that the rule needs, a later verdict might match only because an earlier one could
//!   not. The outcome is then unknown. Only `throttled` yields to a match of `not_sent`, because
//!   both say that nothing was sent.
//! - **A redirect proves nothing,** because a gateway may send first and redirect then. No rule
//!   applies to 301, 302 or 303. To 307 and 308, only a rule that names them applies.
//! - **No default overrules a written rule for a 403's body.** Payment APIs decline a card with 403,
//!   and the defaults would try the charge again.
//! - **A 403 with a web page is no refusal by default.** A firewall can replace the response to a
//!   message that was sent.
//! - **A web page is no acceptance by default.** A captive portal also responds with 200, so HTML
//!   is accepted only if the settings give `accepted`. So is JSON whose `success` or `ok` is false.

use super::HttpSettings;
use super::body::Body;
use super::matching::{Matched, RuleKind, RuleSet, may_hide_refusal};
use crate::adapters::{is_denial, not_sent, refusal_code};
use crate::base::text::identifier;
use crate::base::text::pattern::is_match;
use crate::model::message::{NotSentKind, Outcome};
use crate::model::reason::{self, ReasonCode};
use crate::net::client::Answer;
use crate::net::pace;

const REDIRECTED: &str = "redirected, not followed; set `url` to the new address";

const FIREWALL: &str = "a web page, which a firewall can also return after the message was sent. \
                        Only if it always means that nothing was sent, write denied = { status = [401, 403] }";

/// The details of rejections that probably come from a proxy, and not from the vendor.
const NO_CERTIFICATE: &str =
    "status 400 from nginx: it refuses the client certificate; check `client_cert`";
const NO_ROUTE: &str =
    "status 404 without JSON: `url` may be wrong, or a proxy has no route to the vendor";

pub(super) fn read(settings: &HttpSettings, answer: &Answer) -> Outcome {
    let status = answer.status;
    let body = &Body::of(answer);
    let named_code = body.code(settings.vendor_code.as_deref());
    let unknown = |why: &str| Outcome::Unknown {
        code: Some(named_code.clone().unwrap_or_else(|| status.to_string())),
        reason: ReasonCode::UnclearResponse.with(format_args!("status {status}: {why}")),
    };

    // These may follow a processed request, so no rule may classify them as *not sent*.
    if matches!(status, 301..=303) {
        return unknown(REDIRECTED);
    }

    let all_rules @ [_, _, retried, _, accepted] = applicable(settings, status);
    let skips_defaults = overrules_defaults(all_rules, status, body);
    for rules in all_rules {
        if skips_defaults && !settings.is_written(rules.kind) {
            continue;
        }

        let name = rules.kind.key();
        let (code, captured) = match rules.test(status, body) {
            Matched::Yes { code, captured } => (code, captured),
            Matched::No if may_hide_refusal(rules, accepted, status, body) => {
                return unknown("the text is neither in UTF-8 nor in its declared charset");
            }
            Matched::No => continue,
            Matched::Undecidable(_)
                if rules.kind == RuleKind::Throttled
                    && !skips_defaults
                    && retried.is_match(status, body) =>
            {
                continue;
            }
            Matched::Undecidable(need) => {
                return unknown(&format!("the rule {} needs {need}", name));
            }
        };

        if status == 403 && !settings.is_written(rules.kind) && is_error_page(answer) {
            return unknown(FIREWALL);
        }
        if contradicts(rules, accepted, status, body) {
            return unknown(&format!(
                "the response matches both {name} and accepted; correct the rules"
            ));
        }
        let is_accepted_by_default =
            rules.kind == RuleKind::Accepted && !settings.is_written(RuleKind::Accepted);
        if is_accepted_by_default && let Some(field) = body.false_success_field() {
            return unknown(&format!(
                "`{field}` is false in the response; set `accepted` and `rejected`"
            ));
        }
        if is_accepted_by_default && answer.is_html() {
            return Outcome::Unknown {
                code: Some(code),
                reason: ReasonCode::HtmlResponse.with(format_args!(
                    "status {status} with a web page; check for a captive portal, or set `accepted`"
                )),
            };
        }

        let vendor_code = named_code.or(captured);
        return outcome(settings, rules.kind, &code, vendor_code, answer, body);
    }

    if matches!(status, 307 | 308) {
        return unknown(REDIRECTED);
    }
    let code = unlisted_code(accepted, body)
        .map(|code| format!(" (code {code})"))
        .unwrap_or_default();
    unknown(&format!(
        "no rule in the settings matches this response{code}"
    ))
}

/// The rules that may decide about this status, in their order.
fn applicable(settings: &HttpSettings, status: u16) -> [RuleSet<'_>; 5] {
    match status {
        307 | 308 => settings.rules().map(|rules| rules.naming(status)),
        _ => settings.rules(),
    }
}

/// Whether a rule names 403, tests the body and matches. No default does that.
fn overrules_defaults(all_rules: [RuleSet<'_>; 5], status: u16, body: &Body) -> bool {
    status == 403
        && all_rules
            .iter()
            .any(|rules| rules.naming(status).testing_body().is_match(status, body))
}

/// Whether the body is a web page, or a fragment of one. An API's error in XML or text is neither,
/// whatever its content type.
fn is_error_page(answer: &Answer) -> bool {
    let kind = answer.header("content-type").unwrap_or_default();
    let text = answer.utf8();
    let text = String::from_utf8_lossy(&text);

    // The client decompresses nothing.
    let encoding = answer.header("content-encoding").unwrap_or("identity");
    if is_match!(r"(?i)^text/html", kind) && encoding != "identity" {
        return true;
    }

    let has_xml_type = is_match!(r"(?i)^(?:text|application)/(?:[\w.-]+\+)?xml", kind)
        && !is_match!(r"(?i)/xhtml", kind);
    if has_xml_type || is_match!(r"^\s*<\?xml\s", &text) {
        return is_match!(r"(?i)<(?:!doctype\s+)?html[\s/>]", &text);
    }

    let is_soap = is_match!(r"^[^>]*(?:\?>\s*)?<(?:\w+:)?Envelope\b", &text);
    let has_markup = is_match!(
        r"(?i)<(?:!doctype html|html|head|body|title|meta|link|script|style|iframe|form|table|h[1-6]|div|center|p|pre|br|hr|a|b|i|img|font|span|strong|ul)[\s/>]",
        &text
    );
    answer.is_html() || has_markup && !is_soap && answer.json().is_none()
}

/// The detail of a rejection that probably concerns the destination, and not the message.
fn proxys_rejection(settings: &HttpSettings, answer: &Answer, body: &Body) -> Option<&'static str> {
    let [.., accepted] = settings.rules();
    let is_about_certificate =
        |text: &str| text.contains("SSL certificate") && text.contains("<title>400 ");

    match answer.status {
        404 if body.is_json() || settings.is_written(RuleKind::Rejected) => None,
        404 if !accepted.is_match(404, body) => Some(NO_ROUTE),
        400 if body.text.as_deref().is_some_and(is_about_certificate) => Some(NO_CERTIFICATE),
        _ => None,
    }
}

/// Says which rule decides about a response.
pub(super) fn explain(settings: &HttpSettings, answer: &Answer) -> String {
    let body = Body::of(answer);
    let all_rules @ [_, throttled, ..] = applicable(settings, answer.status);

    let verdict = match read(settings, answer) {
        Outcome::Accepted { .. } => RuleKind::Accepted,
        Outcome::Rejected { .. } => RuleKind::Rejected,
        outcome if is_denial(&outcome) => RuleKind::Denied,
        Outcome::NotSent { .. } if throttled.is_match(answer.status, &body) => RuleKind::Throttled,
        Outcome::NotSent { .. } => RuleKind::NotSent,
        Outcome::Unknown { reason, .. } => return format!("none ({})", reason::detail(&reason)),
    };

    let rule = all_rules
        .into_iter()
        .filter(|rules| rules.kind == verdict)
        .find_map(|rules| rules.show_match(answer.status, &body));
    let origin = if settings.is_written(verdict) {
        ""
    } else {
        " (the default)"
    };
    format!(
        "{}{origin}",
        rule.unwrap_or_else(|| verdict.key().to_owned())
    )
}

/// The outcome of a verdict. `listed` is the code or status that the rule matched.
fn outcome(
    settings: &HttpSettings,
    verdict: RuleKind,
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
        let whose = if settings.is_written(verdict) {
            "settings"
        } else {
            "default rules"
        };
        format!(
            "status {status}{rule}{own}, which the {whose} list as {}",
            verdict.key()
        )
    };

    let (kind, reason) = match verdict {
        RuleKind::Accepted => {
            return Outcome::Accepted {
                code,
                vendor_ref: body.field(settings.vendor_ref.as_deref()),
            };
        }
        RuleKind::Rejected => {
            let from_proxy = proxys_rejection(settings, answer, body);
            let detail = from_proxy.map_or_else(why, str::to_owned);
            return Outcome::Rejected {
                reason: ReasonCode::VendorRejected.with(detail),
                code,
                is_from_proxy: from_proxy.is_some(),
            };
        }
        RuleKind::Denied if status == 402 => {
            (NotSentKind::Denied, ReasonCode::NoBalance.with(why()))
        }
        RuleKind::Denied => {
            let is_timed = settings.signs_the_time();
            let clock = if is_timed {
                ", and this server's clock"
            } else {
                ""
            };
            let detail = format!("{}; check the credentials and the account{clock}", why());
            (NotSentKind::Denied, ReasonCode::AccessDenied.with(detail))
        }
        _ if status == 429 || verdict == RuleKind::Throttled => (
            NotSentKind::throttled(pace::wait_after_refusal(answer)),
            ReasonCode::VendorBusy.with(why()),
        ),
        _ if matches!(status, 307 | 308) => (
            NotSentKind::Refused,
            refusal_code(status).with(format_args!("status {status}: {REDIRECTED}")),
        ),
        _ => (NotSentKind::Refused, refusal_code(status).with(why())),
    };
    not_sent(kind, Some(code), reason)
}

/// Whether a refusal is in doubt, because the body also says that the message was accepted. A
/// denied or throttled message is retried without limit, a pattern is easily too wide, and a field's
/// mere presence is too weak for a retry. Between other rules, their order decides.
fn contradicts(matching: RuleSet<'_>, accepted: RuleSet<'_>, status: u16, body: &Body) -> bool {
    let is_match = |rules: RuleSet<'_>, body: &Body| rules.is_match(status, body);
    let is_risky = match matching.kind {
        RuleKind::Accepted => false,
        verdict if verdict.retries_without_limit() => true,
        RuleKind::NotSent => {
            let exact = matching.only(|rule| rule.lists_values() || !rule.tests_body());
            !is_match(exact, body)
        }
        _ => !is_match(matching, &body.without_text()),
    };
    is_risky && is_match(accepted, body) && !is_match(accepted, &Body::default())
}

/// The vendor's code as it was written, if it is a small number. Any other value could be an echo of
/// a secret or of the recipient.
fn unlisted_code(accepted: RuleSet<'_>, body: &Body) -> Option<String> {
    let code = body.field(accepted.first_pointer())?;
    let is_small_number = code.len() <= 5 && code.parse::<i32>().is_ok();
    is_small_number.then_some(code)
}

#[cfg(test)]
mod tests;
