//! Checks each channel's documented limits before any request. Unknown fields pass, because the
//! vendor adds fields without notice. Errors give sizes, never a text.

use serde_json::{Map, Value};

use super::encode::text;
use crate::adapters::{Unfit, check_length, euckr};
use crate::model::reason::ReasonCode;

/// The maximum length of a text: bytes for SMS and LMS, characters for Alimtalk.
pub(super) struct Limits {
    pub sms: usize,
    pub lms: usize,
    pub alimtalk: usize,
}

/// The limits at home or abroad. The vendor's FAQ still advises 1,000 characters for Alimtalk,
/// which was the limit until 2025-09-19.
pub(super) fn limits(abroad: bool) -> Limits {
    if abroad {
        Limits {
            sms: 140,
            lms: 420,
            alimtalk: 1_000,
        }
    } else {
        Limits {
            sms: 90,
            lms: 2_000,
            alimtalk: 1_300,
        }
    }
}

/// Maximum length of a subject, in EUC-KR.
pub(super) const SUBJECT_BYTES_MAX: usize = 64;
const FILES_MAX: usize = 3;
const FILE_KEY_CHARS_MAX: usize = 40;
const SENDER_KEY_CHARS_MAX: usize = 40;

/// Checks the body of the main channel, `kind`.
pub(super) fn check(kind: &str, part: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    check_without_files(kind, part, abroad)?;
    if kind == "mms" {
        files(part)?;
    }
    Ok(())
}

/// Checks a fallback's body. The vendor's older pages use `mms` for a long text, so it needs no
/// picture here.
pub(super) fn check_fallback(
    kind: &str,
    part: &Map<String, Value>,
    abroad: bool,
) -> Result<(), Unfit> {
    let checked = if part.contains_key("file") {
        check(kind, part, abroad)
    } else {
        check_without_files(kind, part, abroad)
    };
    checked
        .map_err(|unfit| Unfit::new(unfit.reason.replacen(kind, &format!("recontent.{kind}"), 1)))
}

/// Checks that the main text fits in an SMS fallback that has no text of its own.
pub(super) fn check_reused_as_sms(main: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    match text(main, "message")? {
        Some(message) => check_bytes(
            "the main text, which the sms fallback reuses,",
            message,
            limits(abroad).sms,
            abroad,
        ),
        // Brand messages and RCS may keep their text in other fields, which are left to the vendor.
        None => Ok(()),
    }
}

fn check_without_files(kind: &str, part: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    match kind {
        "sms" => {
            let message = required(kind, part, "message")?;
            check_bytes("sms", message, limits(abroad).sms, abroad)
        }
        "lms" | "mms" => {
            let message = match kind {
                "lms" => required(kind, part, "message")?,
                _ => text(part, "message")?.unwrap_or_default(),
            };
            check_bytes(kind, message, limits(abroad).lms, abroad)?;

            if let Some(subject) = text(part, "subject")? {
                let what = format!("{kind} subject");
                check_bytes(&what, subject, SUBJECT_BYTES_MAX, abroad)?;
            }
            Ok(())
        }
        "at" | "ai" => alimtalk(kind, part, abroad),
        "rcs" => {
            required(kind, part, "messagebaseid")?;
            required(kind, part, "chatbotid")?;

            // Applications also write the header as a number.
            if !matches!(part.get("header").and_then(Value::as_u64), Some(0 | 1)) {
                one_of(kind, part, "header", &["0", "1"])?;
            }
            Ok(())
        }
        "ntalk" => {
            for key in ["partnerid", "partnerkey", "productcode", "templatecode"] {
                required(kind, part, key)?;
            }
            Ok(())
        }
        _ => brand_message(kind, part),
    }
}

/// Checks the fields that all brand messages share. The rest of the body differs by type, and is
/// left to the vendor.
fn brand_message(kind: &str, part: &Map<String, Value>) -> Result<(), Unfit> {
    sender_key(kind, part)?;
    if one_of(kind, part, "brandmessagetype", &["BASIC", "FREE"])? == "BASIC" {
        required(kind, part, "templatecode")?;
    }
    if one_of(kind, part, "sendtarget", &["marketing", "friend"])? == "marketing" {
        required(kind, part, "targeting")?;
    }
    Ok(())
}

fn alimtalk(kind: &str, part: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    sender_key(kind, part)?;
    required(kind, part, "templatecode")?;
    required(kind, part, "message")?;

    for (key, chars_max) in [
        ("templatecode", 32),
        ("message", limits(abroad).alimtalk),
        ("title", 50),
        ("header", 16),
    ] {
        check_chars(kind, part, key, chars_max)?;
    }

    buttons(kind, part, "button", 5, 28)?;
    buttons(kind, part, "quickreply", 10, 14)
}

