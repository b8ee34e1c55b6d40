//! A complete HTTP response: how it is read, and how far its body can be trusted.

use std::borrow::Cow;

use serde_json::Value;
use ureq::http::{Response, Version};
use ureq::{Body, Error};

use crate::base::json;
use crate::base::text::charset;

/// A complete HTTP response.
#[derive(Debug)]
pub struct Answer {
    /// Status code.
    pub status: u16,
    /// The body: at most `ANSWER_BYTES_MAX`, unless the client has its own limit.
    pub body: Vec<u8>,
    /// Whether Content-Length or chunked encoding proves that the body is complete.
    pub framed: bool,
    /// The headers, with their names in lower case.
    pub headers: Vec<(String, String)>,
}

impl Answer {
    /// A complete response without headers.
    #[cfg(test)]
    pub(crate) fn for_tests(status: u16, body: &str) -> Self {
        Self {
            status,
            body: body.into(),
            framed: true,
            headers: Vec::new(),
        }
    }

    /// The body as JSON. Without framing, only an object or array counts, because a number could be
    /// truncated.
    pub fn json(&self) -> Option<Value> {
        json::strict(&self.utf8()).filter(|json| self.framed || json.is_object() || json.is_array())
    }

    pub(crate) fn utf8(&self) -> Cow<'_, [u8]> {
        charset::to_utf8(&self.body, self.header("content-type"))
    }

    /// Whether the body is an HTML document, such as a captive portal's page. The content type
    /// alone proves nothing, because PHP calls every response `text/html`.
    pub(crate) fn is_html(&self) -> bool {
        let start =
            String::from_utf8_lossy(&self.body[..self.body.len().min(4_096)]).to_ascii_lowercase();
        let has_any = |tags: &[&str]| tags.iter().any(|tag| start.contains(tag));
        let is_declared = self
            .header("content-type")
            .is_some_and(|kind| kind.to_ascii_lowercase().starts_with("text/html"));
        let starts_with_tag = start
            .trim_start_matches('\u{feff}')
            .trim_start()
            .starts_with('<');

        starts_with_tag
            && (has_any(&["<!doctype html", "<html"])
                || is_declared && has_any(&["<head>", "<meta", "<script", "<title"]))
    }

    /// Whether a captive portal may have answered instead of the server. RFC 6585 reserves status
    /// 511 for portals.
    pub(crate) fn may_be_a_portal(&self) -> bool {
        matches!(self.status, 301..=303 | 511) || self.status < 300 && self.is_html()
    }

    /// The first header of that name.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers
            .iter()
            .find(|(key, _)| key.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim())
    }
}

/// Reads a response to its end. Fails if the body exceeds `bytes_max`.
pub(super) fn read(response: &mut Response<Body>, bytes_max: u64) -> Result<Answer, Error> {
    let status = response.status().as_u16();
    let headers: Vec<(String, String)> = response
        .headers()
        .iter()
        .map(|(name, value)| {
            let value = String::from_utf8_lossy(value.as_bytes());
            (name.as_str().to_owned(), value.into_owned())
        })
        .collect();

    // For a body without a length, ureq takes any disconnect, even a reset, as its end.
    let chunked = response.version() == Version::HTTP_11
        && headers.iter().any(|(name, value)| {
            name == "transfer-encoding"
                && value
                    .split(',')
                    .any(|word| word.trim().eq_ignore_ascii_case("chunked"))
        });
    let framed = chunked
        || matches!(status, 204 | 304)
        || headers.iter().any(|(name, _)| name == "content-length");

    let body = response
        .body_mut()
        .with_config()
        .limit(bytes_max)
        .read_to_vec()?;
    Ok(Answer {
        status,
        body,
        framed,
        headers,
    })
}
