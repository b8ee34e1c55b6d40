//! An HTTP response, and its serialization.

use std::io::Write as _;

/// An HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// The HTTP status.
    pub status: u16,
    /// Headers besides `Content-Length` and `Connection`.
    pub headers: Vec<(String, String)>,
    /// The body.
    pub body: Vec<u8>,
}

impl Answer {
    /// A response whose body has this media type.
    pub fn new(status: u16, content_type: &str, body: impl Into<Vec<u8>>) -> Self {
        Self {
            status,
            headers: Vec::new(),
            body: body.into(),
        }
        .header("Content-Type", content_type)
    }

    /// A plain text response.
    pub fn text(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self::new(status, "text/plain; charset=utf-8", body)
    }

    /// A response whose body is already serialized JSON.
    pub fn json(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self::new(status, "application/json", body)
    }

    /// Adds a header.
    #[must_use]
    pub fn header(mut self, name: &str, value: &str) -> Self {
        // A line break in a value must not begin a header of its own.
        let one_line = |text: &str| text.replace(['\r', '\n'], " ");
        self.headers.push((one_line(name), one_line(value)));
        self
    }

    /// Serializes the status line and the headers. The buffer has room for the body too.
    pub fn head(&self, keep_alive: bool) -> Vec<u8> {
        let phrase = http::StatusCode::from_u16(self.status)
            .ok()
            .and_then(|status| status.canonical_reason())
            .unwrap_or_default();

        let mut out = Vec::with_capacity(256 + self.body.len());
        let mut line = |line: std::fmt::Arguments| {
            let _ = write!(out, "{line}\r\n"); // writing to a Vec cannot fail
        };

        line(format_args!("HTTP/1.1 {} {}", self.status, phrase));
        for (name, value) in &self.headers {
            line(format_args!("{name}: {value}"));
        }
        line(format_args!("Content-Length: {}", self.body.len()));
        if !keep_alive {
            line(format_args!("Connection: close"));
        }
        line(format_args!(""));
        out
    }
}
