//! The filters with which a template signs a request: digests, encoders and `date`.
//!
//! A digest is a secret. Even one made with a placeholder for the key would reveal the masked
//! number to anyone who tries all numbers, so a request that is shown has only the word `DIGEST`.

use std::sync::atomic::Ordering;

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
use super::observer::Observer;
use super::refusal::BadInput;
use super::stand_ins::{self, TOKEN};
use super::values::printable;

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
        Ok::<_, Error>(encode(state, bytes(&data, target)?, hex::encode))
    });
    environment.add_filter("base64", move |state: &State, value: Value| {
        // Unlike the other filters, it has always taken a list.
        let data = match value.kind() {
            ValueKind::Bytes => bytes(&value, target)?,
            _ => printable(&value, target)?.to_string().into_bytes(),
        };
        Ok::<_, Error>(encode(state, data, |data| STANDARD.encode(data)))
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

fn from_base64(state: &State, data: Vec<u8>) -> Result<Value, Error> {
    let text = String::from_utf8_lossy(&data);
    let decoded = decode_base64(&data).filter(|_| placeholder_in(state, &text).is_none());

    match decoded {
        Some(decoded) => Ok(Value::from_bytes(decoded)),
        None if stand_ins::may_be_in(state, &text) => Ok(Value::from_bytes(data)),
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
