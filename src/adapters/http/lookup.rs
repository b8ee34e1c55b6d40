//! `lookup`: what a status endpoint says about a message whose outcome is unknown.
//!
//! "Not found" lets a message go again, so a response that does not answer the question must never
//! pass for it. Such are a proxy's 404, and the vendor's refusal of the account or of the rate.

use std::sync::LazyLock;
use std::time::Duration;

use regex_lite::{NoExpand, Regex};
use toml::de::DeValue;

use super::HttpSettings;
use super::body::Body;
use super::matching::{Matched, RuleKind, RuleSet, Rules, may_hide_refusal};
use crate::adapters::contract::Found;
use crate::adapters::{NoReports, refusal_code, rest};
use crate::base::text::pattern::is_match;
use crate::model::lifecycle::Status;
use crate::model::reason::ReasonCode;
use crate::model::reports::LookedUp;
use crate::net::client::Answer;
use crate::net::pace;
use crate::settings::reader::Section;
use crate::settings::values::{duration, safe_url, yes_or_no};

/// The place of the id in `url`. It may also be spelled as in the destination's templates.
static ID: LazyLock<Regex> = LazyLock::new(|| {
    let pattern = r"\{\{-?\s*message_id\s*(?:\|\s*urlencode\s*)?-?\}\}|\{\s*message_id\s*\}";
    Regex::new(pattern).expect("a valid pattern")
});

/// What a lookup can say: the message is SENT, or FAILED, or it certainly never arrived.
const KINDS: [RuleKind; 3] = [
    RuleKind::Accepted,
    RuleKind::Rejected,
    RuleKind::NeverReceived,
];

/// `lookup`: a GET that names the message id, with the headers of the destination.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct LookUpSettings {
    /// Contains `{message_id}` or `{{ message_id }}`.
    pub url: String,
    rules: Rules,
    /// The delay before `never_received` is trusted, because the request may still be in
    /// flight.
    pub never_received_after: Duration,
}

impl LookUpSettings {
    pub(super) fn read(section: &Section<'_>) -> Option<Self> {
        if section.is_off("lookup") || !section.has("lookup") {
            return None;
        }

        let lookup = section.table("lookup");
        let insecure_http = lookup.get("insecure_http", "false", yes_or_no);
        let url = |value: &DeValue<'_>| {
            let text = value.as_str().filter(|text| ID.is_match(text));
            let text = text.ok_or("must contain {message_id}")?;
            let example = with_id(text, "ow-1");
            safe_url(insecure_http)(&DeValue::String(example.into()))?;
            Ok(text.to_owned())
        };

        let mut rules = Rules::default();
        for kind in KINDS {
            rules.read(&lookup, kind, "[]");
        }

        let settings = Self {
            url: lookup.required(
                "url",
                "\"https://api.example.com/messages/{message_id}\"",
                url,
            ),
            never_received_after: lookup.get("never_received_after", "'10m'", duration("1s", "7d")),
            rules,
        };

        let rules @ [.., never_received] = settings.rules();
        if lookup.are_sound(&["accepted", "rejected", "never_received"])
            && rules.iter().all(|rule| rule.is_empty())
        {
            section.problem(
                "lookup",
                "has no rule with a status, expected accepted, rejected or never_received",
            );
        }

        if never_received
            .bare_statuses()
            .any(|status| status != 404 && status != 410)
        {
            let what = "can match by status alone only for 404 and 410; for any other status, add json \
                        and equals";
            lookup.problem("never_received", what);
        }

