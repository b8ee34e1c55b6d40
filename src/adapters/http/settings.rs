//! The settings of `type = "http"`, and the checks across their keys.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use toml::de::DeValue;

use super::address::{self, NO_METHOD};
use super::auth::Scheme;
use super::certificate::CertificateSettings;
use super::headers::{Headers, Written, header_name_or_none, media_type};
use super::login::Login;
use super::lookup::LookUpSettings;
use super::matching::{RuleKind, RuleSet, Rules};
use super::rule_syntax::json_pointer;
use super::session::Grant;
use super::template::{Input, Scope, Target, Template};
use super::webhook::Webhook;
use crate::model::content::Limits;
use crate::net::client::certificate::ClientCertificate;
use crate::settings::reader::{Section, wrong};
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{duration, integer, text, unless_empty, whole};

/// The kinds of rules for a message's response, in order of precedence.
const KINDS: [RuleKind; 5] = [
    RuleKind::Denied,
    RuleKind::Throttled,
    RuleKind::NotSent,
    RuleKind::Rejected,
    RuleKind::Accepted,
];

/// `type = "http"`
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct HttpSettings {
    /// The headers of a request. The value of a template is its source.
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
    /// The charset that its requests announce, if that is not UTF-8.
    pub(super) other_charset: Option<String>,
    /// Whether its body is a form that would percent-encode a value twice.
    pub(super) encodes_twice: bool,
    /// The body's template. `None` sends the payload unchanged.
    pub body: Option<Template>,
    /// What a response means.
    pub(super) rules: Rules,
    /// JSON pointer to the receiver's own id in its response.
    pub vendor_ref: Option<String>,
    /// How to look up a message whose outcome is unknown.
    pub lookup: Option<LookUpSettings>,
    /// JSON pointer to the receiver's result code.
    pub(super) vendor_code: Option<String>,
    /// The kinds whose rules the settings give, instead of leaving them at the default.
    written_rules: Vec<RuleKind>,
    /// Whether the settings give `content_type`.
    pub(super) has_content_type: bool,
    pub(super) written_headers: Written,
    url_template: Option<Template>,
    pub(super) certificate: Option<CertificateSettings>,
    pub(super) auth: Vec<Scheme>,
    pub(super) secrets: BTreeMap<String, Secret>,
    /// The limits of a text, if the destination takes neutral payloads.
    pub(crate) neutral: Option<Limits>,
    pub(super) reports: Option<Webhook>,
}

impl HttpSettings {
    pub(crate) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let content_type = section.get("content_type", "'application/json'", media_type);
        let neutral = read_neutral(section);
        let named_secrets = read_secrets(&section.table("secrets"), secrets);
        let auth = section.table("auth");
        let has_login = auth.has("login") || auth.has("oauth2");
        let scope = scope(neutral, &named_secrets, has_login);
        let login_scope = Scope {
            input: Input::Login,
            ..scope
        };

        section.refuse("method", NO_METHOD);
        let headers = Headers::read(&section.table("headers"), secrets, scope);

        let mut settings = Self {
            other_charset: None,
            encodes_twice: false,
            body: read_body(section, &content_type, scope),
            reference_header: section.get("reference_header", "'X-Reference'", header_name_or_none),
            reference_bytes_max: section.get("reference_bytes_max", "32", reference_limit),
            idempotency_header: section.get("idempotency_header", "''", header_name_or_none),
            idempotency_window: section.get("idempotency_window", "'5m'", duration("1s", "30d")),
            has_content_type: section.has("content_type"),
            headers: headers.values,
            written_headers: headers.written,
            url_template: read_url(section, scope),
            certificate: CertificateSettings::read(section, secrets),
            rules: read_rules(section),
            written_rules: Vec::from_iter(KINDS.into_iter().filter(|one| section.has(one.key()))),
            vendor_ref: section.get("vendor_ref", "''", unless_empty(json_pointer)),
            vendor_code: section.get("vendor_code", "''", unless_empty(json_pointer)),
            lookup: LookUpSettings::read(section),
            auth: Scheme::read_all(&auth, secrets, login_scope),
            reports: Webhook::read(section, secrets),
            secrets: named_secrets,
            content_type,
            neutral,
        };

        settings.encodes_twice = settings
            .body
            .as_ref()
            .is_some_and(super::template::warnings::form_encodes_twice);
        settings.other_charset = super::charset::of_settings(&settings);

