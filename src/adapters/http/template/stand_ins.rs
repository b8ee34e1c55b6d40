//! What stands for a secret or a token while a request is only validated or shown. A filter that
//! takes the real value must take its stand-in too, or every message would be refused.

use minijinja::{Error, State, Value};

use super::observer::Observer;
use super::refusal::BadInput;

/// Stands for a secret that is not loaded, or a token. It is valid as a text, as a number and as
/// base64.
pub(super) const STAND_IN: &str = "1000";
/// The placeholders in a request that is shown. The second precedes a secret's name.
pub(crate) const TOKEN: &str = "TOKEN";
pub(crate) const SECRET: &str = "SECRET.";

/// More than any credential has.
const PARTS: usize = 8;

/// Whether a text may have been made from a stand-in or a sample, instead of from real values.
pub(super) fn may_be_in(state: &State, text: &str) -> bool {
    is_shown(state) || has_stand_ins(state) && !is_from_a_secret(state, text)
}

/// The result of `split` for a stand-in, which lacks the separators of the real value.
pub(super) fn split(state: &State, value: &Value) -> Option<Value> {
    let text = value.as_str()?;
    let token = state
        .lookup("request")
        .and_then(|request| request.get_attr("token").ok());
    let has_no_token_yet = token.is_some_and(|token| token.as_str() == Some(STAND_IN));

    let is_stand_in = if is_shown(state) {
        text == TOKEN || text.starts_with(SECRET)
    } else {
        text == STAND_IN && (has_stand_ins(state) || has_no_token_yet)
    };
    is_stand_in.then(|| vec![value.clone(); PARTS].into())
}

/// The result of a filter that has refused `value` as a phone number. A stand-in passes unchanged,
/// because no text is a valid number in every region.
pub(super) fn phone_number(state: &State, value: &Value, error: Error) -> Result<Value, Error> {
    let text = value.to_string();
    let is_stand_in = is_shown(state) || may_be_in(state, &text) && !is_from_message(state, &text);
    // If the sample went on, it could meet a mistake in a branch, and refuse settings that work.
    let is_sample = state.lookup("_is_sample").is_some();

    if BadInput::is_about_number(&error) && is_stand_in && !is_sample {
        Ok(text.into())
    } else {
        Err(error)
    }
}

/// Whether a text is the recipient, or stands in the payload.
fn is_from_message(state: &State, text: &str) -> bool {
    let variable = |name| state.lookup(name).unwrap_or_default().to_string();
    let digits = |text: &str| String::from_iter(text.matches(char::is_numeric));

    // A payload can have the stand-in by chance, as an amount. So can a slice of it.
    if text.contains('0') && STAND_IN.contains(text) {
        return text == variable("recipient");
    }
    digits(text) == digits(&variable("recipient")) || variable("payload").contains(text)
}

fn is_shown(state: &State) -> bool {
    Observer::of(state).is_some_and(|observer| observer.is_shown())
}

fn has_stand_ins(state: &State) -> bool {
    state.lookup("_stand_ins").is_some_and(|has| has.is_true())
}

/// Whether a text has a loaded secret, or is a part of one that is longer than any sample.
fn is_from_a_secret(state: &State, text: &str) -> bool {
    let secrets = state.lookup("secrets").unwrap_or_default();
    let names = secrets.try_iter().into_iter().flatten();

    let mut values = names.filter_map(|name| Some(secrets.get_item(&name).ok()?.to_string()));
    values.any(|secret| {
        let is_part = text.len() > STAND_IN.len() && secret.contains(text);
        secret != STAND_IN && (is_part || text.contains(&secret))
    })
}
