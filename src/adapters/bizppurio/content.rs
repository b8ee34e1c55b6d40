//! Checks each channel's documented limits before any request. Unknown fields pass, because the
//! vendor adds fields without notice. Errors give sizes, never a text.

use serde_json::{Map, Value};

use super::encode::{text, too_long};
use crate::adapters::{Unfit, euckr};
use crate::model::reason::ReasonCode;
use crate::model::recipient::frozen;

/// Bytes for SMS and LMS, characters for Alimtalk.
struct Limits {
    sms: usize,
    lms: usize,
    alimtalk: usize,
}

/// The vendor's FAQ still advises 1,000 characters for Alimtalk, which was the limit until
/// 2025-09-19.
fn limits(abroad: bool) -> Limits {
    match abroad {
        false => Limits {
            sms: 90,
            lms: 2_000,
            alimtalk: 1_300,
        },
        true => Limits {
            sms: 140,
            lms: 420,
            alimtalk: 1_000,
        },
    }
}

/// In EUC-KR.
const SUBJECT_BYTES_MAX: usize = 64;
const FILES_MAX: usize = 3;
const FILE_KEY_CHARS_MAX: usize = 40;
const SENDER_KEY_CHARS_MAX: usize = 40;

pub fn check(kind: &str, part: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    check_channel(kind, part, abroad, true)
}

/// Checks a fallback's body. The vendor's older pages use `mms` for a long text, so it needs no
/// picture here.
pub fn check_fallback(kind: &str, part: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    check_channel(kind, part, abroad, false)
        .map_err(|unfit| Unfit::new(unfit.reason.replacen(kind, &format!("recontent.{kind}"), 1)))
}

pub fn check_reused_as_sms(main: &Map<String, Value>, abroad: bool) -> Result<(), Unfit> {
    match text(main, "message")? {
        Some(message) => check_bytes(
            "the main text, which the sms fallback takes over,",
            message,
            limits(abroad).sms,
            abroad,
        ),
        // Brand messages and RCS may keep their text in other fields, which are left to the vendor.
        None => Ok(()),
    }
}

fn check_channel(
    kind: &str,
    part: &Map<String, Value>,
    abroad: bool,
    main: bool,
) -> Result<(), Unfit> {
    match kind {
        "sms" => check_bytes(
            "sms",
            required(kind, part, "message")?,
            limits(abroad).sms,
            abroad,
        ),
        "lms" | "mms" => {
            let message = match kind {
                "lms" => Some(required(kind, part, "message")?),
                _ => text(part, "message")?,
            };
            check_bytes(
                kind,
                message.unwrap_or_default(),
                limits(abroad).lms,
                abroad,
            )?;
            if let Some(subject) = text(part, "subject")? {
                check_bytes(
                    &format!("{kind} subject"),
                    subject,
                    SUBJECT_BYTES_MAX,
                    abroad,
                )?;
            }
            if kind == "mms" {
                files(part, main)
            } else {
                Ok(())
            }
        }
        "at" | "ai" => alimtalk(kind, part, abroad),
        "rcs" => {
            required(kind, part, "messagebaseid")?;
            required(kind, part, "chatbotid")?;
            // Applications also write the header as a number.
            match part.get("header").and_then(Value::as_u64) {
                Some(0 | 1) => Ok(()),
                _ => one_of(kind, part, "header", &["0", "1"]).map(drop),
            }
        }
        "ntalk" => ["partnerid", "partnerkey", "productcode", "templatecode"]
            .iter()
            .try_for_each(|key| required(kind, part, key).map(drop)),
        _ => brand_message(kind, part),
    }
}

/// The rest of the body differs by type, and is left to the vendor.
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
            "{kind} has {} of {key}, {count_max} are allowed",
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

