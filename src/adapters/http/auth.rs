//! `auth`: credentials and signatures in request headers. Each attempt and each lookup is signed
//! anew.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::Uri;
use ring::hmac;
use toml::de::DeValue;

use super::headers::sendable;
use super::login::Login;
use super::oauth2::OAuth2;
use super::session::{Grant, is_token};
use super::template::Scope;
use crate::adapters::basic_auth;
use crate::base::standard_webhooks::{self, SigningKey};
use crate::settings::reader::Section;
use crate::settings::secret::{Secret, Secrets, place};

pub(super) const AUTHORIZATION: &str = "Authorization";
const NAVER_HEADERS: [&str; 3] = [
    "x-ncp-apigw-timestamp",
    "x-ncp-iam-access-key",
    "x-ncp-apigw-signature-v2",
];

/// A way to authenticate a request. Schemes that use different headers can be combined.
#[derive(Clone, PartialEq, Debug)]
pub(super) enum Scheme {
    Basic(Basic),
    Bearer(Secret),
    /// A bearer token that a login has returned.
    Session(Box<Grant>),
    Naver {
        access_key: Secret,
        secret_key: Secret,
    },
    StandardWebhooks {
        secret: Secret,
    },
}

/// The parts of a request that a scheme may sign or send.
pub(super) struct Request<'a> {
    pub method: &'a str,
    pub url: &'a str,
    pub id: &'a str,
    pub body: &'a [u8],
    pub token: Option<&'a Secret>,
}

/// A user and a password, for a message or for a login.
#[derive(Clone, PartialEq, Debug)]
pub(super) struct Basic {
    user: Secret,
    password: Secret,
}

impl Basic {
    pub(super) fn read(basic: &Section<'_>, secrets: Secrets<'_>) -> Self {
        let is_user = |user: &str| {
            if user.contains(':') {
                return Err(
                    "contains a colon, which Basic authentication does not allow".to_owned(),
                );
            }
            Ok(())
        };
        let user = |value: &DeValue<'_>| {
            if basic.has("password") {
                identifier(secrets, is_user)(value)
            } else {
                // Without a password, the user name is the secret.
                secrets.get(is_user)(value).map_err(|what| format!("{what} (there is no password)"))
            }
        };

        Self {
            user: basic.required("user", "\"shop\"", user),
            password: basic
                .optional("password", "", secrets.get(|_| Ok(())))
                .unwrap_or_default(),
        }
    }

    pub(super) fn identity(&self) -> Vec<&str> {
        vec!["basic", self.user.reveal(), self.password.reveal()]
    }

    pub(super) fn header(&self) -> String {
        basic_auth(self.user.reveal(), self.password.reveal())
    }

    pub(super) fn secrets(&self) -> Vec<String> {
        let secret = match self.password.reveal() {
            "" => self.user.reveal(),
            password => password,
        };
        vec![secret.to_owned(), self.header()]
    }
}

impl Scheme {
    /// `scope` is that of a login's templates.
    pub(super) fn read_all(
        auth: &Section<'_>,
        secrets: Secrets<'_>,
        scope: Scope<'_>,
    ) -> Vec<Self> {
        let table = |key| {
            // The table is opened even if it is absent, which makes its key a known one.
            let table = auth.table(key);
            auth.has(key).then_some(table)
        };
        let session = |grant| Self::Session(Box::new(grant));

        let bearer = auth
            .optional("bearer", "", secrets.get(is_bare_token))
            .map(Self::Bearer);
        let basic = table("basic").map(|basic| Self::Basic(Basic::read(&basic, secrets)));
        let oauth2 =
            table("oauth2").map(|oauth2| session(Grant::OAuth2(OAuth2::read(&oauth2, secrets))));
        let login = table("login")
            .map(|login| session(Grant::Login(Box::new(Login::read(&login, secrets, scope)))));
        let naver = table("naver").map(|naver| Self::Naver {
            access_key: naver.required(
                "access_key",
                "\"ACCESS_KEY_ID\"",
                identifier(secrets, sendable),
            ),
            secret_key: naver.required(
                "secret_key",
                "\"file:naver.secret\"",
                secrets.get(|_| Ok(())),
            ),
        });
        let signature = auth.optional("signing_secret", "", secrets.get(is_signing_key));
        let signature = signature.map(|secret| Self::StandardWebhooks { secret });

        [bearer, basic, oauth2, login, naver, signature]
            .into_iter()
            .flatten()
            .collect()
    }