        if section.are_sound(&["body", "url", "headers", "auth"]) {
            settings.check_variables_are_used(section);
        }
        // A template with an error may be the one that places the token.
        let knows_headers = !has_login || section.are_sound(&["body", "url", "headers"]);
        if knows_headers && section.are_sound(&["reference_header", "idempotency_header"]) {
            settings.check_headers(section);
        }
        settings.check_retries_are_identical(section);
        if section.are_sound(&["accepted", "rejected", "not_sent", "denied", "throttled"]) {
            settings.check_rules(section);
        }

        settings
    }

    pub(super) fn scope(&self) -> Scope<'_> {
        scope(self.neutral, &self.secrets, self.grant().is_some())
    }

    /// The template that `url` is.
    pub(crate) fn url_template(&self) -> Option<&Template> {
        self.url_template.as_ref()
    }

    /// The templates of a message's request.
    pub(super) fn templates(&self) -> impl Iterator<Item = &Template> {
        let url_and_body = self.url_template.iter().chain(&self.body);
        url_and_body.chain(self.written_headers.templates())
    }

    /// Whether a template of a message's request uses this variable or field.
    pub(super) fn uses(&self, path: &str) -> bool {
        self.templates().any(|template| template.uses(path))
    }

    pub(super) fn grant(&self) -> Option<&Grant> {
        self.auth.iter().find_map(Scheme::grant)
    }

    pub(super) fn login(&self) -> Option<&Login> {
        self.auth.iter().find_map(|scheme| match scheme.grant()? {
            Grant::Login(login) => Some(&**login),
            Grant::OAuth2(_) => None,
        })
    }

    /// The schemes that add their own headers. A login does not if a template places its token.
    pub(super) fn schemes_with_headers(&self) -> impl Iterator<Item = &Scheme> {
        let adds_headers = |one: &&Scheme| one.grant().is_none() || !self.uses("request.token");
        self.auth.iter().filter(adds_headers)
    }

    /// Whether a message's request has the time, so that a wrong clock looks like a wrong key.
    pub(super) fn signs_the_time(&self) -> bool {
        self.auth.iter().any(Scheme::signs_the_time) || self.uses("request.time_ms")
    }

    /// Whether a template reads phone numbers, which ingest has not normalised.
    pub(crate) fn reads_numbers_late(&self) -> bool {
        self.neutral.is_none() && self.templates().any(|template| template.reads_numbers)
    }

    /// Whether a lookup may miss a message that the vendor has. Its "not found" then proves nothing.
    pub(super) fn lookup_may_miss(&self) -> bool {
        self.lookup
            .as_ref()
            .is_some_and(|lookup| self.lookup_lacks_parts() || lookup.has_literal_placeholder())
    }

    /// Whether a lookup lacks a signature, the token, or a header that may choose the user or the
    /// account.
    pub(super) fn lookup_lacks_parts(&self) -> bool {
        let is_signed = self
            .templates()
            .any(|one| one.signs && one.target() != Target::Header);
        is_signed
            || self.uses("request.time_ms")
            || self.uses("request.nonce")
            || self.written_headers.templates().any(Template::needs_post)
            || self.lookup_lacks_token()
    }

    /// Whether the token stands only in parts of a request that a lookup does not have.
    pub(super) fn lookup_lacks_token(&self) -> bool {
        let mut headers = self.written_headers.templates();
        self.uses("request.token")
            && !headers.any(|one| one.uses("request.token") && !one.needs_post())
    }

    pub(crate) fn client_cert(&self) -> Option<&Path> {
        Some(&self.certificate.as_ref()?.path)
    }

    pub(super) fn loaded_certificate(&self) -> Option<&ClientCertificate> {
        self.certificate.as_ref()?.loaded.as_ref()
    }

    pub(super) fn is_written(&self, kind: RuleKind) -> bool {
        self.written_rules.contains(&kind)
    }

    /// Checks that there is a template for the settings that only add variables.
    fn check_variables_are_used(&self, section: &Section<'_>) {
        let has_template = self.templates().any(|one| !one.source().is_empty());
        if has_template {
            return;
        }

        if self.neutral.is_some() {
            section.problem(
                "payload",
                "is \"neutral\", which requires a body or url template with {{ text }}",
            );
        }
        if !self.secrets.is_empty() && self.login().is_none() {
            section.problem(
                "secrets",
                "requires a body, url or header template with {{ secrets.NAME }}",
            );
        }
    }

    /// A vendor that deduplicates may refuse a changed request, or take it for a new one.
    fn check_retries_are_identical(&self, section: &Section<'_>) {
        if self.idempotency_header.is_empty() {
            return;
        }

        for (key, template) in [("url", &self.url_template), ("body", &self.body)] {
            if template.as_ref().is_some_and(|one| one.uses("request")) {
                let what = "uses `request`, which changes with each attempt, but a retry with \
                            `idempotency_header` may change only headers. Use message_id or created_at_ms";
                section.problem(key, what);
            }
        }
    }

    /// The rules of each kind, in order of precedence.
    pub(super) fn rules(&self) -> [RuleSet<'_>; 5] {
        KINDS.map(|kind| self.rules.of(kind))
    }

    /// Checks that there is one token, and that no two settings set the same header.
    fn check_headers(&self, section: &Section<'_>) {
        if self.uses("request.token") && self.auth.iter().filter_map(Scheme::grant).count() > 1 {
            section.problem("auth", "has both login and oauth2; remove one");
        }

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

        for name in self.schemes_with_headers().flat_map(Scheme::header_names) {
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
        let [denied, throttled, not_sent, rejected, accepted] = self.rules();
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
        check_retried(throttled);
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
        section.problem(retried.kind.key(), what);
    }
}

