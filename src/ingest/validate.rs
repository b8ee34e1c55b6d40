//! The rules for the columns of a message. The outbox triggers check most of them on INSERT, but
//! not on UPDATE, and an application can drop a trigger.

use crate::base::text::format;
use crate::model::message::{Class, Message};

const TEXT_CHARS_MAX: usize = 200;
const PAYLOAD_BYTES_MAX: usize = 64 << 10;
const YEAR_MS: u64 = 366 * 86_400_000;
/// Epoch milliseconds have 13 digits from 2001 to 2286.
const THIRTEEN_DIGITS: std::ops::Range<i64> = 1_000_000_000_000..10_000_000_000_000;

/// What is wrong with one field. Never repeats a recipient or a payload.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error("{}", format::about(field, problem))]
pub struct FieldError {
    /// Empty if the error concerns the whole message.
    pub(crate) field: String,
    pub(crate) problem: String,
}

impl FieldError {
    pub(crate) fn new(field: &str, problem: impl Into<String>) -> Self {
        Self {
            field: field.to_owned(),
            problem: problem.into(),
        }
    }
}

fn require(is_valid: bool, field: &str, problem: &str) -> Result<(), FieldError> {
    if is_valid {
        Ok(())
    } else {
        Err(FieldError::new(field, problem))
    }
}

pub(super) fn class(text: Option<&str>) -> Result<Class, FieldError> {
    let class = text.map_or(Some(Class::Transactional), Class::parse);
    class.ok_or_else(|| FieldError::new("class", "is neither TRANSACTIONAL nor ADVERTISING"))
}

pub(super) fn priority(number: Option<i64>) -> Result<u8, FieldError> {
    let number = number.unwrap_or(5);
    require((0..=9).contains(&number), "priority", "must be 0 to 9")?;
    Ok(number as u8)
}

/// Checks a key or a kind.
pub(crate) fn name(field: &str, text: &str) -> Result<(), FieldError> {
    require(
        (1..=TEXT_CHARS_MAX).contains(&text.chars().count()),
        field,
        "must be text of 1 to 200 characters",
    )?;
    require(
        field == "ordering_key" || !text.contains('\0'),
        field,
        "must not contain a NUL",
    )
}

/// Checks all columns except `dedup_key`, whose stored form may be longer than the original.
pub(super) fn content(message: &Message) -> Result<(), FieldError> {
    name("kind", &message.kind)?;

    let recipient = &message.recipient;
    require(
        recipient.chars().count() <= TEXT_CHARS_MAX,
        "recipient",
        "must be text of at most 200 characters",
    )?;
    require(
        !recipient.contains('\0'),
        "recipient",
        "must not contain a NUL",
    )?;

    require(
        message.payload.len() <= PAYLOAD_BYTES_MAX,
        "payload",
        "must be JSON text of at most 64 KiB",
    )?;
    if let Some(key) = &message.ordering_key {
        name("ordering_key", key)?;
    }

    let id = message.message_id.as_str();
    let is_valid_id =
        (1..=32).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_graphic());
    require(
        is_valid_id,
        "message_id",
        "must have 1 to 32 ASCII characters and no spaces",
    )?;

    let problem = "must be milliseconds since 1970 (13 digits, like 1798761600000), not seconds, a duration or calendar digits";
    let is_time = |ms| is_epoch_ms(ms, message.created_at_ms);
    require(is_time(message.not_before_ms), "not_before_ms", problem)?;
    require(
        message.expires_at_ms.is_none_or(is_time),
        "expires_at_ms",
        problem,
    )
}

/// Whether a number can be meant as milliseconds since 1970.
fn is_epoch_ms(ms: i64, created_at_ms: i64) -> bool {
    // A machine that boots with its clock at 1970 computes small but consistent times.
    let follows_writers_clock = ms.abs_diff(created_at_ms) <= YEAR_MS;
    let means_long_ago = ms <= 1;
    // With 12 or 14 digits, only a number that starts like a year can be YYYYMMDDhhmm[ss].
    let is_plausible_date = matches!(ms, 300_000_000_000..19_000_000_000_000);
    is_plausible_date || follows_writers_clock || means_long_ago || means_never(ms)
}

/// Whether a time stands for "never": a date between the years 2999 and 9999, or a row of nines.
fn means_never(ms: i64) -> bool {
    let is_far_future = (32_472_000_000_000..253_402_400_000_000).contains(&ms);
    is_far_future || (ms >= THIRTEEN_DIGITS.end && ms.to_string().starts_with('9'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_that_are_clearly_something_else_are_refused() {
        let now_ms = 1_798_761_600_000;
        for ms in [
            0,
            -1,
            946_684_800_000,
            16_725_225_600_000,
            now_ms,
            9_999_999_999_999,
            253_402_300_799_000,
            i64::MAX,
        ] {
            assert!(is_epoch_ms(ms, now_ms), "{ms}");
        }
        let calendar = [
            20350105,
            2035010509,
            203501050900,
            20350105090000,
            20350105090000000,
        ];
        for ms in calendar
            .into_iter()
            .chain([46_000, 3_600_000, now_ms / 1_000, now_ms * 1_000])
        {
            assert!(!is_epoch_ms(ms, now_ms), "{ms}");
        }
        assert!(is_epoch_ms(190_000, 10_000) && !is_epoch_ms(203501050900, 10_000));
    }
}
