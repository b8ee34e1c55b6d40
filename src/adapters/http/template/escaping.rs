//! The formats that a template can render. Each escapes inserted values in its own way.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC};

/// Characters to percent-encode in a form or URL. Unreserved ones are exempt, because some servers
/// do not decode them.
pub(crate) const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'.')
    .remove(b'_')
    .remove(b'~');

/// How inserted values are escaped, decided by the content type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Escaping {
    /// JSON strings, objects and arrays.
    Json,
    /// Percent-encoded (`application/x-www-form-urlencoded`).
    Form,
    /// `&amp;` and the like (XML and HTML).
    Markup,
    /// No escaping.
    Plain,
}

impl Escaping {
    /// Chooses by media type, ignoring its parameters.
    pub(crate) fn of(content_type: &str) -> Self {
        let media = media_type(content_type);
        match media.as_str() {
            "application/json" | "text/json" => Escaping::Json,
            "application/x-www-form-urlencoded" => Escaping::Form,
            _ if media.ends_with("+json") => Escaping::Json,
            _ if media.ends_with("xml") || media.ends_with("html") => Escaping::Markup,
            _ => Escaping::Plain,
        }
    }
}

/// The part of a request that a template renders, and for a body, its format.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    Json,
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
    pub(crate) fn body(content_type: &str) -> Self {
        let media = media_type(content_type);
        match Escaping::of(content_type) {
            Escaping::Markup if media.ends_with("html") => Self::Html,
            Escaping::Plain if media.starts_with("multipart/") => Self::Multipart,
            escaping => escaping.into(),
        }
    }

    /// `None` unless it is a body.
    pub(crate) fn escaping(self) -> Option<Escaping> {
        match self {
            Self::Json => Some(Escaping::Json),
            Self::Form => Some(Escaping::Form),
            Self::Xml | Self::Html => Some(Escaping::Markup),
            Self::Multipart | Self::Plain => Some(Escaping::Plain),
            Self::Url | Self::Header => None,
        }
    }

    pub(crate) fn is_body(self) -> bool {
        self.escaping().is_some()
    }
}

impl From<Escaping> for Target {
    fn from(escaping: Escaping) -> Self {
        match escaping {
            Escaping::Json => Self::Json,
            Escaping::Form => Self::Form,
            Escaping::Markup => Self::Xml,
            Escaping::Plain => Self::Plain,
        }
    }
}

fn media_type(content_type: &str) -> String {
    let without_parameters = content_type.split(';').next().unwrap_or_default();
    without_parameters.trim().to_ascii_lowercase()
}
