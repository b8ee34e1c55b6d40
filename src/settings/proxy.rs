//! The keys `proxy` and `proxy_password`, which every section that makes HTTP requests has.

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use toml::de::DeValue;

use super::reader::Section;
use super::secret::{Secret, Secrets};
use super::values::{unless_empty, url};

/// Returns the proxy's URL, which may name a user, and that user's password.
pub(crate) fn read(
    section: &Section<'_>,
    secrets: Secrets<'_>,
) -> (Option<String>, Option<Secret>) {
    let address = section.get("proxy", "''", unless_empty(address));
    let password = section.get(
        "proxy_password",
        "''",
        unless_empty(secrets.get(|_| Ok(()))),
    );

    if section.are_sound(&["proxy", "proxy_password"]) {
        match (address.as_deref().and_then(split_user), &password) {
            (Some(_), None) => {
                section.problem("proxy", "names a user, so proxy_password is required")
            }
            (None, Some(_)) => section.problem(
                "proxy_password",
                "requires a proxy with a user, like \"http://branch01@proxy:3128\"",
            ),
            _ => {}
        }
    }

    (address, password)
}

/// The URL for the HTTP client. It contains the password, so never show it.
pub(crate) fn with_password(address: Option<&str>, password: Option<&Secret>) -> Option<String> {
    let (Some((scheme, user, host)), Some(password)) = (split_user(address?), password) else {
        return address.map(str::to_owned);
    };

    let user = percent_decode_str(user).decode_utf8_lossy();
    let user = utf8_percent_encode(&user, NON_ALPHANUMERIC);
    let password = utf8_percent_encode(password.reveal(), NON_ALPHANUMERIC);
    Some(format!("{scheme}://{user}:{password}@{host}"))
}

/// The scheme, the user and the rest of a URL that names a user.
fn split_user(address: &str) -> Option<(&str, &str, &str)> {
    let (scheme, rest) = address.split_once("://")?;
    rest.rsplit_once('@')
        .map(|(user, host)| (scheme, user, host))
}

fn address(value: &DeValue<'_>) -> Result<String, String> {
    let text = value.as_str().unwrap_or_default();
    let with_user = split_user(text);
    if with_user.is_some_and(|(_, user, _)| user.contains(':')) {
        return Err(
            "contains a password; secrets are not allowed in the settings file. Use proxy_password"
                .into(),
        );
    }

    // `url` refuses a user name, so the address is validated without it.
    let without_user = match with_user {
        Some((scheme, _, host)) => format!("{scheme}://{host}"),
        None => text.to_owned(),
    };
    let uri = url(&without_user)?;
    match uri.path() {
        "" | "/" if with_user.is_some() => Ok(text.to_owned()),
        "" | "/" => Ok(uri.to_string()),
        _ => Err(
            "has a path, expected only scheme, host and port, like \"http://proxy:3128\"".into(),
        ),
    }
}
