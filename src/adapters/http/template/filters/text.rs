//! Our own filters for texts and numbers, and those that replace the engine's.

use minijinja::value::{Kwargs, Rest, Value, ValueKind, ValueOrKwargs, from_args};
use minijinja::{Error, State, filters};

use super::{Setup, as_text, checked};
use crate::adapters::http::template::escaping::{Target, percent_encoded};
use crate::adapters::http::template::marks::{Kind, mark};
use crate::adapters::http::template::refusal::BadInput;
use crate::adapters::http::template::stand_ins;
use crate::adapters::http::template::values::{concat, json_filter, printable};

pub(super) fn tojson(setup: Setup) -> impl Fn(&State, Value) -> Result<Value, Error> {
    move |state, value| json_filter(state, &value, setup.target)
}

pub(super) fn urlencode(setup: Setup) -> impl Fn(Value) -> Result<Value, Error> {
    let target = setup.target;
    move |value| {
        // A URL encodes each value anyway, and must do so only once.
        if target == Target::Url && !setup.applies_digest {
            return checked(&value, target);
        }

        let text = printable(&value, target)?.to_string();
        let encoded = percent_encoded(&text);
        Ok(match target {
            // A digest needs the encoded text, and the mark keeps it from being encoded again.
            Target::Url | Target::Form => Value::from_safe_string(mark(Kind::Encoded, &encoded)),
            _ => encoded.into(),
        })
    }
}

pub(super) fn format(
    setup: Setup,
) -> impl Fn(&mut State, Value, Rest<ValueOrKwargs>) -> Result<Value, Error> {
    move |state, pattern, arguments| {
        let target = setup.target;
        let pattern = checked(&pattern, target)?;
        let mut arguments = arguments.into_values();
        let mut apply = |arguments: &[Value]| {
            let all = Vec::from_iter([&pattern].into_iter().chain(arguments).cloned());
            Value::from_function(filters::format).call(state, &all)
        };

        // Only the fields that the pattern names are printed.
        let text = pattern.to_string();
        if let [fields] = &arguments[..]
            && fields.kind() == ValueKind::Map
            && text.contains("%(")
        {
            let mut named = Vec::new();
            for name in fields.try_iter()? {
                if text.contains(&format!("%({name})")) {
                    named.push((name.clone(), as_text(&fields.get_item(&name)?, target)?));
                }
            }
            return apply(&[Value::from_pairs(named)]);
        }

        for index in 0..arguments.len() {
            let converted = as_text(&arguments[index], target)?;
            let original = std::mem::replace(&mut arguments[index], converted);
            // `%d` takes a boolean as 0 or 1, but refuses a text.
            if original.kind() == ValueKind::Bool && apply(&arguments).is_err() {
                arguments[index] = original;
            }
        }
        apply(&arguments)
    }
}

pub(super) fn join(
    setup: Setup,
) -> impl Fn(&mut State, Value, Option<Value>, Option<Value>, Kwargs) -> Result<Value, Error> {
    move |state, mut items, separator, attribute, named| {
        let separator = separator.or(named.get("d")?).unwrap_or_else(|| "".into());
        let attribute = attribute.or(named.get("attribute")?);
        named.assert_all_used()?;

        if let Some(attribute) = attribute {
            let named = Kwargs::from_iter([("attribute", attribute), ("default", "".into())]);
            items = state.apply_filter("map", &[items, named.into()])?;
        }
        if items.kind() != ValueKind::Seq && items.kind() != ValueKind::Iterable {
            items = checked(&items, setup.target)?;
        }

        let mut parts = Vec::new();
        for item in items.try_iter()? {
            if item.is_undefined() || item.is_none() {
                return Err(BadInput::Absent.into());
            }
            if !parts.is_empty() && separator.as_str() != Some("") {
                parts.push(separator.clone());
            }
            parts.push(item);
        }
        concat(state, &parts, setup.target)
    }
}

pub(super) fn split(state: &mut State, arguments: Rest<ValueOrKwargs>) -> Result<Value, Error> {
    let arguments = arguments.into_values();
    match arguments
        .first()
        .and_then(|text| stand_ins::split(state, text))
    {
        Some(parts) => Ok(parts),
        None => Value::from_function(filters::split).call(state, &arguments),
    }
}

pub(super) fn digits(text: String) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}

/// Parses an integer, or fails. Jinja's `int` returns 0 for anything that it cannot parse.
pub(super) fn int(text: String) -> Result<i64, Error> {
    let text = text.trim();
    let digits = text.strip_suffix(".0").unwrap_or(text);
    Ok(digits.parse().map_err(|_| BadInput::NotInteger)?)
}

/// Separates the thousands with commas.
pub(super) fn thousands(mut number: String) -> Result<String, Error> {
    let start = usize::from(number.starts_with('-'));
    let is_number = number[start..]
        .splitn(2, '.')
        .all(|part| part.parse::<u128>().is_ok() && !part.starts_with('+'));
    if !is_number {
        return Err(BadInput::NotNumber.into());
    }

    let mut end = number.find('.').unwrap_or(number.len());
    while end > start + 3 {
        end -= 3;
        number.insert(end, ',');
    }
    Ok(number)
}

pub(super) fn truncate(setup: Setup) -> impl Fn(Rest<ValueOrKwargs>) -> Result<String, Error> {
    move |arguments| {
        let mut arguments = arguments.into_values();
        // In Jinja, a boolean there says whether a word may be cut. It is no ending.
        if matches!(&arguments[..], [_, _, end] if end.kind() == ValueKind::Bool) {
            arguments.pop();
        }
        for argument in &mut arguments {
            *argument = as_text(argument, setup.target)?;
        }

        let (text, length, end): (String, usize, Option<&str>) = from_args(&arguments)?;
        Ok(shortened(text, length, end))
    }
}

/// Shortens a text to at most `length` characters, including `end`.
fn shortened(text: String, length: usize, end: Option<&str>) -> String {
    if text.chars().count() <= length {
        return text;
    }

    let end = end.unwrap_or("...").chars();
    text.chars()
        .take(length.saturating_sub(end.clone().count()))
        .chain(end)
        .take(length)
        .collect()
}
