//! How a value becomes text: when it is printed, joined with `~`, or passed to a filter.
//!
//! The engine would write null as `None` and a boolean as `True`, so every such conversion goes
//! through this file instead. In the engine's terms, a *safe* string is one with marks: the output
//! of a `set` block, or of `tojson` in a JSON body.

use std::fmt;
use std::sync::Arc;

use minijinja::value::{Object, ObjectRepr, Value, ValueKind};
use minijinja::{Error, ErrorKind, State, filters};

use super::escaping::Target;
use super::json;
use super::marks::{Kind, MARKS, mark, pieces, unmarked};
use super::observer::Observer;
use super::refusal::BadInput;
use crate::base::text::pattern::is_match;

/// A value as it is printed, between its marks.
pub(super) fn marked(state: &State, value: &Value, target: Target) -> Result<String, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }
    if value.is_safe() {
        return Ok(value.to_string());
    }
    check_printable(value)?;

    let is_exact = matches!(target, Target::Url | Target::Header);
    let is_json = target == Target::Json;
    let has_marks = value.as_str().is_some_and(|text| text.contains(MARKS));

    let (kind, text) = match value.kind() {
        ValueKind::String if has_marks && (is_exact || is_json) => return Err(not_allowed()),
        // A float has lost its spelling, and perhaps some digits, and here it usually identifies
        // something.
        ValueKind::Number if is_exact && !value.is_integer() => {
            return Err(BadInput::Inexact.into());
        }
        ValueKind::String => (Kind::Text, value.to_string()),
        ValueKind::Number | ValueKind::Bool | ValueKind::None if is_json => {
            (Kind::Scalar, to_json(state, value, target)?)
        }
        _ if is_json => (Kind::Encoded, to_json(state, value, target)?),
        ValueKind::Number => (Kind::Text, value.to_string()),
        ValueKind::Bool => (Kind::Text, value.is_true().to_string()),
        ValueKind::None => return Err(BadInput::Null.into()),
        _ => return Err(not_allowed()),
    };

    // A block of empty values stays false in a condition. JSON and URLs need the value's position.
    if text.is_empty() && !matches!(target, Target::Json | Target::Url) {
        return Ok(text);
    }
    Ok(mark(kind, &text))
}

/// The `tojson` filter.
pub(super) fn json_filter(state: &State, value: &Value, target: Target) -> Result<Value, Error> {
    if value.is_undefined() {
        return Err(ErrorKind::UndefinedError.into());
    }

    let json = to_json(state, value, target)?;
    Ok(match target {
        Target::Json => Value::from_safe_string(mark(Kind::Encoded, &json)),
        // In other formats, JSON is ordinary text and still needs escaping.
        _ => Value::from(json),
    })
}

fn to_json(state: &State, value: &Value, target: Target) -> Result<String, Error> {
    let replaced = replace_leaves(value, &mut |leaf| {
        check_printable(leaf)?;
        if leaf.is_undefined() {
            Observer::note_missing_field(state);
        }
        leaf.is_safe().then(|| plain(leaf, target)).transpose()
    })?;

    serde_json::to_string(replaced.as_ref().unwrap_or(value)).map_err(|_| not_allowed())
}

/// The operator `~`. If a part cannot be printed, the error waits until the result is used.
pub(super) fn concat(state: &State, parts: &[Value], target: Target) -> Result<Value, Error> {
    let mut text = String::new();
    let mut has_marks = false;

    for part in parts {
        if part.is_undefined() {
            // This fails for a missing field, but not for an `if` without an `else`.
            filters::string(state, part)?;
            continue;
        }

        // In a form, the joined text is one value, such as a nested form. It keeps both encodings.
        let is_urlencoded = |text: &str| pieces(text).all(|piece| piece.kind == Kind::Encoded);
        let nested;
        let part =
            if target == Target::Form && part.is_safe() && part.as_str().is_some_and(is_urlencoded)
            {
                nested = plain(part, target)?;
                &nested
            } else {
                part
            };

        if part.is_safe() && !has_marks {
            has_marks = true;
            if !text.is_empty() {
                text = marked(state, &text.into(), target)?;
            }
        }
        let next = if let Some(json) = as_json(part, target) {
            // Beside other text, it could no longer be recognised.
            Ok(mark(Kind::Encoded, &json))
        } else if has_marks {
            marked(state, part, target)
        } else {
            printable(part, target).map(|part| part.to_string())
        };

        match next {
            Ok(next) => text += &next,
            Err(error) => {
                let why = BadInput::behind(&error).ok_or(error)?;
                return Ok(Value::from_object(Unprintable(why)));
            }
        }
    }

    Ok(if has_marks {
        Value::from_safe_string(text)
    } else {
        text.into()
    })
}

/// A value that the engine can safely turn into text. Numbers stay numbers.
pub(super) fn printable(value: &Value, target: Target) -> Result<Value, Error> {
    if value.kind() == ValueKind::Bool {
        return Ok(value.is_true().to_string().into());
    }

    let replaced = replace_leaves(value, &mut |leaf| match leaf.kind() {
        ValueKind::Undefined => Err(ErrorKind::UndefinedError.into()),
        ValueKind::None => Err(BadInput::Null.into()),
        ValueKind::Bool => Ok(Some(Value::from_object(Boolean(leaf.is_true())))),
        _ if leaf.is_safe() => plain(leaf, target).map(Some),
        _ => check_printable(leaf).map(|()| None),
    })?;
    Ok(replaced.unwrap_or_else(|| value.clone()))
}