        Some(settings)
    }

    pub(super) fn rules(&self) -> [RuleSet<'_>; 3] {
        KINDS.map(|kind| self.rules.of(kind))
    }

    /// The URL that asks for this percent-encoded id.
    pub(super) fn url_for(&self, encoded_id: &str) -> String {
        with_id(&self.url, encoded_id)
    }

    /// Whether the URL keeps a placeholder, or a part of one, such as `{recipient}` or the `$` of
    /// `${message_id}`.
    pub(super) fn has_literal_placeholder(&self) -> bool {
        is_match!(
            r"\{\{|\{%|\{[\w.]+\}|[$#]<ID>|\{<ID>\}",
            &self.url_for("<ID>")
        )
    }

    pub(super) fn can_resend(&self) -> bool {
        let [.., never_received] = self.rules();
        !never_received.is_empty()
    }

    /// What a response says about the message. An error is a failed lookup.
    pub(super) fn interpret(
        &self,
        destination: &HttpSettings,
        answer: &Answer,
    ) -> Result<Found, NoReports> {
        let status = answer.status;
        let body = Body::of(answer);
        let inconclusive = || {
            Found::Inconclusive(ReasonCode::UnclearResponse.with(format_args!(
                "status {status} with an unexpected body proves nothing, because a proxy may have sent it. \
                 If it is the vendor's own response, add a test for that body to `lookup.never_received`"
            )))
        };

        let received = Body::as_received(answer);
        let [accepted, ..] = self.rules();
        if accepted.is_match(status, &received) && !accepted.is_match(status, &body) {
            return Err(rest::unexpected(
                "matches `lookup.accepted`, but has no Content-Length and may be truncated",
            ));
        }

        let is_recognised = self.rules().into_iter().any(|rules| {
            rules
                .only(|rule| rule.needs_content())
                .is_match(status, &body)
        });
        if !is_recognised {
            if let Some(failure) = refusal(destination, answer, &received) {
                return Err(failure);
            }

            let is_text = !body.is_json() && !answer.body.trim_ascii().is_empty();
            if matches!(status, 404 | 410) && is_text {
                return Ok(inconclusive());
            }
        }

        match self.judge(destination, answer) {
            Some(verdict) => Ok(Found::ByRule(verdict)),
            None if self.means_not_found(answer) => Ok(Found::Nothing),
            None if matches!(status, 404 | 410) => Ok(inconclusive()),
            None if status < 300 => Err(rest::unexpected("matches no rule of `lookup`")),
            None => Err(rest::query_failed(answer, None)),
        }
    }

    /// Whether a response without a verdict means "not found". Without a `never_received` rule, any
    /// JSON does, such as an empty list. A portal's HTML page never does.
    pub(super) fn means_not_found(&self, answer: &Answer) -> bool {
        let [accepted, rejected, never_received] = self.rules();
        let body = Body::of(answer);
        let is_match = |rules: RuleSet<'_>| rules.is_match(answer.status, &body);

        if is_match(never_received) {
            return !is_match(accepted) && !is_match(rejected);
        }
        match answer.status {
            404 | 410 => never_received.testing_body().is_empty(),
            204 => never_received.is_empty(),
            200 => never_received.is_empty() && body.json.is_some(),
            _ => false,
        }
    }

    /// Reads a response, which must match exactly one outcome.
    pub(super) fn judge(&self, destination: &HttpSettings, answer: &Answer) -> Option<LookedUp> {
        let body = Body::of(answer);
        let [accepted, refusals @ ..] = self.rules();
        if refusals
            .into_iter()
            .any(|rules| may_hide_refusal(rules, accepted, answer.status, &body))
        {
            return None;
        }

        let mut found =
            self.rules()
                .into_iter()
                .filter_map(|rules| match rules.test(answer.status, &body) {
                    Matched::Yes { code, captured } => Some((rules.kind, captured.unwrap_or(code))),
                    Matched::No | Matched::Undecidable(_) => None,
                });
        let (Some((verdict, code)), None) = (found.next(), found.next()) else {
            return None;
        };

        let is_absent = verdict == RuleKind::NeverReceived
            || verdict == RuleKind::Rejected && matches!(answer.status, 404 | 410);
        if is_absent && destination.lookup_may_miss() {
            return None;
        }

        let (status, vendor_ref) = match verdict {
            RuleKind::Accepted => (Status::Sent, body.field(destination.vendor_ref.as_deref())),
            RuleKind::NeverReceived => (Status::Pending, None),
            _ => (Status::Failed, None),
        };
        let code = body
            .code(destination.vendor_code.as_deref())
            .unwrap_or(code);
        Some(LookedUp {
            status,
            code,
            vendor_ref,
        })
    }
}

/// The failure of a lookup whose body is one that the destination's rules know as a refusal. A
/// status alone does not count: `denied` may list 404, which means something else in a lookup.
fn refusal(destination: &HttpSettings, answer: &Answer, body: &Body) -> Option<NoReports> {
    let status = answer.status;
    let matching = destination
        .rules()
        .into_iter()
        .find(|rules| rules.kind.sends_again() && rules.testing_body().is_match(status, body))?;

    let (code, wait) = match matching.kind {
        RuleKind::Denied => (ReasonCode::AccessDenied, pace::pause(answer)),
        RuleKind::Throttled => (ReasonCode::VendorBusy, pace::wait_after_refusal(answer)),
        _ => (refusal_code(status), pace::pause(answer)),
    };
    let reason = code.with(format_args!(
        "status {status} with a body that the settings list as {}",
        matching.kind.key()
    ));
    Some(NoReports { reason, wait })
}

fn with_id(url: &str, id: &str) -> String {
    ID.replace_all(url, NoExpand(id)).into_owned()
}

#[cfg(test)]
mod tests;
