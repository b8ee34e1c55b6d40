//! The settings of `type = "http"`, and the checks across their keys.

use std::collections::BTreeMap;
use std::time::Duration;

use http::HeaderValue;
use toml::de::DeValue;

use super::auth::Scheme;
use super::headers::{self, header_name_or_none};
use super::lookup::LookUpSettings;
use super::matching::{Match, MoreRules, RuleSet, Verdict};
use super::rule_syntax::json_pointer;
use super::template::{Escaping, Scope, Template};
use super::webhook::Webhook;
use crate::model::content::Limits;
use crate::settings::reader::{Section, wrong};
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{duration, text, unless_empty, whole};

/// `type = "http"`
#[derive(Clone, PartialEq, Debug)]
pub struct HttpSettings {
    /// The headers that are sent with every request.
    pub headers: Vec<(String, Secret)>,
    /// The header that carries the message id; empty = none.
    pub reference_header: String,
    /// Maximum length of a message id at the receiver.
    pub reference_bytes_max: usize,
    /// The header by which the receiver deduplicates, if it does; empty = none.
    pub idempotency_header: String,
    /// How long after the first attempt an unknown outcome may be retried with the same key.
    pub idempotency_window: Duration,
    /// The body's media type.
    pub content_type: String,
    /// The body's template. `None` sends the payload unchanged.
    pub body: Option<Template>,
    /// The responses that mean SENT.
    pub accepted: Match,
    /// The responses that mean FAILED.
    pub rejected: Match,
    /// The responses that mean certainly not sent.
    pub not_sent: Match,
    /// JSON pointer to the receiver's own id in its response.
    pub vendor_ref: Option<String>,
    /// How to look up a message whose outcome is unknown.
    pub lookup: Option<LookUpSettings>,
    /// JSON pointer to the receiver's result code.
    pub(super) vendor_code: Option<String>,
    /// Whether the settings give `accepted`, instead of leaving it at the default.
    pub(super) has_accepted_rule: bool,
    /// The responses that mean that the account is refused.
    denied: Match,
    more_rules: MoreRules,
    pub(super) auth: Vec<Scheme>,
    pub(super) secrets: BTreeMap<String, Secret>,
    /// The limits of a text, if the destination takes neutral payloads.
    pub(crate) neutral: Option<Limits>,
    pub(super) reports: Option<Webhook>,
}

impl HttpSettings {
    pub(crate) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let media_type = text("a media type like \"application/json\"", |text| {
            (text.contains('/') && HeaderValue::from_str(text).is_ok()).then(|| text.to_owned())
        });
        let content_type = section.get("content_type", "'application/json'", media_type);
        let neutral = read_neutral(section);
        let body_secrets = read_secrets(&section.table("secrets"), secrets);
        let scope = Scope {
            is_neutral: neutral.is_some(),
            secrets: &body_secrets,
        };

        let mut more_rules = MoreRules::default();
        let settings = Self {
            body: read_body(section, &content_type, scope),
            reference_header: section.get("reference_header", "'X-Reference'", header_name_or_none),
            reference_bytes_max: section.get("reference_bytes_max", "32", whole(30, 1_000))
                as usize,
            idempotency_header: section.get("idempotency_header", "''", header_name_or_none),
            idempotency_window: section.get("idempotency_window", "'5m'", duration("1s", "30d")),
            headers: headers::read(&section.table("headers"), secrets),
            accepted: more_rules.read(section, Verdict::Accepted, "['2xx']"),
            has_accepted_rule: section.has("accepted"),
            rejected: more_rules.read(section, Verdict::Rejected, "[400, 404, 422]"),
            not_sent: more_rules.read(section, Verdict::NotSent, "[401, 403, 429]"),
            denied: read_denied(section, &mut more_rules),
            vendor_ref: section.get("vendor_ref", "''", unless_empty(json_pointer)),
            vendor_code: section.get("vendor_code", "''", unless_empty(json_pointer)),
            lookup: LookUpSettings::read(section),
            auth: Scheme::read_all(&section.table("auth"), secrets),
            reports: Webhook::read(section, secrets),
            secrets: body_secrets,
            content_type,
            more_rules,
            neutral,
        };

        if section.are_sound(&["reference_header", "idempotency_header"]) {
            settings.check_headers(section);
        }
        if section.are_sound(&["accepted", "rejected", "not_sent", "denied"]) {
            settings.check_rules(section);
        }