/// Replaces a string that has marks with its text, before any escaping. In a JSON body, a block
/// that is itself JSON gives that JSON, as it would be sent.
pub(super) fn plain(value: &Value, target: Target) -> Result<Value, Error> {
    let Some(marked) = value.as_str().filter(|_| value.is_safe()) else {
        return Ok(value.clone());
    };

    if let Some(json) = as_json(value, target) {
        return Ok(json.into());
    }

    if pieces(marked).any(|piece| json::is_null(&piece)) {
        return Err(BadInput::Null.into());
    }
    Ok(unmarked(marked).into())
}

/// Like [`plain`], for a filter. Its result is a value, so it refuses a block with a
/// part of the request's syntax, which would then be escaped.
pub(super) fn prose(value: &Value, target: Target) -> Result<Value, Error> {
    match value.as_str().filter(|_| value.is_safe()) {
        Some(marked) if !is_prose(marked, target) => Err(BadInput::Escaped.into()),
        _ => plain(value, target),
    }
}

/// Like [`plain`], for a slice or a loop. A slice of JSON with values would become one string.
pub(super) fn sliceable(value: &Value, target: Target) -> Result<Value, Error> {
    let has_values =
        |text: &str| pieces(text).any(|one| matches!(one.kind, Kind::Text | Kind::Scalar));
    if target == Target::Json && value.is_safe() && value.as_str().is_some_and(has_values) {
        return prose(value, target);
    }
    plain(value, target)
}

/// Like [`plain`], also for the strings in a list or a map.
pub(super) fn all_plain(value: &Value, target: Target) -> Result<Value, Error> {
    let mut replace = |leaf: &Value| leaf.is_safe().then(|| plain(leaf, target)).transpose();
    Ok(replace_leaves(value, &mut replace)?.unwrap_or_else(|| value.clone()))
}

/// The JSON of a block that is an object or a list with values, in a JSON body.
fn as_json(value: &Value, target: Target) -> Option<String> {
    let marked = value
        .as_str()
        .filter(|_| value.is_safe() && target == Target::Json)?;
    let is_json = marked.contains(MARKS) && is_match!(r#"^\s*(\{|\[\s*["\[{])"#, marked);
    is_json.then(|| json::finish(marked).ok())?
}

/// Whether a string with marks has none of its target's syntax, so that it can only mean a text.
fn is_prose(marked: &str, target: Target) -> bool {
    let syntax = match target {
        Target::Json => "\"{}\\",
        Target::Form => "&=%+",
        Target::Xml | Target::Html => "<&",
        Target::Url => "/?&=%",
        Target::Multipart | Target::Plain | Target::Header => "",
    };

    // That is how a loop leaves the items of a list.
    if target == Target::Json && marked.trim_end().ends_with(',') {
        return false;
    }

    pieces(marked).all(|piece| match piece.kind {
        Kind::Literal => !piece.text.contains(|one| syntax.contains(one)),
        Kind::Encoded => matches!(target, Target::Url | Target::Form),
        Kind::Text | Kind::Scalar => true,
    })
}

/// Refuses what has no text in any format.
fn check_printable(value: &Value) -> Result<(), Error> {
    check_usable(value)?;
    if value.kind() == ValueKind::Bytes {
        return Err(BadInput::Bytes.into());
    }

    // `payload.rs` keeps only the magnitude of a longer number.
    let fits_64_bits = || value.as_i64().is_some() || u64::try_from(value.clone()).is_ok();
    if value.is_integer() && !fits_64_bits() {
        return Err(BadInput::Inexact.into());
    }
    Ok(())
}

/// Raises the error that [`concat`] has postponed.
pub(super) fn check_usable(value: &Value) -> Result<(), Error> {
    match value.downcast_object_ref() {
        Some(Unprintable(why)) => Err((*why).into()),
        None => Ok(()),
    }
}

fn not_allowed() -> Error {
    ErrorKind::BadSerialization.into()
}

/// Calls `replace` for everything but lists and maps, at any depth. `None` if it replaced nothing.
pub(super) fn replace_leaves(
    value: &Value,
    replace: &mut dyn FnMut(&Value) -> Result<Option<Value>, Error>,
) -> Result<Option<Value>, Error> {
    let kind = value.kind();
    if !matches!(kind, ValueKind::Seq | ValueKind::Iterable | ValueKind::Map) {
        return replace(value);
    }

    let mut has_changed = false;
    let mut visit = |item: Value| -> Result<Value, Error> {
        let replaced = replace_leaves(&item, replace)?;
        has_changed |= replaced.is_some();
        Ok(replaced.unwrap_or(item))
    };

    let rebuilt = if kind == ValueKind::Map {
        let mut pairs = Vec::new();
        for key in value.try_iter()? {
            let item = visit(value.get_item(&key)?)?;
            pairs.push((visit(key)?, item));
        }
        Value::from_pairs(pairs)
    } else {
        value.try_iter()?.map(visit).collect::<Result<_, _>>()?
    };
    Ok(has_changed.then_some(rebuilt))
}

/// The result of joining something that cannot be printed.
#[derive(Debug)]
struct Unprintable(BadInput);

impl Object for Unprintable {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }
}

/// A boolean in a list or a map that becomes text.
#[derive(Debug)]
struct Boolean(bool);

impl Object for Boolean {
    fn repr(self: &Arc<Self>) -> ObjectRepr {
        ObjectRepr::Plain
    }

    fn render(self: &Arc<Self>, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0)
    }
}
