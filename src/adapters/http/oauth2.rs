//! The OAuth2 client credentials grant (RFC 6749, section 4.4). `session.rs` keeps its token.

use serde_json::Value;
use toml::de::DeValue;

use super::auth::{AUTHORIZATION, identifier};
use super::session::{self, TokenRequest};
use super::template::percent_encoded;
use crate::adapters::basic_auth;
use crate::adapters::rest::url_encoded;
use crate::adapters::token::Issued;
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets};
use crate::settings::values::{safe_url, text, yes_or_no};

/// The error codes of section 5.2. Other text from the server is not repeated, because it could
/// echo the secret.
const ERRORS: [&str; 6] = [
    "invalid_request",
    "invalid_client",
    "invalid_grant",
    "unauthorized_client",
    "unsupported_grant_type",
    "invalid_scope",
];

#[derive(Clone, PartialEq, Debug)]
pub(super) struct OAuth2 {
    pub token_url: String,
    pub client_id: Secret,
    pub client_secret: Secret,
    scope: String,
    audience: String,
    credentials_in_body: bool,
}

impl OAuth2 {
    pub(super) fn read(section: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let string = text("a string", |text| Some(text.to_owned()));
        let insecure_http = section.get("insecure_http", "false", yes_or_no);
        let url = |value: &DeValue<'_>| safe_url(insecure_http)(value).map(|url| url.to_string());

        Self {
            token_url: section.required(
                "token_url",
                "\"https://api.example.com/oauth/token\"",
                url,
            ),
            client_id: section.required("client_id", "\"shop\"", identifier(secrets, |_| Ok(()))),
            client_secret: section.required(
                "client_secret",
                "\"file:client.secret\"",
                secrets.get(|_| Ok(())),
            ),
            scope: section.get("scope", "''", &string),
            audience: section.get("audience", "''", &string),
            credentials_in_body: section.get("credentials_in_body", "false", yes_or_no),
        }
    }

    pub(super) fn identity(&self) -> Vec<&str> {
        vec![
            "oauth2",
            &self.token_url,
            self.client_id.reveal(),
            self.client_secret.reveal(),
            &self.scope,
            &self.audience,
        ]
    }

    pub(super) fn request(&self) -> TokenRequest<'_> {
        let id = self.client_id.reveal();
        let secret = self.client_secret.reveal();

        let mut fields = vec![
            ("grant_type", "client_credentials"),
            ("scope", &self.scope),
            ("audience", &self.audience),
        ];
        let mut headers = Vec::new();
        if self.credentials_in_body {
            fields.extend([("client_id", id), ("client_secret", secret)]);
        } else {
            headers.push((
                AUTHORIZATION,
                basic_auth(&percent_encoded(id), &percent_encoded(secret)),
            ));
        }

        fields.retain(|(_, value)| !value.is_empty());

        TokenRequest {
            url: self.token_url.clone(),
            content_type: "application/x-www-form-urlencoded",
            headers,
            body: url_encoded(&fields),
        }
    }

    /// Says what a response has instead of a token.
    pub(super) fn describe(&self, status: u16, error: Option<&str>) -> String {
        let what = error.unwrap_or("no bearer token");
        let lack = format!("{what} from auth.oauth2.token_url");

        let may_blame_credentials = match error {
            Some(error) => !matches!(error, "invalid_scope" | "unsupported_grant_type"),
            None => matches!(status, 400 | 401 | 403),
        };
        let is_changed = |text: &Secret| percent_encoded(text.reveal()) != text.reveal();
        let has_changed_credentials = !self.credentials_in_body
            && (is_changed(&self.client_id) || is_changed(&self.client_secret));

        if may_blame_credentials && has_changed_credentials {
            return format!(
                "{lack}; Basic credentials are percent-encoded, which some servers do not decode, \
                 so try credentials_in_body = true"
            );
        }
        lack
    }
}

/// The bearer token in a successful response.
pub(super) fn issued(json: &Value, now_ms: i64) -> Option<Issued> {
    if has_other_token_type(json) {
        return None;
    }
    session::issued(json, "/access_token", now_ms)
}

/// Whether a response names another type than Bearer, which Apigee calls `BearerToken`.
pub(super) fn has_other_token_type(json: &Value) -> bool {
    let kind = json["token_type"].as_str().map(str::to_ascii_lowercase);
    !matches!(kind.as_deref(), None | Some("bearer" | "bearertoken"))
}

/// The standard error code in a response.
pub(super) fn error(json: &Value) -> Option<&'static str> {
    ERRORS.into_iter().find(|error| json["error"] == *error)
}
