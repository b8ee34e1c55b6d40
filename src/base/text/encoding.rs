//! Tells UTF-8, UTF-16 and CP949 apart.

use encoding_rs::{EUC_KR, Encoding, UTF_8, UTF_16BE, UTF_16LE};

/// Recognises UTF-16 by its byte order mark, or by the zero byte in each ASCII character.
pub(super) fn detect_utf16(start: &[u8]) -> Option<&'static Encoding> {
    if let Some((encoding, _)) = Encoding::for_bom(start) {
        return (encoding != UTF_8).then_some(encoding);
    }

    let zeros = |offset| {
        start
            .iter()
            .skip(offset)
            .step_by(2)
            .filter(|byte| **byte == 0)
            .count()
    };
    let dominates = |these: usize, others: usize| these > start.len() / 16 && these > 4 * others;

    match (zeros(0), zeros(1)) {
        (even, odd) if dominates(odd, even) => Some(UTF_16LE),
        (even, odd) if dominates(even, odd) => Some(UTF_16BE),
        _ => None,
    }
}

/// Whether a sample is from a CP949 file. One line is not enough to tell: `홍` in CP949 is also
/// valid UTF-8.
pub(super) fn is_cp949(sample: &[u8]) -> bool {
    let lines = sample
        .split(|byte| matches!(byte, b'\r' | b'\n'))
        .filter(|line| !line.is_ascii());
    let (utf8, others): (Vec<_>, Vec<_>) = lines.partition(|line| str::from_utf8(line).is_ok());
    others.into_iter().filter(|line| looks_korean(line)).count() >= utf8.len().max(1)
}

/// Decodes one line, or returns `None` rather than garbled text. Concatenated files may mix both
/// encodings.
pub(super) fn decode_line(line: &[u8], is_cp949_file: bool) -> Option<String> {
    let cp949 = || {
        EUC_KR
            .decode_without_bom_handling_and_without_replacement(line)
            .map(String::from)
    };

    match str::from_utf8(line) {
        // Only two-byte sequences are likely to be valid by accident.
        Ok(text)
            if is_cp949_file && text.chars().all(|c| c.len_utf8() < 3) && looks_korean(line) =>
        {
            cp949()
        }
        Ok(text) => Some(text.to_owned()),
        Err(_) if is_cp949_file || looks_korean(line) => cp949(),
        Err(_) => None,
    }
}

/// Whether most non-ASCII characters are common syllables or symbols when read as CP949. Western
/// text and damaged UTF-8 can be valid CP949 too, but decode to Hanja and rare syllables.
fn looks_korean(mut bytes: &[u8]) -> bool {
    let mut common = 0;
    let mut rare = 0;
    loop {
        bytes = match bytes {
            [] => return common > rare,
            [0..=0x7f, rest @ ..] => rest,
            [0xa1..=0xa9 | 0xb0..=0xc8, 0xa1..=0xfe, rest @ ..] => {
                common += 1;
                rest
            }
            [_, _, rest @ ..] => {
                rare += 1;
                rest
            }
            [_] => return false,
        };
    }
}
