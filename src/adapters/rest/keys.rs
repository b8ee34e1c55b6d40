//! Settings that several adapters have.

use std::time::Duration;

use toml::de::DeValue;

use crate::adapters::Reports;
use crate::settings::reader::Section;
use crate::settings::values::{duration, text_if, unless_empty};

/// The interval at which reports are still requested with a webhook, in case a call is lost.
pub(crate) const MISSED_WEBHOOK: Duration = Duration::from_secs(300);

/// A key or an id from the vendor's console. It is safe in a URL and in a header.
pub(crate) fn identifier(value: &DeValue<'_>) -> Result<String, String> {
    text_if("1 to 100 letters, digits, - and _", is_identifier)(value)
}

pub(crate) fn is_identifier(text: &str) -> bool {
    (1..=100).contains(&text.len())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

/// Validates an API secret, to catch one that was pasted with the text around it.
pub(crate) fn api_secret(secret: &str) -> Result<(), String> {
    if secret.bytes().all(|byte| byte.is_ascii_graphic()) {
        Ok(())
    } else {
        Err(
            "has spaces or non-ASCII characters; copy only the secret from the vendor's console"
                .to_owned(),
        )
    }
}

/// Reads `from` for a Korean vendor.
pub(crate) fn sender_number(section: &Section<'_>) -> String {
    let is_number = |text: &str| {
        (1..=16).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
    };
    let digits = text_if(
        "a registered sender number, digits only, in quotes",
        is_number,
    );
    section.required("from", "\"0212345678\"", digits)
}

pub(crate) fn kakao_channel(section: &Section<'_>) -> Option<String> {
    section.get("kakao_channel", "''", unless_empty(identifier))
}

pub(crate) fn opt_out_poll(section: &Section<'_>) -> Option<Duration> {
    section.get("opt_out_poll", "'10m'", unless_empty(duration("1s", "1d")))
}

pub(crate) fn report_interval(reports: &Reports) -> Option<Duration> {
    match reports {
        Reports::Off => None,
        Reports::Poll(every) => Some(*every),
        Reports::Webhook(_) => Some(MISSED_WEBHOOK),
    }
}