fn files(part: &Map<String, Value>, is_required: bool) -> Result<(), Unfit> {
    let files = match part.get("file") {
        None if !is_required => return Ok(()),
        // The vendor answers 3014 to an empty list.
        None => &[][..],
        Some(Value::Array(files)) => files,
        Some(_) => return Err(Unfit::payload("mms file must be a list")),
    };
    if !(1..=FILES_MAX).contains(&files.len()) {
        return Err(Unfit::payload(format!(
            "mms has {} files, 1 to {FILES_MAX} are allowed",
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
    match text(part, key)?.map_or(0, |text| text.chars().count()) {
        chars if chars > chars_max => Err(too_long(
            &format!("{kind} {key}"),
            chars,
            "characters",
            chars_max,
        )),
        _ => Ok(()),
    }
}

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
    if bytes <= bytes_max {
        return Ok(());
    }
    let mut unfit = too_long(what, bytes, "bytes", bytes_max);
    if bytes_max == limits(abroad).sms && bytes <= limits(abroad).lms {
        unfit.reason.push_str(&format!(
            "; write \"lms\" instead of \"sms\" for up to {}",
            limits(abroad).lms
        ));
    }
    Err(unfit)
}

/// The size and limit of a text, as the vendor counts them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sized {
    /// Which text, e.g. `sms message`.
    pub what: String,
    /// Its size.
    pub measured: usize,
    /// `bytes` or `characters`.
    pub unit: &'static str,
    /// The limit.
    pub allowed: usize,
    /// Number of characters that are in CP949 but not in KS X 1001. The vendor does not document
    /// how it treats them.
    pub outside_ksx1001: usize,
}

/// The sizes of a payload's texts, including fallbacks, for display. Enforces no limit.
pub fn sizes(payload: &Value) -> Vec<Sized> {
    let mut payload = payload.clone();
    super::text::normalize(&mut payload);
    let abroad = frozen::abroad(payload.get("country").and_then(Value::as_str)).is_some();
    let mut found = Vec::new();
    for (holder, prefix) in [("content", ""), ("recontent", "fallback ")] {
        for (kind, part) in payload
            .get(holder)
            .and_then(Value::as_object)
            .into_iter()
            .flatten()
        {
            let text_of = |key: &str| part.get(key).and_then(Value::as_str);
            let texts: &[(&str, usize)] = match kind.as_str() {
                "sms" => &[("message", limits(abroad).sms)],
                "lms" | "mms" => &[
                    ("subject", SUBJECT_BYTES_MAX),
                    ("message", limits(abroad).lms),
                ],
                "at" | "ai" => &[("message", limits(abroad).alimtalk)],
                _ => &[],
            };
            for (key, allowed) in texts {
                let Some(text) = text_of(key) else { continue };
                let (measured, unit, outside_ksx1001) = match kind.as_str() {
                    "at" | "ai" => (text.chars().count(), "characters", 0),
                    _ if abroad => (euckr::measure_abroad(text), "bytes", 0),
                    _ => {
                        let measured = euckr::measure(text);
                        (measured.bytes, "bytes", measured.outside_ksx1001)
                    }
                };
                let what = format!("{prefix}{kind} {key}");
                found.push(Sized {
                    what,
                    measured,
                    unit,
                    allowed: *allowed,
                    outside_ksx1001,
                });
            }
        }
    }
    found
}

impl std::fmt::Display for Sized {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "{} {} of {} {}",
            self.what, self.measured, self.allowed, self.unit
        )?;
        if self.outside_ksx1001 > 0 {
            write!(
                f,
                ", {} character(s) outside EUC-KR proper (in CP949 only): some networks show ? for them",
                self.outside_ksx1001
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_name_every_text_with_a_limit_and_flag_what_is_only_in_cp949() {
        let shown = |payload: &str| -> Vec<String> {
            sizes(&serde_json::from_str(payload).expect("JSON"))
                .iter()
                .map(Sized::to_string)
                .collect()
        };
        assert_eq!(
            shown(r#"{"content":{"sms":{"message":"가나\nab"}}}"#),
            ["sms message 8 of 90 bytes"]
        );
        assert_eq!(
            shown(r#"{"content":{"sms":{"message":"똠방각하"}}}"#),
            [
                "sms message 8 of 90 bytes, 1 character(s) outside EUC-KR proper (in CP949 only): some networks show ? for them"
            ]
        );
        assert_eq!(
            shown(
                r#"{"content":{"at":{"message":"안녕"}},"recontent":{"lms":{"subject":"가","message":"a\r\nb"}}}"#
            ),
            [
                "at message 2 of 1300 characters",
                "fallback lms subject 2 of 64 bytes",
                "fallback lms message 4 of 2000 bytes"
            ]
        );
        assert_eq!(
            shown(r#"{"country":"1","content":{"sms":{"message":"é가"}}}"#),
            ["sms message 4 of 140 bytes"]
        );
        assert!(shown("{}").is_empty());
    }
}
