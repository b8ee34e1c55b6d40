//! A request and its response as an operator may see them, for `enqueue --dry-run` and
//! `check --reveal`.

use std::collections::BTreeMap;

use super::auth::{Request, Scheme};
use super::encode::Encoder;
use super::headers::Source;
use super::masking;
use super::template::url;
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

/// The method, URL, headers and body for a message. `None` if the message is invalid.
pub(super) fn request(encoder: Encoder<'_>, message: &Message) -> Option<String> {
    let with = |placeholder: fn(&str) -> String| {
        let names = encoder.settings.secrets.keys();
        let placeholders: BTreeMap<String, Secret> = names
            .map(|name| (name.clone(), Secret::new(placeholder(name))))
            .collect();
        let encoder = Encoder {
            placeholders: Some(&placeholders),
            ..encoder
        };
        render(encoder, message)
    };

    // A filter such as `int` takes only a number.
    let text = with(|name| format!("SECRET.{name}")).or_else(|| with(|_| "0".into()))?;
    Some(masking::recipient(
        &text,
        &message.recipient,
        encoder.region,
    ))
}

fn render(encoder: Encoder<'_>, message: &Message) -> Option<String> {
    let prepared = encoder.prepare(message).ok()?;
    let request = Request {
        method: "POST",
        url: &url::masked(&encoder.marked_url(message).ok()?),
        id: message.message_id.as_str(),
        body: &prepared.body,
        token: None,
    };

    let mut text = format!("{} {}", request.method, request.url);
    for (name, value) in encoder.headers(&request, &prepared).ok()? {
        text += &format!("\n{name}: {value}");
    }
    if !prepared.body.is_empty() {
        text += &format!("\n\n{}", String::from_utf8_lossy(&prepared.body));
    }
    Some(text)
}

/// The status, some headers and the start of the body. `token` is that of a login.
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

    let of_message = encoder.prepare(message).map(|prepared| prepared.headers);
    for (name, value) in &settings.headers {
        match settings.written_headers.source(name, value) {
            Source::Secret => all.push(value.reveal().to_owned()),
            // A filter may have changed a secret beyond recognition.
            Source::Template(template) if !template.needs_message() => {
                all.extend(template.fill_secrets(&settings.secrets).ok());
            }
            Source::Template(template) if template.has_secrets() => {
                let rendered = of_message.iter().flatten().filter(|(one, _)| one == name);
                all.extend(rendered.map(|(_, value)| value.clone()));
            }
            Source::Template(_) | Source::Text => {}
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
