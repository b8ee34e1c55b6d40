//! Measures a request's texts as the vendor counts them, for display. `content.rs` enforces the
//! limits.

use serde_json::Value;

use super::content::{SUBJECT_BYTES_MAX, limits};
use crate::adapters::euckr;
use crate::model::recipient::frozen;

/// The size and limit of a text, as the vendor counts them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Sized {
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

/// The sizes of a request's texts, including fallbacks, for display. Enforces no limit.
pub(crate) fn sizes(fields: &Value) -> Vec<Sized> {
    let abroad = frozen::abroad(fields.get("country").and_then(Value::as_str)).is_some();

    let mut found = Vec::new();
    for (holder, prefix) in [("content", ""), ("recontent", "fallback ")] {
        let Some(parts) = fields.get(holder).and_then(Value::as_object) else {
            continue;
        };
        for (kind, part) in parts {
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
        let shown = |fields: &str| -> Vec<String> {
            sizes(&serde_json::from_str(fields).expect("JSON"))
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
