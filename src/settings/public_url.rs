//! `[listen] public_url`: the address of the page behind a TLS proxy.
//!
//! It cannot have a path, because other applications on the same origin could act with the page's
//! logins.

use std::fmt;

use toml::de::DeValue;

use super::reader::wrong;
use super::values::url;

const EXPECTED: &str = "an HTTPS address like \"https://messages.example.com\"";

/// An HTTPS origin. It is displayed as browsers write it in the `Origin` header.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PublicUrl {
    /// The host and port, in lower case and without the default port.
    authority: String,
}

impl PublicUrl {
    pub(super) fn read(value: &DeValue<'_>) -> Result<Self, String> {
        Self::parse(value.as_str().ok_or_else(|| wrong(value, EXPECTED))?)
    }

    fn parse(text: &str) -> Result<Self, String> {
        if !text.to_ascii_lowercase().starts_with("https://") || !text.is_ascii() {
            return Err(format!("must be {EXPECTED}, in ASCII"));
        }

        let uri = url(text)?;
        if uri.path() != "/" || text.contains(['?', '#']) {
            return Err(
                "must not have a path, query or fragment. Give the page its own host name, because other \
                        applications under the same name could use its logins"
                    .into(),
            );
        }

        let host = uri.host().unwrap_or_default().to_ascii_lowercase();
        let authority = match uri.port_u16() {
            None | Some(443) => host,
            Some(port) => format!("{host}:{port}"),
        };
        Ok(Self { authority })
    }

    /// Whether a `Host` header names this address.
    pub(crate) fn has_host(&self, host: &str) -> bool {
        host.strip_suffix(":443")
            .unwrap_or(host)
            .eq_ignore_ascii_case(&self.authority)
    }
}

impl fmt::Display for PublicUrl {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "https://{}", self.authority)
    }
}
