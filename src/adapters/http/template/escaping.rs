//! The formats that a template can render. Each escapes inserted values in its own way.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Characters to percent-encode in a form or URL. Unreserved ones are exempt, because some servers
/// do not decode them.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

pub(crate) fn percent_encoded(text: &str) -> String {
    utf8_percent_encode(text, ENCODED).to_string()
}

/// The part of a request that a template renders, and for a body, its format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    Json,
    /// `application/x-www-form-urlencoded`
    Form,
    Xml,
    Html,
    Multipart,
    /// A body whose format is unknown.
    Plain,
    Url,
    Header,
}

impl Target {
    /// Chooses by media type, ignoring its parameters.
    pub(crate) fn body(content_type: &str) -> Self {
        let without_parameters = content_type.split(';').next().unwrap_or_default();
        let media = without_parameters.trim().to_ascii_lowercase();

        match media.as_str() {
            "application/json" | "text/json" => Self::Json,
            "application/x-www-form-urlencoded" => Self::Form,
            _ if media.ends_with("+json") => Self::Json,
            _ if media.ends_with("xml") => Self::Xml,
            _ if media.ends_with("html") => Self::Html,
            _ if media.starts_with("multipart/") => Self::Multipart,
            _ => Self::Plain,
        }
    }

    pub(crate) fn is_body(self) -> bool {
        !matches!(self, Self::Url | Self::Header)
    }
}