        settings
    }

    /// The rules of each verdict, in order of precedence.
    pub(super) fn rules(&self) -> [RuleSet<'_>; 4] {
        [
            self.more_rules.with(Verdict::Denied, &self.denied),
            self.more_rules.with(Verdict::NotSent, &self.not_sent),
            self.more_rules.with(Verdict::Rejected, &self.rejected),
            self.more_rules.with(Verdict::Accepted, &self.accepted),
        ]
    }

    /// Checks that no two settings set the same header.
    fn check_headers(&self, section: &Section<'_>) {
        let mut used = vec![
            self.reference_header.as_str(),
            self.idempotency_header.as_str(),
        ];
        let is_in =
            |used: &[&str], name: &str| used.iter().any(|used| used.eq_ignore_ascii_case(name));

        for (name, _) in &self.headers {
            if is_in(&used, name) {
                section.problem(
                    "headers",
                    format!("sets {name}, which is already used for the message id"),
                );
            }
            used.push(name);
        }

        for name in self.auth.iter().flat_map(Scheme::header_names) {
            // `webhook-id` is the message id, so it can also serve as the reference or the
            // idempotency key.
            let others = if *name == "webhook-id" {
                &used[2..]
            } else {
                &used
            };
            if is_in(others, name) {
                section.problem(
                    "auth",
                    format!("sets the header {name}, which another setting also sets; remove one"),
                );
            }
            used.push(name);
        }
    }

    /// Checks that some status is accepted, that no status has two meanings, and that every retry
    /// has proof.
    fn check_rules(&self, section: &Section<'_>) {
        let [denied, not_sent, rejected, accepted] = self.rules();
        if accepted.is_empty() {
            section.problem(
                "accepted",
                "lists no status, so no message would ever become SENT",
            );
        }
        check_overlap(section, accepted, rejected);

        let check_retried = |retried| {
            check_proof(section, retried);
            check_overlap(section, accepted, retried);
            check_overlap(section, rejected, retried);
        };
        check_retried(not_sent);
        // The default of `denied` is a part of the default of `not_sent`.
        if section.has("denied") {
            check_retried(denied);
        }
    }
}

/// Refuses a rule that retries on a status alone, unless that status is a refusal. A timeout, a
/// gateway's error or a redirection proves nothing: the receiver may have the message.
fn check_proof(section: &Section<'_>, retried: RuleSet<'_>) {
    let proves = |status: &u16| matches!(status, 307 | 308 | 400..=407 | 409..=499 | 503);
    if let Some(status) = retried.bare_statuses().find(|status| !proves(status)) {
        let what = format!(
            "status {status} alone does not prove that the message was refused, so a retry could send it twice; \
             remove the status, or add json and equals"
        );
        section.problem(retried.verdict.key(), what);
    }
}

fn check_overlap(section: &Section<'_>, one: RuleSet<'_>, other: RuleSet<'_>) {
    if let Some(status) = one
        .bare_statuses()
        .find(|status| other.bare_statuses().any(|other| other == *status))
    {
        let one = one.verdict.key();
        let other = other.verdict.key();
        let what = format!(
            "status {status} matches both {one} and {other}; set both rules explicitly, and list the status in only one"
        );
        section.problem(if section.has(one) { one } else { other }, what);
    }
}

fn read_denied(section: &Section<'_>, more_rules: &mut MoreRules) -> Match {
    let denied = more_rules.read(section, Verdict::Denied, "[401, 403]");
    // An explicit `not_sent` says which refusals are certain, and the default must not add to them.
    if section.has("not_sent") && !section.has("denied") {
        Match::default()
    } else {
        denied
    }
}

fn read_body(section: &Section<'_>, content_type: &str, scope: Scope<'_>) -> Option<Template> {
    let body = section.get("body", "'payload'", |value: &DeValue<'_>| {
        match value.as_str() {
            Some("payload") => Ok(None),
            Some(source) if source.contains('{') => {
                Template::compile_in(source, Escaping::of(content_type), scope).map(Some)
            }
            _ => Err(wrong(
                value,
                "\"payload\" or a template like '{\"to\": {{ recipient }}}'",
            )),
        }
    });

    if body.is_none() && section.are_sound(&["body"]) {
        if scope.is_neutral {
            section.problem(
                "payload",
                "is \"neutral\", which requires a body template with {{ text }}",
            );
        }
        if !scope.secrets.is_empty() {
            section.problem(
                "secrets",
                "requires a body template with {{ secrets.NAME }}",
            );
        }
    }

    body
}

fn read_secrets(section: &Section<'_>, secrets: Secrets<'_>) -> BTreeMap<String, Secret> {
    let mut by_name = BTreeMap::new();
    for (name, value) in section.entries() {
        let secret = secrets.get(|_| Ok(()))(value).unwrap_or_else(|what| {
            section.problem(name, what);
            Secret::default()
        });
        by_name.insert(name.to_owned(), secret);
    }
    by_name
}

/// Reads `payload` and `limits`. Returns the limits if the destination takes neutral payloads.
fn read_neutral(section: &Section<'_>) -> Option<Limits> {
    let format = text("\"raw\" or \"neutral\"", |name| match name {
        "raw" => Some(false),
        "neutral" => Some(true),
        _ => None,
    });
    let is_neutral = section.get("payload", "'raw'", format);
    if !is_neutral && section.has("limits") {
        section.problem("limits", "applies only with payload = \"neutral\"");
    }

    // The limits are read in either case, so that their keys are known and checked.
    let table = section.table("limits");
    let limits = Limits {
        subject: table.get("subject", "40", whole(1, 1_000)) as usize,
        sms_abroad: table.get("sms_abroad", "140", whole(1, 65_536)) as usize,
        lms_abroad: Some(table.get("lms_abroad", "0", whole(0, 65_536)) as usize)
            .filter(|bytes| *bytes > 0),
    };
    is_neutral.then_some(limits)
}
