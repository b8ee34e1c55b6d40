//! Settings that are valid, but probably do not do what their author expects.

use toml::{Table, Value};

use super::time_warnings;
use crate::base::text::invisible;
use crate::base::text::pattern::is_match;
use crate::config::{DestinationSettings, Reference, Secret, Settings};
use crate::ingest::render::kakao;
use crate::model::content::typed_break;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::settings::reader::FREE_TEXT;
use crate::settings::secret::is_quoted;

/// Each entry is a section, some of its keys, and the keys without one of which they have no
/// effect.
const DEPENDENT_KEYS: [(&str, &[&str], &[&str]); 5] = [
    ("listen", &["token"], &["http"]),
    ("alert", &["proxy", "ca_file"], &["webhook", "heartbeat"]),
    ("alert", &["heartbeat_interval"], &["heartbeat"]),
    ("alert", &["command_timeout"], &["command"]),
    (
        "events",
        &["secret", "timeout", "proxy", "ca_file"],
        &["webhook"],
    ),
];

pub(super) fn check_values(verdicts: &mut Verdicts, settings: &Settings) {
    let file: Table = settings.text.as_str().parse().unwrap_or_default();
    let mut warnings = ignored_keys(&file);
    for (section, value) in &file {
        pasted_values(&format!("[{section}]"), section, value, &mut warnings);
    }
    warnings.extend(sample_senders(&file));
    warnings.extend(time_warnings::advertising_at_night(settings));
    warnings.extend(time_warnings::no_summer_time(settings));
    warnings.extend(settings.references().iter().filter_map(pasted_secret));

    for text in warnings {
        verdicts.add(Grade::Warning, "settings", text);
    }
}

fn ignored_keys(file: &Table) -> Vec<String> {
    let mut warnings = Vec::new();
    for (section, keys, needed) in DEPENDENT_KEYS {
        let is_set = |key: &&str| {
            let value = file.get(section).and_then(|section| section.get(key));
            value.is_some_and(|value| {
                value.as_str() != Some("") && !value.as_array().is_some_and(Vec::is_empty)
            })
        };
        if needed.iter().any(is_set) {
            continue;
        }

        for key in keys.iter().copied().filter(is_set) {
            warnings.push(format!(
                "[{section}].{key} is ignored without {}",
                needed.join(" or ")
            ));
        }
    }
    warnings
}

/// Searches a value, and everything inside it, for placeholders and invisible characters.
fn pasted_values(place: &str, key: &str, value: &Value, warnings: &mut Vec<String>) {
    match value {
        Value::Table(table) => {
            for (key, value) in table {
                pasted_values(&format!("{place}.{key}"), key, value, warnings);
            }
        }
        Value::Array(values) => {
            for value in values {
                let place = match value.get("name").and_then(Value::as_str) {
                    Some(name) if place.ends_with(']') => format!("{place} {name}"),
                    _ => place.to_owned(),
                };
                pasted_values(&place, key, value, warnings);
            }
        }
        Value::String(text) if is_placeholder(text) => {
            warnings.push(format!("{place} {PLACEHOLDER}"))
        }
        Value::String(text) if !FREE_TEXT.contains(&key) => {
            if let Some(stray) = invisible::in_value(text) {
                warnings.push(format!(
                    "{place} has {stray}, which counts as part of the value"
                ));
            }
        }
        _ => {}
    }
}

const PLACEHOLDER: &str = "still has a placeholder from the manual. Replace it with your own value";

fn is_placeholder(text: &str) -> bool {
    is_match!(
        r"^YOUR[_-][A-Z_-]+$|^(ACCESS_KEY_ID|PASSWORD|AC0{32})$|[=/](USER_ID|SERVICE_ID)\b|^\w+://([^/]*[.@])?example(\.com)?([:/]|$)",
        text
    )
}

/// Warns of sender numbers that were copied from the manual. They are right only for a mock vendor.
fn sample_senders(file: &Table) -> Vec<String> {
    let warning = |destination: &Value| {
        let text = |key: &str| {
            destination
                .get(key)
                .and_then(Value::as_str)
                .unwrap_or_default()
        };
        let is_mock = is_match!(r"://(127\.|localhost|\[::1\])", text("url"));
        let is_sample = ["0212345678", "+12025550100"].contains(&text("from"));
        (is_sample && !is_mock)
            .then(|| format!("[destination] {}.from {PLACEHOLDER}", text("name")))
    };

    file.get("destination")
        .and_then(Value::as_array)
        .into_iter()
        .flatten()
        .filter_map(warning)
        .collect()
}

/// The part of [`check_values`] that can explain why one destination refuses its credentials.
pub(super) fn check_secrets_of(verdicts: &mut Verdicts, settings: &Settings, name: &str) {
    for text in settings
        .references_of(name)
        .iter()
        .filter_map(pasted_secret)
    {
        verdicts.add(Grade::Warning, "settings", text);
    }
}

/// Warns of a placeholder, quotation marks or an invisible character in a secret. One that cannot be
/// read has a verdict of its own.
fn pasted_secret(reference: &Reference) -> Option<String> {
    let place = match reference {
        Reference::SecretFile(path) => format!("file:{}", path.display()),
        Reference::Credential(name) => format!("credential:{name}"),
        Reference::Variable(name) => format!("env:{name}"),
        Reference::Certificate(_) | Reference::Program(_) => return None,
    };
    let secret = Secret::read(&place).ok()?;

    if is_placeholder(secret.reveal()) {
        return Some(format!("the secret {place} {PLACEHOLDER}"));
    }
    if is_quoted(secret.reveal()) {
        return Some(format!(
            "the secret {place} has quotation marks around it, which count as part of it. Remove them, unless they belong to it"
        ));
    }
    invisible::in_value(secret.reveal())
        .map(|stray| format!("the secret {place} has {stray}, which counts as part of it"))
}

pub(super) fn check_routes(verdicts: &mut Verdicts, settings: &Settings) {
    for source in &settings.sources {
        for route in settings.routes.iter().filter(|route| route.keeps_first) {
            let text = format!(
                "on_conflict = \"keep_first\" does not apply to the shared outbox {}, which always holds a message that reuses a key with different content",
                source.name
            );
            verdicts.add(Grade::Warning, &format!("route {}", route.kind), text);
        }
    }
}

pub(super) fn check_templates(verdicts: &mut Verdicts, settings: &Settings) {
    for template in &settings.templates {
        let what = format!("template {}", template.name);
        if typed_break::is_in_content(&template.content) {
            verdicts.add(
                Grade::Warning,
                &what,
                format!("a text {}", typed_break::IN_SETTINGS),
            );
        }
        if let Some(warning) = kakao::partial_audience(&template.content) {
            verdicts.add(Grade::Warning, &what, warning.text);
        }
    }
}

pub(super) fn check_destination(verdicts: &mut Verdicts, destination: &DestinationSettings) {
    let subject = format!("settings of {}", destination.name);
    for text in destination.adapter().warnings(destination) {
        verdicts.add(Grade::Warning, &subject, text);
    }
}
