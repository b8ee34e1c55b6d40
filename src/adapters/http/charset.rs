//! A request is always UTF-8. If it announces another charset, the vendor reads only ASCII correctly,
//! so a message with any other character is refused.

use percent_encoding::percent_decode_str;

use super::HttpSettings;
use super::template::Template;
use crate::adapters::Unfit;
use crate::base::text::pattern::{captures, is_match};
use crate::model::reason::ReasonCode;

/// The charset that the content type, a template or a header names, unless it is UTF-8.
pub(super) fn of_settings(settings: &HttpSettings) -> Option<String> {
    let body = settings.body.as_ref().map_or("", Template::source);
    let headers = settings.written_headers.texts(&settings.headers);

    declared(&settings.content_type)
        .or_else(|| declared(body))
        .or_else(|| settings.templates().find_map(|one| in_field(one.source())))
        .or_else(|| headers.into_iter().find_map(|(_, text)| in_field(text)))
}

/// The parameter of a content type, or the encoding of an XML declaration.
fn declared(text: &str) -> Option<String> {
    let found = captures!(
        r#"(?i)^(?:[\w.+/-]+\s*;.*\bcharset|\s*<\?xml[^>]*\bencoding)\s*=\s*["']?([\w.:-]+)"#,
        text
    )?;
    (!is_match!(r"(?i)^utf-?8$", &found[1])).then(|| found[1].to_owned())
}

/// Finds a field such as `charset=euc-kr`. UTF-16 there usually names the coding of the SMS itself.
fn in_field(text: &str) -> Option<String> {
    let found = captures!(
        r#"(?i)(?:char|enc|coding)\w*["']?\s*[=:>]\s*["']?(euc[-_]?kr|(?:cp|ms)949|ks_?c_?5601|gbk|gb2312)"#,
        text
    )?;
    Some(found[1].to_owned())
}

/// Fails if the vendor would misread this rendered URL or body.
pub(super) fn check(settings: &HttpSettings, url: &str, body: &str) -> Result<(), Unfit> {
    // A URL that is no template is not a part of `settings`.
    let of_url = || {
        let (_, query) = url
            .split_once('?')
            .filter(|_| settings.url_template().is_none())?;
        in_field(query)
    };
    let Some(charset) = settings.other_charset.clone().or_else(of_url) else {
        return Ok(());
    };
    if is_ascii(url) && is_ascii(body) {
        return Ok(());
    }

    Err(Unfit::new(ReasonCode::InvalidCharacter.with(format_args!(
        "the settings name the charset {charset}, but a request is always UTF-8, so only ASCII would arrive intact. \
         Name UTF-8 instead, and ask the vendor whether it takes that"
    ))))
}

/// Also looks through percent-encoding.
fn is_ascii(text: &str) -> bool {
    text.is_ascii()
        && percent_decode_str(text)
            .decode_utf8()
            .map_or(true, |decoded| decoded.is_ascii())
}
