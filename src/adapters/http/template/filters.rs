//! The filters and tests of templates. They are listed one by one, so that none can bypass the
//! escaping.

use minijinja::value::{Kwargs, Rest, Value, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, ErrorKind, State, filters, tests};
use percent_encoding::utf8_percent_encode;

use super::escaping::{ENCODED, Target};
use super::marks::{Kind, mark};
use super::refusal::BadInput;
use super::values::{check_usable, concat, json_filter, printable, prose};
use super::{signing, stand_ins};
use crate::model::content::Number;
use crate::model::recipient::{self, Region};

/// `signs` says whether the template has a digest.
pub(super) fn add_all(environment: &mut Environment<'static>, target: Target, signs: bool) {
    for (name, filter) in filters_of_values() {
        let prepare = move |argument: &Value| checked(argument, target);
        add_checked(environment, name, filter, prepare);
    }
    for (name, filter) in filters_of_text() {
        let prepare = move |argument: &Value| as_text(argument, target);
        add_checked(environment, name, filter, prepare);
    }
    signing::add_all(environment, target);

    environment.add_filter("default", filters::default);
    environment.add_filter("tojson", move |state: &State, value: Value| {
        json_filter(state, &value, target)
    });
    environment.add_filter("urlencode", move |value: Value| {
        urlencode(&value, target, signs)
    });
    environment.add_filter(
        "format",
        move |state: &mut State, pattern: Value, arguments: Rest<ValueOrKwargs>| {
            format(state, &pattern, arguments.into_values(), target)
        },
    );
    environment.add_filter(
        "join",
        move |state: &mut State,
              items: Value,
              separator: Option<Value>,
              attribute: Option<Value>,
              named: Kwargs| {
            let separator = separator.or(named.get("d")?).unwrap_or_else(|| "".into());
            let attribute = attribute.or(named.get("attribute")?);
            named.assert_all_used()?;
            join(state, items, &separator, attribute, target)
        },
    );

    environment.add_test("defined", tests::is_defined);
    environment.add_test("undefined", tests::is_undefined);
    environment.add_test("none", tests::is_none);
    environment.add_test("safe", tests::is_safe);
    environment.add_test("escaped", tests::is_safe);
    environment.add_test("number", tests::is_number);
    environment.add_test("string", tests::is_string);
    environment.add_test("startingwith", tests::is_startingwith);
    environment.add_test("endingwith", tests::is_endingwith);
}

fn add_checked(
    environment: &mut Environment<'static>,
    name: &'static str,
    filter: Value,
    prepare: impl Fn(&Value) -> Result<Value, Error> + Send + Sync + 'static,
) {
    environment.add_filter(
        name,
        move |state: &mut State, arguments: Rest<ValueOrKwargs>| {
            let arguments: Result<Vec<Value>, Error> =
                arguments.into_values().iter().map(&prepare).collect();
            filter.call(state, &arguments?)
        },
    );
}

/// The filters that turn nothing into text.
fn filters_of_values() -> Vec<(&'static str, Value)> {
    vec![
        ("abs", Value::from_function(filters::abs)),
        ("first", Value::from_function(filters::first)),
        ("items", Value::from_function(filters::items)),
        ("last", Value::from_function(filters::last)),
        ("length", Value::from_function(filters::length)),
        ("list", Value::from_function(filters::list)),
        ("map", Value::from_function(filters::map)),
        ("round", Value::from_function(filters::round)),
        ("sort", Value::from_function(filters::sort)),
        ("sum", Value::from_function(filters::sum)),
    ]
}

/// The filters that read their input as text.
fn filters_of_text() -> Vec<(&'static str, Value)> {
    vec![
        ("capitalize", Value::from_function(filters::capitalize)),
        ("lower", Value::from_function(filters::lower)),
        ("replace", Value::from_function(filters::replace)),
        ("split", Value::from_function(split)),
        ("string", Value::from_function(filters::string)),
        ("title", Value::from_function(filters::title)),
        ("trim", Value::from_function(filters::trim)),
        ("upper", Value::from_function(filters::upper)),
        ("date", Value::from_function(date)),
        ("digits", Value::from_function(digits)),
        ("int", Value::from_function(int)),
        ("thousands", Value::from_function(thousands)),
        ("truncate", Value::from_function(truncate)),
        ("e164", Value::from_function(e164)),
        ("national", Value::from_function(national)),
        ("country_code", Value::from_function(country_code)),
        ("without_country", Value::from_function(without_country)),
    ]
}

