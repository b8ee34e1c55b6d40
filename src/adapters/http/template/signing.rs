//! The filters with which a template signs a request: digests, encoders and `date`.
//!
//! A digest is a secret. Even one made with a placeholder for the key would reveal the masked
//! number to anyone who tries all numbers, so a request that is shown has only the word `DIGEST`.

use base64::Engine;
use base64::alphabet;
use base64::engine::DecodePaddingMode;
use base64::engine::general_purpose::{GeneralPurpose, GeneralPurposeConfig, STANDARD};
use jiff::Timestamp;
use jiff::fmt::strtime;
use jiff::tz::TimeZone;
use md5::{Digest, Md5};
use minijinja::value::{Value, ValueKind};
use minijinja::{Environment, Error, State};
use ring::{digest, hmac};

use super::escaping::Target;
use super::filters::agent_region;
use super::observer::Observer;
use super::refusal::BadInput;
use super::values::printable;
use crate::adapters::http::masking;

/// The placeholders in a request that is shown.
pub(crate) const TOKEN: &str = "TOKEN";
const DIGEST: &str = "DIGEST";

type Function = fn(&[u8]) -> Vec<u8>;

const HASHES: [(&str, Function); 4] = [
    ("md5", |data| Md5::digest(data).to_vec()),
    ("sha1", |data| hash(&digest::SHA1_FOR_LEGACY_USE_ONLY, data)),
    ("sha256", |data| hash(&digest::SHA256, data)),
    ("sha512", |data| hash(&digest::SHA512, data)),
];
const HMACS: [(&str, &hmac::Algorithm); 2] = [
    ("hmac_sha1", &hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY),
    ("hmac_sha256", &hmac::HMAC_SHA256),
];

pub(super) fn is_digest(filter: &str) -> bool {
    HASHES.iter().any(|(name, _)| *name == filter) || HMACS.iter().any(|(name, _)| *name == filter)
}

pub(super) fn add_all(environment: &mut Environment<'static>, target: Target) {
    for (name, function) in HASHES {
        environment.add_filter(name, move |state: &State, data: Value| {
            Ok::<_, Error>(guarded(state, function(&bytes(&data, target)?)))
        });
    }
    for (name, algorithm) in HMACS {
        environment.add_filter(name, move |state: &State, data: Value, key: Value| {
            let key = hmac::Key::new(*algorithm, &bytes(&key, target)?);
            let tag = hmac::sign(&key, &bytes(&data, target)?);
            Ok::<_, Error>(guarded(state, tag.as_ref().to_vec()))
        });
    }

    environment.add_filter("hex", move |state: &State, data: Value| {
        encode(state, &data, target, hex::encode)
    });
    environment.add_filter("base64", move |state: &State, data: Value| {
        encode(state, &data, target, |data| STANDARD.encode(data))
    });
    environment.add_filter("from_base64", move |state: &State, text: Value| {
        from_base64(state, bytes(&text, target)?)
    });
}

fn hash(algorithm: &'static digest::Algorithm, data: &[u8]) -> Vec<u8> {
    digest::digest(algorithm, data).as_ref().to_vec()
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
fn guarded(state: &State, digest: Vec<u8>) -> Value {
    match Observer::of(state) {
        Some(observer) if observer.is_shown => return Value::from_bytes(DIGEST.into()),
        Some(observer) => observer.note_digest(&digest),
        None => {}
    }
    Value::from_bytes(digest)
}

fn encode(
    state: &State,
    value: &Value,
    target: Target,
    encoder: fn(Vec<u8>) -> String,
) -> Result<String, Error> {
    let data = match value.kind() {
        ValueKind::Bytes => bytes(value, target)?,
        _ => printable(value, target)?.to_string().into_bytes(),
    };
    if !Observer::of(state).is_some_and(|observer| observer.is_shown) {
        return Ok(encoder(data));
    }

    // A placeholder stays readable, and the number is masked while it can still be recognised.
    let text = String::from_utf8_lossy(&data);
    let uses_request = !state.lookup("request").unwrap_or_default().is_undefined();
    if text.to_ascii_uppercase().contains(DIGEST) {
        return Ok(DIGEST.into());
    }
    if uses_request && text.contains(TOKEN) {
        return Ok(TOKEN.into());
    }

    let recipient = state.lookup("recipient").unwrap_or_default().to_string();
    let masked = masking::recipient(&text, &recipient, agent_region(state));
    Ok(encoder(if masked == text { data } else { masked.into() }))
}

fn from_base64(state: &State, text: Vec<u8>) -> Result<Value, Error> {
    let has_stand_ins = state.lookup("_stand_ins").is_some_and(|has| has.is_true());
    let is_shown = Observer::of(state).is_some_and(|observer| observer.is_shown);

    match decode_base64(&text) {
        // A placeholder must stay recognisable, even if it happens to be valid.
        _ if is_shown => Ok(Value::from_bytes(text)),
        Some(data) => Ok(Value::from_bytes(data)),
        None if has_stand_ins => Ok(Value::from_bytes(text)),
        None => Err(BadInput::NotBase64.into()),
    }
}

/// Takes the standard alphabet, with or without padding.
pub(super) fn decode_base64(text: &[u8]) -> Option<Vec<u8>> {
    let config = GeneralPurposeConfig::new()
        .with_decode_padding_mode(DecodePaddingMode::Indifferent)
        .with_decode_allow_trailing_bits(true);
    let engine = GeneralPurpose::new(&alphabet::STANDARD, config);
    engine.decode(text).ok()
}

/// Formats milliseconds since 1970, by default in UTC.
pub(super) fn date(time_ms: &str, format: &str, zone: Option<&str>) -> Result<String, BadInput> {
    let zone = match zone {
        Some(name) => TimeZone::get(name).map_err(|_| BadInput::UnknownZone)?,
        None => TimeZone::UTC,
    };

    let time_ms = time_ms.parse().map_err(|_| BadInput::NotTime)?;
    let time = Timestamp::from_millisecond(time_ms).map_err(|_| BadInput::NotTime)?;

    // Without a %, it is in another notation, such as yyyyMMdd, and would be sent as it is.
    if !format.contains('%') {
        return Err(BadInput::DateFormat);
    }
    strtime::format(format, &time.to_zoned_datetime(zone)).map_err(|_| BadInput::DateFormat)
}
