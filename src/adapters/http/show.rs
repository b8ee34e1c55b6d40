//! A request and its response as an operator may see them, for `enqueue --dry-run` and
//! `check --reveal`.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::auth::Scheme;
use super::encode::{Encoder, Outgoing};
use super::headers::Source;
use super::masking;
use super::template::warnings::missing_fields;
use super::template::{Attempt, General, Observer, SECRET, TOKEN, url};
use crate::base::text::pattern::is_match;
use crate::model::message::Message;
use crate::net::client::Answer;
use crate::settings::secret::Secret;

/// The response headers that can explain a refusal. Others may carry a session's secrets.
const HEADERS: [&str; 4] = [
    "content-type",
    "location",
    "retry-after",
    "www-authenticate",
];
const HEADER_CHARACTERS_MAX: usize = 300;
const BODY_CHARACTERS_MAX: usize = 2_000;
const BODY_LINES_MAX: usize = 40;
/// A shorter result of an encoder would be found by chance.
const ENCODED_BYTES_MIN: usize = 8;

/// The method, URL, headers and body for a message. `None` if the message is invalid.
pub(super) fn request(encoder: Encoder<'_>, message: &Message) -> Option<String> {
    let observer = Observer::of_shown_text(&message.recipient, encoder.region);
    let with = |placeholder: fn(&str) -> String, token| {
        let names = encoder.settings.secrets.keys();
        let placeholders: BTreeMap<String, Secret> = names
            .map(|name| (name.clone(), Secret::new(placeholder(name))))
            .collect();
        let general = General {
            secrets: &placeholders,
            attempt: Attempt {
                token,
                ..encoder.general.attempt
            },
            observer: Some(&observer),
        };
        render(Encoder { general, ..encoder }, message)
    };

    // A filter such as `int` takes only a number.
    let text = with(|name| format!("{SECRET}{name}"), TOKEN);
    let text = text.or_else(|| with(|_| "0".into(), "0"))?;
    Some(masking::recipient(
        &text,
        &message.recipient,
        encoder.region,
    ))
}

fn render(encoder: Encoder<'_>, message: &Message) -> Option<String> {
    let prepared = encoder.prepare(message).ok()?;
    let Outgoing { headers, body, .. } = encoder.outgoing(message, &prepared, None).ok()?;
    let marked_url = encoder.with_body(&body).marked_url(message).ok()?;

    let mut text = format!("POST {}", url::masked(&marked_url));
    for (name, value) in &headers {
        text += &format!("\n{name}: {value}");
    }
    if !body.is_empty() {
        text += &format!("\n\n{}", String::from_utf8_lossy(&body));
    }
    Some(text)
}

/// What a dry run points out about a message's request.
pub(super) fn notes(encoder: Encoder<'_>, message: &Message) -> Vec<String> {
    let observer = Arc::default();
    let is_valid = observed(encoder, &observer).prepare(message).is_ok();
    if !is_valid || !observer.has_missing_field() {
        return Vec::new();
    }

    let templates = encoder.settings.templates();
    let fields = templates.flat_map(|template| missing_fields(template, &message.payload));
    let fields = Vec::from_iter(BTreeSet::from_iter(fields));
    let is_plain = |path: &&String| is_match!(r"^[\w.]+$", path);
    let example = fields
        .iter()
        .find(is_plain)
        .map_or("payload.NAME", String::as_str);
    let subject = if fields.is_empty() {
        "a field".to_owned()
    } else {
        fields.join(", ")
    };
    vec![format!(
        "{subject} is missing, and goes as null. To park such a message instead, write [{example}] | first"
    )]
}

fn observed<'a>(mut encoder: Encoder<'a>, observer: &'a Arc<Observer>) -> Encoder<'a> {
    encoder.general.observer = Some(observer);
    encoder
}

/// The status, some headers and the start of the body. `encoder` is that of the attempt, and `token`
/// that of a login.
pub(super) fn response(
    encoder: Encoder<'_>,
    message: &Message,
    token: Option<&Secret>,
    answer: &Answer,
) -> String {
    let secrets = secrets(encoder, message, token);
    // Masking comes first, because a cut could leave the start of a secret.
    let mask = |text: &str| {
        let text = masking::secrets(text, &secrets);
        masking::recipient(&text, &message.recipient, encoder.region)
    };

    let mut text = format!("Status {}", answer.status);
    for name in HEADERS {
        if let Some(value) = answer.header(name) {
            text += &format!("\n{name}: {}", cut(&mask(value), HEADER_CHARACTERS_MAX));
        }
    }

    let body = mask(&readable(answer));
    if !body.is_empty() {
        text += &format!("\n\n{}", cut(&body, BODY_CHARACTERS_MAX));
    }
    text
}

/// Everything in the settings and the request that may be a credential.
fn secrets(encoder: Encoder<'_>, message: &Message, token: Option<&Secret>) -> Vec<String> {
    let settings = encoder.settings;
    let named = settings.secrets.values().chain(token);
    let mut all = Vec::from_iter(named.map(|secret| secret.reveal().to_owned()));
    all.extend(settings.auth.iter().flat_map(Scheme::secrets));

    // The same attempt gives the same request again.
    let observer = Arc::default();
    let encoder = observed(encoder, &observer);
    let prepared = encoder.prepare(message).ok();
    let outgoing = prepared
        .as_ref()
        .and_then(|prepared| encoder.outgoing(message, prepared, token).ok());
    let sent_headers = outgoing.as_ref().map_or(&[][..], |sent| &sent.headers);

    for (name, value) in &settings.headers {
        match settings.written_headers.source(name) {
            Source::Secret => all.push(value.reveal().to_owned()),
            // A filter may have changed a secret beyond recognition.
            Source::Template(template) if template.has_secrets() && !template.signs => {
                let rendered = sent_headers.iter().filter(|(one, _)| one == name);
                all.extend(rendered.map(|(_, value)| value.to_string()));
            }
            Source::Template(_) | Source::Text => {}
        }
    }
    for encoded in observer.encoded() {
        let encoded = encoded.trim_end_matches('=');
        if encoded.len() >= ENCODED_BYTES_MIN {
            let for_urls = encoded.replace('+', "-").replace('/', "_");
            all.extend([encoded.to_owned(), for_urls]);
        }
    }

    let marked_url = encoder.marked_url(message).unwrap_or_default();
    all.extend(url::literals(&marked_url).into_iter().map(str::to_owned));
    all
}

/// The body as text. JSON is written again if escapes hide its characters, such as Korean ones.
fn readable(answer: &Answer) -> String {
    let text = String::from_utf8_lossy(&answer.utf8()).replace("\r\n", "\n");

    match answer.json() {
        Some(json) if text.contains("\\u") || text.contains("\\/") => json.to_string(),
        _ => text.trim().replace('\t', "  "),
    }
}

/// The start of a text, and how much is left out.
fn cut(text: &str, characters_max: usize) -> String {
    let by_characters = text.char_indices().nth(characters_max).map(|(at, _)| at);
    let by_lines = text
        .match_indices('\n')
        .nth(BODY_LINES_MAX)
        .map(|(at, _)| at);

    match by_characters.into_iter().chain(by_lines).min() {
        Some(end) => format!("{} ... ({} more bytes)", &text[..end], text.len() - end),
        None => text.to_owned(),
    }
}
