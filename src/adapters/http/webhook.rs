//! `reports`: delivery reports that the vendor posts, in a format that the settings describe.

use std::slice;

use onceward_wire::Head;
use serde_json::{Map, Value};

use super::auth::is_signing_key;
use super::matching::is_among;
use super::rule_syntax::{json_pointer, json_value};
use crate::adapters::contract::{Posted, WebhookError, WebhookRequest};
use crate::adapters::{Reports, short_text};
use crate::base::json;
use crate::base::standard_webhooks::SigningKey;
use crate::base::text::{charset, identifier};
use crate::model::message::MessageId;
use crate::model::reason::ReasonCode;
use crate::model::reports::{OptOutScope, Progress, VendorReport};
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{list, unless_empty};

/// The settings of the webhook. Fields of a report are located by JSON pointers.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Webhook {
    url_secret: Option<Secret>,
    signing_secret: Option<Secret>,
    list: Option<String>,
    message_id: Option<String>,
    vendor_ref: Option<String>,
    state: String,
    states: [(Meaning, Vec<Value>); 4],
}

/// What a report's state means, according to the settings.
#[derive(Clone, Copy, PartialEq, Debug)]
enum Meaning {
    Delivered,
    Undelivered,
    OptedOut,
    Pending,
}

impl Webhook {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Option<Self> {
        if section.is_off("reports") || !section.has("reports") {
            return None;
        }

        let reports = section.table("reports");
        let pointer = |key| reports.get(key, "''", unless_empty(json_pointer));
        let values = |key| reports.get(key, "[]", list(json_value));
        let webhook = Self {
            url_secret: reports.optional("webhook_secret", "", secrets.get(Reports::fits_in_url)),
            signing_secret: reports.optional("signing_secret", "", secrets.get(is_signing_key)),
            list: pointer("list"),
            message_id: pointer("message_id"),
            vendor_ref: pointer("vendor_ref"),
            state: reports.required("state", "\"/status\"", json_pointer),
            states: [
                (Meaning::Delivered, values("delivered")),
                (Meaning::Undelivered, values("undelivered")),
                (Meaning::OptedOut, values("opted_out")),
                (Meaning::Pending, values("pending")),
            ],
        };

        if section.are_sound(&["reports"]) {
            webhook.check(section);
        }
        Some(webhook)
    }

    fn check(&self, section: &Section<'_>) {
        if self.url_secret.is_none() && self.signing_secret.is_none() {
            section.problem(
                "reports",
                "needs webhook_secret or signing_secret, because reports can settle messages",
            );
        }
        if self.message_id.is_none() && !(self.vendor_ref.is_some() && section.has("vendor_ref")) {
            let what = "cannot identify a message; set reports.message_id, or both reports.vendor_ref and vendor_ref";
            section.problem("reports", what);
        }

        let mut values = self.states.iter().flat_map(|(_, values)| values).peekable();
        if values.peek().is_none() {
            section.problem(
                "reports",
                "lists no state; for example: delivered = [\"delivered\"]",
            );
        }
        if let Some(value) = values.find(|value| self.meanings(value).count() > 1) {
            section.problem(
                "reports",
                format!("lists the state {value} with two meanings"),
            );
        }
    }

    pub(super) fn has_opt_outs_by_vendor_ref(&self) -> bool {
        self.vendor_ref.is_some()
            && self
                .states
                .iter()
                .any(|(meaning, values)| *meaning == Meaning::OptedOut && !values.is_empty())
    }

    /// Verifies a request, and reads its reports.
    pub(super) fn receive(&self, request: &WebhookRequest<'_>) -> Result<Posted, WebhookError> {
        if !self.is_authentic(request) {
            return Err(WebhookError::Unverified);
        }

        let malformed = |why: &str| WebhookError::Malformed(why.to_owned());
        // A signature does not cover the query.
        let trusts_query = self.signing_secret.is_none();
        let body = charset::to_utf8(request.body, request.header("content-type"));
        let is_query = trusts_query && (request.method == "GET" || body.trim_ascii().is_empty());
        let content = parse(if is_query {
            request.query.as_bytes()
        } else {
            &body
        });
        let content = content
            .ok_or_else(|| malformed("the report is not JSON or a form, or repeats a field"))?;

        let entries = content.pointer(self.list.as_deref().unwrap_or_default());
        let entries =
            entries.ok_or_else(|| malformed("the field that reports.list names is missing"))?;
        // A query describes one message, so it must not complete the entries of a list.
        let query = if trusts_query && entries.is_object() {
            parse(request.query.as_bytes())
        } else {
            None
        };
        let entries = entries
            .as_array()
            .map_or(slice::from_ref(entries), Vec::as_slice);

        let reports: Vec<VendorReport> = entries
            .iter()
            .filter_map(|entry| self.report(entry, query.as_ref()))
            .collect();
        if reports.len() < entries.len() {
            let why = format!(
                "{} of {} posted reports have no id or no state; check the pointers in `reports`",
                entries.len() - reports.len(),
                entries.len()
            );
            log::warn!("{why}");
            // Refusing a mixed batch would lose its readable reports.
            if reports.is_empty() {
                return Err(WebhookError::Malformed(why));
            }
        }

        if let Some(warning) = unlisted_state(&reports) {
            log::warn!("{warning}");
        }

        Ok(Posted {
            reports,
            ..Posted::default()
        })
    }

