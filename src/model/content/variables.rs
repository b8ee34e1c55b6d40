//! Placeholders such as `#{name}`, in the syntax of Kakao's templates. A value is inserted once and
//! never scanned again.

use std::collections::BTreeMap;

use serde_json::Value;

use super::fields::Fields;
use super::{ContentError, check_size, quoted_name};
use crate::base::json;
use crate::base::text::normalize;
use crate::model::reason::ReasonCode;

/// The maximum size of a filled text, far above any channel's limit. It bounds the memory of a text
/// that repeats a long value many times.
const FILLED_BYTES_MAX: usize = 64 * 1024;

/// Values by name, without `#{}`.
pub(crate) type Variables = BTreeMap<String, String>;

/// Reads the field `variables`. A number keeps its spelling, so `12.50` does not become `12.5`.
/// A value that is neither a string nor a number counts as missing, so it matters only if a text
/// uses it.
pub(super) fn read(parent: &mut Fields<'_>) -> Result<Option<Variables>, ContentError> {
    // `"variables": null` means that the values are missing.
    let is_named = parent.has("variables");
    let Some(fields) = parent.object("variables")? else {
        return Ok(is_named.then(Variables::new));
    };

    let mut values = Variables::new();
    for (key, json) in fields.remaining() {
        let name = key
            .strip_prefix("#{")
            .and_then(|rest| rest.strip_suffix('}'))
            .unwrap_or(key);
        let is_number = json.starts_with(|first: char| first.is_ascii_digit() || first == '-');
        let value = if is_number {
            Ok(json.to_owned())
        } else {
            serde_json::from_str(json)
        };
        if let Ok(value) = value {
            values.insert(normalize::for_unicode(name), value);
        }
    }
    Ok(Some(values))
}

struct Placeholder<'a> {
    before: &'a str,
    name: String,
    after: &'a str,
}

fn first_placeholder(text: &str) -> Result<Option<Placeholder<'_>>, ContentError> {
    let Some((before, rest)) = text.split_once("#{") else {
        return Ok(None);
    };
    match rest.split_once('}') {
        Some((name, after)) if !name.trim().is_empty() && !name.contains(['{', '\n']) => {
            Ok(Some(Placeholder {
                before,
                name: normalize::for_unicode(name),
                after,
            }))
        }
        _ => Err(ContentError::invalid(
            "a placeholder is empty or has no closing brace; write it as #{name}",
        )),
    }
}

pub(crate) fn names(mut text: &str) -> Result<Vec<String>, ContentError> {
    let mut names = Vec::new();
    while let Some(Placeholder { name, after, .. }) = first_placeholder(text)? {
        names.push(name);
        text = after;
    }
    Ok(names)
}

pub(super) fn fill(mut text: &str, variables: &Variables) -> Result<String, ContentError> {
    let mut filled = String::with_capacity(text.len());
    while let Some(Placeholder {
        before,
        name,
        after,
    }) = first_placeholder(text)?
    {
        let value = variables.get(&name).ok_or_else(|| {
            ContentError::new(
                ReasonCode::MissingVariable,
                format_args!(
                    "the payload has no value for the variable {}; it must be a string or a number",
                    quoted_name(&name)
                ),
            )
        })?;
        check_notation(before, &filled, variables)?;
        filled.extend([before, value]);
        check_size(
            "the text with its variables",
            filled.len(),
            "bytes or more",
            FILLED_BYTES_MAX,
        )?;
        text = after;
    }
    check_notation(text, &filled, variables)?;
    Ok(filled + text)
}

/// Refuses `{name}`, `{{name}}` and `${name}` for one of the variables. `literal` is the part of a
/// text that follows `filled`, up to the next placeholder.
fn check_notation(literal: &str, filled: &str, variables: &Variables) -> Result<(), ContentError> {
    for (at, _) in literal.match_indices('{') {
        // `Neutral::into_payload` writes a value's own `#{` that way.
        let is_escaped = at == 0 && filled.ends_with('#');
        let rest = &literal[at + 1..];
        let end = rest
            .find(['{', '}'])
            .filter(|end| rest[*end..].starts_with('}'));
        let Some(end) = end.filter(|_| !is_escaped) else {
            continue;
        };

        let name = normalize::for_unicode(rest[..end].trim());
        if variables.contains_key(&name) {
            return Err(ContentError::invalid(format_args!(
                "the text has the variable {} in another tool's notation, which the customer would read as it is. \
                 Write it as #{{name}}",
                quoted_name(&name)
            )));
        }
    }
    Ok(())
}

/// Replaces the error about a missing value, if [`read`] may have left that out for its half
/// character.
pub(super) fn true_cause(error: ContentError, payload: &str) -> ContentError {
    let is_cut =
        || serde_json::from_str::<Value>(payload).is_err_and(|why| json::is_half_character(&why));
    if error.code == ReasonCode::MissingVariable && is_cut() {
        return ContentError::half_character("a variable of the payload");
    }
    error
}
