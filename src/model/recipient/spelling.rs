//! Undoes what keyboards, web pages and spreadsheets do to a recipient. Knows no numbering plan.

use unicode_normalization::UnicodeNormalization;

use super::RecipientError;
use super::phone::DIGITS_MIN;

/// The zero of each script whose digits NFKC leaves alone: Arabic, Persian, the Indic scripts,
/// Thai, Lao, Tibetan, Burmese, Khmer.
const ZEROS: [u32; 16] = [
    0x660, 0x6f0, 0x966, 0x9e6, 0xa66, 0xae6, 0xb66, 0xbe6, 0xc66, 0xce6, 0xd66, 0xe50, 0xed0,
    0xf20, 0x1040, 0x17e0,
];

#[derive(Debug)]
pub(super) struct Digits {
    /// ASCII digits only.
    pub text: String,
    pub has_plus: bool,
    /// Whether punctuation divides the digits into groups.
    pub is_grouped: bool,
    /// One or two digits follow what is already a complete Korean number, as in `02-300-2001 (2)`.
    pub has_suffix: bool,
}

impl Digits {
    /// Whether these digits are a mistyped phone number rather than a numeric id.
    pub(super) fn is_meant_as_phone(&self) -> bool {
        self.has_plus
            || (self.text.starts_with('0') && (self.is_grouped || self.text.len() >= DIGITS_MIN))
    }
}

fn is_invisible(character: char) -> bool {
    matches!(character, '\0' | '\u{ad}' | '\u{61c}' | '\u{115f}' | '\u{1160}' | '\u{180e}' | '\u{200b}'..='\u{200f}'
        | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{3164}' | '\u{fe00}'..='\u{fe0f}' | '\u{feff}')
}

/// Replaces look-alikes of digits and dashes, and removes invisible characters and a spreadsheet's
/// quoting.
pub(super) fn clean(text: &str) -> String {
    let plain = |character: char| match character {
        // Unicode classifies the last three as letters, but people type them as separators.
        '\u{2010}'..='\u{2015}' | '\u{2212}' | '\u{30fc}' | '\u{1173}' | '\u{119e}' => '-',
        _ => ZEROS
            .iter()
            .find_map(|zero| char::from_digit(u32::from(character).checked_sub(*zero)?, 10))
            .unwrap_or(character),
    };
    let trim = |text: &str| {
        text.trim_matches(|c: char| c.is_whitespace() || "='\"`‘’“”".contains(c))
            .to_owned()
    };

    if text.is_ascii() {
        return trim(text);
    }
    let visible = text.nfkc().filter(|character| !is_invisible(*character));
    trim(&visible.map(plain).collect::<String>())
}

/// Normalises an id: NFC, without spaces or invisible characters at its ends.
pub(super) fn id(text: &str) -> String {
    text.trim_matches(|character: char| character.is_whitespace() || is_invisible(character))
        .nfc()
        .collect()
}

/// The address in `kim@example.com`, `mailto:kim@example.com` or `Kim <kim@example.com>`, in lower
/// case.
pub(super) fn email(clean: &str) -> Option<String> {
    if clean.matches('@').count() != 1 {
        return None;
    }

    let bracketed = clean
        .strip_suffix('>')
        .and_then(|text| text.rsplit_once('<'));
    if bracketed.is_some_and(|(name, _)| name.matches(char::is_numeric).count() >= DIGITS_MIN) {
        return None; // the display name may be a phone number
    }

    let address = bracketed
        .map_or(clean, |(_, address)| address)
        .trim()
        .to_lowercase();
    let address = address
        .trim_start_matches("mailto:")
        .trim_end_matches(['.', ',', ';']);

    let (local, domain) = address.split_once('@')?;
    let has_separator = address.contains(|c: char| c.is_whitespace() || ",;:/|()<>[]?".contains(c));
    (!local.is_empty() && domain.contains('.') && !has_separator).then(|| address.to_owned())
}

/// The digits of a text that has no words. Fails if some digits are known to be missing.
pub(super) fn digits(clean: &str) -> Result<Option<Digits>, RecipientError> {
    let uri = from_uri(clean);
    let text = uri.as_deref().unwrap_or(clean);
    if let Some(integer) = from_numeric_cell(text.trim_start_matches('+'))? {
        return Ok(Some(Digits {
            text: integer,
            has_plus: text.starts_with('+'),
            is_grouped: false,
            has_suffix: false,
        }));
    }

    let is_mask = |character: char| matches!(character, '*' | 'x' | 'X' | '●' | '○' | '•' | '?');
    let Some(first) = text.find(|character: char| character.is_ascii_digit()) else {
        return Ok(None);
    };
    if text.matches(is_mask).count() > 2
        && !text.contains(|c: char| c.is_alphabetic() && !is_mask(c))
    {
        return Err(RecipientError::Masked);
    }
    if text.contains(|character: char| {
        character.is_alphabetic() || matches!(character, '@' | '#' | ':')
    }) {
        return Ok(None);
    }

    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let groups: Vec<usize> = text
        .split(|c: char| !c.is_ascii_digit())
        .map(str::len)
        .filter(|length| *length > 0)
        .collect();
    Ok(Some(Digits {
        has_suffix: matches!(groups[..], [.., 1..=4, 3 | 4, 4, 1 | 2] | [9..=11, 1 | 2]),
        has_plus: text[..first].contains('+'),
        is_grouped: !text.contains(&digits),
        text: digits,
    }))
}

/// The number in a link such as `tel:%2B82-10-0000-0001;ext=2` (RFC 3966).
fn from_uri(text: &str) -> Option<String> {
    let (scheme, rest) = text.split_once(':')?;
    let is_phone_scheme = ["tel", "sms", "callto"]
        .iter()
        .any(|known| scheme.eq_ignore_ascii_case(known));
    if !is_phone_scheme {
        return None;
    }

    let rest = percent_encoding::percent_decode_str(rest).decode_utf8_lossy();
    let mut parts = rest.split([';', '?']);
    let number = parts.next()?;
    let context = parts.find_map(|part| part.strip_prefix("phone-context="));
    let prefix = context.filter(|context| context.starts_with('+') && !number.contains('+'));
    Some(format!("{}{number}", prefix.unwrap_or_default()))
}

/// The integer behind `1000000001.0`, `1,000,000,001.00` or `1.000000001E+09`.
fn from_numeric_cell(text: &str) -> Result<Option<String>, RecipientError> {
    let is_digits = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());

    if let Some((mantissa, power)) = text.split_once(['e', 'E']) {
        let (whole, fraction) = mantissa.split_once(['.', ',']).unwrap_or((mantissa, ""));
        // Without a sign or a fraction, 1e10 is more likely a hexadecimal id.
        let is_notation = whole.len() == 1 && (power.starts_with('+') || !fraction.is_empty());
        if !(is_notation && is_digits(whole) && is_digits(fraction)) {
            return Ok(None);
        }
        let Ok(power) = power.parse() else {
            return Ok(None);
        };

        let (kept, _) = fraction
            .split_at_checked(power)
            .ok_or(RecipientError::DigitsLost)?;
        return Ok(Some(format!("{whole}{kept}")));
    }

    let Some((whole, fraction)) = text.rsplit_once(['.', ',']) else {
        return Ok(None);
    };
    let whole = whole.replace(',', "");
    // Three or four zeros may be the last group of a number.
    let is_zero = !matches!(fraction.len(), 3 | 4) && fraction.bytes().all(|byte| byte == b'0');
    let is_integer = is_zero && whole.len() >= DIGITS_MIN && is_digits(&whole);
    Ok(is_integer.then_some(whole))
}