    /// Whether the request has every proof that is configured: the secret in its path, and the
    /// signature.
    fn is_authentic(&self, request: &WebhookRequest<'_>) -> bool {
        let is_signed_with = |secret: &Secret| {
            SigningKey::parse(secret.reveal()).is_ok_and(|key| {
                key.verifies(|name| request.header(name), request.now_ms, request.body)
            })
        };
        let has_right_path = match (&self.url_secret, request.path) {
            (Some(secret), [given]) => secret.is(given),
            (None, []) => self.signing_secret.is_some(),
            _ => false,
        };

        has_right_path && self.signing_secret.as_ref().is_none_or(is_signed_with)
    }

    fn meanings(&self, state: &Value) -> impl Iterator<Item = Meaning> {
        self.states
            .iter()
            .filter(move |(_, values)| is_among(state, values))
            .map(|(meaning, _)| *meaning)
    }

    /// What a state means. Letter case decides only between spellings with different meanings.
    fn meaning(&self, state: &Value) -> Option<Meaning> {
        if let Some(exact) = self.meanings(state).next() {
            return Some(exact);
        }

        // A field of a fixed width is padded.
        let state = state.as_str()?.trim();
        if let Some(exact) = self.meanings(&Value::from(state)).next() {
            return Some(exact);
        }

        let state = state.to_lowercase();
        let is_same = |listed: &Value| {
            listed
                .as_str()
                .is_some_and(|text| text.to_lowercase() == state)
        };
        let mut lists = self
            .states
            .iter()
            .filter(|(_, values)| values.iter().any(is_same));
        match (lists.next(), lists.next()) {
            (Some((meaning, _)), None) => Some(*meaning),
            _ => None,
        }
    }

    /// Reads one report, and takes the fields that it lacks from `query`. `None` if it has no id or
    /// no state.
    fn report(&self, entry: &Value, query: Option<&Value>) -> Option<VendorReport> {
        let value = |pointer: &str| match entry.pointer(pointer) {
            Some(own) if !own.is_null() && own.as_str() != Some("") => Some(own),
            _ => query?.pointer(pointer),
        };
        let field = |pointer: &Option<String>| short_text(value(pointer.as_deref()?)?);
        let message_id = field(&self.message_id);
        let vendor_ref = field(&self.vendor_ref);
        let state = value(&self.state)?;
        let meaning = self.meaning(state);
        let code = short_text(state).or_else(|| Some(state.as_bool()?.to_string()))?;
        let code = Some(code).filter(|code| meaning.is_some() || looks_like_a_code(code));

        let (progress, reason, detail) = match meaning {
            Some(Meaning::Delivered) => (Progress::Delivered, ReasonCode::Delivered, "delivered"),
            Some(Meaning::Undelivered) => {
                (Progress::Failed, ReasonCode::Undelivered, "not delivered")
            }
            Some(Meaning::OptedOut) => (
                Progress::Failed,
                ReasonCode::RecipientBlocked,
                "the recipient opted out",
            ),
            Some(Meaning::Pending) => (
                Progress::Accepted,
                ReasonCode::Report,
                "delivery is in progress",
            ),
            None => (
                Progress::Uncertain,
                ReasonCode::UnknownReport,
                "the settings do not list this state",
            ),
        };

        let id = message_id.as_ref().or(vendor_ref.as_ref())?;
        let shown_code = code.as_deref().unwrap_or_default();
        Some(VendorReport {
            item: format!("{id} {} {}", shown_code, reason.as_str()),
            message_id: message_id.map(MessageId::new),
            vendor_ref,
            progress,
            code,
            text: reason.with(detail),
            // The channel of an arbitrary receiver is not known, so the opt-out covers all of them.
            opt_out: (meaning == Some(Meaning::OptedOut)).then_some(OptOutScope {
                channel: "",
                class: None,
            }),
            ..VendorReport::default()
        })
    }
}

/// The warning for the first state that the settings do not list. It could be an opt-out.
fn unlisted_state(reports: &[VendorReport]) -> Option<String> {
    let report = reports
        .iter()
        .find(|report| report.progress == Progress::Uncertain)?;
    let state = match &report.code {
        Some(code) if identifier::is_plain(code) => format!("the state {code}"),
        _ => "a state".to_owned(),
    };

    Some(format!(
        "a posted report has {state}, which `reports` does not list; add it to delivered, undelivered, opted_out or pending"
    ))
}

/// Parses JSON, or a form as an object. The content decides, because vendors label their requests
/// unreliably.
fn parse(content: &[u8]) -> Option<Value> {
    let content = content.trim_ascii();
    if matches!(content.first()?, b'{' | b'[') {
        return Some(json::with_exact_integers(json::strict(content)?, content));
    }

    let mut fields = Map::new();
    for (name, value) in Head::form(content) {
        let is_repeated = fields.insert(name.into(), value.into()).is_some();
        if is_repeated {
            return None;
        }
    }
    Some(Value::Object(fields))
}

/// Whether an unlisted state may be stored. It could be free text or a phone number, which must not
/// be stored with the report.
fn looks_like_a_code(state: &str) -> bool {
    state.len() <= 40 && !state.contains([' ', '@']) && state.matches(char::is_numeric).count() < 7
}

#[cfg(test)]
mod tests;
