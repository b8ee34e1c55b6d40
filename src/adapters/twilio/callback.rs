//! Twilio's status callbacks. The signature covers the public URL, and so our message id in its
//! query.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use http::Uri;
use onceward_wire::Head;
use ring::hmac;
use serde_json::Value;

use super::decode;
use crate::adapters::contract::{Posted, WebhookError, WebhookRequest};
use crate::adapters::rest;
use crate::model::message::MessageId;
use crate::settings::secret::Secret;

/// The callback URL for one message.
pub(super) fn url(public_url: &str, id: &MessageId) -> String {
    format!("{public_url}?{}", rest::url_encoded(&[("id", id.as_str())]))
}

/// Verifies and reads a status callback.
pub(super) fn read(
    public_url: &str,
    token: &Secret,
    request: &WebhookRequest<'_>,
) -> Result<Posted, WebhookError> {
    let signature = BASE64
        .decode(rest::webhook_header(request, "X-Twilio-Signature")?)
        .unwrap_or_default();
    if token.reveal().is_empty() || !is_signed(public_url, token, request, &signature) {
        return Err(WebhookError::Unverified);
    }

    let form: Value = Head::form(request.body).collect();
    let query: Value = Head::form(request.query.as_bytes()).collect();
    let mut report = decode::report(
        &form["MessageSid"],
        &form["MessageStatus"],
        &form["ErrorCode"],
    )
    .ok_or_else(|| {
        WebhookError::Malformed("expected a form with MessageSid and MessageStatus".into())
    })?;
    report.message_id = rest::message_id(&query["id"]);

    Ok(Posted {
        reports: vec![report],
        ..Posted::default()
    })
}

/// Whether the signature is valid. Twilio signs the URL with or without its port, and its SDKs
/// accept both.
fn is_signed(
    public_url: &str,
    token: &Secret,
    request: &WebhookRequest<'_>,
    signature: &[u8],
) -> bool {
    let uri: Uri = public_url.parse().unwrap_or_default();
    let (Some(scheme), Some(host)) = (uri.scheme_str(), uri.host()) else {
        return false;
    };

    let port = uri
        .port_u16()
        .unwrap_or(if scheme == "https" { 443 } else { 80 });
    let sorted: BTreeSet<_> = Head::form(request.body).collect();
    let fields: String = sorted
        .into_iter()
        .flat_map(|(name, value)| [name, value])
        .collect();
    let separator = if request.query.is_empty() { "" } else { "?" };
    let key = hmac::Key::new(
        hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY,
        token.reveal().as_bytes(),
    );

    let authorities = [host.to_owned(), format!("{host}:{port}")];
    authorities.iter().any(|authority| {
        let signed = format!(
            "{scheme}://{authority}{}{separator}{}{fields}",
            uri.path(),
            request.query
        );
        hmac::verify(&key, signed.as_bytes(), signature).is_ok()
    })
}
