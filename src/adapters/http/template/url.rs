//! Completes a rendered URL, so that each value stays in its own path segment or query parameter.
//!
//! Percent-encoding is enough for the query, but not for the path: nginx decodes and normalises a
//! path before it passes it on, so `..%2Fbilling` would reach another route.

use std::ops::Range;

use http::Uri;
use percent_encoding::percent_decode_str;

use super::escaping::percent_encoded;
use super::marks::{END, Kind, TEXT, mark, pieces};

/// Servers refuse longer request lines, often with a status that no rule lists.
const BYTES_MAX: usize = 8_000;
const MASK: &str = "****";
const KEY_BYTES_MIN: usize = 6;

/// The scheme, host and port of a URL or of its template.
pub(crate) fn origin(url: &str) -> &str {
    let host_at = url.find("://").map_or(0, |at| at + "://".len());
    match url[host_at..].find(['/', '?', '#']) {
        Some(length) => &url[..host_at + length],
        None => url,
    }
}

/// Percent-encodes the values, and leaves the marks `TEXT` and `END` around each.
pub(super) fn encode_values(marked: &str) -> String {
    String::from_iter(pieces(marked).map(|piece| match piece.kind {
        Kind::Literal => piece.text.into_owned(),
        Kind::Encoded => mark(Kind::Text, &piece.text),
        Kind::Text | Kind::Scalar => mark(Kind::Text, &percent_encoded(&piece.text)),
    }))
}

/// Encodes the values, and checks that none can leave its place.
pub(super) fn finish(marked: &str) -> Result<String, String> {
    let marked = encode_values(marked);
    let mut url = String::with_capacity(marked.len());

    // The template's own text and the values alternate.
    for (index, part) in marked.split([TEXT, END]).enumerate() {
        if index % 2 == 1 {
            check_value(part, &url)?;
        }
        url.push_str(part);
    }

    if url.len() > BYTES_MAX {
        return Err(format!(
            "produces {} bytes; the limit is {BYTES_MAX}",
            url.len()
        ));
    }
    if url.contains('#') || !url.is_ascii() || url.parse::<Uri>().is_err() {
        return Err(
            "has a character that a URL cannot have, such as a space, # or Korean; percent-encode it"
                .into(),
        );
    }
    Ok(url)
}

/// Checks an encoded value that follows `before`.
fn check_value(encoded: &str, before: &str) -> Result<(), &'static str> {
    if before.bytes().rev().take(2).any(|byte| byte == b'%') {
        return Err("has a value right after a %");
    }
    if before.contains('?') {
        return Ok(());
    }

    let value = percent_decode_str(encoded).decode_utf8_lossy();
    // Java's servers drop what follows a semicolon.
    let name = value.split(';').next().unwrap_or_default();
    if matches!(name, "" | "." | "..")
        || value.contains(['/', '\\'])
        || value.contains(char::is_control)
    {
        return Err(
            "has a value in the path that is empty, . or .., or contains /, \\ or a control character",
        );
    }
    Ok(())
}

/// Where the query has values that are written in the settings, and so may be credentials.
fn literal_values(marked: &str) -> Vec<Range<usize>> {
    let Some(question_mark) = marked.find('?') else {
        return Vec::new();
    };

    let mut found = Vec::new();
    let mut start = question_mark + 1;
    for parameter in marked[start..].split('&') {
        // A parameter without a name is all value.
        let name_length = parameter.find('=').map_or(0, |at| at + 1);

        let mut at = start + name_length;
        for (index, part) in parameter[name_length..].split([TEXT, END]).enumerate() {
            if index % 2 == 0 && !part.is_empty() {
                found.push(at..at + part.len());
            }
            at += part.len() + 1;
        }
        start += parameter.len() + 1;
    }
    found
}

/// The literal values of a marked URL's query. A short one, as in `format=json`, could also be an
/// ordinary word, so it comes with its `=`.
pub(crate) fn literals(marked: &str) -> Vec<&str> {
    let widen = |at: Range<usize>| match marked[..at.start].ends_with('=') {
        _ if at.len() >= KEY_BYTES_MIN => Some(&marked[at]),
        true => Some(&marked[at.start - 1..at.end]),
        false => None,
    };
    Vec::from_iter(literal_values(marked).into_iter().filter_map(widen))
}

/// A marked URL without its marks, and with its literal query values masked.
pub(crate) fn masked(marked: &str) -> String {
    let mut shown = marked.to_owned();
    for at in literal_values(marked).into_iter().rev() {
        shown.replace_range(at, MASK);
    }
    shown.replace([TEXT, END], "")
}