fn sender_key(kind: &str, part: &Map<String, Value>) -> Result<(), Unfit> {
    required(kind, part, "senderkey")?;
    check_chars(kind, part, "senderkey", SENDER_KEY_CHARS_MAX)
}

fn buttons(
    kind: &str,
    part: &Map<String, Value>,
    key: &str,
    count_max: usize,
    name_chars_max: usize,
) -> Result<(), Unfit> {
    let buttons = match part.get(key) {
        None => return Ok(()),
        Some(Value::Array(buttons)) => buttons,
        Some(_) => return Err(Unfit::payload(format!("{kind} {key} must be a list"))),
    };
    if buttons.len() > count_max {
        return Err(Unfit::payload(format!(
            "{kind} has {} entries in {key}; the limit is {count_max}",
            buttons.len()
        )));
    }

    for (index, button) in buttons.iter().enumerate() {
        let what = format!("{kind} {key} {}", index + 1);
        let button = button
            .as_object()
            .ok_or_else(|| Unfit::payload(format!("{what} must be an object")))?;
        required(&what, button, "name")?;
        check_chars(&what, button, "name", name_chars_max)?;
        required(&what, button, "type")?;
    }
    Ok(())
}

fn files(part: &Map<String, Value>) -> Result<(), Unfit> {
    let files = match part.get("file") {
        // The vendor answers 3014 to an empty list.
        None => &[][..],
        Some(Value::Array(files)) => files,
        Some(_) => return Err(Unfit::payload("mms file must be a list")),
    };
    if !(1..=FILES_MAX).contains(&files.len()) {
        return Err(Unfit::payload(format!(
            "mms has {} files; it needs 1 to {FILES_MAX}",
            files.len()
        )));
    }

    for (index, file) in files.iter().enumerate() {
        let what = format!("mms file {}", index + 1);
        let file = file
            .as_object()
            .ok_or_else(|| Unfit::payload(format!("{what} must be an object")))?;
        one_of(&what, file, "type", &["IMG"])?;
        required(&what, file, "key")?;
        check_chars(&what, file, "key", FILE_KEY_CHARS_MAX)?;
    }
    Ok(())
}

fn required<'a>(kind: &str, part: &'a Map<String, Value>, key: &str) -> Result<&'a str, Unfit> {
    match text(part, key)? {
        Some(text) if !text.is_empty() => Ok(text),
        _ => Err(Unfit::missing_field(format!("{kind} has no {key:?}"))),
    }
}

/// Reads a required field that must have one of the allowed values, in any letter case.
fn one_of<'a>(
    kind: &str,
    part: &Map<String, Value>,
    key: &str,
    allowed: &[&'a str],
) -> Result<&'a str, Unfit> {
    let value = required(kind, part, key)?;
    let found = allowed.iter().find(|one| one.eq_ignore_ascii_case(value));
    found
        .copied()
        .ok_or_else(|| Unfit::payload(format!("{kind} {key} must be {}", allowed.join(" or "))))
}

fn check_chars(
    kind: &str,
    part: &Map<String, Value>,
    key: &str,
    chars_max: usize,
) -> Result<(), Unfit> {
    let chars = text(part, key)?.map_or(0, |text| text.chars().count());
    check_length(format_args!("{kind} {key}"), chars, "characters", chars_max)
}

/// Checks a text's length as the network counts it. A domestic text must also be encodable.
fn check_bytes(what: &str, text: &str, bytes_max: usize, abroad: bool) -> Result<(), Unfit> {
    let bytes = if abroad {
        euckr::measure_abroad(text)
    } else {
        let measured = euckr::measure(text);
        if let Some(character) = measured.unencodable {
            return Err(Unfit::new(ReasonCode::InvalidCharacter.with(format_args!(
                "{what} has U+{:04X}, which a Korean text message cannot carry",
                u32::from(character)
            ))));
        }
        measured.bytes
    };
    let Err(mut unfit) = check_length(what, bytes, "bytes", bytes_max) else {
        return Ok(());
    };

    if bytes_max == limits(abroad).sms && bytes <= limits(abroad).lms {
        unfit.reason.push_str(&format!(
            "; write \"lms\" instead of \"sms\" for up to {}",
            limits(abroad).lms
        ));
    }
    Err(unfit)
}