    pub(super) fn header_names(&self) -> &'static [&'static str] {
        match self {
            Self::Basic(_) | Self::Bearer(_) | Self::Session(_) => &[AUTHORIZATION],
            Self::Naver { .. } => &NAVER_HEADERS,
            Self::StandardWebhooks { .. } => &standard_webhooks::HEADERS,
        }
    }

    /// Whether the signature covers the time. If so, a wrong clock looks like a wrong key.
    pub(super) fn signs_the_time(&self) -> bool {
        matches!(self, Self::Naver { .. } | Self::StandardWebhooks { .. })
    }

    pub(super) fn grant(&self) -> Option<&Grant> {
        match self {
            Self::Session(grant) => Some(grant),
            _ => None,
        }
    }

    /// The credentials that a response must not show.
    pub(super) fn secrets(&self) -> Vec<String> {
        let secret = match self {
            Self::Basic(basic) => return basic.secrets(),
            Self::Bearer(token) => token,
            Self::Session(grant) => match &**grant {
                Grant::OAuth2(oauth2) => &oauth2.client_secret,
                Grant::Login(login) => return login.secrets(),
            },
            Self::Naver { secret_key, .. } => secret_key,
            Self::StandardWebhooks { secret } => secret,
        };
        vec![secret.reveal().to_owned()]
    }

    /// The scheme's headers, with placeholders for what only a real request has.
    pub(super) fn placeholders(&self, id: &str) -> Vec<(&'static str, String)> {
        let values: &[&str] = match self {
            Self::Basic(_) => &["Basic SECRET"],
            Self::Bearer(_) => &["Bearer SECRET"],
            Self::Session(_) => &["Bearer TOKEN"],
            Self::Naver { .. } => &["TIME", "ACCESS_KEY", "SIGNATURE"],
            Self::StandardWebhooks { .. } => &[id, "TIME", "SIGNATURE"],
        };

        let values = values.iter().map(|value| (*value).to_owned());
        self.header_names().iter().copied().zip(values).collect()
    }

    /// Everything that decides which account gets a request, for the account hash.
    pub(super) fn identity(&self) -> Vec<&str> {
        match self {
            Self::Basic(basic) => basic.identity(),
            Self::Bearer(token) => vec!["bearer", token.reveal()],
            Self::Session(grant) => match &**grant {
                Grant::OAuth2(oauth2) => oauth2.identity(),
                Grant::Login(login) => login.identity(),
            },
            Self::Naver {
                access_key,
                secret_key,
            } => vec!["naver", access_key.reveal(), secret_key.reveal()],
            Self::StandardWebhooks { secret } => vec!["signing_secret", secret.reveal()],
        }
    }

    /// The scheme's headers for a request. None if the token is missing or the request cannot be
    /// signed.
    pub(super) fn headers(
        &self,
        request: &Request<'_>,
        now_ms: i64,
    ) -> Option<Vec<(&'static str, String)>> {
        Some(match self {
            Self::Basic(basic) => vec![(AUTHORIZATION, basic.header())],
            Self::Bearer(token) => vec![(AUTHORIZATION, bearer(token))],
            Self::Session(_) => vec![(AUTHORIZATION, bearer(request.token?))],
            Self::Naver {
                access_key,
                secret_key,
            } => {
                let signature = naver_signature(request, now_ms, access_key, secret_key)?;
                let values = [
                    now_ms.to_string(),
                    access_key.reveal().to_owned(),
                    signature,
                ];
                NAVER_HEADERS.into_iter().zip(values).collect()
            }
            Self::StandardWebhooks { secret } => {
                let key = SigningKey::parse(secret.reveal()).ok()?;
                key.sign(request.id, now_ms, request.body).into()
            }
        })
    }
}

fn bearer(token: &Secret) -> String {
    format!("Bearer {}", token.reveal())
}

fn is_bare_token(token: &str) -> Result<(), String> {
    if is_token(token) {
        return Ok(());
    }
    Err("must have only the token, in ASCII, without spaces or the word Bearer".into())
}

fn naver_signature(
    request: &Request<'_>,
    now_ms: i64,
    access_key: &Secret,
    secret_key: &Secret,
) -> Option<String> {
    let url: Uri = request.url.parse().ok()?;
    let signed = format!(
        "{} {}\n{now_ms}\n{}",
        request.method,
        url.path_and_query()?,
        access_key.reveal()
    );

    let key = hmac::Key::new(hmac::HMAC_SHA256, secret_key.reveal().as_bytes());
    Some(STANDARD.encode(hmac::sign(&key, signed.as_bytes())))
}

pub(super) fn is_signing_key(secret: &str) -> Result<(), String> {
    SigningKey::parse(secret).map(drop)
}

/// A user name or key id: plain text, or a reference to a secret.
pub(super) fn identifier(
    secrets: Secrets<'_>,
    check: fn(&str) -> Result<(), String>,
) -> impl Fn(&DeValue<'_>) -> Result<Secret, String> {
    move |value| match value.as_str() {
        Some("") | None => Err("must be a non-empty string or a reference to a secret".into()),
        Some(text) if place(text).is_none() => check(text).map(|()| Secret::new(text.to_owned())),
        Some(_) => secrets.get(check)(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The signatures were computed by Naver's Python package `ncloud-server`.
    #[test]
    fn signs_like_navers_sdk() {
        let [access_key, secret_key] =
            ["TESTKEY", "test-secret"].map(|text| Secret::new(text.into()));
        for (method, query, expected) in [
            ("POST", "", "INuacoqLHLY9BJuRk9+KOsIfPJ4fEBavYjSKvtqhuwY="),
            (
                "GET",
                "?requestId=R1",
                "HkVy5iS6hhie4yQOIH85nTg+a5kf0QPnTZIEN3JCw2k=",
            ),
        ] {
            let url =
                &format!("https://sens.example/sms/v2/services/ncp:sms:kr:1:test/messages{query}");
            let request = Request {
                method,
                url,
                id: "ow-1",
                body: b"",
                token: None,
            };
            assert_eq!(
                naver_signature(&request, 1_767_323_045_000, &access_key, &secret_key).unwrap(),
                expected
            );
        }
    }
}
