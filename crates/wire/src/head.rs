//! Parses and validates the head of a request: its request line and headers.

use std::borrow::Cow;

use crate::Answer;

/// Maximum size of a request's head, in bytes.
pub const HEAD_BYTES_MAX: usize = 16 * 1024;
/// Maximum size of a request's body, in bytes. A server may allow less by checking
/// [`Head::body_bytes`].
pub const BODY_BYTES_MAX: usize = 1024 * 1024;
const HEADERS_MAX: usize = 64;

/// A request without its body.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Head {
    /// `GET`, `POST` and so on.
    pub method: String,
    /// The path and query, not decoded.
    pub target: String,
    headers: Vec<(String, String)>,
    /// Length of the body.
    pub body_bytes: usize,
    /// Whether the client wants to use the connection again.
    pub keep_alive: bool,
    pub(crate) expects_continue: bool,
    pub(crate) chunked: bool,
    /// Length of the head itself.
    pub(crate) bytes: usize,
}

impl Head {
    /// The path without the query, not percent-decoded.
    pub fn path(&self) -> &str {
        self.target
            .split_once('?')
            .map_or(self.target.as_str(), |(path, _)| path)
    }

    /// The query, not decoded. It is empty if there is none.
    pub fn query(&self) -> &str {
        self.target.split_once('?').map_or("", |(_, query)| query)
    }

    /// The parameters of the query, decoded.
    pub fn parameters(&self) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
        form_urlencoded::parse(self.query().as_bytes())
    }

    /// The fields of an HTML form, decoded.
    pub fn form(body: &[u8]) -> impl Iterator<Item = (Cow<'_, str>, Cow<'_, str>)> {
        form_urlencoded::parse(body)
    }

    /// A parameter of the query, decoded.
    pub fn parameter(&self, name: &str) -> Option<Cow<'_, str>> {
        self.parameters()
            .find(|(found, _)| found == name)
            .map(|(_, value)| value)
    }

    /// All headers, as names and values.
    pub fn headers(&self) -> &[(String, String)] {
        &self.headers
    }

    /// A header's value. The name is case-insensitive.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers
            .iter()
            .find(|(found, _)| found.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.as_str())
    }

    /// Parses a head, or returns `None` while it is incomplete. The error is the response for an
    /// invalid request, or for one whose end is ambiguous.
    pub(crate) fn parse(bytes: &[u8], body_limit: usize) -> Result<Option<Self>, Answer> {
        let refuse = |status, why: &str| Err(Answer::text(status, format!("{why}\n")));

        let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
        let mut request = httparse::Request::new(&mut headers);
        let length = match request.parse(bytes) {
            Ok(httparse::Status::Complete(length)) => length,
            Ok(httparse::Status::Partial) => return Ok(None),
            Err(_) => return refuse(400, "This is not an HTTP/1.1 request."),
        };

        let value = |bytes| String::from_utf8_lossy(bytes).trim_ascii().to_owned();
        let mut head = Self {
            method: request.method.unwrap_or_default().to_owned(),
            target: request.path.unwrap_or_default().to_owned(),
            headers: request
                .headers
                .iter()
                .map(|header| (header.name.to_owned(), value(header.value)))
                .collect(),
            bytes: length,
            ..Self::default()
        };

        if let Some(encoding) = head.header("transfer-encoding") {
            if head.header("content-length").is_some() || request.version != Some(1) {
                return refuse(
                    400,
                    "Transfer-Encoding requires HTTP/1.1 and excludes Content-Length.",
                );
            }
            if !encoding.eq_ignore_ascii_case("chunked") {
                return refuse(400, "The only supported Transfer-Encoding is chunked.");
            }
            head.chunked = true;
        }

        for once in ["content-length", "host", "transfer-encoding"] {
            let count = head
                .headers
                .iter()
                .filter(|(name, _)| name.eq_ignore_ascii_case(once))
                .count();
            if count > 1 {
                return refuse(400, &format!("The header {once} appears more than once."));
            }
        }

        if let Some(length) = head.header("content-length") {
            // `parse` would also accept "+5".
            let is_digits = length.bytes().all(|byte| byte.is_ascii_digit());
            head.body_bytes = match length.parse() {
                Ok(length) if is_digits => length,
                _ => return refuse(400, "The Content-Length is not a number."),
            };
        }
        if head.body_bytes > body_limit {
            return Err(body_too_large(body_limit));
        }

        let connection = head
            .header("connection")
            .unwrap_or_default()
            .to_ascii_lowercase();
        let says = |word| connection.split(',').any(|part| part.trim() == word);
        head.keep_alive = !says("close") && (request.version == Some(1) || says("keep-alive"));
        head.expects_continue = head
            .header("expect")
            .is_some_and(|value| value.eq_ignore_ascii_case("100-continue"));

        Ok(Some(head))
    }
}

pub(crate) fn body_too_large(limit: usize) -> Answer {
    Answer::text(
        413,
        format!("The request body exceeds the limit of {limit} bytes.\n"),
    )
}