/// Refuses null, and gives a `set` block as its text.
fn checked(value: &Value, target: Target) -> Result<Value, Error> {
    match value.kind() {
        ValueKind::Undefined => Err(ErrorKind::UndefinedError.into()),
        ValueKind::None => Err(BadInput::Absent.into()),
        ValueKind::Seq | ValueKind::Iterable => {
            let mut items = Vec::new();
            let mut has_marks = false;
            for item in value.try_iter()? {
                has_marks |= item.is_safe();
                items.push(checked(&item, target)?);
            }
            Ok(if has_marks {
                items.into()
            } else {
                value.clone()
            })
        }
        _ => check_usable(value).and_then(|()| prose(value, target)),
    }
}

fn as_text(value: &Value, target: Target) -> Result<Value, Error> {
    if value.is_kwargs() {
        return Ok(value.clone());
    }
    printable(&checked(value, target)?, target)
}

fn urlencode(value: &Value, target: Target, signs: bool) -> Result<Value, Error> {
    // A URL encodes each value anyway, and must do so only once.
    if target == Target::Url && !signs {
        return checked(value, target);
    }

    let text = printable(value, target)?.to_string();
    let encoded = utf8_percent_encode(&text, ENCODED).to_string();
    Ok(match target {
        // A digest needs the encoded text.
        Target::Url => Value::from_safe_string(mark(Kind::Encoded, &encoded)),
        _ => encoded.into(),
    })
}

fn format(
    state: &mut State,
    pattern: &Value,
    mut arguments: Vec<Value>,
    target: Target,
) -> Result<Value, Error> {
    let pattern = checked(pattern, target)?;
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

fn join(
    state: &mut State,
    mut items: Value,
    separator: &Value,
    attribute: Option<Value>,
    target: Target,
) -> Result<Value, Error> {
    if let Some(attribute) = attribute {
        let named = Kwargs::from_iter([("attribute", attribute), ("default", "".into())]);
        items = state.apply_filter("map", &[items, named.into()])?;
    }
    if items.kind() != ValueKind::Seq && items.kind() != ValueKind::Iterable {
        items = checked(&items, target)?;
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
    concat(state, &parts, target)
}

fn split(state: &mut State, arguments: Rest<ValueOrKwargs>) -> Result<Value, Error> {
    let arguments = arguments.into_values();
    match arguments
        .first()
        .and_then(|text| stand_ins::split(state, text))
    {
        Some(parts) => Ok(parts),
        None => Value::from_function(filters::split).call(state, &arguments),
    }
}

fn date(time_ms: String, format: &str, zone: Option<&str>, named: Kwargs) -> Result<String, Error> {
    let zone = zone.or(named.get("zone")?);
    named.assert_all_used()?;
    Ok(signing::date(&time_ms, format, zone)?)
}

fn digits(text: String) -> String {
    text.chars().filter(char::is_ascii_digit).collect()
}

/// Parses an integer, or fails. Jinja's `int` returns 0 for anything that it cannot parse.
fn int(text: String) -> Result<i64, Error> {
    let text = text.trim();
    let digits = text.strip_suffix(".0").unwrap_or(text);
    Ok(digits.parse().map_err(|_| BadInput::NotInteger)?)
}

/// Separates the thousands with commas.
fn thousands(mut number: String) -> Result<String, Error> {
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

/// Shortens a text to at most `length` characters, including `end`.
fn truncate(text: String, length: usize, end: Option<&str>) -> String {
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

fn e164(state: &State, text: String) -> Result<String, Error> {
    Ok(phone_number(state, &text)?.e164().to_owned())
}

fn country_code(state: &State, text: String) -> Result<String, Error> {
    Ok(phone_number(state, &text)?.country().to_owned())
}

fn without_country(state: &State, text: String) -> Result<String, Error> {
    Ok(phone_number(state, &text)?.national())
}

/// The number in national form, which fails unless it belongs to the region. At a vendor that
/// serves one country, a foreign number without its country code could reach a stranger.
fn national(state: &State, text: String, region: Option<&str>) -> Result<String, Error> {
    let region = match region {
        Some(code) => code.parse().map_err(|_| BadInput::UnknownRegion)?,
        None => agent_region(state),
    };
    let number = phone_number(state, &text)?;

    let national = number.national();
    let reaches_the_same =
        recipient::for_sending(&national, region).is_some_and(|e164| e164 == number.e164());
    if reaches_the_same {
        Ok(national)
    } else {
        Err(BadInput::Abroad.into())
    }
}

fn phone_number(state: &State, text: &str) -> Result<Number, BadInput> {
    Number::parse(text, agent_region(state)).map_err(|_| BadInput::NotPhoneNumber)
}

fn agent_region(state: &State) -> Region {
    state
        .lookup("_region")
        .and_then(|region| region.as_str()?.parse().ok())
        .unwrap_or_default()
}
