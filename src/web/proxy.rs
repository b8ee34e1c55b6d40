//! Requests that arrive through the TLS proxy of `[listen] public_url`.
//!
//! The proxy connects from this machine, but its clients are strangers. They reach only the page
//! and the vendors' webhooks, which check their own credentials. Forwarding headers can only take
//! trust away, so forging one gains nothing.

use onceward_wire::{Answer, Head};

use super::page;
use crate::config::PublicUrl;
use crate::operations::Operator;

const FORWARDING_HEADERS: [&str; 6] = [
    "Forwarded",
    "Via",
    "X-Forwarded-For",
    "X-Forwarded-Host",
    "X-Forwarded-Proto",
    "X-Real-IP",
];

/// The public address, if the request came through a proxy.
pub(super) fn public_url<'a>(operator: &'a Operator, head: &Head) -> Option<&'a PublicUrl> {
    let url = operator.settings.listen.public_url.as_ref()?;

    // Commands send `Host: localhost`, and must work even if that is also the public name.
    let has_public_host = head
        .header("Host")
        .is_some_and(|host| host != "localhost" && url.has_host(host));
    let is_forwarded = FORWARDING_HEADERS
        .iter()
        .any(|name| head.header(name).is_some());

    (has_public_host || is_forwarded).then_some(url)
}

/// The origin of the page, as the browser that sent this request sees it.
pub(super) fn origin(operator: &Operator, head: &Head) -> String {
    match public_url(operator, head) {
        Some(url) => url.to_string(),
        None => format!("http://{}", head.header("Host").unwrap_or_default()),
    }
}

/// Admits a request that came through the proxy, or returns the error response.
pub(super) fn admit(url: &PublicUrl, head: &Head) -> Result<(), Answer> {
    if head.path().starts_with("/v1/reports/") {
        return Ok(());
    }

    if !head.header("Host").is_some_and(|host| url.has_host(host)) {
        let text = "The Host header does not match [listen] public_url. The proxy must forward it unchanged.\n";
        return Err(Answer::text(421, text));
    }
    if let Some(scheme) = head.header("X-Forwarded-Proto")
        && !scheme.eq_ignore_ascii_case("https")
    {
        return Err(Answer::text(421, "This page requires HTTPS.\n"));
    }
    if let Some(origin) = head.header("Origin")
        && origin != url.to_string()
    {
        let text = "The Origin header does not match [listen] public_url.\n";
        return Err(Answer::text(421, text));
    }

    if !page::takes(head) {
        let text = "The public address serves only the web page and vendors' webhooks.\n";
        return Err(Answer::text(404, text));
    }
    Ok(())
}
