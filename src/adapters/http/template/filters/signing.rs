//! The filters with which a template signs a request: digests and encoders.
//!
//! A digest is a secret. Even one made with a placeholder for the key would reveal the masked
//! number to anyone who tries all numbers, so a request that is shown has only the word `DIGEST`.

use std::sync::atomic::Ordering;

use base64::Engine;
use base64::alphabet;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig, STANDARD};
use md5::{Digest, Md5};
use minijinja::value::{Value, ValueKind};
use minijinja::{Error, State};
use ring::{digest, hmac};

use super::Setup;
use crate::adapters::http::template::escaping::Target;
use crate::adapters::http::template::observer::Observer;
use crate::adapters::http::template::refusal::BadInput;
use crate::adapters::http::template::stand_ins::{self, TOKEN};
use crate::adapters::http::template::values::printable;

const DIGEST: &str = "DIGEST";

pub(super) fn md5(setup: Setup) -> impl Fn(&State, Value) -> Result<Value, Error> {
    move |state, data| {
        let hash = Md5::digest(bytes(&data, setup.target)?);
        Ok(hidden_if_shown(state, hash.to_vec()))
    }
}

pub(super) fn hash(
    setup: Setup,
    algorithm: &'static digest::Algorithm,
) -> impl Fn(&State, Value) -> Result<Value, Error> {
    move |state, data| {
        let hash = digest::digest(algorithm, &bytes(&data, setup.target)?);
        Ok(hidden_if_shown(state, hash.as_ref().to_vec()))
    }
}

pub(super) fn hmac(
    setup: Setup,
    algorithm: hmac::Algorithm,
) -> impl Fn(&State, Value, Value) -> Result<Value, Error> {
    move |state, data, key| {
        let key = hmac::Key::new(algorithm, &bytes(&key, setup.target)?);
        let tag = hmac::sign(&key, &bytes(&data, setup.target)?);
        Ok(hidden_if_shown(state, tag.as_ref().to_vec()))
    }
}

pub(super) fn hex(setup: Setup) -> impl Fn(&State, Value) -> Result<String, Error> {
    move |state, data| Ok(encode(state, bytes(&data, setup.target)?, hex::encode))
}

pub(super) fn base64(setup: Setup) -> impl Fn(&State, Value) -> Result<String, Error> {
    move |state, value| {
        // Unlike the other filters, it has always taken a list.
        let data = match value.kind() {
            ValueKind::Bytes => bytes(&value, setup.target)?,
            _ => printable(&value, setup.target)?.to_string().into_bytes(),
        };
        Ok(encode(state, data, |data| STANDARD.encode(data)))
    }
}

pub(super) fn from_base64(setup: Setup) -> impl Fn(&State, Value) -> Result<Value, Error> {
    move |state, value| {
        let data = bytes(&value, setup.target)?;
        let text = String::from_utf8_lossy(&data);
        let decoded = decode_base64(&data).filter(|_| placeholder_in(state, &text).is_none());

        match decoded {
            Some(decoded) => Ok(Value::from_bytes(decoded)),
            None if stand_ins::may_be_in(state, &text) => Ok(Value::from_bytes(data)),
            None => Err(BadInput::NotBase64.into()),
        }
    }
}

/// Bytes as they are, or the UTF-8 of a text, a number or a boolean.
fn bytes(value: &Value, target: Target) -> Result<Vec<u8>, Error> {
    match value.kind() {
        ValueKind::Bytes => Ok(value.as_bytes().unwrap_or_default().to_vec()),
        // Its text would be in Python's notation, which no vendor signs.
        ValueKind::Seq | ValueKind::Iterable | ValueKind::Map => Err(BadInput::NotText.into()),
        _ => Ok(printable(value, target)?.to_string().into_bytes()),
    }
}

/// A digest as the template gets it.
fn hidden_if_shown(state: &State, digest: Vec<u8>) -> Value {
    let Some(observer) = Observer::of(state).filter(|observer| observer.is_shown()) else {
        return Value::from_bytes(digest);
    };

    observer.has_digest.store(true, Ordering::Relaxed);
    Value::from_bytes(DIGEST.into())
}

fn encode(state: &State, data: Vec<u8>, encoder: fn(Vec<u8>) -> String) -> String {
    let Some(observer) = Observer::of(state) else {
        return encoder(data);
    };
    if !observer.is_shown() {
        let encoded = encoder(data);
        observer.note_encoded(&encoded);
        return encoded;
    }

    // A placeholder stays readable, and the number is masked while it can still be recognised.
    let text = String::from_utf8_lossy(&data);
    if let Some(placeholder) = placeholder_in(state, &text) {
        return placeholder.into();
    }
    let masked = observer.without_recipient(&text);
    encoder(if masked == text { data } else { masked.into() })
}

/// The placeholder that a text of a shown request contains.
fn placeholder_in(state: &State, text: &str) -> Option<&'static str> {
    let observer = Observer::of(state).filter(|observer| observer.is_shown())?;
    let has_digest = observer.has_digest.load(Ordering::Relaxed);
    let uses_request = !state.lookup("request").unwrap_or_default().is_undefined();

    if has_digest && text.to_ascii_uppercase().contains(DIGEST) {
        Some(DIGEST)
    } else {
        (uses_request && text.contains(TOKEN)).then_some(TOKEN)
    }
}

/// Takes the standard or the URL-safe alphabet, with or without padding.
pub(crate) fn decode_base64(text: &[u8]) -> Option<Vec<u8>> {
    let config = GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true);
    let decode = |alphabet| GeneralPurpose::new(alphabet, config).decode(text).ok();
    decode(&alphabet::STANDARD).or_else(|| decode(&alphabet::URL_SAFE))
}