fn check_overlap(section: &Section<'_>, one: RuleSet<'_>, other: RuleSet<'_>) {
    if let Some(status) = one.bare_statuses().find(|status| other.has_bare(*status)) {
        let one = one.kind.key();
        let other = other.kind.key();
        let without_it = |defaults: &[u16]| {
            let others = defaults.iter().filter(|default| **default != status);
            Vec::from_iter(others.map(u16::to_string)).join(", ")
        };
        let example = if matches!(status, 401 | 403 | 429) {
            format!(
                ", as with not_sent = {{ status = [{}] }} and denied = {{ status = [{}] }}",
                without_it(&[429]),
                without_it(&[401, 403])
            )
        } else {
            String::new()
        };
        let what = format!(
            "status {status} matches both {one} and {other}; set both rules explicitly, and list the status in only one{example}"
        );
        section.problem(if section.has(one) { one } else { other }, what);
    }
}

fn reference_limit(value: &DeValue<'_>) -> Result<usize, String> {
    match whole(30, 1_000)(value) {
        Ok(bytes) => Ok(bytes as usize),
        Err(what) => match integer(value) {
            Some(bytes @ 1..30) => Err(format!(
                "{what}. A generated message ID has 30 bytes. For a shorter reference, remove this key, set reference_header = \"\", \
                 and write {{{{ message_id[-{bytes}:] }}}} in a template. Reports and lookups cannot use such a part of an ID"
            )),
            _ => Err(what),
        },
    }
}

fn read_rules(section: &Section<'_>) -> Rules {
    let mut rules = Rules::default();
    rules.read(section, RuleKind::Accepted, "['2xx']");
    rules.read(section, RuleKind::Rejected, "[400, 404, 422]");
    rules.read(section, RuleKind::NotSent, "[401, 403, 429]");
    rules.read(section, RuleKind::Denied, "[401, 403]");
    rules.read(section, RuleKind::Throttled, "[]");

    // An explicit `not_sent` says which refusals are certain, and the default must not add to them.
    if section.has("not_sent") && !section.has("denied") {
        rules.0.retain(|rule| rule.kind != RuleKind::Denied);
    }
    rules
}

fn scope(
    neutral: Option<Limits>,
    secrets: &BTreeMap<String, Secret>,
    has_login: bool,
) -> Scope<'_> {
    let input = match neutral {
        Some(_) => Input::Neutral,
        None => Input::Message,
    };
    Scope {
        input,
        secrets,
        has_login,
    }
}

/// Compiles `url` if it is a template. The key itself belongs to the settings of every type.
fn read_url(section: &Section<'_>, scope: Scope<'_>) -> Option<Template> {
    address::template(section.peek("url")?, scope).unwrap_or_else(|what| {
        section.problem("url", what);
        None
    })
}

fn read_body(section: &Section<'_>, content_type: &str, scope: Scope<'_>) -> Option<Template> {
    section.get("body", "'payload'", |value: &DeValue<'_>| {
        match value.as_str() {
            Some("payload") => Ok(None),
            Some(source) if source.is_empty() || source.contains('{') => {
                Template::compile_body(source, content_type, scope).map(Some)
            }
            _ => Err(wrong(
                value,
                "\"payload\", \"\" for none, or a template like '{\"to\": {{ recipient }}}'",
            )),
        }
    })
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
