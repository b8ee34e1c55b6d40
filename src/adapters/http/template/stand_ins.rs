//! What stands for a secret or a token while a request is only validated or shown. A filter that
//! takes the real value must take its stand-in too, or every message would be refused.

use minijinja::{State, Value};

use super::observer::Observer;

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
