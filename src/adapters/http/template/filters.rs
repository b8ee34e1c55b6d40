//! The filters and tests of templates. They are listed one by one, so that none can bypass the
//! escaping.

use std::error::Error as _;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use minijinja::value::{Rest, Value, ValueKind, ValueOrKwargs};
use minijinja::{Environment, Error, ErrorKind, State, filters, tests};
use percent_encoding::utf8_percent_encode;

use super::escaping::{ENCODED, Target, to_json};
use crate::model::content::Number;
use crate::model::reason::ReasonCode;
use crate::model::recipient::{self, Region};

/// Why a filter refused its input. Unlike the library's errors, these texts never quote a value.
#[derive(Clone, Copy, Debug, thiserror::Error)]
pub(super) enum BadInput {
    #[error("the value is already escaped by tojson or a set block; apply the filter earlier")]
    Escaped,
    #[error("the value is not an integer")]
    NotInteger,
    #[error(
        "a fraction or a very long number would not arrive as it is written; write it as a string"
    )]
    Inexact,
    #[error("the value is not a number")]
    NotNumber,
    #[error("the value is not a phone number")]
    NotPhoneNumber,
    #[error("the phone number belongs to another country")]
    Abroad,
    #[error("the region is not a two-letter code such as \"KR\"")]
    UnknownRegion,
}

impl BadInput {
    /// The refusal that caused a rendering error, if a filter did.
    pub(super) fn behind(error: &Error) -> Option<Self> {
        error.source()?.downcast_ref().copied()
    }

    pub(super) fn code(self) -> ReasonCode {
        match self {
            Self::NotPhoneNumber | Self::Abroad => ReasonCode::InvalidRecipient,
            _ => ReasonCode::InvalidPayload,
        }
    }
}

impl From<BadInput> for Error {
    fn from(input: BadInput) -> Self {
        Self::from(ErrorKind::InvalidOperation).with_source(input)
    }
}

pub(super) fn add_all(environment: &mut Environment<'static>, target: Target) {
    environment.add_filter("tojson", move |value: Value| to_json(&value, target));
    environment.add_filter("default", filters::default);

    for (name, filter) in checked_filters(target) {
        environment.add_filter(
            name,
            move |state: &mut State, arguments: Rest<ValueOrKwargs>| {
                let arguments = arguments.into_values();
                for argument in &arguments {
                    check_argument(argument)?;
                }
                filter.call(state, &arguments)
            },
        );
    }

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

/// The filters whose arguments must pass [`check_argument`].
fn checked_filters(target: Target) -> Vec<(&'static str, Value)> {
    let urlencode = match target {
        // A URL encodes each value anyway, and must do so only once.
        Target::Url => Value::from_function(|value: Value| value),
        _ => Value::from_function(|text: String| utf8_percent_encode(&text, ENCODED).to_string()),
    };

    vec![
        ("abs", Value::from_function(filters::abs)),
        ("capitalize", Value::from_function(filters::capitalize)),
        ("first", Value::from_function(filters::first)),
        ("format", Value::from_function(filters::format)),
        ("items", Value::from_function(filters::items)),
        ("join", Value::from_function(filters::join)),
        ("last", Value::from_function(filters::last)),
        ("length", Value::from_function(filters::length)),
        ("list", Value::from_function(filters::list)),
        ("lower", Value::from_function(filters::lower)),
        ("map", Value::from_function(filters::map)),
        ("replace", Value::from_function(filters::replace)),
        ("round", Value::from_function(filters::round)),
        ("sort", Value::from_function(filters::sort)),
        ("split", Value::from_function(filters::split)),
        ("string", Value::from_function(filters::string)),
        ("sum", Value::from_function(filters::sum)),
        ("title", Value::from_function(filters::title)),
        ("trim", Value::from_function(filters::trim)),
        ("upper", Value::from_function(filters::upper)),
        (
            "base64",
            Value::from_function(|text: String| STANDARD.encode(text)),
        ),
        ("urlencode", urlencode),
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

/// Refuses null and escaped values. A filter would turn null into the word "None", and could cut an
/// escape sequence in half.
fn check_argument(value: &Value) -> Result<(), Error> {
    match value.kind() {
        ValueKind::Undefined | ValueKind::None => Err(ErrorKind::UndefinedError.into()),
        ValueKind::Seq | ValueKind::Iterable => {
            for item in value.try_iter()? {
                check_argument(&item)?;
            }
            Ok(())
        }
        _ if value.is_safe() => Err(BadInput::Escaped.into()),
        _ => Ok(()),
    }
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
